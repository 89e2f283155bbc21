/* `ringmain topic delete-records`: advances the log start offset of partitions (DeleteRecords, KIP-107). */
#include "core/wire/error.h"
#include "io/base/duration.h"
#include "net/client/consume/reader.h"
#include "net/tools/cli/admin_commands.h"
#include "net/tools/cli/group/group_view.h"
#include "net/tools/cli/options/values.h"
#include "net/tools/cli/table.h"
#include "net/tools/cli/topic_sizes.h"

typedef struct delete_records_request_delete_records_partition records_partition;
typedef struct delete_records_response_delete_records_partition_result records_result;

enum { RECORDS_LATEST = -1, RECORDS_EARLIEST = -2, RECORDS_WINDOW_GROWTH = 8, RECORDS_RETRY_MS = 200 };

struct records_deletion {
    struct group_view view; /* `chosen` of a partition is its new log start offset */
    int64_t *old_starts;
    int16_t *errors;
    int64_t offset, timestamp; /* -1: not given */
    bool deletes_all;          /* neither is given, and it is no dry run */
};

/* The records before a partition's new start, which are read backward in windows until one is known to be old. */
struct records_tail {
    int64_t before_ms;     /* a record with a lower timestamp is old */
    int64_t unread_end;    /* the offsets from here on have been read, or are in the current window */
    int64_t kept_offset;   /* of the first record after the last old one */
    int64_t window_offset; /* the same within the current window; -1: none */
    bool has_old_record;
};

static bool records_are_all_older(const struct records_deletion *deletion, int32_t i)
{
    const struct group_position *one = &deletion->view.items[i];
    return one->chosen == GROUP_NO_RECORD && one->end > deletion->old_starts[i];
}

/* A search by time finds no record that has no timestamp, however new it is. Such a partition keeps its start. */
static bool records_keep_untimed(struct records_deletion *deletion)
{
    struct group_view *view = &deletion->view, any_time = *view;
    bool is_in_doubt = false;
    for (int32_t i = 0; i < view->count; i++)
        is_in_doubt |= records_are_all_older(deletion, i);
    if (!is_in_doubt)
        return true;
    any_time.items = arena_copy(&view->cli->arena, view->items, (size_t)view->count * sizeof *view->items);
    if (any_time.items == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < view->count; i++)
        any_time.items[i].chosen = GROUP_NOT_TOLD;
    if (!group_ask_offsets(&any_time, 0, true))
        return false;
    for (int32_t i = 0; i < view->count; i++) {
        struct group_position *one = &view->items[i];
        if (!records_are_all_older(deletion, i) || any_time.items[i].chosen >= 0)
            continue;
        one->chosen = any_time.items[i].chosen == GROUP_NO_RECORD ? deletion->old_starts[i] : GROUP_NOT_TOLD;
        if (one->chosen >= 0)
            cli_error("Warning: %.*s-%d has no record with a timestamp, so it is left as it is. Use --before-offset.",
                      SLICE_ARG(one->topic), one->partition);
    }
    return true;
}

static bool records_read_partitions(struct records_deletion *deletion, const char *topic, int32_t partition)
{
    struct group_view *view = &deletion->view;
    struct cli *cli = view->cli;
    struct slice name = slice_from_string(topic);
    if (!cli_metadata(cli, &name, 1, &view->metadata))
        return false;
    if (view->metadata.topics.count != 1)
        return cli_unfit("Metadata");
    int16_t error = view->metadata.topics.items[0].error_code;
    if (error != KAFKA_ERROR_NONE)
        return cli_refused("Cannot delete records of topic", name, error, SLICE_NULL);
    if (!group_add_topic(view, topic, partition) || !group_ask_offsets(view, RECORDS_EARLIEST, true) ||
        !group_ask_offsets(view, RECORDS_LATEST, false))
        return false;
    deletion->old_starts = ARENA_ARRAY(&cli->arena, int64_t, (size_t)view->count);
    deletion->errors = ARENA_ARRAY(&cli->arena, int16_t, (size_t)view->count);
    if (deletion->old_starts == NULL || deletion->errors == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < view->count; i++) {
        deletion->old_starts[i] = view->items[i].chosen;
        view->items[i].chosen = GROUP_NOT_TOLD;
    }
    return deletion->timestamp < 0 ||
           (group_ask_offsets(view, deletion->timestamp, true) && records_keep_untimed(deletion));
}

