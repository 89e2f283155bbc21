/* ringmain produce TOPIC [FILE]...: one record a line, from files or standard input. */
#include "core/wire/batch.h"
#include "core/wire/error.h"
#include "io/base/buffer.h"
#include "io/base/text_file.h"
#include "io/real/console.h"
#include "net/tools/cli/cli.h"
#include "net/tools/cli/print.h"
#include "net/tools/cli/records/record_line.h"
#include "net/tools/cli/schema/options.h"
#include "net/client/produce/partitioner.h"
#include "net/client/produce/sender.h"

/* Who types, or a pipe that comes to rest, does not wait for a full batch. */
enum { LINGER_MS = 20, CHUNK_BYTES = 64 * 1024, PROGRESS_NS = 200000000, TRANSACTION_TIMEOUT_MS = 60000 };
enum { LINGER_MAX_NS = 500000000 }; /* for a pipe that is never idle for LINGER_MS */
enum { LOOK_MS = 100 }; /* for a signal, while no input comes */
enum { SEPARATOR_MAX = 256 };
enum { JSON_LINE_MAX_BYTES = 6 * SENDER_RECORD_MAX_BYTES }; /* a byte may be written as \u0000 */

struct produce {
    struct cli *cli;
    struct sender *sender;
    struct slice topic;
    int64_t forced; /* --partition, -1: none */
    const struct partitioner *partitioner;
    int16_t acks;
    int codec;
    bool unordered;     /* --no-idempotence */
    const char *txn_id; /* --transactional-id, NULL: none */
    int64_t txn_timeout_ms;
    struct transaction transaction;
    char separator[SEPARATOR_MAX]; /* its escapes as in consume's --format */
    size_t separator_length;       /* 0: none */
    const char *key;               /* --key: of the lines that have none of their own */
    bool requires_key;             /* --require-key */
    const char *null;              /* --null: what stands for no data */
    uint8_t headers[4096];
    size_t headers_length;
    int32_t header_count;
    struct buffer line; /* its beginning, until the end has come */
    int64_t record_count, byte_count;
    int input;                        /* which one is read: a word of the command, 0: standard input */
    int64_t lines[CLI_WORDS_MAX + 1]; /* that stood before it, in all inputs together */
    int64_t began_ns, shown_ns, flushed_ns;
    int64_t line_count; /* including the blank ones that are skipped */
    struct cli_registry registry;
    struct cli_encoding encoding;
    struct registry_encoder encoders[FRAME_PART_COUNT];
    struct arena encoded;
    bool is_raw; /* only LF has a meaning */
    bool has_missed_separator;
    bool reads_json, keeps_partition, keeps_timestamp;
    struct record_line parsed;
};

/* Of a line's number in all inputs together: which one it is in. */
static int input_of(const struct produce *produce, int64_t number)
{
    int input = produce->input;
    while (input > 1 && produce->lines[input] >= number)
        input--;
    return input;
}

static const char *name_of(const struct produce *produce, int input)
{
    return input == 0 ? "standard input" : produce->cli->words[input];
}

static const char *produce_refusal_hint(const struct produce *produce, const struct sender_refusal *refusal)
{
    if (refusal->error == KAFKA_ERROR_MESSAGE_TOO_LARGE && strstr(refusal->message, "max.message.bytes") == NULL)
        return " (See the topic's max.message.bytes.)";
    if (strstr(refusal->message, "without key") != NULL && !produce->reads_json)
        return " (Each line needs a key, followed by the text of --key-separator, or use --key.)";
    return "";
}

/* The lines that a broker will never take; what stood before them is in the topic. */
static bool refused_lines(const struct produce *produce, const struct sender_refusal *refusal)
{
    int input = input_of(produce, refusal->first);
    int64_t before = produce->lines[input];
    char last[32] = "";
    if (refusal->last > refusal->first)
        snprintf(last, sizeof last, " to %lld", (long long)(refusal->last - before));
    const char *why = refusal->message[0] != '\0' ? refusal->message : kafka_error_text(refusal->error);
    cli_error("%s, line %lld%s: Topic %.*s rejected the input: %s: %s%s", name_of(produce, input),
              (long long)(refusal->first - before), last, SLICE_ARG(produce->topic), kafka_error_name(refusal->error),
              why, produce_refusal_hint(produce, refusal));
    if (refusal->is_incomplete)
        cli_error("Some of the earlier lines were not written either.");
    return false;
}

