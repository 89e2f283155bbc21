/* The traffic by client and topic: its sums, its limits, and its series in /metrics. */
#include "core/clients/client_table.h"
#include "core/clients/traffic_series.h"
#include "io/base/prng.h"
#include "tests/support/test.h"

#include <stdio.h>
#include <stdlib.h>

enum { ROWS = 600, DELETED_TOPIC = 999999, TEXT_BYTES = 256 * 1024 };

static struct mem *mem;
static struct client_table table;
static struct traffic_row rows[ROWS];
static struct traffic_summary summary;
static struct traffic_series series;
static char text[TEXT_BYTES];
static int64_t now_ns;

static int open_table(void **state)
{
    mem = test_mem();
    now_ns = 1000 * NS_PER_SECOND;
    series = (struct traffic_series){0};
    client_table_init(&table, mem, 1);
    return 0;
}

static int close_table(void **state)
{
    client_table_fini(&table);
    assert_int_equal(mem->used, 0);
    return 0;
}

/* Topic 0 is the id of no topic. */
static struct uuid topic_id(unsigned topic)
{
    struct uuid id = UUID_ZERO;
    memcpy(id.bytes, &topic, sizeof topic);
    return id;
}

static struct slice name_topic(const struct traffic_query *query, struct uuid id)
{
    static char name[16];
    unsigned topic;
    memcpy(&topic, id.bytes, sizeof topic);
    snprintf(name, sizeof name, "t%u", topic);
    return topic == DELETED_TOPIC ? SLICE_NULL : slice_from_string(name);
}

static struct client_entry *connect_from(unsigned host, const char *id_format, unsigned number)
{
    struct client_key key = {.user = "alice"};
    snprintf(key.address, sizeof key.address, "10.0.%u.%u", host >> 8, host & 255);
    snprintf(key.client_id, sizeof key.client_id, id_format, number);
    return client_table_hold(&table, &key, now_ns);
}

static void count(struct client_entry *entry, enum traffic_api api, unsigned topic, struct traffic_counts counts)
{
    client_entry_advance(entry, now_ns);
    client_entry_count(entry, CLIENT_REQUESTS, 1);
    traffic_table_count(&table.traffic, &(struct traffic_pair_key){&entry->traffic, topic_id(topic), api}, &counts,
                        now_ns);
}

static void produce(struct client_entry *entry, unsigned topic, uint64_t bytes)
{
    count(entry, TRAFFIC_PRODUCE, topic, (struct traffic_counts){.bytes = bytes, .records = 1});
}

static void visit(unsigned host, const char *id_format, unsigned number, unsigned topic, uint64_t bytes)
{
    struct client_entry *entry = connect_from(host, id_format, number);
    produce(entry, topic, bytes);
    client_table_release(&table, entry, now_ns);
}

static void query_rows(struct traffic_query query, enum traffic_column order, int most)
{
    query.name_topic = name_topic;
    query.now_ns = now_ns;
    query.wall_ms = now_ns / NS_PER_MS;
    query.most = TRAFFIC_COLLECTED_MAX;
    summary = (struct traffic_summary){rows, ROWS, order, .is_of_one_topic = !uuid_is_zero(query.topic_id)};
    traffic_table_collect(&table.traffic, &query, &summary);
    traffic_summary_finish(&summary, most);
}

static void collect(unsigned topic, int most)
{
    query_rows((struct traffic_query){.topic_id = topic_id(topic)}, TRAFFIC_SCORE, most);
}

static int64_t total(enum traffic_column column)
{
    double sum = 0;
    for (int i = 0; i < summary.count; i++)
        sum += rows[i].numbers.values[column];
    return (int64_t)(sum + 0.5);
}

/* ---- the table --------------------------------------------------------------------------------------------------- */

static void a_pair_has_its_rates_and_its_total_since_the_first_request(void **state)
{
    struct client_entry *entry = connect_from(1, "app", 0);
    for (int second = 0; second < 100; second++, now_ns += NS_PER_SECOND)
        count(entry, TRAFFIC_FETCH, 7, (struct traffic_counts){.bytes = 500, .records = 5, .errors = second >= 97});
    collect(7, 10);
    assert_int_equal(summary.count, 1);
    assert_string_equal(rows[0].key.topic, "t7");
    assert_int_equal(rows[0].key.api, TRAFFIC_FETCH);
    assert_int_equal(total(TRAFFIC_BYTES), 500);
    assert_int_equal(total(TRAFFIC_MINUTE_RECORDS), 5);
    assert_int_equal(total(TRAFFIC_ERRORS), 3);
    now_ns += 3600 * NS_PER_SECOND;
    collect(7, 10);
    assert_int_equal(total(TRAFFIC_SCORE), 0);
    assert_int_equal(total(TRAFFIC_TOTAL), 50000);
    assert_int_equal(rows[0].numbers.first_ms, 1000000);
    assert_int_equal(rows[0].numbers.last_ms, 1099000);
    client_table_release(&table, entry, now_ns);
    collect(7, 10);
    assert_int_equal(summary.count, 0);
}

