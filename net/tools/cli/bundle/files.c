/* What a bundle takes from files: the log directories, the metadata log, and the kernel's view of the machine. */
#include "core/meta/record.h"
#include "core/wire/batch.h"
#include "core/wire/text.h"
#include "io/base/array.h"
#include "io/base/prefix.h"
#include "io/real/capture.h"
#include "net/tools/cli/bundle/bundle.h"
#include "net/tools/cli/file_window.h"
#include "net/start/secret_values.h"

enum {
    BUNDLE_VERIFY_COUNT = 20, /* segments */
    BUNDLE_VERIFY_TIMEOUT_MS = 60000,
    BUNDLE_METADATA_TEXT_FACTOR = 4, /* the text is several times as large as the records */
};

struct bundle_file {
    const char *path, *name;
    struct fs_info info;
};

struct bundle_listing {
    struct arena *arena;
    const char *directory;
    struct bundle_file *items; /* sorted by name */
    int count;
    bool is_out_of_memory;
};

static bool bundle_list_one(void *context, const char *name, bool is_directory)
{
    struct bundle_listing *listing = context;
    const char *path = arena_printf(listing->arena, "%s/%s", listing->directory, name);
    int count = listing->count;
    if (path != NULL) {
        const struct bundle_file file = {path, strrchr(path, '/') + 1, {.size = -1}};
        ARRAY_APPEND(listing->arena, listing->items, listing->count, &file);
    }
    listing->is_out_of_memory = listing->count == count;
    return !listing->is_out_of_memory;
}

static int bundle_compare_files(const void *a, const void *b)
{
    return strcmp(((const struct bundle_file *)a)->name, ((const struct bundle_file *)b)->name);
}

/* Empty, with a note, if the directory cannot be read. A file that has been deleted meanwhile has the size -1. */
static struct bundle_listing bundle_list(struct bundle *bundle, const char *directory)
{
    struct bundle_listing listing = {.arena = &bundle->cli->arena, .directory = directory};
    enum err err = fs_list(bundle->fs, directory, bundle_list_one, &listing);
    if (err != ERR_OK || listing.is_out_of_memory) {
        bundle_note(bundle, "Cannot list %s: %s.", directory, err_text(err != ERR_OK ? err : ERR_NO_MEMORY));
        listing.count = 0;
    }
    for (int i = 0; i < listing.count; i++)
        if (fs_info(bundle->fs, listing.items[i].path, &listing.items[i].info) != ERR_OK)
            listing.items[i].info = (struct fs_info){.size = -1};
    ARRAY_SORT(listing.items, listing.count, bundle_compare_files);
    return listing;
}

/* Files in /proc and /sys do not know their size, so this reads until there is no more. */
static enum err bundle_append_from(struct bundle *bundle, const char *path, int64_t pos)
{
    io_file file;
    enum err err = fs_open(bundle->fs, path, FS_READ, &file);
    if (err != ERR_OK)
        return err;
    for (size_t got = 1; err == ERR_OK && got > 0 && bundle->length < bundle->capacity; pos += (int64_t)got) {
        size_t available_bytes = MIN(bundle->capacity - bundle->length, 64 << 10);
        err = fs_read(bundle->fs, file, bundle->data + bundle->length, available_bytes, pos, &got);
        bundle->length += err == ERR_OK ? got : 0;
    }
    fs_close(bundle->fs, file);
    return err;
}

void bundle_append_tail(struct bundle *bundle, const char *path)
{
    struct fs_info info = {0};
    enum err err = fs_info(bundle->fs, path, &info);
    int64_t excess_bytes = info.size - (int64_t)bundle->capacity;
    if (err == ERR_OK)
        err = bundle_append_from(bundle, path, MAX(excess_bytes, 0));
    if (err != ERR_OK)
        bundle_note(bundle, "Cannot read %s: %s.", path, err_text(err));
    else if (excess_bytes > 0)
        bundle_note(bundle, "These are the last %d MiB.", (int)(bundle->capacity >> 20));
}

