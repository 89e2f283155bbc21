#include "core/clients/client_table.h"

static void client_entry_init(struct client_entry *entry, const struct client_key *key)
{
    *entry = (struct client_entry){.key = *key};
    traffic_client_init(&entry->traffic, &entry->key, &entry->software);
}

void client_table_init(struct client_table *table, struct mem *mem, uint64_t seed)
{
    *table = (struct client_table){._seed = seed};
    client_entry_init(&table->_others, &(struct client_key){.is_merged = true});
    traffic_table_init(&table->traffic, mem, seed, &table->_others.traffic);
    map_init(&table->_by_key, mem);
    list_init(&table->_open.list);
    list_init(&table->_closed.list);
    list_init(&table->_merged.list);
}

void client_table_fini(struct client_table *table)
{
    ASSERT(table->_open.count == 0 && table->_others._holder_count == 0);
    traffic_table_fini(&table->traffic);
    MAP_EACH (i, &table->_by_key)
        mem_free(table->_by_key.mem, table->_by_key.entries[i].value, sizeof(struct client_entry));
    map_fini(&table->_by_key);
}

/* ---- periods ----------------------------------------------------------------------------------------------------- */

void client_entry_begin_period(struct client_entry *entry, int64_t now_ns)
{
    periods_shift(entry->_periods, sizeof entry->_periods, &entry->_period_end_ns, now_ns);
}

static bool client_entry_has_counts(struct client_entry *entry, int64_t now_ns)
{
    static const struct client_entry unused;
    client_entry_advance(entry, now_ns);
    return memcmp(entry->_periods, unused._periods, sizeof unused._periods) != 0;
}

static void client_table_add_entry(struct client_table *table, struct client_entry *sum, struct client_entry *entry,
                                   int64_t now_ns)
{
    traffic_table_merge(&table->traffic, &sum->traffic, &entry->traffic, now_ns);
    client_entry_advance(sum, now_ns);
    client_entry_advance(entry, now_ns);
    for (int period = 0; period < CLIENT_PERIOD_COUNT; period++)
        for (int i = 0; i < CLIENT_COUNTER_COUNT; i++)
            sum->_periods[period][i] += entry->_periods[period][i];
}

/* ---- entries ----------------------------------------------------------------------------------------------------- */

static void client_entries_push(struct client_entries *entries, struct client_entry *entry)
{
    list_push_back(&entries->list, &entry->_link);
    entries->count++;
}

static void client_entries_remove(struct client_entries *entries, struct client_entry *entry)
{
    list_remove(&entry->_link);
    entries->count--;
}

static struct client_entry *client_entries_oldest(const struct client_entries *entries)
{
    return CONTAINER_OF(entries->list.next, struct client_entry, _link);
}

static bool client_entry_has_key(const void *entry, const void *key)
{
    return memcmp(&((const struct client_entry *)entry)->key, key, client_key_length(key)) == 0;
}

static uint64_t client_table_hash(const struct client_table *table, const struct client_key *key)
{
    return hash_bytes(key, client_key_length(key), table->_seed);
}

static struct client_entry *client_table_find(const struct client_table *table, const struct client_key *key)
{
    return map_find(&table->_by_key, client_table_hash(table, key), client_entry_has_key, key);
}

/* Takes an entry out of its list and the map. Its memory is the caller's. */
static void client_table_remove(struct client_table *table, struct client_entries *entries, struct client_entry *entry)
{
    client_entries_remove(entries, entry);
    map_remove(&table->_by_key, client_table_hash(table, &entry->key), client_entry_has_key, &entry->key);
}

static void client_table_free(struct client_table *table, struct client_entries *entries, struct client_entry *entry)
{
    client_table_remove(table, entries, entry);
    traffic_table_forget(&table->traffic, &entry->traffic);
    MEM_DELETE(table->_by_key.mem, entry);
}

/* For an entry that has just left the map, which therefore has room for it. */
static void client_table_put_back(struct client_table *table, struct client_entry *entry)
{
    bool is_put = map_put(&table->_by_key, client_table_hash(table, &entry->key), entry);
    ASSERT(is_put);
}

/* Moves the oldest closed entry, or its counts, to the merged ones. Returns the entry if it is no longer used. */
static struct client_entry *client_table_merge_closed(struct client_table *table, int64_t now_ns)
{
    struct client_entry *entry = client_entries_oldest(&table->_closed);
    client_table_remove(table, &table->_closed, entry);
    if (!client_entry_has_counts(entry, now_ns)) {
        traffic_table_forget(&table->traffic, &entry->traffic);
        return entry;
    }
    entry->key.is_merged = true;
    struct client_entry *merged = client_table_find(table, &entry->key);
    if (merged == NULL) {
        client_table_put_back(table, entry);
        client_entries_push(&table->_merged, entry);
        return NULL;
    }
    client_key_share_prefix(&merged->key, entry->key.client_id);
    client_table_add_entry(table, merged, entry, now_ns);
    client_entries_remove(&table->_merged, merged);
    client_entries_push(&table->_merged, merged);
    return entry;
}

/* Returns the oldest merged entry, whose counts are now those of all other clients. */
static struct client_entry *client_table_forget_merged(struct client_table *table, int64_t now_ns)
{
    struct client_entry *entry = client_entries_oldest(&table->_merged);
    client_table_remove(table, &table->_merged, entry);
    client_table_add_entry(table, &table->_others, entry, now_ns);
    return entry;
}