static bool fine(struct produce *produce, enum err err)
{
    if (err == ERR_OK)
        return true;
    const struct sender_refusal *refusal = produce->sender == NULL ? NULL : sender_refusal(produce->sender);
    if (err == ERR_INVALID && refusal != NULL && refusal->first >= 0)
        return refused_lines(produce, refusal);
    if (err == ERR_INVALID && refusal != NULL && refusal->error != KAFKA_ERROR_NONE)
        return cli_refused("Cannot produce to topic", produce->topic, refusal->error,
                           refusal->message[0] == '\0' ? SLICE_NULL : slice_from_string(refusal->message));
    if (produce->cli->client.interrupts > 0)
        return false; /* it was meant to end */
    cli_error("%s", err == ERR_NO_MEMORY ? "Out of memory." : produce->cli->client.why);
    return false;
}

/* On a terminal, a few times a second: what brokers have taken so far. */
static void show_progress(struct produce *produce)
{
    struct io *io = produce->cli->client.io;
    int64_t now_ns = io_now_ns(io);
    if (now_ns - produce->shown_ns < PROGRESS_NS || !cli_is_terminal())
        return;
    double seconds = (double)(now_ns - produce->began_ns) / 1e9;
    produce->shown_ns = now_ns;
    fprintf(stderr, "\r%lld records, %.1f MB read, %lld acknowledged, %.1f MB/s\033[K",
            (long long)produce->record_count, (double)produce->byte_count / 1e6,
            (long long)sender_acknowledged(produce->sender),
            (double)produce->byte_count / 1e6 / (seconds > 0 ? seconds : 1));
}

/* Before the command ends for its input: without a transaction, the earlier lines are still written. */
static bool produce_write_earlier(struct produce *produce)
{
    return produce->txn_id != NULL || fine(produce, sender_flush(produce->sender));
}

static bool produce_fail_line(struct produce *produce, const char *why)
{
    if (!produce_write_earlier(produce))
        return false;
    return cli_error("%s, line %lld: %s", name_of(produce, produce->input),
                     (long long)(produce->line_count - produce->lines[produce->input]), why);
}

/* A key that is a string needs no quotation marks. */
static bool produce_encode(struct produce *produce, enum frame_part part, struct slice *bytes)
{
    bool is_text = part == FRAME_KEY && (bytes->length == 0 || bytes->data[0] != '"');
    const char *why =
        registry_encoder_apply(&produce->encoders[part], produce->registry.client,
                               is_text ? registry_encode_text : registry_encode, &produce->encoded, bytes);
    if (why == NULL)
        return true;
    char sentence[WHY_SIZE];
    why_set(sentence, "Cannot encode the %s: %s.", registry_part_name(part), why);
    return produce_fail_line(produce, sentence);
}

/* partition: -1 if the key decides. */
static bool produce_send(struct produce *produce, int32_t partition, const struct sender_record *record,
                         size_t line_bytes)
{
    if (partition < 0)
        partition = partitioner_choose(produce->partitioner, record->key, sender_partitions(produce->sender));
    if (partition == PARTITIONER_ANY)
        partition = sender_choose(produce->sender, SLICE_NULL);
    if (!fine(produce, sender_add(produce->sender, partition, record)))
        return false;
    produce->record_count++;
    produce->byte_count += (int64_t)line_bytes;
    return true;
}

static bool produce_read_json(struct produce *produce, struct slice line, struct sender_record *record,
                              int32_t *partition, char why[WHY_SIZE])
{
    struct record_line *parsed = &produce->parsed;
    if (!record_line_read(parsed, line, why))
        return false;
    if (produce->keeps_timestamp && !record_line_timestamp(parsed, &record->timestamp_ms, why))
        return false;
    if (produce->keeps_partition && !record_line_partition(parsed, partition, why))
        return false;
    if (*partition >= sender_partitions(produce->sender))
        return why_set(why, "Topic %.*s has no partition %d.", SLICE_ARG(produce->topic), *partition);
    buffer_append(&parsed->headers, slice_of(produce->headers, produce->headers_length));
    if (parsed->headers.failed)
        return why_set(why, "Out of memory.");
    record->key = parsed->key;
    record->value = parsed->value;
    record->headers = buffer_slice(&parsed->headers);
    record->header_count = parsed->header_count + produce->header_count;
    return record->key.length + record->value.length + record->headers.length <= SENDER_RECORD_MAX_BYTES ||
           why_set(why, "The record is larger than %d bytes.", SENDER_RECORD_MAX_BYTES);
}

