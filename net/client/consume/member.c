#include "net/client/consume/member.h"

#include "core/wire/error.h"
#include "io/base/duration.h"
#include "io/base/hash.h"
#include "net/client/consume/assignor.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    MEMBER_SESSION_MS = 45000,
    MEMBER_HEARTBEAT_MS = 1000,
    MEMBER_METADATA_MS = 30000,
    MEMBER_EAGER_METADATA_MS = 2000, /* with a pattern, or while a topic does not exist */
    MEMBER_PAUSE_MS = 100,
    MEMBER_ARENA_BYTES = 64 << 20,
};

static void member_begin_join(struct member *member);
static void member_commit(struct member *member, void (*done)(struct group_client_call *call));
static void member_join(struct member *member);

static int64_t member_now_ns(const struct member *member)
{
    return io_now_ns(member->coordinator.network->io);
}

static int64_t member_after_ms(int64_t ns, int32_t ms)
{
    return ns + ms * NS_PER_MS;
}

static struct member *member_of_call(struct group_client_call *call)
{
    return CONTAINER_OF(call, struct member, _call);
}

/* The timer runs from member_subscribe until IDLE, so that moving it cannot fail. */
static void member_wake_at(struct member *member, int64_t when_ns)
{
    if (io_timer_start(member->coordinator.network->io, &member->_timer, when_ns) != ERR_OK)
        UNREACHABLE();
}

static void member_stop_requests(struct member *member)
{
    bool is_joining = group_client_is_in_flight(&member->_sync) ||
                      (group_client_is_in_flight(&member->_call) && member->state == MEMBER_JOINING);
    group_client_release(&member->_call);
    group_client_release(&member->_sync);
    network_release(&member->_metadata);
    if (is_joining)
        group_client_close(&member->coordinator);
}

static void member_note_error(struct member *member, const char *step, int16_t error, const char *why)
{
    member->error = error;
    member->failed_step = step;
    why_set(member->why, "%s", why == NULL ? "" : why);
}

static void member_fail(struct member *member, const char *step, int16_t error, const char *why)
{
    member_note_error(member, step, error, why);
    member_stop_requests(member);
    member->state = MEMBER_FAILED;
    member_wake_at(member, INT64_MAX);
    member->options.on_change(member);
}

static void member_fail_for_memory(struct member *member)
{
    member_fail(member, "Cannot continue in group", KAFKA_ERROR_UNKNOWN_SERVER_ERROR, "Out of memory.");
}

/* Whether the error only means that the member has to join again. */
static bool member_must_rejoin(struct member *member, int16_t error)
{
    if (error == KAFKA_ERROR_UNKNOWN_MEMBER_ID)
        member->_id[0] = '\0';
    if (error == KAFKA_ERROR_UNKNOWN_MEMBER_ID || error == KAFKA_ERROR_ILLEGAL_GENERATION) {
        member->generation = -1;
        member->_was_evicted = true; /* others may own its partitions by now */
        return true;
    }
    return error == KAFKA_ERROR_REBALANCE_IN_PROGRESS || error == KAFKA_ERROR_MEMBER_ID_REQUIRED;
}

static void member_note_commit(struct member *member, const struct group_client_call *call)
{
    for (int32_t i = 0; call->error == KAFKA_ERROR_NONE && member->_committing != NULL && i < member->_committing_count;
         i++) {
        const struct group_position *position = &member->_committing[i];
        member->progress[member_find(member, position->topic, position->partition)].committed = position->offset;
    }
}

/* ---- topics ---- */

static enum err member_copy_topics(struct member *member, const struct slice *topics, int32_t count)
{
    struct arena arena;
    arena_init(&arena, member->_subscription.mem, MEMBER_ARENA_BYTES);
    struct slice *copies = ARENA_ARRAY(&arena, struct slice, (size_t)count);
    for (int32_t i = 0; copies != NULL && i < count; i++)
        copies[i] = slice_of(arena_copy(&arena, topics[i].data, topics[i].length), topics[i].length);
    if (arena.failed) {
        arena_fini(&arena);
        return ERR_NO_MEMORY;
    }
    arena_fini(&member->_subscription);
    member->_subscription = arena;
    member->topics = copies;
    member->topic_count = count;
    return ERR_OK;
}

