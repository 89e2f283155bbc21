/* Scans a log directory at startup, like Kafka's LogManager.loadLogs: lists the partition directories with their topic
 * ids, reads the checkpoint files, and removes the clean shutdown marker. The result is the table that log_dirs_find()
 * searches. No log is opened here. */
#include "core/dirs/log_dirs_internal.h"
#include "core/dirs/denied.h"
#include "core/dirs/file_version.h"
#include "core/dirs/log_dirs_marker.h"
#include "core/dirs/log_dirs_watch.h"
#include "core/files/file_name.h"
#include "io/base/prefix.h"
#include "io/reactor/diag.h"

enum { SMALL_FILE_MAX = 64 << 10 };

/* ---- the table of partitions ------------------------------------------------------------------------------------- */

struct found_key {
    struct slice topic;
    int32_t partition;
};

static uint64_t found_hash(struct slice topic, int32_t partition)
{
    return hash_bytes(topic.data, topic.length, (uint64_t)partition);
}

static bool found_equal(const void *value, const void *key)
{
    const struct log_dirs_found *found = value;
    const struct found_key *wanted = key;
    return !found->is_namesake && found->partition == wanted->partition &&
           slice_equal(slice_of(found->topic, found->topic_length), wanted->topic);
}

struct log_dirs_found *log_dirs_lookup(const struct log_dirs *dirs, struct slice topic, int32_t partition)
{
    const struct found_key key = {topic, partition};
    return map_find(&dirs->found, found_hash(topic, partition), found_equal, &key);
}

struct log_dirs_found *log_dirs_lookup_topic(const struct log_dirs *dirs, struct slice topic, int32_t partition,
                                             struct uuid topic_id)
{
    struct log_dirs_found *best = log_dirs_lookup(dirs, topic, partition);
    for (struct log_dirs_found *found = best; found != NULL; found = found->namesake) {
        if (uuid_equal(found->topic_id, topic_id))
            return found;
        if (log_dirs_is_offline(dirs, best->dir))
            best = found;
    }
    return best;
}

static size_t found_size(size_t topic_length)
{
    return sizeof(struct log_dirs_found) + topic_length;
}

static enum err found_add(struct log_dirs *dirs, int dir, struct slice topic, int32_t partition, struct uuid topic_id,
                          struct log_dirs_found **added)
{
    struct log_dirs_found *found = *added = mem_alloc_zero(dirs->mem, found_size(topic.length));
    if (found == NULL)
        return ERR_NO_MEMORY;
    found->topic_id = topic_id;
    found->dir = dir;
    found->partition = partition;
    found->topic_length = (uint16_t)topic.length;
    memcpy(found->topic, topic.data, topic.length);
    struct log_dirs_found *first = log_dirs_lookup(dirs, topic, partition);
    found->is_namesake = first != NULL;
    if (!map_put(&dirs->found, found_hash(topic, partition), found)) {
        mem_free(dirs->mem, found, found_size(topic.length));
        return ERR_NO_MEMORY;
    }
    if (first != NULL) {
        found->namesake = first->namesake;
        first->namesake = found;
        log_dirs_note_leftover(dirs);
    }
    return ERR_OK;
}

/* ---- reading one directory --------------------------------------------------------------------------------------- */

/* The state of a search for a non-empty segment. */
struct has_records {
    struct fs *fs;
    const char *directory;
    bool any;
};

struct scan_listing {
    struct log_dirs *dirs;
    const char *path;
    struct buffer names; /* NUL-terminated each */
};

static bool visit(void *context, const char *name, bool is_directory)
{
    struct scan_listing *listing = context;
    struct slice topic;
    int32_t partition;
    enum file_kind kind = file_name_parse(name, is_directory).kind;
    if (kind == FILE_DELETED_LOG || kind == FILE_FUTURE_LOG) {
        char path[FS_PATH_MAX];
        struct buffer *paths = kind == FILE_DELETED_LOG ? &listing->dirs->deleted : &listing->dirs->futures;
        if (log_dirs_path_of(listing->path, name, path))
            buffer_append(paths, slice_of(path, strlen(path) + 1));
    } else if (kind == FILE_STRAY_LOG) {
        log_dirs_note_stray(listing->dirs);
    } else if (is_directory && checkpoint_split_name(name, &topic, &partition) &&
               !slice_equal_string(topic, LOG_DIRS_METADATA_TOPIC)) {
        buffer_append(&listing->names, slice_of(name, strlen(name) + 1));
    }
    return !listing->names.failed && !listing->dirs->deleted.failed && !listing->dirs->futures.failed;
}

