/* net/broker/creation_queue.h -- topics that are created automatically after the client has got its response.
 *
 * A request must not wait for another node's controller, which can be silent for many seconds, because the later
 * responses of its connection would wait too. So its topics are queued here, each name once, and are created one at a
 * time. If the controller does not respond in time, the whole queue is dropped: clients ask again, and a late creation
 * could bring back a topic that has been deleted since.
 *
 * A topic that a limit or a policy has refused is remembered for a few seconds, so that the client's retry gets
 * POLICY_VIOLATION.
 *
 * Core: control shard. Memory: its. A topic that finds no memory or no place is left to the client's retry.
 * Rules: Kafka's DefaultAutoTopicCreationManager.
 */
#ifndef RINGMAIN_NET_BROKER_CREATION_QUEUE_H
#define RINGMAIN_NET_BROKER_CREATION_QUEUE_H

#include "io/base/hash.h"
#include "net/broker/auto_create.h"

enum { CREATION_QUEUE_TOPICS_MAX = 1024 };

struct creation_queue {
    struct control *_control;
    struct map _by_name;  /* the topics of both lists */
    struct list _waiting; /* `_create` has the first one */
    struct list _refused; /* oldest first */
    struct auto_create _create;
    bool _is_stopping;
};

void creation_queue_init(struct creation_queue *queue, struct control *control);
/* Copies the names, counts them against the client's quota, and sets the results of `create`. */
void creation_queue_add(struct creation_queue *queue, struct auto_create *create);
void creation_queue_stop(struct creation_queue *queue);
bool creation_queue_is_idle(const struct creation_queue *queue);
void creation_queue_fini(struct creation_queue *queue);

#endif
