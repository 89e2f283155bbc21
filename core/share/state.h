/* core/share/state.h -- the share coordinator's state machine for one partition of __share_group_state.
 *
 *   share_state_serve -> checks -> a snapshot, an update or a tombstone in `appends`
 *   share_state_appended -> the record is replayed -> the request is in `completed` -> the key's next request starts
 *
 * The requests of one key run one after the other, so each is checked against all that came before it. A read that
 * writes nothing waits for a fence, because a coordinator that has been replaced would return outdated state.
 *
 * The topic is not compacted. Everything before the oldest snapshot that is still some key's newest is redundant, and
 * keys that are idle get a new snapshot from time to time so that they do not hold the log back.
 *
 * Pure; core/machine/machine.h has the rules, and core/coordinator/shares.c runs it. Memory: the machine's `mem`.
 * Errors: Kafka's codes. Kafka: ShareCoordinatorShard, ShareCoordinatorOffsetsManager.
 */
#ifndef RINGMAIN_CORE_SHARE_STATE_H
#define RINGMAIN_CORE_SHARE_STATE_H

#include "core/machine/machine.h"
#include "core/meta/image.h"
#include "core/share/state_request.h"

struct share_state {
    struct mem *mem;
    const struct image *image; /* for topics and settings; the runner keeps it current */
    struct list appends;       /* struct machine_append, for the runner to take */
    struct list completed;     /* struct share_request by _link, likewise */
    int64_t prune_offset;      /* the runner deletes the log below it and resets it to 0 */
    bool is_broken;            /* a record that is in the log could not be applied */

    struct map _by_key;
    struct list _by_snapshot; /* all entries, by the offset of their newest snapshot */
    struct arena _scratch;
    uint64_t _seed;
    int64_t _now_ms, _wall_ms;
    int64_t _end_offset;     /* behind the last record that was replayed */
    int64_t _unknown_offset; /* of the first record of an unknown type, which is never pruned; INT64_MAX: none */
    int64_t _snapshot_due_ms, _prune_due_ms;
    bool _has_resigned;
};

void share_state_init(struct share_state *state, struct mem *mem, uint64_t seed);
void share_state_fini(struct share_state *state);
void share_state_clock(struct share_state *state, int64_t now_ms, int64_t wall_ms);
enum err share_state_replay(struct share_state *state, const struct machine_replay *record) MUST_CHECK;
/* After the load, and when a topic was deleted: removes the state of topics that are not in state->image. */
void share_state_remove_orphans(struct share_state *state);
void share_state_loaded(struct share_state *state);
void share_state_serve(struct share_state *state, struct share_request *request);
void share_state_appended(struct share_state *state, struct machine_append *append);
void share_state_tick(struct share_state *state);
int64_t share_state_next_deadline(const struct share_state *state);
void share_state_resign(struct share_state *state);
void share_state_check(const struct share_state *state); /* asserts the invariants */
void share_state_list_starts(const struct share_state *state, struct share_start_lister *lister);

#endif
