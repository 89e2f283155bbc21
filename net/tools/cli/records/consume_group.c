/* ringmain consume --group: prints the partitions that a group member (net/client/consume/member.h) is assigned.
 * Rebalances are held back until a round of records has been written out, so that exactly those are committed.
 * The member sends nothing while a write to standard output blocks, so a slow reader can cost it its session. */
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/tools/cli/records/consume_until.h"
#include "net/tools/cli/records/consumer.h"
#include "net/client/consume/member.h"

enum { CONSUME_GROUP_COMMIT_MS = 1000, CONSUME_GROUP_PAUSE_MS = 10, CONSUME_GROUP_PAUSES_MAX = 100 };
enum { CONSUME_GROUP_SESSION_MS = 45000 }; /* by default, a member that has stopped keeps its partitions for so long */

/* With --exit, a member without partitions may still get some. It ends when the others have committed all records. */
struct consume_group_standby {
    struct group_position *committed; /* of all partitions; NULL: the member has always had some */
    int64_t *starts, *ends;
    int32_t count;
    int64_t unread_count; /* -1: not known */
    int64_t until_ns;     /* when it fails unless that number changes */
};

static void consume_group_changed(struct member *member)
{
    if (member->state == MEMBER_STABLE)
        member_hold(member, INT64_MAX);
}

static bool consume_group_failed(const struct member *member, const char *step)
{
    return member->why[0] != '\0' ? cli_error("%s", member->why)
                                  : cli_refused(step, member->options.group, member->error, SLICE_NULL);
}

/* The new positions begin at the group's offset, or without one where the command line says. They are looked up
 * together, because each query reads the metadata of the whole topic. */
static bool consume_group_begin(struct consumer *consumer)
{
    size_t capacity = (size_t)consumer->position_count + 1;
    struct position *added = ARENA_ARRAY(&consumer->cli->arena, struct position, capacity);
    struct position *uncommitted = ARENA_ARRAY(&consumer->cli->arena, struct position, capacity);
    int32_t added_count = 0, uncommitted_count = 0;
    if (added == NULL || uncommitted == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < consumer->position_count; i++) {
        const struct position *position = &consumer->positions[i];
        if (position->stop < 0)
            added[added_count++] = *position;
        if (position->stop < 0 && position->committed < 0)
            uncommitted[uncommitted_count++] = *position;
    }
    const struct offsets_item *ends = consumer_ask_offsets(consumer, added, added_count, FROM_END);
    const struct offsets_item *starts =
        ends == NULL ? NULL : consumer_ask_offsets(consumer, uncommitted, uncommitted_count, consumer->timestamp);
    for (int32_t i = 0; starts != NULL && i < consumer->position_count; i++) {
        struct position *position = &consumer->positions[i];
        if (position->stop >= 0)
            continue;
        position->stop = (ends++)->offset;
        /* One fetch is needed then. It tells where the log was truncated, or fails. */
        if (consumer->exit_at_end && consumer_is_beyond_log(consumer, position, position->committed))
            position->stop = MIN(position->committed, INT64_MAX - 1) + 1;
        position->written = position->next = position->committed < 0 ? (starts++)->offset : position->committed;
    }
    return starts != NULL;
}

static bool consume_group_take_partitions(struct consumer *consumer, struct member *member)
{
    int32_t count = 0;
    struct position *next = ARENA_ARRAY(&consumer->kept, struct position, (size_t)member->partition_count);
    if (next == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < member->partition_count; i++) {
        const struct group_position *assigned = &member->partitions[i];
        int32_t t = 0;
        while (t < consumer->topic_count && !slice_equal(assigned->topic, consumer->topics[t]))
            t++;
        if (t == consumer->topic_count)
            continue;
        next[count] = (struct position){
            .topic = consumer->topics[t], .partition = assigned->partition, .stop = -1, .committed = assigned->offset};
        next[count].next_epoch = next[count].written_epoch = assigned->offset < 0 ? -1 : group_position_epoch(assigned);
        /* After a lost session, what has been printed is not printed again unless somebody has moved the offset. */
        for (int32_t k = 0; k < consumer->position_count; k++)
            if (position_is_in(&consumer->positions[k], assigned->topic, assigned->partition) &&
                (!member->progress[i].is_new || consumer->positions[k].committed == assigned->offset))
                next[count] = consumer->positions[k];
        member->progress[i].is_new = false;
        count++;
    }
    consumer->positions = next;
    consumer->position_count = count;
    if (!consumer_find_leaders(consumer) || !consume_group_begin(consumer))
        return false;
    if (cli_is_terminal())
        fprintf(stderr, "Joined group %.*s in generation %d with %d partitions.\n", SLICE_ARG(member->options.group),
                member->generation, count);
    return true;
}

