/* Replicas that have to move, to be added or to be removed. Large partitions are placed first, so that the small ones
 * can fill the gaps. */
#include "core/balancer/planner.h"

static bool spread_is_lost(const struct spread *spread, const struct spread_partition *partition, int32_t place)
{
    return spread->brokers[partition->wanted[place]].is_lost || spread_dir_at(partition, place) == SPREAD_DIR_FAILED;
}

int32_t spread_rack_mates(const struct spread *spread, const struct spread_partition *partition, int32_t place,
                          int32_t broker)
{
    int32_t count = 0;
    for (int32_t i = 0; i < partition->count; i++)
        count += i != place && spread->brokers[partition->wanted[i]].rack == spread->brokers[broker].rack &&
                 !spread_is_lost(spread, partition, i);
    return count;
}

/* How much the replica adds to the imbalance of bytes and counts on this broker. */
static double spread_load_cost(const struct spread_planner *planner, int32_t index, int32_t broker)
{
    const struct spread_node *node = &planner->nodes[broker];
    return planner->entries[index].amount / planner->amount_unit * node->amount_level +
           node->count_level / planner->count_unit;
}

/* The criteria are a rack of its own, `is_avoided`, space, the topic's spread, and the load. A replica that is added
 * goes where its topic has the fewest, so that every broker can lead its share of the topic. */
struct spread_receiver spread_best_receiver(const struct spread_planner *planner, int32_t index, int32_t place,
                                            enum spread_reason reason)
{
    const struct spread *spread = planner->spread;
    const struct spread_partition *partition = &spread->partitions[index];
    const int32_t *counts = planner->entries[index].topic->counts;
    int32_t most_mates = INT32_MAX; /* the replication factor comes before racks */
    if (reason >= SPREAD_RACKS)
        most_mates = spread_rack_mates(spread, partition, place, partition->wanted[place]) - (reason == SPREAD_RACKS);
    struct spread_receiver best = {.broker = -1, .obstacle = SPREAD_NO_BROKER};
    int64_t best_rank = INT64_MAX;
    double best_cost = 0;
    for (int32_t i = 0; i < spread->broker_count; i++) {
        if (!spread->brokers[i].is_usable || spread_place_of(partition, i) >= 0)
            continue;
        /* `cluster add` fills only one broker, and no command fills one with harmful settings unless it has to. */
        if (planner->plan == NULL && reason == SPREAD_RACKS &&
            (spread->brokers[i].only_gives || spread->brokers[i].is_avoided))
            continue;
        int32_t mates = spread_rack_mates(spread, partition, place, i), dir;
        if (mates > most_mates)
            continue;
        best.obstacle = SPREAD_NO_SPACE;
        enum spread_fit fit = spread_best_dir(planner, index, i, &dir);
        if (fit > (reason == SPREAD_DISK_LIMIT ? SPREAD_FITS : SPREAD_FITS_BARELY))
            continue;
        int32_t topic_rank =
            place == partition->count && counts != NULL ? counts[i] : spread_topic_cost(planner, index, i, 1) > 0;
        int64_t rank =
            (int64_t)mates << 34 | (int64_t)spread->brokers[i].is_avoided << 33 | (int64_t)fit << 32 | topic_rank;
        double cost = spread_load_cost(planner, index, i);
        if (rank < best_rank || (rank == best_rank && cost < best_cost)) {
            best.broker = i;
            best.dir = dir;
            best_rank = rank;
            best_cost = cost;
        }
    }
    return best;
}

static void spread_replace(struct spread_planner *planner, int32_t index, int32_t place)
{
    const struct spread_partition *partition = &planner->spread->partitions[index];
    int32_t from = partition->wanted[place];
    enum spread_reason reason = planner->spread->brokers[from].is_lost ? SPREAD_LOST_BROKER : SPREAD_FAILED_DIR;
    struct spread_receiver to = spread_best_receiver(planner, index, place, reason);
    if (partition->is_pinned)
        spread_report(planner, reason, SPREAD_NO_LEADER, from, index);
    else if (to.broker < 0)
        spread_report(planner, reason, to.obstacle, from, index);
    else if (partition->is_unmeasured)
        spread_report(planner, reason, SPREAD_NO_SIZE, from, index);
    else
        spread_move(planner, index, from, to.broker, to.dir, reason);
}