static bool produce_add_json(struct produce *produce, struct slice line)
{
    struct sender_record record = {.timestamp_ms = io_wall_ms(produce->cli->client.io), .number = produce->line_count};
    int32_t partition = (int32_t)produce->forced;
    char why[WHY_SIZE];
    if (!produce_read_json(produce, line, &record, &partition, why))
        return produce_fail_line(produce, why);
    return produce_send(produce, partition, &record, line.length);
}

/* Plain lines may be binary, so only a byte-order mark is certain enough for a refusal. */
static bool produce_check_first_line(struct produce *produce, struct slice line)
{
    char why[WHY_SIZE];
    const char *name = name_of(produce, produce->input), *problem = text_file_problem(line);
    if (text_file_has_wide_mark(line)) {
        why_set(why, "Cannot read the line: %s. For binary data, use --input raw.", problem);
        return produce_fail_line(produce, why);
    }
    if (problem != NULL)
        cli_error("Warning: %s is binary, which needs --input raw, or %s.", name, problem);
    else if (line.length > 1 && memchr(line.data, '\r', line.length - 1) != NULL)
        cli_error("Warning: %s has a carriage return inside its first line. Only LF and CR LF end a line.", name);
    return true;
}

static bool add_line(struct produce *produce, struct slice line)
{
    bool is_first = produce->line_count++ == produce->lines[produce->input];
    bool has_json = produce->reads_json || produce->encoders[FRAME_VALUE].selector.has_id;
    if (has_json || !produce->is_raw) {
        if (is_first && !produce_check_first_line(produce, line))
            return false;
        line = text_file_skip_mark(line); /* of any line, because files may have been concatenated */
        bool ends_with_return = line.length > 0 && line.data[line.length - 1] == '\r';
        line.length -= ends_with_return && memchr(line.data, '\0', line.length) == NULL; /* text has no NUL */
    }
    if (has_json && slice_trim(line).length == 0)
        return true;
    if (produce->reads_json)
        return produce_add_json(produce, line);
    struct sender_record record = {.timestamp_ms = io_wall_ms(produce->cli->client.io),
                                   .key = slice_from_string(produce->key),
                                   .value = line,
                                   .headers = slice_of(produce->headers, produce->headers_length),
                                   .header_count = produce->header_count,
                                   .number = produce->line_count};
    size_t width = produce->separator_length;
    const uint8_t *at = width == 0 ? NULL : memmem(line.data, line.length, produce->separator, width);
    if (at == NULL && produce->requires_key)
        return produce_fail_line(produce, "The line has no key separator.");
    if (at != NULL) {
        record.key = slice_of(line.data, (size_t)(at - line.data));
        record.value = slice_of(at + width, line.length - record.key.length - width);
    } else if (width > 0 && line.length > 0 && produce->key == NULL && !produce->has_missed_separator) {
        produce->has_missed_separator = true;
        cli_error("Warning: %s, line %lld: The key separator is missing. Such lines are sent without a key.",
                  name_of(produce, produce->input), (long long)(produce->line_count - produce->lines[produce->input]));
    }
    if (produce->null != NULL && slice_equal_string(record.key, produce->null))
        record.key = SLICE_NULL;
    if (produce->null != NULL && slice_equal_string(record.value, produce->null))
        record.value = SLICE_NULL;
    if (produce->registry.client != NULL) {
        arena_reset(&produce->encoded);
        if (!produce_encode(produce, FRAME_KEY, &record.key) || !produce_encode(produce, FRAME_VALUE, &record.value))
            return false;
    }
    return produce_send(produce, (int32_t)produce->forced, &record, line.length);
}

static bool line_is_too_long(struct produce *produce)
{
    char why[WHY_SIZE];
    why_set(why, "The line is longer than %zu bytes.", produce->line.limit);
    produce->line_count++;
    return produce_fail_line(produce, why);
}

static bool keep_piece(struct produce *produce, const char *piece, size_t length)
{
    if (produce->line.length + length > produce->line.limit)
        return line_is_too_long(produce);
    buffer_append(&produce->line, slice_of(piece, length));
    return !produce->line.failed || cli_out_of_memory();
}

