/* Goal: partitions leave a broker that is to go and spread over those that are there, racks are kept apart, and nothing
 * moves without a reason.
 * Method: small clusters drawn by hand, and random ones whose loads and racks are counted before and after. */
#include "core/balancer/spread.h"

#include "tests/support/test.h"

enum { BROKERS = 6, PARTITIONS = 200, FACTOR = 3 };

struct picture {
    struct spread spread;
    struct spread_broker brokers[BROKERS];
    struct spread_partition partitions[PARTITIONS];
    int32_t places[PARTITIONS][FACTOR], before[PARTITIONS][FACTOR];
};

static void draw(struct picture *p, int32_t brokers, int32_t partitions, int32_t factor, int32_t racks)
{
    *p = (struct picture){.spread = {p->brokers, brokers, p->partitions, partitions, NULL, 0}};
    for (int32_t i = 0; i < brokers; i++)
        p->brokers[i] = (struct spread_broker){.id = i + 1, .rack = i % racks, .is_usable = true};
    for (int32_t i = 0; i < partitions; i++) {
        p->partitions[i] = (struct spread_partition){.wanted = p->places[i], .count = factor};
        for (int32_t k = 0; k < factor; k++)
            p->places[i][k] = (i + k) % brokers;
    }
}

static void remember(struct picture *p)
{
    memcpy(p->before, p->places, sizeof p->before);
    spread_count(&p->spread);
}

static void run(struct picture *p, bool (*command)(struct spread *, struct arena *))
{
    struct arena arena;
    arena_init(&arena, test_mem(), SIZE_MAX);
    assert_true(command(&p->spread, &arena));
    arena_fini(&arena);
}

/* Returns how many replicas have to stay. */
static int32_t drain(struct picture *p, int32_t broker)
{
    struct arena arena;
    arena_init(&arena, test_mem(), SIZE_MAX);
    assert_true(spread_drain(&p->spread, broker, &arena));
    arena_fini(&arena);
    return p->brokers[broker].replicas;
}

static int32_t moved(const struct picture *p)
{
    int32_t count = 0;
    for (int32_t i = 0; i < p->spread.partition_count; i++)
        for (int32_t k = 0; k < p->partitions[i].count; k++) {
            bool was_there = false;
            for (int32_t m = 0; m < p->partitions[i].count; m++)
                was_there = was_there || p->before[i][m] == p->places[i][k];
            count += !was_there;
        }
    return count;
}

static int32_t racks_of(const struct picture *p, const int32_t *places, int32_t count)
{
    int32_t seen = 0;
    for (int32_t i = 0; i < count; i++)
        seen |= 1 << p->brokers[places[i]].rack;
    return __builtin_popcount((unsigned)seen);
}

static void check_all(const struct picture *p)
{
    for (int32_t i = 0; i < p->spread.partition_count; i++) {
        int32_t count = p->partitions[i].count;
        for (int32_t k = 0; k < count; k++)
            for (int32_t m = 0; m < k; m++)
                assert_int_not_equal(p->places[i][k], p->places[i][m]);
        assert_true(racks_of(p, p->places[i], count) >= racks_of(p, p->before[i], count));
    }
}

static void a_broker_is_emptied_and_nothing_else_moves(void **state)
{
    static struct picture p;
    draw(&p, 4, 40, 2, 4);
    p.brokers[1].is_usable = false;
    remember(&p);
    assert_int_equal(p.brokers[1].replicas, 20);
    assert_int_equal(drain(&p, 1), 0);
    assert_int_equal(p.brokers[1].replicas, 0);
    assert_int_equal(moved(&p), 20);
    for (int i = 0; i < 4; i++)
        assert_in_range(p.brokers[i].replicas, i == 1 ? 0 : 25, i == 1 ? 0 : 28);
    check_all(&p);
}

static void partitions_without_another_broker_are_counted(void **state)
{
    static struct picture p;
    draw(&p, 3, 10, 3, 3);
    p.brokers[2].is_usable = false;
    remember(&p);
    assert_int_equal(drain(&p, 2), 10);
    assert_int_equal(moved(&p), 0);
}

static void an_empty_broker_gets_its_share(void **state)
{
    static struct picture p;
    draw(&p, 3, 60, 2, 3);
    p.spread.broker_count = 4;
    p.brokers[3] = (struct spread_broker){.id = 4, .rack = 3, .is_usable = true};
    remember(&p);
    run(&p, spread_even);
    assert_in_range(p.brokers[3].replicas, 27, 30);
    assert_in_range(moved(&p), 27, 30);
    for (int i = 0; i < 4; i++)
        assert_in_range(p.brokers[i].first, 14, 16);
    check_all(&p);
    remember(&p);
    run(&p, spread_even);
    assert_int_equal(moved(&p), 0);
}

