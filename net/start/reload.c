#include "net/start/reload.h"

#include "core/config/listener_keys.h"
#include "io/reactor/diag_change.h"
#include "replication/cluster/change_log.h"

#include <stdio.h>

#define RELOAD_LEVEL_KEY "ringmain.log.level"

enum { RELOAD_ARENA_BYTES = 16 << 20 };

static void reload_keep_value(const char *name, const struct config_settings *settings, char value[LOG_VALUE_SIZE])
{
    char text[LOG_VALUE_SIZE];
    snprintf(value, LOG_VALUE_SIZE, "%s",
             change_log_value(CONFIG_RESOURCE_BROKER, name, config_setting(settings, name), text));
}

/* The values are logged as they are written, because what a config provider returns may be a secret. */
static void reload_note_change(struct reload *reload, const char *name, const struct config_settings *unresolved)
{
    const struct config_key *key = config_broker_key(slice_from_string(name));
    if (key == NULL || strcmp(name, RELOAD_LEVEL_KEY) == 0)
        return;
    if (reload->_change_count++ < RELOAD_CHANGES_MAX) {
        struct reload_change *change = &reload->_changes[reload->_change_count - 1];
        log_value(slice_from_string(name), change->key, sizeof change->key);
        reload_keep_value(name, &reload->unresolved, change->old);
        reload_keep_value(name, unresolved, change->new);
    }
    size_t used = strlen(reload->_changed_keys), capacity = sizeof reload->_changed_keys - used;
    if (snprintf(reload->_changed_keys + used, capacity, "%s%s", used > 0 ? "," : "", key->name) >= (int)capacity)
        memcpy(reload->_changed_keys + sizeof reload->_changed_keys - 4, "...", 4);
}

/* The variables in TLS settings are resolved again by node_tls_reload, so only their text counts. */
static void reload_compare(struct reload *reload, const struct config_settings *settings,
                           const struct config_settings *unresolved)
{
    for (int i = 0; i < settings->count; i++) {
        const char *name = settings->items[i].name;
        bool is_tls = config_key_begins(name, "ssl.");
        const char *before = config_setting(is_tls ? &reload->unresolved : &reload->started_with, name);
        if (before == NULL || strcmp(before, is_tls ? config_setting(unresolved, name) : settings->items[i].value) != 0)
            reload_note_change(reload, name, unresolved);
    }
    for (int i = 0; i < reload->started_with.count; i++)
        if (config_setting(settings, reload->started_with.items[i].name) == NULL)
            reload_note_change(reload, reload->started_with.items[i].name, unresolved);
}

static bool reload_parse_level(const struct config_settings *settings, struct arena *arena, enum diag_level *level)
{
    const struct config_key *key = config_broker_key(slice_from_string(RELOAD_LEVEL_KEY));
    const struct config_layers layers = {.node = settings};
    enum config_source source;
    const char *text = config_show_value(key, config_effective(&layers, key, &source), arena);
    return text != NULL && diag_level_parse(text, level);
}

static void reload_read(struct io_job *job, struct fs *fs)
{
    struct reload *reload = CONTAINER_OF(job, struct reload, _job);
    struct config_settings settings = {0}, unresolved = {0};
    struct settings_source source = *reload->source;
    struct config_problems problems = {0};
    struct arena arena;
    arena_init(&arena, io_job_mem(job), RELOAD_ARENA_BYTES);
    source.unresolved = &unresolved;
    reload->_error = NULL;
    reload->_changed_keys[0] = '\0';
    reload->_change_count = 0;
    if (settings_read(fs, &source, &arena, &settings, &problems) != ERR_OK || problems.error_count > 0)
        reload->_error = "it cannot be read; `ringmain start --check FILE` shows why";
    else if (!reload_parse_level(&settings, &arena, &reload->_level))
        reload->_error = RELOAD_LEVEL_KEY " must be debug, info, warn or error";
    else
        reload_compare(reload, &settings, &unresolved);
    arena_fini(&arena);
}

static void reload_apply(struct reload *reload)
{
    log_level_reload(reload->_log_level, reload->_level);
    DIAG_EVENT(reload->_io, DIAG_INFO, "reloaded the configuration");
    for (int i = 0; i < reload->_change_count && i < RELOAD_CHANGES_MAX; i++)
        DIAG_CHANGE(reload->_io, DIAG_INFO, "a setting was changed",
                    "resource=file key=%s old=%s new=%s cause=SIGHUP effect=\"at the next start\"",
                    reload->_changes[i].key, reload->_changes[i].old, reload->_changes[i].new);
    if (reload->_change_count > 0)
        DIAG(reload->_io, DIAG_WARN, "these changes of the configuration take effect at the next start", "keys=%s",
             reload->_changed_keys);
}

static void reload_read_done(struct io_job *job)
{
    struct reload *reload = CONTAINER_OF(job, struct reload, _job);
    if (reload->_error != NULL)
        DIAG(reload->_io, DIAG_ERROR, "the configuration was not reloaded", "reason=\"%s\"", reload->_error);
    else
        reload_apply(reload);
    reload->_is_running = false;
    if (reload->_is_requested)
        reload_start(reload, reload->_io, reload->_log_level);
}

void reload_start(struct reload *reload, struct io *control, struct log_level *log_level)
{
    reload->_is_requested = reload->_is_running;
    if (reload->_is_running)
        return;
    reload->_is_running = true;
    reload->_io = control;
    reload->_log_level = log_level;
    reload->_job = (struct io_job){.work = reload_read, .done = reload_read_done};
    io_job_start(control, &reload->_job);
}
