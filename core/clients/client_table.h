/* core/clients/client_table.h -- what each client has done on one shard in the last minute.
 *
 *                  client_table_hold           the last release            more than CLIENT_TABLE_CLOSED_MAX
 *   a connection ---------------------> open ------------------> closed ---------------------------------------.
 *                                                                                                              |
 *                     all other clients <------------------------------------- merged, by user and address <---'
 *                                          more than CLIENT_TABLE_CLOSED_MAX
 *
 * A connection holds its client's entry, so counting a request needs no look-up. An entry takes its traffic by topic
 * (traffic_table.h) along.
 *
 * Invariants: there is at most one entry for each open connection, and twice CLIENT_TABLE_CLOSED_MAX others. No
 * count of the last minute is lost when an entry is removed.
 * Threads: one shard. Memory: `mem`. Errors: without memory the oldest closed entry is reused, or else the client is
 * counted with all other clients.
 */
#ifndef RINGMAIN_CORE_CLIENTS_CLIENT_TABLE_H
#define RINGMAIN_CORE_CLIENTS_CLIENT_TABLE_H

#include "core/clients/traffic_table.h"
#include "io/base/hash.h"
#include "io/base/list.h"

enum {
    CLIENT_TABLE_CLOSED_MAX = 256,
    CLIENT_COUNTER_FIRST = CLIENT_BYTES_IN, /* the columns from this one on are counted in periods */
    CLIENT_COUNTER_COUNT = CLIENT_COLUMN_COUNT - CLIENT_COUNTER_FIRST,
};

struct client_entry {
    int64_t _period_end_ns;
    uint64_t _periods[CLIENT_PERIOD_COUNT][CLIENT_COUNTER_COUNT]; /* the current one is first */
    struct traffic_client traffic;
    struct client_key key;
    struct client_software software;     /* of the newest connection that has named it */
    uint64_t memory_bytes, unsent_bytes; /* the holders add theirs before each client_table_collect */
    int32_t _holder_count;
    struct list _link;
};

struct client_entries {
    struct list list; /* the least recently used one is first */
    int count;
};

struct client_table {
    struct map _by_key;
    uint64_t _seed;
    struct client_entries _open, _closed, _merged;
    struct client_entry _others;
    struct traffic_table traffic;
};

void client_table_init(struct client_table *table, struct mem *mem, uint64_t seed);
void client_table_fini(struct client_table *table); /* no entry is held */
/* Never NULL. The entry has another key if there was no memory. */
struct client_entry *client_table_hold(struct client_table *table, const struct client_key *key, int64_t now_ns);
void client_table_release(struct client_table *table, struct client_entry *entry, int64_t now_ns);
/* Adds a row for each client that has a connection or a count, and frees the other entries. */
void client_table_collect(struct client_table *table, int64_t now_ns, struct client_summary *summary);

void client_entry_begin_period(struct client_entry *entry, int64_t now_ns);
/* Before client_entry_count. */
static inline void client_entry_advance(struct client_entry *entry, int64_t now_ns)
{
    if (UNLIKELY(now_ns >= entry->_period_end_ns))
        client_entry_begin_period(entry, now_ns);
}

static inline void client_entry_count(struct client_entry *entry, enum client_column column, uint64_t count)
{
    entry->_periods[0][(int)column - CLIENT_COUNTER_FIRST] += count;
}

#endif
