#include "core/meta/deleted_topics.h"

#include "io/base/decimal.h"
#include "io/base/prefix.h"

#include <stdio.h>
#include <stdlib.h>

#define DELETED_TOPIC_RESOURCE "-20"

static void deleted_topics_prefix(uint64_t key, char prefix[DELETED_TOPIC_RESOURCE_SIZE])
{
    snprintf(prefix, DELETED_TOPIC_RESOURCE_SIZE, DELETED_TOPIC_RESOURCE "%07u", (unsigned)(key % 10000000));
}

void deleted_topic_resource_name(struct uuid id, int slot, char name[DELETED_TOPIC_RESOURCE_SIZE])
{
    ASSERT(slot >= 0 && slot < DELETED_TOPIC_SLOTS);
    deleted_topics_prefix(deleted_topic_key(id), name);
    name[DELETED_TOPIC_RESOURCE_SIZE - 2] = (char)('0' + slot);
    name[DELETED_TOPIC_RESOURCE_SIZE - 1] = '\0';
}

/* The index of the first broker resource whose name is not below the prefix. */
static int32_t deleted_topics_seek(const struct image *image, const char *prefix)
{
    int32_t low = 0, high = image->resource_count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        const struct image_resource *resource = &image->resources[middle];
        int order = resource->type - CONFIG_RESOURCE_BROKER;
        if (order < 0 || (order == 0 && strcmp(resource->name, prefix) < 0))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool deleted_topics_match(const struct image *image, int32_t at, const char *prefix)
{
    return at < image->resource_count && image->resources[at].type == CONFIG_RESOURCE_BROKER &&
           string_starts_with(image->resources[at].name, prefix);
}

/* -1: it is missing or invalid. */
static int64_t deleted_topic_number(const struct config_settings *settings, const char *key)
{
    return decimal_parse(slice_from_string(config_setting(settings, key)), INT64_MAX);
}

static bool deleted_topic_read(const struct image *image, int32_t at, struct deleted_topic *topic)
{
    const struct image_resource *resource = &image->resources[at];
    const struct config_settings *settings = &resource->settings;
    int64_t count = deleted_topic_number(settings, "partition.count");
    *topic = (struct deleted_topic){.name = config_setting(settings, "name"),
                                    .partition_count = (int32_t)count,
                                    .deleted_ms = deleted_topic_number(settings, "deleted.ms"),
                                    .files_ms = deleted_topic_number(settings, "files.ms"),
                                    .until_ms = deleted_topic_number(settings, "until.ms"),
                                    .is_undeleted = config_setting(settings, "undeleted") != NULL,
                                    .resource = resource};
    if (topic->name == NULL || count <= 0 || count > INT32_MAX || topic->deleted_ms < 0 || topic->files_ms < 0 ||
        topic->until_ms < 0)
        return false;
    int64_t limit_ms = deleted_topic_number(image->layers.cluster, "ringmain.topic.undelete.ms");
    if (limit_ms >= 0 && limit_ms < topic->until_ms - topic->deleted_ms && !topic->is_undeleted)
        topic->until_ms = topic->deleted_ms + limit_ms;
    const char *id = config_setting(settings, "id");
    return id != NULL && uuid_parse(id, &topic->id);
}

bool deleted_topic_find(const struct image *image, struct uuid id, struct deleted_topic *topic)
{
    char prefix[DELETED_TOPIC_RESOURCE_SIZE];
    if (!deleted_topics_match(image, deleted_topics_seek(image, DELETED_TOPIC_RESOURCE), DELETED_TOPIC_RESOURCE))
        return false;
    deleted_topics_prefix(deleted_topic_key(id), prefix);
    for (int32_t at = deleted_topics_seek(image, prefix); deleted_topics_match(image, at, prefix); at++)
        if (deleted_topic_read(image, at, topic) && uuid_equal(topic->id, id))
            return true;
    return false;
}

bool deleted_topic_next(const struct image *image, int32_t *at, struct deleted_topic *topic)
{
    if (*at == 0)
        *at = deleted_topics_seek(image, DELETED_TOPIC_RESOURCE);
    while (deleted_topics_match(image, *at, DELETED_TOPIC_RESOURCE))
        if (deleted_topic_read(image, (*at)++, topic))
            return true;
    return false;
}

/* A controller that does not know these entries may have deleted an undeleted topic again, in later epochs. */
bool deleted_topic_may_return(const struct image *image, struct uuid id)
{
    struct deleted_topic topic;
    return image_topic_by_id(image, id) == NULL && deleted_topic_find(image, id, &topic) && !topic.is_undeleted;
}

bool deleted_topics_have_key(const struct image *image, uint64_t key)
{
    char prefix[DELETED_TOPIC_RESOURCE_SIZE];
    struct deleted_topic topic;
    deleted_topics_prefix(key, prefix);
    for (int32_t at = deleted_topics_seek(image, prefix); deleted_topics_match(image, at, prefix); at++)
        if (deleted_topic_read(image, at, &topic) && deleted_topic_key(topic.id) == key)
            return true;
    return false;
}

/* ---- partitions -------------------------------------------------------------------------------------------------- */

/* Reads numbers that are separated by commas, and the character `end` after them. */
static bool deleted_partitions_list(struct deleted_partitions *partitions, char end, const int32_t **ids,
                                    int32_t *count)
{
    const char *text = partitions->_text;
    size_t length = strspn(text, "0123456789,");
    int32_t *items = ARENA_ARRAY(partitions->arena, int32_t, length / 2 + 1);
    if (items == NULL || text[length] != end)
        return false;
    partitions->_text = text + length + 1;
    *ids = items;
    for (*count = 0; *text != end; text += *text == ',') {
        char *after;
        long long number = strtoll(text, &after, 10);
        if (after == text || number > INT32_MAX)
            return false;
        items[(*count)++] = (int32_t)number;
        text = after;
    }
    return true;
}

static bool deleted_partitions_epoch(struct deleted_partitions *partitions, int32_t *epoch)
{
    const int32_t *numbers;
    int32_t count;
    if (!deleted_partitions_list(partitions, '/', &numbers, &count) || count != 1)
        return false;
    *epoch = numbers[0];
    return *epoch < INT32_MAX;
}

/* Continues with the next part of the text at the end of one. */
static void deleted_partitions_advance(struct deleted_partitions *partitions)
{
    if (partitions->_text != NULL && *partitions->_text != '\0')
        return;
    char key[32];
    snprintf(key, sizeof key, "partitions.%d", partitions->_part++);
    partitions->_text = config_setting(&partitions->topic->resource->settings, key);
}

int32_t deleted_topic_leader_epoch(const struct deleted_topic *topic, int32_t index)
{
    struct deleted_partitions partitions = {.topic = topic};
    for (;; index--) {
        deleted_partitions_advance(&partitions);
        const char *end = partitions._text == NULL ? NULL : strchr(partitions._text, ' ');
        if (end == NULL)
            return -1;
        if (index == 0)
            return (int32_t)strtol(partitions._text, NULL, 10);
        partitions._text = end + 1;
    }
}

bool deleted_partitions_next(struct deleted_partitions *partitions, struct image_partition *partition)
{
    deleted_partitions_advance(partitions);
    *partition = (struct image_partition){.leader = -1};
    return partitions->_text != NULL && deleted_partitions_epoch(partitions, &partition->leader_epoch) &&
           deleted_partitions_epoch(partitions, &partition->partition_epoch) &&
           deleted_partitions_list(partitions, '/', &partition->replicas, &partition->replica_count) &&
           deleted_partitions_list(partitions, '/', &partition->isr, &partition->isr_count) &&
           deleted_partitions_list(partitions, '/', &partition->adding, &partition->adding_count) &&
           deleted_partitions_list(partitions, ' ', &partition->removing, &partition->removing_count) &&
           partition->replica_count > 0;
}