/* Cuts lines; the rest stays for the next chunk. */
static bool add_chunk(struct produce *produce, const char *chunk, size_t length)
{
    while (length > 0) {
        const char *end = memchr(chunk, '\n', length);
        size_t piece = end == NULL ? length : (size_t)(end - chunk);
        struct slice line = slice_of(chunk, piece);
        if (end == NULL || produce->line.length > 0) {
            if (!keep_piece(produce, chunk, piece))
                return false;
            line = buffer_slice(&produce->line);
        }
        if (end == NULL)
            return true;
        produce->line.length = 0;
        if (!add_line(produce, line))
            return false;
        chunk += piece + 1;
        length -= piece + 1;
    }
    return true;
}

/* True also at the end of the file; false: something went wrong, or a signal has come. */
static bool await_input(struct produce *produce, FILE *file)
{
    struct client *client = &produce->cli->client;
    bool is_due = io_now_ns(client->io) - produce->flushed_ns >= LINGER_MAX_NS;
    if (!console_has_input(file, is_due ? 0 : LINGER_MS)) {
        if (!fine(produce, sender_flush(produce->sender)))
            return false;
        while (!client_is_interrupted(client) && !console_has_input(file, LOOK_MS))
            ;
        produce->flushed_ns = io_now_ns(client->io);
    }
    return !client_is_interrupted(client);
}

/* input: of cli->words; 0: standard input. */
static bool add_input(struct produce *produce, int input, FILE *file)
{
    char chunk[CHUNK_BYTES];
    const char *why;
    size_t got = 1;
    produce->input = input;
    produce->lines[input] = produce->line_count;
    while (got > 0) {
        if (!await_input(produce, file))
            return false;
        if (!console_read(file, chunk, sizeof chunk, &got, &why)) {
            if (!produce_write_earlier(produce))
                return false;
            return cli_error("Cannot read %s: %s.", name_of(produce, input), why);
        }
        if (!add_chunk(produce, chunk, got))
            return false;
        show_progress(produce);
    }
    struct slice rest = buffer_slice(&produce->line);
    produce->line.length = 0;
    return (produce->is_raw ? rest : text_file_skip_mark(rest)).length == 0 || add_line(produce, rest);
}

static bool add_header(struct produce *produce, const char *text)
{
    const char *equals = strchr(text, '=');
    size_t key = equals == NULL ? 0 : (size_t)(equals - text), value = equals == NULL ? 0 : strlen(equals + 1);
    if (key == 0 || key + value + 20 > sizeof produce->headers - produce->headers_length)
        return cli_error("The header '%s' is too long or not of the form KEY=VALUE.", text);
    produce->headers_length +=
        batch_put_header(produce->headers + produce->headers_length, slice_of(text, key), slice_of(equals + 1, value));
    produce->header_count++;
    return true;
}

static const char *const codecs[] = {"none", "gzip", "snappy", "lz4", "zstd"};

static bool choose(struct produce *produce, const char *acks, const char *codec, const char *partition)
{
    produce->acks = acks == NULL || strcmp(acks, "all") == 0 ? -1 : strcmp(acks, "1") == 0 ? 1 : 0;
    if (acks != NULL && strcmp(acks, "all") != 0 && strcmp(acks, "1") != 0 && strcmp(acks, "0") != 0)
        return cli_error("--acks must be 0, 1 or all, not '%s'.", acks);
    produce->codec = COMPRESS_NONE;
    for (size_t i = 0; codec != NULL && i <= COUNT_OF(codecs); i++) {
        if (i == COUNT_OF(codecs))
            return cli_error("--compression must be none, gzip, snappy, lz4 or zstd, not '%s'.", codec);
        if (strcmp(codec, codecs[i]) == 0) {
            produce->codec = (int)i;
            break;
        }
    }
    produce->forced = -1;
    return cli_number_in("--partition", partition, 0, INT32_MAX, &produce->forced);
}

static bool produce_choose_partitioner(struct produce *produce, const char *name)
{
    produce->partitioner = partitioner_find(name);
    return produce->partitioner != NULL ||
           cli_error("--partitioner must be murmur2_random, consistent_random (CRC-32), fnv1a_random, murmur2, "
                     "consistent, fnv1a or random, not '%s'.",
                     name);
}