/* Applies the pattern, and hashes the subscribed topics with their sizes. False: the member has failed. */
static bool member_take_metadata(struct member *member, uint64_t *hash)
{
    static const char step[] = "Cannot subscribe in group";
    const struct metadata_response *response = member->_metadata.response;
    struct slice *names = ARENA_ARRAY(&member->_metadata.arena, struct slice, (size_t)response->topics.count);
    int32_t count = 0;
    *hash = 0;
    member->_has_missing_topic = false;
    for (int32_t i = 0; names != NULL && i < response->topics.count; i++) {
        const struct metadata_response_metadata_response_topic *topic = &response->topics.items[i];
        enum pattern_answer match = member->_pattern == NULL ? PATTERN_YES
                                    : topic->is_internal     ? PATTERN_NO
                                                             : pattern_match(member->_pattern, topic->name);
        if (match == PATTERN_TOO_MUCH) {
            member_fail(member, step, KAFKA_ERROR_INVALID_REGULAR_EXPRESSION, "The pattern takes too long to match.");
            return false;
        }
        if (match == PATTERN_NO)
            continue;
        if (topic->error_code != KAFKA_ERROR_NONE && !kafka_error_retriable(topic->error_code)) {
            member_fail(member, step, topic->error_code, NULL);
            return false;
        }
        names[count++] = topic->name;
        member->_has_missing_topic |= topic->partitions.count == 0;
        *hash += hash_bytes(topic->name.data, topic->name.length, (uint64_t)topic->partitions.count);
    }
    if (names != NULL && (member->_pattern == NULL || member_copy_topics(member, names, count) == ERR_OK))
        return true;
    member_fail_for_memory(member);
    return false;
}

/* A lost request is repeated by starting the join again, until the network's timeout. */
static void member_metadata_failed(struct member *member)
{
    const struct network_call *call = &member->_metadata;
    int64_t now_ns = member_now_ns(member);
    if (member->_failing_since_ns == 0)
        member->_failing_since_ns = now_ns;
    if (network_may_retry(call->err) &&
        now_ns < member_after_ms(member->_failing_since_ns, member->coordinator.network->timeout_ms))
        member_wake_at(member, member_after_ms(now_ns, MEMBER_PAUSE_MS));
    else
        member_fail(member, "Cannot join group", network_error_code(call->err), call->why);
}

static void member_request_metadata(struct member *member, const struct slice *names, int32_t count,
                                    void (*done)(struct network_call *call))
{
    member->_metadata.done = done;
    member->_metadata_ns = member_now_ns(member);
    if (network_send_metadata(member->coordinator.network, &member->_metadata, names, count, false) != ERR_OK)
        member_fail_for_memory(member);
}

static int32_t member_metadata_count(const struct member *member)
{
    return member->_pattern != NULL ? -1 : member->topic_count;
}

/* ---- joining ---- */

static void member_commit_before_join_done(struct group_client_call *call)
{
    struct member *member = member_of_call(call);
    member_note_commit(member, call);
    bool must_rejoin = member_must_rejoin(member, call->error);
    MAYBE(must_rejoin); /* if it has failed, the next owner reads some records again */
    member_join(member);
}

static void member_topics_done(struct network_call *call)
{
    struct member *member = CONTAINER_OF(call, struct member, _metadata);
    if (call->err != ERR_OK) {
        member_metadata_failed(member);
    } else if (member_take_metadata(member, &member->_topics_hash)) {
        network_release(call);
        member_commit(member, member_commit_before_join_done);
    }
}

static void member_begin_join(struct member *member)
{
    member_stop_requests(member);
    member->state = MEMBER_JOINING;
    member->needs_join = false;
    member_request_metadata(member, member->topics, member_metadata_count(member), member_topics_done);
}

