#include "net/broker/forwardable.h"

#include "net/broker/control.h"

static void forwardable_arrived(struct io_call *call)
{
    const struct forwardable *forwardable = CONTAINER_OF(call, struct forwardable, _call);
    struct shard *shard = &forwardable->control->shard->broker->shards[io_shard(call->io)];
    shard->forwardable = forwardable->_published; /* constant while the call is in flight */
    for (int version = 0; version < API_VERSIONS_ANSWERS; version++)
        shard->api_versions[0][version].image_offset = -1;
    io_call_release(call);
}

static void forwardable_publish(struct forwardable *forwardable);

static void forwardable_back(struct io_call *call)
{
    struct forwardable *forwardable = CONTAINER_OF(call, struct forwardable, _call);
    struct shard *control = forwardable->control->shard;
    if (++forwardable->_at < control->broker->data_shards) {
        io_call_start(control->io, forwardable->_at, call);
        return;
    }
    forwardable->_is_in_flight = false;
    forwardable_publish(forwardable);
}

static void forwardable_publish(struct forwardable *forwardable)
{
    const struct forwardable_ranges *latest = &forwardable->_latest, *published = &forwardable->_published;
    bool is_known =
        latest->is_known == published->is_known && memcmp(latest->of, published->of, sizeof latest->of) == 0;
    if (forwardable->_is_in_flight || is_known)
        return;
    forwardable->_published = forwardable->_latest;
    forwardable->_is_in_flight = true;
    forwardable->_at = 0;
    forwardable->_call = (struct io_call){.run = forwardable_arrived, .back = forwardable_back};
    io_call_start(forwardable->control->shard->io, 0, &forwardable->_call);
}

void forwardable_learn(struct forwardable *forwardable, const struct node_link *link)
{
    struct forwardable_ranges *latest = &forwardable->_latest;
    *latest = (struct forwardable_ranges){.is_known = link != NULL};
    for (int16_t key = 0; key < PEER_APIS && link != NULL; key++)
        node_link_range(link, key, &latest->of[key].lowest, &latest->of[key].highest);
    forwardable_publish(forwardable);
}

bool forwardable_is_idle(const struct forwardable *forwardable)
{
    return !forwardable->_is_in_flight;
}
