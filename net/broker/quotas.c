#include "net/broker/quotas.h"

#include "io/base/duration.h"
#include "io/base/prefix.h"
#include "io/reactor/diag.h"
#include "net/broker/control.h"
#include "net/broker/node_requests.h"

#include <stdio.h>

/* The padding keeps the caches of two shards out of one cache line. */
struct quotas_of_shard {
    struct quota_cache cache;
    char padding[64];
};

/* The account that a request counts against, and its limit per second in the unit of the account. */
struct quota_use {
    struct quota_handle *handle;
    double limit;
    int64_t now_ns;
};

static struct quota_cache *quotas_cache_of(const struct shard *shard)
{
    struct quotas *quotas = &broker_control(shard->broker)->control->quotas;
    struct quota_cache *cache = &quotas->_shards[shard->index].cache;
    if (cache->io == NULL)
        quota_cache_init(cache, shard->io, &quotas->registry);
    return cache;
}

static bool quotas_open(struct shard *shard, const struct quota_key *key, double limit, struct quota_use *use)
{
    *use = (struct quota_use){.handle = quota_cache_get(quotas_cache_of(shard), key, shard->image->config),
                              .limit = key->kind == QUOTA_REQUEST ? limit * QUOTAS_NS_PER_PERCENT : limit,
                              .now_ns = io_now_ns(shard->io)};
    if (use->handle == NULL)
        DIAG(shard->io, DIAG_WARN, "out of memory; a quota is not enforced for a request", "quota=%s",
             quota_keys[key->kind]);
    return use->handle != NULL;
}

static struct quota_key quotas_key_of(const struct quota_rule *rule, enum quota_kind kind, struct slice user,
                                      struct slice client_id)
{
    return (struct quota_key){kind, rule->entity.has[QUOTA_USER] ? user : SLICE_LITERAL(""),
                              rule->entity.has[QUOTA_CLIENT_ID] ? client_id : SLICE_LITERAL("")};
}

/* False: no quota of this kind applies. */
static bool quotas_find(struct shard *shard, const struct request *request, enum quota_kind kind, struct quota_use *use)
{
    struct slice user = request->session->principal.name, client_id = request->header.client_id;
    const struct quota_rule *rule = quota_rule_for(image_quotas(shard->image), kind, user, client_id);
    if (rule == NULL)
        return false;
    const struct quota_key key = quotas_key_of(rule, kind, user, client_id);
    return quotas_open(shard, &key, rule->limits[kind], use);
}

/* If `more` were added to the account. */
static int32_t quotas_throttle_ms(const struct quota_use *use, uint64_t more)
{
    const struct quota_rate *rate = &use->handle->account->rate;
    return quota_rate_throttle_ms(rate, use->now_ns, quota_rate_sum(rate, use->now_ns) + more, use->limit);
}

static int32_t quotas_at_most_one_sample(const struct quota_use *use, int32_t throttle_ms)
{
    int64_t sample_ms = use->handle->account->rate.sample_ns / NS_PER_MS;
    return throttle_ms < sample_ms ? throttle_ms : (int32_t)sample_ms;
}

/* Counts a throttle time for the metrics, and returns it. */
static int32_t quotas_note(const struct quota_use *use, int32_t throttle_ms)
{
    struct quota_account *account = use->handle->account;
    if (throttle_ms > 0) {
        atomic_fetch_add_explicit(&account->throttled_count, 1, memory_order_relaxed);
        atomic_fetch_add_explicit(&account->throttled_ms, (uint64_t)throttle_ms, memory_order_relaxed);
        atomic_store_explicit(&account->last_throttle_ms, throttle_ms, memory_order_relaxed);
        atomic_store_explicit(&account->last_throttled_ns, use->now_ns, memory_order_relaxed);
    }
    return throttle_ms;
}

/* ---- requests ---------------------------------------------------------------------------------------------------- */

/* A request that the node makes of itself has no hooks. The prefix spares other clients the rest of the check. */
bool quotas_is_from_client(const struct request *request)
{
    if (request->hooks != &request->shard->broker->hooks)
        return false;
    return !slice_starts_with(request->header.client_id, SLICE_LITERAL("ringmain-")) ||
           request->session->origin == SESSION_FORWARDED || !node_requests_include(request, SLICE_LITERAL(""));
}

/* What nodes send to each other is never throttled: a muted connection would delay heartbeats and transaction markers.
 * The request inside an Envelope is the client's. Every connection begins with ApiVersions and its login. */
