#include "net/tools/cli/tune/trial.h"

#include "io/real/children.h"

#include <errno.h>

enum { TRIAL_POLL_MS = 20, TRIAL_START_MS = 60000, TRIAL_STOP_MS = 30000, TRIAL_OUTPUT_BYTES = 1 << 20 };

/* ---- the scratch directories ------------------------------------------------------------------------------------- */

/* A broker would take a directory inside its log directory for a partition. */
bool trial_init(struct trial *trial, struct tune_call *call, int count)
{
    struct tune_host *host = call->host;
    *trial = (struct trial){.call = call, .files = {.root = "", .arena = &call->arena}};
    if (host->directory_count < count)
        return tune_fail(call->why, "No log directory is known. Give a directory on the drive with --data.");
    for (int i = 0; i < count; i++) {
        const char *directory = host->directories[i].path;
        const char *scratch = sysfs_format(&host->sysfs, "%s%s/ringmain-measure", host->sysfs.root, directory);
        if (sysfs_exists(&host->sysfs, "%s/meta.properties", directory))
            return tune_fail(call->why,
                             "%s is a broker's log directory. Give another directory on the same drive with --data.",
                             directory);
        if (strchr(scratch, ',') != NULL) /* log.dirs is a list */
            return tune_fail(call->why, "The name of the directory must not contain a comma.");
        if (names_contain(&trial->scratch, scratch))
            return tune_fail(call->why, "%s is given twice.", directory);
        names_add(&trial->scratch, &call->arena, scratch);
    }
    return !call->arena.failed || tune_fail(call->why, "Out of memory.");
}

struct trial_listing {
    struct sysfs *files;
    const char *directory;
    struct names directories;
};

static bool trial_remove_entry(void *context, const char *name, bool is_directory)
{
    struct trial_listing *listing = context;
    const char *path = sysfs_format(listing->files, "%s/%s", listing->directory, name);
    if (fs_unlink(sysfs_files(), path) != ERR_OK && is_directory) /* a link is removed, not followed */
        names_add(&listing->directories, listing->files->arena, path);
    return true;
}

static enum err trial_remove_tree(struct sysfs *files, const char *directory)
{
    struct trial_listing listing = {.files = files, .directory = directory};
    enum err err = fs_list(sysfs_files(), directory, trial_remove_entry, &listing);
    for (int i = 0; err == ERR_OK && i < listing.directories.count; i++)
        err = trial_remove_tree(files, listing.directories.items[i]);
    return err == ERR_OK ? fs_remove_directory(sysfs_files(), directory) : err;
}

static bool trial_remove_first(struct trial *trial, int count, bool has_worked)
{
    for (int i = 0; i < count; i++) {
        enum err err = trial_remove_tree(&trial->files, trial->scratch.items[i]);
        if (err != ERR_OK && has_worked)
            has_worked = tune_fail(trial->call->why, "Cannot remove %s: %s.", trial->scratch.items[i], err_text(err));
    }
    return has_worked;
}

bool trial_remove_scratch(struct trial *trial, bool has_worked)
{
    return trial_remove_first(trial, trial->scratch.count, has_worked);
}

bool trial_create_scratch(struct trial *trial)
{
    for (int i = 0; i < trial->scratch.count; i++) {
        enum err err = fs_make_directory(sysfs_files(), trial->scratch.items[i]);
        if (err == ERR_OK)
            continue;
        tune_fail(trial->call->why, "Cannot create %s: %s.%s", trial->scratch.items[i], err_text(err),
                  err == ERR_EXISTS ? " Unless another measurement is running, remove it." : "");
        return trial_remove_first(trial, i, false);
    }
    return true;
}

/* ---- the processes ----------------------------------------------------------------------------------------------- */

/* False: SIGINT or SIGTERM has arrived. */
static bool trial_pause(struct trial *trial)
{
    struct client *client = &trial->call->cli.client;
    client_pause(client, TRIAL_POLL_MS);
    return client->interrupts == 0 || tune_fail(trial->call->why, "The measurement was interrupted.");
}

static bool trial_child_failed(struct trial *trial, const char *what, const char *log)
{
    const char *text = (const char *)sysfs_read(&trial->files, log, TRIAL_OUTPUT_BYTES).data;
    struct names lines = names_split(trial->files.arena, text, "\n");
    return tune_fail(trial->call->why, "The %s failed: %s", what,
                     lines.count == 0 ? "it has printed nothing." : lines.items[lines.count - 1]);
}

/* The broker's address, or NULL. *broker becomes -1 if it has exited. */
static const char *trial_wait_for_broker(struct trial *trial, int *broker, const char *log)
{
    static const char marker[] = "Ringmain is ready on ";
    for (int waited_ms = 0; waited_ms < TRIAL_START_MS && *broker >= 0; waited_ms += TRIAL_POLL_MS) {
        const char *rest = sysfs_field(&trial->files, log, marker);
        if (rest != NULL && strstr(rest, ". ") != NULL)
            return sysfs_format(&trial->files, "%.*s", (int)(strstr(rest, ". ") - rest), rest);
        if (!trial_pause(trial))
            return NULL;
        *broker = child_is_running(*broker) ? *broker : -1;
    }
    trial_child_failed(trial, "start of the broker", log);
    return NULL;
}

