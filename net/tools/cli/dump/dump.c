/* ringmain dump FILE...: what stands in segments, indexes and checkpoint files; --verify says whether it is whole. */
#include "core/wire/batch.h"
#include "core/wire/old_messages.h"
#include "core/wire/crc32c.h"
#include "io/base/decimal.h"
#include "io/base/prefix.h"
#include "net/tools/cli/cli.h"
#include "net/tools/cli/dump/dump_beside.h"
#include "net/tools/cli/dump/dump_records.h"

#include <stdio.h>

enum { INDEX_ENTRY = 8, TIME_INDEX_ENTRY = 12, TXN_INDEX_ENTRY = 34 };

struct dump {
    struct cli *cli;
    const char *path;
    struct file_window file;
    struct slice bytes;        /* the whole file, unless it has batches */
    struct dump_beside beside; /* an index: the log it belongs to, if that is there */
    bool verify, records;
};

static bool dump_is_readable(const struct dump *dump)
{
    if (dump->beside.log.err != ERR_OK)
        return cli_error("Cannot read the log segment of %s: %s.", dump->path, err_text(dump->beside.log.err));
    return dump->file.err == ERR_OK || cli_error("Cannot read %s: %s.", dump->path, err_text(dump->file.err));
}

static bool dump_read_whole(struct dump *dump)
{
    dump->bytes = slice_of(file_window_read(&dump->file, 0, dump->file.size), dump->file.size);
    return dump_is_readable(dump);
}

static bool broken(const struct dump *dump, size_t pos, const char *what)
{
    return dump_is_readable(dump) && cli_error("%s is corrupt at byte %zu: %s.", dump->path, pos, what);
}

static bool has_log(const struct dump *dump)
{
    return dump->beside.log.size > 0;
}

static bool fits(const struct dump *dump, size_t pos, const char *wrong)
{
    return wrong == NULL ? dump_is_readable(dump) : broken(dump, pos, wrong);
}

/* The number a segment file is named after; 0 for other names. */
static int64_t base_offset_of(const char *path)
{
    const char *slash = strrchr(path, '/'), *name = slash == NULL ? path : slash + 1;
    int64_t offset = decimal_take(&(struct slice){(const uint8_t *)name, strlen(name)}, INT64_MAX - INT32_MAX);
    return MAX(offset, 0);
}

/* A metadata snapshot is named after the log offset at which it ends. Its own offsets begin at 0, and its first and
 * its last batch are control batches (KIP-630). */
static bool dump_batches(struct dump *dump)
{
    size_t pos = 0;
    int64_t next = base_offset_of(dump->path);
    bool is_snapshot = next > 0 && string_ends_with(dump->path, ".checkpoint"), has_footer = false;
    next = is_snapshot ? 0 : next;
    while (pos < dump->file.size) {
        struct batch_header header;
        if (!file_window_read_header(&dump->file, pos, &header) || header.magic < 0)
            return broken(dump, pos, "this is not a record batch");
        if (header.size > dump->file.size - pos)
            return broken(dump, pos, "the last batch is truncated");
        const uint8_t *at = file_window_read(&dump->file, pos, header.size);
        if (at == NULL)
            return cli_error("Cannot read the batch of %zu bytes at byte %zu of %s: %s.", header.size, pos, dump->path,
                             err_text(dump->file.err));
        bool valid =
            header.magic < BATCH_MAGIC ? old_message_crc_matches(at, &header) : batch_crc_matches(at, &header);
        if (!dump->verify)
            printf("pos %zu offset %lld..%lld count %d size %zu epoch %d time %lld..%lld attributes 0x%x producer "
                   "%lld/%d sequence %d crc %08x %s\n",
                   pos, (long long)header.base_offset, (long long)batch_last_offset(&header), header.record_count,
                   header.size, header.leader_epoch, (long long)header.base_timestamp, (long long)header.max_timestamp,
                   (unsigned)header.attributes, (long long)header.producer_id, header.producer_epoch,
                   header.base_sequence, header.crc, valid ? "valid" : "WRONG");
        if (!valid)
            return broken(dump, pos, "the checksum does not match");
        if (dump->records && !dump->verify && dump_records(dump->path, &header, at, &dump->cli->arena) != ERR_OK)
            return broken(dump, pos, "the records of this batch cannot be decoded");
        if (header.base_offset < next)
            return broken(dump, pos, "the offsets do not increase");
        next = batch_last_offset(&header) + 1;
        has_footer = pos > 0 && (header.attributes & BATCH_CONTROL) != 0;
        pos += header.size;
    }
    return !is_snapshot || has_footer || broken(dump, pos, "the snapshot has no footer");
}

