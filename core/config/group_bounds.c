#include "core/config/group_bounds.h"

#include <stdio.h>

#include "core/config/internal.h"

enum { GROUP_BOUNDS_NAME_BYTES = 96 };

struct group_bounds {
    const struct broker_config *config;
    struct arena *arena;
    struct config_problems *problems;
    const struct config_settings *node;
    enum err err;
};

static int32_t group_bounds_value(const struct group_bounds *bounds, const char *name)
{
    int32_t value;
    const struct config_key *key = config_broker_key(slice_from_string(name));
    ASSERT(key != NULL && key->type == CONFIG_INT);
    memcpy(&value, (const char *)bounds->config + key->offset, sizeof value);
    return value;
}

/* The keys are group.TYPE.LOW and group.TYPE.HIGH. `gap`: by how much the second must be larger. */
static void group_bounds_check_order(struct group_bounds *bounds, const char *type, const char *low, const char *high,
                                     int gap)
{
    char low_name[GROUP_BOUNDS_NAME_BYTES], high_name[GROUP_BOUNDS_NAME_BYTES];
    snprintf(low_name, sizeof low_name, "group.%s.%s", type, low);
    snprintf(high_name, sizeof high_name, "group.%s.%s", type, high);
    int32_t low_value = group_bounds_value(bounds, low_name), high_value = group_bounds_value(bounds, high_name);
    int line = config_line_of(bounds->node, low_name);
    if (bounds->err == ERR_OK && (int64_t)low_value + gap > high_value)
        bounds->err = config_problem_add(
            bounds->problems, bounds->arena, false, line != 0 ? line : config_line_of(bounds->node, high_name),
            "%s=%d should be %s %s=%d", low_name, low_value, gap > 0 ? "less than" : "at most", high_name, high_value);
}

#define GROUP_BOUNDS_CHECK_RANGE(bounds, type, key)                                                                    \
    (group_bounds_check_order(bounds, type, "min." key, key, 0),                                                       \
     group_bounds_check_order(bounds, type, key, "max." key, 0))

bool group_bounds_names_plugin(const char *key, const char *value)
{
    static const struct {
        const char *key, *name, *class_name;
    } built_in[] = {
        {"group.consumer.assignors", "uniform", "org.apache.kafka.coordinator.group.assignor.UniformAssignor"},
        {"group.consumer.assignors", "range", "org.apache.kafka.coordinator.group.assignor.RangeAssignor"},
        {"group.share.assignors", "simple", "org.apache.kafka.coordinator.group.assignor.SimpleAssignor"},
        {"group.streams.assignors", "sticky", "org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor"},
    };
    for (struct slice item; value != NULL && config_next_item(&value, &item);) {
        bool is_assignor = false, is_built_in = false;
        for (size_t i = 0; i < COUNT_OF(built_in); i++) {
            if (strcmp(key, built_in[i].key) != 0)
                continue;
            is_assignor = true;
            is_built_in |=
                slice_equal_string(item, built_in[i].name) || slice_equal_string(item, built_in[i].class_name);
        }
        if (is_assignor && !is_built_in)
            return true;
    }
    return false;
}

static void group_bounds_check_assignors(struct group_bounds *bounds, const char *key, const char *value)
{
    if (bounds->err == ERR_OK && group_bounds_names_plugin(key, value))
        bounds->err = config_problem_add(bounds->problems, bounds->arena, false, config_line_of(bounds->node, key),
                                         "%s: Java plugins are not loaded; only the built-in assignors are used", key);
}

enum err group_bounds_check(const struct broker_config *config, struct arena *arena, struct config_problems *problems,
                            const struct config_settings *node)
{
    static const char *const types[] = {"consumer", "share", "streams"};
    struct group_bounds bounds = {.config = config, .arena = arena, .problems = problems, .node = node};
    for (size_t i = 0; i < COUNT_OF(types); i++) {
        GROUP_BOUNDS_CHECK_RANGE(&bounds, types[i], "session.timeout.ms");
        GROUP_BOUNDS_CHECK_RANGE(&bounds, types[i], "heartbeat.interval.ms");
        GROUP_BOUNDS_CHECK_RANGE(&bounds, types[i], "assignment.interval.ms");
        group_bounds_check_order(&bounds, types[i], "heartbeat.interval.ms", "session.timeout.ms", 1);
    }
    GROUP_BOUNDS_CHECK_RANGE(&bounds, "share", "record.lock.duration.ms");
    GROUP_BOUNDS_CHECK_RANGE(&bounds, "share", "delivery.count.limit");
    GROUP_BOUNDS_CHECK_RANGE(&bounds, "share", "partition.max.record.locks");
    group_bounds_check_order(&bounds, "share", "max.size", "max.share.sessions", 0);
    group_bounds_check_order(&bounds, "streams", "num.standby.replicas", "max.standby.replicas", 0);
    group_bounds_check_order(&bounds, "streams", "num.warmup.replicas", "max.warmup.replicas", 0);
    group_bounds_check_order(&bounds, "streams", "min.task.offset.interval.ms", "task.offset.interval.ms", 0);
    group_bounds_check_assignors(&bounds, "group.consumer.assignors", config->group_consumer_assignors);
    group_bounds_check_assignors(&bounds, "group.share.assignors", config->group_share_assignors);
    group_bounds_check_assignors(&bounds, "group.streams.assignors", config->group_streams_assignors);
    return bounds.err;
}
