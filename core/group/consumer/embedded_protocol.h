/* core/group/consumer/embedded_protocol.h -- the subscriptions and assignments that classic consumers exchange as bytes
 * in JoinGroup and SyncGroup (Kafka's ConsumerProtocol). Topics that do not exist are left out.
 *
 * Core: as the group machine. Memory: the caller's arena; strings point into the given bytes.
 */
#ifndef RINGMAIN_CORE_GROUP_CONSUMER_EMBEDDED_PROTOCOL_H
#define RINGMAIN_CORE_GROUP_CONSUMER_EMBEDDED_PROTOCOL_H

#include "core/group/consumer/internal.h"

#define EMBEDDED_PROTOCOL_TYPE SLICE_LITERAL("consumer")

/* Sets the names, sorted, and the rack if there is one. Errors: ERR_CORRUPT, ERR_NO_MEMORY. */
enum err embedded_read_subscription(struct slice bytes, const struct image *image, struct arena *arena,
                                    consumer_member_value *value, struct consumer_partitions *owned) MUST_CHECK;
/* No bytes are an empty assignment. ERR_UNSUPPORTED: it has user data, which only its assignor understands. */
enum err embedded_read_assignment(struct slice bytes, const struct image *image, struct arena *arena,
                                  struct consumer_partitions *assigned) MUST_CHECK;
/* In the version of the member's subscription. Null: no memory. */
struct slice embedded_write_assignment(struct consumer_partitions assigned, struct slice subscription,
                                       const struct image *image, struct arena *arena);

#endif