/* The id in partition.metadata. It is zero after a crash during the creation, which is then repeated. */
enum err log_dirs_read_topic_id(struct log_dirs *dirs, struct fs *fs, const char *path, struct uuid *topic_id)
{
    char file[FS_PATH_MAX];
    void *data;
    size_t length;
    *topic_id = UUID_ZERO;
    if (!log_dirs_path_of(path, file_name_of(FILE_TOPIC_ID), file))
        return ERR_INVALID;
    enum err err = fs_read_file(fs, dirs->mem, file, SMALL_FILE_MAX, &data, &length);
    if (err == ERR_NOT_FOUND)
        return ERR_OK;
    if (err != ERR_OK)
        return denied_report(dirs->io, file, err);
    if (length > 0) /* a power cut may leave the name without the bytes */
        err = checkpoint_read_topic_id(slice_of(data, length), topic_id);
    mem_free(dirs->mem, data, length + 1);
    return err;
}

static bool note_records(void *context, const char *name, bool is_directory)
{
    struct fs_info info;
    struct has_records *has = context;
    char path[FS_PATH_MAX];
    has->any = !is_directory && string_ends_with(name + 1, ".log") && log_dirs_path_of(has->directory, name, path) &&
               fs_info(has->fs, path, &info) == ERR_OK && info.size > 0;
    return !has->any;
}

/* A file that cannot be read is left to its usual reader. */
static bool scan_is_newer(struct log_dirs *dirs, struct fs *fs, const char *directory, const char *name,
                          char why[WHY_SIZE])
{
    char path[FS_PATH_MAX];
    void *data;
    size_t length;
    if (!log_dirs_path_of(directory, name, path) ||
        fs_read_file(fs, dirs->mem, path, CHECKPOINT_FILE_MAX, &data, &length) != ERR_OK)
        return false;
    bool is_newer = file_version_is_newer(path, slice_of(data, length), 0, why);
    mem_free(dirs->mem, data, length + 1);
    return is_newer;
}

static enum err scan_topic_id(struct log_dirs *dirs, struct fs *fs, const char *path, struct uuid *topic_id,
                              char why[WHY_SIZE])
{
    enum err err = log_dirs_read_topic_id(dirs, fs, path, topic_id);
    struct has_records has = {.fs = fs, .directory = path};
    if (err == ERR_CORRUPT && scan_is_newer(dirs, fs, path, file_name_of(FILE_TOPIC_ID), why))
        return ERR_INVALID;
    if (err == ERR_CORRUPT && fs_list(fs, path, note_records, &has) == ERR_OK && !has.any) {
        *topic_id = UUID_ZERO; /* the power failed during its creation, and it has no records */
        return ERR_OK;
    }
    if (err == ERR_CORRUPT)
        why_set(why,
                "%.350s/partition.metadata is not readable; remove the file if the directory belongs to the current "
                "topic of that name, or move the directory elsewhere",
                path);
    return err;
}

/* A directory without a topic id was being created during a crash or, if it has records, has lost that file. */
static enum err scan_for_records(struct fs *fs, const char *path, struct uuid topic_id, bool *is_nameless)
{
    struct has_records has = {.fs = fs, .directory = path};
    enum err err = uuid_is_zero(topic_id) ? fs_list(fs, path, note_records, &has) : ERR_OK;
    *is_nameless = has.any;
    return err;
}

static bool note_foreign(void *context, const char *name, bool is_directory)
{
    bool *is_foreign = context;
    enum file_kind kind = file_name_parse(name, false).kind;
    bool is_of_log = string_ends_with(name + 1, ".log") || kind == FILE_TOPIC_ID;
    *is_foreign |= is_directory || kind == FILE_META || kind == FILE_LOCK;
    *is_foreign &= !is_of_log;
    return !is_of_log;
}

