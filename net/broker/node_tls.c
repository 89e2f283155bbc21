#include "net/broker/node_tls.h"

#include "core/config/listener_keys.h"
#include "io/reactor/diag.h"
#include "io/stream/tls_stores.h"
#include "net/broker/shard.h"

#include <stdio.h>
#include <strings.h>

enum { NODE_TLS_SETTINGS_MAX_BYTES = 16 << 20 };

/* A listener with TLS that the node opens, connects to, or both. Both sides have the same settings. */
struct node_tls_listener {
    const char *name;
    enum config_security security;
    struct tls_context *contexts[2]; /* by enum tls_role; NULL: the node does not have that side */
    bool must_trust_itself;          /* other brokers present certificates like ours and check ours */
};

struct node_tls {
    struct io *io;
    struct shard *control;
    struct arena arena;
    struct node_tls_listener *listeners;
    int listener_count;
    struct tls_context **servers; /* by the index in the configuration */
    struct tls_context *inter_broker, *controller;
    const struct broker_config *applied; /* only compared */
    int job_count;
    bool is_loaded, is_reloading, must_reload_again;
};

struct node_tls_candidate {
    struct tls_settings settings;
    struct tls_context *contexts[2];
    bool is_unchanged;
    char why[TLS_WHY_SIZE]; /* empty: it has passed */
};

/* New contexts for all listeners, on their way through the checks. */
struct node_tls_renewal {
    struct io_job job;
    struct node_tls *tls;
    struct node_tls_trial *trial; /* NULL: they are to be used */
    bool has_predecessors;
    struct arena arena;
    struct node_tls_candidate candidates[];
};

/* ---- the listeners ----------------------------------------------------------------------------------------------- */

static struct node_tls_listener *node_tls_listener_named(struct node_tls *tls, const char *name,
                                                         enum config_security security)
{
    for (int i = 0; i < tls->listener_count; i++)
        if (strcasecmp(tls->listeners[i].name, name) == 0)
            return &tls->listeners[i];
    tls->listeners[tls->listener_count] = (struct node_tls_listener){.name = name, .security = security};
    return &tls->listeners[tls->listener_count++];
}

/* False: out of memory. */
static bool node_tls_add(struct node_tls *tls, const char *name, enum config_security security, enum tls_role role,
                         struct tls_context **context)
{
    if (!config_security_uses_tls(security))
        return true;
    struct node_tls_listener *listener = node_tls_listener_named(tls, name, security);
    if (listener->contexts[role] == NULL)
        listener->contexts[role] = tls_context_new();
    *context = listener->contexts[role];
    return *context != NULL;
}

enum { NODE_TLS_NAME_SIZE = 256 };

/* The listener that connections to controllers go to. A node without one has an empty name, which is not TLS. */
static enum config_security node_tls_controller_listener(const struct broker_config *config,
                                                         char name[NODE_TLS_NAME_SIZE])
{
    enum config_security security;
    const char *first = config->controller_listener_names;
    snprintf(name, NODE_TLS_NAME_SIZE, "%.*s", (int)strcspn(first, ","), first);
    return config_security_of(config, name, &security) ? security : CONFIG_PLAINTEXT;
}

static bool node_tls_is_needed(const struct broker_config *config)
{
    char name[NODE_TLS_NAME_SIZE];
    for (int i = 0; i < config->listener_count; i++)
        if (config_security_uses_tls(config->listeners_parsed[i].security))
            return true;
    return config_security_uses_tls(node_tls_controller_listener(config, name));
}

