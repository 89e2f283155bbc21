/* Goal: consumers get the leader's bytes from remote storage, with few requests and in bounded memory, and a failure of
 * the store is never mistaken for the end or the start of the log. */
#include "core/tier/read/remote_find.h"
#include "core/shard/log_dir_move.h"
#include "tests/unit/core/tier/objects/encrypt.h"
#include "tests/unit/core/tier/read/fixture.h"

#include <zstd.h>

static void write_segments(int segments, int batches, size_t batch_bytes)
{
    for (int i = 0; i < segments * batches; i++) {
        write_batch(batch_bytes, 1000 + 10 * i, -1);
        if (i % batches == batches - 1)
            upload();
    }
    write_batch(100, 500, -1);
    follow();
}

static uint64_t gets(void)
{
    return sim_store_stats(sim)->gets;
}

static int64_t random_offset(void)
{
    return (int64_t)(prng_next(sim_prng(sim)) % (uint64_t)written.segment_offset);
}

static void any_offset_is_read_whatever_the_batches_indexes_gaps_and_faults(void **state)
{
    for (uint64_t seed = 1; seed <= 12; seed++) {
        fixture_open(seed);
        struct prng *prng = sim_prng(sim);
        config.remote_read_cache_bytes = seed % 2 == 0 ? 1 << 20 : 16 << 20;
        written.index_interval = seed % 3 == 0 ? SIZE_MAX : 4096;
        for (int i = 1; i <= 150; i++) {
            write_batch(i % 61 == 0 ? 1500000 : prng_next(prng) % 30000, 1000 + i, -1);
            written.next_offset += prng_next(prng) % 8 == 0 || i % 75 == 0 ? 5 : 0; /* left by compaction */
            if (i % 75 == 0)
                upload();
        }
        write_batch(100, 500, -1);
        *sim_store_faults(sim) = (struct sim_store_faults){
            .error_ppm = 100000, .stall_ppm = 10000, .lost_response_ppm = 100000, .ignored_range_ppm = 50000};
        follow();
        for (int i = 0; i < 25; i++)
            consumer_check(fetch(random_offset(), (int32_t)(prng_next(prng) % 200000)));
        consumer_check(fetch(written.segment_offset - 1, 1000));
        fetch_all(100000);
        fixture_close();
    }
}

static void a_sequential_reader_downloads_each_byte_once_and_does_not_wait_for_each_range(void **state)
{
    fixture_open(1);
    write_segments(8, 256, 16000);
    *sim_store_faults(sim) = (struct sim_store_faults){.delay_min_ns = 15000000, .delay_max_ns = 15000000};
    int64_t begun_ns = sim_now_ns(sim);
    fetch_all(1 << 20);
    assert_in_range(sim_store_stats(sim)->get_bytes, 0, written.positions[written.count] * 101 / 100);
    assert_in_range(sim_now_ns(sim) - begun_ns, 0, 14 * 30000000); /* 32 fetches and 16 other objects */
    run_for(31 * SECOND_NS);
    assert_int_equal(metrics.values[METRIC_REMOTE_CACHE_BYTES], 0);
    fixture_close();
}

static void a_slow_reader_gets_a_small_window_and_leaves_nothing_behind_unless_another_follows(void **state)
{
    for (int readers = 1; readers <= 2; readers++) {
        fixture_open(12);
        write_segments(8, 256, 16000);
        int64_t first = 0, second = 0;
        for (int i = 0; first < written.segment_offset; i++) {
            first = consumer_check(fetch(first, 1 << 20));
            if (readers == 2 && i >= 4)
                second = consumer_check(fetch(second, 1 << 20));
            size_t read_bytes = written.positions[batch_of(first)];
            assert_in_range(sim_store_stats(sim)->get_bytes, 0, read_bytes + (11 << 20));
            if (read_bytes > 22 << 20 && readers == 1)
                assert_in_range(metrics.values[METRIC_REMOTE_CACHE_BYTES], 0, 14 << 20);
            run_for(SECOND_NS / 10);
        }
        assert_in_range(sim_store_stats(sim)->get_bytes, 0, written.positions[written.count] * 101 / 100);
        fixture_close();
    }
}

