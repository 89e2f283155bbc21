/* Which brokers `ringmain tune` plans for: the one that the command line names, or those of the packaged units. A
 * broker that is running is planned with the arguments and the CPUs of its process, and any other with those of its
 * unit. Either way its file is read as it is now. */
#include "core/config/config.h"
#include "io/base/prefix.h"
#include "net/tools/cli/local_node.h"
#include "net/tools/cli/tune/tune.h"

#define TUNE_INSTANCE_PREFIX   "/etc/ringmain/ringmain-"
#define TUNE_CONFIG_SUFFIX     ".properties"
#define TUNE_DEFAULT_DIRECTORY "/var/lib/ringmain"

enum { TUNE_CONFIG_BYTES = 1 << 20 };

struct brokers_process {
    struct tune_broker broker; /* without directories if its settings cannot be read */
    const char *file;          /* resolved; NULL: none */
};

struct brokers_search {
    struct tune_call *call;
    struct sysfs here, tuned; /* this machine, and the one of --root */
    struct brokers_process *processes;
    int process_count;
    struct tune_broker *brokers;
    int broker_count;
};

/* ---- settings ---------------------------------------------------------------------------------------------------- */

/* Other keys may be valid only with what a start adds, such as --join and the values of config providers. */
static void brokers_keep_used_settings(struct config_settings *settings)
{
    static const char *const keys[] = {"log.dirs",
                                       "log.dir",
                                       "metadata.log.dir",
                                       "ringmain.shards",
                                       "ringmain.slow.lane.threads",
                                       "ringmain.memory.bytes",
                                       "ringmain.pin.threads",
                                       "ringmain.control.core",
                                       "ringmain.io.backend",
                                       "ringmain.io.without"};
    int kept = 0;
    for (int i = 0; i < settings->count; i++)
        for (size_t k = 0; k < COUNT_OF(keys); k++)
            if (strcmp(settings->items[i].name, keys[k]) == 0)
                settings->items[kept++] = settings->items[i];
    settings->count = kept;
}

static bool brokers_use_settings(struct arena *arena, struct config_settings *settings, struct tune_broker *broker)
{
    struct config_problems problems = {0};
    const struct broker_config *config = NULL;
    brokers_keep_used_settings(settings);
    if (config_load(&(struct config_layers){.node = settings}, arena, &problems, &config) != ERR_OK)
        return false;
    tune_broker_configure(broker, config);
    return true;
}

static bool brokers_read_file(struct tune_call *call, struct sysfs *sysfs, const char *path,
                              const struct names *overrides, struct tune_broker *broker)
{
    struct config_settings settings = {0};
    struct config_problems problems = {0};
    struct slice text = path == NULL ? slice_from_string("log.dirs=./ringmain-data") /* as `ringmain start` has it */
                                     : sysfs_read(sysfs, path, TUNE_CONFIG_BYTES);
    if (slice_is_null(text))
        return tune_fail(call->why, "Cannot read %s: %s.", path, strerror(sysfs->error));
    enum err err = config_parse_properties(text, &call->arena, &settings, &problems);
    for (int i = 0; err == ERR_OK && i < overrides->count; i++)
        err = config_add_override(overrides->items[i], &call->arena, &settings, &problems);
    if (err != ERR_OK || !brokers_use_settings(&call->arena, &settings, broker))
        return tune_fail(call->why, "%s is not valid. `ringmain start --check %s` shows why.", path, path);
    return true;
}

static bool brokers_read_source(struct tune_call *call, const struct settings_source *source,
                                struct tune_broker *broker)
{
    struct config_settings settings = {0};
    struct config_problems problems = {0};
    return (settings_read(sysfs_files(), source, &call->arena, &settings, &problems) == ERR_OK &&
            brokers_use_settings(&call->arena, &settings, broker)) ||
           tune_fail(call->why, "The node's configuration is not valid. `ringmain start --env --check` shows why.");
}

/* ---- running brokers --------------------------------------------------------------------------------------------- */

static const char *brokers_resolve(struct sysfs *sysfs, const char *process, const char *path)
{
    return sysfs_resolve(sysfs, path[0] == '/' ? path : sysfs_format(sysfs, "%s/cwd/%s", process, path));
}

static void brokers_add_process(struct brokers_search *search, const char *path, const struct settings_source *source)
{
    struct sysfs *sysfs = &search->tuned;
    struct brokers_process process = {.broker.pid = (int)strtol(sysfs_basename(path), NULL, 10)};
    struct names overrides = {source->overrides, source->override_count}, directories = {0};
    process.file = source->file == NULL ? NULL : sysfs_resolve(sysfs, source->file);
    bool is_read = source->environment != NULL
                       ? brokers_read_source(search->call, source, &process.broker)
                       : brokers_read_file(search->call, sysfs, source->file, &overrides, &process.broker);
    for (int i = 0; is_read && i < process.broker.directory_count; i++)
        names_add(&directories, sysfs->arena, brokers_resolve(sysfs, path, process.broker.directories[i]));
    if (directories.count == 0)
        return;
    process.broker.directories = directories.items;
    process.broker.directory_count = directories.count;
    process.broker.metadata_directory = brokers_resolve(sysfs, path, process.broker.metadata_directory);
    ARRAY_APPEND(sysfs->arena, search->processes, search->process_count, &process);
}