/* YYYYMMDDhhmmss with any fraction, or a time from 2010 to 2099 in microseconds or nanoseconds. A script may mean all
 * records with another large number, such as a row of nines. */
static bool records_is_date_in_other_form(int64_t number)
{
    const int64_t first_s = 1262304000, end_s = 4102444800;
    char digits[24];
    int year, month, day, length = snprintf(digits, sizeof digits, "%lld", (long long)number);
    int64_t seconds = number / (length == 16 ? 1000000 : 1000000000);
    if ((length == 16 || length == 19) && seconds >= first_s && seconds < end_s)
        return true;
    return length >= 14 && sscanf(digits, "%4d%2d%2d", &year, &month, &day) == 3 && year >= 1970 && year <= 2099 &&
           month >= 1 && month <= 12 && day >= 1 && day <= 31;
}

/* Nothing is deleted unless every partition has a valid target. */
static bool records_choose(struct records_deletion *deletion)
{
    for (int32_t i = 0; i < deletion->view.count; i++) {
        struct group_position *one = &deletion->view.items[i];
        if (records_is_date_in_other_form(deletion->timestamp) && records_are_all_older(deletion, i))
            return cli_error("--before-timestamp takes milliseconds, and %lld would delete all records of %.*s-%d. "
                             "Use --all for that. Nothing was deleted.",
                             (long long)deletion->timestamp, SLICE_ARG(one->topic), one->partition);
        if (deletion->offset >= 0)
            one->chosen = deletion->offset;
        else if (deletion->timestamp < 0 || one->chosen == GROUP_NO_RECORD)
            one->chosen = one->end;
        /* A new leader tells no end offset until its followers have caught up, which a full disk prevents. */
        if (deletion->deletes_all && one->end < 0 && deletion->old_starts[i] >= 0) {
            one->chosen = RECORDS_LATEST;
            continue;
        }
        if (one->end < 0 || one->chosen < 0 || deletion->old_starts[i] < 0)
            return cli_error("The offsets of %.*s-%d are unknown: it has no leader, its followers are behind a new "
                             "leader, or you may not describe it. Nothing was deleted.",
                             SLICE_ARG(one->topic), one->partition);
        if (one->chosen > one->end)
            return cli_error("%.*s-%d ends at offset %lld, before offset %lld. Nothing was deleted.",
                             SLICE_ARG(one->topic), one->partition, (long long)one->end, (long long)one->chosen);
        if (one->chosen < deletion->old_starts[i])
            one->chosen = deletion->old_starts[i];
    }
    return true;
}

static void records_note_record(struct records_tail *tail, const struct fetched_record *record)
{
    if (record->timestamp >= 0 && record->timestamp < tail->before_ms) {
        tail->has_old_record = true;
        tail->window_offset = -1;
    } else if (tail->window_offset < 0) {
        tail->window_offset = record->offset;
    }
}

/* A leader can keep responding without records, for example while it waits for tiered storage. */
static bool records_read_windows(struct reader *reader, struct client *client, struct reader_failure *failure)
{
    int64_t timeout_ns = client->timeout_ms * NS_PER_MS, until_ns = io_now_ns(client->io) + timeout_ns;
    for (;;) {
        struct reader_record record;
        switch (reader_next(reader, &record)) {
        case READER_END:
            return true;
        case READER_FAILED:
            *failure = reader->failure;
            return false;
        case READER_RECORD:
            records_note_record(record.range->context, &record.data);
            until_ns = io_now_ns(client->io) + timeout_ns;
            break;
        case READER_WAIT:
            if (client_gives_up(client, until_ns))
                return why_set(failure->why, "A leader has not returned its records in time.");
            client->turn(client);
            break;
        }
    }
}

static bool records_read_tails(const struct records_deletion *deletion, struct reader *reader,
                               struct records_tail *tails, struct reader_failure *failure)
{
    const struct group_view *view = &deletion->view;
    for (int32_t i = 0; i < view->count; i++)
        tails[i] = (struct records_tail){.before_ms = deletion->timestamp,
                                         .unread_end = view->items[i].chosen,
                                         .kept_offset = view->items[i].chosen,
                                         .window_offset = -1};
    for (int64_t length = 1;; length = MIN(length, INT32_MAX) * RECORDS_WINDOW_GROWTH) {
        bool is_done = true;
        reader_clear(reader);
        for (int32_t i = 0; i < view->count; i++) {
            int64_t end = tails[i].unread_end, first = MAX(end - length, deletion->old_starts[i]);
            if (tails[i].has_old_record || first >= end)
                continue;
            struct reader_range *range = reader_add(reader, view->items[i].topic, view->items[i].partition, first, end);
            if (range == NULL)
                return why_set(failure->why, "Out of memory.");
            range->context = &tails[i];
            tails[i].unread_end = first;
            is_done = false;
        }
        if (is_done || !records_read_windows(reader, &view->cli->client, failure))
            return is_done;
        for (int32_t i = 0; i < view->count; i++)
            if (tails[i].window_offset >= 0) {
                tails[i].kept_offset = tails[i].window_offset;
                tails[i].window_offset = -1;
            }
    }
}

