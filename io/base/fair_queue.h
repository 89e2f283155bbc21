/* io/base/fair_queue.h -- a queue in which the work of one peer cannot keep other peers waiting.
 *
 * Each entry has a class: FAIR_CLASS_NODES for other nodes of the cluster, or a hash of a client's address. The nodes
 * get every second turn, and the clients' classes share the other turns equally (stochastic fairness queueing).
 *
 * Threads: one. Memory: entries are embedded by their users, who may take one out with list_remove.
 */
#ifndef RINGMAIN_IO_BASE_FAIR_QUEUE_H
#define RINGMAIN_IO_BASE_FAIR_QUEUE_H

#include "io/base/bytes.h"
#include "io/base/list.h"

enum { FAIR_CLASS_NODES = 0, FAIR_CLIENT_CLASSES = 64, FAIR_CLASSES = 1 + FAIR_CLIENT_CLASSES };

struct fair_queue {
    struct list classes[FAIR_CLASSES]; /* users push into these */
    int _client_class;                 /* the one that was served last */
    bool _has_served_node;             /* in the last turn */
};

void fair_queue_init(struct fair_queue *queue);
struct list *fair_queue_pop(struct fair_queue *queue); /* NULL: it is empty */
uint8_t fair_queue_client_class(const uint8_t address[16]);

#endif
