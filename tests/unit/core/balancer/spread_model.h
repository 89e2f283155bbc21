/* A model of a cluster for the planner's tests. Topics are placed by the controller's own code. Every plan is checked
 * for safety, and every executed move for reversing an earlier one. */
#ifndef RINGMAIN_TESTS_UNIT_CORE_BALANCER_SPREAD_MODEL_H
#define RINGMAIN_TESTS_UNIT_CORE_BALANCER_SPREAD_MODEL_H

#include "core/balancer/spread.h"
#include "core/controller/internal.h"
#include "io/base/prng.h"
#include "tests/support/test.h"

#include <math.h>
#include <stdio.h>
#include <time.h>

#define MB ((int64_t)1 << 20)
#define GB ((int64_t)1 << 30)

enum { MOST_BROKERS = 32, MOST_DIRS = 96, MOST_PARTITIONS = 34000, MOST_REPLICAS = 3 };

struct placed {
    int32_t brokers[MOST_REPLICAS], dirs[MOST_REPLICAS];
};

struct history {
    int32_t leaving[2 * MOST_REPLICAS];
    uint32_t left, led;     /* a bit for each broker that it has left, or stopped being led by, since the last rest */
    int64_t bytes, traffic; /* without noise */
};

static struct model {
    struct spread spread;
    struct spread_limits limits;
    struct spread_plan plan;
    struct arena arena;
    struct prng random;
    struct spread_broker brokers[MOST_BROKERS];
    struct spread_dir dirs[MOST_DIRS];
    int64_t other_bytes[MOST_DIRS];
    int32_t device[MOST_DIRS]; /* the first directory on the same file system */
    int32_t topic_count, moves, reversals;
    int64_t copied;
    double seconds; /* CPU time of the last plan */
} model;

static struct spread_partition partitions[MOST_PARTITIONS];
static struct placed actual[MOST_PARTITIONS], planned[MOST_PARTITIONS];
static struct history history[MOST_PARTITIONS];

static inline int32_t between(int32_t low, int32_t high)
{
    return (int32_t)prng_between(&model.random, low, high);
}

/* Gives the newest broker another directory. */
static inline int32_t add_dir(int64_t total_bytes)
{
    int32_t dir = model.spread.dir_count++;
    model.dirs[dir] = (struct spread_dir){.broker = model.spread.broker_count - 1, .total_bytes = total_bytes};
    return model.device[dir] = dir;
}

static inline int32_t add_broker(int32_t rack, int64_t total_bytes)
{
    int32_t broker = model.spread.broker_count++;
    model.brokers[broker] = (struct spread_broker){.id = broker, .rack = rack, .is_usable = true};
    add_dir(total_bytes);
    return broker;
}

static inline void start(int seed, int32_t brokers, int32_t racks, int64_t total_bytes)
{
    struct mem *mem = model.arena.mem == NULL ? test_mem() : model.arena.mem;
    if (model.arena.mem != NULL)
        arena_fini(&model.arena);
    model = (struct model){
        .spread = {.brokers = model.brokers, .partitions = partitions, .dirs = model.dirs},
        .limits = {.disk_percent = 80, .tolerance_percent = 10, .least_bytes = 64 * MB, .least_traffic = MB}};
    arena_init(&model.arena, mem, SIZE_MAX);
    prng_seed(&model.random, (uint64_t)seed);
    for (int32_t i = 0; i < brokers; i++)
        add_broker(i % racks, total_bytes);
}

static inline struct placement place_topic(int32_t count, int32_t factor)
{
    static struct image_broker brokers[MOST_BROKERS];
    static char racks[MOST_BROKERS][2];
    static int64_t replica_counts[MOST_BROKERS];
    static struct placement_room room = {.replica_counts = replica_counts};
    struct image image = {.brokers = brokers, .broker_count = model.spread.broker_count, .node_id = -1};
    for (int32_t i = 0; i < image.broker_count; i++) {
        racks[i][0] = (char)('A' + model.brokers[i].rack);
        brokers[i] = (struct image_broker){.id = i, .rack = racks[i]};
        replica_counts[i] = INT64_MAX;
    }
    struct controller controller = {.image = &image, .arena = &model.arena};
    struct placement placement = {.room = &room, .partition_count = count, .replica_count = factor};
    arena_reset(&model.arena);
    assert_int_equal(controller_place(&controller, (struct uuid){0}, between(0, INT32_MAX), &placement).code, 0);
    return placement;
}

