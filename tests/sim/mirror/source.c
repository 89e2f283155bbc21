#include "tests/sim/mirror/internal.h"

enum { AT_LAST_OFFSET_DELTA = 23 };

static int64_t source_draw_span(struct cluster *cluster, enum source_kind kind)
{
    if (kind == SOURCE_MARKER)
        return 1;
    if (kind != SOURCE_GAP)
        return cluster_between(cluster, 1, BATCH_RECORDS_MAX);
    if (cluster->seed % 2 == 0 || !cluster_one_in(cluster, 30))
        return cluster_between(cluster, 1, 50);
    return (int64_t)INT32_MAX * cluster_between(cluster, 1, 3) + cluster_between(cluster, -3, 3);
}

void source_draw(struct cluster *cluster, struct source_range *ranges)
{
    int64_t offset = 0;
    for (int i = 0; i < SOURCE_RANGES; i++) {
        enum source_kind kind = (enum source_kind)cluster_between(cluster, SOURCE_ABORTED, SOURCE_GAP);
        if (i > 0 && ranges[i - 1].kind == SOURCE_ABORTED)
            kind = SOURCE_MARKER;
        else if (!cluster_one_in(cluster, 3))
            kind = SOURCE_COMMITTED;
        offset += source_draw_span(cluster, kind);
        ranges[i] = (struct source_range){kind, offset};
    }
    ranges[SOURCE_RANGES - 1] = (struct source_range){SOURCE_COMMITTED, LOCAL_BIT}; /* the source never ends */
}

static const struct source_range *source_find(const struct source_range *ranges, int64_t offset)
{
    int low = 0, high = SOURCE_RANGES - 1;
    while (low < high) {
        int middle = (low + high) / 2;
        if (ranges[middle].end_offset <= offset)
            low = middle + 1;
        else
            high = middle;
    }
    return &ranges[low];
}

int64_t source_count_records(const struct source_range *ranges, int64_t offset, int64_t end_offset)
{
    int64_t count = 0;
    for (const struct source_range *at = source_find(ranges, offset); offset < end_offset; offset = at++->end_offset)
        count += at->kind == SOURCE_COMMITTED ? MIN(at->end_offset, end_offset) - offset : 0;
    return count;
}

static size_t source_put_records(uint8_t *to, int64_t offset, int64_t count, int64_t timestamp)
{
    struct batch_builder builder;
    batch_builder_init(&builder, to, BATCH_BYTES);
    for (int64_t i = 0; i < count; i++) {
        uint8_t value[sizeof(int64_t)];
        put_i64(value, offset + i);
        bool is_added =
            batch_builder_add(&builder, timestamp, SLICE_NULL, slice_of(value, sizeof value), SLICE_NULL, 0);
        ASSERT(is_added);
    }
    size_t length = batch_builder_finish(&builder, NULL).length;
    batch_set_offset(to, offset, -1);
    return length;
}

/* Offsets without a committed record extend the previous batch, or get an empty one. */
void source_cover(struct cluster *cluster, const struct source_range *ranges, int batch_count, struct source_run *run)
{
    int64_t timestamp = io_wall_ms(sim_node_io(cluster->client_node, 0));
    uint8_t *last = NULL;
    run->length = 0;
    run->end_offset = run->offset;
    for (int i = 0; i < batch_count; i++) {
        int64_t offset = run->end_offset;
        const struct source_range *range = source_find(ranges, offset);
        int64_t span = MIN(range->end_offset - offset, range->kind == SOURCE_COMMITTED ? BATCH_RECORDS_MAX : INT32_MAX);
        run->end_offset += cluster_one_in(cluster, 5) ? prng_between(&cluster->prng, 1, span) : span;
        if (range->kind == SOURCE_COMMITTED) {
            last = run->bytes + run->length;
            run->length += source_put_records(last, offset, run->end_offset - offset, timestamp);
        } else if (last != NULL && run->end_offset - get_i64(last) <= INT32_MAX && cluster_one_in(cluster, 2)) {
            put_i32(last + AT_LAST_OFFSET_DELTA, (int32_t)(run->end_offset - get_i64(last) - 1));
        } else {
            last = run->bytes + run->length;
            batch_make_empty(last, offset, run->end_offset, -1, &(struct batch_header){0});
            run->length += BATCH_HEADER_BYTES;
        }
        batch_set_max_timestamp(last, (size_t)(run->bytes + run->length - last), timestamp);
    }
}