/* Space may run out, so every partition gets its second replica before any gets its third. */
void spread_replace_lost(struct spread_planner *planner)
{
    const struct spread *spread = planner->spread;
    for (int32_t turn = 0, last_turn = 0; turn <= last_turn; turn++)
        for (int32_t i = 0; i < spread->partition_count; i++) {
            int32_t index = planner->by_size[i].partition, place = -1;
            const struct spread_partition *partition = &spread->partitions[index];
            for (int32_t k = partition->count - 1, needed = partition->count - turn; k >= 0; k--)
                if (spread_is_lost(spread, partition, k)) {
                    last_turn = MAX(partition->count - 1, last_turn);
                    place = --needed == 0 ? k : place;
                }
            if (place >= 0 && !partition->is_moving)
                spread_replace(planner, index, place);
        }
}

/* Moves a replica from the partition's fullest rack to one that has at least two fewer. True: it has. */
static bool spread_repair_rack(struct spread_planner *planner, int32_t index)
{
    const struct spread_partition *partition = &planner->spread->partitions[index];
    int32_t worst = 0, worst_mates = 0;
    double worst_cost = 0;
    for (int32_t k = 0; k < partition->count; k++) {
        int32_t mates = spread_rack_mates(planner->spread, partition, k, partition->wanted[k]);
        double cost = spread_load_cost(planner, index, partition->wanted[k]) -
                      spread_topic_cost(planner, index, partition->wanted[k], -1);
        if (mates > worst_mates || (mates == worst_mates && cost >= worst_cost)) {
            worst = k;
            worst_mates = mates;
            worst_cost = cost;
        }
    }
    if (worst_mates == 0)
        return false;
    struct spread_receiver to = spread_best_receiver(planner, index, worst, SPREAD_RACKS);
    if (to.broker >= 0)
        spread_move(planner, index, partition->wanted[worst], to.broker, to.dir, SPREAD_RACKS);
    else if (to.obstacle == SPREAD_NO_SPACE) /* having fewer racks than replicas is no fault */
        spread_report(planner, SPREAD_RACKS, to.obstacle, partition->wanted[worst], index);
    return to.broker >= 0;
}

/* Waits until all brokers have a rack. Otherwise the first that gets one would receive every partition. */
void spread_repair_racks(struct spread_planner *planner)
{
    const struct spread *spread = planner->spread;
    bool has_racks = false;
    for (int32_t i = 0; i < spread->broker_count; i++) {
        if (spread->brokers[i].lacks_rack && (spread->brokers[i].is_usable || planner->nodes[i].count > 0))
            return;
        has_racks |= spread->brokers[i].rack != spread->brokers[0].rack;
    }
    for (int32_t i = 0; has_racks && i < spread->partition_count; i++) {
        int32_t index = planner->by_size[i].partition;
        if (spread_is_fixed(&spread->partitions[index]) || spread->partitions[index].lagging != 0)
            continue;
        while (spread_repair_rack(planner, index)) {
        }
    }
}

/* How much a partition gains by losing the replica at `place`; the most important criterion has the highest bits. */
static int64_t spread_removal_rank(const struct spread *spread, const struct spread_partition *partition, int32_t place)
{
    const struct spread_broker *broker = &spread->brokers[partition->wanted[place]];
    int64_t is_lagging = spread_is_lagging(partition, place), is_unusable = !broker->is_usable;
    int64_t mates = spread_rack_mates(spread, partition, place, partition->wanted[place]);
    return is_lagging << 62 | is_unusable << 61 | (int64_t)(place > 0) << 60 | mates << 32 | broker->replicas;
}

static void spread_remove(struct spread *spread, struct spread_partition *partition, int32_t place)
{
    struct spread_broker *broker = &spread->brokers[partition->wanted[place]];
    broker->load -= partition->bytes;
    broker->replicas--;
    broker->first -= place == 0;
    partition->count--;
    for (int32_t i = place; i < partition->count; i++)
        partition->wanted[i] = partition->wanted[i + 1];
    spread->brokers[partition->wanted[0]].first += place == 0;
    uint64_t before = place < 64 ? ((uint64_t)1 << place) - 1 : UINT64_MAX;
    partition->lagging = (partition->lagging & before) | (partition->lagging >> 1 & ~before);
}

void spread_shrink(struct spread *spread)
{
    for (int32_t i = 0; i < spread->partition_count; i++) {
        struct spread_partition *partition = &spread->partitions[i];
        while (!partition->is_pinned && partition->factor > 0 && partition->count > partition->factor) {
            int32_t worst = 0;
            for (int32_t place = 1; place < partition->count; place++)
                if (spread_removal_rank(spread, partition, place) >= spread_removal_rank(spread, partition, worst))
                    worst = place;
            spread_remove(spread, partition, worst);
        }
    }
}