/* A process with several ids is in a container, whose paths are not those of this machine. */
static void brokers_find_processes(struct brokers_search *search)
{
    struct sysfs *sysfs = &search->tuned;
    struct names paths = sysfs_glob(sysfs, "/proc/[1-9]*");
    for (int i = 0; i < paths.count; i++) {
        struct settings_source source = {.is_for_files = true};
        const char *name = sysfs_value(sysfs, "%s/comm", paths.items[i]);
        if (name == NULL || strcmp(name, "ringmain") != 0 || !local_node_read_process(sysfs, paths.items[i], &source))
            continue;
        const char *ids = sysfs_field(sysfs, sysfs_format(sysfs, "%s/status", paths.items[i]), "NSpid:");
        if (ids == NULL || strchr(ids, ' ') == NULL)
            brokers_add_process(search, paths.items[i], &source);
    }
}

static const struct tune_broker *brokers_running_from(struct brokers_search *search, const char *file)
{
    const char *resolved = sysfs_resolve(&search->tuned, file);
    for (int i = 0; i < search->process_count; i++)
        if (search->processes[i].file != NULL && strcmp(search->processes[i].file, resolved) == 0)
            return &search->processes[i].broker;
    return NULL;
}

static const struct tune_broker *brokers_running_on(struct brokers_search *search, const char *directory)
{
    const char *resolved = sysfs_resolve(&search->tuned, directory);
    for (int i = 0; i < search->process_count; i++) {
        const struct tune_broker *broker = &search->processes[i].broker;
        for (int k = 0; k < broker->directory_count; k++)
            if (strcmp(broker->directories[k], resolved) == 0)
                return broker;
    }
    return NULL;
}

/* ---- configured brokers ------------------------------------------------------------------------------------------ */

/* NULL: the file belongs to no packaged unit. */
static const struct tune_unit *brokers_unit_of(struct brokers_search *search, const char *file)
{
    if (strcmp(file, TUNE_DEFAULT_CONFIG) == 0)
        return tune_unit_read(&search->tuned, NULL);
    if (!string_starts_with(file, TUNE_INSTANCE_PREFIX) || !string_ends_with(file, TUNE_CONFIG_SUFFIX))
        return NULL;
    struct cpus nodes;
    const char *rest = file + strlen(TUNE_INSTANCE_PREFIX);
    const char *instance = sysfs_format(&search->tuned, "%.*s", (int)(strlen(rest) - strlen(TUNE_CONFIG_SUFFIX)), rest);
    return cpus_parse_list(instance, &nodes) && cpus_count(&nodes) > 0 ? tune_unit_read(&search->tuned, instance)
                                                                       : NULL;
}

/* The broker is added even if its file cannot be used. */
static bool brokers_add_file(struct brokers_search *search, struct sysfs *sysfs, const char *file)
{
    const struct tune_broker *running = brokers_running_from(search, file);
    const struct tune_unit *unit = brokers_unit_of(search, sysfs_resolve(sysfs, file));
    unit = unit != NULL ? unit : brokers_unit_of(search, file);
    struct tune_broker broker = running != NULL ? *running : (struct tune_broker){0};
    bool is_read = running != NULL || brokers_read_file(search->call, sysfs, file,
                                                        unit != NULL ? &unit->overrides : &(struct names){0}, &broker);
    broker.unit = unit;
    ARRAY_APPEND(sysfs->arena, search->brokers, search->broker_count, &broker);
    return is_read;
}

/* A packaged configuration may be readable only by root and the broker, which must not prevent a check. */
static void brokers_tolerate_error(struct brokers_search *search, const struct tune_arguments *arguments)
{
    cli_error("%s It is not used.", search->call->why);
    if (arguments->directory_count == 0)
        search->call->options.config_error = sysfs_format(&search->here, "%s", search->call->why);
}

/* The package always has the configuration of ringmain.service, and that of an instance may be left over. So the
 * units that are running or enabled get the CPUs. If there is none, other running brokers do, or else the instances. */