static void bundle_append_file(struct bundle *bundle, const char *directory, const char *name)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", directory, name);
    bundle_printf(bundle, "==> %s\n", path);
    enum err err = bundle_append_from(bundle, path, 0);
    if (err != ERR_OK)
        bundle_printf(bundle, "(%s)\n", err_text(err));
}

/* ---- log directories --------------------------------------------------------------------------------------------- */

/* The segments that were written last, the newest first. */
struct bundle_newest {
    struct bundle_file items[BUNDLE_VERIFY_COUNT + 1];
    int count;
    int64_t seen_count;
};

static void bundle_consider_segment(struct bundle_newest *newest, const struct bundle_file *file)
{
    int at = newest->count;
    for (; at > 0 && newest->items[at - 1].info.modified_ms < file->info.modified_ms; at--)
        newest->items[at] = newest->items[at - 1];
    newest->items[at] = *file;
    newest->count += newest->count < BUNDLE_VERIFY_COUNT;
    newest->seen_count++;
}

static void bundle_print_file(struct bundle *bundle, const struct bundle_file *file)
{
    char path[FS_PATH_MAX];
    bundle_printf(bundle, "%14lld %14lld %14lld %s%s\n", (long long)file->info.size,
                  (long long)file->info.allocated_bytes, (long long)file->info.modified_ms,
                  text_quotable(slice_from_string(file->path), path, sizeof path), file->info.is_directory ? "/" : "");
}

static void bundle_list_log_dir(struct bundle *bundle, const char *path, struct bundle_newest *newest)
{
    struct bundle_listing top = bundle_list(bundle, path);
    for (int i = 0; i < top.count; i++) {
        bundle_print_file(bundle, &top.items[i]);
        if (!top.items[i].info.is_directory)
            continue;
        struct bundle_listing inner = bundle_list(bundle, top.items[i].path);
        for (int k = 0; k < inner.count; k++) {
            bundle_print_file(bundle, &inner.items[k]);
            if (inner.items[k].info.size > 0 && string_ends_with(inner.items[k].name, ".log"))
                bundle_consider_segment(newest, &inner.items[k]);
        }
    }
}

void bundle_add_log_dirs(struct bundle *bundle, const char *const *paths, int count)
{
    static const char *const small_files[] = {"meta.properties", "recovery-point-offset-checkpoint",
                                              "replication-offset-checkpoint", "log-start-offset-checkpoint"};
    struct bundle_newest newest = {0};
    bundle_printf(bundle, "%14s %14s %14s path\n", "bytes", "allocated", "modified_ms");
    for (int i = 0; i < count; i++)
        bundle_list_log_dir(bundle, paths[i], &newest);
    bundle_finish_entry(bundle, "storage/files.txt");
    for (int i = 0; i < count; i++)
        for (size_t k = 0; k < COUNT_OF(small_files); k++)
            bundle_append_file(bundle, paths[i], small_files[k]);
    bundle_finish_entry(bundle, "storage/checkpoints.txt");
    bundle_printf(bundle,
                  "`ringmain dump --verify` of the %d newest of %lld segments. While a broker is writing a segment, "
                  "its last batch may appear truncated.\n",
                  newest.count, (long long)newest.seen_count);
    for (int i = 0; i < newest.count; i++) {
        bundle_printf(bundle, "==> %s\n", newest.items[i].path);
        bundle_run(bundle, (const char *const[]){CAPTURE_THIS_PROGRAM, "dump", "--verify", newest.items[i].path, NULL},
                   BUNDLE_VERIFY_TIMEOUT_MS);
    }
    bundle_finish_entry(bundle, "storage/verify.txt");
}

/* ---- the metadata log -------------------------------------------------------------------------------------------- */

static const struct wire_schema *bundle_schema_of(enum meta_record_type type)
{
    switch (type) {
#define R(key, name, prefix, ...)                                                                                      \
    case META_##name:                                                                                                  \
        return &prefix##_schema;
        META_RECORD_TABLE(R) // NOLINT(bugprone-branch-clone)
#undef R
    }
    UNREACHABLE();
}

