/* ringmain consume TOPIC...: prints records, from where it is told, until it is told to stop. */
#include "core/wire/error.h"
#include "core/wire/internal_topics.h"
#include "io/base/duration.h"
#include "io/base/words.h"
#include "net/tools/cli/records/consume_share.h"
#include "net/tools/cli/records/consume_until.h"
#include "net/tools/cli/records/consumer.h"
#include "net/tools/cli/print.h"

enum { FETCH_BYTES = 8 << 20, MEMORY_BYTES = 128 << 20, PAUSE_MS = 200, LONG_ROUND_MS = 1000, METADATA_MS = 30000 };

/* ---- where to begin ---------------------------------------------------------------------------------------------- */

/* Sets items[i].offset for each of the positions. False: said why. */
static bool list_offsets(struct consumer *consumer, const struct position *positions, struct offsets_query *query,
                         int64_t timestamp)
{
    for (size_t i = 0; i < query->count; i++)
        query->items[i] =
            (struct offsets_item){positions[i].topic, positions[i].partition, .timestamp = timestamp};
    if (offsets_wait(query, &consumer->cli->client))
        return true;
    if (consumer->cli->client.interrupts > 0)
        return false;
    for (size_t i = 0; i < query->count && query->err == ERR_OK; i++)
        if (query->items[i].error != KAFKA_ERROR_NONE)
            return cli_refused("Cannot list the offsets of topic", positions[i].topic, query->items[i].error,
                               SLICE_NULL);
    return query->err == ERR_NO_MEMORY ? cli_out_of_memory() : cli_error("%s", consumer->cli->client.why);
}

const struct offsets_item *consumer_ask_offsets(struct consumer *consumer, const struct position *positions,
                                                int32_t count, int64_t timestamp)
{
    struct offsets_query query = {.items = ARENA_ARRAY(&consumer->cli->arena, struct offsets_item, (size_t)count + 1),
                                  .count = (size_t)count,
                                  .reads_committed = consumer->reads_committed};
    bool is_found = query.items == NULL ? cli_out_of_memory() : list_offsets(consumer, positions, &query, timestamp);
    return is_found ? query.items : NULL;
}

static bool consumer_ask_offset(struct consumer *consumer, const struct position *position, int64_t timestamp,
                                int64_t *offset)
{
    struct offsets_item item;
    struct offsets_query query = {.items = &item, .count = 1, .reads_committed = consumer->reads_committed};
    bool is_found = list_offsets(consumer, position, &query, timestamp);
    *offset = item.offset;
    return is_found;
}

/* With --isolation committed, an offset above the last stable offset may still be below the high watermark. */
bool consumer_is_beyond_log(struct consumer *consumer, const struct position *position, int64_t offset)
{
    struct offsets_item item;
    struct offsets_query query = {.items = &item, .count = 1};
    return offset > position->stop &&
           (!consumer->reads_committed || !list_offsets(consumer, position, &query, FROM_END) || offset > item.offset);
}

static bool find_offsets(struct consumer *consumer)
{
    size_t count = (size_t)consumer->position_count;
    struct offsets_query query = {.items = ARENA_ARRAY(&consumer->kept, struct offsets_item, count),
                                  .count = count,
                                  .reads_committed = consumer->reads_committed};
    if (query.items == NULL)
        return cli_out_of_memory();
    if (!list_offsets(consumer, consumer->positions, &query, FROM_END))
        return false;
    for (size_t i = 0; i < count; i++)
        consumer->positions[i].stop = query.items[i].offset;
    if (consumer->offset < 0 && consumer->timestamp != FROM_END &&
        !list_offsets(consumer, consumer->positions, &query, consumer->timestamp))
        return false;
    for (size_t i = 0; i < count; i++) {
        struct position *position = &consumer->positions[i];
        if (consumer->exit_at_end && consumer_is_beyond_log(consumer, position, consumer->offset))
            return cli_refused("Cannot fetch from topic", position->topic, KAFKA_ERROR_OFFSET_OUT_OF_RANGE, SLICE_NULL);
        position->next = consumer->offset >= 0 ? consumer->offset : query.items[i].offset;
        if (consumer->last_count > 0)
            position->next = MAX(position->next, position->stop - consumer->last_count);
        position->seeks_start = consumer->offset < 0 && consumer->timestamp > 0 && position->next >= 0;
        consumer->seeking_count += position->seeks_start;
        if (position->next < 0) /* no record is that young */
            position->next = position->stop;
        position->stop = MIN(position->stop, consumer->end_offset);
        position->written = position->next;
        position->next_epoch = position->written_epoch = -1;
    }
    return true;
}

