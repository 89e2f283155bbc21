#include "net/http/scrape.h"

#include "core/config/mirror_setting.h"
#include "core/coordinator/groups.h"
#include "core/dirs/log_dirs_watch.h"
#include "core/journal/bypass.h"
#include "core/log/log_scrub.h"
#include "core/partition/context.h"
#include "core/partition/leader/mirror_lag.h"
#include "core/wire/api.h"
#include "core/wire/error.h"
#include "io/reactor/diag.h"
#include "net/http/status/advice.h"
#include "net/broker/quota_metrics.h"
#include "net/http/gauges.h"
#include "net/http/status/history.h"
#include "net/http/status/lag.h"
#include "net/http/status/mirrors.h"
#include "net/http/process_stats.h"
#include "net/http/scrape_traffic.h"
#include "net/http/status/racks.h"
#include "replication/tier/segments/tiering.h"

#include <stdlib.h>

enum { TEXT_FIRST_BYTES = 256 * 1024, ROUNDS_MAX = 4, WALKS_MAX = 3 };
#define WINDOW_NS ((int64_t)60000000000)

/* A partition of the reading, to be found by topic and index. */
struct partition_place {
    int32_t topic, index;
    int32_t at;
};

struct scrape_totals {
    struct scrape_totals *next;
    struct uuid topic_id;
    struct metrics_totals totals;
};

struct scrape {
    struct control *control;
    struct io *io;
    struct mem_monitoring memory;
    int64_t started_ns, started_wall_ms;
    struct list waiting; /* struct scrape_request: for the next round */
    struct list served;  /* for this one */
    bool running;
    struct scrape_sources sources;
    struct lag_waiter lag_waiter;
    bool wants_partitions;
    struct slow_log slow;

    /* The round, and where it is. Written by the shard that has the message. */
    struct io_msg msg;
    int at, rounds;
    struct list *next; /* partition to go on with; NULL: a shard's first */
    int32_t first;     /* place of the shard's first partition in the reading */
    int walks;
    uint64_t removals;
    struct standing standing;
    enum journal_bypass bypasses[LOG_DIRS_MAX];
    struct metrics_reading reading;
    struct scrape_traffic traffic;

    /* Made from it. */
    struct io_job job;
    struct scrape_text *text;
    struct scrape_text *spare; /* large enough for the node's own metrics; free if only this refers to it */
    size_t length;             /* that the text wants */
    size_t node_capacity;      /* that the node's own metrics are expected to need */
    size_t series_bytes;       /* likewise, for the series of topics, groups and quotas */
    size_t room_bytes;         /* that further groups may take */
    int32_t group_capacity, lag_capacity;
    bool has_omitted;
    struct metrics_view view;
    struct quota_metrics quotas;
    struct arena names;
    struct metrics_group *groups; /* in it, like all of the view */
    struct metrics_lag *lags;
    struct partition_place *places;
    struct arena totals_arena;
    struct scrape_totals *totals; /* in it; they outlast the scrape */
    struct metrics_directory directories[LOG_DIRS_MAX + 1]; /* and metadata.log.dir */
    struct metrics_base bases[2]; /* the newer one first */
    int64_t base_ns;
    int64_t idle_ns; /* of the last look at the loops, and what they had worked by then */
    uint64_t idle_busy_ns;
};

/* ---- who asks ---------------------------------------------------------------------------------------------------- */

void scrape_text_release(struct scrape_text *text)
{
    if (text != NULL && --text->references == 0)
        mem_free(text->mem, text, sizeof *text + text->capacity);
}

static void begin_round(struct scrape *scrape);

static void lags_refreshed(struct lag_waiter *waiter)
{
    begin_round(CONTAINER_OF(waiter, struct scrape, lag_waiter));
}

/* For all who are waiting. */
static void begin_scrape(struct scrape *scrape)
{
    scrape->running = true;
    scrape->rounds = 0;
    list_splice(&scrape->served, &scrape->waiting);
    scrape->wants_partitions = scrape->control->shard->image->config->ringmain_metrics_partitions;
    LIST_EACH(it, &scrape->served)
    scrape->wants_partitions |= CONTAINER_OF(it, struct scrape_request, _link)->look != NULL;
    scrape->lag_waiter.done = lags_refreshed;
    if (scrape->sources.lags == NULL || !scrape->wants_partitions ||
        !lag_refresh(scrape->sources.lags, &scrape->lag_waiter))
        begin_round(scrape);
}

