/* ringmain consume TOPIC: prints records, from where it is told, until it is told to stop. */
#include "core/wire/batch.h"
#include "core/wire/compress.h"
#include "core/wire/old_messages.h"
#include "core/wire/error.h"
#include "net/client/aborted.h"
#include "net/cli/consumer.h"
#include "net/cli/print.h"

enum { PARTITION_BYTES = 4 << 20, UNPACKED_MAX_BYTES = 512 << 20, WAIT_MS = 500, PAUSE_MS = 200 };
bool consumer_find_leaders(struct consumer *consumer)
{
    struct metadata_response response;
    struct cli *cli = consumer->cli;
    arena_reset(&cli->arena);
    if (client_metadata(&cli->client, &consumer->topic, 1, false, &response, &cli->arena) != ERR_OK) {
        fprintf(stderr, "ringmain: %s\n", cli->client.why);
        return false;
    }
    const struct metadata_response_metadata_response_topic *topic = &response.topics.items[0];
    if (response.topics.count != 1 || topic->error_code != KAFKA_ERROR_NONE)
        return cli_refused("Cannot consume topic", consumer->topic,
                           response.topics.count == 1 ? topic->error_code : KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION,
                           SLICE_NULL);
    consumer->topic_id = topic->topic_id;
    consumer->partition_count = topic->partitions.count;
    for (int32_t i = 0; i < consumer->position_count; i++)
        for (int32_t j = 0; j < topic->partitions.count; j++)
            if (topic->partitions.items[j].partition_index == consumer->positions[i].partition)
                consumer->positions[i].leader = topic->partitions.items[j].leader_id;
    consumer->stale = false;
    return true;
}

static bool take_all_partitions(struct consumer *consumer)
{
    if (!consumer_find_leaders(consumer))
        return false;
    consumer->positions = ARENA_ARRAY(&consumer->kept, struct position, (size_t)consumer->partition_count + 1);
    if (consumer->positions == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < consumer->partition_count; i++)
        if (consumer->only < 0 || consumer->only == i)
            consumer->positions[consumer->position_count++].partition = i;
    if (consumer->position_count == 0)
        fprintf(stderr, "ringmain: Topic %.*s has no partition %lld.\n", SLICE_ARG(consumer->topic),
                (long long)consumer->only);
    return consumer->position_count > 0 && consumer_find_leaders(consumer);
}

/* ---- where to begin ---------------------------------------------------------------------------------------------- */

/* Why there is no answer; KAFKA_ERROR_NONE: *offset is one. A leader that cannot be reached is none. */
static int16_t ask_leader(struct consumer *consumer, const struct position *position, int64_t timestamp,
                          int64_t *offset)
{
    struct list_offsets_request_list_offsets_partition partition;
    struct list_offsets_request_list_offsets_topic topic;
    struct list_offsets_request request;
    struct list_offsets_response response;
    struct client *client = &consumer->cli->client;
    wire_set_defaults(&list_offsets_request_list_offsets_partition_struct, &partition);
    wire_set_defaults(&list_offsets_request_list_offsets_topic_struct, &topic);
    WIRE_DEFAULTS(list_offsets_request_schema, &request);
    partition.partition_index = position->partition;
    partition.timestamp = timestamp;
    topic.name = consumer->topic;
    topic.partitions.items = &partition;
    topic.partitions.count = 1;
    request.replica_id = -1;
    request.isolation_level = consumer->reads_committed; /* the end is then the last stable offset */
    request.timeout_ms = client->timeout_ms;
    request.topics.items = &topic;
    request.topics.count = 1;
    if (position->leader < 0 || client_call(client, position->leader, API_LIST_OFFSETS, &request, &response,
                                            &consumer->cli->arena) != ERR_OK)
        return KAFKA_ERROR_LEADER_NOT_AVAILABLE;
    if (response.topics.count != 1 || response.topics.items[0].partitions.count != 1)
        return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
    *offset = response.topics.items[0].partitions.items[0].offset;
    return response.topics.items[0].partitions.items[0].error_code;
}