static bool quotas_exempts(const struct request *request)
{
    enum { FIRST_FOR_BROKERS = 4 };
    switch (request->header.api_key) {
    case API_VERSIONS:
    case API_SASL_HANDSHAKE:
    case API_SASL_AUTHENTICATE:
    case API_WRITE_TXN_MARKERS:
        return true;
    case API_ADD_PARTITIONS_TO_TXN:
        return request->header.version >= FIRST_FOR_BROKERS;
    default:
        return request->session->origin == SESSION_SOCKET && request_is_for_controller(request);
    }
}

/* Produce requests of one connection overlap. If they were counted only when they complete, a whole pipeline of them
 * would pass before the connection is muted. */
static void quotas_count_produce(struct request *request)
{
    enum { HEADER_BYTES = 10 };
    struct quota_use use;
    if (!quotas_find(request->shard, request, QUOTA_PRODUCE, &use))
        return;
    quota_rate_add(&use.handle->account->rate, use.now_ns,
                   HEADER_BYTES + request->header.client_id.length + request->body.length);
    int32_t throttle_ms = quotas_throttle_ms(&use, 0);
    if (throttle_ms > 0)
        request_mute(request, throttle_ms);
}

/* The request may be gone when `handle` returns, so its time counts against the next ones, as the time of Kafka's
 * network threads does. */
void quotas_run(struct request *request, void (*handle)(struct request *request))
{
    struct shard *shard = request->shard;
    struct quota_use use;
    if (request->header.api_key == API_PRODUCE)
        quotas_count_produce(request);
    if (quotas_exempts(request) || !quotas_find(shard, request, QUOTA_REQUEST, &use)) {
        handle(request);
        return;
    }
    struct quota_cache *cache = quotas_cache_of(shard);
    bool was_timing = cache->is_timing;
    int64_t begun_ns = io_measure_ns(shard->io);
    cache->is_timing = true;
    use.handle->pins++;
    handle(request);
    use.handle->pins--;
    if (cache->is_timing)
        quota_rate_add(&use.handle->account->rate, use.now_ns, (uint64_t)(io_measure_ns(shard->io) - begun_ns));
    cache->is_timing = was_timing;
}

static int32_t quotas_request_throttle_ms(const struct request *request)
{
    struct quota_use use;
    if (!quotas_find(request->shard, request, QUOTA_REQUEST, &use))
        return 0;
    return quotas_note(&use, quotas_at_most_one_sample(&use, quotas_throttle_ms(&use, 0)));
}

/* The completion hook. A Fetch and a change of topics have their throttle time in the response already. */
static int32_t quotas_complete(const struct request *request, const struct request_usage *usage)
{
    struct quota_use use;
    if (!quotas_are_set(request) || request->header.api_key == API_FETCH || quotas_exempts(request))
        return 0;
    int32_t time_ms = usage->response_bytes == 0 ? 0 : quotas_request_throttle_ms(request); /* acks=0 is exempt */
    if (request->header.api_key != API_PRODUCE || !quotas_find(request->shard, request, QUOTA_PRODUCE, &use))
        return time_ms;
    int32_t bytes_ms = quotas_note(&use, quotas_throttle_ms(&use, 0));
    return MAX(bytes_ms, time_ms);
}

/* ---- Fetch ------------------------------------------------------------------------------------------------------- */

void quotas_exempt_follower(struct request *request)
{
    quotas_cache_of(request->shard)->is_timing = false;
}

/* Kafka allows a whole window's worth, which never fits while another consumer of the account uses a part of it. The
 * minimum makes a consumer that has used up its quota pause, instead of fetching single batches. */
int32_t quotas_fetch_max_bytes(struct request *request, int32_t max_bytes)
{
    const struct broker_config *config = request->shard->image->config;
    struct quota_use use;
    if (!quotas_find(request->shard, request, QUOTA_FETCH, &use))
        return max_bytes;
    double window_bytes = use.limit * (config->quota_window_num - 1) * config->quota_window_size_seconds;
    double unused_bytes = window_bytes - (double)quota_rate_sum(&use.handle->account->rate, use.now_ns);
    double most = MAX(unused_bytes, window_bytes / 10);
    return most >= 0 && most < max_bytes ? (int32_t)most : max_bytes;
}

bool quotas_admit_fetch(struct request *request, uint64_t bytes, int32_t *throttle_ms)
{
    struct quota_use use;
    int32_t time_ms = quotas_request_throttle_ms(request);
    *throttle_ms = time_ms;
    if (!quotas_find(request->shard, request, QUOTA_FETCH, &use))
        return time_ms == 0;
    const struct quota_rate *rate = &use.handle->account->rate;
    int32_t bytes_ms = quotas_note(&use, quotas_throttle_ms(&use, bytes));
    *throttle_ms = MAX(bytes_ms, time_ms);
    /* A batch that is larger than the whole window is sent when the window is empty, apart from a tenth of a second's
     * worth for the responses to idle consumers. Kafka never sends it. */
    if (time_ms > 0 || (bytes_ms > 0 && (double)quota_rate_sum(rate, use.now_ns) > use.limit / 10))
        return false;
    quota_rate_add(rate, use.now_ns, bytes);
    return true;
}

