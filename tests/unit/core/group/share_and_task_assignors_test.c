/* The assignors of share and streams groups: results that Apache Kafka 4.3.1 gives, and properties on random input. */
#include "core/group/share/assignor.h"
#include "core/group/streams/sticky.h"
#include "io/base/prng.h"
#include "tests/support/test.h"

enum { MEMBERS_MAX = 12, TOPICS_MAX = 3, PARTITIONS_MAX = 9, ROUNDS = 1500 };

static const char ids[] = "abcdefghijkl";
static struct arena arena;

static int open_arena(void **state)
{
    arena_init(&arena, test_mem(), SIZE_MAX);
    return 0;
}

static int close_arena(void **state)
{
    arena_fini(&arena);
    return 0;
}

/* ---- share groups ------------------------------------------------------------------------------------------------ */

struct shared {
    struct share_assignor_member members[MEMBERS_MAX];
    int32_t partition_counts[TOPICS_MAX];
    unsigned subscriptions[MEMBERS_MAX]; /* a bit for each topic */
};

static struct uuid topic_id(int topic)
{
    return (struct uuid){.bytes = {[7] = 1, [15] = (uint8_t)(topic + 1)}};
}

static struct share_set assign_shared(struct shared *group, int count)
{
    struct share_set partitions = {0};
    unsigned subscribed = 0;
    for (int m = 0; m < count; m++) {
        struct share_assignor_member *member = &group->members[m];
        *member = (struct share_assignor_member){.id = slice_of(ids + m, 1), .previous = member->next};
        subscribed |= group->subscriptions[m];
        for (int t = 0; t < TOPICS_MAX; t++)
            if (group->subscriptions[m] & 1U << t)
                share_set_add(&member->topics, &arena,
                              &(struct share_group_partition){.topic_id = topic_id(t), .partition = SHARE_WHOLE_TOPIC});
    }
    for (int t = 0; t < TOPICS_MAX; t++)
        for (int32_t p = 0; (subscribed & 1U << t) && p < group->partition_counts[t]; p++)
            share_set_add(&partitions, &arena,
                          &(struct share_group_partition){.topic_id = topic_id(t), .partition = p});
    assert_true(share_assign(group->members, count, &partitions, &arena));
    return partitions;
}

static const char *shared_text(struct shared *group, int count)
{
    const char *text = "";
    for (int m = 0; m < count; m++)
        group->subscriptions[m] = 1;
    assign_shared(group, count);
    for (int m = 0; m < count; m++) {
        text = arena_printf(&arena, "%s%s%c", text, m == 0 ? "" : " ", ids[m]);
        for (int i = 0; i < group->members[m].next.count; i++)
            text = arena_printf(&arena, "%s%d", text, group->members[m].next.items[i].partition);
    }
    return text;
}

static void the_simple_assignor_gives_kafkas_results(void **state)
{
    struct shared two = {.partition_counts = {2}}, five = {.partition_counts = {5}}, three = {.partition_counts = {3}};
    assert_string_equal(shared_text(&two, 3), "a01 b0 c1");
    assert_string_equal(shared_text(&two, 4), "a1 b0 c1 d0");
    assert_string_equal(shared_text(&five, 2), "a024 b13");
    assert_string_equal(shared_text(&five, 3), "a24 b13 c0");
    assert_string_equal(shared_text(&three, 5), "a02 b0 c1 d1 e2");
}

static void every_partition_and_every_subscriber_is_served(void **state)
{
    struct shared group = {0};
    struct prng prng;
    prng_seed(&prng, 932);
    for (int round = 0; round < ROUNDS; round++) {
        int count = 1 + (int)prng_below(&prng, MEMBERS_MAX);
        unsigned common = prng_below(&prng, 2) == 0 ? 0 : 1 + (unsigned)prng_below(&prng, 7);
        for (int t = 0; t < TOPICS_MAX; t++)
            if (round == 0 || prng_below(&prng, 4) == 0)
                group.partition_counts[t] = 1 + (int32_t)prng_below(&prng, PARTITIONS_MAX);
        for (int m = 0; m < count; m++)
            group.subscriptions[m] = common != 0 ? common : 1 + (unsigned)prng_below(&prng, 7);
        struct share_set partitions = assign_shared(&group, count), assigned = {0};
        for (int m = 0; m < count; m++) {
            struct share_set others = share_set_topics(&group.members[m].next, &arena);
            share_set_remove_all(&others, &group.members[m].topics);
            assert_true(others.count == 0 && group.members[m].next.count > 0);
            share_set_add_all(&assigned, &arena, &group.members[m].next);
        }
        assert_true(share_set_equal(&assigned, &partitions));
    }
}

/* ---- streams groups ---------------------------------------------------------------------------------------------- */