/* ---- records ----------------------------------------------------------------------------------------------------- */

bool consumer_finished(const struct consumer *consumer)
{
    return consumer->count >= 0 && consumer->printed >= consumer->count;
}

bool consumer_at_end(const struct consumer *consumer)
{
    for (int32_t i = 0; i < consumer->position_count; i++)
        if (consumer->positions[i].next < consumer->positions[i].stop)
            return false;
    return true;
}

/* A group changes the positions between two rounds. */
static bool reader_has_positions(const struct consumer *consumer)
{
    bool is_same = consumer->range_count == consumer->position_count;
    for (int32_t i = 0; is_same && i < consumer->position_count; i++) {
        const struct position *position = &consumer->positions[i];
        is_same = position->range != NULL && position->range->next_offset == position->next;
    }
    return is_same;
}

static bool give_positions_to_reader(struct consumer *consumer)
{
    reader_clear(&consumer->reader);
    consumer->range_count = -1;
    for (int32_t i = 0; i < consumer->position_count; i++) {
        struct position *position = &consumer->positions[i];
        bool has_end = consumer->exit_at_end || position->has_reached_until;
        position->range = reader_add(&consumer->reader, position->topic, position->partition,
                                     position->next < 0 ? OFFSETS_EARLIEST : position->next,
                                     has_end ? position->stop : READER_NO_END);
        if (position->range == NULL)
            return cli_out_of_memory();
        reader_set_leader_epoch(position->range, position->next_epoch);
    }
    consumer->range_count = consumer->position_count;
    return true;
}

/* A later release may write records that this one does not know, so those do not end the command. */
static bool consumer_decode_internal(struct consumer *consumer, const struct format_record *record,
                                     enum frame_part part, struct slice *bytes, bool *is_decoded)
{
    struct json_writer *json = &consumer->decoded[part];
    enum err err = part == FRAME_KEY ? internal_key_to_json(record->topic, *bytes, json)
                                     : internal_value_to_json(record->topic, record->record->key, *bytes, json);
    *is_decoded = err == ERR_OK;
    if (err == ERR_NO_MEMORY)
        return cli_out_of_memory();
    if (err == ERR_OK)
        *bytes = json_writer_text(json);
    else if (err != ERR_NOT_FOUND)
        cli_error("The %s at offset %lld of %s is printed as it is: %s.", registry_part_name(part),
                  (long long)record->offset, consumer_name_partition(consumer, record->topic, record->partition),
                  internal_error_text(err));
    return true;
}

static bool consumer_decode(struct consumer *consumer, const struct format_record *record, enum frame_part part,
                            struct slice *bytes, bool *is_decoded)
{
    if (internal_topic_is_known(record->topic))
        return consumer_decode_internal(consumer, record, part, bytes, is_decoded);
    struct json_writer *json = &consumer->decoded[part];
    struct registry_value value;
    enum registry_result result =
        registry_decode(consumer->registry.client, NULL, record->topic, part, *bytes, record->record->headers, &value);
    if (result == REGISTRY_UNFRAMED || result == REGISTRY_MAY_BE_NUMBER)
        return true;
    consumer->bad_record_count += result == REGISTRY_BAD_RECORD;
    if (result != REGISTRY_DONE)
        return cli_error("Cannot decode the %s at offset %lld of %s: %s.", registry_part_name(part),
                         (long long)record->offset,
                         consumer_name_partition(consumer, record->topic, record->partition), value.why);
    json_writer_reset(json);
    json_write_json(json, value.json);
    *bytes = json_writer_text(json);
    *is_decoded = true;
    return !json->buffer.failed || cli_out_of_memory();
}

