#include "core/clients/client_summary.h"

#include "core/clients/client_quota.h"

#include <stdlib.h>

enum {
    NUMBERED_IDS_MAX = 8, /* of a user and address, that are equal up to their first digit */
    IDS_MAX = 32,         /* of a user and address */
    OWN_ROW_SHARE = 8,    /* an id with an eighth of the score of such a run keeps its row */
};

/* The unit of the score is about a millisecond of a core per second. What the cluster has to keep weighs far more than
 * its request, because it uses up a budget. Errors weigh nothing, because the victims of a flood get most of them. */
const struct client_column_info client_columns[CLIENT_COLUMN_COUNT] = {
    [CLIENT_SCORE] = {"score", "score", 0},
    [CLIENT_CONNECTIONS] = {"connections", "connections", 0.2},
    [CLIENT_MEMORY] = {"memory", "memory_bytes", 1e-5},
    [CLIENT_UNSENT] = {"unsent", "unsent_bytes", 1e-5},
    [CLIENT_BYTES_IN] = {"in", "bytes_in_per_second", 1e-6},
    [CLIENT_BYTES_OUT] = {"out", "bytes_out_per_second", 1e-6},
    [CLIENT_REQUESTS] = {"requests", "requests_per_second", 0.01},
    [CLIENT_NEW_CONNECTIONS] = {"new-connections", "new_connections", 1},
    [CLIENT_ERRORS] = {"errors", "errors", 0},
    [CLIENT_PRODUCER_IDS] = {"producer-ids", "new_producer_ids", 10},
    [CLIENT_CREATED] = {"created", "created", 10},
};

bool client_column_parse(struct slice name, enum client_column *column)
{
    for (int i = 0; i < CLIENT_COLUMN_COUNT; i++)
        if (slice_equal_string(name, client_columns[i].name)) {
            *column = (enum client_column)i;
            return true;
        }
    return false;
}

/* ---- keys -------------------------------------------------------------------------------------------------------- */

void client_text_set(char *text, size_t size, struct slice value)
{
    memset(text, 0, size);
    if (value.length > 0)
        memcpy(text, value.data, MIN(value.length, size - 1));
}

void client_key_share_prefix(struct client_key *key, const char *other)
{
    size_t length = 0;
    while (other[length] != '\0' && other[length] == key->client_id[length])
        length++;
    while (length > 0 && ((uint8_t)key->client_id[length] & 0xc0) == 0x80) /* inside a character of UTF-8 */
        length--;
    memset(key->client_id + length, 0, sizeof key->client_id - length);
}

size_t client_key_length(const struct client_key *key)
{
    return key->is_merged ? offsetof(struct client_key, client_id) : sizeof *key;
}

static bool client_key_is_equal(const struct client_key *a, const struct client_key *b)
{
    return memcmp(a, b, client_key_length(a)) == 0;
}

/* Both are single client ids of one user and address. */
static bool client_key_has_same_source(const struct client_key *a, const struct client_key *b)
{
    return !a->is_merged && memcmp(a, b, offsetof(struct client_key, client_id)) == 0;
}

static bool client_key_has_same_stem(const struct client_key *a, const struct client_key *b)
{
    size_t length = strcspn(a->client_id, "0123456789");
    return client_key_has_same_source(a, b) && strcspn(b->client_id, "0123456789") == length &&
           memcmp(a->client_id, b->client_id, length) == 0;
}

/* ---- adding up --------------------------------------------------------------------------------------------------- */

static int client_row_compare_keys(const void *a, const void *b)
{
    return memcmp(&((const struct client_row *)a)->key, &((const struct client_row *)b)->key,
                  sizeof(struct client_key));
}

static int client_row_compare_ranks(const void *a, const void *b)
{
    const struct client_row *left = a, *right = b;
    if (left->key.is_node != right->key.is_node)
        return left->key.is_node ? 1 : -1;
    if (left->_rank != right->_rank)
        return left->_rank < right->_rank ? 1 : -1;
    return client_row_compare_keys(a, b);
}

static void client_row_add(struct client_row *sum, const struct client_row *row)
{
    if (sum->key.is_merged)
        client_key_share_prefix(&sum->key, row->key.client_id);
    if (sum->software.name[0] == '\0' && sum->key.address[0] != '\0')
        sum->software = row->software;
    for (int i = 0; i < CLIENT_COLUMN_COUNT; i++) {
        sum->values[i] += row->values[i];
        sum->load.rates[i] += row->load.rates[i];
    }
    sum->load.sent_bytes += row->load.sent_bytes;
    sum->load.fetched_bytes += row->load.fetched_bytes;
    sum->load.produces |= row->load.produces;
}

/* Leaves the rows in the order of their keys. */
static void client_summary_add_equal(struct client_summary *summary)
{
    struct client_row *rows = summary->rows;
    int count = 0;
    qsort(rows, (size_t)summary->count, sizeof *rows, client_row_compare_keys);
    for (int i = 0; i < summary->count; i++)
        if (count > 0 && client_key_is_equal(&rows[count - 1].key, &rows[i].key))
            client_row_add(&rows[count - 1], &rows[i]);
        else
            rows[count++] = rows[i];
    summary->count = count;
}