/* Subtopology 0 is stateful and subtopology 1 is not. */
static struct streams_topology *topology_of(int32_t stateful_count, int32_t stateless_count)
{
    static struct streams_topic_info changelog;
    static struct streams_subtopology subtopologies[2];
    static int32_t task_counts[2];
    static struct streams_topology topology;
    subtopologies[0] =
        (struct streams_subtopology){.subtopology_id = SLICE_LITERAL("0"), .state_changelog_topics = {&changelog, 1}};
    subtopologies[1] = (struct streams_subtopology){.subtopology_id = SLICE_LITERAL("1")};
    task_counts[0] = stateful_count;
    task_counts[1] = stateless_count;
    topology = (struct streams_topology){
        .value.subtopologies = {subtopologies, 2}, .status = STREAMS_READY, .task_counts = task_counts};
    return &topology;
}

struct streamed {
    struct sticky_member members[MEMBERS_MAX];
    struct streams_tasks previous[MEMBERS_MAX];
};

/* `processes` has a letter for each member. */
static void assign_tasks(struct streamed *group, const struct streams_topology *topology, const char *processes,
                         int32_t standby_count)
{
    int32_t count = (int32_t)strlen(processes);
    for (int32_t m = 0; m < MEMBERS_MAX; m++) {
        group->previous[m] = group->members[m].next;
        group->members[m] = (struct sticky_member){.id = slice_of(ids + m, 1),
                                                   .process_id = slice_of(processes + (m < count ? m : 0), 1),
                                                   .previous = &group->previous[m]};
    }
    assert_true(sticky_assign(topology, standby_count, group->members, count, &arena));
}

static const char *tasks_text(const struct streamed *group, int count, enum streams_role role)
{
    const char *text = "";
    for (int m = 0; m < count; m++) {
        const struct streams_tasks *tasks = &group->members[m].next;
        text = arena_printf(&arena, "%s%s%c", text, m == 0 ? "" : ", ", ids[m]);
        for (int32_t i = 0; i < tasks->count; i++)
            if (tasks->items[i].role == role)
                text = arena_printf(&arena, "%s %.*s_%d", text, SLICE_ARG(tasks->items[i].subtopology),
                                    tasks->items[i].partition);
    }
    return text;
}

static void the_sticky_assignor_gives_kafkas_results(void **state)
{
    struct streamed group = {0};
    assign_tasks(&group, topology_of(4, 2), "ppq", 1);
    assert_string_equal(tasks_text(&group, 3, STREAMS_ACTIVE), "a 0_0 1_0, b 0_2 1_1, c 0_1 0_3");
    assert_string_equal(tasks_text(&group, 3, STREAMS_STANDBY), "a 0_3, b 0_1, c 0_0 0_2");
}

static void check_holders(const struct streamed *group, const char *processes, struct streams_task task,
                          int wanted_standbys)
{
    int counts[STREAMS_ROLE_COUNT] = {0};
    unsigned all = 0, holding = 0;
    for (int m = 0; processes[m] != '\0'; m++) {
        unsigned bit = 1U << (processes[m] - 'p');
        all |= bit;
        for (task.role = 0; task.role < STREAMS_ROLE_COUNT; task.role++) {
            if (streams_tasks_find(&group->members[m].next, &task) == NULL)
                continue;
            assert_false(holding & bit);
            holding |= bit;
            counts[task.role]++;
        }
    }
    int other_processes = __builtin_popcount(all) - 1;
    assert_int_equal(counts[STREAMS_ACTIVE], 1);
    assert_int_equal(counts[STREAMS_STANDBY], wanted_standbys < other_processes ? wanted_standbys : other_processes);
}

static void every_task_has_one_owner_and_its_standbys_on_other_processes(void **state)
{
    struct streamed group = {0};
    struct prng prng;
    prng_seed(&prng, 1071);
    for (int round = 0; round < ROUNDS; round++) {
        char processes[MEMBERS_MAX + 1] = "";
        for (int m = (int)prng_below(&prng, MEMBERS_MAX); m >= 0; m--)
            processes[m] = (char)('p' + prng_below(&prng, 4));
        int32_t standby_count = (int32_t)prng_below(&prng, 5);
        const struct streams_topology *topology =
            topology_of(1 + (int32_t)prng_below(&prng, PARTITIONS_MAX), 1 + (int32_t)prng_below(&prng, PARTITIONS_MAX));
        assign_tasks(&group, topology, processes, standby_count);
        for (int s = 0; s < 2; s++)
            for (int32_t p = 0; p < topology->task_counts[s]; p++)
                check_holders(&group, processes,
                              (struct streams_task){
                                  .subtopology = topology->value.subtopologies.items[s].subtopology_id, .partition = p},
                              s == 0 ? standby_count : 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_simple_assignor_gives_kafkas_results),
        cmocka_unit_test(every_partition_and_every_subscriber_is_served),
        cmocka_unit_test(the_sticky_assignor_gives_kafkas_results),
        cmocka_unit_test(every_task_has_one_owner_and_its_standbys_on_other_processes),
    };
    return cmocka_run_group_tests(tests, open_arena, close_arena);
}