static void random_clusters_become_even_and_racks_stay_apart(void **state)
{
    static struct picture p;
    uint64_t seed = 7;
    for (int round = 0; round < 200; round++) {
        draw(&p, BROKERS, PARTITIONS, FACTOR, 3);
        int64_t largest = 0, total = 0;
        for (int32_t i = 0; i < PARTITIONS; i++) {
            seed = seed * 6364136223846793005u + 1442695040888963407u;
            p.partitions[i].bytes = (int64_t)((seed >> 33) % 1000) << 20;
            largest = p.partitions[i].bytes > largest ? p.partitions[i].bytes : largest;
            int32_t first = (int32_t)((seed >> 20) % 3); /* one of the first three brokers, the others by racks */
            for (int32_t k = 0; k < FACTOR; k++)
                p.places[i][k] = (first + k) % 3 + ((seed >> (40 + k)) % 4 == 0 ? 3 : 0);
            total += p.partitions[i].bytes * FACTOR;
        }
        remember(&p);
        run(&p, spread_even);
        int64_t least = INT64_MAX, most = 0;
        for (int i = 0; i < BROKERS; i++) {
            least = p.brokers[i].load < least ? p.brokers[i].load : least;
            most = p.brokers[i].load > most ? p.brokers[i].load : most;
        }
        assert_true(most - least <= total / BROKERS / 10 + largest);
        check_all(&p);
    }
}

static void only_the_added_broker_takes_replicas(void **state)
{
    static struct picture p;
    draw(&p, 4, 30, 1, 1);
    for (int32_t i = 0; i < 30; i++)
        p.places[i][0] = i % 2;
    for (int32_t i = 0; i < 3; i++)
        p.brokers[i].only_gives = true;
    remember(&p);
    run(&p, spread_even);
    assert_int_equal(p.brokers[2].replicas, 0);
    assert_int_equal(p.brokers[3].replicas, 10);
    assert_int_equal(moved(&p), 10);
}

static void fenced_brokers_get_neither_replicas_nor_leaderships(void **state)
{
    static struct picture p;
    draw(&p, 5, 40, 2, 5);
    for (int32_t i = 0; i < 40; i++) { /* all are led by broker 0 and followed by 1 or 2; 3 and 4 are empty */
        p.places[i][0] = 0;
        p.places[i][1] = 1 + i % 2;
    }
    p.brokers[1].is_usable = p.brokers[3].is_usable = false;
    remember(&p);
    run(&p, spread_even);
    assert_int_equal(p.brokers[1].replicas, 20);
    assert_int_equal(p.brokers[1].first, 0);
    assert_int_equal(p.brokers[3].replicas, 0);
    assert_in_range(p.brokers[4].replicas, 19, 21);
    p.brokers[0].is_usable = false;
    assert_int_equal(drain(&p, 0), 0);
    assert_int_equal(p.brokers[1].replicas, 20);
    assert_int_equal(p.brokers[3].replicas, 0);
}

static void assert_even(const struct picture *p, int32_t first, int32_t replicas, int64_t bytes)
{
    for (int32_t i = first; i < p->spread.broker_count; i++) {
        assert_in_range(p->brokers[i].replicas, replicas - 1, replicas + 1);
        assert_in_range(p->brokers[i].load, bytes * 85 / 100, bytes * 115 / 100);
    }
}

static void bytes_and_counts_become_even_together(void **state)
{
    static struct picture p;
    for (int64_t large = 200 << 10; large <= (int64_t)200 << 30; large <<= 10) {
        draw(&p, 3, 36, 1, 1); /* equal counts, and all of the data on the first broker */
        for (int32_t i = 0; i < 36; i += 3)
            p.partitions[i].bytes = large;
        remember(&p);
        run(&p, spread_even);
        assert_even(&p, 0, 12, 4 * large);
        assert_int_equal(moved(&p), 16);
        remember(&p);
        run(&p, spread_even);
        assert_int_equal(moved(&p), 0);
        p.brokers[0].is_usable = false;
        assert_int_equal(drain(&p, 0), 0);
        assert_even(&p, 1, 18, 6 * large);
    }
}