static void member_assignment_done(struct group_client_call *call)
{
    struct member *member = member_of_call(call);
    struct member_progress *progress =
        ARENA_ARRAY(&member->_next_assignment, struct member_progress, (size_t)member->_next_count);
    if (call->error != KAFKA_ERROR_NONE) {
        member_fail(member, "Cannot read the offsets of group", call->error, call->why);
        return;
    }
    if (progress == NULL) {
        member_fail_for_memory(member);
        return;
    }
    int32_t kept_count = 0;
    for (int32_t i = 0; i < member->_next_count; i++) {
        struct group_position *next = &member->_next[i];
        int32_t old = member->_was_evicted ? -1 : member_find(member, next->topic, next->partition);
        progress[i] = (struct member_progress){next->offset, old < 0 || member->progress[old].is_new};
        if (!progress[i].is_new) {
            group_position_move(next, member->partitions[old].offset, group_position_epoch(&member->partitions[old]));
            next->topic_id = member->partitions[old].topic_id;
        }
        next->metadata = SLICE_NULL;
        kept_count += old >= 0;
    }
    bool has_revoked = !member->_was_evicted && kept_count < member->partition_count;
    member->needs_join |= has_revoked && member->_is_cooperative; /* the second step hands them to others */
    arena_fini(&member->_assignment);
    member->_assignment = member->_next_assignment;
    arena_init(&member->_next_assignment, member->_assignment.mem, MEMBER_ARENA_BYTES);
    member->partitions = member->_next;
    member->progress = progress;
    member->partition_count = member->_next_count;
    member->_was_evicted = false;
    member->_failing_since_ns = 0;
    member->state = MEMBER_STABLE;
    group_client_release(call);
    member_wake_at(member, 0);
    member->options.on_change(member);
}

static void member_sync_done(struct group_client_call *call)
{
    static const char step[] = "Cannot get an assignment in group";
    struct member *member = CONTAINER_OF(call, struct member, _sync);
    const struct sync_group_response *response = call->exchange.response;
    arena_reset(&member->_next_assignment);
    if (member_must_rejoin(member, call->error)) {
        member_wake_at(member, member_after_ms(member_now_ns(member), MEMBER_PAUSE_MS));
    } else if (call->error != KAFKA_ERROR_NONE) {
        member_fail(member, step, call->error, call->why);
    } else if (!assignor_read(response->assignment, &member->_next, &member->_next_count, &member->_next_assignment)) {
        member_fail(member, step, KAFKA_ERROR_INCONSISTENT_GROUP_PROTOCOL,
                    "The assignment from the group leader cannot be decoded.");
    } else {
        group_client_release(call);
        member->_heartbeat_ns = member_now_ns(member);
        member->_call.done = member_assignment_done;
        member->_call.exchange.wait_ms = 0;
        if (group_client_fetch(&member->coordinator, &member->_call, member->_next, member->_next_count) != ERR_OK)
            member_fail_for_memory(member);
    }
}

static struct assignor_member *member_list_group(const struct join_group_response *joined, struct arena *arena)
{
    struct assignor_member *members = ARENA_ARRAY(arena, struct assignor_member, (size_t)joined->members.count);
    for (int32_t i = 0; members != NULL && i < joined->members.count; i++)
        members[i] = (struct assignor_member){.id = joined->members.items[i].member_id,
                                              .subscription = joined->members.items[i].metadata};
    return members;
}

static bool member_assign(const struct join_group_response *joined, const struct metadata_response *metadata,
                          struct sync_group_request *request, struct arena *arena)
{
    int32_t count = joined->members.count;
    struct assignor_member *members = member_list_group(joined, arena);
    struct assignor_topic *topics = ARENA_ARRAY(arena, struct assignor_topic, (size_t)metadata->topics.count);
    request->assignments.items =
        ARENA_ARRAY(arena, struct sync_group_request_sync_group_request_assignment, (size_t)count);
    if (members == NULL || topics == NULL || request->assignments.items == NULL)
        return false;
    for (int32_t i = 0; i < metadata->topics.count; i++)
        topics[i] = (struct assignor_topic){metadata->topics.items[i].name, metadata->topics.items[i].partitions.count};
    if (!assignor_assign(joined->protocol_name, members, count, topics, metadata->topics.count, arena))
        return false;
    for (int32_t i = 0; i < count; i++) {
        request->assignments.items[i].member_id = members[i].id;
        request->assignments.items[i].assignment = members[i].assignment;
    }
    request->assignments.count = count;
    return true;
}

