/* The table of clients and its summary: what is counted, what comes first, and how much memory it takes. */
#include "core/clients/client_table.h"
#include "tests/support/test.h"

#include <stdio.h>

enum { ROWS = 64 };

static struct mem *mem;
static struct client_table table;
static struct client_row rows[ROWS];
static struct client_summary summary;
static int64_t now_ns;

static int open_table(void **state)
{
    mem = test_mem();
    now_ns = 1000 * NS_PER_SECOND;
    client_table_init(&table, mem, 1);
    return 0;
}

static int close_table(void **state)
{
    client_table_fini(&table);
    assert_int_equal(mem->used, 0);
    return 0;
}

static struct client_entry *connect_from(const char *address, const char *id_format, unsigned number)
{
    struct client_key key = {.user = "alice"};
    snprintf(key.address, sizeof key.address, "%s", address);
    snprintf(key.client_id, sizeof key.client_id, id_format, number);
    struct client_entry *entry = client_table_hold(&table, &key, now_ns);
    client_entry_advance(entry, now_ns);
    client_entry_count(entry, CLIENT_NEW_CONNECTIONS, 1);
    return entry;
}

static void visit(const char *address, const char *id_format, unsigned number, enum client_column column,
                  uint64_t count)
{
    struct client_entry *entry = connect_from(address, id_format, number);
    client_entry_count(entry, column, count);
    client_table_release(&table, entry, now_ns);
}

static void collect(enum client_column order)
{
    summary = (struct client_summary){.rows = rows, .capacity = ROWS, .order = order};
    client_table_collect(&table, now_ns, &summary);
    client_summary_finish(&summary, ROWS);
}

static int64_t total(enum client_column column)
{
    double sum = 0;
    for (int i = 0; i < summary.count; i++)
        sum += rows[i].values[column];
    return (int64_t)sum;
}

static void a_closed_connection_is_shown_for_a_minute(void **state)
{
    visit("10.0.0.1", "app", 0, CLIENT_BYTES_IN, 5000);
    collect(CLIENT_SCORE);
    assert_int_equal(summary.count, 1);
    assert_int_equal(total(CLIENT_CONNECTIONS), 0);
    assert_int_equal(total(CLIENT_BYTES_IN), 1000);
    now_ns += 54 * NS_PER_SECOND;
    collect(CLIENT_SCORE);
    assert_int_equal(total(CLIENT_BYTES_IN), 0);
    assert_int_equal(total(CLIENT_NEW_CONNECTIONS), 1);
    now_ns += 6 * NS_PER_SECOND;
    collect(CLIENT_SCORE);
    assert_int_equal(summary.count, 0);
}

static void a_steady_rate_is_exact_at_any_time(void **state)
{
    struct client_entry *entry = connect_from("10.0.0.1", "app", 0);
    for (int second = 1; second < 100; second++) {
        client_entry_advance(entry, now_ns);
        client_entry_count(entry, CLIENT_REQUESTS, 64);
        now_ns += NS_PER_SECOND;
        collect(CLIENT_SCORE);
        assert_true(second < 5 || total(CLIENT_REQUESTS) == 64);
    }
    client_table_release(&table, entry, now_ns);
}

static void a_million_client_ids_are_one_row_in_bounded_memory(void **state)
{
    struct client_entry *steady = connect_from("10.0.0.1", "steady", 0);
    size_t most_bytes = 0;
    for (unsigned i = 0; i < 1000000; i++) {
        visit("10.0.0.1", "producer-%u", i, CLIENT_PRODUCER_IDS, 1);
        most_bytes = MAX(most_bytes, mem->used);
    }
    assert_in_range(most_bytes, 1, 340 * 1024);
    collect(CLIENT_SCORE);
    assert_int_equal(summary.count, 2);
    assert_true(rows[0].key.is_merged);
    assert_string_equal(rows[0].key.client_id, "producer-");
    assert_string_equal(rows[0].key.address, "10.0.0.1");
    assert_int_equal((int64_t)rows[0].values[CLIENT_PRODUCER_IDS], 1000000);
    assert_string_equal(rows[1].key.client_id, "steady");
    client_table_release(&table, steady, now_ns);
}

