#include "net/http/status/records.h"

#include "core/wire/batch_convert.h"
#include "core/wire/error.h"

enum {
    FETCH_BYTES = 2 << 20,
    KEY_BYTES = 512,
    VALUE_BYTES = 4096,
    HEADER_BYTES = 1024,
};

struct record_copy {
    int64_t offset, timestamp_ms;
    int64_t key_length, value_length; /* in the record; -1: null */
    size_t header_length;             /* of the copy */
    int32_t header_count;
    bool is_transactional;
    uint8_t key[KEY_BYTES], value[VALUE_BYTES], headers[HEADER_BYTES];
};

static void records_start_offset_done(struct node_query *query);
static void records_end_offset_done(struct node_query *query);
static void records_fetch_done(struct node_query *query);
static void records_decode(struct io_job *job, struct fs *fs);
static void records_decode_done(struct io_job *job);

enum err records_start(struct node_client *client, struct records_read *read)
{
    ASSERT(read->count > 0 && read->count <= RECORDS_MAX);
    read->_client = client;
    read->_copies = ARENA_ARRAY(read->partition.query.arena, struct record_copy, (size_t)read->count);
    read->partition.query.done = records_start_offset_done;
    return read->_copies == NULL ? ERR_NO_MEMORY : partition_query_offset(client, &read->partition, OFFSET_EARLIEST);
}

/* Ends the read unless its next step has started. */
static void records_go_on(struct records_read *read, enum err err)
{
    if (read->error == KAFKA_ERROR_NONE && err != ERR_OK)
        read->error = KAFKA_ERROR_NETWORK_EXCEPTION;
    if (read->error != KAFKA_ERROR_NONE)
        read->done(read);
}

static void records_start_offset_done(struct node_query *query)
{
    struct records_read *read = CONTAINER_OF(query, struct records_read, partition.query);
    read->error = partition_query_offset_result(&read->partition, &read->_start_offset);
    node_query_close(query);
    query->done = records_end_offset_done;
    records_go_on(read, read->error != KAFKA_ERROR_NONE
                            ? ERR_OK
                            : partition_query_offset(read->_client, &read->partition, OFFSET_LATEST));
}

static void records_end_offset_done(struct node_query *query)
{
    struct records_read *read = CONTAINER_OF(query, struct records_read, partition.query);
    read->error = partition_query_offset_result(&read->partition, &read->_end_offset);
    node_query_close(query);
    if (read->before_offset < 0 || read->before_offset > read->_end_offset)
        read->before_offset = read->_end_offset;
    read->_first_offset = read->before_offset - read->count;
    if (read->_first_offset < read->_start_offset)
        read->_first_offset = read->_start_offset;
    read->_next_offset = read->_first_offset;
    if (read->error != KAFKA_ERROR_NONE || read->_first_offset >= read->before_offset) {
        read->done(read);
        return;
    }
    query->done = records_fetch_done;
    records_go_on(read, partition_query_fetch(read->_client, &read->partition, read->_first_offset, FETCH_BYTES));
}

/* The query stays open during the job: it holds the batches, and the node does not stop meanwhile. */
static void records_fetch_done(struct node_query *query)
{
    struct records_read *read = CONTAINER_OF(query, struct records_read, partition.query);
    const struct fetch_response_partition_data *data;
    read->error = partition_query_fetch_result(&read->partition, &data);
    if (read->error != KAFKA_ERROR_NONE) {
        node_query_close(query);
        read->done(read);
        return;
    }
    read->_batches = data->records.data;
    read->_job = (struct io_job){.work = records_decode, .done = records_decode_done};
    io_job_start(read->_client->control->shard->io, &read->_job);
}

/* ---- in the job -------------------------------------------------------------------------------------------------- */

static int64_t records_copy_bytes(uint8_t *to, size_t capacity, struct slice from)
{
    if (slice_is_null(from))
        return -1;
    memcpy(to, from.data, size_min(capacity, from.length));
    return (int64_t)from.length;
}

static void records_copy(struct records_read *read, const struct batch_header *header,
                         const struct batch_record *record)
{
    int64_t offset = (int64_t)((uint64_t)header->base_offset + (uint64_t)record->offset_delta);
    if (offset < read->_first_offset || offset >= read->before_offset || read->_copy_count == read->count)
        return;
    struct record_copy *copy = &read->_copies[read->_copy_count++];
    copy->offset = offset;
    copy->timestamp_ms = (header->attributes & BATCH_LOG_APPEND_TIME) != 0
                             ? header->max_timestamp
                             : (int64_t)((uint64_t)header->base_timestamp + (uint64_t)record->timestamp_delta);
    copy->is_transactional = (header->attributes & BATCH_TRANSACTIONAL) != 0;
    copy->key_length = records_copy_bytes(copy->key, KEY_BYTES, record->key);
    copy->value_length = records_copy_bytes(copy->value, VALUE_BYTES, record->value);
    records_copy_bytes(copy->headers, HEADER_BYTES, record->headers);
    copy->header_length = size_min(HEADER_BYTES, record->headers.length);
    copy->header_count = record->header_count;
}