/* Credentials and delegation tokens are named without their fields. */
static void bundle_print_record(struct bundle *bundle, int64_t offset, struct slice value, struct arena *scratch)
{
    struct meta_record record;
    if (meta_record_decode(value, scratch, &record) != ERR_OK) {
        bundle_printf(bundle, "%lld a record of %zu bytes that cannot be decoded\n", (long long)offset, value.length);
        return;
    }
    if (record.type == META_NO_OP)
        return;
    if (record.type == META_CONFIG && !slice_is_null(record.config.value) &&
        !secret_values_may_show(record.config.name, record.config.value))
        record.config.value = SLICE_LITERAL("[hidden]");
    const struct wire_schema *schema = bundle_schema_of(record.type);
    bool is_secret = record.type == META_SCRAM_CREDENTIAL || record.type == META_DELEGATION_TOKEN ||
                     record.type == META_REMOVE_DELEGATION_TOKEN;
    struct slice text = is_secret ? SLICE_NULL : wire_print(schema, record.version, &record.topic, scratch);
    if (slice_is_null(text))
        bundle_printf(bundle, "%lld %s [hidden]\n", (long long)offset, schema->name);
    else
        bundle_printf(bundle, "%lld %.*s\n", (long long)offset, SLICE_ARG(text));
}

/* False: it is corrupt. */
static bool bundle_print_batch(struct bundle *bundle, const uint8_t *batch, const struct batch_header *header,
                               struct arena *scratch)
{
    struct batch_records records;
    struct batch_record record;
    enum err err;
    if (header->magic != BATCH_MAGIC || !batch_crc_matches(batch, header))
        return false;
    if ((header->attributes & (BATCH_CONTROL | BATCH_CODEC_MASK)) != 0) {
        bundle_printf(bundle, "%lld a control or compressed batch of epoch %d\n", (long long)header->base_offset,
                      header->leader_epoch);
        return true;
    }
    batch_records_init(&records, slice_of(batch + BATCH_HEADER_BYTES, header->size - BATCH_HEADER_BYTES),
                       header->record_count);
    while ((err = batch_records_next(&records, &record)) == ERR_OK) {
        arena_reset(scratch);
        bundle_print_record(bundle, (int64_t)((uint64_t)header->base_offset + (uint64_t)record.offset_delta),
                            record.value, scratch);
    }
    return err == ERR_NOT_FOUND;
}

/* Prints the batches that end in the last `wanted_bytes` of the file. */
static void bundle_print_records(struct bundle *bundle, const char *path, size_t wanted_bytes)
{
    struct mem *mem = bundle->cli->arena.mem;
    struct arena scratch;
    struct batch_header header;
    struct file_window file;
    size_t pos = 0;
    enum err err = file_window_open(&file, bundle->fs, mem, path);
    if (err != ERR_OK) {
        bundle_note(bundle, "Cannot read %s: %s.", path, err_text(err));
        return;
    }
    bundle_printf(bundle, "==> %s\n", path);
    arena_init(&scratch, mem, bundle->capacity);
    for (; file_window_read_header(&file, pos, &header) && header.size <= file.size - pos; pos += header.size) {
        if (file.size - pos - header.size >= wanted_bytes)
            continue;
        const uint8_t *batch = file_window_read(&file, pos, header.size);
        if (batch == NULL || !bundle_print_batch(bundle, batch, &header, &scratch))
            break;
    }
    if (file.err != ERR_OK)
        bundle_note(bundle, "Cannot read %s: %s.", path, err_text(file.err));
    else if (pos < file.size)
        bundle_note(bundle, "%s has no valid batch at byte %zu.", path, pos);
    arena_fini(&scratch);
    file_window_close(&file);
}