static void offline_partitions_stay_where_they_are(void **state)
{
    static struct picture p;
    draw(&p, 3, 9, 1, 1);
    p.partitions[0].is_pinned = true;
    p.brokers[0].is_usable = false;
    remember(&p);
    assert_int_equal(drain(&p, 0), 1);
    assert_int_equal(p.places[0][0], 0);
}

static void partitions_grow_to_their_factor_on_usable_brokers(void **state)
{
    static struct picture p;
    draw(&p, 3, 12, 1, 3);
    p.brokers[2].is_usable = false;
    for (int32_t i = 0; i < 12; i++) {
        p.places[i][0] = 0;
        p.partitions[i].factor = i < 6 ? 3 : 0;
    }
    remember(&p);
    run(&p, spread_grow);
    assert_int_equal(p.brokers[1].replicas, 6);
    assert_int_equal(p.brokers[2].replicas, 0);
    assert_int_equal(p.partitions[5].count, 2);
    assert_int_equal(p.partitions[6].count, 1);
}

static void shrinking_keeps_leaders_and_in_sync_replicas_and_stays_even(void **state)
{
    static struct picture p;
    draw(&p, 3, 12, 3, 3);
    for (int32_t i = 0; i < 12; i++) {
        for (int32_t k = 0; k < 3; k++)
            p.places[i][k] = (i + k) % 3;
        p.partitions[i].factor = i == 0 ? 1 : 2;
    }
    p.partitions[0].lagging = 1 | 4; /* only broker 1 is in sync */
    remember(&p);
    spread_shrink(&p.spread);
    assert_true(p.partitions[0].count == 1 && p.places[0][0] == 1);
    for (int32_t i = 1; i < 12; i++)
        assert_true(p.partitions[i].count == 2 && p.places[i][0] == i % 3);
    for (int32_t i = 0; i < 3; i++)
        assert_in_range(p.brokers[i].replicas, 7, 8);
}

static void assert_leaders_of_topic(const struct picture *p, int32_t topic, int32_t least, int32_t most)
{
    int32_t counts[BROKERS] = {0};
    for (int32_t i = 0; i < p->spread.partition_count; i++)
        counts[p->places[i][0]] += p->partitions[i].topic == topic;
    for (int32_t i = 0; i < p->spread.broker_count; i++)
        assert_in_range(counts[i], least, most);
}

/* As after a restore: an internal topic is spread already, and the first broker has all of three others. */
static void each_broker_leads_its_share_of_each_topic(void **state)
{
    static struct picture p;
    for (int32_t brokers = 3; brokers <= BROKERS; brokers += 3)
        for (int32_t factor = 1; factor <= FACTOR; factor++) {
            draw(&p, brokers, 96, FACTOR, 1);
            for (int32_t i = 60; i < 96; i++) {
                p.partitions[i] =
                    (struct spread_partition){.topic = i / 12, .wanted = p.places[i], .count = 1, .factor = factor};
                p.places[i][0] = 0;
            }
            remember(&p);
            run(&p, spread_grow);
            run(&p, spread_even);
            int32_t slack = brokers > FACTOR;
            for (int32_t topic = 5; topic < 8; topic++)
                assert_leaders_of_topic(&p, topic, 12 / brokers - slack, 12 / brokers + slack);
            remember(&p);
            run(&p, spread_even);
            assert_memory_equal(p.before, p.places, sizeof p.before);
        }
}

static void the_leaders_of_topics_with_one_partition_are_even(void **state)
{
    static struct picture p;
    draw(&p, 3, 12, 3, 1);
    for (int32_t i = 0; i < 12; i++) {
        p.partitions[i].topic = i;
        for (int32_t k = 0; k < 3; k++)
            p.places[i][k] = k;
    }
    remember(&p);
    run(&p, spread_even);
    for (int32_t i = 0; i < 3; i++)
        assert_int_equal(p.brokers[i].first, 4);
}

enum { MEGABYTE = 1000000 };

static void a_drain_leaves_what_does_not_fit(void **state)
{
    static struct picture p;
    struct spread_dir dirs[3];
    draw(&p, 3, 21, 1, 1);
    for (int32_t i = 0; i < 21; i++)
        p.partitions[i].bytes = 10 * MEGABYTE;
    for (int32_t i = 0; i < 3; i++)
        dirs[i] = (struct spread_dir){i, 85 * MEGABYTE, 15 * MEGABYTE, 70 * MEGABYTE, false};
    p.spread.dirs = dirs;
    p.spread.dir_count = 3;
    p.brokers[2].is_usable = false;
    assert_int_equal(drain(&p, 2), 5);
    assert_true(p.brokers[0].replicas == 8 && p.brokers[1].replicas == 8);
}