static void a_shard_whose_consumers_have_caught_up_leaves_the_cache_to_other_shards(void **state)
{
    enum { CACHE_BYTES = 16 << 20, RANGES_BYTES = CACHE_BYTES / 4 * 3 };
    fixture_open(14);
    config.remote_read_cache_bytes = CACHE_BYTES;
    write_segments(3, 256, 16000);
    fetch_all(1 << 20);
    struct fair_account other_shard = {.limit = &shard_data_context(data)->limits->remote_cache[0]};
    run_for(2 * SECOND_NS);
    assert_true(metrics.values[METRIC_REMOTE_CACHE_BYTES] > RANGES_BYTES / 4 * 3); /* nobody else needs it */
    fair_account_add(&other_shard, RANGES_BYTES / 2);
    run_for(SECOND_NS / 2);
    assert_int_equal(fair_account_limit(&other_shard, RANGES_BYTES), RANGES_BYTES);
    consumer_check(fetch(0, 1 << 20));
    assert_int_equal(fair_account_limit(&other_shard, RANGES_BYTES), RANGES_BYTES / 2);
    fair_account_add(&other_shard, -RANGES_BYTES / 2);
    fixture_close();
}

static void a_cold_read_takes_two_round_trips_or_three_with_an_unusually_dense_index(void **state)
{
    for (int round_trips = 2; round_trips <= 3; round_trips++) {
        fixture_open(13);
        written.index_interval = round_trips == 2 ? 4096 : 0;
        write_segments(2, 200, 1000);
        *sim_store_faults(sim) = (struct sim_store_faults){.delay_min_ns = 15000000, .delay_max_ns = 15000000};
        int64_t begun_ns = sim_now_ns(sim);
        consumer_check(fetch(300, 1000));
        assert_int_equal((sim_now_ns(sim) - begun_ns) / 30000000, round_trips);
        fixture_close();
    }
}

static void twenty_readers_of_one_cold_offset_share_three_requests(void **state)
{
    static struct consumer consumers[20];
    fixture_open(2);
    write_segments(2, 8, 300000);
    uint64_t before = gets();
    for (int served = 0; served < 20; run_for(SECOND_NS / 1000))
        for (int i = served; i < 20; i++)
            if (consumer_poll(&consumers[i], 9, 1000) && i == served++)
                consumer_check(&consumers[i]);
    run_for(SECOND_NS);
    assert_int_equal(gets() - before, 3);
    fixture_close();
}

static void a_thousand_random_readers_all_advance_within_the_budget(void **state)
{
    enum { READERS = 1000, READS = 2 };
    static struct consumer consumers[READERS];
    static int64_t offsets[READERS];
    static int reads[READERS];
    fixture_open(3);
    write_segments(32, 64, 16000);
    config.remote_read_cache_bytes = 4 << 20;
    for (int i = 0; i < READERS; i++)
        offsets[i] = random_offset();
    for (int left = READERS * READS, turn = 0; left > 0; turn++) {
        for (int i = 0; i < READERS; i++) {
            if (reads[i] == READS || !consumer_poll(&consumers[i], offsets[i], 50000))
                continue;
            consumer_check(&consumers[i]);
            offsets[i] = random_offset();
            reads[i]++;
            left--;
        }
        run_for(SECOND_NS / 200);
        assert_in_range(metrics.values[METRIC_REMOTE_CACHE_BYTES], 0, config.remote_read_cache_bytes);
        assert_true(turn < 800);
    }
    fixture_close();
}

