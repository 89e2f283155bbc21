/* DeleteRecords: moves the start of logs (KIP-107). */
#include "core/tier/catalog/record.h"
#include "core/partition/leader/lead.h"
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "io/reactor/diag_change.h"
#include "net/conn/refusals.h"
#include "net/conn/request_client.h"
#include "net/handlers/api.h"
#include "net/broker/on_partitions.h"

#include <stdio.h>

typedef struct delete_records_request_delete_records_partition partition_asked;
typedef struct delete_records_response_delete_records_partition_result partition_answer;

struct deleting {
    struct asked_partition part; /* first */
    struct partition_deletion deletion;
};

/* Only its leader knows which records of __remote_log_metadata no segment needs. It sends the request to itself,
 * with its id as the client id. */
static bool delete_records_is_protected(const struct request *request, const struct image_topic *topic)
{
    char own_id[12];
    snprintf(own_id, sizeof own_id, "%d", (int)request->shard->broker->node_id);
    return topic->is_internal ||
           (strcmp(topic->name, CATALOG_TOPIC) == 0 && !slice_equal_string(request->header.client_id, own_id));
}

static int16_t delete_records_admit(struct request *request, struct asked_partition *part, struct asked_topic *topic)
{
    partition_answer *answer = part->answer;
    int16_t error = on_partitions_check(request, topic, part->on.index);
    answer->low_watermark = -1;
    return error != KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION && delete_records_is_protected(request, topic->found)
               ? KAFKA_ERROR_INVALID_TOPIC_EXCEPTION
               : error;
}

static void delete_records_done(struct partition_deletion *deletion)
{
    struct deleting *deleting = CONTAINER_OF(deletion, struct deleting, deletion);
    partition_answer *answer = deleting->part.answer;
    answer->error_code = deletion->error;
    answer->low_watermark = deletion->low_watermark;
    on_partition_done(&deleting->part.on);
}

static void delete_records_run(struct on_partition *on, struct partition *partition)
{
    struct deleting *deleting = CONTAINER_OF(on, struct deleting, part.on);
    const partition_asked *asked = deleting->part.asked;
    const struct delete_records_request *message = deleting->part.message;
    if (partition == NULL) {
        partition_answer *answer = deleting->part.answer;
        answer->error_code = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
        on_partition_done(on);
        return;
    }
    deleting->deletion = (struct partition_deletion){.done = delete_records_done, .offset = asked->offset};
    partition_delete(partition, &deleting->deletion, message->timeout_ms);
}

static void delete_records_finish(struct on_partitions *all)
{
    struct request *request = all->request;
    char client[CLIENT_NAME_SIZE];
    client_name_format(request_client_name(request), client);
    for (struct on_partition *on = all->parts; on != NULL; on = on->next) {
        const struct partition_deletion *deletion = &CONTAINER_OF(on, struct deleting, part.on)->deletion;
        if (deletion->new_start <= deletion->old_start)
            continue;
        struct slice topic = refusal_topic(request, request->shard->image, on->topic_id, SLICE_NULL);
        DIAG_CHANGE(request->io, DIAG_INFO, "records were deleted on request",
                    "topic=%.*s partition=%d from=%lld to=%lld api=DeleteRecords %s", SLICE_ARG(topic), (int)on->index,
                    (long long)deletion->old_start, (long long)deletion->new_start, client);
    }
    on_partitions_answer(all);
}

void handle_delete_records(struct request *request)
{
    static const struct partitions_api api = {.part_size = sizeof(struct deleting),
                                              .admit = delete_records_admit,
                                              .run = delete_records_run,
                                              .done = delete_records_finish};
    on_partitions_handle(request, &api);
}
