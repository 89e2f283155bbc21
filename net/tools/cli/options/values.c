#include "net/tools/cli/options/values.h"

#include "io/base/decimal.h"
#include "io/base/prefix.h"
#include "io/base/words.h"
#include "net/tools/sql/times.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>

struct arena *cli_value_arena(void)
{
    static struct arena arena;
    if (arena.mem == NULL)
        arena_init(&arena, console_mem(), SIZE_MAX);
    return &arena;
}

/* ---- durations and sizes ----------------------------------------------------------------------------------------- */

/* ISO 8601's nDTnHnMnS, after the P. An M before the T would be months. */
static bool cli_value_iso_duration(const char *text, int64_t *duration_ms)
{
    size_t length = strcspn(text, "Tt");
    int64_t days_ms = 0, clock_ms = 0;
    if (*text == '\0' || strcspn(text, "Mm") < length ||
        (length > 0 && !sql_parse_duration(slice_of(text, length), &days_ms)) ||
        (text[length] != '\0' && !sql_parse_duration(slice_from_string(text + length + 1), &clock_ms)))
        return false;
    *duration_ms = days_ms + clock_ms;
    return true;
}

bool cli_value_duration(const char *text, int64_t *duration_ms)
{
    if (*text == 'P' || *text == 'p')
        return cli_value_iso_duration(text + 1, duration_ms);
    /* Whoever writes retention.ms=6M may mean months, and six minutes would delete the records. */
    return strchr(text, 'M') == NULL && sql_parse_duration(slice_from_string(text), duration_ms);
}

static bool cli_value_size(const char *text, int64_t *bytes)
{
    static const char prefixes[] = "KMGT";
    struct slice rest = slice_from_string(text);
    int64_t number = decimal_take(&rest, INT64_MAX);
    rest = slice_trim(rest);
    if (number < 0 || rest.length == 0)
        return false;
    const char *prefix = strchr(prefixes, toupper(rest.data[0]));
    *bytes = number;
    if (prefix == NULL)
        return words_equal(rest, "B");
    rest = slice_of(rest.data + 1, rest.length - 1);
    return (rest.length == 0 || words_equal(rest, "B") || words_equal(rest, "i") || words_equal(rest, "iB")) &&
           !__builtin_mul_overflow(number, INT64_C(1024) << 10 * (prefix - prefixes), bytes);
}

struct cli_unit {
    const char *pattern; /* for the name of a value in the help, or for a setting */
    int64_t ms;          /* 0: bytes */
};

static const struct cli_unit *cli_value_unit(const char *name)
{
    static const struct cli_unit units[] = {
        {"MS", 1},
        {"DURATION", 1},
        {"S", 1000},
        {"SECONDS", 1000},
        {"BYTES", 0},
        {"SIZE", 0},
        {"*.ms", 1},
        {"*.seconds", 1000},
        {"*.bytes", 0},
        {"*.minutes", 60000},
        {"*.hours", 3600000},
        {"*.bytes.per.second", 0},
        {"*_byte_rate", 0},
        {"*.throttled.rate", 0},
        {"*.buffer.size", 0},
    };
    for (size_t i = 0; i < COUNT_OF(units); i++)
        if (fnmatch(units[i].pattern, name, 0) == 0)
            return &units[i];
    return NULL;
}

static bool cli_value_number(const char *name, const char *text, int64_t *number)
{
    const struct cli_unit *unit = cli_value_unit(name);
    if (unit == NULL)
        return false;
    if (unit->ms == 0)
        return cli_value_size(text, number);
    if (!cli_value_duration(text, number) || *number % unit->ms != 0)
        return false;
    *number /= unit->ms;
    return true;
}

static bool cli_value_is_setting(const struct cli_option *option)
{
    return string_starts_with(option->value, "KEY=") &&
           (strcmp(option->name, "--set") == 0 || strcmp(option->name, "--config") == 0 ||
            strcmp(option->name, "--override") == 0);
}

static const char *cli_value_setting(const char *text)
{
    char key[256];
    int64_t number;
    size_t length = strcspn(text, "=");
    snprintf(key, sizeof key, "%.*s", (int)length, text);
    if (text[length] == '\0' || length >= sizeof key || !cli_value_number(key, text + length + 1, &number))
        return text;
    return arena_printf(cli_value_arena(), "%s=%lld", key, (long long)number);
}

/* ---- addresses --------------------------------------------------------------------------------------------------- */

static struct slice cli_value_without_scheme(struct slice address)
{
    const uint8_t *mark = memmem(address.data, address.length, "://", 3);
    return mark == NULL ? address : slice_of(mark + 3, address.length - (size_t)(mark + 3 - address.data));
}

static bool cli_value_lacks_port(struct slice address)
{
    return address.length > 0 &&
           (address.data[address.length - 1] == ']' || memchr(address.data, ':', address.length) == NULL);
}