void scrape_start(struct scrape *scrape, struct scrape_request *request)
{
    request->text = NULL;
    list_push_back(&scrape->waiting, &request->_link);
    if (!scrape->running)
        begin_scrape(scrape);
}

bool scrape_is_idle(const struct scrape *scrape)
{
    return !scrape->running;
}

/* Takes over the reference to the text. NULL: there is no memory for it. */
static void serve(struct scrape *scrape, struct scrape_text *text)
{
    arena_fini(&scrape->names);
    LIST_POP_EACH (struct scrape_request, request, &scrape->served, _link) {
        request->text = text;
        if (text != NULL)
            text->references++;
        request->done(request);
    }
    scrape_text_release(text);
    scrape->running = false; /* only now: whoever asks inside done() belongs to the next round */
    if (!list_empty(&scrape->waiting))
        begin_scrape(scrape);
}

/* ---- the round --------------------------------------------------------------------------------------------------- */

static void visit(struct io_msg *msg, struct io *io);
static void home(struct io_msg *msg, struct io *io);

static void begin_round(struct scrape *scrape)
{
    metrics_reading_clear(&scrape->reading);
    LIST_EACH_ENTRY (struct scrape_request, request, &scrape->served, _link)
        if (request->look == NULL && scrape->control->shard->image->config->ringmain_metrics_partitions)
            scrape_traffic_begin(&scrape->traffic, &scrape->memory.mem, scrape->reading.shard_count - 1);
    scrape->slow.count = 0;
    scrape->standing = (struct standing){0};
    scrape->rounds++;
    scrape->at = 0;
    scrape->next = NULL;
    scrape->walks = 0;
    scrape->msg.run = visit;
    io_post(scrape->io, 0, &scrape->msg);
}

static void scrape_add_tiered(const struct tiering_status *status, const struct metrics_remote *remote,
                              struct metrics_partition *to)
{
    to->remote = *remote;
    to->is_tiered = true;
    to->local_start_offset = status->local_start_offset;
    to->pending_upload_offset = status->pending_upload_offset;
    to->remote_bytes = status->remote_bytes;
    to->remote_segments = status->remote_segments;
    to->copy_lag_bytes = status->copy_lag_bytes;
    to->copy_lag_segments = status->copy_lag_segments;
    to->copy_state = status->copy_state;
}

static void add_partition(struct scrape *scrape, struct shard *shard, const struct partition *partition)
{
    struct tiering_status status;
    struct metrics_remote remote;
    bool is_tiered = tiering_status_of(shard->broker->tiering, partition, &status);
    gauges_of_partition(partition, &shard->metrics);
    if (is_tiered)
        tiering_read_metrics(partition, &status, &shard->metrics, &remote);
    if (!scrape->wants_partitions || partition->log == NULL)
        return;
    struct metrics_partition *to = metrics_reading_partition(&scrape->reading);
    if (to == NULL)
        return;
    to->topic_id = partition->topic_id;
    to->index = partition->index;
    to->bytes_in = partition->counts.bytes_in;
    to->records_in = partition->counts.records_in;
    to->bytes_out = partition->counts.bytes_out;
    to->high_watermark = partition->high_watermark;
    to->durable_offset = log_durable_offset(partition->log);
    to->start_offset = log_start_offset(partition->log);
    to->end_offset = log_end_offset(partition->log);
    to->size_bytes = log_size_bytes(partition->log);
    to->segments = log_segment_count(partition->log);
    to->produce_count = partition->counts.produce_count;
    to->fetch_count = partition->counts.fetch_count;
    to->replica_count = partition->replica_count;
    to->isr_count = partition->isr_count;
    to->min_isr = partition_min_isr(partition);
    to->is_under_replicated = gauges_is_under_replicated(partition);
    to->leads = (partition->leads || partition->tiered.is_held_back) && partition->state == PARTITION_ONLINE;
    to->is_corrupt = log_has_corruption(partition->log);
    to->has_hanging_transaction = to->leads && gauges_has_hanging_transaction(partition);
    to->is_preferred_leader = partition->image != NULL && partition->image->replicas[0] == shard->broker->node_id;
    struct mirror_lag lag = {0};
    to->is_mirrored = mirror_lag_of(partition, &lag);
    to->mirror_lag_records = lag.record_count;
    to->mirror_lag_seconds = lag.time_ms / 1000;
    if (is_tiered)
        scrape_add_tiered(&status, &remote, to);
}

/* A slice of the shard's partitions. False: there are more, in a later turn. When one has left the list meanwhile the
 * walk begins anew; the last one is made in one go. */
