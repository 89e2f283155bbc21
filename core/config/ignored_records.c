#include "core/config/ignored_records.h"

#include <string.h>

struct ignored_range {
    int64_t partition, first_offset, last_offset;
};

static bool ignored_records_take_number(const char **rest, int64_t *number)
{
    const char *start = *rest;
    for (*number = 0; **rest >= '0' && **rest <= '9'; ++*rest)
        if (__builtin_mul_overflow(*number, 10, number) || __builtin_add_overflow(*number, **rest - '0', number))
            return false;
    return *rest > start;
}

static bool ignored_records_take_sign(const char **rest, char sign)
{
    bool is_there = **rest == sign;
    *rest += is_there;
    return is_there;
}

/* Takes an entry and the comma after it. False: it is malformed. */
static bool ignored_records_take_range(const char **rest, struct ignored_range *range)
{
    *rest += strspn(*rest, " ");
    if (!ignored_records_take_number(rest, &range->partition) || !ignored_records_take_sign(rest, ':') ||
        !ignored_records_take_number(rest, &range->first_offset))
        return false;
    range->last_offset = range->first_offset;
    if (ignored_records_take_sign(rest, '-') && !ignored_records_take_number(rest, &range->last_offset))
        return false;
    *rest += strspn(*rest, " ");
    return range->first_offset <= range->last_offset && (**rest == '\0' || ignored_records_take_sign(rest, ','));
}

bool ignored_records_are_valid(const char *list)
{
    struct ignored_range range;
    while (list != NULL && *list != '\0')
        if (!ignored_records_take_range(&list, &range))
            return false;
    return true;
}

bool ignored_records_contain(const char *list, int32_t partition, int64_t offset)
{
    struct ignored_range range;
    while (list != NULL && ignored_records_take_range(&list, &range))
        if (range.partition == partition && range.first_offset <= offset && offset <= range.last_offset)
            return true;
    return false;
}
