#include "net/broker/witnesses.h"

#include "io/reactor/diag.h"
#include "net/broker/control.h"

static struct io *witnesses_io(const struct witnesses *witnesses)
{
    return witnesses->control->shard->io;
}

/* A little longer than from one heartbeat to the next. */
static int64_t witnesses_round_ns(const struct witnesses *witnesses)
{
    enum { ROUNDS_IN_A_SESSION = 8 };
    return (int64_t)witnesses->control->shard->image->config->ringmain_session_timeout_ms * 1000000 /
           ROUNDS_IN_A_SESSION;
}

static void witnesses_conclude(struct witnesses *witnesses, bool is_left_out)
{
    if (is_left_out && !witnesses_miss_us(witnesses))
        DIAG_EVENT(witnesses_io(witnesses), DIAG_WARN,
                   "no controller answers, and most other brokers do not count on this one");
    atomic_store_explicit(&witnesses->_is_left_out, is_left_out, memory_order_relaxed);
}

/* Without memory for the timer nobody is asked, and producers wait as they do with Kafka. */
static void witnesses_wait(struct witnesses *witnesses, int64_t from_ns)
{
    if (io_timer_start(witnesses_io(witnesses), &witnesses->_timer, from_ns + witnesses_round_ns(witnesses)) != ERR_OK)
        witnesses_conclude(witnesses, false);
}

/* The controller in this very process counts for as long as the other voters follow it. */
void witnesses_hear(struct witnesses *witnesses)
{
    int64_t followed_ms = quorum_majority_heard_ms(metadata_quorum(witnesses->control->metadata));
    int64_t now_ns = io_now_ns(witnesses_io(witnesses)), heard_ns = followed_ms < 0 ? now_ns : followed_ms * 1000000;
    bool is_late = now_ns - heard_ns >= witnesses_round_ns(witnesses);
    if (witnesses->_is_stopped || (is_late && io_timer_running(&witnesses->_timer)))
        return;
    witnesses->_asked_count = 0;
    witnesses_conclude(witnesses, false);
    witnesses_wait(witnesses, heard_ns);
}

static void witnesses_ask(struct io_timer *timer)
{
    struct witnesses *witnesses = CONTAINER_OF(timer, struct witnesses, _timer);
    const struct image *image = witnesses->control->shard->image;
    witnesses_conclude(witnesses, witnesses->_asked_count > 0 &&
                                      (witnesses->_naming_count + 1) * 2 <= witnesses->_asked_count + 1);
    witnesses->_asked_count = witnesses->_naming_count = 0;
    for (int32_t i = 0; i < image->broker_count && witnesses->_asked_count < WITNESSES_MAX; i++) {
        const struct image_broker *broker = &image->brokers[i];
        struct list *question = &witnesses->_questions[witnesses->_asked_count];
        if (broker->id != image->node_id && !broker->fenced)
            witnesses->_asked_count +=
                !list_empty(question) || neighbours_add(&witnesses->others, image, broker->id, question);
    }
    witnesses_wait(witnesses, io_now_ns(witnesses_io(witnesses)));
}

static const void *witnesses_make_request(struct neighbour *neighbour)
{
    list_splice(&neighbour->asked, &neighbour->waiting);
    return &CONTAINER_OF(neighbour->all, struct witnesses, others)->_request;
}

static void witnesses_told(struct neighbour *neighbour, enum err err)
{
    struct witnesses *witnesses = CONTAINER_OF(neighbour->all, struct witnesses, others);
    struct metadata_response response;
    while (!list_empty(&neighbour->asked))
        list_remove(neighbour->asked.next);
    if (err != ERR_OK || peer_decode(&neighbour->call.got, &response) != ERR_OK)
        return;
    for (int32_t i = 0; i < response.brokers.count; i++)
        witnesses->_naming_count += response.brokers.items[i].node_id == witnesses->control->shard->broker->node_id;
}

bool witnesses_miss_us(const struct witnesses *witnesses)
{
    return atomic_load_explicit(&witnesses->_is_left_out, memory_order_relaxed);
}

void witnesses_init(struct witnesses *witnesses, struct control *control)
{
    enum { WITHOUT_TOPICS = 1 }; /* an empty list means none */
    *witnesses = (struct witnesses){.control = control,
                                    .others = {.api_key = API_METADATA,
                                               .version_min = WITHOUT_TOPICS,
                                               .ask = witnesses_make_request,
                                               .told = witnesses_told},
                                    ._timer.fire = witnesses_ask};
    for (int i = 0; i < WITNESSES_MAX; i++)
        list_init(&witnesses->_questions[i]);
    neighbours_init(&witnesses->others, control->shard->io, control->shard->broker->node_id);
}

void witnesses_stop(struct witnesses *witnesses)
{
    witnesses->_is_stopped = true;
    io_timer_stop(witnesses_io(witnesses), &witnesses->_timer);
    neighbours_stop(&witnesses->others);
}
