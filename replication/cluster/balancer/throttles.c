/* The balancer's entries in the topics' lists of throttled replicas, and its rates. The rates are cluster-wide
 * defaults, so those that Kafka's tools set for single brokers take precedence and are never written here. */
#include "core/controller/internal.h"
#include "core/partition/throttle.h"
#include "io/base/array.h"
#include "io/base/prefix.h"
#include "io/base/words.h"
#include "replication/cluster/balancer/move.h"

#include <stdio.h>
#include <stdlib.h>

#define THROTTLES_MARK          "0000"
#define THROTTLES_LEADER_RATE   "leader.replication.throttled.rate"
#define THROTTLES_FOLLOWER_RATE "follower.replication.throttled.rate"
#define THROTTLES_DIR_RATE      "replica.alter.log.dirs.io.max.bytes.per.second"

enum { THROTTLES_VALUE_MAX = 32767 }; /* of a ConfigRecord */

static const char *throttles_setting(const struct image *image, const char *broker, const char *key)
{
    const struct image_resource *resource = image_resource_of(image, CONFIG_RESOURCE_BROKER, slice_from_string(broker));
    return resource == NULL ? NULL : config_setting(&resource->settings, key);
}

/* NULL: there is none. This node's file stands for those of all brokers. */
static const char *throttles_operator_default(const struct image *image, const char *key)
{
    const char *value = throttles_setting(image, "", key);
    return value != NULL && !string_starts_with(value, THROTTLES_MARK) ? value
                                                                       : config_setting(image->layers.node, key);
}

static void throttles_write(struct controller *controller, int8_t type, const char *resource, const char *key,
                            const char *before, const char *after)
{
    bool is_same = before == NULL || after == NULL ? before == after : strcmp(before, after) == 0;
    if (!is_same && add_config_record(controller, type, slice_from_string(resource), key, after) != ERR_OK)
        controller->arena->failed = true;
}

static void throttles_update_rate(struct controller *controller, const char *key, int move_count)
{
    const struct image *image = controller->image;
    const char *before = throttles_setting(image, "", key), *after = NULL;
    if (before != NULL && !string_starts_with(before, THROTTLES_MARK))
        return;
    if (move_count > 0 && throttles_operator_default(image, key) == NULL)
        after = arena_printf(controller->arena, THROTTLES_MARK "%lld",
                             (long long)image->config->ringmain_balancer_throttle_bytes_per_second);
    throttles_write(controller, CONFIG_RESOURCE_BROKER, "", key, before, after);
}

/* A leader throttles every follower that is out of sync, and cannot tell a returning replica from a new one. */
static bool throttles_would_delay_recovery(const struct image *image, const struct balancer_move *move)
{
    const struct image_partition *partition =
        image_partition_at(image_topic_by_id(image, move->id.topic_id), move->id.partition);
    for (int32_t i = 0; i < move->before.count; i++)
        if (controller_is_acceptable(image, partition, move->before.items[i]) &&
            !ids_contain(partition->isr, partition->isr_count, move->before.items[i]))
            return true;
    return false;
}

static void throttles_add_entries(struct names *entries, const struct balancer_move *move, enum throttle_side side,
                                  struct arena *arena)
{
    const int32_t *ids = side == THROTTLE_LEADER ? move->before.items : &move->to;
    for (int32_t i = 0; i < (side == THROTTLE_LEADER ? move->before.count : 1); i++) {
        const char *entry = arena_printf(arena, "%d:" THROTTLES_MARK "%d", (int)move->id.partition, (int)ids[i]);
        if (entry != NULL)
            names_add(entries, arena, entry);
    }
}

/* `moves` are those of this topic. */
static void throttles_update_list(struct controller *controller, const struct image_topic *topic,
                                  enum throttle_side side, const struct balancer_move *const *moves, int count)
{
    struct arena *arena = controller->arena;
    const char *before = NULL;
    for (int32_t i = 0; i < topic->override_count; i++)
        if (strcmp(topic->overrides[i].name, throttle_keys[side]) == 0)
            before = topic->overrides[i].value;
    bool has_own = before != NULL && strstr(before, ":" THROTTLES_MARK) != NULL;
    if ((count == 0 && !has_own) || (before != NULL && strchr(before, '*') != NULL))
        return;
    struct names old = names_split(arena, before, ","), entries = {0};
    for (int i = 0; i < old.count && !arena->failed; i++)
        if (strstr(old.items[i], ":" THROTTLES_MARK) == NULL)
            names_add(&entries, arena, old.items[i]);
    int operator_count = entries.count;
    for (int i = 0; i < count; i++)
        if (side == THROTTLE_FOLLOWER || !throttles_would_delay_recovery(controller->image, moves[i]))
            throttles_add_entries(&entries, moves[i], side, arena);
    const char *after = names_join(&entries, arena, ",");
    if (strlen(after) > THROTTLES_VALUE_MAX) { /* the list of the other side, which is shorter, still limits the rate */
        entries.count = operator_count;
        after = names_join(&entries, arena, ",");
    }
    throttles_write(controller, CONFIG_RESOURCE_TOPIC, topic->name, throttle_keys[side], before,
                    entries.count == 0 ? NULL : after);
}

