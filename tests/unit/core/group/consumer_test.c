/* Consumer groups (KIP-848) as their members see them. The expected epochs, assignments and hashes are those of Apache
 * Kafka. */
#include "tests/unit/core/group/consumer_world.h"

static int16_t consumer_commit(struct world *world, const struct client *client, int32_t epoch, int32_t partition)
{
    struct asked *asked = ask(world, 9);
    struct group_offset item = {.topic = SLICE_LITERAL("t0"), .topic_id = topic_id_of(0), .partition = partition};
    struct group_commit request = {.group_id = SLICE_LITERAL("g"),
                                   .member_id = slice_from_string(client->id),
                                   .generation = epoch,
                                   .retention_ms = -1,
                                   .items = &item,
                                   .count = 1};
    group_commit(&world->machine, &request, &asked->call);
    pump(world);
    return error_of(asked);
}

static void a_partition_moves_only_after_its_owner_has_given_it_up(void **state)
{
    struct world *world = *state;
    struct client a = {.id = "a", .topics = "0"}, b = {.id = "b", .topics = "0"};
    topic_set(world, 0, 4);
    assert_int_equal(beat_once(world, &a), KAFKA_ERROR_NONE);
    assert_true(a.epoch == 2 && a.owned == 0xf && a.interval_ms == 5000);
    beat_once(world, &b);
    assert_true(b.epoch == 2 && b.owned == 0);
    assert_listed(world, "consumer Assigning");
    pass(world, 1000);
    beat_once(world, &b);
    assert_true(b.epoch == 3 && b.owned == 0);
    beat_once(world, &a);
    assert_true(a.epoch == 2 && a.owned == 0x3);
    beat_once(world, &b);
    assert_int_equal(b.owned, 0);
    assert_listed(world, "consumer Reconciling");
    restart(world);
    beat_once(world, &a);
    beat_once(world, &b);
    assert_true(a.epoch == 3 && b.owned == 0xc);
    assert_listed(world, "consumer Stable");
    check_replay(world);
}

static void the_assignors_give_kafkas_results(void **state)
{
    struct world *world = *state;
    struct client all[] = {{.id = "a", .topics = "1"}, {.id = "b", .topics = "12"}, {.id = "c", .topics = "2"}};
    for (size_t i = 0; i < COUNT_OF(all); i++)
        beat_once(world, &all[i]);
    topic_set(world, 1, 4);
    topic_set(world, 2, 3);
    beat_all(world, all, 3);
    assert_true(all[0].owned == 0x50000 && all[1].owned == 0xa0000 && all[2].owned == 0x700000000);
    all[0].topics = all[1].topics = all[2].topics = "0";
    beat_all(world, all, 3);
    topic_set(world, 0, 7);
    beat_all(world, all, 3);
    assert_true(all[0].owned == 0x03 && all[1].owned == 0x0c && all[2].owned == 0x70);
    topic_set(world, 0, 9);
    beat_all(world, all, 3);
    assert_true(all[0].owned == 0x83 && all[1].owned == 0x10c && all[2].owned == 0x70);
    all[0] = (struct client){.id = "a", .topics = "1", .assignor = "range"};
    all[1].topics = "12";
    all[2].topics = "2";
    beat_all(world, all, 3);
    assert_true(all[0].owned == 0x30000 && all[1].owned == 0x3000c0000 && all[2].owned == 0x400000000);
}

static void the_metadata_hash_is_kafkas(void **state)
{
    struct world *world = *state;
    struct image_builder builder;
    struct meta_record record;
    int64_t hash;
    topic_grow(world, SLICE_LITERAL("foo"), topic_id_of(1), 2);
    const struct image_topic *topic = world->catalog.image->topics[0];
    assert_true(group_catalog_hash(&world->catalog, &topic, 1, &hash));
    assert_true((uint64_t)hash == 0xad1195301a86e647);
    image_begin(world, &builder);
    for (int id = 1; id <= 2; id++) {
        meta_record_init(&record, META_REGISTER_BROKER);
        record.register_broker.broker_id = id;
        record.register_broker.rack = slice_from_string(id == 1 ? "r2" : "r1");
        assert_int_equal(image_builder_apply(&builder, &record), ERR_OK);
    }
    image_end(world, &builder);
    group_catalog_fini(&world->catalog); /* forgets the cached hash */
    map_init(&world->catalog._hashes, world->mem);
    topic = world->catalog.image->topics[0];
    assert_true(group_catalog_hash(&world->catalog, &topic, 1, &hash));
    assert_true((uint64_t)hash == 0x9478fc788e876a59);
}