bool consumer_print(struct consumer *consumer, struct slice topic, int32_t partition, const struct fetched_record *data)
{
    struct batch_record content = {
        .key = data->key, .value = data->value, .header_count = data->header_count, .headers = data->headers};
    struct format_record one = {.topic = topic,
                                      .partition = partition,
                                      .offset = data->offset,
                                      .timestamp = data->timestamp,
                                      .record = &content};
    bool is_printed = true;
    struct slice key = data->key; /* decoding the value of an internal topic needs the key's bytes */
    if (consumer->decodes && (!consumer_decode(consumer, &one, FRAME_KEY, &key, &one.has_json_key) ||
                              !consumer_decode(consumer, &one, FRAME_VALUE, &content.value, &one.has_json_value)))
        return false;
    content.key = key;
    if (consumer->cli->json)
        is_printed = format_print_json(stdout, &one) || cli_out_of_memory();
    else if (consumer->property_count > 0)
        formatter_print(&consumer->formatter, partition, data, &content);
    else
        format_print(stdout, consumer->format, &one);
    is_printed = is_printed && !ferror(stdout); /* cli_flush says why */
    consumer->printed += is_printed;
    return is_printed;
}

/* The offset at which --exit was to stop may be gone too. */
static bool rewind_after_truncation(struct consumer *consumer, struct reader_range *range, int64_t offset)
{
    int64_t end_offset = range->end_offset;
    for (int32_t i = 0; consumer->exit_at_end && i < consumer->position_count; i++) {
        struct position *position = &consumer->positions[i];
        if (position->range != range)
            continue;
        if (!consumer_ask_offset(consumer, position, FROM_END, &end_offset))
            return false;
        position->stop = end_offset = MIN(end_offset, consumer->end_offset);
    }
    reader_seek(&consumer->reader, range, offset, end_offset);
    return true;
}

/* Without --exit, an error that may pass is reported, and the command goes on. */
static bool report_failure(struct consumer *consumer)
{
    const struct reader_failure *failure = &consumer->reader.failure;
    if (failure->range == NULL || failure->err == ERR_NO_MEMORY)
        return cli_out_of_memory();
    struct slice topic = failure->range->topic;
    if (failure->is_truncated) {
        cli_error("%s Continuing at offset %lld.", failure->why, (long long)failure->truncation_offset);
        return rewind_after_truncation(consumer, failure->range, failure->truncation_offset);
    }
    if (failure->error == KAFKA_ERROR_NONE)
        return cli_error("Cannot read %s at offset %lld: %s.",
                         consumer_name_partition(consumer, topic, failure->range->partition),
                         (long long)failure->range->next_offset, err_text(failure->err));
    if (failure->error == KAFKA_ERROR_OFFSET_OUT_OF_RANGE && consumer->group != NULL)
        return cli_error("Cannot fetch from topic '%.*s': OFFSET_OUT_OF_RANGE: partition %d does not have the group's "
                         "offset. To continue at the nearest one, run `ringmain group reset-offsets GROUP --topic %.*s "
                         "--partition %d --to-offset %lld`.",
                         SLICE_ARG(topic), failure->range->partition, SLICE_ARG(topic),
                         failure->range->partition, (long long)failure->range->next_offset);
    if (failure->error == KAFKA_ERROR_OFFSET_OUT_OF_RANGE && failure->range->next_offset != consumer->offset)
        return cli_error("Cannot fetch from topic '%.*s': OFFSET_OUT_OF_RANGE: partition %d no longer has offset %lld. "
                         "Retention or DeleteRecords has probably deleted records that had not been read yet.",
                         SLICE_ARG(topic), failure->range->partition, (long long)failure->range->next_offset);
    if (failure->err != ERR_OK)
        cli_error("%s", failure->why);
    else
        cli_refused("Cannot fetch from topic", topic, failure->error, SLICE_NULL);
    return failure->is_retriable && !consumer->exit_at_end;
}