bool log_dirs_is_foreign(struct fs *fs, const char *path)
{
    bool is_foreign = false;
    return fs_list(fs, path, note_foreign, &is_foreign) == ERR_OK && is_foreign;
}

static void note_listed(struct log_dirs *dirs, struct log_dirs_found *found)
{
    found->listed = true;
    log_dirs_note(dirs, found->dir, 1);
}

/* The manifest's entry is trusted only if the directory has not been modified since. */
static enum err confirm(struct log_dirs *dirs, struct fs *fs, const char *path, struct log_dirs_found *found,
                        char why[WHY_SIZE])
{
    struct fs_info info;
    enum err err = fs_info(fs, path, &info);
    if (err != ERR_OK)
        return err;
    if (info.modified_ms != found->modified_ms) {
        found->was_changed = true;
        err = scan_topic_id(dirs, fs, path, &found->topic_id, why);
    }
    if (err == ERR_OK)
        err = scan_for_records(fs, path, found->topic_id, &found->is_nameless);
    if (err == ERR_OK)
        note_listed(dirs, found);
    return err;
}

static void forget_gone(struct log_dirs_found *found, int dir, struct uuid topic_id)
{
    found->dir = dir;
    found->topic_id = topic_id;
    found->description = slice_of(NULL, 0);
    found->is_gone = false;
    memset(found->offsets, 0, sizeof(found->offsets));
    found->known_offsets = 0;
}

/* The partition is in two log directories. The older copy becomes a stray; if that is `found`, it is marked as gone. */
static enum err choose_newest(struct log_dirs *dirs, struct fs *fs, struct log_dirs_found *found, int dir,
                              const char *path, char why[WHY_SIZE])
{
    char first[FS_PATH_MAX];
    if (!log_dirs_join(dirs, found->dir, slice_of(found->topic, found->topic_length), found->partition, first))
        return ERR_INVALID;
    int order = log_dirs_compare_newest(fs, first, path);
    if (order == 0) {
        why_set(why, "partition %.100s exists in both %.150s and %.150s; move one of the copies elsewhere",
                strrchr(path, '/') + 1, dirs->dirs[found->dir].path, dirs->dirs[dir].path);
        return ERR_EXISTS;
    }
    const char *aside = order > 0 ? path : first;
    DIAG(dirs->io, DIAG_WARN, "a partition exists in two log directories; renaming the older copy to -stray",
         "counts=\"%s\" older=\"%s\"", order > 0 ? first : path, aside);
    buffer_append(&dirs->strays, slice_of(aside, strlen(aside) + 1));
    found->stray_dirs |= log_dirs_bit(order > 0 ? dir : found->dir);
    log_dirs_note_leftover(dirs);
    if (order < 0) {
        found->is_gone = true;
        log_dirs_note(dirs, found->dir, -1);
    }
    return dirs->strays.failed ? ERR_NO_MEMORY : ERR_OK;
}

/* The entry that may be a copy of the same log. NULL: all belong to other topics. Which of several topics with one name
 * still exists is known only from the metadata, so all are kept until then, as with isStray in Kafka's loadLog. */
static struct log_dirs_found *find_same_topic(struct log_dirs_found *first, struct uuid topic_id, bool is_nameless)
{
    for (struct log_dirs_found *found = first; found != NULL; found = found->namesake)
        if (found->is_gone || found->is_nameless || is_nameless || uuid_equal(found->topic_id, topic_id))
            return found;
    return NULL;
}