/* docs/decisions/clients.md states the limit. */
static void many_addresses_fit_into_650_kib_and_do_not_hide_a_flood(void **state)
{
    size_t most_bytes = 0;
    for (unsigned i = 0; i < 50000; i++) {
        char address[32];
        snprintf(address, sizeof address, "10.1.%u.%u", i >> 8, i & 255);
        visit(address, "app-%u", i, CLIENT_ERRORS, 1);
        if (i % 100 == 0)
            visit("10.0.0.1", "flood", 0, CLIENT_CREATED, 1);
        most_bytes = MAX(most_bytes, mem->used + sizeof table);
    }
    assert_in_range(most_bytes, 1, 650 * 1024);
    collect(CLIENT_CREATED);
    assert_string_equal(rows[0].key.client_id, "flood");
    assert_int_equal(total(CLIENT_CREATED), 500);
    assert_int_equal(total(CLIENT_ERRORS), 50000);
}

static void open_connections_with_random_ids_are_one_row_beside_a_heavy_id(void **state)
{
    struct client_entry *entries[300];
    for (unsigned i = 0; i < COUNT_OF(entries); i++)
        entries[i] = connect_from("10.0.0.1", "%x", (unsigned)hash_u64(i, 0));
    visit("10.0.0.1", "7", 0, CLIENT_BYTES_OUT, 200000000);
    collect(CLIENT_CONNECTIONS);
    assert_true(rows[0].key.is_merged);
    assert_in_range((int64_t)rows[0].values[CLIENT_CONNECTIONS], 268, 300);
    assert_int_equal(total(CLIENT_CONNECTIONS), 300);
    collect(CLIENT_BYTES_OUT);
    assert_false(rows[0].key.is_merged);
    assert_string_equal(rows[0].key.client_id, "7");
    for (size_t i = 0; i < COUNT_OF(entries); i++)
        client_table_release(&table, entries[i], now_ns);
}

static void a_new_client_is_named_without_memory(void **state)
{
    test_mem_fail_at(mem, 1);
    visit("10.0.0.1", "first", 0, CLIENT_ERRORS, 1);
    visit("10.0.0.2", "second", 0, CLIENT_ERRORS, 2);
    test_mem_fail_at(mem, 1);
    visit("10.0.0.3", "flood", 0, CLIENT_ERRORS, 100);
    collect(CLIENT_ERRORS);
    assert_string_equal(rows[0].key.client_id, "flood");
    assert_string_equal(rows[1].key.address, "");
    assert_int_equal(total(CLIENT_ERRORS), 103);
}

static void refused_clients_do_not_rank_above_a_flood(void **state)
{
    visit("10.0.0.1", "victim", 0, CLIENT_ERRORS, 3000);
    visit("10.0.0.2", "flood", 0, CLIENT_BYTES_IN, 16000000);
    collect(CLIENT_SCORE);
    assert_string_equal(rows[0].key.client_id, "flood");
}

static void nodes_come_after_all_clients(void **state)
{
    summary = (struct client_summary){.rows = rows, .capacity = CLIENT_SUMMARY_ROWS_MIN};
    for (int i = 0; i < 100; i++) {
        struct client_row row = {.key.is_node = i % 2 == 0, .values[CLIENT_SCORE] = i % 2 == 0 ? 1000 : 1};
        snprintf(row.key.address, sizeof row.key.address, "10.0.0.%d", i);
        client_summary_add(&summary, &row);
    }
    client_summary_finish(&summary, 4);
    assert_int_equal(summary.count, 3);
    assert_true(!rows[1].key.is_node && rows[2].key.is_node);
    assert_int_equal((int64_t)rows[2].values[CLIENT_SCORE], 50000);
    assert_int_equal(total(CLIENT_SCORE), 50050);
}

#define TABLE_TEST(test) cmocka_unit_test_setup_teardown(test, open_table, close_table)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TABLE_TEST(a_closed_connection_is_shown_for_a_minute),
        TABLE_TEST(a_steady_rate_is_exact_at_any_time),
        TABLE_TEST(a_million_client_ids_are_one_row_in_bounded_memory),
        TABLE_TEST(many_addresses_fit_into_650_kib_and_do_not_hide_a_flood),
        TABLE_TEST(open_connections_with_random_ids_are_one_row_beside_a_heavy_id),
        TABLE_TEST(a_new_client_is_named_without_memory),
        TABLE_TEST(refused_clients_do_not_rank_above_a_flood),
        TABLE_TEST(nodes_come_after_all_clients),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
