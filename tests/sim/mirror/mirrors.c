/* The mirrors know nothing of each other or of the failover, and never stop. Some of their requests have the value of
 * another source. */
#include "net/broker/shard.h"
#include "tests/sim/mirror/internal.h"

#include <inttypes.h>

#define OTHER_VALUE SLICE_LITERAL("site-a/another/AAAAAAAAAAAAAAAAAAAAAA")

enum { RESPONSE_BYTES = 1 << 20 };

static void mirrors_note_success(struct cluster *cluster, const struct mirror_call *call, int64_t base_offset)
{
    int32_t index = call->data.index;
    struct mirrored_partition *partition = &cluster->mirroring->partitions[index];
    int64_t end_offset = call->run.length > 0 ? call->run.end_offset : base_offset;
    cluster_say(cluster, "partition %d is copied up to %" PRId64, index, end_offset);
    if (call->must_fail)
        cluster_broke(cluster, "K45: partition %d takes batches of another source, or after a local record", index);
    if (call->run.length > 0 && base_offset != call->run.offset)
        cluster_broke(cluster, "K44: partition %d puts offset %" PRId64 " at %" PRId64, index, call->run.offset,
                      base_offset);
    partition->copied_offset = MAX(partition->copied_offset, end_offset);
    call->mirror->next_offsets[index] = MAX(call->mirror->next_offsets[index], end_offset);
    cluster->mirroring->run_count += call->run.length > 0;
}

static void mirrors_send_done(struct node_call *done)
{
    struct mirror_call *call = CONTAINER_OF(done, struct mirror_call, call);
    struct cluster *cluster = call->mirror->asker.cluster;
    struct produce_response response;
    int16_t error = KAFKA_ERROR_NETWORK_EXCEPTION;
    call->is_busy = false;
    if (cluster->is_closing)
        return;
    mirroring_count_step(cluster);
    if (done->err == ERR_OK) {
        if (peer_decode(&done->got, &response) != ERR_OK)
            cluster_broke(cluster, "K7: the response to a mirror cannot be read");
        error = response.responses.items->partition_responses.items->error_code;
    }
    if (error == KAFKA_ERROR_NONE) {
        mirrors_note_success(cluster, call, response.responses.items->partition_responses.items->base_offset);
        return;
    }
    bool has_value = slice_equal(call->topic.ringmain_mirror, MIRROR_VALUE);
    bool may_be_refused = !has_value || sim_now_ns(cluster->sim) >= cluster->mirroring->failover_ns;
    if (error == KAFKA_ERROR_POLICY_VIOLATION ? !may_be_refused : !kafka_error_retriable(error))
        cluster_broke(cluster, "K40: a mirror gets %s", kafka_error_name(error));
    cluster->mirroring->misplaced_count += error == KAFKA_ERROR_OFFSET_NOT_AVAILABLE;
    cluster->mirroring->late_count += error == KAFKA_ERROR_POLICY_VIOLATION && has_value;
    call->mirror->next_offsets[call->data.index] = -1;
}

/* With the true log end offset, only the setting can stop a mirror. -1: the node has no such log. */
static int64_t mirrors_log_end_on(const struct cluster *cluster, int32_t node, int32_t index)
{
    if (mirroring_topic_on(cluster, node) == NULL)
        return -1;
    const struct broker *broker = cluster->hosts[node - 1].broker;
    struct shard_data *data = broker->shards[shard_map_find(broker->shard_map, cluster->topic_id, index)].data;
    const struct partition *partition = shard_data_find(data, cluster->topic_id, index);
    return partition != NULL && partition->state == PARTITION_ONLINE ? partition_log_end(partition) : -1;
}

static void mirrors_send(struct cluster *cluster, struct mirror_call *call, int32_t node, int32_t index)
{
    const struct mirrored_partition *partition = &cluster->mirroring->partitions[index];
    int64_t *next_offset = &call->mirror->next_offsets[index];
    int batch_count = cluster_between(cluster, 0, cluster_one_in(cluster, 20) ? RUN_BATCHES_MAX : 6);
    bool is_of_other = cluster_one_in(cluster, 30);
    call->run.offset = *next_offset;
    source_cover(cluster, partition->ranges, *next_offset < 0 ? 0 : batch_count, &call->run);
    *next_offset = call->run.end_offset;
    call->must_fail = is_of_other || (partition->local_count > 0 && call->run.length > 0);
    call->data = (typeof(call->data)){.index = index,
                                      .records.data = SLICE_LITERAL(""),
                                      .ringmain_batches = slice_of(call->run.bytes, call->run.length),
                                      .ringmain_source_end = *next_offset};
    call->topic = (typeof(call->topic)){.topic_id = cluster->topic_id,
                                        .partition_data = {&call->data, 1},
                                        .ringmain_mirror = is_of_other ? OTHER_VALUE : MIRROR_VALUE};
    call->request = (struct produce_request){.acks = -1, .timeout_ms = CALL_MS / 2, .topic_data = {&call->topic, 1}};
    arena_reset(&call->arena);
    call->call = (struct node_call){.done = mirrors_send_done,
                                    .api_key = API_PRODUCE,
                                    .timeout_ms = CALL_MS,
                                    .request = &call->request,
                                    .arena = &call->arena};
    call->is_busy = true;
    node_link_request(&call->mirror->asker.links[node - 1], &call->call);
    mirroring_count_step(cluster);
}

/* The time chooses the partition, so that the two mirrors meet in it. */
static void mirrors_step(struct asker *asker)
{
    struct mirror *mirror = CONTAINER_OF(asker, struct mirror, asker);
    struct cluster *cluster = asker->cluster;
    int32_t index = (int32_t)(sim_now_ns(cluster->sim) / (70 * MS) % PARTITIONS);
    int32_t node = mirroring_choose_node(cluster, index);
    if (cluster_one_in(cluster, 2))
        mirror->next_offsets[index] = mirrors_log_end_on(cluster, node, index);
    for (int i = cluster_between(cluster, 0, MIRROR_CALLS - 1); i < MIRROR_CALLS; i++)
        if (!mirror->calls[i].is_busy)
            mirrors_send(cluster, &mirror->calls[i], node, index);
    sim_node_wake(cluster->client_node);
    asker_pause(asker, cluster->think_ms);
}

void mirrors_open(struct cluster *cluster)
{
    for (int i = 0; i < MIRRORS; i++) {
        struct mirror *mirror = &cluster->mirroring->mirrors[i];
        asker_open(&mirror->asker, cluster, mirrors_step, NULL);
        for (int k = 0; k < MIRROR_CALLS; k++) {
            mirror->calls[k].mirror = mirror;
            arena_init(&mirror->calls[k].arena, io_mem(sim_node_io(cluster->client_node, 0)), RESPONSE_BYTES);
        }
    }
}

void mirrors_close(struct cluster *cluster)
{
    for (int i = 0; i < MIRRORS; i++) {
        asker_close(&cluster->mirroring->mirrors[i].asker);
        for (int k = 0; k < MIRROR_CALLS; k++)
            arena_fini(&cluster->mirroring->mirrors[i].calls[k].arena);
    }
}