/* By the wall clock, because the other one stands still until the event loop runs again. */
bool consumer_round_is_long(const struct consumer *consumer)
{
    int64_t passed_ms = io_wall_ms(consumer->cli->client.io) - consumer->round_began_ms;
    return passed_ms >= LONG_ROUND_MS || passed_ms < 0;
}

/* ListOffsets also finds transaction markers, whose time may be much later than that of the records after them. */
static bool consumer_is_before_start(struct consumer *consumer, const struct reader_record *record)
{
    if (consumer->seeking_count == 0)
        return false;
    while (consumer->positions[consumer->last_position].range != record->range)
        consumer->last_position = (consumer->last_position + 1) % consumer->position_count;
    struct position *position = &consumer->positions[consumer->last_position];
    if (position->seeks_start && record->data.timestamp >= consumer->timestamp) {
        position->seeks_start = false;
        consumer->seeking_count--;
    }
    return position->seeks_start;
}

/* Prints what is buffered, or else what the next response brings. */
static bool print_fetched(struct consumer *consumer)
{
    struct reader *reader = &consumer->reader;
    struct client *client = &consumer->cli->client;
    int64_t fetch_count = reader->fetch_count, printed = consumer->printed;
    while (!consumer_finished(consumer) && client->interrupts == 0) {
        struct reader_record record;
        enum reader_result result = reader_next(reader, &record);
        if (result == READER_RECORD &&
            (consumer_is_before_start(consumer, &record) || consume_until_ends_partition(consumer, &record)))
            continue;
        if (result == READER_RECORD &&
            !consumer_print(consumer, record.range->topic, record.range->partition, &record.data)) {
            reader_unread(reader);
            return false;
        }
        if (result == READER_RECORD && consumer->group != NULL && consumer_round_is_long(consumer))
            break;
        if (result == READER_FAILED)
            return report_failure(consumer);
        /* A group's member may have no partition, and all of them may end before the time of --until has come. */
        if (result == READER_END && (consumer->position_count == 0 || !consumer->exit_at_end))
            client_pause(client, PAUSE_MS);
        bool has_news =
            reader->fetch_count != fetch_count || consumer->printed != printed || reader->retried_error != 0;
        if (result == READER_END || (result == READER_WAIT && has_news))
            break;
        if (result == READER_WAIT)
            client->turn(client);
    }
    return true;
}

/* The reader retries by itself. The command ends if the topic or the whole cluster is gone. */
static bool check_trouble(struct consumer *consumer)
{
    struct client *client = &consumer->cli->client;
    int64_t now_ns = io_now_ns(client->io);
    int16_t trouble = consumer->reader.retried_error;
    if (trouble == KAFKA_ERROR_NONE || client->interrupts > 0 || consumer_finished(consumer))
        return true;
    if (now_ns - consumer->trouble_last_ns > (int64_t)CLIENT_SLOW_MS * 1000000)
        consumer->trouble_since_ns = now_ns;
    consumer->trouble_last_ns = now_ns;
    consumer->reader.retried_error = KAFKA_ERROR_NONE;
    if (consumer->reader.retried_why != NULL) {
        why_set(client->why, "%s", consumer->reader.retried_why);
        trouble = KAFKA_ERROR_NONE;
    }
    client_retry(client, PAUSE_MS, consumer->trouble_since_ns + (int64_t)client->timeout_ms * 1000000, trouble);
    return client->interrupts > 0 || consumer_find_leaders(consumer);
}

bool consumer_round(struct consumer *consumer)
{
    if (!reader_has_positions(consumer) && !give_positions_to_reader(consumer))
        return false;
    consumer->round_began_ms = io_wall_ms(consumer->cli->client.io);
    bool ok = print_fetched(consumer);
    for (int32_t i = 0; i < consumer->position_count; i++) {
        consumer->positions[i].next = consumer->positions[i].range->next_offset;
        consumer->positions[i].next_epoch = consumer->positions[i].range->leader_epoch;
        if (!reader_is_unresolved(consumer->positions[i].range))
            consumer->positions[i].topic_id = reader_topic_id(consumer->positions[i].range);
    }
    if (!cli_flush())
        return false;
    for (int32_t i = 0; i < consumer->position_count; i++) {
        consumer->positions[i].written = consumer->positions[i].next;
        consumer->positions[i].written_epoch = consumer->positions[i].next_epoch;
    }
    return ok && check_trouble(consumer);
}