static void the_client_that_filled_the_disk_stays_first_while_all_are_refused(void **state)
{
    struct client_entry *cause = connect_from(1, "z", 0), *victim = connect_from(2, "a", 0);
    produce(cause, 1, 1000000);
    produce(victim, 1, 100);
    for (int second = 0; second < 300; second++, now_ns += NS_PER_SECOND) {
        count(cause, TRAFFIC_PRODUCE, 1, (struct traffic_counts){.errors = 1});
        count(victim, TRAFFIC_PRODUCE, 1, (struct traffic_counts){.errors = 50});
        collect(1, 10);
        assert_string_equal(rows[0].key.client.client_id, "z");
    }
    client_table_release(&table, cause, now_ns);
    client_table_release(&table, victim, now_ns);
}

static void a_selection_shows_one_clients_topics_but_no_deleted_one(void **state)
{
    struct client_entry *entries[] = {connect_from(1, "app", 0), connect_from(1, "app-2", 0),
                                      connect_from(2, "app", 0)};
    for (size_t i = 0; i < COUNT_OF(entries); i++)
        for (unsigned topic = 1; topic <= 2; topic++)
            produce(entries[i], topic, topic);
    produce(entries[0], DELETED_TOPIC, 100);
    now_ns += 60 * NS_PER_SECOND;
    const struct traffic_query one = {
        .clients = {.client_id = SLICE_LITERAL("app"), .address = SLICE_LITERAL("10.0.0.1")}};
    query_rows(one, TRAFFIC_TOTAL, 10);
    assert_int_equal(summary.count, 2);
    assert_string_equal(rows[0].key.topic, "t2");
    query_rows((struct traffic_query){.clients.client_id = SLICE_LITERAL("app*")}, TRAFFIC_TOTAL, 10);
    assert_int_equal(summary.count, 6);
    query_rows((struct traffic_query){.clients.user = SLICE_LITERAL("bob")}, TRAFFIC_TOTAL, 10);
    assert_int_equal(summary.count, 0);
    for (size_t i = 0; i < COUNT_OF(entries); i++)
        client_table_release(&table, entries[i], now_ns);
}

/* docs/decisions/clients.md states the limit. */
static void many_ids_on_many_topics_fit_into_4_5_mib_and_do_not_hide_a_flood(void **state)
{
    enum { IDS = 100000, TOPICS = 1000, TOPICS_OF_ID = 10 };
    struct client_entry *flood = connect_from(0, "flood", 0);
    size_t most_bytes = 0;
    for (unsigned i = 0; i < IDS; i++) {
        struct client_entry *entry = connect_from(1 + i % 5000, "%x", (unsigned)hash_u64(i, 0));
        for (unsigned k = 0; k < TOPICS_OF_ID; k++)
            produce(entry, 1 + (i * TOPICS_OF_ID + k) % TOPICS, 10);
        client_table_release(&table, entry, now_ns);
        if (i >= IDS / 2 && i % 1000 == 0)
            produce(flood, 500, 1000);
        most_bytes = MAX(most_bytes, mem->used);
    }
    for (unsigned topic = TOPICS + 1; topic < 20 * TOPICS; topic++)
        count(flood, TRAFFIC_FETCH, topic, (struct traffic_counts){.errors = 1});
    assert_in_range(MAX(most_bytes, mem->used), 1, 4608 * 1024);
    collect(500, 5);
    assert_string_equal(rows[0].key.client.client_id, "flood");
    assert_int_equal((int64_t)rows[0].numbers.values[TRAFFIC_TOTAL], 50000);
    query_rows((struct traffic_query){.clients.client_id = SLICE_LITERAL("flood")}, TRAFFIC_RECORDS, 1);
    assert_string_equal(rows[0].key.topic, "t500");
    assert_string_equal(rows[0].key.client.client_id, "flood");
    collect(0, 20);
    assert_int_equal(total(TRAFFIC_TOTAL), IDS * TOPICS_OF_ID * 10 + 50000);
    assert_int_equal(total(TRAFFIC_ERRORS), 19 * TOPICS - 1);
    client_table_release(&table, flood, now_ns);
}