static enum err add_partition(struct log_dirs *dirs, struct fs *fs, int dir, const char *name, char why[WHY_SIZE])
{
    struct slice topic;
    int32_t partition;
    struct uuid topic_id;
    char path[FS_PATH_MAX];
    bool is_partition = checkpoint_split_name(name, &topic, &partition);
    ASSERT(is_partition);
    struct log_dirs_found *other = log_dirs_lookup(dirs, topic, partition);
    if (!log_dirs_path_of(dirs->dirs[dir].path, name, path))
        return ERR_INVALID;
    if (other != NULL && other->dir == dir && !other->listed)
        return confirm(dirs, fs, path, other, why);
    bool is_nameless = false;
    enum err err = scan_topic_id(dirs, fs, path, &topic_id, why);
    if (err == ERR_OK)
        err = scan_for_records(fs, path, topic_id, &is_nameless);
    if (err != ERR_OK || (uuid_is_zero(topic_id) && log_dirs_is_foreign(fs, path)))
        return err;
    other = find_same_topic(other, topic_id, is_nameless);
    if (other != NULL && !other->is_gone) {
        err = choose_newest(dirs, fs, other, dir, path, why);
        if (err != ERR_OK || !other->is_gone)
            return err;
    }
    struct log_dirs_found *found = other;
    if (other == NULL)
        err = found_add(dirs, dir, topic, partition, topic_id, &found);
    if (err != ERR_OK)
        return err;
    if (other != NULL) /* it was moved here from another directory */
        forget_gone(found, dir, topic_id);
    found->was_changed = dirs->dirs[dir].manifest != NULL;
    found->is_nameless = is_nameless;
    note_listed(dirs, found);
    return ERR_OK;
}

/* Adds the partitions of the manifest. The listing then confirms which of them exist. */
static enum err take_descriptions(struct log_dirs *dirs, int dir)
{
    struct slice remaining = log_dirs_manifest(dirs, dir);
    struct log_dirs_described described;
    while (log_dirs_next_described(&remaining, &described)) {
        struct log_dirs_found *found;
        if (log_dirs_lookup(dirs, described.topic, described.partition) != NULL)
            continue; /* also in another log directory, which the listing handles */
        enum err err = found_add(dirs, dir, described.topic, described.partition, described.topic_id, &found);
        if (err != ERR_OK)
            return err;
        found->description = described.description;
        found->modified_ms = described.modified_ms;
    }
    return ERR_OK;
}

/* Marks the directories that were removed while the node was down, so that they are not recreated as empty logs. */
static void mark_unlisted(struct log_dirs *dirs, int dir)
{
    MAP_EACH (i, &dirs->found) {
        struct log_dirs_found *found = dirs->found.entries[i].value;
        if (found->dir == dir && !found->listed)
            found->is_gone = true;
    }
}

static enum err list_partitions(struct log_dirs *dirs, struct fs *fs, int dir, char why[WHY_SIZE])
{
    struct scan_listing listing = {.dirs = dirs, .path = dirs->dirs[dir].path};
    buffer_init(&listing.names, dirs->mem, SIZE_MAX);
    enum err err = take_descriptions(dirs, dir);
    if (err == ERR_OK)
        err = fs_list(fs, listing.path, visit, &listing);
    if (err == ERR_OK && (listing.names.failed || dirs->deleted.failed || dirs->futures.failed))
        err = ERR_NO_MEMORY;
    if (err == ERR_OK && dirs->dirs[dir].manifest == NULL)
        log_dirs_warm(dirs, fs, dir, &listing.names);
    for (size_t at = 0; err == ERR_OK && at < listing.names.length;
         at += strlen(buffer_string_at(&listing.names, at)) + 1)
        err = add_partition(dirs, fs, dir, buffer_string_at(&listing.names, at), why);
    mark_unlisted(dirs, dir);
    buffer_fini(&listing.names);
    return err;
}

/* False: no memory. A partition that had records but has no directory now is recorded as gone. */
static bool take_offset(struct log_dirs *dirs, int dir, enum checkpoint_kind kind, const struct checkpoint_entry *entry)
{
    struct log_dirs_found *found = log_dirs_lookup(dirs, entry->topic, entry->partition);
    if (found == NULL && entry->offset > 0 && kind == CHECKPOINT_RECOVERY_POINT) {
        if (found_add(dirs, dir, entry->topic, entry->partition, UUID_ZERO, &found) != ERR_OK)
            return false;
        found->is_gone = true;
    }
    for (; found != NULL; found = found->namesake) {
        found->was_checkpointed |= found->dir == dir || entry->offset > 0;
        if (found->dir != dir)
            continue;
        found->offsets[kind] = entry->offset;
        found->known_offsets |= (uint8_t)(1 << kind);
    }
    return true;
}

