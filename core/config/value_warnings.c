#include "core/config/value_warnings.h"

#include "io/base/bytes.h"

#include <stdlib.h>

#define VALUE_SEPARATORS  ", \t"
#define VALUE_TOPIC_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

static bool value_lists_topics(const char *name, const char *value, char why[WHY_SIZE])
{
    for (size_t length; *(value += strspn(value, VALUE_SEPARATORS)) != '\0'; value += length) {
        length = strcspn(value, VALUE_SEPARATORS);
        if (strspn(value, VALUE_TOPIC_CHARS) < length)
            return why_set(
                why,
                "%s: '%.*s' matches no topic, because patterns are not supported; list whole names, or their "
                "beginnings in ringmain.balancer.exclude.topic.prefixes",
                name, (int)MIN(length, 100), value);
    }
    return true;
}

bool config_value_has_full_effect(const char *name, const char *value, char why[WHY_SIZE])
{
    if (strcmp(name, "ringmain.balancer.exclude.topic.names") == 0 ||
        strcmp(name, "ringmain.balancer.exclude.topic.prefixes") == 0)
        return value_lists_topics(name, value, why);
    if (strcmp(name, "ringmain.broker.max.replicas") == 0 && strtoll(value, NULL, 10) > CONFIG_BROKER_REPLICAS_MAX)
        return why_set(why, "%s: the limit is %d, because a failed broker with more replicas could not be fenced", name,
                       CONFIG_BROKER_REPLICAS_MAX);
    return true;
}