static void consume_group_note_progress(struct consumer *consumer, struct member *member)
{
    for (int32_t i = 0; i < consumer->position_count; i++) {
        int32_t index = member_find(member, consumer->positions[i].topic, consumer->positions[i].partition);
        if (index < 0 || member->progress[index].is_new)
            continue;
        group_position_move(&member->partitions[index], consumer->positions[i].written,
                            consumer->positions[i].written_epoch);
        member->partitions[index].topic_id = consumer->positions[i].topic_id;
        consumer->positions[i].committed = member->progress[index].committed;
    }
}

static bool consume_group_rebalance(struct consumer *consumer, struct member *member)
{
    struct client *client = &consumer->cli->client;
    consume_group_note_progress(consumer, member);
    member_hold(member, 0);
    while (client->interrupts == 0 && member->state != MEMBER_FAILED &&
           (member->state != MEMBER_STABLE || member->hold_until_ns == 0))
        client->turn(client);
    if (client->interrupts > 0 || member->state == MEMBER_FAILED)
        return true;
    bool is_taken = consume_group_take_partitions(consumer, member);
    if (is_taken)
        consume_group_note_progress(consumer, member);
    return is_taken;
}

/* A member that has lost its session joins again before it ends, because it cannot commit otherwise. */
static bool consume_group_is_done(const struct consumer *consumer, const struct member *member)
{
    bool is_at_end =
        consumer->exit_at_end && !member->needs_join && consumer->position_count > 0 && consumer_at_end(consumer);
    bool has_lost_session = member->needs_join && member->generation < 0;
    return consumer->cli->client.interrupts > 0 || (consumer_finished(consumer) && !has_lost_session) || is_at_end;
}

/* The next round may print records that have already been fetched, without running the event loop. */
static void consume_group_keep_alive(struct client *client, const struct member *member)
{
    int pause_count = 0;
    do
        client_pause(client, CONSUME_GROUP_PAUSE_MS);
    while (member_awaits_response(member) && ++pause_count < CONSUME_GROUP_PAUSES_MAX);
}

static bool consume_group_begin_standby(struct consumer *consumer, struct consume_group_standby *standby)
{
    struct position *all = consumer_new_positions(consumer, &standby->count);
    standby->committed = ARENA_ARRAY(&consumer->kept, struct group_position, (size_t)standby->count);
    standby->starts = ARENA_ARRAY(&consumer->kept, int64_t, (size_t)standby->count);
    standby->ends = ARENA_ARRAY(&consumer->kept, int64_t, (size_t)standby->count);
    if (consumer->kept.failed)
        return cli_out_of_memory();
    for (int32_t i = 0; i < standby->count; i++)
        standby->committed[i] = (struct group_position){.topic = all[i].topic, .partition = all[i].partition};
    const struct offsets_item *ends = consumer_ask_offsets(consumer, all, standby->count, FROM_END);
    const struct offsets_item *starts =
        ends == NULL ? NULL : consumer_ask_offsets(consumer, all, standby->count, consumer->timestamp);
    if (starts == NULL)
        return false;
    /* With --until, the other members commit at least the offset of the first record at or after that time. */
    const struct offsets_item *stops =
        consumer->has_until ? consumer_ask_offsets(consumer, all, standby->count, consumer->until_ms) : ends;
    for (int32_t i = 0; stops != NULL && i < standby->count; i++) {
        standby->ends[i] = stops[i].offset < 0 ? ends[i].offset : MIN(stops[i].offset, ends[i].offset);
        standby->starts[i] = starts[i].offset;
    }
    return stops != NULL;
}

static void consume_group_count_unread_done(struct group_client_call *call)
{
    MAYBE(call->error == KAFKA_ERROR_NONE); /* the caller waits for it */
}

