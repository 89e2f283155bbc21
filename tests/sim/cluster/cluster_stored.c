#include "tests/sim/cluster/cluster_stored.h"

#include "io/sim/sim_store.h"
#include "tests/sim/cluster/cluster_world.h"

#include <stdlib.h>

static struct stored_segment *stored_find_or_add(struct cluster_stored *stored, struct object_name name)
{
    int at = 0;
    for (; at < stored->count && stored->segments[at].name.start_offset <= name.start_offset; at++)
        if (uuid_equal(stored->segments[at].name.segment_id, name.segment_id))
            return &stored->segments[at];
    stored->segments = realloc(stored->segments, ((size_t)stored->count + 1) * sizeof *stored->segments);
    ASSERT(stored->segments != NULL);
    memmove(&stored->segments[at + 1], &stored->segments[at],
            (size_t)(stored->count++ - at) * sizeof *stored->segments);
    stored->segments[at] = (struct stored_segment){.name = name};
    return &stored->segments[at];
}

bool cluster_stored_note_change(struct cluster_stored *stored, const char *key, bool is_put)
{
    struct object_name name;
    enum object_kind kind;
    if (!object_key_parse("", key, &name, &kind) || !slice_equal_string(name.topic, TOPIC))
        return false;
    name.topic = SLICE_LITERAL(TOPIC); /* it pointed into the key */
    struct stored_segment *segment = stored_find_or_add(stored, name);
    segment->has_changed = true;
    segment->was_deleted[kind] |= !is_put;
    return is_put && segment->was_deleted[kind];
}

static int64_t stored_end_of_batches(struct slice log)
{
    struct batch_header header;
    int64_t end_offset = 0;
    for (size_t pos = 0; pos < log.length && batch_read_header(log.data + pos, log.length - pos, &header) == ERR_OK;
         pos += header.size)
        end_offset = batch_last_offset(&header) + 1;
    return end_offset;
}

static int64_t stored_end_of_segment(struct sim *sim, const struct object_name *name)
{
    char key[OBJECT_KEY_SIZE];
    int64_t end_offset = 0;
    for (int kind = 0; kind < OBJECT_KIND_COUNT; kind++) {
        if (!object_key_format("", name, (enum object_kind)kind, key) || slice_is_null(sim_store_get(sim, key)))
            return 0;
        if (kind == OBJECT_LOG)
            end_offset = stored_end_of_batches(sim_store_get(sim, key));
    }
    return end_offset;
}

int64_t cluster_stored_end(struct cluster_stored *stored, struct sim *sim, int32_t partition, int64_t offset)
{
    for (int i = 0; i < stored->count && stored->segments[i].name.start_offset <= offset; i++) {
        struct stored_segment *segment = &stored->segments[i];
        if (segment->name.partition != partition)
            continue;
        if (segment->has_changed)
            segment->end_offset = stored_end_of_segment(sim, &segment->name);
        segment->has_changed = false;
        offset = segment->end_offset > offset ? segment->end_offset : offset;
    }
    return offset;
}

void cluster_stored_close(struct cluster_stored *stored)
{
    free(stored->segments);
}
