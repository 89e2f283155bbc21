#include "net/http/scrape_traffic.h"

#include "net/broker/traffic.h"

enum { SHARD_ROWS = TRAFFIC_SERIES_MAX + 2 * TRAFFIC_API_COUNT, ROWS_MAX = 1024 };

static void scrape_traffic_free_rows(struct scrape_traffic *traffic)
{
    if (traffic->_summary.rows != NULL)
        mem_free(traffic->_mem, traffic->_summary.rows,
                 (size_t)traffic->_summary.capacity * sizeof(struct traffic_row));
    traffic->_summary = (struct traffic_summary){0};
}

void scrape_traffic_begin(struct scrape_traffic *traffic, struct mem *mem, int data_shard_count)
{
    int capacity = MIN(data_shard_count * SHARD_ROWS, ROWS_MAX);
    scrape_traffic_free_rows(traffic);
    traffic->_mem = mem;
    if (traffic->_series == NULL)
        traffic->_series = MEM_NEW(mem, struct traffic_series);
    traffic->_summary = (struct traffic_summary){.capacity = capacity, .order = TRAFFIC_MINUTE_BYTES};
    if (traffic->_series != NULL)
        traffic->_summary.rows = mem_alloc(mem, (size_t)capacity * sizeof(struct traffic_row));
}

void scrape_traffic_visit(struct scrape_traffic *traffic, struct shard *shard)
{
    const struct traffic_query query = {.wants_nodes = true, .most = TRAFFIC_SERIES_MAX};
    if (traffic->_summary.rows != NULL)
        traffic_collect(shard, &query, &traffic->_summary);
}

size_t scrape_traffic_choose(struct scrape_traffic *traffic, int64_t now_ns)
{
    traffic->is_shown = traffic->_summary.rows != NULL;
    if (traffic->is_shown)
        traffic_series_update(traffic->_series, &traffic->_summary, now_ns);
    scrape_traffic_free_rows(traffic);
    return scrape_traffic_text(traffic, NULL, 0);
}

size_t scrape_traffic_text(const struct scrape_traffic *traffic, char *text, size_t capacity)
{
    return traffic->is_shown ? traffic_series_text(traffic->_series, text, capacity) : 0;
}

void scrape_traffic_fini(struct scrape_traffic *traffic)
{
    scrape_traffic_free_rows(traffic);
    if (traffic->_series != NULL)
        MEM_DELETE(traffic->_mem, traffic->_series);
}