static int64_t named_total(void)
{
    double sum = 0;
    for (int i = 0; i < summary.count; i++)
        sum += rows[i].key.topic[0] != '\0' ? rows[i].numbers.values[TRAFFIC_TOTAL] : 0;
    return (int64_t)sum;
}

static void run_random_clients(uint64_t seed)
{
    enum { STEPS = 30000, OPEN_MAX = 3000, WATCHED_TOPIC = 3 };
    static struct client_entry *open[OPEN_MAX];
    struct prng prng;
    prng_seed(&prng, seed);
    uint64_t topic_count = 4ULL << prng_below(&prng, 12), host_count = 1ULL << prng_below(&prng, 12);
    uint64_t open_count = 1 + prng_below(&prng, OPEN_MAX);
    bool lacks_memory = seed % 3 == 0;
    int64_t all_bytes = 0, watched_bytes = 0;
    for (int step = 0; step < STEPS; step++, now_ns += NS_PER_MS) {
        struct client_entry **entry = &open[prng_below(&prng, open_count)];
        if (lacks_memory && prng_below(&prng, 50) == 0)
            test_mem_fail_at(mem, 1);
        if (*entry != NULL && prng_below(&prng, 5) == 0) {
            client_table_release(&table, *entry, now_ns);
            *entry = NULL;
        }
        if (*entry == NULL)
            *entry = connect_from((unsigned)prng_below(&prng, host_count), "c%u", (unsigned)prng_below(&prng, 100));
        unsigned topic = 1 + (unsigned)prng_below(&prng, topic_count);
        uint64_t bytes = 1 + prng_below(&prng, 1000);
        count(*entry, (enum traffic_api)prng_below(&prng, 2), topic, (struct traffic_counts){.bytes = bytes});
        all_bytes += (int64_t)bytes;
        watched_bytes += topic == WATCHED_TOPIC ? (int64_t)bytes : 0;
    }
    collect(0, 1 + (int)prng_below(&prng, 300));
    assert_int_equal(total(TRAFFIC_TOTAL), all_bytes);
    collect(WATCHED_TOPIC, 5);
    assert_in_range(watched_bytes, named_total(), total(TRAFFIC_TOTAL));
    assert_true(lacks_memory || 2 * topic_count > TRAFFIC_PAIRS_MAX || total(TRAFFIC_TOTAL) == watched_bytes);
    for (struct client_entry **entry = open; entry < open + OPEN_MAX; *entry++ = NULL)
        if (*entry != NULL)
            client_table_release(&table, *entry, now_ns);
}

static void the_sums_are_right_with_any_number_of_clients_and_topics(void **state)
{
    for (uint64_t seed = 1; seed <= 24; seed++) {
        run_random_clients(seed);
        close_table(state);
        open_table(state);
    }
}

/* ---- the series -------------------------------------------------------------------------------------------------- */