/* The file of recovery points is older than any partition, and no other checkpoint has a new partition before it. */
bool log_dirs_lacks_offset(const struct log_dirs *dirs, const struct log_dirs_found *found, enum checkpoint_kind kind)
{
    const struct log_dir *dir = &dirs->dirs[found->dir];
    bool is_lost = (dir->found_checkpoints & 1 << CHECKPOINT_RECOVERY_POINT) == 0;
    return (found->known_offsets & 1 << kind) == 0 &&
           (found->was_checkpointed || dir->clean || is_lost || (dir->corrupt_checkpoints & 1 << kind) != 0);
}

/* A -delete directory stays long after the checkpoints have dropped its name. Entries that were written by then belong
 * to a successor, whose directory is lost. */
static bool scan_is_outlived(struct log_dirs *dirs, struct fs *fs, const char *path, int dir)
{
    enum { CHECKPOINTED_WITHIN_MS = 10000 };
    char file[FS_PATH_MAX];
    struct fs_info deleted, checkpoint;
    if (!log_dirs_path_of(dirs->dirs[dir].path, checkpoint_file_name(CHECKPOINT_RECOVERY_POINT), file) ||
        fs_info(fs, file, &checkpoint) != ERR_OK || fs_info(fs, path, &deleted) != ERR_OK)
        return false;
    int64_t before_ms = checkpoint.modified_ms - CHECKPOINTED_WITHIN_MS;
    return deleted.modified_ms < before_ms && log_dirs_read_stamp(path, io_wall_ms(dirs->io)).deleted_ms < before_ms;
}

/* After a crash between a deletion and the next checkpoint, only the -delete directory identifies the entries. */
void log_dirs_match_deleted(struct log_dirs *dirs, struct fs *fs)
{
    for (size_t at = 0; at < dirs->deleted.length; at += strlen(buffer_string_at(&dirs->deleted, at)) + 1) {
        const char *path = buffer_string_at(&dirs->deleted, at);
        struct slice topic;
        int32_t partition;
        if (!log_dirs_split_suffixed(strrchr(path, '/') + 1, "-delete", &topic, &partition))
            continue;
        struct log_dirs_found *found = log_dirs_lookup(dirs, topic, partition);
        if (found != NULL && found->is_gone && uuid_is_zero(found->deleted_id) &&
            !scan_is_outlived(dirs, fs, path, found->dir) &&
            log_dirs_read_topic_id(dirs, fs, path, &found->deleted_id) != ERR_OK)
            found->deleted_id = UUID_ZERO;
    }
}

struct stray_match {
    struct log_dirs *dirs;
    struct fs *fs;
    int dir;
};

/* The same for a stray, which has saved its entries before it was renamed. */
static bool scan_match_stray(void *context, const char *name, bool is_directory)
{
    const struct stray_match *match = context;
    char path[FS_PATH_MAX];
    struct slice topic;
    int32_t partition;
    struct log_dirs_offsets saved;
    if (!is_directory || !log_dirs_split_suffixed(name, LOG_DIRS_STRAY, &topic, &partition))
        return true;
    struct log_dirs_found *found = log_dirs_lookup(match->dirs, topic, partition);
    if (found == NULL || !found->is_gone || found->dir != match->dir ||
        !log_dirs_path_of(match->dirs->dirs[match->dir].path, name, path) ||
        log_dirs_read_offsets(match->fs, path, &saved) != ERR_OK)
        return true;
    if (saved.recovery_point == found->offsets[CHECKPOINT_RECOVERY_POINT] &&
        log_dirs_read_topic_id(match->dirs, match->fs, path, &found->deleted_id) != ERR_OK)
        found->deleted_id = UUID_ZERO;
    return true;
}

/* A corrupt checkpoint file is treated as missing, which loses no data. Without recovery points, all segments are
 * scanned and kept. Without log start offsets, deleted records reappear, as they do in Kafka. */
