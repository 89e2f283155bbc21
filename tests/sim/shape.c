#include "tests/sim/shape.h"

#include "core/partition/context.h"
#include "io/real/host/dirty_room.h"
#include "net/broker/shard.h"

#include <stdio.h>

enum { SHARDS_MIN = 5, SHARDS_MAX = SIM_SHARDS_MAX - 1, QUARTER_PPM = 250000, HALF_PPM = 500000 };

static int shape_draw_shards(struct prng *prng)
{
    static const int common[] = {52, 104, SHARDS_MAX}; /* the defaults for 64, 128 and 160 CPUs */
    if (prng_chance(prng, HALF_PPM))
        return common[prng_below(prng, COUNT_OF(common))];
    return (int)prng_between(prng, SHARDS_MIN, SHARDS_MAX);
}

/* Linux's default ratios, or the low vm.dirty_bytes that some operators set. */
static int64_t shape_draw_dirty_bytes(struct prng *prng, int64_t machine_bytes)
{
    struct dirty_terms terms = {.memory = machine_bytes, .limit_ratio = 20, .background_ratio = 10};
    if (prng_chance(prng, QUARTER_PPM)) {
        terms.limit_bytes = (int64_t)16 << 20 << prng_below(prng, 6);
        terms.background_bytes = terms.limit_bytes / 2;
    }
    return dirty_room_of(&terms);
}

struct shape shape_draw(uint64_t seed, int every)
{
    struct shape shape = {.is_large = seed % (uint64_t)every == 0};
    struct prng *prng = &shape._prng;
    if (!shape.is_large)
        return shape;
    prng_seed(prng, ~seed);
    shape.shards = shape_draw_shards(prng);
    shape.dirs = prng_chance(prng, HALF_PPM) ? SHAPE_DIRS_MAX : (int)prng_between(prng, 2, SHAPE_DIRS_MAX);
    int64_t cpus = shape.shards * 5 / 4, machine_bytes = cpus << 30 << prng_below(prng, 4); /* 1 to 8 GiB for each */
    shape.memory_bytes = (size_t)machine_bytes / 4;
    shape.kernel_dirty_bytes = shape_draw_dirty_bytes(prng, machine_bytes);
    return shape;
}

int shape_next_shards(struct shape *shape)
{
    struct prng *prng = &shape->_prng;
    ASSERT(shape->is_large);
    if (!prng_chance(prng, QUARTER_PPM))
        return shape->shards;
    return prng_chance(prng, HALF_PPM) ? shape_draw_shards(prng) : (int)prng_between(prng, 1, SHARDS_MIN - 1);
}

struct slice shape_dir_path(int dir)
{
    static const char *const paths[SHAPE_DIRS_MAX] = {"/data0", "/data1", "/data2", "/data3", "/data4",  "/data5",
                                                      "/data6", "/data7", "/data8", "/data9", "/data10", "/data11"};
    ASSERT(dir >= 0 && dir < SHAPE_DIRS_MAX);
    return slice_from_string(paths[dir]);
}

void shape_log_dirs_setting(int dirs, char setting[SHAPE_SETTING_BYTES])
{
    int length = snprintf(setting, SHAPE_SETTING_BYTES, "log.dirs=/data0");
    for (int dir = 1; dir < dirs; dir++)
        length += snprintf(setting + length, SHAPE_SETTING_BYTES - (size_t)length, ",/data%d", dir);
}

void shape_assume_heavy_load(struct broker *broker)
{
    for (int i = 0; i < broker->data_shards; i++) {
        struct write_queues *writes = &shard_data_context(broker->shards[i].data)->writes;
        writes->is_heavy = true;
        writes->window_ns = INT64_MAX;
    }
}
