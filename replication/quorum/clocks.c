/* Warns when this node's wall clock differs from the active controller's. Sessions and elections do not use it, but
 * retention and transaction timeouts do. Records that closely follow an empty Fetch response have just been written,
 * so their timestamp is the controller's current time. */
#include "replication/quorum/internal.h"

#include "io/reactor/diag.h"

enum { MOMENT_MS = 5000, TOLERATED_S = 60 };

void quorum_compare_clocks(struct quorum *quorum, struct slice records)
{
    struct batch_header header;
    bool are_new = quorum_now_ms(quorum) < quorum->clock.records_are_new_until_ms;
    quorum->clock.records_are_new_until_ms = records.length == 0 ? quorum_now_ms(quorum) + MOMENT_MS : 0;
    if (!are_new || records.length == 0 || batch_read_header(records.data, records.length, &header) != ERR_OK)
        return;
    int64_t ahead_s = io_wall_ms(quorum->io) / 1000 - header.max_timestamp / 1000;
    bool differs = ahead_s > TOLERATED_S || ahead_s < -TOLERATED_S;
    if (differs && !quorum->clock.differs)
        DIAG(quorum->io, DIAG_WARN,
             "this node's clock differs from the active controller's; synchronize them, because retention and "
             "transaction timeouts depend on them",
             "ahead_s=%lld controller=%d", (long long)ahead_s, quorum->raft.election.leader);
    else if (!differs && quorum->clock.differs)
        DIAG_EVENT(quorum->io, DIAG_INFO, "this node's clock agrees with the active controller's again");
    quorum->clock.differs = differs;
}
