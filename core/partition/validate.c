/* Validates a batch before it reaches its partition. This needs no state and runs on any shard. */
#include "core/partition/validate.h"
#include "core/registry/verdicts.h"
#include "core/wire/error.h"

static int level_of(const struct topic_config *config, enum compress_codec codec)
{
    switch (codec) {
    case COMPRESS_GZIP:
        return config->compression_gzip_level;
    case COMPRESS_LZ4:
        return config->compression_lz4_level;
    case COMPRESS_ZSTD:
        return config->compression_zstd_level;
    case COMPRESS_NONE:
    case COMPRESS_SNAPPY:
        break; /* these have no levels */
    }
    return INT32_MIN;
}

/* The cleaner could not decompress such a batch again. */
static bool validate_must_stay_uncompressed(const struct batch_rules *rules, const struct batch_header *header)
{
    return rules->need_keys && (header->attributes & BATCH_CODEC_MASK) == COMPRESS_NONE &&
           header->size - BATCH_HEADER_BYTES > BATCH_UNPACKED_MAX_BYTES;
}

/* Plans a job if the topic requires the records of a compressed batch to be validated or recompressed. */
static bool plan_convert(const struct topic_config *config, const struct batch_rules *rules, bool checks_records,
                         struct arena *arena, struct partition_append *append)
{
    enum compress_codec own = (enum compress_codec)(append->header.attributes & BATCH_CODEC_MASK), wanted = own;
    append->convert = NULL;
    if (config->compression_type != CONFIG_COMPRESSION_PRODUCER &&
        !validate_must_stay_uncompressed(rules, &append->header))
        wanted = (enum compress_codec)config->compression_type;
    if (wanted == own && !checks_records)
        return true;
    append->convert = ARENA_NEW(arena, struct partition_convert);
    if (append->convert == NULL) {
        append->error = KAFKA_ERROR_KAFKA_STORAGE_ERROR;
        append->lacks_memory = true;
        return false;
    }
    *append->convert = (struct partition_convert){.rules = *rules, .codec = wanted, .level = level_of(config, wanted)};
    return true;
}

static void validate_reset_result(struct partition_append *append)
{
    append->base_offset = append->log_append_time_ms = append->log_start_offset = -1;
    append->leader_epoch = -1;
    append->error_message = NULL;
    append->record_errors = NULL;
    append->record_error_count = 0;
    append->convert = NULL;
    append->_waits = false;
    append->error = KAFKA_ERROR_NONE;
    append->header.size = 0; /* no header has been read */
    list_init(&append->link);
}

void partition_prepare(struct partition_append *append, uint8_t *records, size_t length)
{
    validate_reset_result(append);
    append->run = NULL;
    append->records = records;
    append->length = length;
    enum err err = batch_read_header(records, length, &append->header);
    ASSERT(err == ERR_OK && append->header.size == length);
}

bool partition_validate(const struct topic_config *config, int64_t wall_ms, struct arena *arena,
                        struct partition_append *append)
{
    enum { UNLIMITED = INT32_MAX - 8 }; /* the default, which is the size of Java's largest array */
    int32_t record_bytes = config->max_decompressed_message_bytes;
    struct batch_rules rules = {
        .now_ms = wall_ms,
        .before_max_ms = config->message_timestamp_before_max_ms,
        .after_max_ms = config->message_timestamp_after_max_ms,
        .max_bytes = config->max_message_bytes,
        .max_record_bytes = record_bytes < UNLIMITED ? record_bytes : 0,
        .segment_bytes = config->segment_bytes,
        .append_time = config->message_timestamp_type == CONFIG_TIMESTAMP_APPEND,
        .need_keys = (config->cleanup_policy & CONFIG_CLEANUP_COMPACT) != 0,
        .unpack = config->produce_validation == CONFIG_VALIDATION_RECORDS || verdicts_are_needed(config),
    };
    struct batch_verdict verdict;
    validate_reset_result(append);
    bool accepted = batch_check(slice_of(append->records, append->length), &rules, arena, &append->header, &verdict);
    if (verdict.is_one) /* trailing bytes that are not a batch are dropped */
        append->length = append->header.size;
    if (!accepted)
        return partition_refuse_batch(append, &verdict);
    if (!plan_convert(config, &rules, verdict.look_inside, arena, append))
        return false;
    if (append->convert == NULL)
        partition_correct_timestamps(append, rules.append_time);
    return true;
}

bool partition_refuse_batch(struct partition_append *append, const struct batch_verdict *verdict)
{
    append->error = verdict->error;
    append->error_message = verdict->message;
    append->record_errors = verdict->record_errors;
    append->record_error_count = verdict->record_error_count;
    return false;
}

void partition_correct_timestamps(struct partition_append *append, bool append_time)
{
    enum { AT_MAX_TIMESTAMP = 35 };
    if (append_time)
        return; /* stamped when it is appended */
    if (append->header.attributes & BATCH_LOG_APPEND_TIME) {
        append->header.attributes &= ~BATCH_LOG_APPEND_TIME;
        batch_set_create_time(append->records, append->length, append->header.max_timestamp);
    } else if (append->header.max_timestamp != get_i64(append->records + AT_MAX_TIMESTAMP)) {
        batch_set_max_timestamp(append->records, append->length, append->header.max_timestamp);
    }
}
