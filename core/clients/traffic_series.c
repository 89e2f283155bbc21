#include "core/clients/traffic_series.h"

#include "core/wire/text.h"
#include "io/base/duration.h"
#include "io/base/page.h"

#define SERIES_INTERVAL_NS (60 * NS_PER_SECOND) /* between new pairs, once the first TRAFFIC_SERIES_MAX are used */
#define SERIES_IDLE_NS     (3600 * NS_PER_SECOND)

/* ---- choosing ---------------------------------------------------------------------------------------------------- */

static void traffic_series_clean_text(char *text, size_t size)
{
    char printable[CLIENT_USER_SIZE];
    client_text_set(text, size, slice_from_string(text_printable(slice_from_string(text), printable, size)));
}

/* Different clients may get the same labels here, and are then added up: a scrape must not have a series twice. */
static void traffic_series_make_labels(struct traffic_key *key)
{
    struct client_key *client = &key->client;
    traffic_series_clean_text(client->user, sizeof client->user);
    traffic_series_clean_text(client->client_id, sizeof client->client_id);
    if (client->is_merged)
        client_text_set(client->client_id, sizeof client->client_id, SLICE_LITERAL("*"));
    client->is_merged = client->is_node = false;
}

static struct traffic_slot *traffic_series_find(struct traffic_series *series, const struct traffic_key *labels)
{
    for (struct traffic_slot *slot = series->_slots; slot < series->_slots + series->_count; slot++)
        if (memcmp(&slot->labels, labels, sizeof *labels) == 0)
            return slot;
    return NULL;
}

static double traffic_series_weight(const struct traffic_numbers *numbers)
{
    return numbers->values[TRAFFIC_MINUTE_BYTES] + numbers->values[TRAFFIC_ERRORS] / 60;
}

/* NULL: every slot has at least half of this weight. The margin keeps similar pairs from replacing each other. */
static struct traffic_slot *traffic_series_make_room(struct traffic_series *series, double weight)
{
    struct traffic_slot *lightest = series->_slots;
    if (series->_count < TRAFFIC_SERIES_MAX)
        return &series->_slots[series->_count++];
    for (struct traffic_slot *slot = series->_slots; slot < series->_slots + series->_count; slot++)
        if (traffic_series_weight(&slot->numbers) < traffic_series_weight(&lightest->numbers))
            lightest = slot;
    if (2 * traffic_series_weight(&lightest->numbers) >= weight)
        return NULL;
    traffic_numbers_add(&series->_other[lightest->labels.api], &lightest->numbers);
    return lightest;
}

/* NULL: the pair gets no series now. Light pairs cannot use up the second half of the reserve. */
static struct traffic_slot *traffic_series_admit(struct traffic_series *series, const struct traffic_row *row,
                                                 int64_t now_ns)
{
    enum { HEAVY_SHARE = 100, HEAVY_BYTES = 10000 };
    double rate = row->numbers.values[TRAFFIC_MINUTE_BYTES];
    bool is_heavy = rate >= HEAVY_BYTES && rate * HEAVY_SHARE >= series->_rate;
    int64_t repaid_ns = MAX(series->_repaid_ns, now_ns) + SERIES_INTERVAL_NS;
    if (repaid_ns > now_ns + (is_heavy ? TRAFFIC_SERIES_MAX : TRAFFIC_SERIES_MAX / 2) * SERIES_INTERVAL_NS)
        return NULL;
    struct traffic_slot *slot = traffic_series_make_room(series, traffic_series_weight(&row->numbers));
    if (slot == NULL)
        return NULL;
    *slot = (struct traffic_slot){.labels = row->key};
    series->_repaid_ns = repaid_ns;
    return slot;
}

static void traffic_series_begin(struct traffic_series *series, int64_t now_ns)
{
    int count = 0;
    for (struct traffic_slot *slot = series->_slots; slot < series->_slots + series->_count; slot++) {
        slot->numbers = (struct traffic_numbers){0};
        if (now_ns - slot->counted_ns < SERIES_IDLE_NS)
            series->_slots[count++] = *slot;
    }
    series->_count = count;
    memset(series->_other, 0, sizeof series->_other);
}

static void traffic_slot_add(struct traffic_slot *slot, const struct traffic_row *row, int64_t now_ns)
{
    traffic_numbers_add(&slot->numbers, &row->numbers);
    slot->peak_weight = MAX(slot->peak_weight, traffic_series_weight(&slot->numbers));
    slot->counted_ns = now_ns;
}

