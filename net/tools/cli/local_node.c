#include "net/tools/cli/local_node.h"

#include "core/config/listener_keys.h"
#include "io/base/host_port.h"

#include <unistd.h>

#define LOCAL_NODE_LAUNCHER "/usr/local/lib/ringmain/run" /* only the image has it */

enum { LOCAL_NODE_LIST_MAX_BYTES = 2 << 20, LOCAL_NODE_DEFAULT_PORT = 9092 };

/* ---- the source ---- */

/* The strings of /proc/PID/cmdline or environ, followed by NULL. NULL: they cannot be read. */
static char **local_node_read_list(struct sysfs *sysfs, const char *process, const char *name, size_t *count)
{
    struct slice text = sysfs_read(sysfs, sysfs_format(sysfs, "%s/%s", process, name), LOCAL_NODE_LIST_MAX_BYTES);
    *count = 0;
    for (size_t at = 0; at < text.length; at += strlen((const char *)text.data + at) + 1)
        ++*count;
    char **list = slice_is_null(text) ? NULL : ARENA_ARRAY(sysfs->arena, char *, *count + 1);
    for (size_t i = 0, at = 0; list != NULL && i < *count; at += strlen(list[i++]) + 1)
        list[i] = (char *)text.data + at;
    return list;
}

bool local_node_read_process(struct sysfs *sysfs, const char *process, struct settings_source *source)
{
    size_t count, variable_count;
    char **words = local_node_read_list(sysfs, process, "cmdline", &count);
    if (words == NULL || count < 2 || strcmp(sysfs_basename(words[0]), "ringmain") != 0 ||
        strcmp(words[1], "start") != 0 || (source->overrides = ARENA_ARRAY(sysfs->arena, const char *, count)) == NULL)
        return false;
    for (size_t i = 2; i < count; i++) {
        if (strcmp(words[i], "--override") == 0 && i + 1 < count) {
            source->overrides[source->override_count++] = words[++i];
        } else if (strcmp(words[i], "--cluster") == 0 || strcmp(words[i], "--join") == 0) {
            i++;
        } else if (strcmp(words[i], "--env") == 0) {
            source->environment = local_node_read_list(sysfs, process, "environ", &variable_count);
            source->environment = source->environment != NULL ? source->environment : environ;
        } else if (words[i][0] == '-') { /* such as --check */
            return false;
        } else {
            source->file = words[i][0] == '/' ? words[i] : sysfs_format(sysfs, "%s/cwd/%s", process, words[i]);
        }
    }
    return true;
}

/* Containers may see each other's processes, but a mount's id belongs to one mount namespace. */
static bool local_node_shares_mounts(struct sysfs *sysfs, const char *process)
{
    const char *own = sysfs_value(sysfs, "/proc/self/mountinfo"), *its = sysfs_value(sysfs, "%s/mountinfo", process);
    return own != NULL && its != NULL && strncmp(own, its, strcspn(own, " ") + 1) == 0;
}

static bool local_node_find(struct arena *arena, struct settings_source *source)
{
    struct sysfs sysfs = {.root = "", .arena = arena};
    struct fs_info info;
    if (fs_info(sysfs_files(), LOCAL_NODE_LAUNCHER, &info) != ERR_OK)
        return false;
    struct names processes = sysfs_glob(&sysfs, "/proc/[1-9]*");
    struct settings_source found = {0};
    int found_count = 0;
    for (int i = 0; i < processes.count; i++) {
        struct settings_source candidate = {.is_for_files = source->is_for_files};
        if (local_node_read_process(&sysfs, processes.items[i], &candidate) &&
            local_node_shares_mounts(&sysfs, processes.items[i])) {
            found = candidate;
            found_count++;
        }
    }
    if (found_count == 1)
        *source = found;
    else
        source->environment = environ;
    return true;
}

bool local_node_choose(struct arena *arena, bool has_env_option, struct settings_source *source)
{
    if (has_env_option)
        source->environment = environ;
    return source->file != NULL || source->environment != NULL || source->override_count > 0 ||
           local_node_find(arena, source);
}

const struct broker_config *local_node_config(struct io *io, struct arena *arena)
{
    struct settings_source source = {.is_for_files = true};
    struct config_settings *settings = ARENA_NEW(arena, struct config_settings);
    struct config_problems problems = {0};
    const struct broker_config *config;
    bool is_valid = settings != NULL && local_node_find(arena, &source) &&
                    settings_read_with_defaults(io, &source, arena, settings, &problems) == ERR_OK &&
                    config_load(&(struct config_layers){.node = settings}, arena, &problems, &config) == ERR_OK;
    return is_valid ? config : NULL;
}

/* ---- addresses ---- */

const char *local_node_address(const char *host, int port, struct arena *arena)
{
    return arena_printf(arena, "%s", HOST_PORT(host == NULL || config_is_any_host(host) ? "127.0.0.1" : host, port));
}

/* A listener that advertises another port is meant for the host, and the container cannot reach that address. */
static bool local_node_is_default(const struct config_listener *listener)
{
    return listener->port == LOCAL_NODE_DEFAULT_PORT &&
           (listener->advertised_port == 0 || listener->advertised_port == LOCAL_NODE_DEFAULT_PORT);
}

const char *local_node_bootstrap(const struct broker_config *config, enum config_security security, struct arena *arena)
{
    const struct config_listener *chosen = NULL;
    for (int i = 0; i < config->listener_count; i++) {
        const struct config_listener *listener = &config->listeners_parsed[i];
        if (listener->is_controller || listener->security != security || listener->port == 0)
            continue;
        if (local_node_is_default(listener))
            return local_node_address(listener->host, listener->port, arena);
        if (chosen == NULL || i == config->inter_broker_listener)
            chosen = listener;
    }
    if (chosen == NULL)
        return NULL;
    bool needs_name = config_security_uses_tls(security) && chosen->advertised_host[0] != '\0' &&
                      chosen->advertised_port == chosen->port; /* which its certificate has */
    return local_node_address(needs_name ? chosen->advertised_host : chosen->host, chosen->port, arena);
}

const char *local_node_metrics(const struct broker_config *config, struct arena *arena)
{
    const char *secured_as = config->ringmain_http_listener_name;
    const char *address = local_node_address(config->ringmain_metrics_host, config->ringmain_metrics_port, arena);
    return address != NULL && (secured_as == NULL || secured_as[0] == '\0') ? arena_printf(arena, "http://%s", address)
                                                                            : address;
}