static bool run(struct consumer *consumer)
{
    struct io *io = consumer->cli->client.io;
    int64_t metadata_ns = io_now_ns(io);
    bool ok = consumer_take_all_partitions(consumer) && find_offsets(consumer);
    while (ok && !consumer_finished(consumer) && !(consumer->exit_at_end && consumer_at_end(consumer))) {
        bool follows_topics = consumer->only < 0 && !consumer->exit_at_end, is_due = consume_until_is_due(consumer);
        if (follows_topics && (is_due || io_now_ns(io) - metadata_ns >= METADATA_MS * NS_PER_MS)) {
            ok = consumer_take_added_partitions(consumer);
            metadata_ns = io_now_ns(io);
        }
        ok = ok && (is_due ? consume_until_set_stops(consumer) : consumer_round(consumer));
    }
    return ok;
}

static bool consume(struct consumer *consumer, const char *group, const char *instance)
{
    struct network *network = client_network(&consumer->cli->client);
    if (network == NULL)
        return cli_out_of_memory();
    const struct reader_options options = {.reads_committed = consumer->reads_committed,
                                           .keeps_order = consumer->exit_at_end,
                                           .first_fetch_bytes = FETCH_BYTES,
                                           .fetch_bytes = FETCH_BYTES,
                                           .buffer_bytes = (size_t)cli_default_memory(MEMORY_BYTES) / 2};
    reader_init(&consumer->reader, network, &options);
    arena_init(&consumer->kept, network->mem, 64 << 20);
    bool ok = group == NULL ? run(consumer) : consume_group(consumer, group, instance);
    arena_fini(&consumer->kept);
    reader_close(&consumer->reader);
    return ok;
}

/* N, or as in rpk FIRST:END, where either may be left out and END may be the word end. */
static bool consume_choose_range(struct consumer *consumer, const char *text)
{
    const char *colon = text == NULL ? NULL : strchr(text, ':');
    if (text != NULL && text[0] == '+')
        cli_error("Warning: The offset %s is not counted from the start of the partition, as it is in rpk.", text);
    if (colon == NULL)
        return cli_number_in("--offset", text, 0, INT64_MAX, &consumer->offset);
    const char *first = arena_string(cli_value_arena(), text, (size_t)(colon - text)), *end = colon + 1;
    if (first == NULL)
        return cli_out_of_memory();
    consumer->exit_at_end |= *end != '\0';
    return (*first == '\0' || cli_number_in("--offset", first, 0, INT64_MAX, &consumer->offset)) &&
           (*end == '\0' || strcmp(end, "end") == 0 ||
            cli_number_in("The end of --offset", end, MAX(consumer->offset, 0), INT64_MAX, &consumer->end_offset));
}

static bool choose(struct consumer *consumer, const char *const *texts)
{
    if (!cli_number_in("--partition", texts[0], 0, INT32_MAX, &consumer->only) ||
        !consume_choose_range(consumer, texts[1]) ||
        !cli_time_parse("--timestamp", texts[2], &consumer->start) ||
        !cli_time_parse("--until", texts[6], &consumer->until) ||
        !cli_number_in("--count", texts[3], 0, INT64_MAX, &consumer->count) ||
        !cli_number_in("--last", texts[5], 1, INT64_MAX, &consumer->last_count) ||
        !formatter_init(&consumer->formatter, consumer->properties, consumer->property_count))
        return false;
    consumer->has_until = texts[6] != NULL;
    if (consumer->topic_count > 1 && (consumer->offset >= 0 || consumer->end_offset != INT64_MAX))
        return cli_error("--offset needs a single topic. For several, use --timestamp, --until or --last.");
    if (consumer->property_count > 0 && (consumer->format != NULL || consumer->cli->json))
        return cli_error("The formatter's properties exclude --format and --json.");
    if (consumer->format == NULL)
        consumer->format = "%v\\n";
    consumer->reads_committed = strcmp(texts[4], "committed") == 0;
    if (!consumer->reads_committed && strcmp(texts[4], "uncommitted") != 0)
        return cli_error("--isolation must be committed or uncommitted, not '%s'.", texts[4]);
    const char *wrong = format_check(consumer->format);
    if (wrong != NULL)
        cli_error("--format is not valid: %s.", wrong);
    return wrong == NULL;
}