/* metadata: of all members' topics if this one is the leader, otherwise NULL. */
static void member_sync(struct member *member, const struct metadata_response *metadata)
{
    const struct join_group_response *joined = member->_call.exchange.response;
    struct arena *arena = group_client_prepare(&member->coordinator, &member->_sync);
    struct sync_group_request *request = ARENA_NEW(arena, struct sync_group_request);
    if (request != NULL)
        *request = (struct sync_group_request){.group_id = member->options.group,
                                               .generation_id = member->generation,
                                               .member_id = slice_from_string(member->_id),
                                               .group_instance_id = member->options.instance_id,
                                               .protocol_type = SLICE_LITERAL("consumer"),
                                               .protocol_name = joined->protocol_name};
    bool is_built = request != NULL && (metadata == NULL || member_assign(joined, metadata, request, arena));
    network_release(&member->_metadata);
    if (!is_built || group_client_send(&member->coordinator, &member->_sync, API_SYNC_GROUP, request) != ERR_OK)
        member_fail_for_memory(member);
}

static void member_group_topics_done(struct network_call *call)
{
    struct member *member = CONTAINER_OF(call, struct member, _metadata);
    if (call->err != ERR_OK)
        member_metadata_failed(member);
    else
        member_sync(member, call->response);
}

static void member_lead(struct member *member, const struct join_group_response *joined)
{
    struct slice *names = NULL;
    struct assignor_member *members = member_list_group(joined, &member->_call.arena);
    int32_t count =
        members == NULL ? -1 : assignor_topics(members, joined->members.count, &names, &member->_call.arena);
    if (count < 0)
        member_fail_for_memory(member);
    else
        member_request_metadata(member, names, count, member_group_topics_done);
}

static void member_join_done(struct group_client_call *call)
{
    struct member *member = member_of_call(call);
    const struct join_group_response *joined = call->exchange.response;
    int16_t error = call->error;
    if (error == KAFKA_ERROR_NONE || error == KAFKA_ERROR_MEMBER_ID_REQUIRED) {
        if (joined->member_id.length >= sizeof member->_id) {
            member_fail(member, "The coordinator assigned a member id that is too long in group",
                        KAFKA_ERROR_UNKNOWN_SERVER_ERROR, NULL);
            return;
        }
        snprintf(member->_id, sizeof member->_id, "%.*s", SLICE_ARG(joined->member_id));
    }
    if (error == KAFKA_ERROR_MEMBER_ID_REQUIRED) {
        member_join(member);
    } else if (member_must_rejoin(member, error)) {
        member_wake_at(member, member_after_ms(member_now_ns(member), MEMBER_PAUSE_MS));
    } else if (error != KAFKA_ERROR_NONE) {
        member_fail(member, "Cannot join group", error, call->why);
    } else {
        member->generation = joined->generation_id;
        member->_is_cooperative = !slice_equal_string(joined->protocol_name, ASSIGNOR_RANGE);
        if (slice_equal(joined->leader, joined->member_id) && !joined->skip_assignment)
            member_lead(member, joined);
        else
            member_sync(member, NULL);
    }
}