static int throttles_compare(const void *one, const void *other)
{
    const struct balancer_move *a = *(const struct balancer_move *const *)one;
    const struct balancer_move *b = *(const struct balancer_move *const *)other;
    int order = strcmp(a->topic->name, b->topic->name);
    return order != 0 ? order : a->id.partition - b->id.partition;
}

void throttles_update(struct controller *controller, const struct balancer_moves *moves)
{
    const struct image *image = controller->image;
    const struct balancer_move **sorted =
        ARENA_ARRAY(controller->arena, const struct balancer_move *, (size_t)moves->count);
    int count = 0, dir_count = 0, first = 0;
    if (sorted == NULL)
        return;
    for (int i = 0; i < moves->count && image->config->ringmain_balancer_throttle_bytes_per_second > 0; i++) {
        dir_count += moves->items[i].kind == SPREAD_MOVE_DIR;
        if (moves->items[i].kind == SPREAD_MOVE_REPLICAS)
            sorted[count++] = &moves->items[i];
    }
    qsort(sorted, (size_t)count, sizeof(const struct balancer_move *), throttles_compare);
    throttles_update_rate(controller, THROTTLES_LEADER_RATE, count);
    throttles_update_rate(controller, THROTTLES_FOLLOWER_RATE, count);
    throttles_update_rate(controller, THROTTLES_DIR_RATE, dir_count);
    for (int32_t t = 0; t < image->topic_count; t++) {
        int end = first;
        while (end < count && uuid_equal(sorted[end]->id.topic_id, image->topics[t]->id))
            end++;
        throttles_update_list(controller, image->topics[t], THROTTLE_LEADER, sorted + first, end - first);
        throttles_update_list(controller, image->topics[t], THROTTLE_FOLLOWER, sorted + first, end - first);
        first = end;
    }
    ASSERT(first == count);
}

/* Empty at the end of the list. */
static struct slice throttles_next_of_operator(const char **rest)
{
    static const char mark[] = ":" THROTTLES_MARK;
    struct slice entry;
    while (words_next_item(rest, &entry) && memmem(entry.data, entry.length, mark, strlen(mark)) != NULL)
        continue;
    return entry;
}

static bool throttles_keeps_operator_entries(const char *before, const char *after)
{
    struct slice entry;
    do {
        entry = throttles_next_of_operator(&before);
        if (!slice_equal(entry, throttles_next_of_operator(&after)))
            return false;
    } while (entry.length > 0);
    return true;
}

bool throttles_is_own_change(const char *key, const char *before, const char *after)
{
    if (strcmp(key, throttle_keys[THROTTLE_LEADER]) == 0 || strcmp(key, throttle_keys[THROTTLE_FOLLOWER]) == 0)
        return throttles_keeps_operator_entries(before != NULL ? before : "", after != NULL ? after : "");
    if (strcmp(key, THROTTLES_LEADER_RATE) == 0 || strcmp(key, THROTTLES_FOLLOWER_RATE) == 0 ||
        strcmp(key, THROTTLES_DIR_RATE) == 0)
        return (before == NULL || string_starts_with(before, THROTTLES_MARK)) &&
               (after == NULL || string_starts_with(after, THROTTLES_MARK));
    return string_starts_with(key, MOVE_KEY_PREFIX);
}

static struct throttles_limit throttles_broker_limit(const struct image *image, int32_t broker_id, const char *key)
{
    char name[12];
    snprintf(name, sizeof name, "%d", (int)broker_id);
    const char *value = throttles_setting(image, name, key);
    enum throttles_source source = THROTTLES_OF_BROKER;
    if (value == NULL) {
        value = throttles_operator_default(image, key);
        source = value == throttles_setting(image, "", key) ? THROTTLES_OF_CLUSTER : THROTTLES_OF_FILE;
    }
    int64_t own_rate = image->config->ringmain_balancer_throttle_bytes_per_second;
    int64_t rate = value == NULL ? own_rate : strtoll(value, NULL, 10);
    bool is_lower = rate >= 0 && rate < INT64_MAX && (own_rate < 0 || rate < own_rate);
    rate = rate < 0 ? INT64_MAX : MAX(rate, 1);
    return (struct throttles_limit){
        .rate = rate, .broker_id = broker_id, .operator_key = is_lower ? key : NULL, .source = source};
}

struct throttles_limit throttles_limit(const struct image *image, const struct balancer_move *move)
{
    if (move->kind == SPREAD_MOVE_DIR)
        return throttles_broker_limit(image, move->to, THROTTLES_DIR_RATE);
    struct throttles_limit sending = throttles_broker_limit(image, move_partition(move)->leader, THROTTLES_LEADER_RATE);
    struct throttles_limit receiving = throttles_broker_limit(image, move->to, THROTTLES_FOLLOWER_RATE);
    return sending.rate < receiving.rate ? sending : receiving;
}

int64_t throttles_rate(const struct image *image, const struct balancer_move *move)
{
    return throttles_limit(image, move).rate;
}
