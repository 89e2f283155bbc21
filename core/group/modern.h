/* core/group/modern.h -- what Apache Kafka has stored of consumer (KIP-848), share (KIP-932) and streams (KIP-1071)
 * groups in a partition of __consumer_offsets. This broker serves none of them; it must leave them loadable.
 *
 * Only the keys of their live records are remembered. The records stay in the log untouched, with one exception: when
 * a consumer or streams group becomes a classic group or is deleted, its records get tombstones in the same batch, as
 * in Kafka. Otherwise compaction would bring the old group back. A share group cannot change its type, so its id is
 * refused to classic members and to offset commits.
 *
 * Core: as the group machine. Memory: the machine's. Rules: Kafka 4.3's GroupMetadataManager.replay,
 * ConsumerGroup.createGroupTombstoneRecords and StreamsGroup.createGroupTombstoneRecords.
 */
#ifndef RINGMAIN_CORE_GROUP_MODERN_H
#define RINGMAIN_CORE_GROUP_MODERN_H

#include "core/group/group.h"

struct group_append;

/* Any record whose key is neither an offset's nor a classic group's. Unknown kinds are ignored. */
enum err modern_replay(struct group_machine *machine, const struct machine_replay *record) MUST_CHECK;
/* A classic group's record or tombstone was replayed: the group is no longer of a newer type. */
void modern_supersede(struct group_machine *machine, struct slice group_id);

enum group_type modern_type_of(const struct group_machine *machine, struct slice group_id);
bool modern_has_members(const struct group_machine *machine, struct slice group_id);

/* Adds the tombstones that must precede a classic record or tombstone of this group, if any. False: no memory. */
bool modern_store_tombstones(struct group_append *append, struct slice group_id) MUST_CHECK;
/* Those tombstones are in the log. */
void modern_forget(struct group_machine *machine, struct slice group_id);
void modern_fini(struct group_machine *machine);

#endif
