#include "io/base/fair_queue.h"

#include "io/base/hash.h"

void fair_queue_init(struct fair_queue *queue)
{
    *queue = (struct fair_queue){0};
    for (int i = 0; i < FAIR_CLASSES; i++)
        list_init(&queue->classes[i]);
}

static struct list *fair_queue_pop_client(struct fair_queue *queue)
{
    struct list *link = NULL;
    for (int i = 0; link == NULL && i < FAIR_CLIENT_CLASSES; i++) {
        queue->_client_class = 1 + queue->_client_class % FAIR_CLIENT_CLASSES;
        link = list_pop_front(&queue->classes[queue->_client_class]);
    }
    return link;
}

struct list *fair_queue_pop(struct fair_queue *queue)
{
    struct list *nodes = &queue->classes[FAIR_CLASS_NODES];
    struct list *client = queue->_has_served_node || list_empty(nodes) ? fair_queue_pop_client(queue) : NULL;
    queue->_has_served_node = client == NULL && !list_empty(nodes);
    return client != NULL ? client : list_pop_front(nodes);
}

uint8_t fair_queue_client_class(const uint8_t address[16])
{
    return (uint8_t)(1 + hash_bytes(address, 16, 0) % FAIR_CLIENT_CLASSES);
}
