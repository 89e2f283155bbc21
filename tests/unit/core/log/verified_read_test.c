/* Goal: a read for a copy neither returns nor skips a batch with a flipped bit in a field that no CRC covers. */
#include "core/log/log_internal.h"
#include "tests/unit/core/log/room.h"

enum { BATCHES = 24, LEADER_EPOCH = 9, READ_BYTES = 250, EPOCH_LOW_POS = 15 };

static struct stored {
    int64_t offset, segment_offset, pos;
    uint8_t bytes[512];
    size_t size;
} stored[BATCHES];

/* Its epochs are 4 to 7, and the last batch is alone in its segment. */
static struct log *filled(void)
{
    struct log *log = open_on(node, 0, NULL);
    struct batch_header header;
    for (int i = 0; i < BATCHES; i++) {
        if (i == BATCHES - 1)
            assert_int_equal(log_roll(log), ERR_OK);
        stored[i].offset = log_end_offset(log);
        append(log, 4 + i / 6, 1 + i % 3 / 2 * 2);
        flush(node, log);
        size_t got = read_bytes(node, log, stored[i].offset, stored[i].bytes, sizeof stored[i].bytes);
        assert_int_equal(batch_read_header(stored[i].bytes, got, &header), ERR_OK);
        stored[i].size = header.size;
        stored[i].segment_offset = log_active(log)->base_offset;
        stored[i].pos = log_active(log)->size - (int64_t)header.size;
    }
    return log;
}

static void flip(int batch, int at, int bit)
{
    char path[SEGMENT_PATH_MAX];
    assert_true(segment_path("/log", stored[batch].segment_offset, ".log", path));
    assert_true(sim_disk_rot(sim_node_disk(node), path, stored[batch].pos + at, (uint8_t)(1 << bit)));
}

/* A length beyond the end of the file looks like a hole. A read passes that, and its partition refuses the result. */
static bool is_known_to_lack(const struct log *log, int batch)
{
    return log_damage_count(log) > 0 && log_damage_at(log, 0)->offset == stored[batch].offset;
}

/* Reads from that batch on, and returns the first that it does not get unchanged. */
static int copy_from(struct log *log, int batch, bool has_replicas)
{
    while (batch < BATCHES) {
        uint8_t bytes[READ_BYTES];
        size_t got = 0, at = 0;
        struct log_read read = {.done = read_done,
                                .offset = stored[batch].offset,
                                .below = log_end_offset(log),
                                .max_bytes = READ_BYTES,
                                .verification = {true, has_replicas, LEADER_EPOCH}};
        is_read = log_read(log, &read);
        for (int i = 0; !is_read && i < 100000; i++)
            step(node);
        assert_true(is_read);
        if (read.ref != NULL) {
            assert_int_equal(fs_read(io_fs(io), read.file, bytes, MIN(read.length, sizeof bytes), read.pos, &got),
                             ERR_OK);
            log_ref_release(read.ref);
        }
        if (read.err != ERR_OK || is_known_to_lack(log, batch))
            break;
        assert_true(got >= stored[batch].size);
        for (; batch < BATCHES && at + stored[batch].size <= got; at += stored[batch++].size)
            if (memcmp(bytes + at, stored[batch].bytes, stored[batch].size) != 0)
                return -1;
    }
    return batch;
}

static void close_all(struct log *log)
{
    settle_log(node, log);
    log_close(log);
    sim_close(sim);
}