/* Replicas go to the first directory of their broker. */
static inline void add_topic(int32_t count, int32_t factor, int64_t bytes, int64_t traffic)
{
    struct placement placement = place_topic(count, factor);
    for (int32_t n = 0; n < count; n++) {
        int32_t i = model.spread.partition_count++;
        history[i] = (struct history){.bytes = bytes, .traffic = traffic};
        partitions[i] = (struct spread_partition){.topic = model.topic_count,
                                                  .bytes = bytes,
                                                  .traffic = traffic,
                                                  .wanted = planned[i].brokers,
                                                  .dirs = planned[i].dirs,
                                                  .count = factor,
                                                  .leaving = history[i].leaving};
        for (int32_t k = 0; k < factor; k++) {
            actual[i].brokers[k] = actual[i].dirs[k] = placement.replicas[n][k];
            while (model.dirs[actual[i].dirs[k]].broker != actual[i].brokers[k])
                actual[i].dirs[k]++;
        }
    }
    model.topic_count++;
}

static inline void lose(int32_t broker)
{
    model.brokers[broker].is_usable = false;
    model.brokers[broker].is_lost = true;
}

static inline int32_t place_in(const struct placed *placed, int32_t index, int32_t broker)
{
    for (int32_t k = 0; k < partitions[index].count; k++)
        if (placed->brokers[k] == broker)
            return k;
    return -1;
}

static inline int racks_in(const struct placed *placed, int32_t index)
{
    uint32_t racks = 0;
    for (int32_t k = 0; k < partitions[index].count; k++)
        racks |= 1u << model.brokers[placed->brokers[k]].rack;
    return __builtin_popcount(racks);
}

/* Fills in what DescribeLogDirs would say while running moves have copied nothing, and returns the bytes on each file
 * system when they have copied everything. */
static inline void measure(int64_t *peak)
{
    int64_t used[MOST_DIRS];
    for (int32_t d = 0; d < model.spread.dir_count; d++) {
        model.dirs[d].log_bytes = 0;
        peak[d] = used[d] = model.other_bytes[d];
    }
    for (int32_t i = 0; i < model.spread.partition_count; i++) {
        struct spread_partition *partition = &partitions[i];
        planned[i] = actual[i];
        for (int32_t k = 0; k < partition->count + partition->leaving_count; k++) {
            int32_t dir = k < partition->count ? actual[i].dirs[k] : partition->leaving[k - partition->count];
            if (dir < 0)
                continue;
            int64_t bytes = partition->is_moving && k < partition->count ? 0 : partition->bytes;
            model.dirs[dir].log_bytes += bytes;
            used[model.device[dir]] += bytes;
            peak[model.device[dir]] += partition->bytes;
        }
    }
    for (int32_t d = 0; d < model.spread.dir_count; d++)
        model.dirs[d].usable_bytes = model.dirs[d].total_bytes - used[model.device[d]];
}

static inline void check_arrival(int32_t index, int32_t broker, int32_t dir, int64_t *peak)
{
    assert_true(model.brokers[broker].is_usable && model.dirs[dir].broker == broker && !model.dirs[dir].is_cordoned);
    peak[model.device[dir]] += partitions[index].bytes;
    if (model.dirs[dir].total_bytes > 0)
        assert_true(peak[model.device[dir]] <= model.dirs[dir].total_bytes * model.limits.disk_percent / 100);
}

static inline void check_move(const struct spread_move *move, int64_t *peak)
{
    int32_t i = move->partition, arrivals = 0;
    assert_false(partitions[i].is_pinned || partitions[i].is_moving || partitions[i].is_unmeasured);
    assert_true(!partitions[i].is_excluded || move->reason <= SPREAD_FAILED_DIR);
    if (move->kind == SPREAD_MOVE_DIR) {
        assert_int_not_equal(model.device[move->from_dir], model.device[move->to_dir]);
        check_arrival(i, move->to, move->to_dir, peak);
        return;
    }
    for (int32_t k = 0; k < partitions[i].count; k++) {
        assert_int_equal(place_in(&planned[i], i, planned[i].brokers[k]), k);
        if (place_in(&actual[i], i, planned[i].brokers[k]) < 0) {
            check_arrival(i, planned[i].brokers[k], planned[i].dirs[k], peak);
            arrivals++;
        }
    }
    assert_int_equal(move->bytes, arrivals * partitions[i].bytes);
    assert_int_equal(move->kind, arrivals > 0 ? SPREAD_MOVE_REPLICAS : SPREAD_MOVE_LEADER);
    assert_true(planned[i].brokers[0] == actual[i].brokers[0] || model.brokers[planned[i].brokers[0]].is_usable);
    if (arrivals > 0 && move->reason > SPREAD_FAILED_DIR) {
        struct placed one_replaced = actual[i];
        one_replaced.brokers[place_in(&actual[i], i, move->from)] = move->to;
        assert_true(racks_in(&planned[i], i) >= racks_in(&actual[i], i));
        assert_true(racks_in(&one_replaced, i) >= racks_in(&actual[i], i));
    }
}