static void brokers_choose_used(struct brokers_search *search, bool adopts_running)
{
    bool has_active = false, has_instance = false;
    for (int i = 0; i < search->broker_count; i++) {
        struct tune_broker *it = &search->brokers[i];
        it->is_unused = it->pid == 0 && !it->unit->is_enabled;
        has_active |= !it->is_unused;
        has_instance |= cpus_count(&it->unit->instance_nodes) > 0;
    }
    if (has_active)
        return;
    if (adopts_running && search->process_count > 0) {
        bool has_units = search->broker_count > 0;
        for (int i = 0; i < search->process_count; i++) {
            if (has_units)
                cli_error("No unit is running or enabled, so the plan is for process %d.",
                          search->processes[i].broker.pid);
            ARRAY_APPEND(&search->call->arena, search->brokers, search->broker_count, &search->processes[i].broker);
        }
        return;
    }
    for (int i = 0; i < search->broker_count; i++)
        search->brokers[i].is_unused = has_instance && cpus_count(&search->brokers[i].unit->instance_nodes) == 0;
}

static void brokers_add_packaged(struct brokers_search *search, const struct tune_arguments *arguments)
{
    struct sysfs *sysfs = &search->tuned;
    struct names files = sysfs_glob(sysfs, TUNE_DEFAULT_CONFIG), instances = {0};
    if (arguments->directory_count == 0)
        instances = sysfs_glob(sysfs, TUNE_INSTANCE_PREFIX "[0-9]*" TUNE_CONFIG_SUFFIX);
    for (int i = 0; i < instances.count; i++)
        if (brokers_unit_of(search, instances.items[i]) != NULL)
            names_add(&files, sysfs->arena, instances.items[i]);
    for (int i = 0; i < files.count; i++)
        if (!brokers_add_file(search, sysfs, files.items[i]))
            brokers_tolerate_error(search, arguments);
    if (!sysfs->arena->failed)
        brokers_choose_used(search, !arguments->starts_private_broker && arguments->directory_count == 0);
}

/* False: the configuration that the command line names cannot be used. */
static bool brokers_add_configured(struct brokers_search *search, const struct tune_arguments *arguments)
{
    struct tune_call *call = search->call;
    struct settings_source source = {.file = arguments->config};
    if (arguments->config != NULL && !arguments->reads_variables)
        return brokers_add_file(search, &search->here, arguments->config);
    if (!local_node_choose(&call->arena, arguments->reads_variables, &source)) {
        brokers_add_packaged(search, arguments);
        return true;
    }
    struct tune_broker broker = {0};
    bool is_read = brokers_read_source(call, &source, &broker);
    const struct tune_broker *running = is_read ? brokers_running_on(search, broker.directories[0]) : NULL;
    broker.pid = running == NULL ? 0 : running->pid;
    ARRAY_APPEND(&call->arena, search->brokers, search->broker_count, &broker);
    if (!is_read && !arguments->reads_variables)
        brokers_tolerate_error(search, arguments);
    return is_read || !arguments->reads_variables;
}

/* ---- the command line -------------------------------------------------------------------------------------------- */

static void brokers_use_directories(struct brokers_search *search, const struct tune_arguments *arguments,
                                    struct tune_broker *broker)
{
    const struct tune_broker *running = brokers_running_on(search, arguments->directories[0]);
    if (running != NULL && arguments->config == NULL && running->pid != broker->pid)
        *broker = *running;
    broker->directories = arguments->directories;
    broker->directory_count = arguments->directory_count;
    broker->metadata_directory = NULL;
}

static void brokers_complete(struct brokers_search *search, const struct tune_arguments *arguments, int data_shards)
{
    struct names fallback = {0};
    names_add(&fallback, &search->call->arena,
              sysfs_exists(&search->tuned, TUNE_DEFAULT_DIRECTORY) ? TUNE_DEFAULT_DIRECTORY
                                                                   : sysfs_resolve(&search->here, "."));
    for (struct tune_broker *it = search->brokers; it < search->brokers + search->broker_count; it++) {
        if (arguments->directory_count > 0)
            brokers_use_directories(search, arguments, it);
        if (it->directory_count == 0 && search->broker_count == 1) {
            it->directories = fallback.items;
            it->directory_count = fallback.count;
        }
        it->is_hypothetical = data_shards > 0 || (it->pid != 0 && arguments->directory_count > 0 &&
                                                  brokers_running_on(search, arguments->directories[0]) == NULL);
        it->is_private = arguments->starts_private_broker;
        it->data_shards = data_shards > 0 ? data_shards : it->data_shards;
    }
}

bool tune_find_brokers(struct tune_call *call, const struct tune_arguments *arguments, int data_shards)
{
    struct brokers_search search = {.call = call,
                                    .here = {.root = "", .arena = &call->arena},
                                    .tuned = {.root = call->options.root, .arena = &call->arena}};
    brokers_find_processes(&search);
    if (!brokers_add_configured(&search, arguments))
        return cli_error("%s", call->why);
    if (search.broker_count == 0)
        ARRAY_APPEND(&call->arena, search.brokers, search.broker_count, &(struct tune_broker){0});
    if (call->arena.failed)
        return cli_out_of_memory();
    brokers_complete(&search, arguments, data_shards);
    call->options.brokers = search.brokers;
    call->options.broker_count = search.broker_count;
    return true;
}
