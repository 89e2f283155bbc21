#include "net/broker/recently_fenced.h"

#include "io/base/duration.h"

void recently_fenced_update(struct recently_fenced *fenced, const struct image *after, int64_t now_ns)
{
    const struct image *before = fenced->_image;
    fenced->_image = after;
    for (int32_t i = 0; before != NULL && i < after->broker_count; i++) {
        const struct image_broker *broker = &after->brokers[i];
        if (!broker->fenced || broker->in_controlled_shutdown)
            continue;
        const struct image_broker *earlier = image_broker_by_id(before, broker->id);
        if (earlier == NULL || earlier->fenced)
            continue;
        fenced->_ids[fenced->_next] = broker->id;
        fenced->_until_ns[fenced->_next] = now_ns + after->config->broker_session_timeout_ms * NS_PER_MS;
        fenced->_next = (fenced->_next + 1) % RECENTLY_FENCED_MAX;
    }
}

bool recently_fenced_has(const struct recently_fenced *fenced, int32_t broker_id, int64_t now_ns)
{
    for (int i = 0; i < RECENTLY_FENCED_MAX; i++)
        if (fenced->_ids[i] == broker_id && now_ns < fenced->_until_ns[i])
            return true;
    return false;
}