static bool choose_separator(struct produce *produce, const char *text)
{
    size_t length = text == NULL ? 0 : strlen(text);
    if (text == NULL && produce->requires_key)
        return cli_error("--require-key needs --key-separator.");
    if (text != NULL && (length == 0 || length >= SEPARATOR_MAX))
        return cli_error("--key-separator is %s.", length == 0 ? "empty" : "too long");
    if (text != NULL)
        memcpy(produce->separator, text, length + 1);
    produce->separator_length = format_unescape(produce->separator);
    return true;
}

static bool choose_transaction(struct produce *produce, const char *timeout)
{
    produce->txn_timeout_ms = TRANSACTION_TIMEOUT_MS;
    if (!cli_number_in("--transaction-timeout-ms", timeout, 1, INT32_MAX, &produce->txn_timeout_ms))
        return false;
    if (produce->txn_id != NULL && (produce->acks != -1 || produce->unordered))
        return cli_error("--transactional-id needs --acks all and excludes --no-idempotence.");
    return true;
}

static bool transaction_fine(struct produce *produce, enum err err)
{
    if (err == ERR_UNSUPPORTED)
        cli_error("The brokers are too old for --transactional-id, which needs Apache Kafka 4.0.");
    else if (err == ERR_INVALID)
        return cli_refused("The transaction failed for transactional id", produce->transaction.id,
                           produce->transaction.error, SLICE_NULL);
    else if (err != ERR_OK && produce->cli->client.interrupts == 0)
        cli_error("%s", err == ERR_NO_MEMORY ? "Out of memory." : produce->cli->client.why);
    return err == ERR_OK;
}

/* Everything was taken: it is committed; else aborted, as far as the coordinator still can be asked. */
static bool end_transaction(struct produce *produce, bool ok)
{
    struct cli *cli = produce->cli;
    if (produce->txn_id == NULL || produce->transaction.producer_id < 0 || (ok && produce->record_count == 0))
        return ok;
    if (ok && transaction_fine(produce, transaction_end(&produce->transaction, &cli->client, &cli->arena, true)))
        return true;
    if (ok && produce->transaction.error != KAFKA_ERROR_TRANSACTION_ABORTABLE)
        return false;           /* the commit may have succeeded */
    client_go_on(&cli->client); /* a second signal leaves it to the timeout */
    enum err err = transaction_end(&produce->transaction, &cli->client, &cli->arena, false);
    fprintf(stderr, err == ERR_OK ? "ringmain: The transaction was aborted.\n"
                                  : "ringmain: The coordinator will abort the transaction when it times out.\n");
    return false;
}

static bool open_sender(struct produce *produce)
{
    struct cli *cli = produce->cli;
    struct sender_options options = {.topic = produce->topic,
                                     .acks = produce->acks,
                                     .codec = (enum compress_codec)produce->codec,
                                     .idempotent = !produce->unordered,
                                     .transaction = produce->txn_id == NULL ? NULL : &produce->transaction};
    if (produce->txn_id != NULL &&
        !transaction_fine(produce,
                          transaction_open(&produce->transaction, &cli->client, &cli->arena,
                                           slice_from_string(produce->txn_id), (int32_t)produce->txn_timeout_ms)))
        return false;
    if (!fine(produce, sender_open(&cli->client, &options, &produce->sender)))
        return false;
    int32_t count = sender_partitions(produce->sender);
    if (produce->forced < count)
        return true;
    return cli_error("Topic %.*s has %d partitions, so there is no partition %lld.", SLICE_ARG(produce->topic), count,
                     (long long)produce->forced);
}

static bool produce_has_keys(const struct produce *produce)
{
    return produce->separator_length > 0 || produce->key != NULL;
}

static bool produce_choose_schema(struct produce *produce, enum frame_part part)
{
    struct registry_encoder *encoder = &produce->encoders[part];
    bool is_named = registry_encoder_is_named(encoder);
    const char *why;
    if (!is_named && (!produce->encoding.uses_topic_subjects || (part == FRAME_KEY && !produce_has_keys(produce))))
        return true;
    if (produce->registry.client == NULL && !cli_registry_open(&produce->registry, produce->cli))
        return false;
    enum registry_result result =
        registry_encoder_choose(encoder, produce->registry.client, produce->cli->words[0], part, &why);
    return result == REGISTRY_DONE || (result == REGISTRY_UNKNOWN_SCHEMA && part == FRAME_KEY && !is_named) ||
           cli_error("Cannot find the schema for the %ss: %s.", registry_part_name(part), why);
}