static void member_join(struct member *member)
{
    struct arena *arena = group_client_prepare(&member->coordinator, &member->_call);
    struct join_group_request *request = ARENA_NEW(arena, struct join_group_request);
    struct join_group_request_join_group_request_protocol *protocols =
        ARENA_ARRAY(arena, struct join_group_request_join_group_request_protocol, 2);
    struct assignor_subscriber subscriber = {.topics = member->topics,
                                             .topic_count = member->topic_count,
                                             .owned = member->partitions,
                                             .owned_count = member->_was_evicted ? 0 : member->partition_count,
                                             .generation = member->generation};
    struct slice subscription = assignor_subscription(&subscriber, arena);
    if (request == NULL || protocols == NULL || slice_is_null(subscription)) {
        member_fail_for_memory(member);
        return;
    }
    int32_t session_ms = member->options.session_timeout_ms;
    int range_index = member->options.prefers_range ? 0 : 1;
    protocols[range_index].name = SLICE_LITERAL(ASSIGNOR_RANGE);
    protocols[1 - range_index].name = SLICE_LITERAL(ASSIGNOR_COOPERATIVE_STICKY);
    protocols[0].metadata = protocols[1].metadata = subscription;
    *request = (struct join_group_request){.group_id = member->options.group,
                                           .session_timeout_ms = session_ms > 0 ? session_ms : MEMBER_SESSION_MS,
                                           .rebalance_timeout_ms = member->options.rebalance_timeout_ms,
                                           .member_id = slice_from_string(member->_id),
                                           .group_instance_id = member->options.instance_id,
                                           .protocol_type = SLICE_LITERAL("consumer"),
                                           .protocols = {protocols, 2}};
    member->_call.done = member_join_done;
    /* The slowest member decides how long it takes; Java's default for that is five minutes. */
    member->_call.exchange.wait_ms = member->_sync.exchange.wait_ms = 300000;
    if (group_client_send(&member->coordinator, &member->_call, API_JOIN_GROUP, request) != ERR_OK)
        member_fail_for_memory(member);
}

/* ---- commits ---- */

static bool member_has_progress(const struct member *member, int32_t index)
{
    int64_t offset = member->partitions[index].offset;
    return offset >= 0 && offset != member->progress[index].committed;
}

/* Calls done at once, without an error, if there is nothing to commit. */
static void member_commit(struct member *member, void (*done)(struct group_client_call *call))
{
    struct group_client_call *call = &member->_call;
    struct mem *mem = member->_assignment.mem;
    struct group_committer committer = member_committer(member);
    int32_t count = 0;
    member->_commit_ns = member_now_ns(member);
    member->_committing = NULL;
    for (int32_t i = 0; i < member->partition_count; i++)
        count += member_has_progress(member, i);
    call->done = done;
    call->error = KAFKA_ERROR_NONE;
    call->exchange.wait_ms = 0;
    if (count == 0 || member->options.commit_interval_ms == 0 || member->_was_evicted) {
        done(call);
        return;
    }
    size_t bytes = (size_t)count * sizeof(struct group_position);
    struct group_position *changed = mem_alloc(mem, bytes);
    for (int32_t i = 0, at = 0; changed != NULL && i < member->partition_count; i++)
        if (member_has_progress(member, i))
            changed[at++] = member->partitions[i];
    enum err err =
        changed == NULL ? ERR_NO_MEMORY : group_client_commit(&member->coordinator, call, &committer, changed, count);
    member->_committing = err == ERR_OK ? arena_copy(&call->arena, changed, bytes) : NULL;
    member->_committing_count = count;
    mem_free(mem, changed, bytes);
    if (err == ERR_OK)
        return;
    call->error = KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    call->why = "Out of memory.";
    done(call);
}

/* A commit that may succeed later is left to the next one. */
static void member_periodic_commit_done(struct group_client_call *call)
{
    struct member *member = member_of_call(call);
    member_note_commit(member, call);
    member->needs_join |= member_must_rejoin(member, call->error);
    member_wake_at(member, 0);
}

/* ---- between rebalances ---- */

static void member_heartbeat_done(struct group_client_call *call)
{
    struct member *member = member_of_call(call);
    bool must_rejoin = member_must_rejoin(member, call->error);
    member->needs_join |= must_rejoin;
    if (must_rejoin || call->error == KAFKA_ERROR_NONE || kafka_error_retriable(call->error))
        member_wake_at(member, 0);
    else
        member_fail(member, "The heartbeat failed in group", call->error, call->why);
}