int32_t quotas_count_fetch(struct request *request, uint64_t bytes)
{
    struct quota_use use;
    if (!quotas_find(request->shard, request, QUOTA_FETCH, &use))
        return 0;
    quota_rate_add(&use.handle->account->rate, use.now_ns, bytes);
    return quotas_note(&use, quotas_throttle_ms(&use, 0));
}

/* ---- controller mutations ---------------------------------------------------------------------------------------- */

double quotas_bucket_seconds(const struct quota_account *account)
{
    return (double)account->rate.count * (double)account->rate.sample_ns / 1e9;
}

/* Older versions cannot be told THROTTLING_QUOTA_EXCEEDED, so their changes are made and the client is muted. */
static bool quotas_may_refuse(const struct request *request)
{
    switch (request->header.api_key) {
    case API_CREATE_TOPICS:
        return request->header.version >= 6;
    case API_DELETE_TOPICS:
        return request->header.version >= 5;
    case API_CREATE_PARTITIONS:
        return request->header.version >= 3;
    default:
        return true;
    }
}

static bool quota_mutations_admit(struct controller_quota *quota, int32_t partitions)
{
    struct quota_mutations *mutations = CONTAINER_OF(quota, struct quota_mutations, quota);
    struct quota_use use;
    if (!quotas_find(mutations->_control, mutations->_request, QUOTA_MUTATION, &use))
        return true;
    struct quota_account *account = use.handle->account;
    double tokens = quota_bucket_tokens(&account->bucket, use.now_ns, use.limit, quotas_bucket_seconds(account));
    bool may_refuse = quotas_may_refuse(mutations->_request);
    if (may_refuse && tokens < 0) {
        quota->throttle_ms = quotas_note(&use, quota_bucket_throttle_ms(tokens, use.limit));
        return false;
    }
    account->bucket.used += partitions;
    quota_rate_add(&account->rate, use.now_ns, (uint64_t)partitions);
    if (!may_refuse)
        quota->throttle_ms = quotas_note(&use, quota_bucket_throttle_ms(tokens - partitions, use.limit));
    return true;
}

static bool quota_mutations_admit_all(struct controller_quota *quota, int32_t partitions)
{
    return true;
}

void quota_mutations_init(struct quota_mutations *mutations, struct control *control, const struct request *request)
{
    const struct config_listener *listener =
        &control->shard->image->config->listeners_parsed[request->session->listener];
    bool is_from_node = listener->is_controller && request->session->origin == SESSION_SOCKET;
    *mutations =
        (struct quota_mutations){.quota.admit = is_from_node ? quota_mutations_admit_all : quota_mutations_admit,
                                 ._control = control->shard,
                                 ._request = request};
}

/* ---- connections ------------------------------------------------------------------------------------------------- */

static double quotas_connection_limit(const struct control *control, const struct io_address *peer)
{
    static const struct quota_entity any = {.has[QUOTA_IP] = true};
    const struct quota_rule *rule = quota_rule_of(image_quotas(control->shard->image), &any);
    int32_t own = ip_limits_of(&control->quotas._hosts, peer, 0);
    return own > 0 ? own : rule != NULL ? rule->limits[QUOTA_CONNECTION] : 0;
}

/* A connection that is refused does not count. */
static int32_t quotas_throttle_connection(struct conn_gate *gate, const struct io_address *peer)
{
    struct control *control = CONTAINER_OF(gate, struct control, gate);
    double limit = quotas_connection_limit(control, peer);
    char address[IO_ADDRESS_TEXT_SIZE];
    struct quota_use use;
    io_address_format(peer, address);
    const struct quota_key key = {QUOTA_CONNECTION, slice_from_string(address), SLICE_LITERAL("")};
    if (limit <= 0 || !quotas_open(control->shard, &key, limit, &use))
        return 0;
    int32_t throttle_ms = quotas_at_most_one_sample(&use, quotas_throttle_ms(&use, 1));
    if (throttle_ms == 0)
        quota_rate_add(&use.handle->account->rate, use.now_ns, 1);
    return quotas_note(&use, throttle_ms);
}

/* Writes at most `capacity` bytes, and returns the length that the whole text has. */
static size_t quotas_write_hosts(const struct quota_rules *rules, char *text, size_t capacity)
{
    size_t length = 0;
    for (int32_t i = 0; rules != NULL && i < rules->count; i++) {
        const struct quota_rule *rule = &rules->items[i];
        double limit = rule->limits[QUOTA_CONNECTION];
        if (!slice_is_null(rule->entity.names[QUOTA_IP]) && limit >= 1 && limit <= INT32_MAX)
            length += (size_t)snprintf(text == NULL ? NULL : text + length, text == NULL ? 0 : capacity - length,
                                       "%.*s:%d,", SLICE_ARG(rule->entity.names[QUOTA_IP]), (int)limit);
    }
    return length;
}

