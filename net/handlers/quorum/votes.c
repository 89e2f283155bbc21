/* Vote, BeginQuorumEpoch, EndQuorumEpoch (KIP-595, 853, 996): who leads the metadata. The rules are replication/raft's.
 */
#include "net/handlers/quorum/quorum_call.h"

struct talk {
    struct quorum_call call;
    struct request *request;
    struct raft_key receiver;
    struct raft_key preferred[RAFT_VOTERS_MAX];
};

static struct talk *new_talk(struct request *request, void (*done)(struct quorum_call *call))
{
    struct talk *talk = ARENA_NEW(&request->arena, struct talk);
    if (talk == NULL)
        request_close(request);
    else
        *talk = (struct talk){.call = {.done = done}, .request = request};
    return talk;
}

/* The three responses have the same form. */
#define VOTES_RESPOND(prefix, call, refusal, more)                                                                     \
    do {                                                                                                               \
        struct prefix##_response response;                                                                             \
        __typeof__(*response.topics.items) topic = {.topic_name = QUORUM_TOPIC};                                       \
        __typeof__(*topic.partitions.items) part = {                                                                   \
            .error_code = (call)->raft.error, .leader_id = (call)->raft.leader, .leader_epoch = (call)->raft.epoch};   \
        struct quorum_node_endpoint endpoint = {0};                                                                    \
        WIRE_DEFAULTS(prefix##_response_schema, &response);                                                            \
        response.error_code = (refusal);                                                                               \
        if ((refusal) == KAFKA_ERROR_NONE) {                                                                           \
            more;                                                                                                      \
            topic.partitions.items = &part;                                                                            \
            topic.partitions.count = 1;                                                                                \
            response.topics.items = &topic;                                                                            \
            response.topics.count = 1;                                                                                 \
            QUORUM_ENDPOINT(request, part.leader_id, &endpoint, &response.node_endpoints);                             \
        }                                                                                                              \
        request_answer(request, &response);                                                                            \
    } while (0)

/* ---- Vote ------------------------------------------------------------------------------------------------------- */

static void voted(struct quorum_call *call)
{
    struct request *request = CONTAINER_OF(call, struct talk, call)->request;
    VOTES_RESPOND(vote, call, KAFKA_ERROR_NONE, part.vote_granted = call->raft.granted);
}

void handle_vote(struct request *request)
{
    struct vote_request decoded;
    static const struct quorum_call nothing;
    if (!request_decode(request, &decoded))
        return;
    int16_t refusal = QUORUM_REFUSAL(request, &decoded);
    if (refusal != KAFKA_ERROR_NONE) {
        VOTES_RESPOND(vote, &nothing, refusal, (void)part);
        return;
    }
    const struct vote_request_partition_data *part = &decoded.topics.items[0].partitions.items[0];
    struct talk *talk = new_talk(request, voted);
    if (talk == NULL)
        return;
    talk->receiver = (struct raft_key){decoded.voter_id, part->voter_directory_id};
    struct raft_vote vote = {.candidate = {part->replica_id, part->replica_directory_id},
                             .receiver = decoded.voter_id < 0 ? NULL : &talk->receiver,
                             .epoch = part->replica_epoch,
                             .pre_vote = part->pre_vote,
                             .end = {part->last_offset, part->last_offset_epoch}};
    quorum_handle_vote(quorum_of(request), &vote, &talk->call);
}

/* ---- BeginQuorumEpoch ------------------------------------------------------------------------------------------- */

static void begun(struct quorum_call *call)
{
    struct request *request = CONTAINER_OF(call, struct talk, call)->request;
    VOTES_RESPOND(begin_quorum_epoch, call, KAFKA_ERROR_NONE, (void)0);
}

void handle_begin_quorum_epoch(struct request *request)
{
    struct begin_quorum_epoch_request decoded;
    static const struct quorum_call nothing;
    if (!request_decode(request, &decoded))
        return;
    int16_t refusal = QUORUM_REFUSAL(request, &decoded);
    if (refusal != KAFKA_ERROR_NONE) {
        VOTES_RESPOND(begin_quorum_epoch, &nothing, refusal, (void)part);
        return;
    }
    const struct begin_quorum_epoch_request_partition_data *part = &decoded.topics.items[0].partitions.items[0];
    struct talk *talk = new_talk(request, begun);
    if (talk == NULL)
        return;
    talk->receiver = (struct raft_key){decoded.voter_id, part->voter_directory_id};
    struct raft_begin_epoch begin = {.leader = part->leader_id,
                                     .epoch = part->leader_epoch,
                                     .receiver = decoded.voter_id < 0 ? NULL : &talk->receiver};
    struct quorum_address leader = {.id = part->leader_id};
    if (decoded.leader_endpoints.count > 0) {
        leader.host = decoded.leader_endpoints.items[0].host;
        leader.port = decoded.leader_endpoints.items[0].port;
    }
    quorum_handle_begin_epoch(quorum_of(request), &begin, &leader, &talk->call);
}

/* ---- EndQuorumEpoch --------------------------------------------------------------------------------------------- */

static void ended(struct quorum_call *call)
{
    struct request *request = CONTAINER_OF(call, struct talk, call)->request;
    VOTES_RESPOND(end_quorum_epoch, call, KAFKA_ERROR_NONE, (void)0);
}

void handle_end_quorum_epoch(struct request *request)
{
    struct end_quorum_epoch_request decoded;
    static const struct quorum_call nothing;
    if (!request_decode(request, &decoded))
        return;
    int16_t refusal = QUORUM_REFUSAL(request, &decoded);
    if (refusal != KAFKA_ERROR_NONE) {
        VOTES_RESPOND(end_quorum_epoch, &nothing, refusal, (void)part);
        return;
    }
    const struct end_quorum_epoch_request_partition_data *part = &decoded.topics.items[0].partitions.items[0];
    struct talk *talk = new_talk(request, ended);
    if (talk == NULL)
        return;
    struct raft_end_epoch end = {.leader = part->leader_id, .epoch = part->leader_epoch, .preferred = talk->preferred};
    for (int32_t i = 0; i < part->preferred_candidates.count && end.count < RAFT_VOTERS_MAX; i++)
        talk->preferred[end.count++] = (struct raft_key){part->preferred_candidates.items[i].candidate_id,
                                                         part->preferred_candidates.items[i].candidate_directory_id};
    for (int32_t i = 0;
         i < part->preferred_successors.count && part->preferred_candidates.count <= 0 && end.count < RAFT_VOTERS_MAX;
         i++)
        talk->preferred[end.count++] = (struct raft_key){.id = part->preferred_successors.items[i]};
    quorum_handle_end_epoch(quorum_of(request), &end, &talk->call);
}
