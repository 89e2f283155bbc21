#include "net/cli/spread.h"

#include <stddef.h>

static int64_t weight_of(const struct spread_partition *partition)
{
    return partition->bytes + SPREAD_REPLICA_BYTES;
}

void spread_count(struct spread *spread)
{
    for (int32_t i = 0; i < spread->broker_count; i++)
        spread->brokers[i].load = spread->brokers[i].replicas = spread->brokers[i].first = 0;
    for (int32_t i = 0; i < spread->partition_count; i++)
        for (int32_t k = 0; k < spread->partitions[i].count; k++) {
            struct spread_broker *broker = &spread->brokers[spread->partitions[i].wanted[k]];
            broker->load += weight_of(&spread->partitions[i]);
            broker->replicas++;
            broker->first += k == 0;
        }
}

static bool has_replica(const struct spread_partition *partition, int32_t broker)
{
    for (int32_t i = 0; i < partition->count; i++)
        if (partition->wanted[i] == broker)
            return true;
    return false;
}

/* How many of the other replicas share the broker's rack. */
static int32_t neighbours(const struct spread *spread, const struct spread_partition *partition, int32_t place,
                          int32_t broker)
{
    int32_t count = 0;
    for (int32_t i = 0; i < partition->count; i++)
        count += i != place && spread->brokers[partition->wanted[i]].rack == spread->brokers[broker].rack;
    return count;
}

static void move(struct spread *spread, struct spread_partition *partition, int32_t place, int32_t to)
{
    struct spread_broker *from = &spread->brokers[partition->wanted[place]], *other = &spread->brokers[to];
    from->load -= weight_of(partition);
    other->load += weight_of(partition);
    from->replicas--;
    other->replicas++;
    from->first -= place == 0;
    other->first += place == 0;
    partition->wanted[place] = to;
}

/* The best new place of a replica: a rack of its own first, then the least load. -1: none. */
static int32_t best_place(const struct spread *spread, const struct spread_partition *partition, int32_t place)
{
    int32_t best = -1, best_neighbours = 0;
    for (int32_t i = 0; i < spread->broker_count; i++) {
        if (!spread->brokers[i].is_usable || has_replica(partition, i))
            continue;
        int32_t here = neighbours(spread, partition, place, i);
        if (best < 0 || here < best_neighbours ||
            (here == best_neighbours && spread->brokers[i].load < spread->brokers[best].load)) {
            best = i;
            best_neighbours = here;
        }
    }
    return best;
}

int32_t spread_drain(struct spread *spread)
{
    int32_t stuck = 0;
    for (int32_t i = 0; i < spread->partition_count; i++) {
        struct spread_partition *partition = &spread->partitions[i];
        bool is_stuck = false;
        for (int32_t k = 0; k < partition->count; k++) {
            if (spread->brokers[partition->wanted[k]].is_usable)
                continue;
            int32_t to = best_place(spread, partition, k);
            if (to >= 0)
                move(spread, partition, k, to);
            is_stuck = is_stuck || to < 0;
        }
        stuck += is_stuck;
    }
    return stuck;
}

/* ---- evenly ------------------------------------------------------------------------------------------------------ */

static int32_t place_of(const struct spread_partition *partition, int32_t broker)
{
    for (int32_t i = 0; i < partition->count; i++)
        if (partition->wanted[i] == broker)
            return i;
    return -1;
}

/* Of the partitions that may go from one broker to the other, the one that comes nearest to the middle. */
static struct spread_partition *best_to_move(const struct spread *spread, int32_t from, int32_t to, int32_t *place)
{
    int64_t gap = spread->brokers[from].load - spread->brokers[to].load, best_rest = gap;
    struct spread_partition *best = NULL;
    for (int32_t i = 0; i < spread->partition_count; i++) {
        struct spread_partition *partition = &spread->partitions[i];
        int64_t rest = gap - 2 * weight_of(partition);
        rest = rest < 0 ? -rest : rest;
        int32_t at = rest < best_rest ? place_of(partition, from) : -1;
        if (at < 0 || has_replica(partition, to) ||
            neighbours(spread, partition, at, to) > neighbours(spread, partition, at, from))
            continue;
        best = partition;
        best_rest = rest;
        *place = at;
    }
    return best;
}

/* From the fullest broker that can give to the emptiest that can take. */
static bool move_one(struct spread *spread, int64_t least_gap)
{
    int64_t widest = least_gap;
    struct spread_partition *found = NULL;
    int32_t found_place = 0, found_to = 0;
    for (int32_t from = 0; from < spread->broker_count; from++)
        for (int32_t to = 0; to < spread->broker_count; to++) {
            const struct spread_broker *full = &spread->brokers[from], *empty = &spread->brokers[to];
            int32_t place = 0;
            if (!full->is_usable || !empty->is_usable || empty->only_gives || full->load - empty->load <= widest)
                continue;
            struct spread_partition *partition = best_to_move(spread, from, to, &place);
            if (partition == NULL)
                continue;
            widest = full->load - empty->load;
            found = partition;
            found_place = place;
            found_to = to;
        }
    if (found != NULL)
        move(spread, found, found_place, found_to);
    return found != NULL;
}

/* The preferred leader of partitions of a broker that leads many becomes the replica that leads fewest. */
static bool even_leaders(struct spread *spread)
{
    bool has_changed = false;
    for (int32_t i = 0; i < spread->partition_count; i++) {
        struct spread_partition *partition = &spread->partitions[i];
        int32_t best = 0;
        for (int32_t k = 1; k < partition->count; k++)
            if (spread->brokers[partition->wanted[k]].first < spread->brokers[partition->wanted[best]].first)
                best = k;
        int32_t old = partition->count == 0 ? 0 : partition->wanted[0];
        if (best == 0 || spread->brokers[old].first - spread->brokers[partition->wanted[best]].first < 2)
            continue;
        spread->brokers[old].first--;
        spread->brokers[partition->wanted[best]].first++;
        partition->wanted[0] = partition->wanted[best];
        partition->wanted[best] = old;
        has_changed = true;
    }
    return has_changed;
}

void spread_even(struct spread *spread)
{
    enum { TOLERATED_PERCENT = 10 };
    int64_t total = 0, usable = 0, most = 0;
    for (int32_t i = 0; i < spread->broker_count; i++) {
        total += spread->brokers[i].is_usable ? spread->brokers[i].load : 0;
        usable += spread->brokers[i].is_usable;
    }
    for (int32_t i = 0; i < spread->partition_count; i++)
        most += spread->partitions[i].count;
    int64_t least_gap = usable == 0 ? 0 : total / usable * TOLERATED_PERCENT / 100;
    while (most-- > 0 && move_one(spread, least_gap)) {
    }
    while (even_leaders(spread)) { /* each change brings two numbers nearer to each other */
    }
}