/* Apache Kafka preallocates the indexes of an active segment, which may have no entry yet. */
static bool dump_is_unused_index(const struct dump *dump, size_t entry_bytes)
{
    struct slice bytes = dump->bytes;
    return bytes.length > entry_bytes && bytes.length % entry_bytes == 0 && bytes.data[0] == 0 &&
           memcmp(bytes.data, bytes.data + 1, bytes.length - 1) == 0;
}

static bool dump_index(struct dump *dump)
{
    if (dump_is_unused_index(dump, INDEX_ENTRY))
        return true;
    int64_t base = base_offset_of(dump->path);
    uint32_t last_offset = 0, last_pos = 0;
    for (size_t pos = 0; pos + INDEX_ENTRY <= dump->bytes.length; pos += INDEX_ENTRY) {
        uint32_t offset = get_u32(dump->bytes.data + pos), at = get_u32(dump->bytes.data + pos + 4);
        if (pos > 0 && offset == 0 && at == 0)
            break; /* preallocated and not used */
        if (!dump->verify)
            printf("offset %lld position %u\n", (long long)(base + offset), at);
        if (pos > 0 && (offset <= last_offset || at <= last_pos))
            return broken(dump, pos, "the index entries do not increase");
        if (!fits(dump, pos, has_log(dump) ? dump_beside_index(&dump->beside, base + offset, at) : NULL))
            return false;
        last_offset = offset;
        last_pos = at;
    }
    return dump->bytes.length % INDEX_ENTRY == 0 ||
           broken(dump, dump->bytes.length, "the file ends with a partial entry");
}

static bool dump_time_index(struct dump *dump)
{
    if (dump_is_unused_index(dump, TIME_INDEX_ENTRY))
        return true;
    int64_t base = base_offset_of(dump->path), last = INT64_MIN;
    for (size_t pos = 0; pos + TIME_INDEX_ENTRY <= dump->bytes.length; pos += TIME_INDEX_ENTRY) {
        int64_t timestamp = get_i64(dump->bytes.data + pos);
        uint32_t offset = get_u32(dump->bytes.data + pos + 8);
        if (pos > 0 && timestamp == 0 && offset == 0)
            break;
        if (!dump->verify)
            printf("timestamp %lld offset %lld\n", (long long)timestamp, (long long)(base + offset));
        if (timestamp < last)
            return broken(dump, pos, "the timestamps do not increase");
        if (!fits(dump, pos, has_log(dump) ? dump_beside_time(&dump->beside, timestamp, base + offset) : NULL))
            return false;
        last = timestamp;
    }
    return dump->bytes.length % TIME_INDEX_ENTRY == 0 ||
           broken(dump, dump->bytes.length, "the file ends with a partial entry");
}

