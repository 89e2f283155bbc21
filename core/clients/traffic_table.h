/* core/clients/traffic_table.h -- what each client of one shard produces to each topic, and fetches from it.
 *
 * A pair of a client and a topic belongs to the client's entry (client_table.h), and is merged and freed with it. When
 * there are too many pairs, a light one loses its client, and later its topic:
 *
 *                  more than TRAFFIC_PAIRS_MAX                        more than TRAFFIC_PAIRS_MAX
 *   client, topic -----------------------------> other clients, topic -----------------------------> the rest
 *
 * Invariants: there are at most twice TRAFFIC_PAIRS_MAX pairs. No count of the last minute is lost when a pair makes
 * room.
 * Threads: one shard. Memory: `mem`. Errors: without memory for a pair, its counts go one or two steps to the right.
 */
#ifndef RINGMAIN_CORE_CLIENTS_TRAFFIC_TABLE_H
#define RINGMAIN_CORE_CLIENTS_TRAFFIC_TABLE_H

#include "core/clients/client_selection.h"
#include "core/clients/periods.h"
#include "core/clients/traffic_counts.h"
#include "core/clients/traffic_summary.h"
#include "io/base/hash.h"
#include "io/base/list.h"

enum { TRAFFIC_PAIRS_MAX = 4096, TRAFFIC_COLLECTED_MAX = 256 };

/* The part of a client's entry. */
struct traffic_client {
    struct traffic_pair *_last; /* that was counted; may be NULL */
    struct list _pairs;
    const struct client_key *_key;
    const struct client_software *_software;
};

struct traffic_pair_key {
    struct traffic_client *client;
    struct uuid topic_id; /* zero: the topic does not exist */
    enum traffic_api api;
};

struct traffic_pair {
    struct traffic_pair_key key;
    int64_t period_end_ns, first_ns, last_ns; /* last_ns: of the last bytes, if there were any */
    uint64_t total_bytes;
    struct traffic_counts periods[CLIENT_PERIOD_COUNT];
    struct list in_client, in_pool;
};

struct traffic_pool {
    struct list pairs; /* the next candidates for removal are first */
    int count;
};

struct traffic_table {
    struct map _by_key;
    uint64_t _seed;
    struct traffic_client *_others;
    struct traffic_pool _of_clients, _of_others;
    struct traffic_pair _rest[TRAFFIC_API_COUNT]; /* in no list */
};

/* `others` stands for all clients that have no entry of their own. */
void traffic_table_init(struct traffic_table *table, struct mem *mem, uint64_t seed, struct traffic_client *others);
void traffic_table_fini(struct traffic_table *table);

void traffic_client_init(struct traffic_client *client, const struct client_key *key,
                         const struct client_software *software);
/* The bytes per second of all its pairs in the last minute. Negative if they have neither bytes nor errors. */
double traffic_client_rate(struct traffic_client *client, enum traffic_api api, int64_t now_ns);

void traffic_table_count(struct traffic_table *table, const struct traffic_pair_key *key,
                         const struct traffic_counts *counts, int64_t now_ns);
/* One of these two is called before a client is freed. */
void traffic_table_merge(struct traffic_table *table, struct traffic_client *sum, struct traffic_client *client,
                         int64_t now_ns);
void traffic_table_forget(struct traffic_table *table, struct traffic_client *client);

/* Embedded by its user. A pair must match each part that is not empty. */
struct traffic_query {
    struct slice (*name_topic)(const struct traffic_query *query, struct uuid id); /* empty: it does not exist */
    struct uuid topic_id;
    struct client_selection clients;
    bool wants_nodes;
    int most; /* of the pairs that get their own row; at most TRAFFIC_COLLECTED_MAX */
    int64_t now_ns, wall_ms;
};

/* Adds the first pairs in the summary's order, and the sums of the others. These include what has lost the selected
 * client or topic, and so may belong to them. */
void traffic_table_collect(struct traffic_table *table, const struct traffic_query *query,
                           struct traffic_summary *summary);

#endif