/* As in Kafka's clients, a scheme such as SSL:// selects nothing. */
const char *cli_value_brokers(const char *text)
{
    static const char separators[] = ", \t\r\n";
    const char *list = "";
    for (text += strspn(text, separators); list != NULL && *text != '\0'; text += strspn(text, separators)) {
        size_t length = strcspn(text, separators);
        struct slice item = cli_value_without_scheme(slice_of(text, length));
        text += length;
        list = arena_printf(cli_value_arena(), "%s%s%s%.*s%s", list, *list == '\0' ? "" : ",",
                            slice_starts_with(item, SLICE_LITERAL(":")) && isdigit(item.data[1]) ? "localhost" : "",
                            SLICE_ARG(item), cli_value_lacks_port(item) ? ":9092" : "");
    }
    return list;
}

const char *cli_value_convert(const struct cli_option *option, const char *text)
{
    int64_t number;
    if (string_ends_with(option->name, "--bootstrap"))
        return cli_value_brokers(text);
    if (strcmp(option->name, "--metrics") == 0 &&
        cli_value_lacks_port(cli_value_without_scheme(slice_from_string(text))))
        return arena_printf(cli_value_arena(), "%s:9404", text);
    if (cli_value_is_setting(option))
        return cli_value_setting(text);
    if (!cli_value_number(option->value, text, &number))
        return text;
    return arena_printf(cli_value_arena(), "%lld%s", (long long)number,
                        strcmp(option->value, "DURATION") == 0 ? "ms" : "");
}

const char *cli_value_help(const struct cli_option *option)
{
    if (option->value == NULL)
        return NULL;
    if (strcmp(option->value, "TIME") == 0)
        return "TIME is a date such as 2026-01-31 or 2026-01-31T09:30+01:00 (UTC without a zone), an age such as 2h,\n"
               "now, milliseconds since 1970, or @ followed by seconds since 1970.";
    if (cli_value_is_setting(option))
        return "A setting that is a duration or a size may have a unit, as in 7d or 1GiB.";
    const struct cli_unit *unit = cli_value_unit(option->value);
    if (unit == NULL)
        return NULL;
    return unit->ms == 0 ? "A size may have a unit, as in 64KiB or 1GiB."
                         : "A duration may have a unit, as in 90s, 1h30m or 7d.";
}

/* ---- times ------------------------------------------------------------------------------------------------------- */

/* Records may have any timestamp, so the number keeps its meaning. Small ones, such as 0, are chosen on purpose. */
static bool cli_time_warn(const char *option, int64_t ms)
{
    bool is_early = ms >= INT64_C(10000000) && ms < INT64_C(10000000000), is_late = ms >= INT64_C(10000000000000);
    if (is_early)
        cli_error("Warning: %s takes a number as milliseconds, so %lld is in 1970. For seconds write @%lld, or give a "
                  "date such as 2026-01-31.",
                  option, (long long)ms, (long long)ms);
    if (is_late)
        cli_error("Warning: %s takes a number as milliseconds, so %lld is centuries from now.", option, (long long)ms);
    return is_early || is_late;
}

/* 2h, -2h or "2h ago". An age of over 31 years is a time since 1970 with a unit, such as 1767225600s. */
static bool cli_time_parse_age(const char *text, int64_t *age_ms)
{
    char duration[64];
    text += *text == '-';
    int length = (int)(strlen(text) - (string_ends_with(text, " ago") ? strlen(" ago") : 0));
    return snprintf(duration, sizeof duration, "%.*s", length, text) < (int)sizeof duration &&
           cli_value_duration(duration, age_ms) && *age_ms < INT64_C(1000000000000);
}

bool cli_time_parse(const char *option, const char *text, struct cli_time *moment)
{
    if (text == NULL)
        return true;
    char *end;
    errno = 0;
    int64_t ms = strtoll(text, &end, 10);
    int64_t seconds = *text == '@' ? decimal_parse(slice_from_string(text + 1), INT64_C(9999999999)) : -1;
    if (end != text && *end == '\0' && errno == 0 && ms >= 0)
        *moment = (struct cli_time){.ms = ms, .is_doubtful = cli_time_warn(option, ms)};
    else if (seconds >= 0)
        *moment = (struct cli_time){.ms = seconds * 1000};
    else if (sql_parse_time(slice_from_string(text), &ms))
        *moment = (struct cli_time){.ms = MAX(ms, 0)}; /* ListOffsets gives negative times other meanings */
    else if (cli_time_parse_age(strcmp(text, "now") == 0 ? "0s" : text, &ms))
        *moment = (struct cli_time){.ms = ms, .is_age = true};
    else
        return cli_error("%s needs a date such as 2026-01-31T09:30Z, an age such as 2h, milliseconds since 1970 or "
                         "@SECONDS, not '%s'.",
                         option, text);
    return true;
}

int64_t cli_time_ms(struct cli_time moment, int64_t now_ms)
{
    return moment.is_age ? MAX(now_ms - moment.ms, 0) : moment.ms;
}