static void a_consumer_waits_without_an_error_for_the_store_and_for_the_catalog(void **state)
{
    static struct consumer consumer;
    fixture_open(4);
    write_segments(2, 4, 1000);
    catalog_forget(&remote.catalog, catalog_find(&remote.catalog, topic.id, 0));
    position.current_ns = -1;
    sim_store_faults(sim)->is_down = true;
    for (int i = 0; i < 200; i++) {
        assert_false(consumer_poll(&consumer, 0, 1000));
        consumer_check(fetch(written.segment_offset, 1000));
        run_for(SECOND_NS / 10);
        if (i == 20)
            list_segment(0);
    }
    sim_store_faults(sim)->is_down = false;
    for (int i = 0; !consumer_poll(&consumer, 0, 1000); i++) {
        assert_true(i < 100);
        run_for(SECOND_NS / 10);
    }
    consumer_check(&consumer);
    position.current_ns = 0; /* and the second segment is still not listed */
    assert_int_equal(fetch(12, 1000)->read.error, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(log_advance_start(partition->log, 4), ERR_OK);
    assert_int_equal(fetch(3, 1000)->read.error, KAFKA_ERROR_OFFSET_OUT_OF_RANGE);
    consumer_check(fetch(4, 1000));
    fixture_close();
}

static void change_object(int segment, enum object_kind kind, size_t flipped_pos, size_t length)
{
    static uint8_t copy[1 << 20];
    struct slice object = sim_store_get(sim, key_of(segment, kind));
    memcpy(copy, object.data, object.length);
    copy[flipped_pos] ^= 1;
    sim_store_put(sim, key_of(segment, kind), slice_of(copy, MIN(length, object.length)));
}

static void a_missing_or_damaged_object_fails_only_its_own_offsets(void **state)
{
    enum { BATCHES = 16 };
    fixture_open(5);
    write_segments(6, BATCHES, 40000);
    sim_store_delete(sim, key_of(0, OBJECT_LOG));
    change_object(1, OBJECT_MANIFEST, 0, SIZE_MAX);
    change_object(2, OBJECT_LOG, written.positions[5] + 100, SIZE_MAX);
    change_object(3, OBJECT_LOG, written.positions[BATCHES], written.positions[12] + 100);
    for (int i = 0; i < 6 * BATCHES; i++) {
        struct consumer *consumer = fetch(batch_last_offset(&written.batches[i]), 1 << 20);
        bool is_damaged = i / BATCHES == 1 || i == 2 * BATCHES + 5 || (i / BATCHES == 3 && i % BATCHES >= 12);
        if (i < BATCHES)
            assert_int_equal(consumer->read.error, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
        else if (is_damaged)
            assert_int_equal(consumer->read.error, KAFKA_ERROR_CORRUPT_MESSAGE);
        else
            consumer_check(consumer);
    }
    sim_store_put(sim, key_of(0, OBJECT_LOG), slice_of(log_bytes, written.positions[BATCHES]));
    run_for(2 * SECOND_NS);
    consumer_check(fetch(0, 1000));
    fixture_close();
}

static void an_offset_index_that_points_too_far_makes_nobody_skip_records(void **state)
{
    fixture_open(6);
    for (int i = 0; i < 4; i++)
        write_batch(40000, 1000, -1);
    put_i32(indexes[MANIFEST_OFFSET_INDEX] + 16, 20); /* ends the index */
    put_i32(indexes[MANIFEST_OFFSET_INDEX] + 12, (int32_t)written.positions[3]);
    upload();
    follow();
    assert_int_equal(fetch(8, 1000)->read.error, KAFKA_ERROR_CORRUPT_MESSAGE);
    fixture_close();
}

/* Replaces the objects of the first segment with encrypted ones. */
static void encrypt_segment(EVP_PKEY *pair, size_t chunk_bytes)
{
    static uint8_t object[LOG_BYTES];
    char text[2048];
    struct page json = {text, 0, sizeof text};
    struct arena arena;
    struct manifest plain;
    size_t size = (size_t)written.segments[0].size_bytes, length = 0, last = 0;
    arena_init(&arena, io_mem(io), 1 << 20);
    assert_int_equal(manifest_parse(sim_store_get(sim, key_of(0, OBJECT_MANIFEST)), &arena, &plain), ERR_OK);
    for (size_t pos = 0; pos < size; pos += chunk_bytes, length += last)
        last = encrypt_chunk(log_bytes + pos, MIN(chunk_bytes, size - pos), object + length);
    sim_store_put(sim, key_of(0, OBJECT_LOG), slice_of(object, length));
    length = encrypt_chunk(sim_store_get(sim, key_of(0, OBJECT_INDEXES)).data,
                           (size_t)plain.indexes[MANIFEST_OFFSET_INDEX].length, object);
    sim_store_put(sim, key_of(0, OBJECT_INDEXES), slice_of(object, length));
    const char *none = "{\"position\":0,\"size\":0}";
    page_add(&json,
             "{\"version\":\"1\",\"compression\":false,\"chunkIndex\":{\"type\":\"fixed\",\"originalChunkSize\":%zu,"
             "\"originalFileSize\":%zu,\"transformedChunkSize\":%zu,\"finalTransformedChunkSize\":%zu},"
             "\"segmentIndexes\":{\"offset\":{\"position\":0,\"size\":%zu},\"timestamp\":%s,"
             "\"producerSnapshot\":%s,\"leaderEpoch\":%s}",
             chunk_bytes, size, chunk_bytes + 28, last, length, none, none, none);
    add_encryption(pair, &json);
    page_add(&json, "}");
    sim_store_put(sim, key_of(0, OBJECT_MANIFEST), slice_of(text, json.length));
    arena_fini(&arena);
}

static void an_encrypted_segment_is_read_in_whole_chunks_once_its_key_is_there(void **state)
{
    EVP_PKEY *pair = EVP_RSA_gen(1536);
    BIO *pem = BIO_new(BIO_s_mem());
    char *pem_text;
    assert_true(PEM_write_bio_PrivateKey(pem, pair, NULL, NULL, 0, NULL, NULL));
    size_t pem_length = (size_t)BIO_get_mem_data(pem, &pem_text);
    const struct chunks_private_key key = {"one", slice_of(pem_text, pem_length)};
    fixture_open(11);
    write_segments(2, 600, 16000);
    encrypt_segment(pair, 1 << 20);
    assert_int_equal(fetch(0, 1000)->read.error, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    remote.private_keys = &key;
    remote.private_key_count = 1;
    run_for(2 * SECOND_NS);
    fetch_all(1 << 20);
    assert_in_range(sim_store_stats(sim)->get_bytes, 0, written.positions[written.count] * 5 / 4);
    run_for(31 * SECOND_NS);
    for (int i = 0; i < 10; i++)
        consumer_check(fetch(random_offset() / 2, 1000));
    fixture_close();
    BIO_free(pem);
    EVP_PKEY_free(pair);
}

/* Replaces the log of the first segment with a zstd frame for each chunk. Indexes are never compressed. */
static void compress_segment(size_t chunk_bytes)
{
    static uint8_t object[LOG_BYTES];
    uint8_t sizes[256] = {[8] = 4}, frame[512]; /* the count, a base of 0, the width, and the sizes */
    char text[2048];
    struct page json = {text, 0, sizeof text};
    size_t size = (size_t)written.segments[0].size_bytes, length = 0, sizes_length = 9;
    for (size_t pos = 0; pos < size; pos += chunk_bytes, sizes_length += 4) {
        size_t stored =
            ZSTD_compress(object + length, LOG_BYTES - length, log_bytes + pos, MIN(chunk_bytes, size - pos), 1);
        assert_true(!ZSTD_isError(stored) && sizes_length + 4 <= sizeof sizes);
        put_u32(sizes + sizes_length, (uint32_t)stored);
        length += stored;
    }
    put_u32(sizes, (uint32_t)(sizes_length - 9) / 4);
    sim_store_put(sim, key_of(0, OBJECT_LOG), slice_of(object, length));
    struct slice plain = sim_store_get(sim, key_of(0, OBJECT_MANIFEST));
    const uint8_t *from = memmem(plain.data, plain.length, "\"segmentIndexes\"", strlen("\"segmentIndexes\""));
    const uint8_t *to = memmem(plain.data, plain.length, "\"compression\"", strlen("\"compression\""));
    page_add(&json,
             "{\"version\":\"1\",%.*s\"compression\":true,\"chunkIndex\":{\"type\":\"variable\","
             "\"originalChunkSize\":%zu,\"originalFileSize\":%zu,\"transformedChunks\":\"",
             (int)(to - from), (const char *)from, chunk_bytes, size);
    base64_encode(BASE64_STANDARD, slice_of(frame, ZSTD_compress(frame, sizeof frame, sizes, sizes_length, 1)), &json);
    page_add(&json, "\"}}");
    sim_store_put(sim, key_of(0, OBJECT_MANIFEST), slice_of(text, json.length));
}

static void a_compressed_segment_is_read_from_any_offset(void **state)
{
    fixture_open(12);
    write_segments(2, 300, 16000);
    compress_segment(1 << 20);
    fetch_all(1 << 20);
    assert_in_range(sim_store_stats(sim)->get_bytes, 0, written.positions[written.count] * 2 / 3);
    for (int i = 0; i < 10; i++) {
        run_for(31 * SECOND_NS); /* empties the cache */
        consumer_check(fetch(random_offset() / 2, 1000));
    }
    fixture_close();
}

static void expect_aborted(int64_t offset, int32_t max_bytes, const char *expected)
{
    char found[64] = "";
    struct consumer *consumer = fetch(offset, max_bytes);
    for (int i = 0; i < consumer->read.aborted_count; i++)
        snprintf(found + strlen(found), sizeof found - strlen(found), "%d@%d ", (int)consumer->aborted[i].producer_id,
                 (int)consumer->aborted[i].first_offset);
    assert_string_equal(found, expected);
    consumer_check(consumer);
}

/* Producers 1, 2 and 3 abort in the same segment, a later remote one and a local one; 4 commits. */
static void write_transactions(void)
{
    for (int64_t producer = 1; producer <= 4; producer++)
        write_batch(100, 1000, producer);
    write_marker(1, false);
    write_marker(4, true);
    for (int i = 0; i < 5; i++) {
        upload();
        write_batch(100, 1000, -1);
    }
    write_marker(2, false);
    upload();
    write_marker(3, false);
    follow();
}

static void aborted_transactions_are_listed_wherever_their_markers_are(void **state)
{
    fixture_open(7);
    write_transactions();
    uint64_t before = gets();
    expect_aborted(0, 1 << 20, "1@0 2@3 3@6 ");
    assert_int_equal(gets() - before, 4); /* a manifest, the records, and two transaction indexes */
    expect_aborted(0, 1, "1@0 ");
    expect_aborted(13, 1 << 20, "2@3 3@6 ");
    fixture_close();
}

static void a_restarted_replica_keeps_its_remote_state_through_a_power_cut_and_a_move(void **state)
{
    fixture_open(8);
    write_transactions();
    for (int round = 0; round < 2; round++) {
        sim_node_crash(node, SIM_POWER_CUT);
        memset(&metrics, 0, sizeof metrics);
        start_shard();
        assert_int_equal(partition_log_start(partition), 0);
        assert_int_equal(log_epoch_of(partition->log, log_start_offset(partition->log)), EPOCH);
        assert_int_equal(partition->producers.entries.count, 4);
        assert_true(partition->high_watermark >= written.segment_offset);
        partition->high_watermark = written.next_offset;
        expect_aborted(0, 1 << 20, "1@0 2@3 3@6 ");
        if (round == 1) /* the old directory may still be there, and this fixture does not rename strays */
            break;
        int dir = 1 - partition->_dir;
        assert_int_equal(partition_move(partition, dir), KAFKA_ERROR_NONE);
        for (int i = 0; partition->_dir != dir; i++) {
            assert_true(i < 10000);
            run_for(SECOND_NS / 1000);
        }
    }
    run_for(5 * SECOND_NS);
    fixture_close();
}

static void local_segments_go_only_when_a_power_cut_cannot_lose_their_producers(void **state)
{
    fixture_open(9);
    write_batch(100, 1000, -1);
    upload();
    write_batch(100, 1000, 7);
    write_marker(7, true);
    for (int i = 0; i < 3; i++)
        write_batch(600000, 1000, -1);
    follow();
    shard_data_drop_local(partition, written.next_offset);
    for (int i = 0; log_segment_count(partition->log) > 1; i++) {
        assert_true(i < 5000);
        run_for(SECOND_NS / 1000);
    }
    log_flush(partition->log);
    run_for(SECOND_NS / 10);
    sim_node_crash(node, SIM_POWER_CUT);
    memset(&metrics, 0, sizeof metrics);
    start_shard();
    assert_int_equal(partition_log_start(partition), 0);
    assert_int_equal(log_local_start_offset(partition->log), written.next_offset - 3);
    assert_int_equal(partition->producers.entries.count, 1);
    fixture_close();
}

static void local_segments_go_only_when_a_truncation_cannot_lose_their_producers(void **state)
{
    fixture_open(9);
    write_batch(100, 1000, -1);
    upload();
    for (int i = 0; i < 3; i++)
        write_batch(600000, 1000, -1);
    follow();
    partition->high_watermark = written.next_offset - 3;
    shard_data_drop_local(partition, written.next_offset);
    run_for(5 * SECOND_NS);
    assert_int_equal(log_local_start_offset(partition->log), written.segment_offset);
    partition->high_watermark = written.next_offset;
    run_for(5 * SECOND_NS);
    assert_int_equal(log_local_start_offset(partition->log), written.next_offset - 3);
    fixture_close();
}

static void found(struct remote_find *find)
{
    is_done = true;
}

static struct remote_find *search_below(int64_t at, int64_t below)
{
    static struct remote_find find;
    find = (struct remote_find){.done = found, .at = at, .below = below, .timeout_ms = 2000};
    remote_find(partition, &find);
    assert_false(is_done);
    run_until_done();
    return &find;
}

static struct remote_find *search(int64_t at)
{
    return search_below(at, written.next_offset);
}

static int64_t timestamp_at(int64_t offset)
{
    return written.batches[offset / 3].base_timestamp + offset % 3;
}

/* The first record from the log start on that is not older. */
static void expect_found(int64_t at, int64_t timestamp)
{
    int64_t offset = partition_log_start(partition);
    while (offset < written.next_offset && timestamp_at(offset) < timestamp)
        offset++;
    const struct remote_find *find = search(at);
    assert_int_equal(find->err, ERR_OK);
    assert_int_equal(find->offset, offset < written.next_offset ? offset : -1);
    assert_int_equal(find->leader_epoch, offset < written.next_offset ? EPOCH : -1);
}

static void a_search_by_timestamp_covers_both_tiers(void **state)
{
    for (int largest = 150; largest <= 390; largest += 240) { /* in a remote batch, then in a local one */
        fixture_open((uint64_t)largest);
        for (int i = 0; i < 400; i++) {
            write_batch(5000, i == largest ? 9000 : 1000 + 10 * i + (int64_t)(prng_next(sim_prng(sim)) % 300), -1);
            if (i % 120 == 119)
                upload();
        }
        follow();
        for (int64_t start = 0; start < 400; start += 370) {
            assert_int_equal(log_advance_start(partition->log, start), ERR_OK);
            for (int64_t at = 0; at < 10000; at += 193)
                expect_found(at, at);
            expect_found(LOG_AT_MAX, 9002);
        }
        run_for(31 * SECOND_NS);
        sim_store_faults(sim)->is_stalled = true;
        assert_int_equal(search(0)->err, ERR_TIMEOUT);
        fixture_close();
    }
}

static void expect_largest(int64_t below)
{
    int64_t best = partition_log_start(partition);
    for (int64_t offset = best; offset < below; offset++)
        best = timestamp_at(offset) > timestamp_at(best) ? offset : best;
    const struct remote_find *find = search_below(LOG_AT_MAX, below);
    assert_int_equal(find->err, ERR_OK);
    assert_int_equal(find->offset, best);
    assert_int_equal(find->timestamp, timestamp_at(best));
}

static void the_largest_timestamp_is_that_of_a_record_that_was_not_deleted(void **state)
{
    for (int slope = -2; slope <= 2; slope += 2) {
        fixture_open(14);
        for (int i = 0; i < 100; i++) {
            write_batch(12000, 1000 + slope * i + (int64_t)(prng_next(sim_prng(sim)) % 40), -1);
            if (i % 30 == 29)
                upload();
        }
        follow();
        for (int64_t start = 0; start < written.segment_offset; start += 7) {
            assert_int_equal(log_advance_start(partition->log, start), ERR_OK);
            expect_largest(written.next_offset);
            expect_largest((start + 1 + written.segment_offset) / 2); /* as with an open transaction */
        }
        fixture_close();
    }
}

/* As after a restore from a bucket that has lost the segment. */
static void unlist_segment(int index)
{
    struct catalog_record record = written.segments[index];
    record.is_update = true;
    record.state = CATALOG_DELETE_STARTED;
    assert_int_equal(catalog_apply(&remote.catalog, &record, 1000), ERR_OK);
}

/* A topic that was compacted earlier has such segments. */
static void the_upload_time_of_a_segment_without_timestamps_is_not_the_largest_timestamp(void **state)
{
    fixture_open(15);
    for (int i = 0; i < 3; i++) {
        write_batch(100, i == 1 ? -3 : 1000 + i, -1);
        upload();
    }
    write_batch(100, 500, -1);
    follow();
    struct catalog_segment *listed = catalog_find(&remote.catalog, topic.id, 0)->segments[1];
    listed->max_timestamp_ms = listed->started_ms = 9000;
    sim_store_delete(sim, key_of(1, OBJECT_LOG)); /* it is not downloaded */
    expect_largest(written.next_offset);
    fixture_close();
}

static void searches_pass_over_a_gap_in_the_catalog(void **state)
{
    fixture_open(12);
    for (int i = 0; i < 4; i++) {
        write_batch(100, 1000 * (i + 1), -1);
        upload();
    }
    write_batch(100, 3500, -1);
    follow();
    unlist_segment(1);
    assert_int_equal(fetch(3, 1000)->read.error, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    expect_found(1000, 1000);
    expect_found(2000, 3000);
    expect_found(5000, 5000);
    expect_found(LOG_AT_MAX, 4002);
    fixture_close();
}

static void a_gap_in_the_catalog_fails_only_the_transactions_that_were_open_there(void **state)
{
    fixture_open(13);
    write_batch(100, 1000, 1);
    write_marker(1, true);
    upload();
    write_batch(100, 1000, 2);
    upload();
    write_marker(2, false);
    upload();
    write_batch(100, 1000, -1);
    upload();
    write_batch(100, 1000, -1);
    follow();
    unlist_segment(2);
    expect_aborted(0, 1 << 20, "");
    assert_int_equal(fetch(4, 1 << 20)->read.error, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
    fixture_close();
}

static void the_fetch_quota_holds_within_a_tenth(void **state)
{
    enum { RATE = 2000000 };
    fixture_open(10);
    write_segments(3, 256, 16000);
    config.remote_log_manager_fetch_max_bytes_per_second = RATE;
    int64_t end_ns = sim_now_ns(sim) + 5 * SECOND_NS, offset = 0;
    while (sim_now_ns(sim) < end_ns)
        offset = consumer_check(fetch(offset, 1 << 20));
    assert_in_range(written.positions[batch_of(offset)], 5 * RATE / 10 * 9, 5 * RATE / 10 * 11);
    assert_true(metrics.values[METRIC_REMOTE_FETCH_THROTTLED] > 0);
    fixture_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_offset_is_read_whatever_the_batches_indexes_gaps_and_faults),
        cmocka_unit_test(a_sequential_reader_downloads_each_byte_once_and_does_not_wait_for_each_range),
        cmocka_unit_test(a_slow_reader_gets_a_small_window_and_leaves_nothing_behind_unless_another_follows),
        cmocka_unit_test(a_shard_whose_consumers_have_caught_up_leaves_the_cache_to_other_shards),
        cmocka_unit_test(a_cold_read_takes_two_round_trips_or_three_with_an_unusually_dense_index),
        cmocka_unit_test(twenty_readers_of_one_cold_offset_share_three_requests),
        cmocka_unit_test(a_thousand_random_readers_all_advance_within_the_budget),
        cmocka_unit_test(a_consumer_waits_without_an_error_for_the_store_and_for_the_catalog),
        cmocka_unit_test(a_missing_or_damaged_object_fails_only_its_own_offsets),
        cmocka_unit_test(an_offset_index_that_points_too_far_makes_nobody_skip_records),
        cmocka_unit_test(an_encrypted_segment_is_read_in_whole_chunks_once_its_key_is_there),
        cmocka_unit_test(a_compressed_segment_is_read_from_any_offset),
        cmocka_unit_test(aborted_transactions_are_listed_wherever_their_markers_are),
        cmocka_unit_test(a_restarted_replica_keeps_its_remote_state_through_a_power_cut_and_a_move),
        cmocka_unit_test(local_segments_go_only_when_a_power_cut_cannot_lose_their_producers),
        cmocka_unit_test(local_segments_go_only_when_a_truncation_cannot_lose_their_producers),
        cmocka_unit_test(a_search_by_timestamp_covers_both_tiers),
        cmocka_unit_test(the_largest_timestamp_is_that_of_a_record_that_was_not_deleted),
        cmocka_unit_test(the_upload_time_of_a_segment_without_timestamps_is_not_the_largest_timestamp),
        cmocka_unit_test(searches_pass_over_a_gap_in_the_catalog),
        cmocka_unit_test(a_gap_in_the_catalog_fails_only_the_transactions_that_were_open_there),
        cmocka_unit_test(the_fetch_quota_holds_within_a_tenth),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
