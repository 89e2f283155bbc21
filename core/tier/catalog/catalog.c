#include "core/tier/catalog/catalog.h"

static bool catalog_key_equal(const void *value, const void *key)
{
    return topic_partition_equal(*(const struct topic_partition *)value, *(const struct topic_partition *)key);
}

void *catalog_map_find(const struct map *map, struct topic_partition key)
{
    return map_find(map, topic_partition_hash(key, 0), catalog_key_equal, &key);
}

bool catalog_map_put(struct map *map, struct topic_partition *value)
{
    return map_put(map, topic_partition_hash(*value, 0), value);
}

void catalog_map_remove(struct map *map, struct topic_partition key)
{
    map_remove(map, topic_partition_hash(key, 0), catalog_key_equal, &key);
}

void catalog_init(struct catalog *catalog, struct mem *mem)
{
    *catalog = (struct catalog){.mem = mem};
    map_init(&catalog->logs, mem);
}

struct catalog_log *catalog_find(const struct catalog *catalog, struct uuid topic_id, int32_t partition)
{
    return catalog_map_find(&catalog->logs, (struct topic_partition){topic_id, partition});
}

static size_t catalog_segment_bytes(int32_t epoch_count)
{
    return sizeof(struct catalog_segment) + (size_t)epoch_count * sizeof(struct manifest_epoch);
}

static void catalog_free_segment(struct catalog *catalog, struct catalog_segment *segment)
{
    mem_free(catalog->mem, segment->_custom_metadata, (size_t)segment->_custom_metadata_bytes);
    mem_free(catalog->mem, segment, catalog_segment_bytes(segment->epoch_count));
}

static void catalog_free_log(struct catalog *catalog, struct catalog_log *log)
{
    for (int32_t i = 0; i < log->count; i++)
        catalog_free_segment(catalog, log->segments[i]);
    catalog->segment_count -= log->count;
    mem_free(catalog->mem, (void *)log->_array, (size_t)log->_capacity * sizeof(struct catalog_segment *));
    mem_free_string(catalog->mem, log->topic);
    MEM_DELETE(catalog->mem, log);
}

void catalog_forget(struct catalog *catalog, struct catalog_log *log)
{
    catalog_map_remove(&catalog->logs, log->key);
    catalog_free_log(catalog, log);
}

void catalog_fini(struct catalog *catalog)
{
    MAP_EACH (i, &catalog->logs)
        catalog_free_log(catalog, catalog->logs.entries[i].value);
    map_fini(&catalog->logs);
}

void catalog_check(const struct catalog *catalog)
{
    int64_t segment_count = 0;
    MAP_EACH (i, &catalog->logs) {
        const struct catalog_log *log = catalog->logs.entries[i].value;
        int64_t finished_count = 0, finished_bytes = 0;
        for (int32_t k = 0; k < log->count; k++) {
            const struct catalog_segment *segment = log->segments[k];
            ASSERT(k == 0 || log->segments[k - 1]->start_offset <= segment->start_offset);
            ASSERT(segment->end_offset - segment->start_offset <= log->_longest);
            finished_count += segment->state == CATALOG_COPY_FINISHED;
            finished_bytes += segment->state == CATALOG_COPY_FINISHED ? segment->size_bytes : 0;
        }
        ASSERT(finished_count == log->finished_count && finished_bytes == log->finished_bytes);
        segment_count += log->count;
    }
    ASSERT(segment_count == catalog->segment_count);
}

/* ---- searching ---- */

