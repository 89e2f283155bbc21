#include "core/clients/traffic_table.h"

#include <stdlib.h>

enum { EVICTION_CANDIDATES = 4 };

void traffic_table_init(struct traffic_table *table, struct mem *mem, uint64_t seed, struct traffic_client *others)
{
    *table = (struct traffic_table){._seed = seed, ._others = others};
    map_init(&table->_by_key, mem);
    list_init(&table->_of_clients.pairs);
    list_init(&table->_of_others.pairs);
    for (int api = 0; api < TRAFFIC_API_COUNT; api++)
        table->_rest[api].key = (struct traffic_pair_key){.client = others, .api = (enum traffic_api)api};
}

void traffic_table_fini(struct traffic_table *table)
{
    MAP_EACH (i, &table->_by_key)
        mem_free(table->_by_key.mem, table->_by_key.entries[i].value, sizeof(struct traffic_pair));
    map_fini(&table->_by_key);
}

void traffic_client_init(struct traffic_client *client, const struct client_key *key,
                         const struct client_software *software)
{
    *client = (struct traffic_client){._key = key, ._software = software};
    list_init(&client->_pairs);
}

/* ---- one pair ---------------------------------------------------------------------------------------------------- */

static void traffic_pair_advance(struct traffic_pair *pair, int64_t now_ns)
{
    if (UNLIKELY(now_ns >= pair->period_end_ns))
        periods_shift(pair->periods, sizeof pair->periods, &pair->period_end_ns, now_ns);
}

static struct traffic_counts traffic_pair_sum(struct traffic_pair *pair, int period_count, int64_t now_ns)
{
    struct traffic_counts sum = {0};
    traffic_pair_advance(pair, now_ns);
    for (int period = 0; period < period_count; period++)
        traffic_counts_add(&sum, &pair->periods[period]);
    return sum;
}

static uint64_t traffic_pair_weight(struct traffic_pair *pair, int64_t now_ns)
{
    struct traffic_counts minute = traffic_pair_sum(pair, CLIENT_PERIOD_COUNT, now_ns);
    return minute.bytes + minute.errors;
}

/* A pair for several clients has no connection that could end it, so its totals end after a minute without counts. */
static void traffic_pair_restart_if_idle(struct traffic_pair *pair, int64_t now_ns)
{
    if (traffic_pair_weight(pair, now_ns) > 0)
        return;
    pair->first_ns = now_ns;
    pair->total_bytes = 0;
}

static void traffic_pair_add(struct traffic_pair *sum, struct traffic_pair *pair, int64_t now_ns)
{
    traffic_pair_restart_if_idle(sum, now_ns);
    traffic_pair_advance(pair, now_ns);
    for (int period = 0; period < CLIENT_PERIOD_COUNT; period++)
        traffic_counts_add(&sum->periods[period], &pair->periods[period]);
    sum->total_bytes += pair->total_bytes;
    sum->first_ns = MIN(sum->first_ns, pair->first_ns);
    sum->last_ns = MAX(sum->last_ns, pair->last_ns);
}

double traffic_client_rate(struct traffic_client *client, enum traffic_api api, int64_t now_ns)
{
    double rate = -1;
    LIST_EACH_ENTRY (struct traffic_pair, pair, &client->_pairs, in_client) {
        struct traffic_counts minute = traffic_pair_sum(pair, CLIENT_PERIOD_COUNT, now_ns);
        if (pair->key.api == api && minute.bytes + minute.errors > 0)
            rate =
                MAX(rate, 0) + (double)minute.bytes / periods_seconds(CLIENT_PERIOD_COUNT, pair->period_end_ns, now_ns);
    }
    return rate;
}

/* ---- the table --------------------------------------------------------------------------------------------------- */

static bool traffic_pair_has_key(const void *pair, const void *key)
{
    const struct traffic_pair_key *a = &((const struct traffic_pair *)pair)->key, *b = key;
    return a->client == b->client && a->api == b->api && uuid_equal(a->topic_id, b->topic_id);
}

static uint64_t traffic_table_hash(const struct traffic_table *table, const struct traffic_pair_key *key)
{
    return hash_bytes(key->topic_id.bytes, sizeof key->topic_id.bytes,
                      hash_u64((uintptr_t)key->client + key->api, table->_seed));
}

