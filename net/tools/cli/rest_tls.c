#include "net/tools/cli/rest_tls.h"

#include "core/config/listener_keys.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"
#include "io/reactor/user_file.h"
#include "net/client/librdkafka_keys.h"

enum { REST_TLS_PEM_MAX_BYTES = 1 << 20, REST_TLS_ARENA_BYTES = 16 << 20, REST_TLS_CHECK_MS = 5000 };
enum { REST_TLS_UNREADABLE = 1 }; /* in place of a fingerprint */

/* ---- these functions block ---- */

static enum err rest_tls_read_pem(struct fs *fs, struct arena *arena, const char *path, const char **pem,
                                  char why[WHY_SIZE])
{
    struct user_file file = user_file_read(fs, arena, path, REST_TLS_PEM_MAX_BYTES);
    *pem = (const char *)file.text.data;
    if (file.err != ERR_OK)
        why_set(why, "Cannot read %s: %s.", path, file.problem);
    return file.err;
}

/* A copy of the properties, with what the files of librdkafka's keys contain now. */
static enum err rest_tls_renew_properties(struct fs *fs, struct arena *arena, const struct config_settings *properties,
                                          struct config_settings *renewed, char why[WHY_SIZE])
{
    struct config_problems problems = {0};
    enum err err = config_settings_copy(properties, arena, renewed);
    if (err == ERR_OK)
        err = librdkafka_keys_translate(fs, arena, renewed, &problems);
    for (int i = 0; i < problems.count; i++)
        if (problems.items[i].is_error)
            why_set(why, "%s", problems.items[i].text);
    return err;
}

static enum err rest_tls_read_settings(const struct rest_tls *tls, enum tls_role role, struct fs *fs,
                                       struct arena *arena, struct tls_settings *settings, char why[WHY_SIZE])
{
    struct config_setting items[] = {
        {"ssl.keystore.type", "PEM", 0}, {"ssl.keystore.certificate.chain", NULL, 0}, {"ssl.keystore.key", NULL, 0}};
    struct config_settings own = {items, COUNT_OF(items), COUNT_OF(items)}, renewed = {0};
    struct config_layers layers = {.node = role == TLS_SERVER ? &own : &renewed};
    why_set(why, "%s", err_text(ERR_NO_MEMORY));
    enum err err = role == TLS_SERVER ? rest_tls_read_pem(fs, arena, tls->certificate, &items[1].value, why)
                                      : rest_tls_renew_properties(fs, arena, tls->properties, &renewed, why);
    if (err == ERR_OK && role == TLS_SERVER)
        err = rest_tls_read_pem(fs, arena, tls->key, &items[2].value, why);
    return err == ERR_OK ? config_tls_settings(&layers, NULL, arena, settings) : err;
}

enum err rest_tls_open_https(struct rest_tls *tls, char why[WHY_SIZE])
{
    struct tls_settings settings;
    struct arena arena;
    arena_init(&arena, io_mem(tls->io), REST_TLS_ARENA_BYTES);
    enum err err = rest_tls_read_settings(tls, TLS_SERVER, io_fs(tls->io), &arena, &settings, why);
    if (err == ERR_OK)
        err = tls_context_open(TLS_SERVER, &settings, io_fs(tls->io), arena.mem, &tls->sides[TLS_SERVER].context, why);
    arena_fini(&arena);
    return err;
}

