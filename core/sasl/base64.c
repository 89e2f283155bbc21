#include "core/sasl/base64.h"

static const char base64_digits[2][65] = {
    [BASE64_STANDARD] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/",
    [BASE64_URL] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_",
};

void base64_encode(enum base64_alphabet alphabet, struct slice bytes, struct page *page)
{
    for (size_t at = 0; at < bytes.length; at += 3) {
        size_t count = size_min(3, bytes.length - at);
        uint32_t bits = 0;
        char group[4] = {'=', '=', '=', '='};
        for (size_t i = 0; i < 3; i++)
            bits = bits << 8 | (i < count ? bytes.data[at + i] : 0);
        for (size_t i = 0; i <= count; i++)
            group[i] = base64_digits[alphabet][bits >> (18 - 6 * i) & 63];
        page_add(page, "%.*s", alphabet == BASE64_URL ? (int)count + 1 : 4, group);
    }
}

struct slice base64_decode(enum base64_alphabet alphabet, struct slice text, uint8_t *out, size_t capacity)
{
    size_t digit_count = text.length, length = 0;
    uint32_t bits = 0;
    int bit_count = 0;
    while (text.length % 4 == 0 && digit_count > 0 && text.length - digit_count < 2 &&
           text.data[digit_count - 1] == '=')
        digit_count--;
    for (size_t i = 0; i < digit_count; i++) {
        const char *digit = memchr(base64_digits[alphabet], text.data[i], 64);
        if (digit == NULL)
            return SLICE_NULL;
        bits = bits << 6 | (uint32_t)(digit - base64_digits[alphabet]);
        bit_count += 6;
        if (bit_count < 8)
            continue;
        if (length == capacity)
            return SLICE_NULL;
        bit_count -= 8;
        out[length++] = (uint8_t)(bits >> bit_count);
        bits &= (1U << bit_count) - 1;
    }
    return bit_count < 6 && bits == 0 ? slice_of(out, length) : SLICE_NULL;
}
