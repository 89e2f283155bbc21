/* core/coordinator/shares.h -- the share coordinator on each partition of __share_group_state, and the way to it.
 *
 *   shares_submit -> the key's partition is led here -> core/share/state.h -> its log ----------+-> done()
 *        ^        -> by another broker -> one request per API and group (shares_remote.c) ------+
 *        |        -> the topic does not exist -> create_topic() ----+                           |
 *        +-------------------- after a pause <----------------------+---- a retriable error <---+
 *
 * A request is retried for three times share.coordinator.write.timeout.ms and then fails with its last error, which
 * is COORDINATOR_NOT_AVAILABLE if no coordinator responded. A write that failed may have been stored.
 *
 * Core: control shard. Memory: io_mem of the control shard; requests are their callers', and may lie in the memory of
 * another shard. Errors: Kafka's codes. Kafka: ShareCoordinatorService, PersisterStateManager.
 */
#ifndef RINGMAIN_CORE_COORDINATOR_SHARES_H
#define RINGMAIN_CORE_COORDINATOR_SHARES_H

#include "core/coordinator/coordinator.h"
#include "core/peer/peer_security.h"
#include "core/share/state_request.h"

struct shares;

/* Embedded by whoever can create topics. */
struct shares_needs {
    void (*create_topic)(struct shares_needs *needs); /* __share_group_state; called again while it is missing */
};

struct shares_options {
    struct shard_data *const *datas; /* by data shard; outlives the coordinator */
    int data_shards;
    int32_t node_id;
    enum compress_codec codec; /* share.coordinator.state.topic.compression.codec */
    struct shares_needs *needs;
    const struct peer_security *security;
};

enum err shares_open(struct io *io, const struct shares_options *options, struct shares **shares) MUST_CHECK;
struct coordinator *shares_coordinator(const struct shares *shares);
/* A new image that every shard has applied; held until the next. */
void shares_apply(struct shares *shares, const struct image *image);
/* Every request fails soon, also those that come later. */
void shares_stop(struct shares *shares);
bool shares_is_idle(const struct shares *shares);
void shares_close(struct shares *shares); /* only when idle */

/* Sends the request to its coordinator, on this broker or another. done() comes exactly once, never inside the call. */
void shares_submit(struct shares *shares, struct share_request *request);
/* For the handlers of the APIs 83 to 87: only this broker is asked, and once. done() may come inside the call. */
void shares_serve(struct shares *shares, struct share_request *request);

int32_t shares_partition_count(const struct shares *shares); /* of __share_group_state; 0: it does not exist */
/* Lists one of those partitions, inside the call. An error: this broker is not its coordinator, or is loading it. */
int16_t shares_list_starts(struct shares *shares, int32_t partition, struct share_start_lister *lister) MUST_CHECK;

#endif