static void member_heartbeat(struct member *member)
{
    struct arena *arena = group_client_prepare(&member->coordinator, &member->_call);
    struct heartbeat_request *request = ARENA_NEW(arena, struct heartbeat_request);
    if (request != NULL)
        *request = (struct heartbeat_request){.group_id = member->options.group,
                                              .generation_id = member->generation,
                                              .member_id = slice_from_string(member->_id),
                                              .group_instance_id = member->options.instance_id};
    member->_heartbeat_ns = member_now_ns(member);
    member->_call.done = member_heartbeat_done;
    if (group_client_send(&member->coordinator, &member->_call, API_HEARTBEAT, request) != ERR_OK)
        member_fail_for_memory(member);
}

static void member_check_topics_done(struct network_call *call)
{
    struct member *member = CONTAINER_OF(call, struct member, _metadata);
    uint64_t hash = member->_topics_hash;
    if (call->err == ERR_OK && !member_take_metadata(member, &hash))
        return;
    network_release(call);
    member->needs_join |= hash != member->_topics_hash;
    member_wake_at(member, 0);
}

/* Starts what is due, one request at a time. Each of them wakes the member when it is done. */
static void member_keep_alive(struct member *member)
{
    if (group_client_is_in_flight(&member->_call))
        return;
    bool is_eager = member->_pattern != NULL || member->_has_missing_topic;
    int32_t commit_ms = member->options.commit_interval_ms;
    int64_t now_ns = member_now_ns(member);
    int64_t join_ns = member->needs_join ? member->hold_until_ns : INT64_MAX;
    int64_t commit_ns = commit_ms > 0 ? member_after_ms(member->_commit_ns, commit_ms) : INT64_MAX;
    int64_t heartbeat_ns =
        member->_was_evicted ? INT64_MAX : member_after_ms(member->_heartbeat_ns, MEMBER_HEARTBEAT_MS);
    int64_t metadata_ns =
        network_is_in_flight(&member->_metadata)
            ? INT64_MAX
            : member_after_ms(member->_metadata_ns, is_eager ? MEMBER_EAGER_METADATA_MS : MEMBER_METADATA_MS);
    if (now_ns >= join_ns) {
        member_begin_join(member);
    } else if (now_ns >= heartbeat_ns) {
        member_heartbeat(member);
    } else if (now_ns >= commit_ns) {
        member_commit(member, member_periodic_commit_done);
    } else if (now_ns >= metadata_ns) {
        member_wake_at(member, 0);
        member_request_metadata(member, member->topics, member_metadata_count(member), member_check_topics_done);
    } else {
        member_wake_at(member, MIN(MIN(join_ns, commit_ns), MIN(heartbeat_ns, metadata_ns)));
    }
}

/* ---- leaving ---- */

static void member_forget(struct member *member)
{
    member_stop_requests(member);
    io_timer_stop(member->coordinator.network->io, &member->_timer);
    arena_fini(&member->_subscription);
    arena_fini(&member->_assignment);
    arena_fini(&member->_next_assignment);
    if (member->_pattern != NULL)
        pattern_free(member->_pattern);
    member->_pattern = NULL;
    member->topics = NULL;
    member->partitions = NULL;
    member->progress = NULL;
    member->topic_count = member->partition_count = 0;
    member->generation = -1;
    member->_id[0] = '\0';
    member->needs_join = member->_was_evicted = false;
    member->state = MEMBER_IDLE;
}

/* If LeaveGroup has failed, the session ends by itself. */
static void member_leave_done(struct group_client_call *call)
{
    struct member *member = member_of_call(call);
    member_forget(member);
    member->options.on_change(member);
}

static void member_last_commit_done(struct group_client_call *call)
{
    struct member *member = member_of_call(call);
    bool is_reachable = call->error != KAFKA_ERROR_NETWORK_EXCEPTION;
    if (call->error != KAFKA_ERROR_NONE)
        member_note_error(member, "Cannot commit the offsets of group", call->error, call->why);
    struct arena *arena = group_client_prepare(&member->coordinator, call);
    struct leave_group_request *request = ARENA_NEW(arena, struct leave_group_request);
    struct leave_group_request_member_identity *identity = ARENA_NEW(arena, struct leave_group_request_member_identity);
    call->done = member_leave_done;
    if (request != NULL && identity != NULL && is_reachable && member->_id[0] != '\0' &&
        slice_is_null(member->options.instance_id)) {
        identity->member_id = slice_from_string(member->_id);
        *request = (struct leave_group_request){
            .group_id = member->options.group, .member_id = identity->member_id, .members = {identity, 1}};
        if (group_client_send(&member->coordinator, call, API_LEAVE_GROUP, request) == ERR_OK)
            return;
    }
    member_leave_done(call);
}