static bool dump_txn_index(struct dump *dump)
{
    for (size_t pos = 0; pos + TXN_INDEX_ENTRY <= dump->bytes.length; pos += TXN_INDEX_ENTRY) {
        const uint8_t *at = dump->bytes.data + pos;
        if (!dump->verify)
            printf("version %d producer %lld offset %lld..%lld last stable offset %lld\n", get_i16(at),
                   (long long)get_i64(at + 2), (long long)get_i64(at + 10), (long long)get_i64(at + 18),
                   (long long)get_i64(at + 26));
        if (get_i16(at) != 0)
            return broken(dump, pos, "the format version is unknown");
        const char *wrong = has_log(dump) ? dump_beside_aborted(&dump->beside, get_i64(at + 2), get_i64(at + 10),
                                                                get_i64(at + 18), get_i64(at + 26))
                                          : NULL;
        if (!fits(dump, pos, wrong))
            return false;
    }
    return dump->bytes.length % TXN_INDEX_ENTRY == 0 ||
           broken(dump, dump->bytes.length, "the file ends with a partial entry");
}

/* A head, a CRC-32C, what it was made of. */
static bool dump_checked(const struct dump *dump, struct slice head)
{
    size_t crc_pos = head.length, from = crc_pos + 4;
    if (dump->bytes.length < from)
        return broken(dump, dump->bytes.length, "the file is truncated");
    if (!slice_equal(slice_of(dump->bytes.data, crc_pos), head))
        return broken(dump, 0, "the format version is unknown");
    bool valid = get_u32(dump->bytes.data + crc_pos) == crc32c(0, dump->bytes.data + from, dump->bytes.length - from);
    if (!dump->verify)
        printf("bytes %zu crc %08x %s\n", dump->bytes.length, get_u32(dump->bytes.data + crc_pos),
               valid ? "valid" : "WRONG");
    return valid || broken(dump, crc_pos, "the checksum does not match");
}

/* Offsets and epochs by partition: a version, how many lines follow, the lines. Nothing says whether a digit is right.
 */
static bool dump_checkpoint(struct dump *dump)
{
    const uint8_t *at = dump->bytes.data, *end = at + dump->bytes.length;
    int64_t lines = 0, expected = -1;
    if (!dump->verify)
        cli_print_bytes(dump->bytes);
    for (const uint8_t *line = at; at < end; at++) {
        bool plain = (*at > ' ' && *at < 0x7f) || *at == ' ' || *at == '\n';
        if (!plain)
            return broken(dump, (size_t)(at - dump->bytes.data), "the file is not text");
        if (*at != '\n')
            continue;
        if (lines == 0 && (at - line != 1 || *line != '0'))
            return broken(dump, 0, "the format version is unknown");
        if (lines == 1)
            expected = decimal_parse(slice_trim(slice_of(line, (size_t)(at - line))), INT64_MAX);
        lines++;
        line = at + 1;
    }
    return dump->bytes.length == 0 /* as Apache Kafka creates it */ || (expected >= 0 && expected == lines - 2) ||
           broken(dump, dump->bytes.length, "the number of entries differs from the count in the header");
}

/* A file with another name may be a copy of a segment. */
static bool dump_other(struct dump *dump)
{
    struct batch_header header;
    if (file_window_read_header(&dump->file, 0, &header) && header.magic == BATCH_MAGIC &&
        header.size <= dump->file.size) {
        const uint8_t *batch = file_window_read(&dump->file, 0, header.size);
        if (batch != NULL && batch_crc_matches(batch, &header))
            return dump_batches(dump);
    }
    if (!dump_read_whole(dump))
        return false;
    if (!dump->verify)
        cli_print_bytes(dump->bytes);
    else if (memchr(dump->bytes.data, '\0', dump->bytes.length) != NULL)
        cli_error("Warning: %s was not verified, because its name is not that of a segment or an index.", dump->path);
    return true;
}

/* The log that an index belongs to, if it is there. False: said why it cannot be read. */
static bool dump_open_log(struct dump *dump)
{
    char path[FS_PATH_MAX];
    const char *dot = strrchr(dump->path, '.');
    struct client *client = &dump->cli->client;
    if (!string_ends_with(dump->path, "index") || dot == NULL ||
        snprintf(path, sizeof(path), "%.*s.log", (int)(dot - dump->path), dump->path) >= (int)sizeof(path))
        return true;
    enum err err = file_window_open(&dump->beside.log, io_fs(client->io), client->mem, path);
    return err == ERR_OK || err == ERR_NOT_FOUND || cli_error("Cannot read %s: %s.", path, err_text(err));
}