static struct traffic_pair *traffic_table_find(const struct traffic_table *table, const struct traffic_pair_key *key)
{
    return map_find(&table->_by_key, traffic_table_hash(table, key), traffic_pair_has_key, key);
}

static struct traffic_pool *traffic_table_pool(struct traffic_table *table, const struct traffic_pair *pair)
{
    return pair->key.client == table->_others ? &table->_of_others : &table->_of_clients;
}

/* False: no memory. */
static bool traffic_table_attach(struct traffic_table *table, struct traffic_pair *pair)
{
    struct traffic_pool *pool = traffic_table_pool(table, pair);
    if (!map_put(&table->_by_key, traffic_table_hash(table, &pair->key), pair))
        return false;
    list_push_back(&pair->key.client->_pairs, &pair->in_client);
    list_push_back(&pool->pairs, &pair->in_pool);
    pool->count++;
    return true;
}

static void traffic_table_detach(struct traffic_table *table, struct traffic_pair *pair)
{
    map_remove(&table->_by_key, traffic_table_hash(table, &pair->key), traffic_pair_has_key, &pair->key);
    list_remove(&pair->in_client);
    list_remove(&pair->in_pool);
    traffic_table_pool(table, pair)->count--;
    if (pair->key.client->_last == pair)
        pair->key.client->_last = NULL;
}

static void traffic_table_free(struct traffic_table *table, struct traffic_pair *pair)
{
    traffic_table_detach(table, pair);
    MEM_DELETE(table->_by_key.mem, pair);
}

/* Returns the lightest of the first pairs. The others go to the end, so a heavy pair stays without a search. */
static struct traffic_pair *traffic_pool_choose(struct traffic_pool *pool, int64_t now_ns)
{
    struct traffic_pair *lightest = NULL;
    uint64_t least = 0;
    for (int i = 0; i < EVICTION_CANDIDATES; i++) {
        struct traffic_pair *pair = CONTAINER_OF(list_pop_front(&pool->pairs), struct traffic_pair, in_pool);
        uint64_t weight = traffic_pair_weight(pair, now_ns);
        list_push_back(&pool->pairs, &pair->in_pool);
        if (lightest == NULL || weight < least) {
            lightest = pair;
            least = weight;
        }
    }
    return lightest;
}

static void traffic_table_trim_others(struct traffic_table *table, int64_t now_ns)
{
    if (table->_of_others.count < TRAFFIC_PAIRS_MAX)
        return;
    struct traffic_pair *pair = traffic_pool_choose(&table->_of_others, now_ns);
    if (traffic_pair_weight(pair, now_ns) > 0)
        traffic_pair_add(&table->_rest[pair->key.api], pair, now_ns);
    traffic_table_free(table, pair);
}

/* Gives a client's pair to another client, or frees it if it has nothing to give. */
static void traffic_table_hand_over(struct traffic_table *table, struct traffic_pair *pair, struct traffic_client *to,
                                    int64_t now_ns)
{
    traffic_table_detach(table, pair);
    pair->key.client = to;
    bool has_counts = traffic_pair_weight(pair, now_ns) > 0;
    struct traffic_pair *sum = has_counts ? traffic_table_find(table, &pair->key) : NULL;
    if (has_counts && sum == NULL) {
        if (to == table->_others)
            traffic_table_trim_others(table, now_ns);
        bool is_attached = traffic_table_attach(table, pair);
        ASSERT(is_attached); /* the map has just had it */
        return;
    }
    if (has_counts)
        traffic_pair_add(sum, pair, now_ns);
    MEM_DELETE(table->_by_key.mem, pair);
}

/* NULL: no memory. */
static struct traffic_pair *traffic_table_insert(struct traffic_table *table, const struct traffic_pair_key *key,
                                                 int64_t now_ns)
{
    if (key->client == table->_others)
        traffic_table_trim_others(table, now_ns);
    else if (table->_of_clients.count >= TRAFFIC_PAIRS_MAX)
        traffic_table_hand_over(table, traffic_pool_choose(&table->_of_clients, now_ns), table->_others, now_ns);
    struct traffic_pair *pair = MEM_NEW(table->_by_key.mem, struct traffic_pair);
    if (pair == NULL)
        return NULL;
    pair->key = *key;
    pair->first_ns = now_ns;
    if (traffic_table_attach(table, pair))
        return pair;
    MEM_DELETE(table->_by_key.mem, pair);
    return NULL;
}

