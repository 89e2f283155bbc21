/* Start-up checks that keep a configuration from splitting the quorum.
 *
 * Static voters come from each node's own configuration. If two controllers use voter sets whose majorities do not
 * overlap, each majority can elect a leader and the metadata log forks. A controller therefore compares its configured
 * voters with those that it last ran with: `currentVoters` in quorum-state, or the last LeaderChange record where
 * quorum-state does not list them. So does a broker that starts as a single node or as the only voter. */
#include "replication/quorum/internal.h"

#include "core/wire/schema/quorum/quorum_records.h"
#include "io/base/array.h"
#include "replication/quorum/formatted.h"

#include <stdio.h>

enum { GUARD_IDS_SIZE = 80 };

static bool guard_contains(const struct quorum_ids *set, int32_t id)
{
    return ids_contain(set->ids, set->count, id);
}

bool quorum_majorities_overlap(const struct quorum_ids *a, const struct quorum_ids *b)
{
    int32_t all = a->count;
    for (int32_t i = 0; i < b->count; i++)
        all += !guard_contains(a, b->ids[i]);
    return (a->count / 2 + 1) + (b->count / 2 + 1) > all;
}

void quorum_print_ids(const struct quorum_ids *set, char *text, size_t size)
{
    size_t used = 0;
    text[0] = '\0';
    for (int32_t i = 0; i < set->count && used < size; i++)
        used += (size_t)snprintf(text + used, size - used, "%s%d", i == 0 ? "" : ",", set->ids[i]);
}

struct quorum_ids quorum_ids_of(const struct raft_voters *voters)
{
    struct quorum_ids set = {.count = voters->count};
    for (int32_t i = 0; i < voters->count; i++)
        set.ids[i] = voters->keys[i].id;
    return set;
}

void quorum_note_leader_change(struct quorum *quorum, struct slice value, int32_t epoch, struct arena *arena)
{
    struct leader_change_message message;
    size_t consumed;
    if (wire_decode(&leader_change_message_schema, get_i16(value.data), value, arena, &message, &consumed) != ERR_OK)
        return;
    quorum->previous.voters.count = 0;
    quorum->previous.epoch = epoch;
    for (int32_t i = 0; i < message.voters.count && i < RAFT_VOTERS_MAX; i++)
        quorum->previous.voters.ids[quorum->previous.voters.count++] = message.voters.items[i].voter_id;
}

/* Empty if unknown, or if the node has appended records as a single node since. */
static struct quorum_ids guard_previous_voters(struct quorum *quorum, struct fs *fs)
{
    char why[WHY_SIZE];
    struct quorum_state stored;
    int32_t last_epoch =
        log_last_epoch(quorum->log) >= 0 ? log_last_epoch(quorum->log) : quorum->snapshots.newest.epoch;
    bool is_current = quorum_read_election(quorum, fs, &stored, why) == ERR_OK && stored.election.epoch >= last_epoch;
    /* A broker stores its configured voters before it has reached any, and they may be those of another cluster. */
    bool was_member = is_current && (guard_contains(&stored.voters, quorum->node_id) ||
                                     stored.election.leader != RAFT_NONE || stored.election.epoch > last_epoch);
    if (was_member && quorum->kraft_version == 0 && stored.voters.count > 0)
        return stored.voters;
    return quorum->previous.epoch >= last_epoch ? quorum->previous.voters : (struct quorum_ids){0};
}

enum err quorum_check_voters(struct quorum *quorum, struct fs *fs, char why[WHY_SIZE])
{
    char before_text[GUARD_IDS_SIZE], now_text[GUARD_IDS_SIZE];
    bool is_static_voter = quorum->options.is_controller && quorum->kraft_version == 0;
    if ((!quorum->is_alone && !is_static_voter) || log_end_offset(quorum->log) == 0)
        return ERR_OK;
    struct quorum_ids before = guard_previous_voters(quorum, fs), now = quorum_ids_of(&quorum_voters(quorum)->keys);
    quorum_print_ids(&before, before_text, sizeof before_text);
    quorum_print_ids(&now, now_text, sizeof now_text);
    if (before.count > 0 && !guard_contains(&before, quorum->node_id) && now.count == 1 &&
        guard_contains(&now, quorum->node_id)) {
        why_set(why,
                "this node belongs to a cluster whose voters are %s, and would start a second one with the same id as "
                "its own controller. Start it as before, with --join or with that cluster's controllers in its "
                "configuration. If they are lost for good, see `ringmain recover-quorum --help`",
                before_text);
        return ERR_INVALID;
    }
    /* The only voter may switch to any set: nobody is left who uses the old one. */
    if (before.count <= 1 || !guard_contains(&before, quorum->node_id) || !guard_contains(&now, quorum->node_id) ||
        quorum_majorities_overlap(&before, &now))
        return ERR_OK;
    why_set(why,
            "the voters cannot change from %s to %s in one step, because each set could elect its own leader. Restore "
            "the previous --cluster list or controller.quorum.voters, then add or remove one voter at a time. Add "
            "brokers with --join. If the other voters are lost for good, see `ringmain recover-quorum --help`",
            before_text, now_text);
    return ERR_INVALID;
}

/* `ringmain format` and kafka-storage.sh leave bootstrap.checkpoint or, since Kafka 4.4, a first snapshot. A directory
 * that formatted itself has neither. */
bool quorum_may_imply_voter(struct quorum *quorum, struct fs *fs)
{
    char path[FS_PATH_MAX], snapshot[FS_PATH_MAX], why[WHY_SIZE];
    struct fs_info info;
    struct quorum_state stored;
    snprintf(path, sizeof path, "%.900s/" FORMATTED_BOOTSTRAP, quorum->options.directory);
    quorum_snapshot_path(quorum, (struct raft_point){0}, snapshot);
    if (fs_info(fs, path, &info) == ERR_NOT_FOUND && fs_info(fs, snapshot, &info) == ERR_NOT_FOUND)
        return true;
    enum err err = quorum_read_election(quorum, fs, &stored, why);
    if (err == ERR_NOT_FOUND) /* it has run as a single node, which keeps no quorum-state */
        return log_end_offset(quorum->log) > 0;
    return err == ERR_OK && (stored.election.leader == quorum->node_id || stored.election.vote.id == quorum->node_id);
}
