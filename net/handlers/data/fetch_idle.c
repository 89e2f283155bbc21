/* A follower's session leaves out the partitions that rest (core/partition/leader/idle_followers.h).
 * Slices bring home which of them were stirred, with a fetch's first read and with the end of each wait; those
 * become parts of that fetch. */
#include "net/handlers/data/fetch.h"

enum { FETCH_STIRRED_MIN = 16 };

void fetch_rest_begin(struct fetch *fetch)
{
    const struct shard *shard = fetch->request->shard;
    fetch->rest_owner = (struct idle_owner){.session = fetch->session->number * (uint64_t)shard->broker->data_shards +
                                                       (uint64_t)shard->index,
                                            .replica_id = fetch->replica_id,
                                            .replica_epoch = fetch->message.replica_state.replica_epoch};
    for (int i = 0; i < shard->broker->data_shards; i++)
        fetch->slices[i].has_rest = fetch_session_rests_on(fetch->session, i);
}

bool fetch_rest_make_room(struct fetch *fetch)
{
    for (int i = 0; i < fetch->request->shard->broker->data_shards; i++) {
        struct fetch_slice *slice = &fetch->slices[i];
        int32_t room = slice->has_rest ? FETCH_STIRRED_MIN + fetch->session->stirred_count * 2 : 0;
        if (room <= slice->stirred_room)
            continue;
        slice->stirred = arena_reserve(&fetch->request->arena, (size_t)room * sizeof(*slice->stirred));
        if (slice->stirred == NULL)
            return false;
        slice->stirred_room = room;
    }
    return true;
}

struct idle_set *fetch_rest_find(struct fetch_slice *slice, struct shard *shard)
{
    struct idle_set *rest =
        slice->has_rest ? idle_set_find(shard_data_context(shard->data), &slice->fetch->rest_owner) : NULL;
    slice->has_lost_rest |= slice->has_rest && rest == NULL;
    return rest;
}

void fetch_rest_take(struct fetch_slice *slice, struct idle_set *rest)
{
    if (rest == NULL)
        return;
    slice->stirred_count = idle_set_woken_count(rest);
    slice->taken_count = idle_set_take(rest, slice->stirred, slice->stirred_room);
}

/* False: no memory. */
static bool fetch_rest_wake(struct fetch *fetch, const struct fetch_slice *slice)
{
    for (int32_t i = 0; i < slice->taken_count; i++) {
        const struct fetch_position position = {
            .topic_id = slice->stirred[i].topic_id, .topic = SLICE_NULL, .partition = slice->stirred[i].partition};
        struct fetch_session_partition *cached = fetch_session_wake(fetch->session, &position);
        if (cached != NULL && !fetch_add_part(fetch, cached))
            return false;
    }
    return true;
}

enum fetch_news fetch_rest_collect(struct fetch *fetch)
{
    int32_t before = fetch->count, most = 0;
    if (!fetch->incremental)
        return FETCH_NEWS_NONE;
    for (int i = 0; i < fetch->request->shard->broker->data_shards; i++) {
        struct fetch_slice *slice = &fetch->slices[i];
        if (!slice->has_rest)
            continue;
        /* Another request has used the session meanwhile, and may have taken what was meant for this one. */
        if (slice->has_lost_rest || fetch->session->epoch != fetch->session_epoch)
            return FETCH_NEWS_LOST;
        fetch_session_note_rest(fetch->session, i);
        if (!fetch_rest_wake(fetch, slice))
            return FETCH_NEWS_LOST;
        most = slice->stirred_count > most ? slice->stirred_count : most;
        slice->taken_count = slice->stirred_count = 0;
    }
    if (most > 0)
        fetch->session->stirred_count = most;
    if (!fetch_rest_make_room(fetch) || (fetch->count > before && !fetch_share_parts(fetch)))
        return FETCH_NEWS_LOST;
    return fetch->count > before ? FETCH_NEWS_PARTS : FETCH_NEWS_NONE;
}
