/* core/controller/undelete.h -- the controller's part in undeleting a topic (docs/decisions/undelete.md).
 *
 *   DeleteTopics    RemoveTopicRecord, and an entry with what the topic was (core/meta/deleted_topics.h)
 *   CreateTopics    with Ringmain's tag: the topic again, with its id and in later epochs
 *   in time         the entry is removed, and with it the files, the remote segments and the groups' offsets
 *
 * Invariant: a replicated partition comes back without a leader, and its replicas that were in sync are its last known
 * ISR. So only the comparison of their logs elects one (recovery.h).
 * Pure. Core, memory and errors: as in controller.h. */
#ifndef RINGMAIN_CORE_CONTROLLER_UNDELETE_H
#define RINGMAIN_CORE_CONTROLLER_UNDELETE_H

#include "core/controller/controller.h"
#include "core/meta/deleted_topics.h"

#define UNDELETE_KEY "ringmain.topic.undelete.ms"

/* Beyond either, the oldest entries are removed. */
enum { UNDELETE_TOPICS_MAX = 1000, UNDELETE_PARTITIONS_MAX = 200000 };

/* UNDELETE_KEY is set, but has no effect at the cluster's feature levels. */
bool controller_cannot_keep_deleted(const struct image *image);
/* Adds the entries for the topics that controller->records remove. ERR_LIMIT: more than UNDELETE_TOPICS_MAX. */
enum err controller_keep_deleted(struct controller *controller, int64_t wall_ms) MUST_CHECK;
/* The request has ringmain_undelete_id, and one topic. Its configs replace those that the topic had. */
enum err controller_undelete_topic(struct controller *controller, const struct create_topics_request *request,
                                   int64_t wall_ms, struct create_topics_response *response) MUST_CHECK;

/* The entry that is to be removed next, because its time is over or because of the limits. False: none. */
bool controller_find_expired(const struct image *image, int64_t wall_ms, struct deleted_topic *topic) MUST_CHECK;
enum err controller_forget_deleted(struct controller *controller, const struct deleted_topic *topic) MUST_CHECK;

/* The topic was undeleted, and some partition waits for the comparison of its logs. */
bool controller_is_undeleting(const struct image *image, const struct image_topic *topic);

#endif