/* NULL: there is no memory, and every entry is held. */
static struct client_entry *client_table_insert(struct client_table *table, const struct client_key *key,
                                                int64_t now_ns)
{
    struct client_entry *entry = MEM_NEW(table->_by_key.mem, struct client_entry);
    if (entry != NULL && map_put(&table->_by_key, client_table_hash(table, key), entry)) {
        client_entry_init(entry, key);
        return entry;
    }
    MEM_DELETE(table->_by_key.mem, entry);
    entry = NULL;
    while (entry == NULL && table->_closed.count > 0)
        entry = client_table_merge_closed(table, now_ns);
    if (entry == NULL && table->_merged.count > 0)
        entry = client_table_forget_merged(table, now_ns);
    if (entry != NULL) {
        client_entry_init(entry, key);
        client_table_put_back(table, entry);
    }
    return entry;
}

struct client_entry *client_table_hold(struct client_table *table, const struct client_key *key, int64_t now_ns)
{
    ASSERT(!key->is_merged);
    struct client_entry *entry = client_table_find(table, key);
    if (entry == NULL)
        entry = client_table_insert(table, key, now_ns);
    else if (entry->_holder_count == 0)
        client_entries_remove(&table->_closed, entry);
    if (entry == NULL)
        entry = &table->_others;
    else if (entry->_holder_count == 0)
        client_entries_push(&table->_open, entry);
    entry->_holder_count++;
    return entry;
}

void client_table_release(struct client_table *table, struct client_entry *entry, int64_t now_ns)
{
    struct mem *mem = table->_by_key.mem;
    ASSERT(entry->_holder_count > 0);
    if (--entry->_holder_count > 0 || entry == &table->_others)
        return;
    if (!client_entry_has_counts(entry, now_ns)) {
        client_table_free(table, &table->_open, entry);
        return;
    }
    client_entries_remove(&table->_open, entry);
    client_entries_push(&table->_closed, entry);
    if (table->_closed.count > CLIENT_TABLE_CLOSED_MAX)
        mem_free(mem, client_table_merge_closed(table, now_ns), sizeof *entry);
    if (table->_merged.count > CLIENT_TABLE_CLOSED_MAX)
        mem_free(mem, client_table_forget_merged(table, now_ns), sizeof *entry);
}

/* ---- rows -------------------------------------------------------------------------------------------------------- */

/* A rate is that of the current period and the one before. The score takes the minute's rate where that is higher, so a
 * flood comes first within seconds and is still seen after it has ended. */
static void client_entry_read_counter(const struct client_entry *entry, int column, int64_t now_ns,
                                      struct client_row *row)
{
    const int counter = column - CLIENT_COUNTER_FIRST;
    double total = 0;
    for (int period = 0; period < CLIENT_PERIOD_COUNT; period++)
        total += (double)entry->_periods[period][counter];
    double rate = (double)(entry->_periods[0][counter] + entry->_periods[1][counter]) /
                  periods_seconds(2, entry->_period_end_ns, now_ns);
    double minute_rate = total / periods_seconds(CLIENT_PERIOD_COUNT, entry->_period_end_ns, now_ns);
    row->values[column] = column <= CLIENT_REQUESTS ? rate : total;
    row->load.rates[column] = MAX(rate, minute_rate);
    if (column == CLIENT_BYTES_OUT)
        row->load.sent_bytes = minute_rate;
}

/* False: the entry has nothing to show. */
static bool client_entry_collect(struct client_entry *entry, int64_t now_ns, struct client_summary *summary)
{
    if (!client_entry_has_counts(entry, now_ns) && entry->_holder_count == 0)
        return false;
    struct client_row row = {.key = entry->key,
                             .software = entry->software,
                             .values = {[CLIENT_CONNECTIONS] = entry->_holder_count,
                                        [CLIENT_MEMORY] = (double)entry->memory_bytes,
                                        [CLIENT_UNSENT] = (double)entry->unsent_bytes}};
    for (int column = CLIENT_SCORE + 1; column < CLIENT_COUNTER_FIRST; column++)
        row.load.rates[column] = row.values[column];
    for (int column = CLIENT_COUNTER_FIRST; column < CLIENT_COLUMN_COUNT; column++)
        client_entry_read_counter(entry, column, now_ns, &row);
    for (int column = CLIENT_SCORE + 1; column < CLIENT_COLUMN_COUNT; column++)
        row.values[CLIENT_SCORE] += client_columns[column].weight * row.load.rates[column];
    double fetched_bytes = traffic_client_rate(&entry->traffic, TRAFFIC_FETCH, now_ns);
    row.load.fetched_bytes = MAX(fetched_bytes, 0);
    row.load.produces = traffic_client_rate(&entry->traffic, TRAFFIC_PRODUCE, now_ns) >= 0;
    entry->memory_bytes = entry->unsent_bytes = 0;
    client_summary_add(summary, &row);
    return true;
}

void client_table_collect(struct client_table *table, int64_t now_ns, struct client_summary *summary)
{
    struct client_entries *const all[] = {&table->_open, &table->_closed, &table->_merged};
    for (size_t i = 0; i < COUNT_OF(all); i++)
        LIST_EACH_ENTRY (struct client_entry, entry, &all[i]->list, _link)
            if (!client_entry_collect(entry, now_ns, summary))
                client_table_free(table, all[i], entry);
    client_entry_collect(&table->_others, now_ns, summary);
}