/* The deletion itself needs only Delete on the topic, so a user without Read is not refused. */
static bool records_report_unread(const struct reader_failure *failure)
{
    if (failure->error != KAFKA_ERROR_TOPIC_AUTHORIZATION_FAILED)
        return cli_error("%s Nothing was deleted, because the records may have no timestamp. --before-offset deletes "
                         "records without reading them.",
                         failure->why);
    cli_error("Warning: You may not read the topic, so any records without a timestamp count as old.");
    return true;
}

/* A search by time passes over records without a timestamp, and over those that the time index has lost in a power
 * cut. So the deletion ends after the last record that is known to be old. */
static bool records_keep_tails(struct records_deletion *deletion)
{
    struct group_view *view = &deletion->view;
    struct records_tail *tails = ARENA_ARRAY(&view->cli->arena, struct records_tail, (size_t)view->count);
    struct network *network = client_network(&view->cli->client);
    struct reader_failure failure = {0};
    struct reader reader;
    if (tails == NULL || network == NULL)
        return cli_out_of_memory();
    reader_init(&reader, network, &(struct reader_options){0});
    bool ok = records_read_tails(deletion, &reader, tails, &failure) || records_report_unread(&failure);
    reader_close(&reader);
    for (int32_t i = 0; ok && i < view->count; i++) {
        struct group_position *one = &view->items[i];
        if (tails[i].kept_offset < one->chosen)
            cli_error("Warning: %.*s-%d keeps the offsets %lld to %lld, whose records are newer or have no timestamp. "
                      "To delete them too, use --partition %d --before-offset %lld.",
                      SLICE_ARG(one->topic), one->partition, (long long)tails[i].kept_offset,
                      (long long)one->chosen - 1, one->partition, (long long)one->chosen);
        one->chosen = tails[i].kept_offset;
    }
    return ok;
}

static void records_take_result(struct records_deletion *deletion, const records_result *result)
{
    for (int32_t i = 0; i < deletion->view.count; i++)
        if (deletion->view.items[i].partition == result->partition_index) {
            deletion->errors[i] = result->error_code;
            if (result->error_code == KAFKA_ERROR_NONE)
                deletion->view.items[i].chosen = result->low_watermark;
        }
}

/* A partition for which no result arrives keeps NETWORK_EXCEPTION. */
static void records_delete_at(struct records_deletion *deletion, int32_t leader, records_partition *partitions)
{
    struct group_view *view = &deletion->view;
    struct delete_records_request_delete_records_topic topic = {.name = view->items[0].topic,
                                                                .partitions = {partitions, 0}};
    const struct delete_records_request request = {.topics = {&topic, 1}, .timeout_ms = view->cli->client.timeout_ms};
    struct delete_records_response response;
    for (int32_t i = 0; i < view->count; i++)
        if (view->items[i].leader == leader && deletion->errors[i] == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER) {
            partitions[topic.partitions.count++] =
                (records_partition){.partition_index = view->items[i].partition, .offset = view->items[i].chosen};
            deletion->errors[i] = KAFKA_ERROR_NETWORK_EXCEPTION;
        }
    if (topic.partitions.count == 0 || !cli_call(view->cli, leader, API_DELETE_RECORDS, &request, &response))
        return;
    for (int32_t t = 0; t < response.topics.count; t++)
        for (int32_t p = 0; p < response.topics.items[t].partitions.count; p++)
            records_take_result(deletion, &response.topics.items[t].partitions.items[p]);
}

static bool records_needs_a_leader(const struct records_deletion *deletion)
{
    for (int32_t i = 0; i < deletion->view.count; i++)
        if (deletion->errors[i] == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER)
            return true;
    return false;
}