static bool node_tls_add_all(struct node_tls *tls, const struct broker_config *config)
{
    char *controller = arena_alloc(&tls->arena, NODE_TLS_NAME_SIZE);
    tls->listeners = ARENA_ARRAY(&tls->arena, struct node_tls_listener, (size_t)config->listener_count + 1);
    tls->servers = ARENA_ARRAY(&tls->arena, struct tls_context *, (size_t)config->listener_count + 1);
    if (tls->arena.failed)
        return false;
    for (int i = 0; i < config->listener_count; i++) {
        const struct config_listener *own = &config->listeners_parsed[i];
        if (!node_tls_add(tls, own->name, own->security, TLS_SERVER, &tls->servers[i]))
            return false;
        if (i != config->inter_broker_listener || tls->servers[i] == NULL)
            continue;
        node_tls_listener_named(tls, own->name, own->security)->must_trust_itself = config->names_others;
        if (!node_tls_add(tls, own->name, own->security, TLS_CLIENT, &tls->inter_broker))
            return false;
    }
    enum config_security security = node_tls_controller_listener(config, controller);
    return node_tls_add(tls, controller, security, TLS_CLIENT, &tls->controller);
}

static enum err node_tls_create(struct io *io, const struct broker_config *config, struct node_tls **tls)
{
    *tls = NULL;
    if (!node_tls_is_needed(config))
        return ERR_OK;
    struct node_tls *created = MEM_NEW(io_mem(io), struct node_tls);
    if (created == NULL)
        return ERR_NO_MEMORY;
    created->io = io;
    arena_init(&created->arena, io_mem(io), NODE_TLS_SETTINGS_MAX_BYTES);
    if (!node_tls_add_all(created, config)) {
        node_tls_close(created);
        return ERR_NO_MEMORY;
    }
    *tls = created;
    return ERR_OK;
}

enum err node_tls_open(struct shard *control, const struct broker_config *config, struct node_tls **tls)
{
    enum err err = node_tls_create(control->io, config, tls);
    if (*tls != NULL)
        (*tls)->control = control;
    return err;
}

bool node_tls_is_idle(const struct node_tls *tls)
{
    return tls == NULL || tls->job_count == 0;
}

void node_tls_close(struct node_tls *tls)
{
    if (tls == NULL)
        return;
    for (int i = 0; i < tls->listener_count; i++) {
        tls_context_close(tls->listeners[i].contexts[TLS_SERVER]);
        tls_context_close(tls->listeners[i].contexts[TLS_CLIENT]);
    }
    arena_fini(&tls->arena);
    MEM_DELETE(io_mem(tls->io), tls);
}

struct tls_context *node_tls_server(const struct node_tls *tls, int listener)
{
    return tls == NULL ? NULL : tls->servers[listener];
}

struct tls_context *const *node_tls_servers(const struct node_tls *tls)
{
    return tls == NULL ? NULL : tls->servers;
}

struct tls_context *node_tls_inter_broker(const struct node_tls *tls)
{
    return tls == NULL ? NULL : tls->inter_broker;
}

struct tls_context *node_tls_controller(const struct node_tls *tls)
{
    return tls == NULL ? NULL : tls->controller;
}

/* Either side: they have the same certificates. */
static struct tls_context *node_tls_any(struct tls_context *const contexts[2])
{
    return contexts[TLS_SERVER] != NULL ? contexts[TLS_SERVER] : contexts[TLS_CLIENT];
}

int64_t node_tls_expiry_ms(const struct node_tls *tls)
{
    int64_t first_ms = 0;
    for (int i = 0; tls != NULL && tls->is_loaded && i < tls->listener_count; i++) {
        int64_t expiry_ms = tls_context_expiry_ms(node_tls_any(tls->listeners[i].contexts));
        if (expiry_ms != 0 && (first_ms == 0 || expiry_ms < first_ms))
            first_ms = expiry_ms;
    }
    return first_ms;
}

/* ---- candidates: these functions block --------------------------------------------------------------------------- */

static enum err node_tls_check_trust(struct tls_context *server, struct tls_context *client,
                                     struct node_tls_candidate *candidate, const char *problem)
{
    char cause[TLS_WHY_SIZE], text[TLS_WHY_SIZE];
    if (tls_context_check_handshake(server, client, cause) == ERR_OK)
        return ERR_OK;
    snprintf(text, sizeof text, "%s: %.240s", problem, cause);
    return tls_stores_blame_keys(&candidate->settings, text, candidate->why);
}