static int compare_hashes(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

static size_t count_distinct(uint64_t *hashes, size_t count)
{
    size_t distinct_count = 0;
    qsort(hashes, count, sizeof *hashes, compare_hashes);
    for (size_t i = 0; i < count; i++)
        distinct_count += i == 0 || hashes[i] != hashes[i - 1];
    return distinct_count;
}

/* Checks the sum and that no series is there twice. Returns the number of series of bytes, and their hashes. */
static size_t scrape(uint64_t *hashes)
{
    static const char name[] = "\nringmain_client_topic_bytes_per_second{";
    size_t series_count = 0;
    double sum = 0;
    query_rows((struct traffic_query){0}, TRAFFIC_MINUTE_BYTES, ROWS);
    int64_t expected = total(TRAFFIC_MINUTE_BYTES);
    traffic_series_update(&series, &summary, now_ns);
    size_t length = traffic_series_text(&series, text, sizeof text);
    assert_in_range(length, 1, sizeof text - 1);
    assert_int_equal(traffic_series_text(&series, NULL, 0), length + 1);
    for (const char *line = text; (line = strstr(line + 1, name)) != NULL;) {
        const char *value = strchr(line + 1, '\n');
        while (*value != ' ')
            value--;
        hashes[series_count++] = hash_bytes(line, (size_t)(value - line), 0);
        sum += strtod(value, NULL);
    }
    assert_in_range((int64_t)sum + 2, expected, expected + 4);
    assert_in_range(series_count, TRAFFIC_API_COUNT, TRAFFIC_SERIES_MAX + TRAFFIC_API_COUNT);
    assert_int_equal(count_distinct(hashes, series_count), series_count);
    return series_count;
}

static void ever_changing_clients_get_few_series_and_do_not_hide_a_flood(void **state)
{
    enum { MINUTES = 120, SCRAPES = 4 * MINUTES };
    static uint64_t hashes[SCRAPES * (TRAFFIC_SERIES_MAX + TRAFFIC_API_COUNT)];
    size_t hash_count = 0;
    for (unsigned i = 0; i < SCRAPES; i++, now_ns += 15 * NS_PER_SECOND) {
        for (unsigned k = i * 20; k < (i + 1) * 20; k++)
            visit(1 + k, "%x", (unsigned)hash_u64(k, 0), 1 + k % 1000, 1000 + 100 * k);
        if (i >= SCRAPES - 5)
            visit(0, "flood", 0, 7, 100000000);
        hash_count += scrape(hashes + hash_count);
    }
    assert_non_null(strstr(text, "{api=\"produce\",topic=\"t7\",user=\"alice\",client_id=\"flood\",address="));
    assert_in_range(count_distinct(hashes, hash_count), TRAFFIC_SERIES_MAX,
                    MINUTES + TRAFFIC_SERIES_MAX + TRAFFIC_API_COUNT);
}

static void light_pairs_leave_series_for_several_short_floods(void **state)
{
    uint64_t hashes[TRAFFIC_SERIES_MAX + TRAFFIC_API_COUNT];
    for (unsigned i = 0; i < 400; i++, now_ns += 15 * NS_PER_SECOND) {
        for (unsigned k = i * 20; k < (i + 1) * 20; k++)
            visit(1, "quiet", 0, 1 + k % 400, 100);
        for (unsigned k = 0; i % 50 == 49 && k < 3; k++)
            visit(2 + k, "flood-%u", i * 3 + k, 500 + i, 50000000);
        scrape(hashes);
        for (unsigned k = 0; i % 50 == 49 && k < 3; k++) {
            char label[32];
            snprintf(label, sizeof label, "client_id=\"flood-%u\"", i * 3 + k);
            assert_non_null(strstr(text, label));
        }
    }
}

static void the_random_ids_of_one_host_share_a_series(void **state)
{
    uint64_t hashes[TRAFFIC_SERIES_MAX + TRAFFIC_API_COUNT];
    size_t series_count = 0;
    for (unsigned i = 0; i < 2000; i++, now_ns += 3 * NS_PER_SECOND) {
        visit(1, "%x", (unsigned)hash_u64(i, 0), 1, 60000);
        series_count = i % 5 == 0 ? scrape(hashes) : series_count;
        assert_in_range(series_count, 0, TRAFFIC_SERIES_IDS_MAX + 1 + TRAFFIC_API_COUNT);
        assert_non_null(strstr(text, "bytes_per_second{api=\"produce\",topic=\"(other)\"} 0\n"));
    }
    assert_non_null(strstr(text, "client_id=\"*\",address=\"10.0.0.1\"}"));
    visit(1, "flood", 0, 1, 600000);
    scrape(hashes);
    assert_non_null(strstr(text, "client_id=\"flood\""));
}

static void client_ids_stay_text_in_labels(void **state)
{
    uint64_t hashes[TRAFFIC_SERIES_MAX + TRAFFIC_API_COUNT];
    visit(1, "a\"} 1\n\\%%s\xff", 0, 1, 1000);
    visit(1, "a\"} 1\t\\%%s\xfe", 0, 1, 1000);
    assert_int_equal(scrape(hashes), 1 + TRAFFIC_API_COUNT);
    assert_non_null(strstr(text, ",client_id=\"a\\\"} 1?\\\\%s?\",address"));
}

#define TABLE_TEST(test) cmocka_unit_test_setup_teardown(test, open_table, close_table)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TABLE_TEST(a_pair_has_its_rates_and_its_total_since_the_first_request),
        TABLE_TEST(the_client_that_filled_the_disk_stays_first_while_all_are_refused),
        TABLE_TEST(a_selection_shows_one_clients_topics_but_no_deleted_one),
        TABLE_TEST(many_ids_on_many_topics_fit_into_4_5_mib_and_do_not_hide_a_flood),
        TABLE_TEST(the_sums_are_right_with_any_number_of_clients_and_topics),
        TABLE_TEST(ever_changing_clients_get_few_series_and_do_not_hide_a_flood),
        TABLE_TEST(light_pairs_leave_series_for_several_short_floods),
        TABLE_TEST(the_random_ids_of_one_host_share_a_series),
        TABLE_TEST(client_ids_stay_text_in_labels),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
