/* The uniform assignor for members that all subscribe to the same topics. Each keeps what it has, up to its quota. */
#include "core/group/consumer/assignor.h"
#include "core/group/java_order.h"

struct homogeneous {
    const struct assignment_input *input;
    int32_t *free; /* partitions without an owner, in the order in which they are given out */
    int32_t free_count;
    int32_t *owned;    /* the partitions of each member, ascending, one member after the other */
    int32_t *ends;     /* by member: where its partitions end in `owned` */
    int32_t *topic_of; /* by partition */
    struct java_key *topic_keys, *partition_keys;
};

/* Returns the number of subscribed partitions. */
static int32_t homogeneous_list_free(struct homogeneous *state)
{
    const struct assignment_input *input = state->input;
    const struct assignment_subscription *subscription = input->members[0].subscription;
    int32_t total = 0;
    for (int32_t i = 0; i < subscription->count; i++) {
        int32_t topic = subscription->topics[i];
        state->topic_keys[i] = (struct java_key){.hash = java_hash_uuid(input->topics[topic].id), .index = topic};
    }
    java_order_sort(state->topic_keys, (size_t)subscription->count);
    for (int32_t i = 0; i < subscription->count; i++) {
        const struct assignment_topic *topic = &input->topics[state->topic_keys[i].index];
        for (int32_t partition = topic->first; partition < topic->first + topic->partition_count; partition++) {
            state->topic_of[partition] = state->topic_keys[i].index;
            if (input->owners[partition] == ASSIGNOR_NOBODY)
                state->free[state->free_count++] = partition;
        }
        total += topic->partition_count;
    }
    return total;
}

static void homogeneous_list_owned(struct homogeneous *state)
{
    const struct assignment_input *input = state->input;
    for (int32_t i = 0; i < input->partition_count; i++)
        if (input->owners[i] != ASSIGNOR_NOBODY)
            state->ends[input->owners[i] + 1]++;
    for (int32_t member = 0; member < input->member_count; member++)
        state->ends[member + 1] += state->ends[member];
    for (int32_t i = 0; i < input->partition_count; i++)
        if (input->owners[i] != ASSIGNOR_NOBODY)
            state->owned[state->ends[input->owners[i]]++] = i;
}

/* Frees all but the first `quota` of a member's partitions, in the order in which Kafka visits them. */
static void homogeneous_revoke(struct homogeneous *state, const int32_t *owned, int32_t count, int32_t quota)
{
    const struct assignment_topic *topics = state->input->topics;
    size_t topic_count = 0;
    for (int32_t i = 0; i < count; i++)
        if (i == 0 || state->topic_of[owned[i]] != state->topic_of[owned[i - 1]])
            state->topic_keys[topic_count++] =
                (struct java_key){.hash = java_hash_uuid(topics[state->topic_of[owned[i]]].id), .index = i};
    java_order_sort(state->topic_keys, topic_count);
    for (size_t t = 0; t < topic_count; t++) {
        int32_t start = state->topic_keys[t].index, topic = state->topic_of[owned[start]];
        size_t partition_count = 0;
        for (int32_t i = start; i < count && state->topic_of[owned[i]] == topic; i++)
            state->partition_keys[partition_count++] =
                (struct java_key){.hash = owned[i] - topics[topic].first, .index = owned[i]};
        java_order_sort(state->partition_keys, partition_count);
        for (size_t i = 0; i < partition_count; i++)
            if (quota-- <= 0)
                state->free[state->free_count++] = state->partition_keys[i].index;
    }
}

bool assignor_uniform_homogeneous(const struct assignment_input *input, struct arena *arena)
{
    size_t partitions = (size_t)input->partition_count + 1, members = (size_t)input->member_count + 1;
    struct homogeneous state = {.input = input,
                                .free = ARENA_ARRAY(arena, int32_t, partitions),
                                .owned = ARENA_ARRAY(arena, int32_t, partitions),
                                .ends = ARENA_ARRAY(arena, int32_t, members),
                                .topic_of = ARENA_ARRAY(arena, int32_t, partitions),
                                .topic_keys = ARENA_ARRAY(arena, struct java_key, (size_t)input->topic_count + 1),
                                .partition_keys = ARENA_ARRAY(arena, struct java_key, partitions)};
    int32_t *deficit = ARENA_ARRAY(arena, int32_t, members);
    if (arena->failed)
        return false;
    int32_t total = homogeneous_list_free(&state), extra_count = total % input->member_count;
    homogeneous_list_owned(&state);
    for (int32_t member = 0, start = 0; member < input->member_count; start = state.ends[member++]) {
        bool has_extra = extra_count > 0;
        int32_t quota = total / input->member_count + has_extra, count = state.ends[member] - start;
        if (count > quota)
            homogeneous_revoke(&state, state.owned + start, count, quota);
        deficit[member] = count > quota ? 0 : quota - count;
        /* A later member may own an extra partition already, so one is given out only when it must be. */
        if (deficit[member] > 0 && has_extra && input->member_count - member > extra_count) {
            deficit[member]--;
            has_extra = false;
        }
        extra_count -= has_extra;
    }
    int32_t next = 0;
    for (int32_t member = 0; member < input->member_count; member++)
        for (int32_t i = 0; i < deficit[member]; i++)
            input->owners[state.free[next++]] = member;
    ASSERT(next == state.free_count);
    return true;
}