static bool trial_parse(struct trial *trial, const char *log, struct trial_result *result)
{
    const char *text = (const char *)sysfs_read(&trial->files, log, TRIAL_OUTPUT_BYTES).data;
    const char *first = text == NULL ? NULL : strchr(text, '{'), *last = first == NULL ? NULL : strstr(first, "\n}");
    const struct json *report = last == NULL ? NULL : cli_json_parse(slice_of(first, (size_t)(last + 2 - first)));
    const struct json *group = json_at(json_get(report, "groups"), 0), *latency = json_get(group, "latency");
    const struct json *cost = json_get(report, "broker");
    double seconds = json_as_double(json_get(report, "seconds"));
    if (!json_is_numeric(json_get(group, "bytes_per_s")) || !json_is_numeric(json_get(latency, "p99_us")) ||
        seconds <= 0)
        return trial_child_failed(trial, "benchmark", log);
    *result = (struct trial_result){
        .bytes_per_s = json_as_double(json_get(group, "bytes_per_s")),
        .requests_per_s = json_as_double(json_get(group, "requests_per_s")),
        .p50_us = json_as_double(json_get(latency, "p50_us")),
        .p99_us = json_as_double(json_get(latency, "p99_us")),
        .broker_cpus =
            (json_as_double(json_get(cost, "user_s")) + json_as_double(json_get(cost, "system_s"))) / seconds,
        .load_cpus = json_as_double(json_get(report, "load_cpu_s")) / seconds};
    return true;
}

/* On a described machine the CPUs are not real, so the processes inherit those of this one. */
static struct cpus trial_broker_cpus(const struct trial *trial)
{
    const struct tune_host *host = trial->call->host;
    return host->sysfs.root[0] == '\0' ? host->placements[0].allowed : (struct cpus){0};
}

/* The benchmark runs on cores without a shard, if there are any. */
struct cpus trial_load_cpus(const struct trial *trial, int data_shards)
{
    const struct tune_host *host = trial->call->host;
    struct topology topology = host->topology;
    struct layout_request request = {.data_shards = data_shards > 0 ? data_shards : LAYOUT_DEFAULT_SHARDS,
                                     .may_pin = true};
    struct layout layout;
    struct cpu_roles roles = {0};
    for (int i = 0; i < trial->scratch.count; i++)
        request.drive_nodes |= host->directories[i].nodes;
    topology.allowed = host->placements[0].allowed;
    layout_plan(&topology, &request, &layout);
    cpu_roles_add(&roles, &layout);
    struct cpus preferred = cpu_roles_for_interrupts(&roles, &topology, NUMA_NODE_NONE);
    struct cpus others = cpus_without(&topology.allowed, &roles.shards), cpus = cpus_prefer(&others, &preferred);
    return host->sysfs.root[0] == '\0' ? cpus : (struct cpus){0};
}

static bool trial_bench(struct trial *trial, const struct trial_load *load, const char *address, int broker,
                        struct trial_result *result)
{
    struct sysfs *files = &trial->files;
    const char *log = sysfs_format(files, "%s/bench.log", trial->scratch.items[0]);
    const char *command =
        sysfs_format(files,
                     "bench produce --json --profile none --acks all --bootstrap %s --pid %d "
                     "--command-config /dev/null " /* the private broker needs none from the environment */
                     "--batch-bytes %d --in-flight %d --partitions %d --connections %d --threads %d --rate %lld "
                     "--seconds %.2f --warm-up %.2f",
                     address, broker, load->batch_bytes, load->in_flight, load->partitions, load->connections,
                     load->threads, (long long)load->requests_per_s, load->seconds, load->warm_up_seconds);
    const char *words[40] = {0};
    struct names parts = names_split(files->arena, command, " ");
    if (files->arena->failed || parts.count == 0 || parts.count >= (int)COUNT_OF(words))
        return tune_fail(trial->call->why, "Out of memory.");
    memcpy(words, parts.items, (size_t)parts.count * sizeof *words);
    struct cpus cpus = trial_load_cpus(trial, load->data_shards);
    int bench = child_start_on(&cpus, words, log);
    if (bench < 0)
        return tune_fail(trial->call->why, "Cannot start the benchmark: %s.", strerror(errno));
    while (child_is_running(bench)) {
        if (!trial_pause(trial)) {
            child_end(bench, 0);
            return false;
        }
    }
    return trial_parse(trial, log, result);
}

static int trial_start_broker(struct trial *trial, int data_shards, const char *log)
{
    struct sysfs *files = &trial->files;
    struct cpus cpus = trial_broker_cpus(trial);
    const char *words[] = {"start",
                           "--override",
                           "listeners=PLAINTEXT://127.0.0.1:0",
                           "--override",
                           "ringmain.metrics.enable=false",
                           "--override",
                           sysfs_format(files, "ringmain.shards=%d", data_shards),
                           "--override",
                           sysfs_format(files, "log.dirs=%s/data", names_join(&trial->scratch, files->arena, "/data,")),
                           NULL};
    int broker = files->arena->failed ? -1 : child_start_on(&cpus, words, log);
    if (broker < 0)
        tune_fail(trial->call->why, "Cannot start the broker: %s.", strerror(files->arena->failed ? ENOMEM : errno));
    return broker;
}

bool trial_run(struct trial *trial, const struct trial_load *load, struct trial_result *result)
{
    const char *log = sysfs_format(&trial->files, "%s/broker.log", trial->scratch.items[0]);
    if (!trial_create_scratch(trial))
        return false;
    int broker = trial_start_broker(trial, load->data_shards, log);
    const char *address = broker < 0 ? NULL : trial_wait_for_broker(trial, &broker, log);
    const char *start = (const char *)sysfs_read(&trial->files, log, TRIAL_OUTPUT_BYTES).data;
    bool is_measured = address != NULL && trial_bench(trial, load, address, broker, result);
    result->is_pinned = start != NULL && strstr(start, " pinned=yes ") != NULL;
    if (broker >= 0) {
        child_stop(broker);
        child_end(broker, TRIAL_STOP_MS);
    }
    return trial_remove_scratch(trial, is_measured);
}