/* False: it is corrupt, too large, or in a message format of before Kafka 0.11. */
static bool records_decode_batch(struct records_read *read, const struct batch_header *header, const uint8_t *bytes)
{
    int codec = header->attributes & BATCH_CODEC_MASK;
    if (header->magic != BATCH_MAGIC || codec > COMPRESS_ZSTD || !batch_crc_matches(bytes, header))
        return false;
    if ((header->attributes & BATCH_CONTROL) != 0 || header->record_count == 0)
        return true;
    struct slice body = slice_of(bytes + BATCH_HEADER_BYTES, header->size - BATCH_HEADER_BYTES);
    struct compress_buffer unpacked;
    struct batch_records records;
    struct batch_record record;
    enum err err = ERR_OK;
    compress_buffer_init(&unpacked, io_job_mem(&read->_job));
    if (codec != COMPRESS_NONE) {
        err = compress_unpack((enum compress_codec)codec, body, BATCH_UNPACKED_MAX_BYTES, &unpacked);
        body = unpacked.length == 0 ? SLICE_LITERAL("") : slice_of(unpacked.data, unpacked.length);
    }
    batch_records_init(&records, body, header->record_count);
    while (err == ERR_OK && (err = batch_records_next(&records, &record)) == ERR_OK)
        records_copy(read, header, &record);
    compress_buffer_fini(&unpacked);
    return err == ERR_NOT_FOUND;
}

static void records_decode(struct io_job *job, struct fs *fs)
{
    struct records_read *read = CONTAINER_OF(job, struct records_read, _job);
    struct slice rest = read->_batches;
    struct batch_header header;
    while (read->_next_offset < read->before_offset && batch_read_stored(rest.data, rest.length, &header) == ERR_OK &&
           header.size <= rest.length) {
        read->_unreadable_count += !records_decode_batch(read, &header, rest.data);
        read->_next_offset = batch_last_offset(&header) + 1;
        rest = slice_of(rest.data + header.size, rest.length - header.size);
    }
}

/* ---- the result -------------------------------------------------------------------------------------------------- */

static void records_decode_done(struct io_job *job)
{
    struct records_read *read = CONTAINER_OF(job, struct records_read, _job);
    node_query_close(&read->partition.query);
    read->done(read);
}

static struct slice records_copied(const uint8_t *bytes, size_t capacity, int64_t length)
{
    return length < 0 ? SLICE_NULL : slice_of(bytes, size_min(capacity, (size_t)length));
}

static void records_write_one(const struct record_copy *copy, struct json_writer *json)
{
    struct slice headers = slice_of(copy->headers, copy->header_length), key, value;
    json_write_open(json, '{');
    json_put_int(json, "offset", copy->offset);
    json_put_optional(json, "timestamp_ms", copy->timestamp_ms);
    json_put_bool(json, "transactional", copy->is_transactional);
    json_put_base64(json, "key", records_copied(copy->key, KEY_BYTES, copy->key_length));
    json_put_optional(json, "key_bytes", copy->key_length);
    json_put_base64(json, "value", records_copied(copy->value, VALUE_BYTES, copy->value_length));
    json_put_optional(json, "value_bytes", copy->value_length);
    json_put_int(json, "header_count", copy->header_count);
    json_put_open(json, "headers", '[');
    while (headers.length > 0 && batch_next_header(&headers, &key, &value)) {
        json_write_open(json, '{');
        json_put_string(json, "key", key);
        json_put_base64(json, "value", value);
        json_write_close(json, '}');
    }
    json_write_close(json, ']');
    json_write_close(json, '}');
}

void records_write(const struct records_read *read, struct json_writer *json)
{
    json_write_open(json, '{');
    json_put_int(json, "partition", read->partition.index);
    json_put_int(json, "start_offset", read->_start_offset);
    json_put_int(json, "end_offset", read->_end_offset);
    json_put_int(json, "first_offset", read->_first_offset);
    json_put_int(json, "next_offset",
                 read->_next_offset < read->before_offset ? read->_next_offset : read->before_offset);
    json_put_int(json, "unreadable_batches", read->_unreadable_count);
    json_put_open(json, "records", '[');
    for (int32_t i = 0; i < read->_copy_count; i++)
        records_write_one(&read->_copies[i], json);
    json_write_close(json, ']');
    json_write_close(json, '}');
}