/* Leaders may be on the move. */
bool consumer_ask_offset(struct consumer *consumer, const struct position *position, int64_t timestamp, int64_t *offset)
{
    struct client *client = &consumer->cli->client;
    int64_t until_ns = io_now_ns(client->io) + (int64_t)client->timeout_ms * 1000000;
    for (;;) {
        int16_t error = ask_leader(consumer, position, timestamp, offset);
        if (error == KAFKA_ERROR_NONE)
            return true;
        if (client->interrupts > 0)
            return false;
        if (!kafka_error_retriable(error) || client_gives_up(client, until_ns))
            return cli_refused("Cannot list the offsets of topic", consumer->topic, error, SLICE_NULL);
        client_retry(client, PAUSE_MS, until_ns, error);
        if (!consumer_find_leaders(consumer))
            return false;
    }
}

/* With --isolation committed, an offset above the last stable offset may still be below the high watermark. */
static bool is_in_log(struct consumer *consumer, const struct position *position)
{
    struct consumer uncommitted = *consumer;
    int64_t end;
    uncommitted.reads_committed = false;
    return consumer->reads_committed && consumer_ask_offset(&uncommitted, position, FROM_END, &end) &&
           consumer->offset <= end;
}

static bool find_offsets(struct consumer *consumer)
{
    for (int32_t i = 0; i < consumer->position_count; i++) {
        struct position *position = &consumer->positions[i];
        if (!consumer_ask_offset(consumer, position, FROM_END, &position->stop))
            return false;
        if (consumer->exit_at_end && consumer->offset > position->stop && !is_in_log(consumer, position))
            return cli_refused("Cannot fetch from topic", consumer->topic, KAFKA_ERROR_OFFSET_OUT_OF_RANGE, SLICE_NULL);
        if (consumer->offset >= 0)
            position->next = consumer->offset;
        else if (consumer->timestamp == FROM_END)
            position->next = position->stop;
        else if (!consumer_ask_offset(consumer, position, consumer->timestamp, &position->next))
            return false;
        if (position->next < 0) /* no record is that young */
            position->next = position->stop;
        position->written = position->next;
    }
    return true;
}

/* ---- records ----------------------------------------------------------------------------------------------------- */

bool consumer_finished(const struct consumer *consumer)
{
    return consumer->count >= 0 && consumer->printed >= consumer->count;
}

static enum err print_one(struct consumer *consumer, struct position *position, const struct format_record *one)
{
    if (consumer->cli->json && !format_print_json(stdout, one))
        return ERR_NO_MEMORY;
    if (!consumer->cli->json)
        format_print(stdout, consumer->format, one);
    if (ferror(stdout))
        return ERR_CLOSED; /* consumer_round says why */
    consumer->printed++;
    position->next = one->offset + 1;
    return ERR_OK;
}

