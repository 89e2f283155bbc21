#include "core/partition/shard_choice.h"

#include "io/base/check.h"

#include <string.h>

enum { RANK_KEYS = 5 };

struct plan {
    const struct shard_choice *choice;
    struct shard_load added[LAYOUT_SHARDS_MAX];
    /* The shards near one drive form a group, named by its first shard. The others are in SHARD_CHOICE_NONE. */
    uint8_t groups[LAYOUT_SHARDS_MAX];
    struct shard_load wanted[SHARD_CHOICE_NONE + 1]; /* by group: the replicas on its drives, less those planned */
};

/* The keys are compared in order, and the lowest rank is chosen. */
struct rank {
    int32_t keys[RANK_KEYS];
};

static int choice_best(const struct plan *plan, struct rank (*rank_of)(const struct plan *plan, int shard))
{
    int best = 0;
    struct rank lowest = rank_of(plan, 0);
    for (int shard = 1; shard < plan->choice->shard_count; shard++) {
        struct rank rank = rank_of(plan, shard);
        int key = 0;
        while (key < RANK_KEYS - 1 && rank.keys[key] == lowest.keys[key])
            key++;
        if (rank.keys[key] < lowest.keys[key]) {
            best = shard;
            lowest = rank;
        }
    }
    return best;
}

static struct shard_load choice_load(const struct plan *plan, const struct shard_load *before, int shard)
{
    return (struct shard_load){before[shard].replica_count + plan->added[shard].replica_count,
                               before[shard].leader_count + plan->added[shard].leader_count};
}

static struct rank choice_rank_for_leader(const struct plan *plan, int shard)
{
    struct shard_load topic = choice_load(plan, plan->choice->topic, shard);
    struct shard_load total = choice_load(plan, plan->choice->total, shard);
    bool is_far = plan->wanted[plan->groups[shard]].replica_count <= 0;
    return (struct rank){{topic.replica_count, topic.leader_count, total.replica_count, is_far, total.leader_count}};
}

/* A follower leaves the shards with few leaders to later leaders. */
static struct rank choice_rank_for_follower(const struct plan *plan, int shard)
{
    struct shard_load topic = choice_load(plan, plan->choice->topic, shard);
    struct shard_load total = choice_load(plan, plan->choice->total, shard);
    bool is_far = plan->wanted[plan->groups[shard]].replica_count <= 0;
    return (struct rank){{topic.replica_count, total.replica_count, is_far, -topic.leader_count, -total.leader_count}};
}

static struct rank choice_rank_for_leadership(const struct plan *plan, int shard)
{
    bool is_full = plan->added[shard].leader_count == plan->added[shard].replica_count;
    bool is_far = plan->wanted[plan->groups[shard]].leader_count <= 0;
    return (struct rank){{is_full, choice_load(plan, plan->choice->topic, shard).leader_count,
                          choice_load(plan, plan->choice->total, shard).leader_count, is_far}};
}

/* Returns the number of leaders. */
static int32_t choice_read_replicas(struct plan *plan)
{
    int32_t leader_count = 0;
    memset(plan->groups, SHARD_CHOICE_NONE, sizeof plan->groups);
    for (int32_t i = 0; i < plan->choice->replica_count; i++) {
        struct shard_choice_replica *replica = &plan->choice->replicas[i];
        replica->shard = SHARD_CHOICE_NONE;
        leader_count += replica->is_leader;
        if (replica->near_shard_count == 0)
            continue;
        ASSERT(replica->near_first_shard + replica->near_shard_count <= plan->choice->shard_count);
        memset(&plan->groups[replica->near_first_shard], replica->near_first_shard, replica->near_shard_count);
        plan->wanted[replica->near_first_shard].replica_count++;
        plan->wanted[replica->near_first_shard].leader_count += replica->is_leader;
    }
    return leader_count;
}

static void choice_plan_replicas(struct plan *plan, int32_t leader_count)
{
    for (int32_t i = 0; i < plan->choice->replica_count; i++) {
        int shard = choice_best(plan, i < leader_count ? choice_rank_for_leader : choice_rank_for_follower);
        plan->added[shard].replica_count++;
        plan->added[shard].leader_count += i < leader_count;
        plan->wanted[plan->groups[shard]].replica_count--;
    }
}

/* They are planned again, because a shard that was chosen for a follower may have fewer leaders. */
static void choice_plan_leaders(struct plan *plan, int32_t leader_count)
{
    for (int shard = 0; shard < plan->choice->shard_count; shard++)
        plan->added[shard].leader_count = 0;
    for (int32_t i = 0; i < leader_count; i++) {
        int shard = choice_best(plan, choice_rank_for_leadership);
        plan->added[shard].leader_count++;
        plan->wanted[plan->groups[shard]].leader_count--;
    }
}

/* Takes the shard of the range for which most is planned, so that consecutive partitions get different shards. */
static void choice_take(struct plan *plan, struct shard_choice_replica *replica, int first_shard, int shard_count)
{
    int32_t most = 0;
    for (int shard = first_shard; shard < first_shard + shard_count; shard++) {
        const struct shard_load *added = &plan->added[shard];
        int32_t left = replica->is_leader ? added->leader_count : added->replica_count - added->leader_count;
        if (left > most) {
            most = left;
            replica->shard = (uint8_t)shard;
        }
    }
    if (most == 0)
        return;
    plan->added[replica->shard].replica_count--;
    plan->added[replica->shard].leader_count -= replica->is_leader;
}

int32_t shard_choice_assign(const struct shard_choice *choice)
{
    struct plan plan = {.choice = choice};
    int32_t leader_count = choice_read_replicas(&plan), far_count = 0;
    choice_plan_replicas(&plan, leader_count);
    choice_plan_leaders(&plan, leader_count);
    for (int32_t i = 0; i < choice->replica_count; i++) {
        struct shard_choice_replica *replica = &choice->replicas[i];
        choice_take(&plan, replica, replica->near_first_shard, replica->near_shard_count);
    }
    for (int32_t i = 0; i < choice->replica_count; i++) {
        struct shard_choice_replica *replica = &choice->replicas[i];
        if (replica->shard != SHARD_CHOICE_NONE)
            continue;
        far_count += replica->near_shard_count > 0;
        choice_take(&plan, replica, 0, choice->shard_count);
        ASSERT(replica->shard != SHARD_CHOICE_NONE);
    }
    return far_count;
}
