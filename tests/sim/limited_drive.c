#include "tests/sim/limited_drive.h"

#include "core/journal/internal.h"
#include "core/partition/context.h"
#include "io/base/duration.h"
#include "io/base/hash.h"
#include "net/broker/shard.h"

enum { PERIOD_MS = 1500, BLOCKS_PER_SECOND = 200, WRITES_IN_FLIGHT = 8 };

static bool is_in_all_seeds;

void limited_drive_use_in_all_seeds(void)
{
    is_in_all_seeds = true;
}

bool limited_drive_is_in_all_seeds(void)
{
    return is_in_all_seeds;
}

bool limited_drive_is_used(uint64_t seed)
{
    return is_in_all_seeds || seed % 9 < 2;
}

/* It takes nothing from the seed's own generator. */
static uint64_t limited_drive_number(const struct host *host, uint64_t seed, uint64_t what)
{
    struct io_address address;
    sim_node_address(host->node, 0, &address);
    return hash_u64(hash_bytes(address.bytes, 4, seed), what);
}

void limited_drive_draw(struct host *host, uint64_t seed)
{
    struct sim_disk_faults *faults = sim_disk_faults(sim_node_disk(host->node));
    if (!limited_drive_is_used(seed))
        return;
    faults->bytes_per_second = INT64_C(500000) << limited_drive_number(host, seed, UINT64_MAX) % 5;
    faults->operations_per_second = INT64_C(200) << limited_drive_number(host, seed, UINT64_MAX - 1) % 5;
}

bool limited_drive_tick(struct host *host, uint64_t seed, int tick_ms)
{
    int64_t now_ns = sim_now_ns(host->sim);
    bool is_bypassed = false;
    if (!limited_drive_is_used(seed) || !sim_node_is_on(host->node) || host->state != HOST_READY ||
        host->broker->data_shards == 0 || host->broker->shards[0].data == NULL)
        return false;
    bool is_loaded = limited_drive_number(host, seed, (uint64_t)(now_ns / NS_PER_MS / PERIOD_MS)) % 4 > 0;
    struct journal **journals = shard_data_context(host->broker->shards[0].data)->journals;
    for (int dir = 0; dir < LOG_DIRS_MAX; dir++) {
        struct journal_ring *ring = journals[dir] == NULL ? NULL : journals[dir]->ring;
        if (ring == NULL || ring->state != JOURNAL_READY)
            continue;
        ring->flush_slots = 1;
        journal_saturation_add_block(&ring->saturation, 0, 1, 0); /* a write without a queue */
        if (is_loaded)
            journal_saturation_add_block(
                &ring->saturation, (int64_t)ring->block_bytes * BLOCKS_PER_SECOND * tick_ms / 1000,
                NS_PER_MS * tick_ms * WRITES_IN_FLIGHT, ring->is_drive_bound ? 0 : NS_PER_SECOND);
        ring_update_saturation(ring, now_ns);
        is_bypassed |= ring->is_drive_bound;
    }
    return is_bypassed;
}