static enum err print_records(struct consumer *consumer, struct position *position, const struct batch_header *header,
                              struct slice body)
{
    struct batch_records records;
    struct batch_record record;
    enum err err = ERR_OK;
    batch_records_init(&records, body, header->record_count);
    while (!consumer_finished(consumer) && (err = batch_records_next(&records, &record)) == ERR_OK) {
        int64_t offset = header->base_offset + record.offset_delta;
        if (offset < position->next)
            continue;
        struct format_record one = {.topic = consumer->topic,
                                    .partition = position->partition,
                                    .offset = offset,
                                    .timestamp = header->attributes & BATCH_LOG_APPEND_TIME
                                                     ? header->max_timestamp
                                                     : header->base_timestamp + record.timestamp_delta,
                                    .record = &record};
        err = print_one(consumer, position, &one);
        if (err != ERR_OK)
            return err;
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Formats 0 and 1: what Kafka stored before 0.11. */
static enum err print_old_messages(struct consumer *consumer, struct position *position,
                                   const struct batch_header *header, const uint8_t *data)
{
    struct old_messages messages;
    struct old_message message;
    if (!old_message_crc_matches(data, header))
        return ERR_CORRUPT;
    enum err err = old_messages_begin(&messages, consumer->cli->client.mem, data, header, UNPACKED_MAX_BYTES);
    while (err == ERR_OK && !consumer_finished(consumer) &&
           (err = old_messages_next(&messages, &message)) == ERR_OK) {
        const struct batch_record record = {.key = message.key, .value = message.value};
        const struct format_record one = {.topic = consumer->topic,
                                          .partition = position->partition,
                                          .offset = message.offset,
                                          .timestamp = message.timestamp,
                                          .record = &record};
        if (message.offset >= position->next)
            err = print_one(consumer, position, &one);
    }
    old_messages_end(&messages);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err print_batch(struct consumer *consumer, struct position *position, const struct batch_header *header,
                            const uint8_t *batch)
{
    struct slice body = slice_of(batch + BATCH_HEADER_BYTES, header->size - BATCH_HEADER_BYTES);
    enum compress_codec codec = (enum compress_codec)(header->attributes & BATCH_CODEC_MASK);
    if (!batch_crc_matches(batch, header))
        return ERR_CORRUPT;
    if (header->attributes & BATCH_CONTROL)
        return ERR_OK;
    if (codec == COMPRESS_NONE)
        return print_records(consumer, position, header, body);
    struct compress_buffer plain;
    compress_buffer_init(&plain, consumer->cli->client.mem);
    enum err err = compress_unpack(codec, body, UNPACKED_MAX_BYTES, &plain);
    if (err == ERR_OK)
        err = print_records(consumer, position, header, slice_of(plain.data, plain.length));
    compress_buffer_fini(&plain);
    return err;
}

/* The batches of one partition's answer; the last may be cut off. */
static bool print_batches(struct consumer *consumer, struct position *position,
                          const struct fetch_response_partition_data *fetched)
{
    struct batch_header header;
    struct slice data = fetched->records.data;
    struct aborted_filter aborted;
    aborted_begin(&aborted, fetched->aborted_transactions.items,
                  consumer->reads_committed ? fetched->aborted_transactions.count : 0);
    while (!consumer_finished(consumer) && data.length > 0) {
        enum err err = batch_read_stored(data.data, data.length, &header);
        if (err == ERR_AGAIN || (err == ERR_OK && header.size > data.length))
            return true;
        if (err == ERR_OK && header.magic < BATCH_MAGIC)
            err = print_old_messages(consumer, position, &header, data.data);
        else if (err == ERR_OK && !aborted_skips(&aborted, &header, data))
            err = header.magic == BATCH_MAGIC ? print_batch(consumer, position, &header, data.data) : ERR_UNSUPPORTED;
        if (err == ERR_CLOSED)
            return false;
        if (err != ERR_OK) {
            fprintf(stderr, "ringmain: Cannot read partition %d at offset %lld: %s.\n", position->partition,
                    (long long)position->next, err_text(err));
            return false;
        }
        if (!consumer_finished(consumer) && batch_last_offset(&header) >= position->next)
            position->next = batch_last_offset(&header) + 1;
        data = slice_of(data.data + header.size, data.length - header.size);
    }
    return true;
}

static bool take_answer(struct consumer *consumer, const struct fetch_response *response)
{
    if (response->error_code != KAFKA_ERROR_NONE)
        return cli_refused("Cannot fetch from topic", consumer->topic, response->error_code, SLICE_NULL);
    for (int32_t i = 0; i < response->responses.count; i++)
        for (int32_t j = 0; j < response->responses.items[i].partitions.count; j++) {
            const struct fetch_response_partition_data *data = &response->responses.items[i].partitions.items[j];
            struct position *position = NULL;
            for (int32_t k = 0; k < consumer->position_count; k++)
                if (consumer->positions[k].partition == data->partition_index)
                    position = &consumer->positions[k];
            if (position == NULL)
                continue;
            if (data->error_code != KAFKA_ERROR_NONE && !kafka_error_retriable(data->error_code))
                return cli_refused("Cannot fetch from topic", consumer->topic, data->error_code, SLICE_NULL);
            consumer->stale |= data->error_code != KAFKA_ERROR_NONE;
            if (data->error_code != KAFKA_ERROR_NONE)
                consumer->trouble = data->error_code;
            else if (!print_batches(consumer, position, data))
                return false;
        }
    return true;
}

/* One fetch of all partitions that `leader` has. */
static bool fetch(struct consumer *consumer, int32_t leader, bool wait)
{
    struct fetch_request_fetch_topic topic;
    struct fetch_request request;
    struct fetch_response response;
    wire_set_defaults(&fetch_request_fetch_topic_struct, &topic);
    WIRE_DEFAULTS(fetch_request_schema, &request);
    arena_reset(&consumer->cli->arena);
    topic.topic = consumer->topic;
    topic.topic_id = consumer->topic_id;
    topic.partitions.items =
        ARENA_ARRAY(&consumer->cli->arena, struct fetch_request_fetch_partition, (size_t)consumer->position_count);
    if (topic.partitions.items == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < consumer->position_count; i++) {
        const struct position *position = &consumer->positions[i];
        if (position->leader != leader || (consumer->exit_at_end && position->next >= position->stop))
            continue;
        struct fetch_request_fetch_partition *partition = &topic.partitions.items[topic.partitions.count++];
        wire_set_defaults(&fetch_request_fetch_partition_struct, partition);
        partition->partition = position->partition;
        partition->fetch_offset = position->next;
        partition->partition_max_bytes = PARTITION_BYTES;
    }
    request.max_wait_ms = wait ? WAIT_MS : 0;
    request.isolation_level = consumer->reads_committed;
    request.min_bytes = 1;
    request.max_bytes = 16 * PARTITION_BYTES;
    request.topics.items = &topic;
    request.topics.count = 1;
    if (topic.partitions.count == 0)
        return true;
    if (client_call(&consumer->cli->client, leader, API_FETCH, &request, &response, &consumer->cli->arena) == ERR_OK)
        return take_answer(consumer, &response);
    consumer->trouble = KAFKA_ERROR_LEADER_NOT_AVAILABLE; /* another one may lead by now */
    consumer->stale = true;
    return consumer->cli->client.interrupts == 0;
}

bool consumer_at_end(const struct consumer *consumer)
{
    for (int32_t i = 0; i < consumer->position_count; i++)
        if (consumer->positions[i].next < consumer->positions[i].stop)
            return false;
    return true;
}

/* Leaders may be on the move; but who waits for an end wants to hear that none will come. False: gives up. */
static bool bear_trouble(struct consumer *consumer)
{
    struct client *client = &consumer->cli->client;
    int64_t now_ns = io_now_ns(client->io);
    if (consumer->trouble_since_ns == 0)
        consumer->trouble_since_ns = now_ns;
    if (now_ns - consumer->trouble_since_ns < (int64_t)client->timeout_ms * 1000000)
        return true;
    consumer->trouble_since_ns = 0;
    cli_refused("Cannot fetch from topic", consumer->topic, consumer->trouble, SLICE_NULL);
    return !consumer->exit_at_end;
}

/* The other partitions may be fine, but the metadata has to be refreshed until this one has a leader again. */
static bool waits_for_a_leader(const struct consumer *consumer)
{
    for (int32_t i = 0; i < consumer->position_count; i++) {
        const struct position *position = &consumer->positions[i];
        if (position->leader < 0 && !(consumer->exit_at_end && position->next >= position->stop))
            return true;
    }
    return false;
}

bool consumer_round(struct consumer *consumer)
{
    int32_t leaders[CLIENT_LINKS_MAX];
    int count = 0;
    bool ok = true;
    for (int32_t i = 0; i < consumer->position_count; i++) {
        bool known = false;
        for (int j = 0; j < count; j++)
            known = known || leaders[j] == consumer->positions[i].leader;
        if (!known && count < CLIENT_LINKS_MAX && consumer->positions[i].leader >= 0)
            leaders[count++] = consumer->positions[i].leader;
    }
    for (int i = 0; ok && i < count && !consumer_finished(consumer); i++)
        ok = fetch(consumer, leaders[i], count == 1);
    if (!cli_flush())
        return false;
    for (int32_t i = 0; i < consumer->position_count; i++)
        consumer->positions[i].written = consumer->positions[i].next;
    bool is_headless = waits_for_a_leader(consumer);
    if (is_headless)
        consumer->trouble = KAFKA_ERROR_LEADER_NOT_AVAILABLE;
    else if (!consumer->stale)
        consumer->trouble_since_ns = 0;
    if (ok && (consumer->stale || is_headless || count == 0)) { /* a group's member may have no partition */
        if ((consumer->stale || is_headless) && !bear_trouble(consumer))
            return false;
        struct client *client = &consumer->cli->client;
        int64_t since_ns = consumer->trouble_since_ns != 0 ? consumer->trouble_since_ns : io_now_ns(client->io);
        client_retry(client, PAUSE_MS, since_ns + (int64_t)client->timeout_ms * 1000000, consumer->trouble);
        ok = consumer_find_leaders(consumer);
    }
    return ok;
}

static bool run(struct consumer *consumer)
{
    bool ok = take_all_partitions(consumer) && find_offsets(consumer);
    while (ok && !consumer_finished(consumer) && !(consumer->exit_at_end && consumer_at_end(consumer)))
        ok = consumer_round(consumer);
    return ok;
}

static bool choose(struct consumer *consumer, const char *const *texts)
{
    static const char *const names[] = {"--partition", "--offset", "--timestamp", "--count"};
    static const int64_t most[] = {INT32_MAX, INT64_MAX, INT64_MAX, INT64_MAX};
    int64_t *const values[] = {&consumer->only, &consumer->offset, &consumer->timestamp, &consumer->count};
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        if (texts[i] != NULL && !cli_number_in(names[i], texts[i], 0, most[i], values[i]))
            return false;
    }
    consumer->reads_committed = strcmp(texts[4], "committed") == 0;
    if (!consumer->reads_committed && strcmp(texts[4], "uncommitted") != 0)
        return cli_error("--isolation must be committed or uncommitted, not '%s'.", texts[4]);
    const char *wrong = format_check(consumer->format);
    if (wrong != NULL)
        fprintf(stderr, "ringmain: --format is not valid: %s.\n", wrong);
    return wrong == NULL;
}

int consume_command(int argc, char **argv)
{
    const char *texts[5] = {[4] = "uncommitted"};
    const char *group = NULL, *instance = NULL;
    bool beginning = false, end = false;
    struct consumer consumer = {.only = -1, .offset = -1, .timestamp = FROM_BEGINNING, .count = -1, .format = "%v\\n"};
    const struct cli_option options[] = {
        {"--beginning", NULL, "Start at the earliest offset (default).", .flag = &beginning},
        {"--end", NULL, "Start at the latest offset and print only new records.", .flag = &end},
        {"--offset", "N", "Start at offset N.", .texts = &texts[1]},
        {"--timestamp", "MS", "Start at the first record at or after this time (milliseconds since 1970).",
         .texts = &texts[2]},
        {"--partition", "N", "Read only partition N.", .texts = &texts[0]},
        {"--group", "ID", "Join this consumer group and commit the offsets of the printed records.", .texts = &group},
        {"--instance", "ID", "Join as a static member with this group.instance.id.", .texts = &instance},
        {"--count", "N", "Exit after N records.", .texts = &texts[3]},
        {"--exit", NULL, "Exit at the offsets that were the latest when the command started.",
         .flag = &consumer.exit_at_end},
        {"--isolation", "LEVEL",
         "With committed, skip aborted transactions and stop before open ones (default uncommitted).",
         .texts = &texts[4]},
        {"--format", "TEXT",
         "Print each record in this format (default '%v\\n'): %k key, %v or %s value,\n"
         "%K key length, %S value length, %t topic, %p partition, %o offset,\n"
         "%T timestamp, %h headers, %% percent sign, and \\n \\t \\r \\xHH.",
         .texts = &consumer.format},
    };
    struct cli cli = {.usage = "ringmain consume TOPIC [OPTION]...",
                      .examples =
                          "  ringmain consume greetings --exit\n"
                          "  ringmain consume orders --format '%p:%o %k=%v\\n' --partition 0 --offset 100 --count 10\n"
                          "  ringmain consume orders --group billing      # Ctrl-C leaves the group\n"
                          "  ringmain consume orders --json      # each record is a line of JSON\n",
                      .json_help = "Print each record as a JSON document on its own line.",
                      .options = options,
                      .option_count = COUNT_OF(options)};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (cli.word_count != 1 || beginning + end + (texts[1] != NULL) + (texts[2] != NULL) > 1) {
        fprintf(stderr, "ringmain: Give one topic and at most one of --beginning, --end, --offset and --timestamp.\n");
        return cli_misused(&cli);
    }
    if ((group != NULL && (texts[0] != NULL || texts[1] != NULL || texts[2] != NULL)) ||
        (group == NULL && instance != NULL)) {
        fprintf(stderr,
                "ringmain: --instance needs --group, and --group excludes --partition, --offset and --timestamp. "
                "--beginning and --end apply to partitions without a committed offset.\n");
        return CLI_USAGE;
    }
    cli.catch_signals = group != NULL;
    if (end)
        consumer.timestamp = FROM_END;
    consumer.cli = &cli;
    consumer.topic = slice_from_string(cli.words[0]);
    if (!choose(&consumer, texts))
        return CLI_USAGE;
    if (!cli_connect(&cli))
        return CLI_FAILED;
    arena_init(&consumer.kept, cli.client.mem, 64 << 20);
    bool ok = group == NULL ? run(&consumer) : consume_group(&consumer, group, instance);
    arena_fini(&consumer.kept);
    if (cli_is_terminal())
        fprintf(stderr, "Consumed %lld records.\n", (long long)consumer.printed);
    cli_disconnect(&cli);
    return ok ? CLI_OK : CLI_FAILED;
}