static bool produce_check_encoding(struct produce *produce)
{
    if (!cli_encoding_read(&produce->encoding, produce->encoders))
        return false;
    if (registry_encoder_is_named(&produce->encoders[FRAME_KEY]))
        return produce_has_keys(produce) || cli_error("A schema for keys needs --key-separator or --key.");
    if (produce->encoding.uses_topic_subjects || registry_encoder_is_named(&produce->encoders[FRAME_VALUE]))
        return true;
    if (produce->registry.options.url != NULL)
        return cli_error("--schema-registry needs --encode.");
    return produce->registry.options.schema_context == NULL || cli_error("--schema-context needs --encode.");
}

static bool produce_choose_input(struct produce *produce, const char *input)
{
    produce->reads_json = strcmp(input, "json") == 0;
    produce->is_raw = strcmp(input, "raw") == 0;
    if (!produce->reads_json && !produce->is_raw && strcmp(input, "lines") != 0)
        return cli_error("--input must be lines, raw or json, not '%s'.", input);
    /* A separator or a null marker with a carriage return could not match without it. */
    produce->is_raw |= memchr(produce->separator, '\r', produce->separator_length) != NULL ||
                       (produce->null != NULL && strchr(produce->null, '\r') != NULL);
    if (!produce->reads_json)
        return (!produce->keeps_partition && !produce->keeps_timestamp) ||
               cli_error("--keep-partition and --keep-timestamp need --input json.");
    if (produce->keeps_partition && produce->forced >= 0)
        return cli_error("--keep-partition excludes --partition.");
    if (produce_has_keys(produce) || produce->null != NULL)
        return cli_error("--input json excludes --key, --key-separator and --null.");
    bool names_schema = registry_encoder_is_named(&produce->encoders[FRAME_KEY]) ||
                        registry_encoder_is_named(&produce->encoders[FRAME_VALUE]);
    if (names_schema || produce->encoding.uses_topic_subjects)
        return cli_error("--input json sends the bytes as they are, so it excludes the options that encode.");
    return true;
}

static bool run(struct produce *produce)
{
    struct cli *cli = produce->cli;
    bool ok = open_sender(produce);
    produce->began_ns = produce->flushed_ns = io_now_ns(cli->client.io);
    for (int i = 1; ok && i < cli->word_count; i++) {
        FILE *file = cli_open_file(cli->words[i]);
        ok = file != NULL && add_input(produce, i, file);
        if (file != NULL)
            cli_close_file(file);
        else
            produce_write_earlier(produce);
    }
    if (ok && cli->word_count == 1)
        ok = add_input(produce, 0, stdin);
    ok = ok && fine(produce, sender_flush(produce->sender));
    if (!ok && produce->sender != NULL)
        sender_settle(produce->sender);
    return end_transaction(produce, ok);
}

static void report(const struct produce *produce)
{
    if (produce->cli->json)
        cli_print_json(CLI_JSON_OBJECT(
            {"records", cli_json_int(produce->record_count)}, {"bytes", cli_json_int(produce->byte_count)},
            {"idempotent", json_new_bool(sender_is_idempotent(produce->sender))},
            {"committed", json_new_bool(produce->txn_id != NULL && produce->record_count > 0)}));
    else if (cli_is_terminal())
        fprintf(stderr, "\rProduced %lld records, %lld bytes.\033[K\n", (long long)produce->record_count,
                (long long)produce->byte_count);
}

static int produce_connect(struct produce *produce)
{
    struct cli *cli = produce->cli;
    if (!cli_connect(cli))
        return CLI_FAILED;
    buffer_init(&produce->line, cli->client.mem, produce->reads_json ? JSON_LINE_MAX_BYTES : SENDER_RECORD_MAX_BYTES);
    arena_init(&produce->encoded, cli->client.mem, SIZE_MAX / 2);
    record_line_init(&produce->parsed, cli->client.mem);
    bool ok = produce_choose_schema(produce, FRAME_VALUE) && produce_choose_schema(produce, FRAME_KEY) && run(produce);
    if (ok)
        report(produce);
    sender_close(produce->sender);
    cli_registry_close(&produce->registry);
    record_line_fini(&produce->parsed);
    arena_fini(&produce->encoded);
    buffer_fini(&produce->line);
    return cli_finish(cli, ok);
}

