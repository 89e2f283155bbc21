#include "io/base/hash.h"
#include "tests/sim/mirror/internal.h"

#include <inttypes.h>

struct audit {
    struct record_visit visit;
    struct cluster *cluster;
    const struct mirrored_partition *partition;
    int32_t node, index;
    int64_t next_offset;
    bool is_local, follows_local; /* the current batch */
    int found_count;              /* of the acknowledged local records */
    uint64_t hash;
};

static void audit_require(const struct audit *audit, bool condition, const char *problem)
{
    if (!condition)
        cluster_broke(audit->cluster, "%s: node %d, partition %d, offset %" PRId64, problem, audit->node, audit->index,
                      audit->next_offset);
}

static void audit_record(struct record_visit *visit, int64_t offset, uint64_t id)
{
    struct audit *audit = CONTAINER_OF(visit, struct audit, visit);
    const struct mirrored_partition *partition = audit->partition;
    int64_t value = (int64_t)id;
    audit->is_local = (value & LOCAL_BIT) != 0;
    audit->cluster->read++;
    if (!audit->is_local)
        audit_require(audit, value == offset && source_count_records(partition->ranges, offset, offset + 1) == 1,
                      "K44: a record is not the source's");
    for (int i = 0; audit->is_local && i < partition->local_count; i++)
        audit->found_count += partition->locals[i].offset == offset && partition->locals[i].value == value;
}

static void audit_batch(struct audit *audit, struct slice bytes, const struct batch_header *header)
{
    const struct mirrored_partition *partition = audit->partition;
    audit->is_local = (header->attributes & BATCH_CONTROL) != 0;
    int64_t end_offset = cluster_read(audit->cluster, bytes, -1, &audit->visit);
    /* A fetch may leave out empty batches, so the range begins where the previous batch has ended. */
    int64_t copied_end = audit->is_local ? header->base_offset : end_offset;
    audit_require(audit, header->base_offset >= audit->next_offset, "K2: two batches overlap");
    audit_require(audit, audit->is_local || !audit->follows_local, "K45: a copied batch follows a local one");
    audit_require(audit,
                  source_count_records(partition->ranges, audit->next_offset, copied_end) ==
                      (audit->is_local ? 0 : header->record_count),
                  "K44: a committed record of the source is skipped");
    audit_require(audit, !audit->is_local || header->base_offset >= partition->copied_offset,
                  "K1: a local batch has an offset that was acknowledged to a mirror");
    audit->follows_local = audit->is_local;
    audit->next_offset = end_offset;
    if (header->record_count > 0)
        audit->hash = hash_bytes(bytes.data, bytes.length, audit->hash);
}

/* False: it cannot be read to its end, or has an open transaction. */
static bool audit_replica(struct audit *audit)
{
    for (;;) {
        struct fetching fetching;
        struct fetch_response response;
        struct batch_header header;
        fetching_init(&fetching, audit->cluster, audit->index, audit->next_offset);
        if (!cluster_ask(audit->cluster, audit->node, API_FETCH, &fetching.request, &response) ||
            response.responses.count != 1)
            return false;
        const struct fetch_response_partition_data *data = response.responses.items->partitions.items;
        for (struct slice rest = data->records.data;
             batch_read_header(rest.data, rest.length, &header) == ERR_OK && header.size <= rest.length;
             rest = slice_of(rest.data + header.size, rest.length - header.size))
            audit_batch(audit, slice_of(rest.data, header.size), &header);
        if (audit->next_offset == fetching.part.fetch_offset)
            return data->error_code == KAFKA_ERROR_NONE && data->high_watermark == audit->next_offset &&
                   data->last_stable_offset == audit->next_offset;
    }
}

bool audit_mirrored_partition(struct cluster *cluster, int32_t index)
{
    const struct part part = cluster->parts[index];
    uint64_t hash = 0;
    for (int32_t i = 0; i < part.replica_count; i++) {
        struct audit audit = {.visit.record = audit_record,
                              .cluster = cluster,
                              .partition = &cluster->mirroring->partitions[index],
                              .node = part.replicas[i],
                              .index = index};
        const char *problem = NULL;
        if (!audit_replica(&audit))
            problem = "K6, K10: a transaction stays open, or the replica cannot be read";
        else if (audit.found_count != audit.partition->local_count)
            problem = "K1: an acknowledged local record is lost";
        else if (i > 0 && audit.hash != hash)
            problem = "K2: the replicas differ";
        if (problem != NULL) {
            audit_require(&audit, !cluster_is_late(cluster), problem);
            return false;
        }
        hash = audit.hash;
    }
    return true;
}
