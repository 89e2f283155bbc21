#include "core/config/internal.h"

#include <stdlib.h>

/* "host : count"; the host may be a name, an address, or one of IPv6 with or without brackets. */
static bool parse_entry(struct slice text, struct config_ip_limit *entry)
{
    const uint8_t *colon = text.length == 0 ? NULL : memrchr(text.data, ':', text.length);
    if (colon == NULL)
        return false;
    struct slice host = slice_trim(slice_of(text.data, (size_t)(colon - text.data)));
    struct slice count = slice_trim(slice_of(colon + 1, text.length - (size_t)(colon + 1 - text.data)));
    if (host.length == 0 || host.length >= sizeof entry->host || count.length == 0 || count.length > 10)
        return false;
    int64_t limit = 0;
    for (size_t i = 0; i < count.length; i++) {
        if (count.data[i] < '0' || count.data[i] > '9')
            return false;
        limit = limit * 10 + (count.data[i] - '0');
    }
    memcpy(entry->host, host.data, host.length);
    entry->host[host.length] = '\0';
    entry->start = (const char *)text.data;
    entry->limit = (int32_t)limit;
    return limit <= INT32_MAX;
}

bool config_next_ip_limit(const char **rest, struct config_ip_limit *entry)
{
    struct slice item;
    while (config_next_item(rest, &item))
        if (parse_entry(item, entry))
            return true;
    return false;
}

bool config_are_ip_limits(const char *text)
{
    struct config_ip_limit entry;
    struct slice item;
    while (config_next_item(&text, &item))
        if (item.length > 0 && !parse_entry(item, &entry))
            return false;
    return true;
}
