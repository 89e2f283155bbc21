/* For random subscriptions and previous owners, each assignor gives every partition to one of its subscribers. */
#include "core/group/consumer/assignor.h"

#include "io/base/hash.h"
#include "tests/support/test.h"

enum { TOPICS = 6, MEMBERS_MAX = 40, PARTITIONS_MAX = 50 };

struct trial {
    struct assignment_topic topics[TOPICS];
    struct assignment_member members[MEMBERS_MAX];
    struct assignment_subscription subscriptions[MEMBERS_MAX];
    int32_t subscribed[MEMBERS_MAX][TOPICS], owners[TOPICS * PARTITIONS_MAX], loads[MEMBERS_MAX];
    uint32_t masks[MEMBERS_MAX];
    char ids[MEMBERS_MAX];
    struct assignment_input input;
    uint64_t state;
};

static int32_t trial_below(struct trial *trial, int32_t bound)
{
    return (int32_t)(hash_u64(++trial->state, 1) % (uint64_t)bound);
}

static void trial_make(struct trial *trial, bool is_homogeneous)
{
    struct assignment_input *input = &trial->input;
    *input = (struct assignment_input){trial->topics,  trial->members, TOPICS, 1 + trial_below(trial, MEMBERS_MAX), 0,
                                       is_homogeneous, trial->owners};
    for (int32_t t = 0; t < TOPICS; t++) {
        trial->topics[t] = (struct assignment_topic){.id.bytes[0] = (uint8_t)t,
                                                     .partition_count = 1 + trial_below(trial, PARTITIONS_MAX),
                                                     .first = input->partition_count};
        input->partition_count += trial->topics[t].partition_count;
    }
    for (int32_t m = 0; m < input->member_count; m++) {
        trial->masks[m] = is_homogeneous && m > 0 ? trial->masks[0] : (uint32_t)trial_below(trial, 1 << TOPICS);
        trial->subscriptions[m].topics = trial->subscribed[m];
        for (int32_t t = 0; t < TOPICS; t++)
            if (trial->masks[m] >> t & 1)
                trial->subscribed[m][trial->subscriptions[m].count++] = t;
        trial->ids[m] = (char)('0' + m);
        trial->members[m] =
            (struct assignment_member){.id = slice_of(&trial->ids[m], 1), .subscription = &trial->subscriptions[m]};
    }
    int32_t previous_count = 1 + trial_below(trial, input->member_count);
    for (int32_t i = 0; i < input->partition_count; i++)
        trial->owners[i] = trial_below(trial, previous_count + 1) - 1;
}

static void trial_check_owners(struct trial *trial)
{
    uint32_t wanted = 0;
    for (int32_t m = 0; m < trial->input.member_count; m++)
        wanted |= trial->masks[m];
    for (int32_t t = 0; t < TOPICS; t++) {
        for (int32_t i = 0; i < trial->topics[t].partition_count; i++) {
            int32_t owner = trial->owners[trial->topics[t].first + i];
            assert_true(owner == ASSIGNOR_NOBODY ? (wanted >> t & 1) == 0 : (trial->masks[owner] >> t & 1) != 0);
            if (owner != ASSIGNOR_NOBODY)
                trial->loads[owner]++;
        }
    }
}

static void every_partition_goes_to_a_subscriber_and_equal_subscribers_get_equal_shares(void **state)
{
    struct arena arena;
    arena_init(&arena, test_mem(), 1 << 24);
    for (uint64_t seed = 0; seed < 4000; seed++) {
        struct trial trial = {.state = seed << 32};
        enum assignor assignor = seed % 5 == 0 ? ASSIGNOR_RANGE : ASSIGNOR_UNIFORM;
        trial_make(&trial, seed % 3 == 0);
        assert_true(assignor_run(assignor, &trial.input, &arena));
        trial_check_owners(&trial);
        for (int32_t a = 0; a < trial.input.member_count && assignor == ASSIGNOR_UNIFORM; a++)
            for (int32_t b = 0; b < trial.input.member_count; b++)
                assert_true(trial.masks[a] != trial.masks[b] || trial.loads[a] - trial.loads[b] <= 1);
        arena_reset(&arena);
    }
    arena_fini(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_partition_goes_to_a_subscriber_and_equal_subscribers_get_equal_shares),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