static enum err read_checkpoint(struct log_dirs *dirs, struct fs *fs, int dir, enum checkpoint_kind kind,
                                char why[WHY_SIZE])
{
    char path[FS_PATH_MAX];
    void *data;
    size_t length;
    if (!log_dirs_path_of(dirs->dirs[dir].path, checkpoint_file_name(kind), path))
        return ERR_INVALID;
    enum err err = fs_read_file(fs, dirs->mem, path, CHECKPOINT_FILE_MAX, &data, &length);
    if (err != ERR_OK)
        return err == ERR_NOT_FOUND || err == ERR_LIMIT ? ERR_OK : denied_report(dirs->io, path, err);
    dirs->dirs[dir].found_checkpoints |= (uint8_t)(1 << kind);
    struct checkpoint_reader reader;
    struct checkpoint_entry entry;
    for (int pass = 0; pass < 2; pass++) { /* the first pass validates, and the second applies */
        err = checkpoint_begin(&reader, slice_of(data, length));
        while (err == ERR_OK && (err = checkpoint_next(&reader, &entry)) == ERR_OK) {
            if (pass > 0 && !take_offset(dirs, dir, kind, &entry))
                err = ERR_NO_MEMORY;
        }
        if (err != ERR_NOT_FOUND)
            break;
    }
    bool is_newer = err == ERR_CORRUPT && file_version_is_newer(path, slice_of(data, length), 0, why);
    mem_free(dirs->mem, data, length + 1);
    if (is_newer)
        return ERR_INVALID;
    if (err == ERR_CORRUPT) {
        dirs->dirs[dir].corrupt_checkpoints |= (uint8_t)(1 << kind);
        if (length > 0) /* Kafka's CheckpointFile creates an empty file, and writes it later */
            DIAG(dirs->io, DIAG_WARN, "a checkpoint file is corrupt and is ignored", "path=\"%s\"", path);
    }
    return err == ERR_NO_MEMORY ? err : ERR_OK;
}

static enum err take_marker(struct log_dirs *dirs, struct fs *fs, int dir, char why[WHY_SIZE])
{
    char path[FS_PATH_MAX];
    struct log_dir *of = &dirs->dirs[dir];
    if (!log_dirs_path_of(of->path, LOG_DIRS_CLEAN_MARKER, path))
        return ERR_INVALID;
    of->epoch = -1;
    void *text;
    size_t length;
    if (fs_read_file(fs, dirs->mem, path, CHECKPOINT_FILE_MAX, &text, &length) == ERR_OK) {
        if (log_dirs_marker_fits(fs, dirs->mem, of->path, slice_of(text, length)))
            of->epoch = checkpoint_read_clean(slice_of(text, length));
        bool is_newer = file_version_is_newer(path, slice_of(text, length), 0, why);
        mem_free(dirs->mem, text, length + 1);
        if (is_newer)
            return ERR_INVALID;
    }
    enum err err = fs_unlink(fs, path);
    of->clean = err == ERR_OK;
    if (err == ERR_OK || err == ERR_NOT_FOUND)
        err = log_dirs_remove_manifest(fs, of->path);
    /* Also without a marker: the last start may have crashed between renaming meta.properties and this fsync. */
    return err == ERR_OK ? fs_sync_directory(fs, of->path) : err;
}

/* A directory without partitions gets its file of recovery points now, so that a missing one is always a lost one. */
static void scan_create_recovery_points(struct log_dirs *dirs, struct fs *fs, int dir)
{
    static const char empty[] = "0\n0\n";
    char path[FS_PATH_MAX];
    if ((dirs->dirs[dir].found_checkpoints & 1 << CHECKPOINT_RECOVERY_POINT) != 0 ||
        !log_dirs_path_of(dirs->dirs[dir].path, checkpoint_file_name(CHECKPOINT_RECOVERY_POINT), path))
        return;
    MAP_EACH (i, &dirs->found)
        if (((const struct log_dirs_found *)dirs->found.entries[i].value)->dir == dir)
            return;
    dirs->dirs[dir].needs_checkpoint = fs_write_file(fs, path, empty, sizeof empty - 1) != ERR_OK;
}

bool log_dirs_needs_checkpoint(const struct log_dirs *dirs, int dir)
{
    return dirs->dirs[dir].needs_checkpoint;
}

