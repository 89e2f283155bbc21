#include "core/registry/values.h"

#include "core/wire/text.h"
#include "io/base/page.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

enum { DAY_SECONDS = 86400, TIME_TEXT_SIZE = 96 };

static const int64_t first_second = -62135596800, last_second = 253402300799; /* of the years 1 to 9999 */

const char *schema_write_string(struct json_writer *out, struct slice text)
{
    if (!text_is_utf8(text))
        return "a string is not UTF-8";
    json_write_string(out, text);
    return NULL;
}

/* Divides a big-endian number by ten in place and returns the remainder. */
static int schema_divide_by_ten(uint8_t *number, size_t length)
{
    int remainder = 0;
    for (size_t i = 0; i < length; i++) {
        int part = remainder << 8 | number[i];
        number[i] = (uint8_t)(part / 10);
        remainder = part % 10;
    }
    return remainder;
}

const char *schema_write_decimal(struct json_writer *out, struct slice unscaled, int64_t scale)
{
    uint8_t magnitude[SCHEMA_DECIMAL_MAX_BYTES];
    char text[3 * SCHEMA_DECIMAL_MAX_BYTES + SCHEMA_DECIMAL_MAX_SCALE + 4];
    if (unscaled.length > sizeof magnitude || scale < -SCHEMA_DECIMAL_MAX_SCALE || scale > SCHEMA_DECIMAL_MAX_SCALE)
        return "a decimal has more than 512 bytes or a scale beyond 2048";
    bool is_negative = unscaled.length > 0 && unscaled.data[0] >= 0x80;
    for (size_t i = unscaled.length, carry = 1; i-- > 0; carry >>= 8) {
        carry += (uint8_t)~unscaled.data[i];
        magnitude[i] = is_negative ? (uint8_t)carry : unscaled.data[i];
    }
    size_t start = sizeof text, first = 0;
    while (first < unscaled.length && magnitude[first] == 0)
        first++;
    for (; scale < 0 && first < unscaled.length; scale++)
        text[--start] = '0';
    for (int64_t digit = 0; first < unscaled.length || digit <= scale || digit == 0; digit++) {
        if (digit == scale && scale > 0)
            text[--start] = '.';
        text[--start] = (char)('0' + schema_divide_by_ten(magnitude + first, unscaled.length - first));
        first += first < unscaled.length && magnitude[first] == 0;
    }
    if (is_negative)
        text[--start] = '-';
    json_write_json(out, slice_of(text + start, sizeof text - start));
    return NULL;
}

void schema_write_bytes(struct json_writer *out, struct slice bytes)
{
    json_write_base64(out, slice_is_null(bytes) ? SLICE_LITERAL("") : bytes);
}

void schema_write_float(struct json_writer *out, uint32_t bits)
{
    float value;
    memcpy(&value, &bits, sizeof value);
    json_write_float(out, value);
}

void schema_write_double(struct json_writer *out, uint64_t bits)
{
    double value;
    memcpy(&value, &bits, sizeof value);
    json_write_double(out, value);
}

static int64_t schema_ticks_per_second(int digits)
{
    return digits == 3 ? 1000 : digits == 6 ? 1000000 : 1000000000;
}

static int schema_format_date(char text[TIME_TEXT_SIZE], int64_t seconds)
{
    struct tm date;
    gmtime_r(&(time_t){seconds}, &date);
    return snprintf(text, TIME_TEXT_SIZE, "%04d-%02d-%02d", date.tm_year + 1900, date.tm_mon + 1, date.tm_mday);
}

static void schema_format_time(char *text, size_t size, int seconds, int64_t ticks, int digits, const char *zone)
{
    struct page page = {.text = text, .capacity = size};
    page_add(&page, "%02d:%02d:%02d.%0*" PRId64 "%s", seconds / 3600, seconds / 60 % 60, seconds % 60, digits, ticks,
             zone);
}

void schema_write_out_of_range(struct json_writer *out, int64_t number)
{
    char text[TIME_TEXT_SIZE];
    if (number < 0)
        json_write_int(out, number);
    else
        json_write_string(out, slice_of(text, (size_t)snprintf(text, sizeof text, ">%019" PRId64, number)));
}

void schema_write_date(struct json_writer *out, int64_t days)
{
    char text[TIME_TEXT_SIZE];
    if (days < first_second / DAY_SECONDS || days > last_second / DAY_SECONDS)
        schema_write_out_of_range(out, days);
    else
        json_write_string(out, slice_of(text, (size_t)schema_format_date(text, days * DAY_SECONDS)));
}

void schema_write_time(struct json_writer *out, int64_t ticks, int digits)
{
    char text[TIME_TEXT_SIZE];
    int64_t per_second = schema_ticks_per_second(digits);
    if (ticks < 0 || ticks / per_second >= DAY_SECONDS) {
        schema_write_out_of_range(out, ticks);
        return;
    }
    schema_format_time(text, sizeof text, (int)(ticks / per_second), ticks % per_second, digits, "");
    json_write_text(out, text);
}

void schema_write_timestamp(struct json_writer *out, int64_t ticks, int digits, const char *zone)
{
    int64_t per_second = schema_ticks_per_second(digits), fraction = ticks % per_second;
    int64_t seconds = ticks / per_second - (fraction < 0);
    if (!schema_write_instant(out, seconds, fraction < 0 ? fraction + per_second : fraction, digits, zone))
        schema_write_out_of_range(out, ticks);
}

bool schema_write_instant(struct json_writer *out, int64_t seconds, int64_t ticks, int digits, const char *zone)
{
    char text[TIME_TEXT_SIZE];
    if (seconds < first_second || seconds > last_second || ticks < 0 || ticks >= schema_ticks_per_second(digits))
        return false;
    size_t length = (size_t)schema_format_date(text, seconds);
    text[length++] = 'T';
    int of_day = (int)((seconds - first_second) % DAY_SECONDS);
    schema_format_time(text + length, sizeof text - length, of_day, ticks, digits, zone);
    json_write_text(out, text);
    return true;
}