static bool walk(struct scrape *scrape, struct shard *shard)
{
    struct list *all = shard_data_partitions(shard->data);
    bool fresh = scrape->next == NULL;
    if (!fresh && scrape->removals != shard_data_removals(shard->data)) {
        scrape->reading.partition_count = scrape->first;
        fresh = true;
    }
    if (fresh) {
        gauges_begin_partitions(&shard->metrics);
        tiering_clear_gauges(&shard->metrics);
        scrape->walks++;
        scrape->first = scrape->reading.partition_count;
        scrape->removals = shard_data_removals(shard->data);
        scrape->next = all->next;
    }
    for (int left = SCRAPE_SLICE; scrape->next != all; scrape->next = scrape->next->next, left--) {
        if (left <= 0 && scrape->walks < WALKS_MAX)
            return false;
        add_partition(scrape, shard, PARTITION_OF(scrape->next));
    }
    return true;
}

static void visit(struct io_msg *msg, struct io *io)
{
    struct scrape *scrape = CONTAINER_OF(msg, struct scrape, msg);
    struct broker *broker = scrape->control->shard->broker;
    struct shard *shard = broker_shard(broker, io);
    if (!walk(scrape, shard)) {
        io_post(io, shard->index, msg);
        return;
    }
    for (int dir = 0; shard->index == 0 && dir < log_dirs_count(broker->dirs); dir++)
        scrape->bypasses[dir] = journal_read_bypass(shard_data_context(shard->data)->journals[dir]);
    gauges_of_shard(shard);
    standing_add_shard(&scrape->standing, shard);
    scrape_traffic_visit(&scrape->traffic, shard);
    metrics_read(&shard->metrics, &scrape->reading, shard->index);
    if (shard->metrics.slow != NULL)
        slow_log_merge(&scrape->slow, shard->metrics.slow, io_wall_ms(io));
    int listeners = scrape->reading.listener_count;
    gauges_of_listeners(shard, scrape->reading.listeners + shard->index * listeners, listeners);
    scrape->next = NULL;
    scrape->walks = 0;
    scrape->at++;
    if (scrape->at == broker->data_shards)
        scrape->msg.run = home;
    io_post(io, scrape->at, msg);
}

/* ---- the text ---------------------------------------------------------------------------------------------------- */

static const char *error_name(int16_t code)
{
    const char *name = kafka_error_name(code);
    return name == NULL ? "UNKNOWN" : name;
}

/* Part of their time that the data shards had nothing to do, since the last look, in millionths. */
static uint64_t idle_ppm(struct scrape *scrape)
{
    uint64_t busy_ns = 0;
    int shards = scrape->reading.shard_count - 1;
    for (int i = 0; i < shards; i++)
        busy_ns += scrape->reading.shards[i].values[METRIC_BUSY];
    int64_t now_ns = io_now_ns(scrape->io);
    double span = (double)(now_ns - scrape->idle_ns) * shards;
    double busy = (double)(busy_ns - scrape->idle_busy_ns);
    scrape->idle_ns = now_ns;
    scrape->idle_busy_ns = busy_ns;
    return span <= 0 || busy >= span ? 0 : (uint64_t)((1 - busy / span) * 1e6);
}

/* The names belong to the image, which may go while the job runs. False: no memory. */
static bool copy_names(struct scrape *scrape, const struct image *image)
{
    struct arena *arena = &scrape->names;
    scrape->view.topic_count = image->topic_count;
    scrape->view.topics = ARENA_ARRAY(arena, struct metrics_topic, (size_t)image->topic_count + 1);
    const struct broker_config *config = image->config;
    const char **listeners = ARENA_ARRAY(arena, const char *, (size_t)scrape->reading.listener_count + 1);
    scrape->view.listener_names = NULL;
    if (listeners == NULL)
        return false;
    for (int i = 0; i < scrape->reading.listener_count; i++) {
        const char *name = config->listeners_parsed[i].name;
        listeners[i] = arena_copy(arena, name, strlen(name) + 1);
        if (listeners[i] == NULL)
            return false;
    }
    scrape->view.listener_names = listeners;
    if (scrape->view.topics == NULL)
        return false;
    for (int32_t i = 0; i < image->topic_count; i++) {
        scrape->view.topics[i].name = arena_copy(arena, image->topics[i]->name, image->topics[i]->name_length + 1);
        scrape->view.topics[i].partition_count = image->topics[i]->partition_count;
        struct slice mirror = mirror_setting_name(image->topics[i]->overrides, image->topics[i]->override_count);
        scrape->view.topics[i].mirror = mirror.length == 0 ? NULL : arena_printf(arena, "%.*s", SLICE_ARG(mirror));
        if (scrape->view.topics[i].name == NULL)
            return false;
    }
    return true;
}