static void a_copy_stops_at_the_corrupt_batch_and_the_log_knows_it(void **state)
{
    static const struct {
        int at, bits;
    } fields[] = {{0, 0x81}, {6, 0x01}, {7, 0x3f}, {10, 0x01}, {11, 0x51}, {12, 0x80}, {EPOCH_LOW_POS, 0x1f},
                  {16, 0x07}};
    for (int batch = 0; batch < BATCHES; batch++)
        for (size_t i = 0; i < COUNT_OF(fields) * 8; i++) {
            int at = fields[i / 8].at, bit = (int)i % 8;
            if ((fields[i / 8].bits & 1 << bit) == 0)
                continue;
            for (int first = 0; first <= batch; first += MAX(batch, 1)) {
                room_open(1);
                struct log *log = filled();
                flip(batch, at, bit);
                int stopped = copy_from(log, first, true);
                if (stopped != batch || !is_known_to_lack(log, batch))
                    fail_msg("bit %d of byte %d of batch %d: a copy from %d stops at %d", bit, at, batch, first,
                             stopped);
                assert_int_equal(log_damage_count(log), 1);
                assert_int_equal(copy_from(log, batch + 1, true), BATCHES);
                close_all(log);
            }
        }
}

static void a_wrong_epoch_is_copied_if_no_other_replica_has_the_batch(void **state)
{
    room_open(1);
    struct log *log = filled();
    flip(8, EPOCH_LOW_POS, 0);
    stored[8].bytes[EPOCH_LOW_POS] ^= 1;
    assert_int_equal(copy_from(log, 0, false), BATCHES);
    close_all(log);
}

static void a_run_of_lower_epochs_is_copied_from_any_batch(void **state)
{
    room_open(1);
    struct log *log = filled();
    int first = 1;
    while (stored[first].pos == 0 || stored[first + 1].pos == 0 || stored[first + 2].pos == 0)
        first++;
    for (int batch = first; batch < first + 2; batch++) {
        flip(batch, EPOCH_LOW_POS, 2);
        stored[batch].bytes[EPOCH_LOW_POS] ^= 4;
    }
    for (int batch = 0; batch < BATCHES; batch++)
        assert_int_equal(copy_from(log, batch, true), BATCHES);
    assert_int_equal(log_damage_count(log), 0);
    close_all(log);
}

static void a_truncation_ends_beside_a_read_that_finds_corruption(void **state)
{
    room_open(1);
    struct log *log = filled();
    struct log_read read = {.done = read_done,
                            .offset = stored[1].offset,
                            .below = log_end_offset(log),
                            .max_bytes = READ_BYTES,
                            .verification = {true, true, LEADER_EPOCH}};
    flip(1, EPOCH_LOW_POS, 0);
    is_read = log_read(log, &read);
    assert_false(is_read);
    assert_int_equal(cut(node, log, stored[BATCHES - 2].offset, false), ERR_OK);
    assert_true(is_read);
    assert_int_equal(read.err, ERR_CORRUPT);
    close_all(log);
}

static int replayed_count;

static bool count_batch(struct log_observer *observer, const struct batch_header *header, struct slice bytes,
                        struct log_aborted *aborted)
{
    assert_false(header->attributes & BATCH_TRANSACTIONAL);
    replayed_count++;
    return false;
}

static void replay_done(struct log_replay *replay)
{
    assert_int_equal(replay->err, ERR_OK);
}

static void the_producer_state_is_not_rebuilt_from_a_corrupt_batch(void **state)
{
    enum { ATTRIBUTES_LOW_POS = 22, TRANSACTIONAL_BIT = 4 };
    room_open(1);
    struct log *log = filled();
    struct log_observer observer = {.batch = count_batch};
    struct log_replay replay = {.done = replay_done, .observer = &observer};
    flip(1, ATTRIBUTES_LOW_POS, TRANSACTIONAL_BIT);
    log_replay(log, &replay);
    close_all(log);
    assert_int_equal(replayed_count, BATCHES - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_stops_at_the_corrupt_batch_and_the_log_knows_it),
        cmocka_unit_test(a_truncation_ends_beside_a_read_that_finds_corruption),
        cmocka_unit_test(the_producer_state_is_not_rebuilt_from_a_corrupt_batch),
        cmocka_unit_test(a_wrong_epoch_is_copied_if_no_other_replica_has_the_batch),
        cmocka_unit_test(a_run_of_lower_epochs_is_copied_from_any_batch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