void member_leave(struct member *member)
{
    ASSERT(member->state != MEMBER_IDLE && member->state != MEMBER_LEAVING);
    member_stop_requests(member);
    member->state = MEMBER_LEAVING;
    member->error = KAFKA_ERROR_NONE;
    member_wake_at(member, 0);
}

/* ---- the owner's calls ---- */

static void member_timer_fired(struct io_timer *timer)
{
    struct member *member = CONTAINER_OF(timer, struct member, _timer);
    member_wake_at(member, INT64_MAX);
    if (member->state == MEMBER_JOINING)
        member_begin_join(member);
    else if (member->state == MEMBER_STABLE)
        member_keep_alive(member);
    else if (member->state == MEMBER_LEAVING)
        member_commit(member, member_last_commit_done);
}

void member_retry(struct member *member)
{
    member_stop_requests(member);
    member->state = MEMBER_JOINING;
    member->error = KAFKA_ERROR_NONE;
    member->_failing_since_ns = 0;
    member_wake_at(member, 0);
}

static enum err member_change_subscription(struct member *member, const struct slice *topics, int32_t count,
                                           struct pattern *pattern)
{
    ASSERT(member->state != MEMBER_LEAVING);
    struct io *io = member->coordinator.network->io;
    enum err err = io_timer_running(&member->_timer) ? ERR_OK : io_timer_start(io, &member->_timer, INT64_MAX);
    if (err == ERR_OK)
        err = member_copy_topics(member, topics, count);
    struct pattern *unused = err == ERR_OK ? member->_pattern : pattern;
    if (unused != NULL)
        pattern_free(unused);
    if (err != ERR_OK)
        return err;
    member->_pattern = pattern;
    member_retry(member);
    return ERR_OK;
}

enum err member_subscribe(struct member *member, const struct slice *topics, int32_t count)
{
    return member_change_subscription(member, topics, count, NULL);
}

enum err member_subscribe_pattern(struct member *member, struct pattern *pattern)
{
    return member_change_subscription(member, NULL, 0, pattern);
}

void member_hold(struct member *member, int64_t until_ns)
{
    member->hold_until_ns = until_ns;
    if (member->state == MEMBER_STABLE && member->needs_join)
        member_wake_at(member, 0);
}

bool member_awaits_response(const struct member *member)
{
    return group_client_is_in_flight(&member->_call);
}

struct group_committer member_committer(const struct member *member)
{
    return (struct group_committer){member->generation, slice_from_string(member->_id), member->options.instance_id};
}

int32_t member_find(const struct member *member, struct slice topic, int32_t partition)
{
    struct group_position key = {.topic = topic, .partition = partition};
    const struct group_position *found =
        member->partition_count == 0
            ? NULL
            : bsearch(&key, member->partitions, (size_t)member->partition_count, sizeof key, group_position_compare);
    return found == NULL ? -1 : (int32_t)(found - member->partitions);
}

void member_init(struct member *member, struct network *network, const struct member_options *options)
{
    *member = (struct member){
        .options = *options, .generation = -1, ._sync.done = member_sync_done, ._timer.fire = member_timer_fired};
    group_client_init(&member->coordinator, network, options->group);
    arena_init(&member->_subscription, network->mem, MEMBER_ARENA_BYTES);
    arena_init(&member->_assignment, network->mem, MEMBER_ARENA_BYTES);
    arena_init(&member->_next_assignment, network->mem, MEMBER_ARENA_BYTES);
}

void member_close(struct member *member)
{
    member_forget(member);
    group_client_close(&member->coordinator);
}