/* Merges the light rows of each run of more than `most` similar ones. */
static void client_summary_merge_ids(struct client_summary *summary, int most,
                                     bool (*is_similar)(const struct client_key *a, const struct client_key *b))
{
    struct client_row *rows = summary->rows;
    for (int begin = 0, end; begin < summary->count; begin = end) {
        double score = rows[begin].values[CLIENT_SCORE];
        for (end = begin + 1; end < summary->count && is_similar(&rows[begin].key, &rows[end].key); end++)
            score += rows[end].values[CLIENT_SCORE];
        for (int i = begin; i < end && end - begin > most; i++)
            rows[i].key.is_merged = rows[i].values[CLIENT_SCORE] * OWN_ROW_SHARE <= score;
    }
    client_summary_add_equal(summary);
}

/* A merged row follows the other rows of its user and address, and takes in the light ones that have its prefix. */
static void client_summary_extend_merged(struct client_summary *summary)
{
    for (struct client_row *merged = summary->rows; merged < summary->rows + summary->count; merged++) {
        size_t length = merged->key.is_merged ? strlen(merged->key.client_id) : 0;
        for (ptrdiff_t i = merged - summary->rows - 1; length > 0 && i >= 0; i--) {
            struct client_row *row = &summary->rows[i];
            if (memcmp(&row->key, &merged->key, offsetof(struct client_key, is_merged)) != 0)
                break;
            row->key.is_merged = memcmp(row->key.client_id, merged->key.client_id, length) == 0 &&
                                 row->values[CLIENT_SCORE] * OWN_ROW_SHARE <= merged->values[CLIENT_SCORE];
        }
    }
    client_summary_add_equal(summary);
}

static void client_summary_sort(struct client_summary *summary)
{
    for (int i = 0; i < summary->count; i++)
        summary->rows[i]._rank = summary->rows[i].values[summary->order];
    qsort(summary->rows, (size_t)summary->count, sizeof *summary->rows, client_row_compare_ranks);
}

void client_summary_finish(struct client_summary *summary, int most)
{
    ASSERT(most >= 2);
    client_summary_add_equal(summary);
    client_summary_merge_ids(summary, NUMBERED_IDS_MAX, client_key_has_same_stem);
    client_summary_extend_merged(summary);
    client_summary_merge_ids(summary, IDS_MAX, client_key_has_same_source);
    client_summary_sort(summary);
    if (summary->count <= most)
        return;
    /* Clients and nodes each have a row for the others. */
    for (int i = most - 2; i < summary->count; i++) {
        struct client_row *row = &summary->rows[i];
        row->key = (struct client_key){.is_node = row->key.is_node, .is_merged = true};
        row->software = (struct client_software){0};
    }
    client_summary_add_equal(summary);
    client_summary_sort(summary);
}

void client_summary_add(struct client_summary *summary, const struct client_row *row)
{
    ASSERT(summary->capacity >= CLIENT_SUMMARY_ROWS_MIN);
    if (summary->count == summary->capacity)
        client_summary_finish(summary, summary->capacity / 2);
    summary->rows[summary->count++] = *row;
}

/* ---- JSON -------------------------------------------------------------------------------------------------------- */

static void client_summary_write_text(struct json_writer *json, const char *name, const char *text)
{
    json_put_string(json, name, text[0] == '\0' ? SLICE_NULL : slice_from_string(text));
}

void client_key_write(const struct client_key *key, const struct client_software *software, struct json_writer *json)
{
    client_summary_write_text(json, "user", key->user);
    client_summary_write_text(json, "client_id", key->client_id);
    client_summary_write_text(json, "address", key->address);
    client_summary_write_text(json, "software_name", software->name);
    client_summary_write_text(json, "software_version", software->version);
    json_put_bool(json, "is_merged", key->is_merged);
    json_put_bool(json, "is_node", key->is_node);
}

static void client_summary_write_quota(const struct client_load *load, struct json_writer *json)
{
    const struct client_quota quota = client_quota_for(load);
    if (quota.count == 0)
        return;
    json_put_open(json, "suggested_quota", '{');
    for (int i = 0; i < quota.count; i++)
        json_put_rounded(json, quota.items[i].key, quota.items[i].value);
    json_write_close(json, '}');
}

void client_summary_write(const struct client_summary *summary, struct json_writer *json)
{
    json_put_open(json, "clients", '[');
    for (const struct client_row *row = summary->rows; row < summary->rows + summary->count; row++) {
        json_write_open(json, '{');
        client_key_write(&row->key, &row->software, json);
        client_summary_write_quota(&row->load, json);
        for (int i = 0; i < CLIENT_COLUMN_COUNT; i++)
            if (i == CLIENT_SCORE || (i >= CLIENT_BYTES_IN && i <= CLIENT_REQUESTS))
                json_put_rounded(json, client_columns[i].json_key, row->values[i]);
            else
                json_put_int(json, client_columns[i].json_key, (int64_t)row->values[i]);
        json_write_close(json, '}');
    }
    json_write_close(json, ']');
}
