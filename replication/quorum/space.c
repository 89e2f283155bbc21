/* Notices that the disk of the metadata log stays full, although the log directory has released its reserve. Such a
 * node cannot follow the metadata. As the leader it would also keep the other voters from changing it. */
#include "replication/quorum/internal.h"

#include "io/reactor/diag.h"

enum { SPACE_PATIENCE_MS = 2000 }; /* longer than the release of the reserve takes */

void quorum_note_write(struct quorum *quorum, enum err err)
{
    struct quorum_space *space = &quorum->space;
    if (err != ERR_OK && err != ERR_NO_SPACE)
        return;
    space->refused_ms = quorum_now_ms(quorum);
    if (!space->is_full)
        space->first_refused_ms = space->refused_ms;
    space->is_full = err == ERR_NO_SPACE;
}

bool quorum_lacks_space(const struct quorum *quorum)
{
    return quorum->space.is_full && quorum_now_ms(quorum) - quorum->space.refused_ms < SPACE_PATIENCE_MS;
}

/* Of two voters, the other one could not be elected without this node's vote, which needs space too. */
void quorum_step_down_if_full(struct quorum *quorum)
{
    const struct quorum_space *space = &quorum->space;
    if (quorum->raft.state != RAFT_LEADER || quorum->raft.voters.count < 3 || !space->is_full ||
        space->refused_ms - space->first_refused_ms < SPACE_PATIENCE_MS)
        return;
    DIAG(quorum->io, DIAG_ERROR, "the active controller resigns because the disk of its metadata log is full",
         "path=%s", quorum->directory);
    raft_step_down(&quorum->raft);
    quorum_event(quorum);
}