/* Returns the number of moves. */
static inline int32_t plan(void)
{
    int64_t peak[MOST_DIRS];
    measure(peak);
    arena_reset(&model.arena);
    clock_t began = clock();
    assert_true(spread_plan(&model.spread, &model.limits, &model.arena, &model.plan));
    model.seconds = (double)(clock() - began) / CLOCKS_PER_SEC;
    model.limits.unfinished = model.plan.unfinished;
    for (int32_t m = 0; m < model.plan.move_count; m++) {
        check_move(&model.plan.moves[m], peak);
        assert_true(m == 0 || model.plan.moves[m - 1].reason <= model.plan.moves[m].reason);
    }
    return model.plan.move_count;
}

static inline void begin_move(const struct spread_move *move)
{
    int32_t i = move->partition;
    struct placed before = actual[i];
    model.moves++;
    model.copied += move->bytes;
    partitions[i].is_moving = true;
    partitions[i].has_moved |= move->kind != SPREAD_MOVE_LEADER;
    partitions[i].has_new_leader |= move->kind == SPREAD_MOVE_LEADER;
    if (move->kind == SPREAD_MOVE_DIR) {
        history[i].leaving[partitions[i].leaving_count++] = move->from_dir;
        actual[i].dirs[place_in(&before, i, move->to)] = move->to_dir;
        return;
    }
    actual[i] = planned[i];
    model.reversals += move->kind == SPREAD_MOVE_LEADER && (history[i].led >> move->to & 1) != 0;
    history[i].led |= move->kind == SPREAD_MOVE_LEADER ? 1u << move->from : 0;
    for (int32_t k = 0; k < partitions[i].count; k++) {
        int32_t place = place_in(&actual[i], i, before.brokers[k]);
        model.reversals +=
            place_in(&before, i, actual[i].brokers[k]) < 0 && (history[i].left >> actual[i].brokers[k] & 1) != 0;
        if (place >= 0) {
            actual[i].dirs[place] = before.dirs[k];
        } else {
            history[i].leaving[partitions[i].leaving_count++] = before.dirs[k];
            history[i].left |= before.dirs[k] == SPREAD_DIR_FAILED ? 0 : 1u << before.brokers[k];
        }
    }
}

static inline void begin_moves(int32_t count)
{
    for (int32_t m = 0; m < count && m < model.plan.move_count; m++)
        begin_move(&model.plan.moves[m]);
}

static inline void end_moves(int32_t percent)
{
    for (int32_t i = 0; i < model.spread.partition_count; i++)
        if (partitions[i].is_moving && between(1, 100) <= percent) {
            partitions[i].is_moving = false;
            partitions[i].leaving_count = 0;
        }
}

/* As after an empty plan, or on a new controller. */
static inline void forget_moves(void)
{
    model.limits.unfinished = 0;
    for (int32_t i = 0; i < model.spread.partition_count; i++)
        partitions[i].has_moved = partitions[i].has_new_leader = false;
}

/* Executes one whole plan, and returns the number of its moves. */
static inline int32_t execute(void)
{
    begin_moves(plan());
    end_moves(100);
    if (model.plan.move_count == 0)
        forget_moves();
    return model.plan.move_count;
}

/* Executes a random prefix of each plan, and plans again while half of the moves are running, until nothing is left. */
static inline void execute_in_parts(void)
{
    for (int round = 0; plan() > 0 || (end_moves(100), plan() > 0); round++) {
        assert_true(round < 200);
        begin_moves(between(1, model.plan.move_count / 2 + 5));
        end_moves(50);
    }
    forget_moves();
}

/* Executes plans until one is empty, and starts the counts again. */
static inline void settle(void)
{
    for (int round = 0; execute() > 0; round++)
        assert_true(round < 10);
    model.copied = model.moves = model.reversals = 0;
    for (int32_t i = 0; i < model.spread.partition_count; i++)
        history[i].left = history[i].led = 0;
}

enum quantity { BYTES, REPLICAS, LEADERS, TRAFFIC };

/* `topic`: -1 for all. */
static inline double held(enum quantity quantity, int32_t broker, int32_t topic)
{
    double sum = 0;
    for (int32_t i = 0; i < model.spread.partition_count; i++) {
        int32_t place = topic < 0 || partitions[i].topic == topic ? place_in(&actual[i], i, broker) : -1;
        if (place == 0 || (place > 0 && quantity <= REPLICAS))
            sum += (double)(quantity == BYTES ? partitions[i].bytes : quantity == TRAFFIC ? partitions[i].traffic : 1);
    }
    return sum;
}

/* Over the usable brokers. */
struct range {
    double low, mean, high, percent; /* the last is the largest distance from the mean */
};

static inline struct range range_of(enum quantity quantity, int32_t topic)
{
    double low = INFINITY, high = 0, sum = 0, count = 0;
    for (int32_t broker = 0; broker < model.spread.broker_count; broker++)
        if (model.brokers[broker].is_usable) {
            double value = held(quantity, broker, topic);
            low = fmin(low, value);
            high = fmax(high, value);
            sum += value;
            count++;
        }
    return (struct range){low, sum / count, high, 100 * fmax(high * count / sum - 1, 1 - low * count / sum)};
}

#endif
