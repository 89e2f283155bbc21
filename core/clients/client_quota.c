#include "core/clients/client_quota.h"

#include <math.h>

/* A tenth of the rate, rounded down to one significant digit. */
static double client_quota_cut(double rate, double least)
{
    double value = MAX(rate / 10, least), unit = pow(10, floor(log10(value)));
    return floor(value / unit) * unit;
}

/* The time of requests is measured only under a quota. The cheapest ones take about a microsecond, so a client with
 * costlier ones is cut further, but to no less than a request per second on each connection. */
static double client_quota_request_percentage(const struct client_load *load)
{
    const double percent_per_request = 1e-4;
    return client_quota_cut(load->rates[CLIENT_REQUESTS] * percent_per_request, percent_per_request / 10);
}

/* Memory and unsent responses are no causes: a flood holds many, and they shrink with its rate. */
static enum client_column client_quota_find_cause(const struct client_load *load)
{
    int cause = CLIENT_SCORE; /* which has no weight */
    for (int i = 0; i < CLIENT_COLUMN_COUNT; i++)
        if (i != CLIENT_MEMORY && i != CLIENT_UNSENT &&
            client_columns[i].weight * load->rates[i] > client_columns[cause].weight * load->rates[cause])
            cause = i;
    return (enum client_column)cause;
}

static struct client_quota client_quota_of(const char *key, double value)
{
    return (struct client_quota){{{key, value}}, 1};
}

static struct client_quota client_quota_with(struct client_quota quota, const char *key, double value)
{
    quota.items[quota.count].key = key;
    quota.items[quota.count++].value = value;
    return quota;
}

struct client_quota client_quota_for(const struct client_load *load)
{
    enum { LEAST_BYTES = 1000 };
    enum client_column cause = client_quota_find_cause(load);
    const struct client_quota of_requests =
        client_quota_of("request_percentage", client_quota_request_percentage(load));
    double producer_rate = client_quota_cut(load->rates[CLIENT_BYTES_IN], LEAST_BYTES);
    switch (cause) {
    case CLIENT_BYTES_IN: /* the byte rates apply only to Produce and Fetch */
        return load->produces ? client_quota_of("producer_byte_rate", producer_rate) : of_requests;
    case CLIENT_BYTES_OUT:
        return 2 * load->fetched_bytes >= load->sent_bytes
                   ? client_quota_of("consumer_byte_rate", client_quota_cut(load->rates[cause], LEAST_BYTES))
                   : of_requests;
    case CLIENT_REQUESTS: /* request_percentage does not apply to acks=0 */
    case CLIENT_PRODUCER_IDS:
        return load->produces ? client_quota_with(of_requests, "producer_byte_rate", producer_rate) : of_requests;
    case CLIENT_CREATED: /* request_percentage limits new groups */
        return client_quota_with(of_requests, "controller_mutation_rate", client_quota_cut(load->rates[cause], 0.1));
    case CLIENT_NEW_CONNECTIONS:
        return client_quota_of("connection_creation_rate", client_quota_cut(load->rates[cause], 1));
    default:
        return (struct client_quota){0};
    }
}