static enum err node_tls_check_successor(const struct node_tls_listener *listener, struct node_tls_candidate *candidate)
{
    static const char *const problem = "brokers with the current and the new stores could not connect to each other";
    char ignored[TLS_WHY_SIZE];
    struct tls_context *current = node_tls_any(listener->contexts), *next = node_tls_any(candidate->contexts);
    enum err err = tls_context_check_successor(current, next, &candidate->settings, candidate->why);
    if (err != ERR_OK || !listener->must_trust_itself || tls_context_check_dates(current, ignored) != ERR_OK)
        return err;
    err = node_tls_check_trust(candidate->contexts[TLS_SERVER], listener->contexts[TLS_CLIENT], candidate, problem);
    if (err != ERR_OK)
        return err;
    return node_tls_check_trust(listener->contexts[TLS_SERVER], candidate->contexts[TLS_CLIENT], candidate, problem);
}

/* As in Kafka, a node starts with an expired certificate on a listener that only clients use. */
static enum err node_tls_examine(const struct node_tls_renewal *renewal, const struct node_tls_listener *listener,
                                 struct node_tls_candidate *candidate, struct fs *fs, struct mem *mem)
{
    enum err err = ERR_OK;
    for (enum tls_role role = TLS_SERVER; err == ERR_OK && role <= TLS_CLIENT; role++)
        if (listener->contexts[role] != NULL)
            err = tls_context_open(role, &candidate->settings, fs, mem, &candidate->contexts[role], candidate->why);
    if (err != ERR_OK)
        return err;
    struct tls_context *next = node_tls_any(candidate->contexts);
    candidate->is_unchanged = renewal->has_predecessors && tls_context_equals(node_tls_any(listener->contexts), next);
    if (candidate->is_unchanged)
        return ERR_OK;
    if (renewal->has_predecessors || listener->contexts[TLS_CLIENT] != NULL)
        err = tls_context_check_dates(next, candidate->why);
    if (err == ERR_OK && listener->must_trust_itself)
        err = node_tls_check_trust(candidate->contexts[TLS_SERVER], candidate->contexts[TLS_CLIENT], candidate,
                                   "brokers with this key store and trust store cannot connect to each other");
    return err == ERR_OK && renewal->has_predecessors ? node_tls_check_successor(listener, candidate) : err;
}

static void node_tls_examine_all(struct node_tls_renewal *renewal, struct fs *fs, struct mem *mem)
{
    for (int i = 0; i < renewal->tls->listener_count; i++)
        if (node_tls_examine(renewal, &renewal->tls->listeners[i], &renewal->candidates[i], fs, mem) == ERR_OK)
            renewal->candidates[i].why[0] = '\0';
}

/* ---- renewals ---------------------------------------------------------------------------------------------------- */

static size_t node_tls_renewal_bytes(const struct node_tls *tls)
{
    return sizeof(struct node_tls_renewal) + (size_t)tls->listener_count * sizeof(struct node_tls_candidate);
}

static void node_tls_renewal_free(struct node_tls_renewal *renewal)
{
    for (int i = 0; i < renewal->tls->listener_count; i++) {
        tls_context_close(renewal->candidates[i].contexts[TLS_SERVER]);
        tls_context_close(renewal->candidates[i].contexts[TLS_CLIENT]);
    }
    arena_fini(&renewal->arena);
    mem_free(io_mem(renewal->tls->io), renewal, node_tls_renewal_bytes(renewal->tls));
}