static void a_member_that_is_silent_or_does_not_revoke_is_removed(void **state)
{
    struct world *world = *state;
    struct client a = {.id = "a", .topics = "0"}, b = {.id = "b", .topics = "0"};
    topic_set(world, 0, 4);
    beat_once(world, &a);
    for (int i = 0; i < 4; i++) {
        pass(world, 6000);
        beat_once(world, &b);
        a.owned = 0xf;
        assert_int_equal(beat_once(world, &a), KAFKA_ERROR_NONE);
    }
    pass(world, 3000);
    assert_int_equal(beat_once(world, &a), KAFKA_ERROR_UNKNOWN_MEMBER_ID);
    beat_all(world, &b, 1);
    assert_int_equal(b.owned, 0xf);
    pass(world, 45000);
    assert_listed(world, "consumer Empty");
    check_replay(world);
}

static void an_old_epoch_commits_only_partitions_that_the_member_had_then(void **state)
{
    struct world *world = *state;
    struct client a = {.id = "a", .topics = "0"};
    topic_set(world, 0, 1);
    beat_once(world, &a);
    topic_set(world, 0, 2);
    beat_all(world, &a, 1);
    assert_true(a.epoch == 3 && a.owned == 0x3);
    assert_int_equal(consumer_commit(world, &a, 2, 0), KAFKA_ERROR_NONE);
    assert_int_equal(consumer_commit(world, &a, 2, 1), KAFKA_ERROR_STALE_MEMBER_EPOCH);
    assert_int_equal(consumer_commit(world, &a, 4, 0), KAFKA_ERROR_STALE_MEMBER_EPOCH);
    assert_int_equal(consumer_commit(world, &(struct client){.id = ""}, -1, 0), KAFKA_ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(group_check_fetch(&world->machine, SLICE_LITERAL("g"), SLICE_LITERAL("a"), 2),
                     KAFKA_ERROR_STALE_MEMBER_EPOCH);
    a.epoch = 1;
    assert_int_equal(beat_once(world, &a), KAFKA_ERROR_FENCED_MEMBER_EPOCH);
    a.epoch = 2;
    assert_int_equal(beat_once(world, &a), KAFKA_ERROR_NONE);
}

static void a_static_member_gets_its_partitions_back_without_a_rebalance(void **state)
{
    struct world *world = *state;
    struct client all[] = {{.id = "a", .topics = "0", .instance_id = "x"}, {.id = "b", .topics = "0"}};
    struct client next = {.id = "c", .topics = "0", .instance_id = "x"};
    topic_set(world, 0, 4);
    beat_all(world, all, 2);
    assert_int_equal(beat_once(world, &next), KAFKA_ERROR_UNRELEASED_INSTANCE_ID);
    all[0].epoch = -2;
    assert_int_equal(beat_once(world, &all[0]), KAFKA_ERROR_NONE);
    assert_int_equal(beat_once(world, &next), KAFKA_ERROR_NONE);
    assert_true(next.owned == 0x3 && next.epoch == all[1].epoch);
    all[0].epoch = next.epoch;
    assert_int_equal(beat_once(world, &all[0]), KAFKA_ERROR_FENCED_INSTANCE_ID);
    assert_listed(world, "consumer Stable");
    check_replay(world);
}

static void a_static_member_returns_to_a_full_group(void **state)
{
    struct world *world = *state;
    struct client a = {.id = "a", .topics = "0", .instance_id = "x"},
                  b = {.id = "b", .topics = "0", .instance_id = "y"};
    topic_set(world, 0, 1);
    ((struct broker_config *)(uintptr_t)world->catalog.image->config)->group_consumer_max_size = 1;
    beat_once(world, &a);
    a.epoch = -2;
    beat_once(world, &a);
    assert_int_equal(beat_once(world, &b), KAFKA_ERROR_GROUP_MAX_SIZE_REACHED);
    b.instance_id = "x";
    assert_int_equal(beat_once(world, &b), KAFKA_ERROR_NONE);
    assert_int_equal(b.owned, 0x1);
}

static void another_preferred_assignor_starts_a_rebalance(void **state)
{
    struct world *world = *state;
    struct client a = {.id = "a", .topics = "0"};
    topic_set(world, 0, 1);
    beat_once(world, &a);
    a.assignor = "uniform"; /* the default */
    beat_all(world, &a, 1);
    assert_int_equal(a.epoch, 2);
    a.assignor = "range";
    beat_all(world, &a, 1);
    assert_int_equal(a.epoch, 3);
}

static void the_first_member_of_an_emptied_group_gets_its_partitions_at_once(void **state)
{
    struct world *world = *state;
    struct client a = {.id = "a", .topics = "0"}, b = {.id = "b", .topics = "0"};
    topic_set(world, 0, 2);
    beat_once(world, &a);
    a.epoch = -1;
    beat_once(world, &a);
    beat_once(world, &b);
    assert_true(b.epoch == 4 && b.owned == 0x3);
    check_replay(world);
}

static void a_regular_expression_follows_the_topics(void **state)
{
    struct world *world = *state;
    struct client a = {.id = "a", .regex = "t[01]"};
    topic_set(world, 0, 2);
    topic_set(world, 2, 2);
    assert_int_equal(beat_once(world, &(struct client){.id = "z", .regex = "("}),
                     KAFKA_ERROR_INVALID_REGULAR_EXPRESSION);
    assert_int_equal(world->machine.groups.count, 0);
    beat_once(world, &a);
    assert_true(a.epoch == 1 && a.owned == 0);
    jobs_run(world);
    beat_once(world, &a);
    assert_true(a.epoch == 2 && a.owned == 0x3);
    topic_set(world, 1, 1);
    pass(world, 10000);
    beat_all(world, &a, 1);
    assert_int_equal(a.owned, 0x10003);
    check_replay(world);
    a.regex = "t2";
    beat_all(world, &a, 1);
    assert_true(a.owned == 0x300000000);
    a.regex = "";
    beat_all(world, &a, 1);
    assert_int_equal(a.owned, 0);
    assert_null(modern_value(modern_find(&world->machine, GROUP_TYPE_CONSUMER, SLICE_LITERAL("g")),
                             CONSUMER_RECORD_REGEX, SLICE_LITERAL("t[01]"))
                    .data);
}

static void a_member_whose_new_expression_matches_nothing_leaves_its_partitions_to_others(void **state)
{
    struct world *world = *state;
    struct client all[] = {{.id = "a", .regex = "t0"}, {.id = "b", .regex = "t0"}};
    topic_set(world, 0, 4);
    beat_all(world, all, 2);
    assert_true(all[1].owned != 0);
    all[1].regex = "none";
    beat_all(world, all, 2);
    assert_true(all[0].owned == 0xf && all[1].owned == 0);
}

static void a_member_whose_new_expression_is_too_slow_leaves_its_partitions_to_others(void **state)
{
    struct world *world = *state;
    struct client all[] = {{.id = "a", .regex = "t0"}, {.id = "b", .regex = "t0"}};
    topic_set(world, 0, 4);
    topic_set(world, 1, 1);
    beat_all(world, all, 2);
    assert_true(all[1].owned != 0);
    world->machine.settings.regex_steps_max = 1;
    all[1].regex = ".*";
    beat_all(world, all, 2);
    assert_true(all[0].owned == 0xf && all[1].owned == 0);
    pass(world, 11000);
    beat_once(world, &all[1]);
    assert_true(list_empty(&world->machine.jobs));
    check_replay(world);
}

static void a_large_assignment_is_computed_by_a_job_while_members_come_and_go(void **state)
{
    struct world *world = *state;
    struct client a = {.id = "a", .topics = "0", .instance_id = "x"},
                  b = {.id = "b", .topics = "0", .instance_id = "x"};
    topic_set(world, 0, 31000);
    beat_once(world, &a);
    assert_true(a.owned == 0 && !list_empty(&world->machine.jobs));
    a.epoch = -2;
    beat_once(world, &a);
    beat_once(world, &b);
    jobs_run(world);
    beat_once(world, &b);
    assert_true(b.epoch == 2 && b.owned == 0xffff);
}

/* The member leaves its job behind, which ends during a deletion of the group that then fails. */
static void consumer_finish_job_during_failed_deletion(struct world *world, struct client *client)
{
    beat_once(world, client);
    assert_false(list_empty(&world->machine.jobs));
    client->epoch = -1;
    beat_once(world, client);
    world->hold = true;
    struct asked *deletion = ask(world, 2);
    group_delete(&world->machine, SLICE_LITERAL("g"), &deletion->call);
    jobs_run(world);
    world->refuse = KAFKA_ERROR_NOT_ENOUGH_REPLICAS;
    release(world);
    world->refuse = KAFKA_ERROR_NONE;
    assert_int_equal(error_of(deletion), KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
}

static void jobs_start_again_after_a_failed_deletion(void **state)
{
    struct world *world = *state;
    struct client gone[] = {{.id = "a", .topics = "0"}, {.id = "b", .regex = "t.*"}};
    struct client next[] = {{.id = "c", .topics = "0"}, {.id = "d", .regex = "t.*"}};
    topic_set(world, 0, 31000);
    for (size_t i = 0; i < COUNT_OF(gone); i++) {
        consumer_finish_job_during_failed_deletion(world, &gone[i]);
        beat_all(world, &next[i], 1);
        assert_int_equal(next[i].owned, 0xffff);
        next[i].epoch = -1;
        beat_once(world, &next[i]);
        jobs_run(world);
        pass(world, 20000); /* jobs have minimum intervals */
    }
}

static void changes_that_come_during_a_write_share_the_next_one_and_a_failed_write_is_undone(void **state)
{
    struct world *world = *state;
    struct client all[] = {{.id = "a", .topics = "0"}, {.id = "b", .topics = "0"}, {.id = "c", .topics = "0"}};
    struct beat beats[3];
    topic_set(world, 0, 4);
    world->hold = true;
    for (int i = 0; i < 3; i++)
        beat_send(world, &all[i], &beats[i]);
    answer_append(world, CONTAINER_OF(list_pop_front(&world->in_flight), struct machine_append, link));
    collect(world);
    assert_true(beats[0].asked->done && !beats[1].asked->done && world->machine.append_count == 1);
    world->refuse = KAFKA_ERROR_NOT_ENOUGH_REPLICAS;
    release(world);
    world->refuse = KAFKA_ERROR_NONE;
    for (int i = 0; i < 3; i++)
        assert_int_equal(beat_receive(&all[i], &beats[i]),
                         i == 0 ? KAFKA_ERROR_NONE : KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_false(world->machine.broken);
    assert_listed(world, "consumer Stable");
    check_replay(world);
}

static void a_group_follows_its_configuration_and_the_memory_budget(void **state)
{
    struct world *world = *state;
    struct client a = {.id = "a", .topics = "0"};
    topic_set(world, 0, 1);
    beat_once(world, &a);
    config_set(world, CONFIG_RESOURCE_GROUP, "g", "consumer.heartbeat.interval.ms", "99000");
    topic_set(world, 0, 2);
    size_t limit = world->mem->limit, filler_bytes = 1 << 20;
    void *filler = mem_alloc(world->mem, filler_bytes);
    world->mem->limit = world->mem->used * 3 / 2;
    assert_int_equal(beat_once(world, &(struct client){.id = "b", .topics = "0"}),
                     KAFKA_ERROR_COORDINATOR_NOT_AVAILABLE);
    beat_all(world, &a, 1);
    assert_true(a.interval_ms == 15000 && a.owned == 0x3);
    world->mem->limit = limit;
    mem_free(world->mem, filler, filler_bytes);
}

/* The leader of a classic group gives itself both partitions of "t". */
static void consumer_settle_classic(struct world *world, struct consumer *who, struct slice assignment)
{
    struct sync_group_request_sync_group_request_assignment given = {.assignment = assignment};
    topic_grow(world, SLICE_LITERAL("t"), topic_id_of(0), 2);
    begin_join(world, who);
    pass(world, 3000);
    assert_int_equal(end_join(who), KAFKA_ERROR_NONE);
    given.member_id = slice_from_string(who->member_id);
    struct sync_group_request sync = {
        .group_id = SLICE_LITERAL("g"), .generation_id = 1, .member_id = given.member_id, .assignments = {&given, 1}};
    struct asked *asked = ask(world, 3);
    group_sync(&world->machine, &sync, &asked->call);
    pump(world);
    assert_int_equal(error_of(asked), KAFKA_ERROR_NONE);
}

#define BOTH_PARTITIONS "\0\0\0\0\0\1\0\1t\0\0\0\2\0\0\0\0\0\0\0\1"

static void a_classic_group_is_upgraded_and_downgraded_while_it_has_members(void **state)
{
    struct world *world = *state;
    struct consumer old = consumer("g");
    struct client new = {.id = "n", .regex = "t"};
    consumer_settle_classic(world, &old, SLICE_LITERAL(BOTH_PARTITIONS "\xff\xff\xff\xff"));
    assert_int_equal(commit(world, &old, 0, 20), KAFKA_ERROR_NONE);
    beat_all(world, &new, 1);
    assert_int_equal(new.owned, 0);
    assert_int_equal(heartbeat(world, &old), KAFKA_ERROR_REBALANCE_IN_PROGRESS);
    check_replay(world);
    begin_join(world, &old);
    assert_int_equal(end_join(&old), KAFKA_ERROR_NONE);
    begin_sync(world, &old, NULL, 0);
    assert_true(slice_equal(old.sync->call.sync.assignment,
                            SLICE_LITERAL("\0\0\0\0\0\1\0\1t\0\0\0\1\0\0\0\0\xff\xff\xff\xff")));
    assert_int_equal(end_sync(&old), KAFKA_ERROR_NONE);
    beat_once(world, &new);
    assert_int_equal(new.owned, 0x2);
    assert_listed(world, "consumer Stable");
    new.epoch = -1;
    assert_int_equal(beat_once(world, &new), KAFKA_ERROR_NONE);
    assert_listed(world, "classic PreparingRebalance");
    restart(world);
    assert_listed(world, "classic Stable");
    assert_int_equal(heartbeat(world, &old), KAFKA_ERROR_NONE);
    assert_int_equal(committed(world, "g", 0), 20);
}

static void a_classic_group_with_a_custom_assignor_stays_as_it_is(void **state)
{
    struct world *world = *state;
    struct consumer old = consumer("g");
    consumer_settle_classic(world, &old, SLICE_LITERAL(BOTH_PARTITIONS "\0\0\0\1x"));
    assert_int_equal(beat_once(world, &(struct client){.id = "n", .topics = "0"}), KAFKA_ERROR_GROUP_ID_NOT_FOUND);
    assert_listed(world, "classic Stable");
}

static void a_group_keeps_its_type_if_the_change_would_not_fit_into_a_batch(void **state)
{
    struct world *world = *state;
    struct consumer old = consumer("g");
    struct client new = {.id = "n", .topics = "0"};
    consumer_settle_classic(world, &old, SLICE_LITERAL(BOTH_PARTITIONS "\xff\xff\xff\xff"));
    world->machine.settings.max_batch_bytes = 300;
    assert_int_equal(beat_once(world, &new), KAFKA_ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(heartbeat(world, &old), KAFKA_ERROR_NONE);
    world->machine.settings.max_batch_bytes = 5000;
    assert_int_equal(beat_once(world, &new), KAFKA_ERROR_NONE);
    world->machine.settings.max_batch_bytes = 300;
    new.epoch = -1;
    assert_int_equal(beat_once(world, &new), KAFKA_ERROR_NONE);
    assert_listed(world, "consumer Assigning");
    check_replay(world);
}

/* ---- random members, lost responses, failed writes, restarts and failed allocations ------------------------------ */

enum { RANDOM_CLIENTS = 6 };

struct random_run {
    struct world *world;
    struct client clients[RANDOM_CLIENTS];
    struct beat beats[RANDOM_CLIENTS];
    uint64_t state;
};

static uint32_t random_below(struct random_run *run, uint32_t bound)
{
    return (uint32_t)(hash_u64(++run->state, 1) % bound);
}

static void random_receive(struct random_run *run, int who)
{
    struct client *client = &run->clients[who], lost = *client;
    int16_t error = beat_receive(random_below(run, 10) == 0 ? &lost : client, &run->beats[who]);
    if (client->epoch < 0 || error == KAFKA_ERROR_FENCED_MEMBER_EPOCH || error == KAFKA_ERROR_UNKNOWN_MEMBER_ID)
        client->owned = client->epoch = 0;
    for (int other = 0; other < RANDOM_CLIENTS; other++)
        assert_true(other == who || (client->owned & run->clients[other].owned) == 0);
}

static void random_step(struct random_run *run)
{
    static const char *const subscriptions[] = {"0", "01", "012", "123", "3", ""};
    struct world *world = run->world;
    int who = (int)random_below(run, RANDOM_CLIENTS);
    struct client *client = &run->clients[who];
    uint32_t choice = random_below(run, 100);
    if (run->beats[who].asked != NULL && run->beats[who].asked->done) {
        random_receive(run, who);
    } else if (choice < 4 && client->epoch > 0 && run->beats[who].asked == NULL) {
        client->epoch = -1;
        client->owned = 0;
    } else if (choice < 9) {
        client->topics = subscriptions[random_below(run, COUNT_OF(subscriptions))];
        client->regex = random_below(run, 4) == 0 ? "t[23]" : "";
    } else if (choice < 10) {
        topic_set(world, (int)random_below(run, TOPIC_COUNT), (int32_t)random_below(run, TOPIC_BITS) + 1);
    } else if (choice < 30) {
        world->refuse = choice < 13 ? KAFKA_ERROR_NOT_ENOUGH_REPLICAS : KAFKA_ERROR_NONE;
        release(world);
        jobs_run(world);
        world->refuse = KAFKA_ERROR_NONE;
        world->hold = choice % 2 == 0;
    } else if (run->beats[who].asked == NULL) {
        test_mem_fail_at(world->mem, choice < 45 ? 1 + random_below(run, 30) : 0);
        beat_send(world, client, &run->beats[who]);
        test_mem_fail_at(world->mem, 0);
    }
    if (world->machine.broken || random_below(run, 200) == 0) {
        jobs_run(world);
        restart(world);
    }
    pass(world, random_below(run, 20)); /* too little for a timeout */
}

static void no_partition_has_two_owners_and_the_group_settles_after_any_faults(void **state)
{
    static const char *const ids[RANDOM_CLIENTS] = {"a", "b", "c", "d", "e", "f"};
    for (uint64_t seed = 1; seed <= 30; seed++) {
        struct random_run run = {.state = seed << 32};
        uint64_t owned = 0, existing = 0;
        world_up((void **)&run.world);
        config_set(run.world, CONFIG_RESOURCE_GROUP, "g", "consumer.assignment.interval.ms", "50");
        for (int i = 0; i < RANDOM_CLIENTS; i++)
            run.clients[i] = (struct client){.id = ids[i], .topics = "01", .assignor = seed % 3 == 0 ? "range" : NULL};
        for (int step = 0; step < 1000; step++)
            random_step(&run);
        release(run.world);
        for (int i = 0; i < RANDOM_CLIENTS; i++) {
            if (run.beats[i].asked != NULL)
                random_receive(&run, i);
            run.clients[i] = (struct client){.id = ids[i], .topics = "0123", .regex = ""};
        }
        beat_all(run.world, run.clients, RANDOM_CLIENTS);
        for (int i = 0; i < RANDOM_CLIENTS; i++)
            owned += run.clients[i].owned;
        for (int t = 0; t < TOPIC_COUNT; t++) {
            const struct image_topic *topic = image_topic_by_id(run.world->catalog.image, topic_id_of(t));
            existing |= topic == NULL ? 0 : ((1ULL << topic->partition_count) - 1) << (t * TOPIC_BITS);
        }
        assert_true(owned == existing);
        assert_listed(run.world, "consumer Stable");
        check_replay(run.world);
        world_down((void **)&run.world);
    }
}

/* A classic member joins, syncs, stays or leaves, whatever the type of the group is by now. */
static void random_classic_step(struct random_run *run, struct consumer *who)
{
    struct world *world = run->world;
    if (who->join != NULL && who->join->done) {
        if (who->join->call.error == KAFKA_ERROR_MEMBER_ID_REQUIRED)
            take_member_id(who, who->join);
        int16_t error = end_join(who);
        if (error == KAFKA_ERROR_NONE)
            begin_sync(world, who, NULL, 0);
        else if (error == KAFKA_ERROR_UNKNOWN_MEMBER_ID || error == KAFKA_ERROR_FENCED_INSTANCE_ID)
            who->member_id[0] = '\0';
    } else if (who->sync != NULL && who->sync->done) {
        end_sync(who);
    } else if (who->join == NULL && who->sync == NULL && !world->hold && random_below(run, 3) == 0) {
        leave(world, who);
        who->member_id[0] = '\0';
    } else if (who->join == NULL && who->sync == NULL) {
        who->join = send_join(world, who);
    }
}

static void random_mixed_step(struct random_run *run, struct consumer *classic)
{
    struct world *world = run->world;
    int who = (int)random_below(run, 2);
    uint32_t choice = random_below(run, 100);
    test_mem_fail_at(world->mem, choice % 10 == 0 && world->hold ? 1 + random_below(run, 60) : 0);
    if (choice < 45) {
        random_classic_step(run, &classic[who]);
    } else if (choice < 75 && run->beats[who].asked == NULL) {
        run->clients[who].epoch = run->clients[who].epoch > 0 ? -1 - (int32_t)random_below(run, 2) * who : 0;
        beat_send(world, &run->clients[who], &run->beats[who]);
    } else if (choice < 75 && run->beats[who].asked->done) {
        beat_receive(&run->clients[who], &run->beats[who]);
    } else if (choice >= 75) {
        test_mem_fail_at(world->mem, 0);
        world->refuse = choice < 78 ? KAFKA_ERROR_NOT_ENOUGH_REPLICAS : KAFKA_ERROR_NONE;
        release(world);
        world->refuse = KAFKA_ERROR_NONE;
        world->hold = choice % 2 == 0;
    }
    test_mem_fail_at(world->mem, 0);
    if (world->machine.broken)
        restart(world);
    pass(world, random_below(run, 50) == 0 ? 700000 : random_below(run, 2000));
}

static void a_group_that_keeps_changing_its_type_answers_every_request_and_stays_loadable(void **state)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct random_run run = {
            .clients = {{.id = "a", .topics = "0"}, {.id = "b", .topics = "0", .instance_id = "x"}},
            .state = seed << 32};
        struct consumer classic[] = {consumer("g"), consumer("g")};
        classic[1].instance_id = "x";
        world_up((void **)&run.world);
        topic_set(run.world, 0, 3);
        topic_grow(run.world, SLICE_LITERAL("t"), topic_id_of(1), 3);
        for (int step = 0; step < 600; step++)
            random_mixed_step(&run, classic);
        release(run.world);
        restart(run.world);
        for (int i = 0; i < 2; i++) {
            struct asked *waiting[] = {classic[i].join, classic[i].sync, run.beats[i].asked};
            for (size_t k = 0; k < COUNT_OF(waiting); k++)
                if (waiting[k] != NULL)
                    forget(waiting[k]);
        }
        pass(run.world, 2000000);
        assert_int_equal(run.world->machine.groups.count, 0);
        check_replay(run.world);
        world_down((void **)&run.world);
    }
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, world_up, world_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_partition_moves_only_after_its_owner_has_given_it_up),
        CASE(the_assignors_give_kafkas_results),
        CASE(the_metadata_hash_is_kafkas),
        CASE(a_member_that_is_silent_or_does_not_revoke_is_removed),
        CASE(an_old_epoch_commits_only_partitions_that_the_member_had_then),
        CASE(a_static_member_gets_its_partitions_back_without_a_rebalance),
        CASE(a_static_member_returns_to_a_full_group),
        CASE(another_preferred_assignor_starts_a_rebalance),
        CASE(the_first_member_of_an_emptied_group_gets_its_partitions_at_once),
        CASE(a_regular_expression_follows_the_topics),
        CASE(a_member_whose_new_expression_matches_nothing_leaves_its_partitions_to_others),
        CASE(a_large_assignment_is_computed_by_a_job_while_members_come_and_go),
        CASE(a_member_whose_new_expression_is_too_slow_leaves_its_partitions_to_others),
        CASE(a_large_assignment_is_computed_by_a_job_while_members_come_and_go),
        CASE(jobs_start_again_after_a_failed_deletion),
        CASE(changes_that_come_during_a_write_share_the_next_one_and_a_failed_write_is_undone),
        CASE(a_group_follows_its_configuration_and_the_memory_budget),
        CASE(a_classic_group_is_upgraded_and_downgraded_while_it_has_members),
        CASE(a_classic_group_with_a_custom_assignor_stays_as_it_is),
        CASE(a_group_keeps_its_type_if_the_change_would_not_fit_into_a_batch),
        cmocka_unit_test(a_group_that_keeps_changing_its_type_answers_every_request_and_stays_loadable),
        cmocka_unit_test(no_partition_has_two_owners_and_the_group_settles_after_any_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