static void rest_tls_examine(struct rest_tls *tls, enum tls_role role, struct fs *fs, struct mem *mem)
{
    struct rest_tls_side *side = &tls->sides[role];
    struct tls_settings settings;
    struct arena arena;
    arena_init(&arena, mem, REST_TLS_ARENA_BYTES);
    enum err err = rest_tls_read_settings(tls, role, fs, &arena, &settings, side->_why);
    uint64_t fingerprint = err == ERR_OK ? tls_watch_fingerprint(&settings, fs, mem) : REST_TLS_UNREADABLE;
    side->_action = tls->_is_reload ? TLS_WATCH_LOAD : tls_watch_check(&side->_watch, fingerprint);
    if (side->_action != TLS_WATCH_WAIT) {
        if (err == ERR_OK && tls_context_open(role, &settings, fs, mem, &side->_next, side->_why) == ERR_OK &&
            tls_context_check_dates(side->_next, side->_why) != ERR_OK) {
            tls_context_close(side->_next);
            side->_next = NULL;
        }
        tls_watch_note_load(&side->_watch, fingerprint, side->_next == NULL);
    }
    arena_fini(&arena);
}

static void rest_tls_work(struct io_job *job, struct fs *fs)
{
    struct rest_tls *tls = CONTAINER_OF(job, struct rest_tls, _job);
    for (enum tls_role role = TLS_SERVER; role <= TLS_CLIENT; role++)
        if (tls->sides[role].context != NULL)
            rest_tls_examine(tls, role, fs, io_job_mem(job));
}

/* ---- on the shard ---- */

static void rest_tls_use(struct rest_tls *tls, struct rest_tls_side *side, const char *use)
{
    if (side->context == NULL)
        return;
    if (side->_next != NULL && (tls->_is_reload || !tls_context_equals(side->context, side->_next))) {
        tls_context_replace(side->context, side->_next);
        DIAG(tls->io, DIAG_INFO, "TLS certificates were loaded", "for=%s", use);
    } else if (side->_next == NULL && tls->_is_reload) {
        DIAG(tls->io, DIAG_ERROR, "TLS certificates were not reloaded", "for=%s reason=\"%s\"", use, side->_why);
    } else if (side->_next == NULL && side->_action == TLS_WATCH_LOAD) {
        DIAG(tls->io, DIAG_WARN, "TLS certificates were not reloaded", "for=%s reason=\"%s\"", use, side->_why);
    }
    tls_context_close(side->_next);
    side->_next = NULL;
}

static void rest_tls_work_done(struct io_job *job)
{
    struct rest_tls *tls = CONTAINER_OF(job, struct rest_tls, _job);
    rest_tls_use(tls, &tls->sides[TLS_SERVER], "https");
    rest_tls_use(tls, &tls->sides[TLS_CLIENT], "brokers");
    tls->_is_running = false;
    if (tls->_is_reload_requested)
        rest_tls_reload(tls);
}

static void rest_tls_start_job(struct rest_tls *tls)
{
    if (tls->_is_running)
        return;
    tls->_is_running = true;
    tls->_is_reload = tls->_is_reload_requested;
    tls->_is_reload_requested = false;
    tls->_job = (struct io_job){.work = rest_tls_work, .done = rest_tls_work_done};
    io_job_start(tls->io, &tls->_job);
}

void rest_tls_reload(struct rest_tls *tls)
{
    tls->_is_reload_requested = true;
    rest_tls_start_job(tls);
}

static void rest_tls_tick(struct io_timer *timer)
{
    struct rest_tls *tls = CONTAINER_OF(timer, struct rest_tls, _timer);
    enum err err = rest_tls_watch(tls);
    ASSERT(err == ERR_OK); /* the timer has just left its place in the heap */
    rest_tls_start_job(tls);
}

enum err rest_tls_watch(struct rest_tls *tls)
{
    if (tls->sides[TLS_SERVER].context == NULL && tls->sides[TLS_CLIENT].context == NULL)
        return ERR_OK;
    tls->_timer.fire = rest_tls_tick;
    return io_timer_start(tls->io, &tls->_timer, io_now_ns(tls->io) + REST_TLS_CHECK_MS * NS_PER_MS);
}

void rest_tls_stop(struct rest_tls *tls)
{
    io_timer_stop(tls->io, &tls->_timer);
    tls->_is_reload_requested = false;
}

bool rest_tls_is_idle(const struct rest_tls *tls)
{
    return !tls->_is_running;
}
