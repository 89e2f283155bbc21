/* Validates a batch before other nodes can fetch it. A malformed one stops every Apache Kafka node permanently,
 * since it is on their disks before they parse it (Kafka's RecordsIterator, BatchBuilder). This file therefore
 * shares no code with the encoder. */
#include "replication/quorum/internal.h"

struct reader {
    const uint8_t *at, *end;
    bool is_bad;
};

static uint64_t read_uvarint(struct reader *reader)
{
    uint64_t number = 0;
    for (int shift = 0; shift < 64; shift += 7) {
        if (reader->at == reader->end)
            break;
        uint8_t byte = *reader->at++;
        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return number;
    }
    reader->is_bad = true;
    return 0;
}

static int64_t read_varint(struct reader *reader)
{
    uint64_t number = read_uvarint(reader);
    return (int64_t)(number >> 1) ^ -(int64_t)(number & 1);
}

/* Key or value: its length, then its bytes; -1: none. */
static struct reader read_bytes(struct reader *reader, int64_t *length)
{
    *length = read_varint(reader);
    if (*length < -1 || *length > reader->end - reader->at)
        reader->is_bad = true;
    struct reader inner = {.at = reader->at, .end = reader->at + (*length > 0 && !reader->is_bad ? *length : 0)};
    reader->at = inner.end;
    return inner;
}

static bool is_data(struct reader *value, int64_t key_length)
{
    enum { HIGHEST_TYPE = 29 }; /* that Kafka 4.4 knows */
    uint64_t frame = read_uvarint(value), type = read_uvarint(value), version = read_uvarint(value);
    return key_length == -1 && frame == 1 && type <= HIGHEST_TYPE && version <= INT16_MAX;
}

static bool is_control(const struct reader *key, const struct reader *value)
{
    if (key->end - key->at != 4 || value->end - value->at < 2 || get_i16(key->at) != 0)
        return false;
    int16_t type = get_i16(key->at + 2);
    return type >= CONTROL_LEADER_CHANGE && type <= CONTROL_VOTERS && get_i16(value->at) == 0; /* schema version 0 */
}

static bool check_record(struct reader *batch, int32_t index, bool controls)
{
    int64_t length = read_varint(batch), key_length, value_length;
    if (batch->is_bad || length < 1 || length > batch->end - batch->at)
        return false;
    struct reader record = {.at = batch->at, .end = batch->at + length};
    batch->at = record.end;
    uint8_t attributes = *record.at++;
    int64_t timestamp_delta = read_varint(&record), offset_delta = read_varint(&record);
    struct reader key = read_bytes(&record, &key_length), value = read_bytes(&record, &value_length);
    int64_t header_count = read_varint(&record);
    if (record.is_bad || record.at != record.end || attributes != 0 || timestamp_delta != 0 || offset_delta != index ||
        value_length < 0 || header_count != 0)
        return false;
    return controls ? is_control(&key, &value) : is_data(&value, key_length) && !value.is_bad;
}

bool quorum_batch_is_sound(const uint8_t *data, size_t size)
{
    enum { HEADER = 61, ATTRIBUTES = 21, MAGIC = 16, LAST_DELTA = 23, PRODUCER = 43, COUNT = 57 };
    if (size <= HEADER || get_i32(data + 8) != (int64_t)size - 12 || data[MAGIC] != 2)
        return false;
    int16_t attributes = get_i16(data + ATTRIBUTES);
    int32_t count = get_i32(data + COUNT);
    if ((attributes & ~BATCH_CONTROL) != 0 || count < 1 || get_i32(data + LAST_DELTA) != count - 1 ||
        get_i64(data + 27) != get_i64(data + 35) || get_i64(data + PRODUCER) != -1 || get_i16(data + 51) != -1 ||
        get_i32(data + 53) != -1)
        return false;
    struct reader batch = {.at = data + HEADER, .end = data + size};
    for (int32_t i = 0; i < count; i++)
        if (!check_record(&batch, i, (attributes & BATCH_CONTROL) != 0))
            return false;
    return batch.at == batch.end;
}