/* Adds the rows to the slots that have their labels. Only the other rows remain. */
static void traffic_series_take_known(struct traffic_series *series, struct traffic_summary *summary, int64_t now_ns)
{
    int count = 0;
    for (struct traffic_row *row = summary->rows; row < summary->rows + summary->count; row++) {
        if (!traffic_numbers_are_recent(&row->numbers))
            continue;
        if (!traffic_row_has_client(row) || row->key.topic[0] == '\0') {
            traffic_numbers_add(&series->_other[row->key.api], &row->numbers);
            continue;
        }
        traffic_series_make_labels(&row->key);
        struct traffic_slot *slot = traffic_series_find(series, &row->key);
        if (slot != NULL)
            traffic_slot_add(slot, row, now_ns);
        else
            summary->rows[count++] = *row;
    }
    summary->count = count;
}

/* An id that is much heavier than the earlier ones of its user and address keeps its name. */
static void traffic_series_share_id(const struct traffic_series *series, struct traffic_row *row)
{
    int count = 0;
    for (const struct traffic_slot *slot = series->_slots; slot < series->_slots + series->_count; slot++)
        count += 2 * slot->peak_weight >= traffic_series_weight(&row->numbers) &&
                 memcmp(&slot->labels, &row->key, offsetof(struct traffic_key, client.client_id)) == 0;
    if (count >= TRAFFIC_SERIES_IDS_MAX)
        client_text_set(row->key.client.client_id, sizeof row->key.client.client_id, SLICE_LITERAL("*"));
}

void traffic_series_update(struct traffic_series *series, struct traffic_summary *summary, int64_t now_ns)
{
    traffic_series_begin(series, now_ns);
    series->_rate = 0;
    for (int i = 0; i < summary->count; i++)
        series->_rate += summary->rows[i].numbers.values[TRAFFIC_MINUTE_BYTES];
    traffic_series_take_known(series, summary, now_ns);
    for (int i = 0; i < summary->count; i++)
        traffic_series_share_id(series, &summary->rows[i]);
    traffic_series_take_known(series, summary, now_ns);
    traffic_summary_finish(summary, summary->capacity);
    for (struct traffic_row *row = summary->rows; row < summary->rows + summary->count; row++) {
        traffic_series_share_id(series, row);
        struct traffic_slot *slot = traffic_series_find(series, &row->key);
        slot = slot != NULL ? slot : traffic_series_admit(series, row, now_ns);
        if (slot != NULL)
            traffic_slot_add(slot, row, now_ns);
        else
            traffic_numbers_add(&series->_other[row->key.api], &row->numbers);
    }
}

/* ---- the text ---------------------------------------------------------------------------------------------------- */

static const struct traffic_family {
    const char *name, *help;
    enum traffic_column column;
} traffic_families[] = {
    {"ringmain_client_topic_bytes_per_second", "Bytes of record batches, averaged over the last minute.",
     TRAFFIC_MINUTE_BYTES},
    {"ringmain_client_topic_records_per_second", "Records, averaged over the last minute.", TRAFFIC_MINUTE_RECORDS},
    {"ringmain_client_topic_errors", "Partitions with an error in the responses of the last minute.", TRAFFIC_ERRORS},
};

/* An empty value is left out, which means the same to Prometheus. */
static void traffic_series_put_label(struct page *page, const char *name, const char *value)
{
    if (value[0] == '\0')
        return;
    page_add(page, ",%s=\"", name);
    while (*value != '\0') {
        int plain_length = (int)strcspn(value, "\"\\");
        page_add(page, "%.*s", plain_length, value);
        value += plain_length;
        if (*value != '\0')
            page_add(page, "\\%c", *value++);
    }
    page_add(page, "\"");
}

static void traffic_series_put_line(struct page *page, const struct traffic_family *family,
                                    const struct traffic_key *labels, const struct traffic_numbers *numbers)
{
    page_add(page, "%s{api=\"%s\"", family->name, traffic_api_names[labels->api]);
    traffic_series_put_label(page, "topic", labels->topic);
    traffic_series_put_label(page, "user", labels->client.user);
    traffic_series_put_label(page, "client_id", labels->client.client_id);
    traffic_series_put_label(page, "address", labels->client.address);
    page_add(page, "} %.9g\n", numbers->values[family->column]);
}

size_t traffic_series_text(const struct traffic_series *series, char *text, size_t capacity)
{
    struct page page = {.capacity = capacity};
    page.text = text;
    for (const struct traffic_family *family = traffic_families; family < traffic_families + COUNT_OF(traffic_families);
         family++) {
        page_add(&page, "# HELP %s %s\n# TYPE %s gauge\n", family->name, family->help, family->name);
        for (const struct traffic_slot *slot = series->_slots; slot < series->_slots + series->_count; slot++)
            if (traffic_numbers_are_recent(&slot->numbers))
                traffic_series_put_line(&page, family, &slot->labels, &slot->numbers);
        for (int api = 0; api < TRAFFIC_API_COUNT; api++)
            traffic_series_put_line(&page, family, &(struct traffic_key){.api = (uint8_t)api, .topic = "(other)"},
                                    &series->_other[api]);
    }
    return page.length + (page.length >= capacity);
}