/* After a clean shutdown, a log start offset above the other two has a wrong digit, and would delete the whole log.
 * This protects a file without a checksum. */
static void scan_check_start_offsets(struct log_dirs *dirs, int dir)
{
    enum { ENDS = 1 << CHECKPOINT_RECOVERY_POINT | 1 << CHECKPOINT_HIGH_WATERMARK };
    MAP_EACH (i, &dirs->found) {
        struct log_dirs_found *found = dirs->found.entries[i].value;
        int64_t start_offset = found->offsets[CHECKPOINT_LOG_START];
        if (found->dir != dir || (found->known_offsets & ENDS) != ENDS ||
            start_offset <= found->offsets[CHECKPOINT_RECOVERY_POINT] ||
            start_offset <= found->offsets[CHECKPOINT_HIGH_WATERMARK])
            continue;
        DIAG(dirs->io, DIAG_WARN, "a checkpointed log start offset is beyond the end of its log and is ignored",
             "topic=%.*s partition=%d offset=%lld", (int)found->topic_length, found->topic, found->partition,
             (long long)start_offset);
        found->offsets[CHECKPOINT_LOG_START] = 0;
    }
}

/* After a crash between an undelete and the next checkpoint, only the log's own file has its start offset. The file may
 * also be older, if the checkpoints are lost, so the recovery point counts as unknown. */
static void scan_undeleted(struct log_dirs *dirs, struct fs *fs, int dir)
{
    char path[FS_PATH_MAX];
    struct log_dirs_offsets offsets;
    MAP_EACH (i, &dirs->found) {
        struct log_dirs_found *found = dirs->found.entries[i].value;
        if (found->dir != dir || found->is_gone || (found->known_offsets & 1 << CHECKPOINT_LOG_START) != 0 ||
            ((found->known_offsets & 1 << CHECKPOINT_RECOVERY_POINT) != 0 && dirs->dirs[dir].clean) ||
            !log_dirs_join(dirs, dir, slice_of(found->topic, found->topic_length), found->partition, path) ||
            log_dirs_read_offsets(fs, path, &offsets) != ERR_OK)
            continue;
        found->offsets[CHECKPOINT_LOG_START] = offsets.start_offset;
        found->was_checkpointed = true;
    }
}

enum err log_dirs_scan(struct log_dirs *dirs, struct fs *fs, int dir, char why[WHY_SIZE])
{
    enum err err = ERR_OK;
    if (uuid_is_zero(dirs->dirs[dir].id)) /* formatted by an older Kafka */
        err = log_dirs_write_meta(dirs, fs, &dirs->dirs[dir]);
    struct fs_info info;
    char marker[FS_PATH_MAX];
    /* The manifest is valid only with the clean shutdown marker. */
    if (err == ERR_OK && log_dirs_path_of(dirs->dirs[dir].path, LOG_DIRS_CLEAN_MARKER, marker) &&
        fs_info(fs, marker, &info) == ERR_OK)
        err = log_dirs_read_manifest(dirs, fs, dir);
    if (err == ERR_OK)
        err = list_partitions(dirs, fs, dir, why);
    for (int kind = 0; kind < CHECKPOINT_KINDS && err == ERR_OK; kind++)
        err = read_checkpoint(dirs, fs, dir, (enum checkpoint_kind)kind, why);
    if (err == ERR_OK)
        err = take_marker(dirs, fs, dir, why);
    if (err == ERR_OK)
        scan_create_recovery_points(dirs, fs, dir);
    if (err == ERR_OK)
        scan_undeleted(dirs, fs, dir);
    if (err == ERR_OK && !dirs->dirs[dir].clean && dirs->has_new_strays)
        err = fs_list(fs, dirs->dirs[dir].path, scan_match_stray, &(struct stray_match){dirs, fs, dir});
    if (err == ERR_OK && dirs->dirs[dir].clean)
        scan_check_start_offsets(dirs, dir);
    return err;
}

void log_dirs_free_found(struct log_dirs *dirs)
{
    MAP_EACH (i, &dirs->found) {
        struct log_dirs_found *found = dirs->found.entries[i].value;
        mem_free(dirs->mem, found, found_size(found->topic_length));
    }
}