void bundle_add_metadata(struct bundle *bundle, const char *metadata_dir)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof path, "%s/__cluster_metadata-0", metadata_dir);
    struct bundle_listing listing = bundle_list(bundle, path);
    const char *snapshot = NULL;
    int64_t left_bytes = 0, wanted_bytes = (int64_t)bundle->capacity / BUNDLE_METADATA_TEXT_FACTOR;
    for (int i = 0; i < listing.count; i++) {
        snapshot = string_ends_with(listing.items[i].name, ".checkpoint") ? listing.items[i].path : snapshot;
        left_bytes += string_ends_with(listing.items[i].name, ".log") ? listing.items[i].info.size : 0;
    }
    bundle_append_file(bundle, path, "quorum-state");
    bundle_printf(bundle, "\n");
    if (snapshot != NULL)
        bundle_print_records(bundle, snapshot, SIZE_MAX);
    bundle_finish_entry(bundle, "storage/metadata-snapshot.txt");
    if (left_bytes > wanted_bytes)
        bundle_note(bundle, "These are the records in the last %d MiB of the log.", (int)(wanted_bytes >> 20));
    for (int i = 0; i < listing.count; i++) {
        if (!string_ends_with(listing.items[i].name, ".log"))
            continue;
        left_bytes -= listing.items[i].info.size;
        if (left_bytes < wanted_bytes)
            bundle_print_records(bundle, listing.items[i].path, (size_t)(wanted_bytes - left_bytes));
    }
    bundle_finish_entry(bundle, "storage/metadata-log.txt");
}

/* ---- the machine ------------------------------------------------------------------------------------------------- */

/* The text of a small file without its newline; empty if it cannot be read. Uses the free part of the entry. */
static void bundle_peek(struct bundle *bundle, const char *directory, const char *name, char text[FS_PATH_MAX])
{
    char path[FS_PATH_MAX];
    size_t start = bundle->length;
    snprintf(path, sizeof path, "%s/%s", directory, name);
    int length = bundle_append_from(bundle, path, 0) == ERR_OK ? (int)(bundle->length - start) : 0;
    snprintf(text, FS_PATH_MAX, "%.*s", length, bundle->data + start);
    text[strcspn(text, "\n")] = '\0';
    bundle->length = start;
}

static void bundle_append_process(struct bundle *bundle, const char *directory)
{
    static const char *const of_process[] = {"status", "limits", "io", "cgroup"};
    static const char *const of_cgroup[] = {"cpu.max",        "cpu.stat",      "cpuset.cpus.effective", "memory.max",
                                            "memory.current", "memory.events", "memory.stat",           "io.max"};
    char text[FS_PATH_MAX], cgroup[FS_PATH_MAX];
    for (size_t i = 0; i < COUNT_OF(of_process); i++)
        bundle_append_file(bundle, directory, of_process[i]);
    bundle_peek(bundle, directory, "cgroup", text);
    if (strncmp(text, "0::", 3) != 0) /* cgroup v1 */
        return;
    snprintf(cgroup, sizeof cgroup, "/sys/fs/cgroup%.900s", text + 3);
    for (size_t i = 0; i < COUNT_OF(of_cgroup); i++)
        bundle_append_file(bundle, cgroup, of_cgroup[i]);
}

void bundle_add_system(struct bundle *bundle)
{
    static const char *const of_kernel[] = {
        "version",  "uptime",      "loadavg",      "cpuinfo",         "meminfo",     "vmstat",
        "stat",     "interrupts",  "softirqs",     "diskstats",       "mdstat",      "net/dev",
        "net/snmp", "net/netstat", "net/sockstat", "pressure/memory", "pressure/io", "pressure/cpu",
    };
    char name[FS_PATH_MAX];
    for (size_t i = 0; i < COUNT_OF(of_kernel); i++)
        bundle_append_file(bundle, "/proc", of_kernel[i]);
    bundle_append_file(bundle, "/etc", "os-release");
    bundle_append_file(bundle, "/proc/self", "mounts");
    bundle_finish_entry(bundle, "system/kernel.txt");
    struct bundle_listing processes = bundle_list(bundle, "/proc");
    for (int i = 0; i < processes.count; i++) {
        if (processes.items[i].name[0] < '1' || processes.items[i].name[0] > '9')
            continue;
        bundle_peek(bundle, processes.items[i].path, "comm", name);
        if (strcmp(name, "ringmain") == 0)
            bundle_append_process(bundle, processes.items[i].path);
    }
    bundle_finish_entry(bundle, "system/processes.txt");
}