static void busy_partitions_get_different_leaders(void **state)
{
    static struct picture p;
    draw(&p, 2, 8, 2, 1);
    p.partitions[0].traffic = p.partitions[2].traffic = 10 * MEGABYTE;
    run(&p, spread_even);
    assert_int_not_equal(p.places[0][0], p.places[2][0]);
    assert_int_equal(p.brokers[0].first, 4);
}

static void a_drain_spreads_the_traffic_of_the_leaders_that_it_moves(void **state)
{
    static struct picture p;
    draw(&p, 3, 6, 2, 1);
    p.partitions[0].traffic = p.partitions[2].traffic = 10 * MEGABYTE;
    memcpy(p.places[2], (int32_t[]){2, 1}, 2 * sizeof(int32_t)); /* broker 0 would lead it too */
    p.brokers[2].is_usable = false;
    assert_int_equal(drain(&p, 2), 0);
    assert_true(p.places[0][0] == 0 && p.places[3][0] == 0); /* they do not move */
    assert_int_equal(p.places[2][0], 1);
}

/* Brokers 4 and 5 are empty, and in a third rack. */
static void draw_new_rack(struct picture *p)
{
    draw(p, 4, 24, 3, 2);
    p->spread.broker_count = 6;
    for (int32_t i = 4; i < 6; i++)
        p->brokers[i] = (struct spread_broker){.id = i + 1, .rack = 2, .is_usable = true};
    remember(p);
}

static void assert_in_three_racks(const struct picture *p)
{
    for (int32_t i = 0; i < p->spread.partition_count; i++)
        for (int32_t k = 0; k < 3; k++)
            assert_int_not_equal(p->brokers[p->places[i][k]].rack, p->brokers[p->places[i][(k + 1) % 3]].rack);
}

static void a_rebalance_moves_one_replica_of_each_partition_to_a_new_rack(void **state)
{
    static struct picture p;
    draw_new_rack(&p);
    run(&p, spread_even);
    assert_in_three_racks(&p);
    assert_int_equal(moved(&p), 24);
    for (int32_t i = 0; i < 6; i++)
        assert_int_equal(p.brokers[i].replicas, 12);
}

static void only_the_added_broker_of_a_new_rack_takes_replicas(void **state)
{
    static struct picture p;
    draw_new_rack(&p);
    for (int32_t added = 4; added < 6; added++) {
        for (int32_t i = 0; i < 6; i++)
            p.brokers[i].only_gives = i != added;
        run(&p, spread_even);
        assert_in_three_racks(&p);
        assert_int_equal(p.brokers[5].replicas, added == 4 ? 0 : 12);
    }
}

static void a_new_rack_with_harmful_settings_takes_no_replicas(void **state)
{
    static struct picture p;
    draw_new_rack(&p);
    p.brokers[4].is_avoided = p.brokers[5].is_avoided = true;
    run(&p, spread_even);
    assert_int_equal(p.brokers[4].replicas + p.brokers[5].replicas, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_broker_is_emptied_and_nothing_else_moves),
        cmocka_unit_test(partitions_without_another_broker_are_counted),
        cmocka_unit_test(an_empty_broker_gets_its_share),
        cmocka_unit_test(random_clusters_become_even_and_racks_stay_apart),
        cmocka_unit_test(only_the_added_broker_takes_replicas),
        cmocka_unit_test(fenced_brokers_get_neither_replicas_nor_leaderships),
        cmocka_unit_test(bytes_and_counts_become_even_together),
        cmocka_unit_test(offline_partitions_stay_where_they_are),
        cmocka_unit_test(partitions_grow_to_their_factor_on_usable_brokers),
        cmocka_unit_test(shrinking_keeps_leaders_and_in_sync_replicas_and_stays_even),
        cmocka_unit_test(each_broker_leads_its_share_of_each_topic),
        cmocka_unit_test(the_leaders_of_topics_with_one_partition_are_even),
        cmocka_unit_test(a_drain_leaves_what_does_not_fit),
        cmocka_unit_test(busy_partitions_get_different_leaders),
        cmocka_unit_test(a_drain_spreads_the_traffic_of_the_leaders_that_it_moves),
        cmocka_unit_test(a_rebalance_moves_one_replica_of_each_partition_to_a_new_rack),
        cmocka_unit_test(only_the_added_broker_of_a_new_rack_takes_replicas),
        cmocka_unit_test(a_new_rack_with_harmful_settings_takes_no_replicas),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