static struct node_tls_renewal *node_tls_renewal_new(struct node_tls *tls, const struct config_layers *layers)
{
    struct node_tls_renewal *renewal = mem_alloc_zero(io_mem(tls->io), node_tls_renewal_bytes(tls));
    if (renewal == NULL)
        return NULL;
    renewal->tls = tls;
    renewal->has_predecessors = tls->is_loaded;
    arena_init(&renewal->arena, io_mem(tls->io), NODE_TLS_SETTINGS_MAX_BYTES);
    for (int i = 0; i < tls->listener_count; i++) {
        const struct node_tls_listener *listener = &tls->listeners[i];
        struct tls_settings *settings = &renewal->candidates[i].settings;
        if (config_tls_settings(layers, listener->name, &renewal->arena, settings) != ERR_OK) {
            node_tls_renewal_free(renewal);
            return NULL;
        }
        if (listener->security == CONFIG_SASL_SSL && /* KIP-684 */
            config_listener_override(layers, listener->name, NULL, "ssl.client.auth") == NULL)
            settings->client_auth.value = "none";
    }
    return renewal;
}

static enum err node_tls_first_problem(const struct node_tls_renewal *renewal, char why[TLS_WHY_SIZE])
{
    for (int i = 0; i < renewal->tls->listener_count; i++)
        if (renewal->candidates[i].why[0] != '\0')
            return tls_explain(why, TLS_WHY_SIZE, "listener %s: %s", renewal->tls->listeners[i].name,
                               renewal->candidates[i].why);
    why[0] = '\0';
    return ERR_OK;
}

static void node_tls_use(struct node_tls *tls, int index, const struct node_tls_candidate *candidate)
{
    enum { DAY_MS = 24 * 60 * 60 * 1000 };
    const struct node_tls_listener *listener = &tls->listeners[index];
    struct tls_context *next = node_tls_any(candidate->contexts);
    char why[TLS_WHY_SIZE];
    for (enum tls_role role = TLS_SERVER; role <= TLS_CLIENT; role++)
        if (listener->contexts[role] != NULL)
            tls_context_replace(listener->contexts[role], candidate->contexts[role]);
    if (tls_context_check_dates(next, why) != ERR_OK)
        DIAG(tls->io, DIAG_ERROR, "clients will reject the certificate of a listener", "listener=%s reason=\"%s\"",
             listener->name, why);
    else if (tls_context_expiry_ms(next) != 0)
        DIAG(tls->io, DIAG_INFO, "TLS certificates were loaded", "listener=%s days_left=%lld", listener->name,
             (long long)((tls_context_expiry_ms(next) - io_wall_ms(tls->io)) / DAY_MS));
}

/* ---- the start --------------------------------------------------------------------------------------------------- */

static enum err node_tls_load_layers(struct node_tls *tls, const struct config_layers *layers, char why[TLS_WHY_SIZE])
{
    struct node_tls_renewal *renewal = node_tls_renewal_new(tls, layers);
    if (renewal == NULL) {
        snprintf(why, TLS_WHY_SIZE, "out of memory");
        return ERR_NO_MEMORY;
    }
    node_tls_examine_all(renewal, io_fs(tls->io), io_mem(tls->io));
    enum err err = node_tls_first_problem(renewal, why);
    for (int i = 0; err == ERR_OK && i < tls->listener_count; i++)
        node_tls_use(tls, i, &renewal->candidates[i]);
    tls->is_loaded = err == ERR_OK;
    node_tls_renewal_free(renewal);
    return err;
}

/* A broker's dynamic settings can only be corrected while it runs, so they must not keep it from starting. */
enum err node_tls_load(struct node_tls *tls, const struct config_layers *layers, char why[TLS_WHY_SIZE])
{
    char static_why[TLS_WHY_SIZE];
    enum err err = tls == NULL ? ERR_OK : node_tls_load_layers(tls, layers, why);
    if (err != ERR_TLS || layers->broker == NULL || layers->broker->count == 0 ||
        node_tls_load_layers(tls, &(struct config_layers){.node = layers->node}, static_why) != ERR_OK)
        return err;
    DIAG(tls->io, DIAG_ERROR, "the dynamic TLS settings do not work; those of the configuration file are used",
         "reason=\"%s\"", why);
    return ERR_OK;
}