/* Without new metadata the leaders stay as they are. False: the name belongs to another topic now. */
static bool records_find_leaders(struct group_view *view)
{
    struct metadata_response metadata;
    if (client_metadata(&view->cli->client, &view->items[0].topic, 1, false, &metadata, &view->cli->arena) != ERR_OK ||
        metadata.topics.count != 1)
        return true;
    if (!uuid_equal(metadata.topics.items[0].topic_id, view->metadata.topics.items[0].topic_id))
        return cli_error("The topic %.*s has been deleted meanwhile.", SLICE_ARG(view->items[0].topic));
    view->metadata = metadata;
    for (int32_t p = 0; p < metadata.topics.items[0].partitions.count; p++) {
        const struct metadata_response_metadata_response_partition *partition =
            &metadata.topics.items[0].partitions.items[p];
        for (int32_t i = 0; i < view->count; i++)
            if (view->items[i].partition == partition->partition_index)
                view->items[i].leader = partition->leader_id;
    }
    return true;
}

/* For the partitions whose error is NOT_LEADER_OR_FOLLOWER. It may come again, because a full broker hands over its
 * partitions as soon as the deletion has made room on another one. */
static bool records_delete_at_leaders(struct records_deletion *deletion)
{
    struct group_view *view = &deletion->view;
    struct client *client = &view->cli->client;
    records_partition *partitions = ARENA_ARRAY(&view->cli->arena, records_partition, (size_t)view->count);
    int64_t until_ns = -1;
    if (partitions == NULL)
        return cli_out_of_memory();
    for (;;) {
        for (int32_t i = 0; i < view->metadata.brokers.count; i++)
            records_delete_at(deletion, view->metadata.brokers.items[i].node_id, partitions);
        until_ns = until_ns < 0 ? io_now_ns(client->io) + client->timeout_ms * NS_PER_MS : until_ns;
        if (!records_needs_a_leader(deletion) || client_gives_up(client, until_ns))
            return true;
        client_retry(client, RECORDS_RETRY_MS, until_ns, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
        if (!records_find_leaders(view))
            return false;
        /* A new leader's high watermark may be below that of the old one. */
        for (int32_t i = 0; deletion->deletes_all && i < view->count; i++)
            if (deletion->errors[i] == KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER)
                view->items[i].chosen = RECORDS_LATEST;
    }
}

/* Sets each `end` to the high watermark or -1, and lowers log_ends to the leaders' log end offsets. */
static bool records_read_ends(struct group_view *view, int64_t *log_ends)
{
    const struct group_position *written = group_ask_ends(view, GROUP_LOG_END_OFFSET);
    const struct group_position *committed = written == NULL ? NULL : group_ask_ends(view, GROUP_HIGH_WATERMARK);
    for (int32_t i = 0; committed != NULL && i < view->count; i++) {
        view->items[i].end = committed[i].end;
        if (committed[i].end >= 0) /* a former leader also tells its log end offset */
            log_ends[i] = MIN(log_ends[i], written[i].end >= 0 ? written[i].end : committed[i].end);
    }
    return committed != NULL;
}

/* A full disk may have no room to save the new start, although the records are deleted. */
static bool records_may_go_on(const struct records_deletion *deletion)
{
    for (int32_t i = 0; i < deletion->view.count; i++)
        if (deletion->errors[i] != KAFKA_ERROR_NONE && deletion->errors[i] != KAFKA_ERROR_REQUEST_TIMED_OUT)
            return false;
    return true;
}

/* Chooses the high watermark of each partition that has not reached its log end. False: none has advanced. */
static bool records_choose_newer(struct records_deletion *deletion, const int64_t *log_ends)
{
    bool has_advanced = false;
    for (int32_t i = 0; i < deletion->view.count; i++) {
        struct group_position *one = &deletion->view.items[i];
        if (one->end <= one->chosen || one->chosen >= log_ends[i])
            continue;
        one->chosen = one->end;
        deletion->errors[i] = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
        has_advanced = true;
    }
    return has_advanced;
}

static void records_warn_of_uncommitted(const struct group_view *view, const int64_t *log_ends)
{
    for (int32_t i = 0; i < view->count; i++)
        if (view->items[i].chosen < log_ends[i])
            cli_error("Warning: %.*s-%d has records that are not committed yet. They keep their segment, so repeat "
                      "this command when its followers have caught up.",
                      SLICE_ARG(view->items[i].topic), view->items[i].partition);
}

static bool records_have_reached(const struct group_view *view, const int64_t *log_ends)
{
    for (int32_t i = 0; i < view->count; i++)
        if (view->items[i].chosen < log_ends[i])
            return false;
    return true;
}

/* Deletes up to the leaders' present log end offsets, which it stores in log_ends. That takes several steps if a full
 * follower can copy only a part each time. It gives up if no high watermark advances within the timeout. */
static bool records_delete_to_log_ends(struct records_deletion *deletion, int64_t *log_ends)
{
    struct group_view *view = &deletion->view;
    struct client *client = &view->cli->client;
    int64_t until_ns = io_now_ns(client->io) + client->timeout_ms * NS_PER_MS;
    for (int32_t i = 0; i < view->count; i++)
        log_ends[i] = INT64_MAX;
    while (records_may_go_on(deletion)) {
        if (!records_read_ends(view, log_ends))
            return false;
        if (records_choose_newer(deletion, log_ends)) {
            if (!records_delete_at_leaders(deletion))
                return false;
            until_ns = io_now_ns(client->io) + client->timeout_ms * NS_PER_MS;
        }
        if (records_have_reached(view, log_ends) || client_gives_up(client, until_ns)) {
            records_warn_of_uncommitted(view, log_ends);
            return true;
        }
        client_retry(client, RECORDS_RETRY_MS, until_ns, KAFKA_ERROR_OFFSET_NOT_AVAILABLE);
        if (!records_find_leaders(view))
            return false;
    }
    return true;
}

/* A record that was appended or not yet committed during the first deletion would keep its whole segment. A replica
 * rolls that segment once half of it is deleted, which may take the whole first pass if much was uncommitted. The
 * second pass deletes what was appended until then. */
static bool records_delete_newer(struct records_deletion *deletion)
{
    int64_t *log_ends = ARENA_ARRAY(&deletion->view.cli->arena, int64_t, (size_t)deletion->view.count);
    if (log_ends == NULL)
        return cli_out_of_memory();
    if (!records_delete_to_log_ends(deletion, log_ends))
        return false;
    return !records_have_reached(&deletion->view, log_ends) || records_delete_to_log_ends(deletion, log_ends);
}

static bool records_delete(struct records_deletion *deletion)
{
    for (int32_t i = 0; i < deletion->view.count; i++)
        deletion->errors[i] = KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    return records_delete_at_leaders(deletion) && (!deletion->deletes_all || records_delete_newer(deletion));
}

static bool records_report_error(const struct group_position *one, int16_t error)
{
    char what[80];
    snprintf(what, sizeof what, "Cannot delete records of partition %d of topic", one->partition);
    return cli_refused(what, one->topic, error,
                       error == KAFKA_ERROR_POLICY_VIOLATION
                           ? SLICE_LITERAL("The cleanup.policy of the topic does not include delete.")
                           : SLICE_NULL);
}

static bool records_report(const struct records_deletion *deletion, bool is_dry_run)
{
    const struct group_view *view = &deletion->view;
    struct json *list = view->cli->json ? cli_json_array() : NULL;
    bool ok = true;
    if (!view->cli->json)
        printf("  %9s  %12s  %12s  %12s\n", "partition", "old start", "new start", "end offset");
    for (int32_t i = 0; i < view->count; i++) {
        const struct group_position *one = &view->items[i];
        bool has_failed = deletion->errors[i] != KAFKA_ERROR_NONE;
        if (has_failed)
            ok = records_report_error(one, deletion->errors[i]);
        if (view->cli->json)
            json_push(list, CLI_JSON_OBJECT(
                                {"topic", cli_json_text(one->topic)}, {"partition", cli_json_int(one->partition)},
                                {"old_start", cli_json_int(deletion->old_starts[i])},
                                {"new_start", has_failed ? json_new_null() : cli_json_int(one->chosen)},
                                {"end", cli_json_known(one->end)},
                                {"error", cli_json_word(has_failed ? kafka_error_name(deletion->errors[i]) : NULL)}));
        else if (!has_failed)
            printf("  %9d  %12lld  %12lld  %12s\n", one->partition, (long long)deletion->old_starts[i],
                   (long long)one->chosen, GROUP_KNOWN_CELL(one->end));
    }
    if (view->cli->json)
        cli_print_json(list);
    else if (is_dry_run)
        printf("Nothing was deleted.\n");
    return ok;
}

struct records_unfreed {
    int32_t count;
    int32_t partition; /* one of them */
};

static bool records_deletes_a_part(const struct records_deletion *deletion, int32_t i)
{
    const struct group_position *one = &deletion->view.items[i];
    return one->chosen > deletion->old_starts[i] && one->chosen < one->end;
}

/* Adds the partitions of this leader that have one segment, and keep some of its records. Only Ringmain tells that. */
static void records_find_unfreed(const struct records_deletion *deletion, int32_t leader,
                                 struct records_unfreed *unfreed)
{
    const struct group_view *view = &deletion->view;
    struct arena *arena = &view->cli->arena;
    struct describe_log_dirs_request_describable_log_dir_topic topic = {.topic = view->items[0].topic};
    const struct describe_log_dirs_request request = {.topics = {&topic, 1}, .ringmain_with_traffic = true};
    struct describe_log_dirs_response response;
    for (int32_t i = 0; i < view->count; i++)
        if (view->items[i].leader == leader && records_deletes_a_part(deletion, i))
            ARRAY_APPEND(arena, topic.partitions.items, topic.partitions.count, &view->items[i].partition);
    if (topic.partitions.count == 0 ||
        client_call(&view->cli->client, leader, API_DESCRIBE_LOG_DIRS, &request, &response, arena) != ERR_OK)
        return;
    for (int32_t d = 0; d < response.results.count; d++)
        for (int32_t t = 0; t < response.results.items[d].topics.count; t++) {
            const struct describe_log_dirs_response_describe_log_dirs_topic *logs =
                &response.results.items[d].topics.items[t];
            for (int32_t p = 0; p < logs->partitions.count; p++)
                if (logs->partitions.items[p].ringmain_segment_count == 1 && unfreed->count++ == 0)
                    unfreed->partition = logs->partitions.items[p].partition_index;
        }
}

/* Before the deletion, after which a partition with several segments may have only one left. */
static struct records_unfreed records_count_unfreed(const struct records_deletion *deletion)
{
    const struct group_view *view = &deletion->view;
    struct records_unfreed unfreed = {0};
    bool deletes_a_part = false;
    for (int32_t i = 0; i < view->count; i++)
        deletes_a_part |= records_deletes_a_part(deletion, i);
    if (!deletes_a_part || !topic_sizes_are_allowed(view->cli))
        return unfreed;
    for (int32_t i = 0; i < view->metadata.brokers.count; i++)
        records_find_unfreed(deletion, view->metadata.brokers.items[i].node_id, &unfreed);
    return unfreed;
}

static void records_warn_of_unfreed(const char *topic, struct records_unfreed unfreed)
{
    if (unfreed.count == 0)
        return;
    fflush(stdout);
    cli_error("Warning: This frees no local space for now in %s-%d%s only one segment. A segment is deleted only with "
              "all of its records. `ringmain topic delete-records %s --partition %d --all` deletes all records of that "
              "partition.",
              topic, unfreed.partition,
              unfreed.count == 1 ? ", which has" : CLI_CELL(" and %d more, which have", unfreed.count - 1), topic,
              unfreed.partition);
}

int topic_delete_records(struct cli *cli, const struct delete_records_options *options, bool is_dry_run)
{
    struct records_deletion deletion = {.view.cli = cli, .offset = -1};
    struct cli_time before = {.ms = -1};
    int64_t partition = -1;
    if (!cli_number_in("--partition", options->partition, 0, INT32_MAX, &partition) ||
        !cli_number_in("--before-offset", options->offset, 0, INT64_MAX, &deletion.offset) ||
        !cli_time_parse("--before-timestamp", options->timestamp, &before))
        return CLI_USAGE;
    deletion.timestamp = cli_time_ms(before, io_wall_ms(cli->client.io));
    deletion.deletes_all = options->offset == NULL && options->timestamp == NULL && !is_dry_run;
    bool ok = records_read_partitions(&deletion, cli->words[1], (int32_t)partition) && records_choose(&deletion) &&
              (deletion.timestamp < 0 || records_keep_tails(&deletion));
    if (!ok)
        return CLI_FAILED;
    /* A dry run does not learn whether the topic allows the advised deletion. */
    struct records_unfreed unfreed = is_dry_run ? (struct records_unfreed){0} : records_count_unfreed(&deletion);
    ok = is_dry_run || records_delete(&deletion);
    if (!records_report(&deletion, is_dry_run) || !ok)
        return CLI_FAILED;
    records_warn_of_unfreed(cli->words[1], unfreed);
    return CLI_OK;
}