/* Kafka's console consumer takes its defaults from the client file. In the command's own form, the file only secures
 * the connection. Its group is never joined, because that would take records from the application whose file it is. */
static bool consume_use_file(struct consumer *consumer)
{
    const struct cli *cli = consumer->cli;
    if (!consumer->has_isolation && words_equal(slice_from_string(cli->file.isolation_level), "read_committed")) {
        consumer->reads_committed = cli->is_console_consumer;
        if (!consumer->reads_committed)
            cli_error("Warning: %s: isolation.level is ignored. To skip aborted records, add --isolation committed.",
                      cli->command_config);
    }
    if (cli->is_console_consumer && cli->file.group_id != NULL && consumer->group == NULL)
        cli_error("Warning: %s: group.id is ignored. To join the group and commit offsets, add --group %s.",
                  cli->command_config, cli->file.group_id);
    struct slice reset = slice_from_string(cli->file.auto_offset_reset);
    if (!cli->has_default_start || consumer->only >= 0 || reset.length == 0 || words_equal(reset, "latest"))
        return true;
    consumer->start.ms = FROM_BEGINNING;
    return words_equal(reset, "earliest") ||
           cli_error("%s: auto.offset.reset=%.*s is not supported. Add --beginning or --end.", cli->command_config,
                     SLICE_ARG(reset));
}

static int consume_connect(struct consumer *consumer, const char *group, const char *instance, const char *share,
                           enum share_acknowledge_type type)
{
    struct cli *cli = consumer->cli;
    if (!cli_connect(cli))
        return CLI_FAILED;
    if (share == NULL && !consume_use_file(consumer))
        return cli_finish(cli, false);
    cli->client.reports_silent_brokers = true; /* otherwise one looks like a topic without new records */
    int64_t now_ms = io_wall_ms(cli->client.io);
    consumer->timestamp = cli_time_ms(consumer->start, now_ms);
    if (!consume_until_begin(consumer, now_ms))
        return cli_finish_with(cli, CLI_USAGE);
    for (int part = 0; part < FRAME_PART_COUNT; part++)
        json_writer_init(&consumer->decoded[part], cli->client.mem, SIZE_MAX / 2);
    bool ok = (!consumer->decodes || cli_registry_open(&consumer->registry, cli)) &&
              (share != NULL ? consume_share(consumer, share, type) : consume(consumer, group, instance));
    if (cli_is_terminal())
        fprintf(stderr, "Consumed %lld records.\n", (long long)consumer->printed);
    for (int part = 0; part < FRAME_PART_COUNT; part++)
        json_writer_fini(&consumer->decoded[part]);
    cli_registry_close(&consumer->registry);
    return cli_finish(cli, ok);
}

static const char consume_examples[] =
    "  ringmain consume greetings --exit\n"
    "  ringmain consume orders --last 10 --exit\n"
    "  ringmain consume orders payments --timestamp 2h --until 1h --format '%t %v\\n'\n"
    "  ringmain consume orders --format '%p:%o %k=%v\\n' --partition 0 --offset 100 --count 10\n"
    "  ringmain consume orders --group billing      # Ctrl-C leaves the group\n"
    "  ringmain consume jobs --share workers        # a queue: each record goes to one member\n"
    "  ringmain consume orders --json      # each record is a line of JSON\n";

static const char consume_until_help[] =
    "End each partition before its first record at or after this time, or else at its end,\n"
    "and exit. If the time is in the future, print new records until then.";

static const char consume_format_help[] =
    "Print each record in this format (default '%v\\n'): %k key, %v or %s value,\n"
    "%K key length, %S value length, %t topic, %p partition, %o offset,\n"
    "%T timestamp, %h headers, %% percent sign, and \\n \\t \\r \\xHH.";