static int32_t topic_place(const struct image *image, const struct image_topic *topic)
{
    int32_t low = 0, high = image->topic_count - 1;
    while (low < high) {
        int32_t middle = (low + high) / 2;
        if (strcmp(image->topics[middle]->name, topic->name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void place_partitions(struct scrape *scrape, const struct image *image)
{
    for (int32_t i = 0; i < scrape->reading.partition_count; i++) {
        struct metrics_partition *partition = &scrape->reading.partitions[i];
        const struct image_topic *topic = image_topic_by_id(image, partition->topic_id);
        partition->topic = topic == NULL ? -1 : topic_place(image, topic);
    }
}

/* ---- groups ------------------------------------------------------------------------------------------------------ */

/* What is committed, as of now. A group is shown whole or not at all. Its lag in seconds, on which the alert is based,
 * is left out for a copy that it does not read here: such a group is monitored in the source. */
static bool copy_group(struct scrape *scrape, const struct image *image, const struct group *group,
                       const struct group_listing *listing)
{
    struct metrics_view *view = &scrape->view;
    size_t group_bytes = metrics_group_bytes(listing->id), bytes = group_bytes;
    int32_t end = view->lag_count;
    struct lag_cursor cursor = lag_begin(scrape->sources.lags, image, group, listing->id);
    for (struct lag lag; bytes <= scrape->room_bytes && lag_next(&cursor, &lag);) {
        if (lag.lacks_offset && group_member_count(group) == 0)
            continue;
        if (end == scrape->lag_capacity)
            return false;
        int32_t topic = topic_place(image, lag.topic);
        bool is_first = end == view->lag_count || scrape->lags[end - 1].topic != topic;
        bytes += metrics_lag_bytes(group_bytes, lag.topic->name_length, is_first);
        scrape->lags[end++] = (struct metrics_lag){.topic = topic,
                                                   .partition = lag.partition,
                                                   .offset = lag.offset,
                                                   .finished_count = lag.finished_count,
                                                   .lag = lag.records,
                                                   .lag_ms = lag.is_unread_copy ? -1 : lag.ms,
                                                   .has_end_offset = lag.end_offset >= 0,
                                                   .records_without_offset = lag.records_without_offset};
    }
    if (bytes > scrape->room_bytes || view->group_count == scrape->group_capacity)
        return false;
    struct slice id = slice_of(arena_copy(&scrape->names, listing->id.data, listing->id.length), listing->id.length);
    if (id.data == NULL)
        return false;
    scrape->room_bytes -= bytes;
    scrape->groups[view->group_count++] = (struct metrics_group){.id = id, .member_count = group_member_count(group)};
    while (view->lag_count < end)
        scrape->lags[view->lag_count++].group = id;
    return true;
}

/* As many as the gauges have just counted, or as the room can take. */
static void reserve_groups(struct scrape *scrape, const uint64_t *values)
{
    struct arena *arena = &scrape->names;
    size_t least_bytes = metrics_group_bytes(SLICE_NULL), lag_count = values[METRIC_GROUP_OFFSETS];
    lag_count += scrape->sources.lags == NULL ? 0 : (size_t)lag_extra_count(scrape->sources.lags);
    lag_count = MIN(lag_count, scrape->room_bytes / metrics_lag_bytes(least_bytes, 0, false));
    size_t group_count = MIN(values[METRIC_GROUPS], scrape->room_bytes / least_bytes);
    scrape->view.groups = scrape->groups = ARENA_ARRAY(arena, struct metrics_group, group_count + 1);
    scrape->view.lags = scrape->lags = ARENA_ARRAY(arena, struct metrics_lag, lag_count + 1);
    scrape->places = ARENA_ARRAY(arena, struct partition_place, (size_t)scrape->reading.partition_count + 1);
    bool has_memory = scrape->groups != NULL && scrape->lags != NULL && scrape->places != NULL;
    scrape->group_capacity = has_memory ? (int32_t)group_count : 0;
    scrape->lag_capacity = has_memory ? (int32_t)lag_count : 0;
}

/* Groups that have members come first, because abandoned ones are what accumulates. Returns how many are omitted. */
static int32_t copy_groups(struct scrape *scrape, const struct image *image)
{
    struct groups *groups = scrape->control->groups;
    int32_t omitted_count = 0;
    for (int wants_empty = 0; wants_empty <= 1; wants_empty++)
        for (int32_t i = 0; i < coordinator_partition_count(groups_coordinator(groups)); i++) {
            struct group_machine *machine;
            struct group_listing listing;
            if (groups_enter_at(groups, i, &machine) != KAFKA_ERROR_NONE)
                continue;
            for (struct group *group = NULL; (group = group_list_next(machine, group, &listing)) != NULL;)
                if ((group_member_count(group) == 0) == wants_empty)
                    omitted_count += !copy_group(scrape, image, group, &listing);
            groups_leave(machine);
        }
    return omitted_count;
}

/* ---- what fits --------------------------------------------------------------------------------------------------- */

static uint64_t *own_values(struct scrape *scrape)
{
    return scrape->reading.shards[scrape->reading.shard_count - 1].values;
}

/* Leaves the node's own metrics. */
static void omit_series(struct scrape *scrape)
{
    struct metrics_view *view = &scrape->view;
    own_values(scrape)[METRIC_OMITTED_TOPICS] = (uint64_t)view->topic_count;
    own_values(scrape)[METRIC_OMITTED_GROUPS] += (uint64_t)view->group_count;
    view->topic_count = view->group_count = view->lag_count = scrape->reading.partition_count = 0;
    scrape->quotas.count = 0;
    scrape->traffic.is_shown = false;
    scrape->series_bytes = 0;
}

/* Only busy or tiered topics with several replicas here get new totals. Without memory, a topic shows its sums. */
static void scrape_renew_totals(struct scrape *scrape, const struct image *image)
{
    struct metrics_topic *topics = scrape->view.topics;
    struct scrape_totals *first = NULL;
    struct arena arena;
    arena_init(&arena, &scrape->memory.mem, scrape->memory.mem.limit);
    for (struct scrape_totals *old = scrape->totals; old != NULL; old = old->next) {
        const struct image_topic *topic = image_topic_by_id(image, old->topic_id);
        if (topic != NULL)
            topics[topic_place(image, topic)].totals = &old->totals;
    }
    for (int32_t i = 0; i < scrape->view.topic_count; i++) {
        struct metrics_topic *topic = &topics[i];
        bool is_needed = !topic->is_omitted && (topic->is_tiered || topic->produce_count + topic->fetch_count > 0) &&
                         (topic->replica_count > 1 || topic->totals != NULL);
        struct scrape_totals *kept = is_needed ? ARENA_NEW(&arena, struct scrape_totals) : NULL;
        if (kept != NULL) {
            *kept = (struct scrape_totals){.next = first, .topic_id = image->topics[i]->id};
            kept->totals = topic->totals == NULL ? kept->totals : *topic->totals;
            first = kept;
        }
        topic->totals = kept == NULL ? NULL : &kept->totals;
    }
    arena_fini(&scrape->totals_arena);
    scrape->totals_arena = arena;
    scrape->totals = first;
}

/* The series whose labels clients choose get half of the memory that monitoring has left. Quotas may take an eighth of
 * that, topics three quarters of the rest, and groups what remains. */
static void choose_series(struct scrape *scrape, const struct image *image)
{
    struct metrics_view *view = &scrape->view;
    uint64_t *values = own_values(scrape);
    view->group_count = view->lag_count = 0;
    size_t traffic_bytes = scrape_traffic_choose(&scrape->traffic, io_now_ns(scrape->io));
    bool has_names = copy_names(scrape, image);
    size_t limit = scrape->memory.mem.limit, room = (limit - MIN(limit, io_mem(scrape->io)->monitoring)) / 2;
    room = has_names ? room : 0;
    quota_metrics_copy(&scrape->quotas, scrape->control, &scrape->names, room / 8);
    size_t left = room - room / 8 + scrape->quotas.room_bytes, topic_room = left - left / 4;
    values[METRIC_OMITTED_TOPICS] = has_names ? (uint64_t)metrics_choose_topics(view, &topic_room) : 0;
    scrape->room_bytes = left / 4 + topic_room;
    if (image->config->ringmain_metrics_partitions) {
        reserve_groups(scrape, values);
        values[METRIC_OMITTED_GROUPS] = (uint64_t)copy_groups(scrape, image);
    }
    scrape->series_bytes = room - scrape->room_bytes + traffic_bytes;
    if (has_names)
        scrape_renew_totals(scrape, image);
    else
        omit_series(scrape);
}

static void warn_of_omissions(struct scrape *scrape)
{
    const uint64_t *values = own_values(scrape);
    bool omits = values[METRIC_OMITTED_TOPICS] + values[METRIC_OMITTED_GROUPS] > 0;
    if (omits && !scrape->has_omitted)
        DIAG(scrape->io, DIAG_WARN, "the metrics omit the series of some topics or groups for lack of memory",
             "topics=%llu groups=%llu setting=ringmain.memory.bytes", (unsigned long long)values[METRIC_OMITTED_TOPICS],
             (unsigned long long)values[METRIC_OMITTED_GROUPS]);
    scrape->has_omitted = omits;
}

/* ---- formatting -------------------------------------------------------------------------------------------------- */

static int by_place(const void *one, const void *other)
{
    const struct partition_place *a = one, *b = other;
    if (a->topic != b->topic)
        return (a->topic > b->topic) - (a->topic < b->topic);
    return (a->index > b->index) - (a->index < b->index);
}

/* In the job: where the lag is still unknown, a leader on this broker may tell it. A follower may be far behind. */
static void find_lags(struct scrape *scrape)
{
    const struct metrics_reading *reading = &scrape->reading;
    if (scrape->view.lag_count == 0)
        return;
    for (int32_t i = 0; i < reading->partition_count; i++)
        scrape->places[i] = (struct partition_place){reading->partitions[i].topic, reading->partitions[i].index, i};
    qsort(scrape->places, (size_t)reading->partition_count, sizeof *scrape->places, by_place);
    for (int32_t i = 0; i < scrape->view.lag_count; i++) {
        struct metrics_lag *lag = &scrape->lags[i];
        const struct partition_place wanted = {lag->topic, lag->partition, 0};
        const struct partition_place *found =
            bsearch(&wanted, scrape->places, (size_t)reading->partition_count, sizeof *scrape->places, by_place);
        if (lag->topic < 0 || lag->offset < 0 || lag->has_end_offset)
            continue;
        if (found == NULL || !reading->partitions[found->at].leads)
            continue;
        /* The partition was looked at before the group: it may have read further. */
        int64_t behind = reading->partitions[found->at].high_watermark - lag->offset;
        lag->lag = behind < lag->finished_count ? 0 : behind - lag->finished_count;
    }
}

/* In the job: touches the scrape only, which waits for it. */
static void write_text(struct io_job *job, struct fs *fs)
{
    struct scrape *scrape = CONTAINER_OF(job, struct scrape, job);
    find_lags(scrape);
    process_stats_read(fs, own_values(scrape));
    scrape->length = metrics_text(&scrape->view, scrape->text->data, scrape->text->capacity);
    size_t pos = MIN(scrape->length, scrape->text->capacity);
    scrape->length += quota_metrics_text(&scrape->quotas, scrape->text->data + pos, scrape->text->capacity - pos);
    pos = MIN(scrape->length, scrape->text->capacity);
    scrape->length += scrape_traffic_text(&scrape->traffic, scrape->text->data + pos, scrape->text->capacity - pos);
}

static struct scrape_text *make_text(struct scrape *scrape, size_t capacity)
{
    struct scrape_text *text = mem_alloc(&scrape->memory.mem, sizeof *text + capacity);
    if (text != NULL)
        *text = (struct scrape_text){.mem = &scrape->memory.mem, .references = 1, .capacity = capacity};
    return text;
}

/* Without the memory for it, the text has only the node's own metrics, in the spare buffer if necessary. */
static void start_text(struct scrape *scrape, size_t capacity)
{
    scrape->text = make_text(scrape, capacity);
    if (scrape->text == NULL && scrape->series_bytes > 0) {
        omit_series(scrape);
        scrape->text = make_text(scrape, scrape->node_capacity);
    }
    if (scrape->text == NULL && scrape->spare != NULL && scrape->spare->references == 1) {
        scrape->text = scrape->spare;
        scrape->text->references++;
    }
    if (scrape->text != NULL)
        io_job_start(scrape->io, &scrape->job);
    else
        serve(scrape, NULL);
}

/* The node's own metrics grow a little with each API that clients begin to use. */
static void keep_spare(struct scrape *scrape)
{
    size_t bytes = scrape->view.node_bytes;
    scrape->node_capacity = bytes + bytes / 4;
    if (scrape->spare != NULL && scrape->spare->capacity >= bytes + bytes / 8)
        return;
    struct scrape_text *larger = make_text(scrape, scrape->node_capacity);
    if (larger == NULL)
        return;
    scrape_text_release(scrape->spare);
    scrape->spare = larger;
}

/* Kafka's percentiles are of the time since the older of two marks, one window or more ago. */
static void move_bases(struct scrape *scrape)
{
    int64_t now_ns = io_now_ns(scrape->io);
    struct metrics_base *newer = &scrape->bases[0], *older = &scrape->bases[1];
    if (now_ns - scrape->base_ns < WINDOW_NS)
        return;
    scrape->base_ns = now_ns;
    struct metrics_base recycled = *older;
    *older = *newer;
    *newer = recycled;
    memset(&newer->flush, 0, sizeof newer->flush);
    memset(&newer->metadata, 0, sizeof newer->metadata);
    for (int i = 0; i < scrape->reading.shard_count; i++) {
        histogram_merge(&newer->flush, &scrape->reading.shards[i].times[METRIC_TIME_FLUSH]);
        histogram_merge(&newer->metadata, &scrape->reading.shards[i].times[METRIC_TIME_METADATA]);
    }
    for (int key = 0; key < METRICS_API_KEYS; key++) {
        if (scrape->reading.apis[key] == NULL)
            continue;
        if (newer->apis[key] == NULL)
            newer->apis[key] = mem_alloc(&scrape->memory.mem, sizeof *newer->apis[key]);
        if (newer->apis[key] != NULL) /* without memory the percentiles are of all the time */
            *newer->apis[key] = *scrape->reading.apis[key];
    }
}

static void written(struct io_job *job)
{
    struct scrape *scrape = CONTAINER_OF(job, struct scrape, job);
    struct scrape_text *text = scrape->text;
    scrape->text = NULL;
    if (scrape->length <= text->capacity) {
        text->length = scrape->length;
        move_bases(scrape);
        warn_of_omissions(scrape);
        keep_spare(scrape);
        serve(scrape, text);
        return;
    }
    bool was_spare = text == scrape->spare;
    scrape_text_release(text);
    scrape->node_capacity = MAX(scrape->node_capacity, scrape->view.node_bytes);
    if (was_spare)
        serve(scrape, NULL);
    else
        start_text(scrape, scrape->length + scrape->length / 16);
}

/* Serves those who want no text. They may cancel other requests meanwhile. */
static void show_facts(struct scrape *scrape, const struct image *image)
{
    const struct scrape_facts facts = {
        .reading = &scrape->reading, .image = image, .slow = &scrape->slow, .standing = &scrape->standing};
    struct list lookers;
    list_init(&lookers);
    LIST_EACH(it, &scrape->served)
    {
        if (CONTAINER_OF(it, struct scrape_request, _link)->look == NULL)
            continue;
        list_remove(it);
        list_push_back(&lookers, it);
    }
    LIST_POP_EACH (struct scrape_request, request, &lookers, _link)
        request->look(request, &facts);
}

static void describe_node(struct scrape *scrape, const struct image *image)
{
    struct metrics_view *view = &scrape->view;
    int32_t first = 0;
    while (first < image->broker_count && image->brokers[first].fenced)
        first++;
    view->speaks_for_cluster = first < image->broker_count && image->brokers[first].id == image->node_id;
    view->has_confluent_names = strcmp(image->config->ringmain_metrics_names, "confluent") == 0;
    racks_measure(scrape->control, view, &scrape->names);
    mirrors_measure(scrape->control, view, &scrape->names);
    view->directories = scrape->directories;
    view->directory_count = 0;
    for (int i = 0; scrape->sources.history != NULL && i < log_dirs_count(scrape->control->shard->broker->dirs); i++) {
        struct metrics_directory *directory = &scrape->directories[view->directory_count];
        view->directory_count += history_directory(scrape->sources.history, i, directory);
        directory->is_stalled = (scrape->standing.stalled_dirs & log_dirs_bit(i)) != 0;
        directory->journal_bypass = scrape->bypasses[i];
    }
    struct metrics_directory metadata = {
        .reserve_bytes = -1, .full_seconds = -1, .is_stalled = -1, .journal_bypass = -1, .drive = {-1, -1, -1, -1}};
    metadata.path =
        log_dirs_metadata_space(scrape->control->shard->broker->dirs, &metadata.total_bytes, &metadata.free_bytes);
    if (metadata.path != NULL)
        scrape->directories[view->directory_count++] = metadata;
}

static void home(struct io_msg *msg, struct io *io)
{
    struct scrape *scrape = CONTAINER_OF(msg, struct scrape, msg);
    struct shard *shard = scrape->control->shard;
    const struct image *image = metadata_current(scrape->control->metadata);
    uint64_t *values = shard->metrics.values;
    bool no_memory;
    gauges_of_shard(shard);
    gauges_of_node(scrape->control);
    standing_add_node(&scrape->standing, scrape->control, scrape->sources.history);
    values[METRIC_UPTIME] = (uint64_t)(io_now_ns(io) - scrape->started_ns) / 1000000;
    if (scrape->sources.advice != NULL) {
        advice_refresh(scrape->sources.advice);
        values[METRIC_TUNING_DRIFT] = (uint64_t)scrape->sources.advice->drift_count;
    }
    values[METRIC_START_TIME] = (uint64_t)scrape->started_wall_ms / 1000;
    metrics_read(&shard->metrics, &scrape->reading, shard->index);
    if (!metrics_reading_grow(&scrape->reading, &no_memory) && !no_memory && scrape->rounds < ROUNDS_MAX) {
        begin_round(scrape);
        return;
    }
    arena_init(&scrape->names, &scrape->memory.mem, scrape->memory.mem.limit);
    place_partitions(scrape, image);
    if (scrape->sources.lags != NULL)
        lag_note_local(scrape->sources.lags, &scrape->reading);
    show_facts(scrape, image);
    if (list_empty(&scrape->served)) {
        serve(scrape, NULL);
        return;
    }
    if (!image->config->ringmain_metrics_partitions)
        scrape->reading.partition_count = 0;
    describe_node(scrape, image);
    uint64_t *shown = own_values(scrape);
    shown[METRIC_LOOP_IDLE] = shown[METRIC_NETWORK_IDLE] = idle_ppm(scrape);
    scrape->view.before = scrape->base_ns == 0 ? NULL : &scrape->bases[1];
    scrape->job = (struct io_job){.work = write_text, .done = written};
    choose_series(scrape, image);
    start_text(scrape, scrape->node_capacity + scrape->series_bytes);
}

/* ---- life -------------------------------------------------------------------------------------------------------- */

static void name_apis(struct metrics_view *view)
{
    int count;
    const struct wire_api *apis = wire_apis(&count);
    for (int i = 0; i < count; i++)
        if (apis[i].key >= 0 && apis[i].key < METRICS_API_KEYS)
            view->api_names[apis[i].key] = apis[i].name;
}

enum err scrape_open(struct control *control, struct scrape **opened)
{
    struct io *io = control->shard->io;
    struct scrape *scrape = MEM_NEW(io_mem(io), struct scrape);
    if (scrape == NULL)
        return ERR_NO_MEMORY;
    scrape->control = control;
    scrape->io = io;
    scrape->started_ns = scrape->idle_ns = io_now_ns(io);
    scrape->started_wall_ms = io_wall_ms(io);
    scrape->node_capacity = TEXT_FIRST_BYTES;
    mem_monitoring_init(&scrape->memory, io_mem(io));
    arena_init(&scrape->totals_arena, &scrape->memory.mem, 0);
    list_init(&scrape->waiting);
    list_init(&scrape->served);
    struct broker *broker = control->shard->broker;
    if (!metrics_reading_init(&scrape->reading, &scrape->memory.mem, broker->data_shards + 1,
                              metadata_current(control->metadata)->config->listener_count)) {
        MEM_DELETE(io_mem(io), scrape);
        return ERR_NO_MEMORY;
    }
    scrape->view = (struct metrics_view){.now = &scrape->reading,
                                         .problems = &scrape->standing.problems,
                                         .error_name = error_name,
                                         .version = RINGMAIN_VERSION,
                                         .cluster_id = broker->cluster_id,
                                         .node_id = broker->node_id};
    name_apis(&scrape->view);
    *opened = scrape;
    return ERR_OK;
}

void scrape_attach(struct scrape *scrape, struct scrape_sources sources)
{
    scrape->sources = sources;
}

void scrape_close(struct scrape *scrape)
{
    struct mem *mem = io_mem(scrape->io);
    if (scrape->running) /* a round or its job is half-way: the process ends */
        return;
    for (int i = 0; i < 2; i++)
        for (int key = 0; key < METRICS_API_KEYS; key++)
            if (scrape->bases[i].apis[key] != NULL)
                MEM_DELETE(&scrape->memory.mem, scrape->bases[i].apis[key]);
    scrape_text_release(scrape->spare);
    scrape_traffic_fini(&scrape->traffic);
    arena_fini(&scrape->totals_arena);
    metrics_reading_fini(&scrape->reading);
    MEM_DELETE(mem, scrape);
}
