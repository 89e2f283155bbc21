#include "net/broker/creation_queue.h"

#include "io/base/coverage_mark.h"
#include "io/base/duration.h"
#include "net/broker/control.h"

struct queued_topic {
    struct list link;
    bool is_refused;
    int64_t refused_ns;
    struct slice name;
    struct client_name client; /* for the log */
    struct io_address address;
    uint8_t text[]; /* of the name, the user and the client id */
};

static void creation_queue_start(struct creation_queue *queue);

static struct io *creation_queue_io(const struct creation_queue *queue)
{
    return queue->_control->shard->io;
}

static struct queued_topic *creation_queue_first(const struct list *topics)
{
    return list_empty(topics) ? NULL : CONTAINER_OF(topics->next, struct queued_topic, link);
}

static bool creation_queue_has_name(const void *topic, const void *name)
{
    return slice_equal(((const struct queued_topic *)topic)->name, *(const struct slice *)name);
}

static uint64_t creation_queue_hash(struct slice name)
{
    return hash_bytes(name.data, name.length, 0);
}

static size_t creation_queue_topic_bytes(struct slice name, struct client_name client)
{
    return sizeof(struct queued_topic) + name.length + client.user.length + client.client_id.length;
}

static void creation_queue_remove(struct creation_queue *queue, struct queued_topic *topic)
{
    list_remove(&topic->link);
    map_remove(&queue->_by_name, creation_queue_hash(topic->name), creation_queue_has_name, &topic->name);
    mem_free(io_mem(creation_queue_io(queue)), topic, creation_queue_topic_bytes(topic->name, topic->client));
}

static void creation_queue_remove_all(struct creation_queue *queue, struct list *topics)
{
    while (!list_empty(topics))
        creation_queue_remove(queue, creation_queue_first(topics));
}

static void creation_queue_start_done(struct auto_create *create)
{
    struct creation_queue *queue = CONTAINER_OF(create, struct creation_queue, _create);
    struct queued_topic *topic = creation_queue_first(&queue->_waiting);
    if (create->is_unanswered || queue->_is_stopping) {
        creation_queue_remove_all(queue, &queue->_waiting);
    } else if (create->refused_from == 0) {
        topic->is_refused = true;
        topic->refused_ns = io_now_ns(creation_queue_io(queue));
        list_remove(&topic->link);
        list_push_back(&queue->_refused, &topic->link);
    } else {
        creation_queue_remove(queue, topic);
    }
    creation_queue_start(queue);
}

static void creation_queue_start(struct creation_queue *queue)
{
    const struct queued_topic *topic = creation_queue_first(&queue->_waiting);
    if (topic == NULL)
        return;
    queue->_create = (struct auto_create){
        .done = creation_queue_start_done, .names = &topic->name, .count = 1, .client = topic->client};
    auto_create_topics(queue->_control->shard, &queue->_create);
}

static struct slice creation_queue_copy(uint8_t **to, struct slice text)
{
    struct slice copy = slice_of(*to, text.length);
    if (text.length > 0)
        memcpy(*to, text.data, text.length);
    *to += text.length;
    return copy;
}

/* False: no memory. */
static bool creation_queue_push(struct creation_queue *queue, struct slice name, struct client_name client)
{
    struct mem *mem = io_mem(creation_queue_io(queue));
    client.user.length = MIN(client.user.length, (size_t)CLIENT_NAME_PART_SIZE);
    client.client_id.length = MIN(client.client_id.length, (size_t)CLIENT_NAME_PART_SIZE);
    struct queued_topic *topic = mem_alloc_zero(mem, creation_queue_topic_bytes(name, client));
    if (topic == NULL)
        return false;
    uint8_t *text = topic->text;
    topic->name = creation_queue_copy(&text, name);
    topic->client.user = creation_queue_copy(&text, client.user);
    topic->client.client_id = creation_queue_copy(&text, client.client_id);
    if (client.address != NULL) {
        topic->address = *client.address;
        topic->client.address = &topic->address;
    }
    if (!map_put(&queue->_by_name, creation_queue_hash(name), topic)) {
        mem_free(mem, topic, creation_queue_topic_bytes(name, client));
        return false;
    }
    list_push_back(&queue->_waiting, &topic->link);
    return true;
}

static void creation_queue_forget_refusals(struct creation_queue *queue)
{
    int64_t oldest_ns = io_now_ns(creation_queue_io(queue)) - AUTO_CREATE_TIMEOUT_MS * NS_PER_MS;
    for (struct queued_topic *topic; (topic = creation_queue_first(&queue->_refused)) != NULL;) {
        if (topic->refused_ns > oldest_ns && queue->_by_name.count < CREATION_QUEUE_TOPICS_MAX)
            return;
        creation_queue_remove(queue, topic);
    }
}

/* False: the later names of the request are left out. */
static bool creation_queue_add_name(struct creation_queue *queue, struct auto_create *create, int index)
{
    struct slice name = create->names[index];
    struct queued_topic *known = map_find(&queue->_by_name, creation_queue_hash(name), creation_queue_has_name, &name);
    if (known != NULL && !known->is_refused)
        return true;
    if (known != NULL) { /* it is tried again, because the limit may have been raised */
        create->refused_from = index;
        creation_queue_remove(queue, known);
    }
    bool is_for_coordinator = create->request == NULL; /* there are three such topics, and a flood must not stop them */
    if (!is_for_coordinator && queue->_by_name.count >= CREATION_QUEUE_TOPICS_MAX) {
        COVERAGE_MARK(creation_queue_is_full);
        return false;
    }
    return auto_create_charge(queue->_control, create, name) && creation_queue_push(queue, name, create->client);
}

void creation_queue_add(struct creation_queue *queue, struct auto_create *create)
{
    bool was_idle = creation_queue_is_idle(queue);
    if (queue->_is_stopping)
        return;
    creation_queue_forget_refusals(queue);
    for (int i = 0; i < create->refused_from && creation_queue_add_name(queue, create, i); i++)
        create->is_accepted = true;
    if (was_idle)
        creation_queue_start(queue);
}

void creation_queue_init(struct creation_queue *queue, struct control *control)
{
    *queue = (struct creation_queue){._control = control};
    map_init(&queue->_by_name, io_mem(creation_queue_io(queue)));
    list_init(&queue->_waiting);
    list_init(&queue->_refused);
}

void creation_queue_stop(struct creation_queue *queue)
{
    queue->_is_stopping = true; /* the controller's channel cancels the call that is in flight */
}

bool creation_queue_is_idle(const struct creation_queue *queue)
{
    return list_empty(&queue->_waiting);
}

void creation_queue_fini(struct creation_queue *queue)
{
    if (queue->_control == NULL)
        return;
    creation_queue_remove_all(queue, &queue->_waiting);
    creation_queue_remove_all(queue, &queue->_refused);
    map_fini(&queue->_by_name);
}