enum err node_tls_check(struct io *io, const struct broker_config *config, const struct config_layers *layers,
                        char why[TLS_WHY_SIZE])
{
    struct node_tls *tls;
    snprintf(why, TLS_WHY_SIZE, "out of memory");
    enum err err = node_tls_create(io, config, &tls);
    if (err == ERR_OK)
        err = node_tls_load(tls, layers, why);
    node_tls_close(tls);
    return err;
}

/* ---- at run time ------------------------------------------------------------------------------------------------- */

static void node_tls_renewal_work(struct io_job *job, struct fs *fs)
{
    node_tls_examine_all(CONTAINER_OF(job, struct node_tls_renewal, job), fs, io_job_mem(job));
}

static void node_tls_renewal_start(struct node_tls_renewal *renewal, void (*done)(struct io_job *job))
{
    renewal->job = (struct io_job){.work = node_tls_renewal_work, .done = done};
    renewal->tls->job_count++;
    io_job_start(renewal->tls->io, &renewal->job);
}

static void node_tls_reload_done(struct io_job *job)
{
    struct node_tls_renewal *renewal = CONTAINER_OF(job, struct node_tls_renewal, job);
    struct node_tls *tls = renewal->tls;
    for (int i = 0; i < tls->listener_count; i++) {
        const struct node_tls_candidate *candidate = &renewal->candidates[i];
        if (candidate->why[0] != '\0')
            DIAG(tls->io, DIAG_ERROR, "TLS certificates were not reloaded; the current ones stay in use",
                 "listener=%s reason=\"%s\"", tls->listeners[i].name, candidate->why);
        else if (!candidate->is_unchanged)
            node_tls_use(tls, i, candidate);
    }
    node_tls_renewal_free(renewal);
    tls->job_count--;
    tls->is_reloading = false;
    if (tls->must_reload_again)
        node_tls_reload(tls);
}

void node_tls_reload(struct node_tls *tls)
{
    if (tls == NULL)
        return;
    tls->must_reload_again = tls->is_reloading;
    if (tls->is_reloading)
        return;
    struct node_tls_renewal *renewal = node_tls_renewal_new(tls, &tls->control->image->layers);
    if (renewal == NULL) {
        DIAG_EVENT(tls->io, DIAG_ERROR, "TLS certificates were not reloaded for lack of memory");
        return;
    }
    tls->is_reloading = true;
    node_tls_renewal_start(renewal, node_tls_reload_done);
}

/* Images share their configuration until a record changes the settings of a broker. */
void node_tls_apply(struct node_tls *tls)
{
    if (tls == NULL || tls->applied == tls->control->image->config)
        return;
    const struct image *image = tls->control->image;
    bool is_first = tls->applied == NULL;
    tls->applied = image->config;
    if (!is_first || (image->layers.broker != NULL && image->layers.broker->count > 0))
        node_tls_reload(tls);
}

static void node_tls_try_done(struct io_job *job)
{
    struct node_tls_renewal *renewal = CONTAINER_OF(job, struct node_tls_renewal, job);
    struct node_tls_trial *trial = renewal->trial;
    node_tls_first_problem(renewal, trial->why);
    renewal->tls->job_count--;
    node_tls_renewal_free(renewal);
    trial->done(trial);
}

enum err node_tls_try(struct node_tls *tls, const struct config_layers *layers, struct node_tls_trial *trial)
{
    struct node_tls_renewal *renewal = node_tls_renewal_new(tls, layers);
    if (renewal == NULL)
        return ERR_NO_MEMORY;
    renewal->trial = trial;
    node_tls_renewal_start(renewal, node_tls_try_done);
    return ERR_OK;
}