/* If the offsets cannot be fetched, it returns the previous count. */
static int64_t consume_group_count_unread(struct client *client, struct member *member,
                                          const struct consume_group_standby *standby)
{
    struct group_client_call call = {.done = consume_group_count_unread_done};
    enum err err = group_client_fetch(&member->coordinator, &call, standby->committed, standby->count);
    while (group_client_is_in_flight(&call) && client->interrupts == 0)
        client->turn(client);
    bool is_fetched = err == ERR_OK && !group_client_is_in_flight(&call) && call.error == KAFKA_ERROR_NONE;
    group_client_release(&call);
    if (!is_fetched)
        return standby->unread_count;
    int64_t count = 0;
    for (int32_t i = 0; i < standby->count; i++) {
        int64_t offset = standby->committed[i].offset < 0 ? standby->starts[i] : standby->committed[i].offset;
        count += MAX(standby->ends[i] - offset, 0);
    }
    return count;
}

static bool consume_group_stand_by(struct consumer *consumer, struct member *member,
                                   struct consume_group_standby *standby)
{
    struct client *client = &consumer->cli->client;
    if (standby->committed == NULL && !consume_group_begin_standby(consumer, standby))
        return false;
    int64_t unread_count = consume_group_count_unread(client, member, standby), now_ns = io_now_ns(client->io);
    if (unread_count != standby->unread_count || standby->until_ns == 0)
        standby->until_ns = now_ns + ((int64_t)client->timeout_ms + CONSUME_GROUP_SESSION_MS) * NS_PER_MS;
    standby->unread_count = unread_count;
    return now_ns < standby->until_ns ||
           cli_error("%s may have more records: other members of the group have all of its partitions, and "
                     "their offsets do not advance. See `ringmain group describe GROUP`.",
                     consumer_name_topics(consumer));
}

static bool consume_group_read(struct consumer *consumer, struct member *member)
{
    struct consume_group_standby standby = {.unread_count = -1};
    while (!consume_group_is_done(consumer, member) && standby.unread_count != 0) {
        if (member->state == MEMBER_FAILED)
            return consume_group_failed(member, member->failed_step);
        if (member->state != MEMBER_STABLE || member->needs_join) {
            if (!consume_group_rebalance(consumer, member))
                return false;
            continue;
        }
        if (consume_until_is_due(consumer) && !consume_until_set_stops(consumer))
            return false;
        if (consumer->exit_at_end && consumer->position_count == 0 &&
            !consume_group_stand_by(consumer, member, &standby))
            return false;
        bool is_read = consumer_round(consumer);
        consume_group_note_progress(consumer, member);
        if (!is_read)
            return false;
        if (consumer_round_is_long(consumer))
            consume_group_keep_alive(&consumer->cli->client, member);
    }
    return true;
}

/* False: the group will read again what was printed. A second signal ends the wait. */
static bool consume_group_leave(struct client *client, struct member *member)
{
    client_go_on(client);
    member_leave(member);
    while (member->state != MEMBER_IDLE && client->interrupts == 0)
        client->turn(client);
    if (member->error != KAFKA_ERROR_NONE)
        return consume_group_failed(member, "Cannot commit the offsets of the printed records in group");
    return member->state == MEMBER_IDLE;
}

bool consume_group(struct consumer *consumer, const char *group, const char *instance)
{
    struct client *client = &consumer->cli->client;
    struct member member;
    struct member_options options = {.on_change = consume_group_changed,
                                     .group = slice_from_string(group),
                                     .instance_id = slice_from_string(instance),
                                     .rebalance_timeout_ms = client->timeout_ms / 2,
                                     .commit_interval_ms = CONSUME_GROUP_COMMIT_MS};
    if (!consumer_find_leaders(consumer))
        return client->interrupts > 0;
    struct network *network = client_network(client);
    if (network == NULL)
        return cli_out_of_memory();
    member_init(&member, network, &options);
    bool is_ok = member_subscribe(&member, consumer->topics, consumer->topic_count) == ERR_OK || cli_out_of_memory();
    if (is_ok) {
        is_ok = consume_group_read(consumer, &member) || client->interrupts > 0;
        is_ok = consume_group_leave(client, &member) && is_ok;
    }
    member_close(&member);
    return is_ok;
}