int consume_command(int argc, char **argv)
{
    const char *texts[7] = {0};
    const char *group = NULL, *instance = NULL, *share = NULL;
    bool beginning = false, end = false, reject = false;
    struct consumer consumer = {.only = -1, .offset = -1, .end_offset = INT64_MAX, .count = -1};
    const struct cli_option options[] = {
        {"--beginning", NULL, "Start at the earliest offset (default).", .flag = &beginning},
        {"--end", NULL, "Start at the latest offset and print only new records.", .flag = &end},
        {"--offset", "N", "Start at offset N. With N:M, exit before offset M, or at the end if that comes first.",
         .texts = &texts[1]},
        {"--timestamp", "TIME", "Start at the first record at or after this time.", .texts = &texts[2]},
        {"--until", "TIME", consume_until_help, .texts = &texts[6]},
        {"--last", "N", "Start N offsets before the end of each partition.", .texts = &texts[5]},
        {"--partition", "N", "Read only partition N.", .texts = &texts[0]},
        {"--group", "GROUP", "Join this consumer group and commit the offsets of the printed records.",
         .texts = &group},
        {"--instance", "ID", "Join as a static member with this group.instance.id.", .texts = &instance},
        {"--share", "GROUP", "Join this share group, and accept each record that has been printed.",
         .texts = &share},
        {"--reject", NULL, "With --share: reject the records, which sends them to the group's dead-letter queue.",
         .flag = &reject},
        {"--count", "N", "Exit after N records.", .texts = &texts[3]},
        {"--exit", NULL,
         "Exit at the offsets that were the latest when the command started;\n"
         "with --share, after two seconds without a record.",
         .flag = &consumer.exit_at_end},
        {"--isolation", "LEVEL",
         "With committed, skip aborted transactions and stop before open ones (default uncommitted).",
         .texts = &texts[4]},
        {"--format", "TEXT", consume_format_help, .texts = &consumer.format},
        {"--formatter-property", "KEY=VALUE",
         "Print as Kafka's console consumer does, with a property such as print.key=true.\nMay be repeated.",
         .texts = consumer.properties, .count = &consumer.property_count},
        {"--decode", NULL, "Print keys and values that name a schema, and those of internal topics, as JSON.",
         .flag = &consumer.decodes},
        CLI_REGISTRY_OPTIONS(consumer.registry),
    };
    struct cli cli = {.usage = "ringmain consume TOPIC... [OPTION]...",
                      .examples = consume_examples,
                      .json_help = "Print each record as a JSON document on its own line.",
                      CLI_OPTIONS(options),
                      .rules = {{RULE_AT_MOST_ONE, "--beginning --end --offset --last --timestamp", NULL},
                                {RULE_EXCLUDES, "--group", "--share --partition --offset --last --timestamp"},
                                {RULE_EXCLUDES, "--until", "--share"},
                                {RULE_NEEDS, "--instance", "--group"},
                                {RULE_NEEDS, "--reject", "--share"},
                                {RULE_NEEDS, "--schema-registry --schema-context", "--decode"}}};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    consumer.has_isolation = texts[4] != NULL;
    if (!consumer.has_isolation)
        texts[4] = "uncommitted";
    bool has_position = texts[0] != NULL || texts[1] != NULL || texts[2] != NULL || texts[5] != NULL;
    if (share != NULL && (has_position || beginning || end || strcmp(texts[4], "uncommitted") != 0))
        return cli_exit_with(CLI_USAGE, "--share excludes --partition, --isolation and the options that say where to "
                                        "start. The group's settings share.auto.offset.reset and share.isolation.level "
                                        "decide that: see ringmain config --help.");
    cli.catch_signals = cli.changes = group != NULL || share != NULL;
    consumer.start.ms = end ? FROM_END : FROM_BEGINNING;
    consumer.cli = &cli;
    consumer.group = group;
    consumer_take_topics(&consumer);
    if (!choose(&consumer, texts))
        return CLI_USAGE;
    return consume_connect(&consumer, group, instance, share, reject ? SHARE_REJECT : SHARE_ACCEPT);
}
