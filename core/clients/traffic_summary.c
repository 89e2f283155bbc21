#include "core/clients/traffic_summary.h"

#include <stdlib.h>

const char *const traffic_api_names[TRAFFIC_API_COUNT] = {"produce", "fetch"};

const struct traffic_column_info traffic_columns[TRAFFIC_COLUMN_COUNT] = {
    [TRAFFIC_SCORE] = {"score", "score"},
    [TRAFFIC_BYTES] = {"bytes", "bytes_per_second"},
    [TRAFFIC_RECORDS] = {"records", "records_per_second"},
    [TRAFFIC_ERRORS] = {"errors", "errors"},
    [TRAFFIC_TOTAL] = {"total", "total_bytes"},
    [TRAFFIC_MINUTE_BYTES] = {NULL, "minute_bytes_per_second"},
    [TRAFFIC_MINUTE_RECORDS] = {NULL, "minute_records_per_second"},
};

bool traffic_column_parse(struct slice name, enum traffic_column *column)
{
    for (int i = 0; i < TRAFFIC_COLUMN_COUNT; i++)
        if (traffic_columns[i].name != NULL && slice_equal_string(name, traffic_columns[i].name)) {
            *column = (enum traffic_column)i;
            return true;
        }
    return false;
}

void traffic_numbers_add(struct traffic_numbers *sum, const struct traffic_numbers *numbers)
{
    for (int i = 0; i < TRAFFIC_COLUMN_COUNT; i++)
        sum->values[i] += numbers->values[i];
    if (sum->first_ms == 0 || numbers->first_ms < sum->first_ms)
        sum->first_ms = numbers->first_ms;
    sum->last_ms = MAX(sum->last_ms, numbers->last_ms);
}

bool traffic_numbers_are_recent(const struct traffic_numbers *numbers)
{
    return numbers->values[TRAFFIC_MINUTE_BYTES] + numbers->values[TRAFFIC_ERRORS] > 0;
}

/* ---- adding up --------------------------------------------------------------------------------------------------- */

static int traffic_row_compare_keys(const void *a, const void *b)
{
    const struct traffic_key *left = &((const struct traffic_row *)a)->key;
    const struct traffic_key *right = &((const struct traffic_row *)b)->key;
    return memcmp(left, right, offsetof(struct traffic_key, client) + client_key_length(&left->client));
}

/* While a full disk refuses everybody, the rates are equal, and the total shows who has filled it. */
static int traffic_row_compare_ranks(const void *a, const void *b)
{
    const struct traffic_row *left = a, *right = b;
    double left_total = left->numbers.values[TRAFFIC_TOTAL], right_total = right->numbers.values[TRAFFIC_TOTAL];
    if (left->_rank != right->_rank)
        return left->_rank < right->_rank ? 1 : -1;
    if (left_total != right_total)
        return left_total < right_total ? 1 : -1;
    return traffic_row_compare_keys(a, b);
}

static void traffic_row_add(struct traffic_row *sum, const struct traffic_row *row)
{
    if (sum->key.client.is_merged)
        client_key_share_prefix(&sum->key.client, row->key.client.client_id);
    if (sum->software.name[0] == '\0')
        sum->software = row->software;
    traffic_numbers_add(&sum->numbers, &row->numbers);
}

static bool traffic_summary_is_rest(const struct traffic_summary *summary, const struct traffic_row *row)
{
    return !traffic_row_has_client(row) && (summary->is_of_one_topic || row->key.topic[0] == '\0');
}

static void traffic_summary_add_equal_and_sort(struct traffic_summary *summary)
{
    struct traffic_row *rows = summary->rows;
    int count = 0;
    qsort(rows, (size_t)summary->count, sizeof *rows, traffic_row_compare_keys);
    for (int i = 0; i < summary->count; i++)
        if (count > 0 && traffic_row_compare_keys(&rows[count - 1], &rows[i]) == 0)
            traffic_row_add(&rows[count - 1], &rows[i]);
        else
            rows[count++] = rows[i];
    summary->count = count;
    for (struct traffic_row *row = rows; row < rows + count; row++)
        if (traffic_summary_is_rest(summary, row))
            row->_rank = row->key.topic[0] != '\0' ? -1 : -2;
        else
            row->_rank = row->numbers.values[summary->order];
    qsort(rows, (size_t)count, sizeof *rows, traffic_row_compare_ranks);
}

void traffic_summary_finish(struct traffic_summary *summary, int most)
{
    traffic_summary_add_equal_and_sort(summary);
    if (summary->count <= most)
        return;
    for (struct traffic_row *row = summary->rows + most; row < summary->rows + summary->count; row++) {
        row->key.client = (struct client_key){.is_merged = true};
        row->software = (struct client_software){0};
        if (!summary->is_of_one_topic)
            memset(row->key.topic, 0, sizeof row->key.topic);
    }
    traffic_summary_add_equal_and_sort(summary);
}

void traffic_summary_add(struct traffic_summary *summary, const struct traffic_row *row)
{
    ASSERT(summary->capacity >= TRAFFIC_SUMMARY_ROWS_MIN);
    if (summary->count == summary->capacity)
        traffic_summary_finish(summary, summary->capacity / 2);
    /* Rows from another node may name more topics than were asked for. */
    if (summary->count == summary->capacity) {
        summary->is_of_one_topic = false;
        traffic_summary_finish(summary, summary->capacity / 2);
    }
    summary->rows[summary->count++] = *row;
}

/* ---- JSON -------------------------------------------------------------------------------------------------------- */

void traffic_summary_write(const struct traffic_summary *summary, const char *name, struct json_writer *json)
{
    json_put_open(json, name, '[');
    for (const struct traffic_row *row = summary->rows; row < summary->rows + summary->count; row++) {
        const struct traffic_numbers *numbers = &row->numbers;
        json_write_open(json, '{');
        json_put_string(json, "topic", row->key.topic[0] == '\0' ? SLICE_NULL : slice_from_string(row->key.topic));
        json_put_text(json, "api", traffic_api_names[row->key.api]);
        client_key_write(&row->key.client, &row->software, json);
        for (int i = 0; i < TRAFFIC_COLUMN_COUNT; i++)
            if (i == TRAFFIC_ERRORS || i == TRAFFIC_TOTAL)
                json_put_int(json, traffic_columns[i].json_key, (int64_t)numbers->values[i]);
            else
                json_put_rounded(json, traffic_columns[i].json_key, numbers->values[i]);
        json_put_int(json, "first_ms", numbers->first_ms);
        json_put_optional(json, "last_ms", numbers->last_ms == 0 ? -1 : numbers->last_ms);
        json_write_close(json, '}');
    }
    json_write_close(json, ']');
}