static const char produce_examples[] =
    "  echo 'hello' | ringmain produce greetings\n"
    "  ringmain produce words /usr/share/dict/words --compression zstd\n"
    "  printf 'k1:v1\\nk2:v2\\n' | ringmain produce orders --key-separator :\n"
    "  ringmain produce orders orders.jsonl --encode\n"
    "  ringmain consume orders.dlq --exit --json | ringmain produce orders --input json\n"
    "  ringmain produce payments today.txt --transactional-id daily\n";

int produce_command(int argc, char **argv)
{
    const char *input = "lines", *partitioner = "murmur2_random";
    const char *acks = NULL, *codec = NULL, *partition = NULL, *txn_timeout = NULL, *separator = NULL,
               *headers[CLI_REPEAT_MAX];
    int header_count = 0;
    struct produce produce = {0};
    const struct cli_option options[] = {
        {"--input", "FORMAT",
         "lines (default): text with LF or CR LF. raw: split at LF and keep all other bytes.\n"
         "json: each line has key, value and headers, as consume --json prints them.",
         .texts = &input},
        {"--keep-partition", NULL, "With --input json: write to the line's partition instead of the key's.",
         .flag = &produce.keeps_partition},
        {"--keep-timestamp", NULL, "With --input json: use the line's timestamp instead of the present time.",
         .flag = &produce.keeps_timestamp},
        {"-k, --key", "TEXT", "Give every record this key, unless --key-separator finds one in its line.",
         .texts = &produce.key},
        {"--key-separator", "TEXT", "Split each line into key and value at TEXT, which may contain \\t \\r \\xHH.",
         .texts = &separator},
        {"--require-key", NULL, "Fail at a line that lacks the key separator.", .flag = &produce.requires_key},
        {"--null", "TEXT", "Send a key or value that equals TEXT as null. A null value is a tombstone.",
         .texts = &produce.null},
        {"--header", "KEY=VALUE", "Add this header to every record. May be repeated.", .texts = headers,
         .count = &header_count},
        {"--compression", "CODEC", "Compress batches with none (default), gzip, snappy, lz4 or zstd.", .texts = &codec},
        {"--acks", "ACKS", "Wait for 0, 1 or all (default) in-sync replicas.", .texts = &acks},
        {"--no-idempotence", NULL, "Turn idempotence off, as --acks 0 and 1 do. A retry may then write duplicates.",
         .flag = &produce.unordered},
        {"--partition", "N", "Write to partition N instead of choosing one by the key.", .texts = &partition},
        {"--partitioner", "NAME",
         "Choose partitions as this partitioner of librdkafka does: murmur2_random (default, as Java),\n"
         "consistent_random (CRC-32, librdkafka's default), fnv1a_random or random. murmur2,\n"
         "consistent and fnv1a also send all records without a key to one partition.",
         .texts = &partitioner},
        {"--transactional-id", "ID", "Write all input in one transaction, which is aborted on any error.",
         .texts = &produce.txn_id},
        {"--transaction-timeout-ms", "MS",
         "Let the coordinator abort the transaction after MS milliseconds (default 60000).", .texts = &txn_timeout},
        CLI_ENCODING_OPTIONS(produce.encoding),
        CLI_REGISTRY_OPTIONS(produce.registry),
    };
    struct cli cli = {.usage = "ringmain produce TOPIC [FILE]... [OPTION]...",
                      .examples = produce_examples,
                      CLI_OPTIONS(options),
                      .rules = {{RULE_EXCLUDES, "--partitioner", "--partition --keep-partition"}},
                      .changes = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    produce.cli = &cli;
    cli.catch_signals = produce.txn_id != NULL;
    produce.topic = slice_from_string(cli.words[0]);
    if (!choose(&produce, acks, codec, partition) || !choose_transaction(&produce, txn_timeout) ||
        !choose_separator(&produce, separator) || !produce_check_encoding(&produce))
        return CLI_USAGE;
    if (!produce_choose_input(&produce, input) || !produce_choose_partitioner(&produce, partitioner))
        return CLI_USAGE;
    for (int i = 0; i < header_count; i++)
        if (!add_header(&produce, headers[i]))
            return CLI_USAGE;
    return produce_connect(&produce);
}