/* The number of segments that start at or below the offset. */
static int32_t catalog_count_up_to(const struct catalog_log *log, int64_t offset)
{
    int32_t low = 0, high = log == NULL ? 0 : log->count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (log->segments[middle]->start_offset <= offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* From both ends, because the newest segments are copied and the oldest are deleted. -1: not found. */
static int32_t catalog_index_of(const struct catalog_log *log, struct uuid id)
{
    for (int32_t low = 0, high = log == NULL ? -1 : log->count - 1; low <= high; low++, high--) {
        if (uuid_equal(log->segments[high]->id, id))
            return high;
        if (uuid_equal(log->segments[low]->id, id))
            return low;
    }
    return -1;
}

const struct catalog_segment *catalog_segment_by_id(const struct catalog_log *log, struct uuid id)
{
    int32_t index = catalog_index_of(log, id);
    return index < 0 ? NULL : log->segments[index];
}

struct object_name catalog_segment_name(const struct catalog_log *log, const struct catalog_segment *segment)
{
    return (struct object_name){.topic = slice_from_string(log->topic),
                                .topic_id = log->key.topic_id,
                                .partition = log->key.partition,
                                .start_offset = segment->start_offset,
                                .segment_id = segment->id,
                                .custom_metadata =
                                    slice_of(segment->_custom_metadata, (size_t)segment->_custom_metadata_bytes)};
}

struct object_name catalog_purge_marker_name(const struct catalog_log *log)
{
    return (struct object_name){.topic = slice_from_string(log->topic),
                                .topic_id = log->key.topic_id,
                                .partition = log->key.partition,
                                .segment_id = log->key.topic_id};
}

int32_t catalog_epoch_at(const struct catalog_segment *segment, int64_t offset)
{
    int32_t at = segment->epoch_count - 1;
    while (at > 0 && segment->epochs[at].start_offset > offset)
        at--;
    return segment->epochs[at].epoch;
}

static bool catalog_may_reach(const struct catalog_log *log, int32_t index, int64_t offset)
{
    return index >= 0 && offset - log->segments[index]->start_offset <= log->_longest;
}

const struct catalog_segment *catalog_segment_by_epoch(const struct catalog_log *log, int64_t offset, int32_t epoch)
{
    const struct catalog_segment *best = NULL;
    for (int32_t i = catalog_count_up_to(log, offset) - 1; catalog_may_reach(log, i, offset); i--) {
        const struct catalog_segment *segment = log->segments[i];
        if (segment->state == CATALOG_COPY_FINISHED && segment->end_offset >= offset &&
            catalog_epoch_at(segment, offset) == epoch && (best == NULL || segment->end_offset > best->end_offset))
            best = segment;
    }
    return best;
}

const struct catalog_segment *catalog_segment_before(const struct catalog_log *log, int64_t offset, int32_t epoch)
{
    const struct catalog_segment *best = NULL;
    int32_t best_epoch = -1;
    for (int32_t i = catalog_count_up_to(log, offset - 1) - 1; catalog_may_reach(log, i, offset - 1); i--) {
        const struct catalog_segment *segment = log->segments[i];
        int32_t found = catalog_epoch_at(segment, offset - 1);
        if (segment->state != CATALOG_COPY_FINISHED || segment->end_offset < offset - 1 || found > epoch)
            continue;
        if (segment->end_offset >= offset && catalog_epoch_at(segment, offset) == epoch)
            return segment;
        if (found > best_epoch) {
            best = segment;
            best_epoch = found;
        }
    }
    return best;
}

/* Two logs that have the same offset in the same epoch are equal up to there (KIP-101). */
static struct catalog_span catalog_span_of(const struct catalog_segment *segment, const struct catalog_lineage *lineage)
{
    int64_t end_offset = segment->end_offset + 1;
    for (int32_t i = segment->epoch_count - 1; i >= 0 && segment->state == CATALOG_COPY_FINISHED; i--) {
        int64_t in_log = lineage->epoch_end(lineage, segment->epochs[i].epoch);
        int64_t common = MIN(in_log, end_offset);
        if (common > segment->epochs[i].start_offset && common > segment->start_offset)
            return (struct catalog_span){segment, common};
        if (segment->epochs[i].start_offset < end_offset)
            end_offset = segment->epochs[i].start_offset;
    }
    return (struct catalog_span){NULL, -1};
}

static struct catalog_span catalog_span_at(const struct catalog_log *log, const struct catalog_lineage *lineage,
                                           int64_t offset, int64_t first_record_offset)
{
    struct catalog_span best = {NULL, offset};
    for (int32_t i = catalog_count_up_to(log, offset) - 1; catalog_may_reach(log, i, offset); i--) {
        if (log->segments[i]->end_offset < best.end_offset || log->segments[i]->record_offset < first_record_offset)
            continue;
        struct catalog_span span = catalog_span_of(log->segments[i], lineage);
        if (span.end_offset > best.end_offset)
            best = span;
    }
    return best;
}

struct catalog_span catalog_span_from(const struct catalog_log *log, const struct catalog_lineage *lineage,
                                      int64_t offset)
{
    struct catalog_span span = catalog_span_at(log, lineage, offset, INT64_MIN);
    for (int32_t i = catalog_count_up_to(log, offset); span.segment == NULL && log != NULL && i < log->count; i++)
        span = catalog_span_of(log->segments[i], lineage);
    return span;
}

static int64_t catalog_end_of_spans(const struct catalog_log *log, const struct catalog_lineage *lineage,
                                    int64_t offset, int64_t first_record_offset)
{
    for (struct catalog_span span; (span = catalog_span_at(log, lineage, offset, first_record_offset)).segment != NULL;)
        offset = span.end_offset;
    return offset;
}

int64_t catalog_covered_end(const struct catalog_log *log, const struct catalog_lineage *lineage, int64_t offset)
{
    return catalog_end_of_spans(log, lineage, offset, INT64_MIN);
}

int64_t catalog_retained_end(const struct catalog_log *log, const struct catalog_lineage *lineage, int64_t offset)
{
    return log == NULL ? offset : catalog_end_of_spans(log, lineage, offset, log->purge_record_offset);
}

/* ---- the fold ---- */

static struct catalog_log *catalog_add_log(struct catalog *catalog, const struct object_name *name)
{
    struct catalog_log *log = MEM_NEW(catalog->mem, struct catalog_log);
    if (log == NULL)
        return NULL;
    log->key = (struct topic_partition){name->topic_id, name->partition};
    log->topic = mem_copy_string(catalog->mem, (const char *)name->topic.data, name->topic.length);
    if (log->topic != NULL && catalog_map_put(&catalog->logs, &log->key))
        return log;
    catalog_free_log(catalog, log);
    return NULL;
}

static bool catalog_reserve(struct catalog *catalog, struct catalog_log *log)
{
    const size_t each = sizeof(struct catalog_segment *);
    if (log->_array != NULL && log->segments - log->_array + log->count < log->_capacity)
        return true;
    int32_t capacity = log->count + log->count / 2 + 4;
    struct catalog_segment **array = (struct catalog_segment **)mem_alloc(catalog->mem, (size_t)capacity * each);
    if (array == NULL)
        return false;
    if (log->count > 0)
        memcpy((void *)array, (void *)log->segments, (size_t)log->count * each);
    mem_free(catalog->mem, (void *)log->_array, (size_t)log->_capacity * each);
    log->_array = log->segments = array;
    log->_capacity = capacity;
    return true;
}

static bool catalog_set_custom_metadata(struct catalog *catalog, struct catalog_segment *segment, struct slice bytes)
{
    if (bytes.length == 0)
        return true;
    uint8_t *copy = mem_alloc(catalog->mem, bytes.length);
    if (copy == NULL)
        return false;
    memcpy(copy, bytes.data, bytes.length);
    mem_free(catalog->mem, segment->_custom_metadata, (size_t)segment->_custom_metadata_bytes);
    segment->_custom_metadata = copy;
    segment->_custom_metadata_bytes = (int32_t)bytes.length;
    return true;
}

static bool catalog_copy_segment(struct catalog *catalog, struct catalog_log *log, const struct catalog_segment *from)
{
    size_t bytes = catalog_segment_bytes(from->epoch_count);
    struct catalog_segment *segment = catalog_reserve(catalog, log) ? mem_alloc(catalog->mem, bytes) : NULL;
    if (segment == NULL)
        return false;
    memcpy(segment, from, bytes);
    segment->_custom_metadata = NULL;
    segment->_custom_metadata_bytes = 0;
    log->segments[log->count++] = segment;
    catalog->segment_count++;
    return catalog_set_custom_metadata(catalog, segment,
                                       slice_of(from->_custom_metadata, (size_t)from->_custom_metadata_bytes));
}

bool catalog_copy_log(struct catalog *catalog, const struct catalog_log *from)
{
    const struct object_name name = {
        .topic = slice_from_string(from->topic), .topic_id = from->key.topic_id, .partition = from->key.partition};
    struct catalog_log *log = catalog_map_find(&catalog->logs, from->key) ? NULL : catalog_add_log(catalog, &name);
    if (log == NULL)
        return false;
    char *topic = log->topic;
    *log = *from;
    log->topic = topic;
    log->segments = log->_array = NULL;
    log->count = log->_capacity = 0;
    for (int32_t i = 0; i < from->count; i++)
        if (!catalog_copy_segment(catalog, log, from->segments[i])) {
            catalog_forget(catalog, log);
            return false;
        }
    return true;
}

static bool catalog_has_segment(const struct catalog_log *log, const struct object_name *name)
{
    for (int32_t i = catalog_count_up_to(log, name->start_offset) - 1;
         i >= 0 && log->segments[i]->start_offset == name->start_offset; i--)
        if (uuid_equal(log->segments[i]->id, name->segment_id))
            return true;
    return false;
}

static enum err catalog_add(struct catalog *catalog, struct catalog_log *log, const struct catalog_record *record,
                            int64_t record_offset)
{
    const struct manifest_segment *from = &record->segment;
    if (record->state != CATALOG_COPY_STARTED || catalog_has_segment(log, &from->name))
        return ERR_OK;
    if ((log == NULL && (log = catalog_add_log(catalog, &from->name)) == NULL) || !catalog_reserve(catalog, log))
        return ERR_NO_MEMORY;
    struct catalog_segment *segment = mem_alloc(catalog->mem, catalog_segment_bytes(from->epoch_count));
    if (segment == NULL)
        return ERR_NO_MEMORY;
    *segment = (struct catalog_segment){.id = from->name.segment_id,
                                        .start_offset = from->name.start_offset,
                                        .end_offset = from->end_offset,
                                        .max_timestamp_ms = from->max_timestamp_ms,
                                        .started_ms = from->event_timestamp_ms,
                                        .record_offset = record_offset,
                                        .size_bytes = record->size_bytes,
                                        .epoch_count = from->epoch_count,
                                        .state = CATALOG_COPY_STARTED,
                                        .is_txn_index_empty = from->is_txn_index_empty};
    memcpy(segment->epochs, from->epochs, (size_t)from->epoch_count * sizeof *from->epochs);
    if (!catalog_set_custom_metadata(catalog, segment, from->name.custom_metadata)) {
        catalog_free_segment(catalog, segment);
        return ERR_NO_MEMORY;
    }
    int32_t index = catalog_count_up_to(log, segment->start_offset);
    for (int32_t i = log->count++; i > index; i--)
        log->segments[i] = log->segments[i - 1];
    log->segments[index] = segment;
    if (segment->end_offset - segment->start_offset > log->_longest)
        log->_longest = segment->end_offset - segment->start_offset;
    catalog->segment_count++;
    return ERR_OK;
}

/* The segments before it move up, since it is usually among the oldest. */
static void catalog_remove(struct catalog *catalog, struct catalog_log *log, int32_t index)
{
    ASSERT(log->segments[index]->state == CATALOG_DELETE_STARTED && log->finished_count < log->count);
    catalog_free_segment(catalog, log->segments[index]);
    for (int32_t i = index; i > 0; i--)
        log->segments[i] = log->segments[i - 1];
    log->segments++;
    log->count--;
    catalog->segment_count--;
}

static enum err catalog_update(struct catalog *catalog, struct catalog_log *log, const struct catalog_record *record)
{
    int32_t index = catalog_index_of(log, record->segment.name.segment_id);
    if (index < 0)
        return ERR_OK;
    struct catalog_segment *segment = log->segments[index];
    if (record->state == CATALOG_COPY_FINISHED && segment->state == CATALOG_COPY_STARTED) {
        if (!catalog_set_custom_metadata(catalog, segment, record->segment.name.custom_metadata))
            return ERR_NO_MEMORY;
        segment->state = CATALOG_COPY_FINISHED;
        if (log->purge_record_offset > 0 && segment->record_offset > log->purge_record_offset)
            log->resumed_offset = segment->start_offset;
        log->finished_count++;
        log->finished_bytes += segment->size_bytes;
    } else if (record->state == CATALOG_DELETE_STARTED) {
        if (segment->state == CATALOG_COPY_FINISHED) {
            log->finished_count--;
            log->finished_bytes -= segment->size_bytes;
            if (segment->end_offset >= log->deleted_end_offset)
                log->deleted_end_offset = segment->end_offset + 1;
        }
        segment->state = CATALOG_DELETE_STARTED;
    } else if (record->state == CATALOG_DELETE_FINISHED && segment->state == CATALOG_DELETE_STARTED) {
        catalog_remove(catalog, log, index);
    }
    return ERR_OK;
}

enum err catalog_apply(struct catalog *catalog, const struct catalog_record *record, int64_t record_offset)
{
    struct catalog_log *log = catalog_find(catalog, record->segment.name.topic_id, record->segment.name.partition);
    if (log != NULL && record->is_update && record->state == CATALOG_DELETE_FINISHED &&
        uuid_equal(record->segment.name.segment_id, log->key.topic_id)) {
        log->purge_record_offset = record_offset;
        log->resumed_offset = 0;
        return ERR_OK;
    }
    return record->is_update ? catalog_update(catalog, log, record) : catalog_add(catalog, log, record, record_offset);
}
