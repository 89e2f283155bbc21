#include "core/log/log_versions.h"

#include "core/log/log_tiered.h"
#include "core/producers/producer_state.h"
#include "core/wire/varint.h"
#include "io/reactor/diag.h"

#include <stdio.h>

struct versions_check {
    struct io *io;
    const char *directory, *suffix;
    int known_version;
    enum err (*read_version)(struct fs *fs, io_file file, int *version); /* leaves *version if the file has none */
    enum err err;
};

static bool versions_check_file(void *context, const char *name, bool is_directory)
{
    struct versions_check *check = context;
    struct fs *fs = io_fs(check->io);
    const char *suffix = strchr(name, '.');
    char path[FS_PATH_MAX];
    int version = check->known_version;
    io_file file;
    if (is_directory || suffix == NULL || strcmp(suffix, check->suffix) != 0)
        return true;
    bool fits = snprintf(path, sizeof path, "%s/%s", check->directory, name) < FS_PATH_MAX;
    check->err = fits ? fs_open(fs, path, FS_READ, &file) : ERR_INVALID;
    if (check->err != ERR_OK)
        return false;
    check->err = check->read_version(fs, file, &version);
    fs_close(fs, file);
    if (version > check->known_version && version <= LOG_VERSION_MAX)
        check->err = log_versions_refuse_file(check->io, path, version);
    return check->err == ERR_OK;
}

static enum err versions_check_all(struct versions_check check)
{
    enum err err = fs_list(io_fs(check.io), check.directory, versions_check_file, &check);
    return err == ERR_OK ? check.err : err;
}

static enum err versions_read_snapshot(struct fs *fs, io_file file, int *version)
{
    uint8_t bytes[2];
    size_t length;
    enum err err = fs_read(fs, file, bytes, sizeof bytes, 0, &length);
    if (err == ERR_OK && length == sizeof bytes)
        *version = get_i16(bytes);
    return err;
}

enum err log_versions_check_snapshots(struct io *io, const char *directory)
{
    return versions_check_all(
        (struct versions_check){io, directory, ".snapshot", PRODUCER_SNAPSHOT_VERSION, versions_read_snapshot, ERR_OK});
}

/* Each entry has its own version. This is that of the first one that is not valid. */
static enum err versions_read_txn_index(struct fs *fs, io_file file, int *version)
{
    uint8_t bytes[256 * LOG_ABORTED_BYTES];
    struct log_aborted entry = {.last_offset = -1};
    size_t length = sizeof bytes;
    for (int64_t pos = 0; length == sizeof bytes; pos += (int64_t)length) {
        enum err err = fs_read(fs, file, bytes, sizeof bytes, pos, &length);
        if (err != ERR_OK)
            return err;
        for (size_t at = 0; at + 2 <= length; at += LOG_ABORTED_BYTES)
            if (at + LOG_ABORTED_BYTES > length || !log_get_aborted(bytes + at, 0, entry.last_offset, &entry)) {
                *version = get_i16(bytes + at);
                return ERR_OK;
            }
    }
    return ERR_OK;
}

enum err log_versions_check_txn_indexes(struct io *io, const char *directory)
{
    return versions_check_all((struct versions_check){io, directory, ".txnindex", 0, versions_read_txn_index, ERR_OK});
}

enum err log_versions_refuse_file(struct io *io, const char *path, int64_t version)
{
    DIAG(io, DIAG_ERROR, "a file has an unknown version; a newer Kafka wrote it, or it is corrupt",
         "file=%s version=%lld", path, (long long)version);
    return ERR_UNSUPPORTED;
}

void log_versions_report_magic(struct io *io, const char *directory, int64_t offset, int magic)
{
    DIAG(io, DIAG_ERROR, "a record batch has an unknown magic; a newer Kafka wrote it, or it is corrupt",
         "directory=%s offset=%lld magic=%d", directory, (long long)offset, magic);
}

void log_versions_report_control(struct io *io, const char *topic, int32_t partition, const struct batch_header *header,
                                 struct slice batch)
{
    enum { FIELDS_BEFORE_KEY = 5, KEY_BYTES = 4, TYPE_COMMIT = 1 }; /* length, attributes, two deltas, key length */
    if (batch.length <= BATCH_HEADER_BYTES || (header->attributes & BATCH_CODEC_MASK) != 0)
        return;
    const uint8_t *at = batch.data + BATCH_HEADER_BYTES, *end = batch.data + batch.length;
    int64_t length = 0;
    for (int i = 0; i < FIELDS_BEFORE_KEY; i++)
        if (!varint_read_i64(&at, end, &length))
            return;
    if (length < KEY_BYTES || length > end - at)
        return;
    int key_version = get_i16(at), type = get_u16(at + 2);
    at += length;
    int version = varint_read_i64(&at, end, &length) && length >= 2 && end - at >= 2 ? get_i16(at) : -1;
    if (type > TYPE_COMMIT || key_version != 0 || version != 0)
        DIAG(io, DIAG_WARN, "a control record has an unknown type or version; it stays in the log",
             "topic=%s partition=%d offset=%lld type=%d version=%d key_version=%d", topic, partition,
             (long long)header->base_offset, type, version, key_version);
}