static struct traffic_pair *traffic_table_get(struct traffic_table *table, const struct traffic_pair_key *key,
                                              int64_t now_ns)
{
    struct traffic_pair *pair = traffic_table_find(table, key);
    if (pair == NULL)
        pair = traffic_table_insert(table, key, now_ns);
    if (pair != NULL)
        return key->client->_last = pair;
    pair = traffic_table_find(table, &(struct traffic_pair_key){table->_others, key->topic_id, key->api});
    pair = pair != NULL ? pair : &table->_rest[key->api];
    traffic_pair_restart_if_idle(pair, now_ns);
    return pair;
}

void traffic_table_count(struct traffic_table *table, const struct traffic_pair_key *key,
                         const struct traffic_counts *counts, int64_t now_ns)
{
    struct traffic_pair *pair = key->client->_last;
    if (pair == NULL || !traffic_pair_has_key(pair, key))
        pair = traffic_table_get(table, key, now_ns);
    traffic_pair_advance(pair, now_ns);
    traffic_counts_add(&pair->periods[0], counts);
    pair->total_bytes += counts->bytes;
    if (counts->bytes > 0)
        pair->last_ns = now_ns;
}

void traffic_table_merge(struct traffic_table *table, struct traffic_client *sum, struct traffic_client *client,
                         int64_t now_ns)
{
    ASSERT(client != table->_others && client != sum);
    LIST_EACH_ENTRY (struct traffic_pair, pair, &client->_pairs, in_client)
        traffic_table_hand_over(table, pair, sum, now_ns);
}

void traffic_table_forget(struct traffic_table *table, struct traffic_client *client)
{
    LIST_EACH_ENTRY (struct traffic_pair, pair, &client->_pairs, in_client)
        traffic_table_free(table, pair);
}

/* ---- rows -------------------------------------------------------------------------------------------------------- */

/* A row is large, so the first pairs are found before any is made. */
struct traffic_collection {
    const struct traffic_query *query;
    enum traffic_column order;
    struct traffic_candidate {
        double rank;
        struct traffic_pair *pair;
    } candidates[2 * TRAFFIC_COLLECTED_MAX];
    int count;
    bool has_left_out; /* then candidates[most - 1] is the last one that can get a row */
    struct traffic_numbers left_out[TRAFFIC_API_COUNT];
};

static int64_t traffic_query_wall_ms(const struct traffic_query *query, int64_t time_ns)
{
    return query->wall_ms - (query->now_ns - time_ns) / NS_PER_MS;
}

static struct traffic_numbers traffic_pair_read(struct traffic_pair *pair, const struct traffic_query *query)
{
    enum { RATE_PERIODS = 2 };
    struct traffic_counts recent = traffic_pair_sum(pair, RATE_PERIODS, query->now_ns);
    struct traffic_counts minute = traffic_pair_sum(pair, CLIENT_PERIOD_COUNT, query->now_ns);
    double recent_s = periods_seconds(RATE_PERIODS, pair->period_end_ns, query->now_ns);
    double minute_s = periods_seconds(CLIENT_PERIOD_COUNT, pair->period_end_ns, query->now_ns);
    struct traffic_numbers numbers = {.values = {[TRAFFIC_BYTES] = (double)recent.bytes / recent_s,
                                                 [TRAFFIC_RECORDS] = (double)recent.records / recent_s,
                                                 [TRAFFIC_ERRORS] = (double)minute.errors,
                                                 [TRAFFIC_TOTAL] = (double)pair->total_bytes,
                                                 [TRAFFIC_MINUTE_BYTES] = (double)minute.bytes / minute_s,
                                                 [TRAFFIC_MINUTE_RECORDS] = (double)minute.records / minute_s},
                                      .first_ms = traffic_query_wall_ms(query, pair->first_ns),
                                      .last_ms =
                                          pair->total_bytes == 0 ? 0 : traffic_query_wall_ms(query, pair->last_ns)};
    numbers.values[TRAFFIC_SCORE] = MAX(numbers.values[TRAFFIC_BYTES], numbers.values[TRAFFIC_MINUTE_BYTES]);
    return numbers;
}

static int traffic_candidate_compare(const void *a, const void *b)
{
    const struct traffic_candidate *left = a, *right = b;
    if (left->rank != right->rank)
        return left->rank < right->rank ? 1 : -1;
    return (left->pair->total_bytes < right->pair->total_bytes) - (left->pair->total_bytes > right->pair->total_bytes);
}