static bool dump_producer_snapshot(struct dump *dump)
{
    return dump_checked(dump, SLICE_LITERAL("\0\1"));
}

static bool dump_manifest(struct dump *dump)
{
    return dump_checked(dump, SLICE_LITERAL("RMMF\0\0\0\1"));
}

static bool dump_as_named(struct dump *dump)
{
    static const struct {
        const char *ending;
        bool (*run)(struct dump *dump);
    } small_files[] = {{".timeindex", dump_time_index},
                       {".txnindex", dump_txn_index},
                       {".index", dump_index},
                       {".snapshot", dump_producer_snapshot},
                       {"ringmain-manifest", dump_manifest},
                       {"-checkpoint", dump_checkpoint}};
    const char *path = dump->path, *suffix = strstr(path, ".log.");
    bool is_renamed = suffix != NULL && strchr(suffix, '/') == NULL; /* such as .log.deleted or .log.swap */
    if (is_renamed || string_ends_with(path, ".log") || string_ends_with(path, ".checkpoint") ||
        string_ends_with(path, ".truncated") || string_ends_with(path, ".discarded"))
        return dump_batches(dump);
    for (size_t i = 0; i < COUNT_OF(small_files); i++)
        if (string_ends_with(path, small_files[i].ending))
            return dump_read_whole(dump) && small_files[i].run(dump);
    return dump_other(dump);
}

static bool dump_file(struct dump *dump)
{
    struct client *client = &dump->cli->client;
    enum err err = file_window_open(&dump->file, io_fs(client->io), client->mem, dump->path);
    if (err != ERR_OK)
        return cli_error("Cannot read %s: %s.", dump->path, err_text(err));
    dump->beside = (struct dump_beside){0};
    if (!dump->verify)
        printf("%s\n", dump->path);
    bool ok = dump_open_log(dump);
    ok &= dump_as_named(dump);
    file_window_close(&dump->beside.log);
    file_window_close(&dump->file);
    return ok;
}

/* A broker has more files than cli_parse takes words, so it gets only the options. Returns the first file's index. */
static int dump_move_options_first(int argc, char **argv)
{
    int first = 1;
    for (int i = 1; i < argc; i++) {
        char *argument = argv[i];
        if (argument[0] != '-' || argument[1] == '\0')
            continue;
        memmove(&argv[first + 1], &argv[first], (size_t)(i - first) * sizeof *argv);
        argv[first++] = argument;
    }
    return first;
}

int dump_command(int argc, char **argv)
{
    struct dump dump = {0};
    const struct cli_option options[] = {
        {"--records", NULL, "Also print the records. Those of __consumer_offsets and __transaction_state\nare decoded.",
         .flag = &dump.records},
        {"--verify", NULL, "Print only corruption, and exit with 1 if there is any.", .flag = &dump.verify},
    };
    struct cli cli = {.usage = "ringmain dump FILE... [--records] [--verify]",
                      .examples = "  ringmain dump ringmain-data/greetings-0/00000000000000000000.log\n"
                                  "  ringmain dump --records ringmain-data/__consumer_offsets-7/*.log\n"
                                  "  ringmain dump --verify ringmain-data/*-*/*.log && echo intact\n",
                      .local = true,
                      CLI_OPTIONS(options)};
    int first = dump_move_options_first(argc, argv), code = cli_parse(&cli, first, argv);
    if (code >= 0)
        return code;
    if (first == argc) {
        cli_error("dump needs the argument FILE.");
        return cli_misused(&cli);
    }
    if (!cli_connect(&cli)) /* reads files only; connects to nothing */
        return CLI_FAILED;
    bool ok = true;
    dump.cli = &cli;
    for (int i = first; i < argc; i++) {
        dump.path = argv[i];
        ok &= dump_file(&dump);
    }
    return cli_finish(&cli, ok);
}