/* False: out of memory. */
static bool quotas_set_hosts(struct control *control, const struct quota_rules *rules)
{
    struct quotas *quotas = &control->quotas;
    struct mem *mem = io_mem(control->shard->io);
    size_t bytes = quotas_write_hosts(rules, NULL, 0) + 1;
    char *text = mem_alloc_zero(mem, bytes);
    if (text == NULL)
        return false;
    quotas_write_hosts(rules, text, bytes);
    ip_limits_set(&quotas->_hosts, text);
    mem_free(mem, quotas->_hosts_text, quotas->_hosts_bytes);
    quotas->_hosts_text = text;
    quotas->_hosts_bytes = bytes;
    return true;
}

/* ---- images ------------------------------------------------------------------------------------------------------ */

double quotas_limit_of(const struct control *control, const struct quota_key *key)
{
    if (key->kind == QUOTA_CONNECTION) {
        char text[IO_ADDRESS_TEXT_SIZE];
        struct io_address address;
        snprintf(text, sizeof text, "%.*s", SLICE_ARG(key->user));
        return io_address_parse(text, 0, &address) ? quotas_connection_limit(control, &address) : 0;
    }
    const struct quota_rule *rule =
        quota_rule_for(image_quotas(control->shard->image), key->kind, key->user, key->client_id);
    bool is_in_use = rule != NULL && rule->entity.has[QUOTA_USER] == (key->user.length > 0) &&
                     rule->entity.has[QUOTA_CLIENT_ID] == (key->client_id.length > 0);
    return is_in_use ? rule->limits[key->kind] : 0;
}

static size_t quotas_shards_bytes(const struct control *control)
{
    return ((size_t)control->shard->broker->data_shards + 1) * sizeof(struct quotas_of_shard);
}

enum err quotas_init(struct control *control)
{
    struct io *io = control->shard->io;
    control->quotas = (struct quotas){._hosts = {.io = io, .key = quota_keys[QUOTA_CONNECTION]}, ._is_current = true};
    quota_registry_init(&control->quotas.registry, io);
    control->quotas._shards = mem_alloc_zero(io_mem(io), quotas_shards_bytes(control));
    return control->quotas._shards == NULL ? ERR_NO_MEMORY : ERR_OK;
}

/* The previous image is still held here, so equal pointers mean equal rules. */
void quotas_publish(struct control *control, const struct image *image)
{
    struct quotas *quotas = &control->quotas;
    const struct quota_rules *rules = image_quotas(image);
    if (rules == quotas->_rules && quotas->_is_current)
        return;
    quotas->_rules = rules;
    quotas->_is_current = quotas_set_hosts(control, rules);
    if (!quotas->_is_current)
        DIAG_EVENT(control->shard->io, DIAG_WARN, "out of memory; connection_creation_rate keeps its previous values");
    bool limits_connections = rules != NULL && rules->levels[QUOTA_CONNECTION] != 0;
    conn_gate_throttle_addresses(&control->gate, limits_connections ? quotas_throttle_connection : NULL);
    if (rules != NULL)
        control->shard->broker->hooks.throttle = quotas_complete;
}

void quotas_published(struct control *control, const struct image *image)
{
    struct request_hooks *hooks = &control->shard->broker->hooks;
    quotas_apply(control->shard);
    if (image_quotas(image) == NULL && hooks->throttle == quotas_complete)
        hooks->throttle = NULL;
}

void quotas_apply(struct shard *shard)
{
    if (image_quotas(shard->image) == NULL)
        quota_cache_clear(quotas_cache_of(shard));
}

bool quotas_is_idle(const struct control *control)
{
    return ip_limits_is_idle(&control->quotas._hosts);
}

void quotas_fini(struct control *control)
{
    struct broker *broker = control->shard->broker;
    struct quotas *quotas = &control->quotas;
    for (int i = 0; quotas->_shards != NULL && i <= broker->data_shards; i++)
        if (quotas->_shards[i].cache.io != NULL)
            quota_cache_fini(&quotas->_shards[i].cache);
    mem_free(io_mem(control->shard->io), quotas->_shards, quotas_shards_bytes(control));
    quota_registry_fini(&quotas->registry);
    ip_limits_close(&quotas->_hosts);
    mem_free(io_mem(control->shard->io), quotas->_hosts_text, quotas->_hosts_bytes);
}