static void traffic_collection_trim(struct traffic_collection *collection)
{
    qsort(collection->candidates, (size_t)collection->count, sizeof collection->candidates[0],
          traffic_candidate_compare);
    while (collection->count > collection->query->most) {
        struct traffic_pair *pair = collection->candidates[--collection->count].pair;
        struct traffic_numbers numbers = traffic_pair_read(pair, collection->query);
        traffic_numbers_add(&collection->left_out[pair->key.api], &numbers);
        collection->has_left_out = true;
    }
}

static void traffic_collection_offer(struct traffic_collection *collection, struct traffic_pair *pair)
{
    int most = collection->query->most;
    struct traffic_numbers numbers = traffic_pair_read(pair, collection->query);
    struct traffic_candidate candidate = {numbers.values[collection->order], pair};
    /* The pairs of all other clients must not take the rows of the selected ones. */
    bool is_doubtful =
        pair->key.client->_key->address[0] == '\0' && !client_selection_is_empty(&collection->query->clients);
    if (is_doubtful ||
        (collection->has_left_out && traffic_candidate_compare(&candidate, &collection->candidates[most - 1]) >= 0)) {
        traffic_numbers_add(&collection->left_out[pair->key.api], &numbers);
        return;
    }
    collection->candidates[collection->count++] = candidate;
    if (collection->count == 2 * most)
        traffic_collection_trim(collection);
}

static bool traffic_query_selects(const struct traffic_query *query, const struct traffic_pair *pair)
{
    const struct client_key *client = pair->key.client->_key;
    if (!uuid_is_zero(query->topic_id) && !uuid_equal(query->topic_id, pair->key.topic_id))
        return false;
    return (query->wants_nodes || !client->is_node) && client_selection_may_match(&query->clients, client);
}

static void traffic_table_offer_pool(struct traffic_table *table, struct traffic_pool *pool,
                                     struct traffic_collection *collection)
{
    LIST_EACH_ENTRY (struct traffic_pair, pair, &pool->pairs, in_pool)
        if (pair->key.client->_key->is_merged && traffic_pair_weight(pair, collection->query->now_ns) == 0)
            traffic_table_free(table, pair);
        else if (traffic_query_selects(collection->query, pair))
            traffic_collection_offer(collection, pair);
}

static struct traffic_row traffic_query_row(const struct traffic_query *query, const struct traffic_pair_key *key,
                                            struct traffic_numbers numbers)
{
    struct traffic_row row = {.key = {.api = (uint8_t)key->api, .client = *key->client->_key},
                              .software = *key->client->_software,
                              .numbers = numbers};
    if (!uuid_is_zero(key->topic_id))
        client_text_set(row.key.topic, sizeof row.key.topic, query->name_topic(query, key->topic_id));
    return row;
}

/* Without a topic, a row has nothing to tell but its recent counts. */
static void traffic_summary_add_pair(struct traffic_summary *summary, const struct traffic_query *query,
                                     struct traffic_pair *pair)
{
    const struct traffic_row row = traffic_query_row(query, &pair->key, traffic_pair_read(pair, query));
    if (row.key.topic[0] != '\0' || traffic_numbers_are_recent(&row.numbers))
        traffic_summary_add(summary, &row);
}

void traffic_table_collect(struct traffic_table *table, const struct traffic_query *query,
                           struct traffic_summary *summary)
{
    struct traffic_collection collection = {.query = query, .order = summary->order};
    ASSERT(query->most > 0 && query->most <= TRAFFIC_COLLECTED_MAX);
    traffic_table_offer_pool(table, &table->_of_clients, &collection);
    traffic_table_offer_pool(table, &table->_of_others, &collection);
    traffic_collection_trim(&collection);
    for (int i = 0; i < collection.count; i++)
        traffic_summary_add_pair(summary, query, collection.candidates[i].pair);
    for (int api = 0; api < TRAFFIC_API_COUNT; api++) {
        const struct traffic_pair_key key = {table->_others, query->topic_id, (enum traffic_api)api};
        const struct traffic_row left_out = traffic_query_row(query, &key, collection.left_out[api]);
        if (left_out.numbers.first_ms != 0)
            traffic_summary_add(summary, &left_out);
        traffic_summary_add_pair(summary, query, &table->_rest[api]);
    }
}
