/* Checks that the log directories belong to this node, and decides what an empty one means. The mount point of an
 * unmounted disk looks like a new directory, so there are three cases:
 *
 *   no meta.properties, metadata log or partition anywhere   the node's first start: all are formatted
 *   a registered directory.id is missing                     the empty one may be its mount point: the start fails
 *   every registered directory is present                    the empty one is new and is formatted
 *
 * Apache Kafka has new directories formatted by hand (MetaPropertiesEnsemble, StorageTool), which works here as well.
 * Likewise, a node that has run before never recreates a missing metadata log. It fetches that log from the other
 * nodes, if they can elect a leader without it. */
#include "core/dirs/log_dirs_internal.h"
#include "core/dirs/denied.h"
#include "core/dirs/file_version.h"
#include "core/dirs/log_dirs_journals.h"
#include "core/dirs/survey.h"
#include "io/reactor/diag.h"

#include <stdio.h>

static const char meta_name[] = "meta.properties", lock_name[] = ".lock";

/* ---- meta.properties -------------------------------------------------------------------------------------------- */

static struct uuid new_id(struct io *io)
{
    uint64_t high = io_random(io);
    return uuid_from_random(high, io_random(io));
}

static const struct log_dir *find_directory(const struct log_dirs *dirs, struct uuid id)
{
    for (int i = 0; i < dirs->count; i++)
        if (uuid_equal(dirs->dirs[i].id, id))
            return &dirs->dirs[i];
    return uuid_equal(dirs->metadata.id, id) ? &dirs->metadata : NULL;
}

static enum err check_meta(struct log_dirs *dirs, struct log_dir *dir, const struct checkpoint_meta *meta,
                           char why[WHY_SIZE])
{
    if (meta->node_id != dirs->node_id) {
        why_set(why, "%.300s/meta.properties has node.id %d, but this is node %d; correct node.id or log.dirs",
                dir->path, meta->node_id, dirs->node_id);
        return ERR_INVALID;
    }
    if (dirs->cluster_id[0] != '\0' && strcmp(dirs->cluster_id, meta->cluster_id) != 0) {
        why_set(why,
                "%.200s/meta.properties belongs to cluster %.60s, but this is cluster %.60s; correct log.dirs or "
                "metadata.log.dir",
                dir->path, meta->cluster_id, dirs->cluster_id);
        return ERR_INVALID;
    }
    memcpy(dirs->cluster_id, meta->cluster_id, sizeof(meta->cluster_id));
    const struct log_dir *same = uuid_is_zero(meta->directory_id) ? NULL : find_directory(dirs, meta->directory_id);
    if (same != NULL) {
        why_set(why,
                "%.200s and %.200s have the same directory.id: one is a copy of the other; remove the copy from "
                "log.dirs",
                same->path, dir->path);
        return ERR_INVALID;
    }
    dir->id = meta->directory_id;
    dir->has_journal = meta->has_journal;
    dir->journal_file_count = meta->journal_file_count;
    return ERR_OK;
}

static void warn_of_unknown_keys(struct io *io, const char *path, const char *text)
{
    static const char *const known[] = {"version",    "node.id",      "broker.id",
                                        "cluster.id", "directory.id", "journal.files"};
    for (const char *line = text; *line != '\0'; line += strcspn(line, "\n")) {
        line += strspn(line, " \t\r\n");
        struct slice key = slice_of(line, strcspn(line, "= \t\r\n"));
        bool is_known = key.length == 0 || *line == '#' || *line == '!';
        for (size_t i = 0; i < COUNT_OF(known); i++)
            is_known |= slice_equal_string(key, known[i]);
        if (!is_known)
            DIAG(io, DIAG_WARN, "meta.properties has an unknown key, which is dropped when the file is rewritten",
                 "file=%s key=%.*s", path, SLICE_ARG(key));
    }
}

/* The journal's header has the directory.id, and a journal is replayed only under that id. */
static void advise_on_meta(const struct log_dirs *dirs, struct fs *fs, const struct log_dir *dir, const char *problem,
                           char why[WHY_SIZE])
{
    struct journal_summary journals;
    char id[UUID_TEXT_SIZE], line[sizeof("directory.id=, ") + UUID_TEXT_SIZE] = "";
    if (journal_summarize(fs, dir->path, &journals) == ERR_OK && !uuid_is_zero(journals.directory_id)) {
        uuid_format(journals.directory_id, id);
        snprintf(line, sizeof(line), "directory.id=%s, ", id);
    }
    why_set(why, "%.200s%.60s; restore it with the lines %sversion=1, node.id=%d and cluster.id=%.60s", dir->path,
            problem, line, dirs->node_id, dirs->cluster_id[0] == '\0' ? "(the cluster's id)" : dirs->cluster_id);
}

static enum err read_meta(struct log_dirs *dirs, struct fs *fs, struct log_dir *dir, char why[WHY_SIZE])
{
    enum { LIMIT = 64 << 10 };
    char path[FS_PATH_MAX];
    struct checkpoint_meta meta;
    void *data;
    size_t length;
    if (!log_dirs_path_of(dir->path, meta_name, path))
        return ERR_INVALID;
    enum err err = fs_read_file(fs, dirs->mem, path, LIMIT, &data, &length);
    dir->is_blank = err == ERR_NOT_FOUND;
    if (err != ERR_OK)
        return dir->is_blank ? ERR_OK : denied_report(dirs->io, path, err);
    err = checkpoint_read_meta(slice_of(data, length), &meta);
    bool is_newer = err != ERR_OK && file_version_is_newer(path, slice_of(data, length), 1, why);
    if (err == ERR_OK)
        warn_of_unknown_keys(dirs->io, path, data);
    mem_free(dirs->mem, data, length + 1);
    if (is_newer)
        return ERR_INVALID;
    if (err == ERR_OK)
        return check_meta(dirs, dir, &meta, why);
    advise_on_meta(dirs, fs, dir, "/meta.properties is not a valid meta.properties file", why);
    return ERR_INVALID;
}

static enum err write_meta(struct log_dirs *dirs, struct fs *fs, struct log_dir *dir, struct checkpoint_meta meta)
{
    char path[FS_PATH_MAX], text[CHECKPOINT_META_SIZE];
    meta.node_id = dirs->node_id;
    memcpy(meta.cluster_id, dirs->cluster_id, sizeof(meta.cluster_id));
    if (!log_dirs_path_of(dir->path, meta_name, path))
        return ERR_INVALID;
    enum err err = fs_write_file(fs, path, text, (size_t)checkpoint_write_meta(&meta, text));
    if (err == ERR_OK) {
        dir->id = meta.directory_id;
        dir->is_blank = false;
        dir->has_journal = meta.has_journal;
        dir->journal_file_count = meta.journal_file_count;
    }
    return err;
}

/* A file that was restored without its directory.id gets the one of a journal that is in use there. */
enum err log_dirs_write_meta(struct log_dirs *dirs, struct fs *fs, struct log_dir *dir)
{
    struct journal_summary journals = {0};
    enum err err = dir->is_blank ? ERR_OK : journal_summarize(fs, dir->path, &journals);
    bool adopts = journals.is_in_use && find_directory(dirs, journals.directory_id) == NULL;
    const struct checkpoint_meta meta = {.directory_id = adopts ? journals.directory_id : new_id(dirs->io),
                                         .has_journal = dir->has_journal || journals.is_in_use,
                                         .journal_file_count = dir->journal_file_count};
    return err == ERR_OK ? write_meta(dirs, fs, dir, meta) : err;
}

enum err log_dirs_mark_journal(struct log_dirs *dirs, struct fs *fs, int dir, int file_count)
{
    struct log_dir *of = &dirs->dirs[dir];
    const struct checkpoint_meta meta = {.directory_id = of->id, .has_journal = true, .journal_file_count = file_count};
    return of->has_journal && of->journal_file_count == file_count ? ERR_OK : write_meta(dirs, fs, of, meta);
}

enum err log_dirs_unmark_journal(struct log_dirs *dirs, struct fs *fs, int dir)
{
    struct log_dir *of = &dirs->dirs[dir];
    const struct checkpoint_meta meta = {.directory_id = of->id};
    return of->has_journal || of->journal_file_count > 0 ? write_meta(dirs, fs, of, meta) : ERR_OK;
}

/* ---- one directory ---------------------------------------------------------------------------------------------- */

static enum err lock(struct log_dirs *dirs, struct fs *fs, struct log_dir *dir, char why[WHY_SIZE])
{
    char path[FS_PATH_MAX];
    if (!log_dirs_path_of(dir->path, lock_name, path))
        return ERR_INVALID;
    enum err err = fs_open(fs, path, FS_READ | FS_WRITE | FS_CREATE, &dir->lock);
    if (err != ERR_OK) {
        dir->lock = IO_NONE;
        return denied_report(dirs->io, path, err);
    }
    struct fs_info info;
    if (fs_file_info(fs, dir->lock, &info) == ERR_OK)
        dir->device = info.device;
    err = fs_lock(fs, dir->lock);
    if (err == ERR_BUSY)
        why_set(why,
                "%.400s is in use by another process, Ringmain or Apache Kafka (it holds %s); stop that "
                "process, or set other log.dirs",
                dir->path, lock_name);
    return err;
}

/* A missing directory counts as empty. It is not created until it is known to be new. */
static enum err identify_dir(struct log_dirs *dirs, struct fs *fs, struct log_dir *dir, char why[WHY_SIZE])
{
    struct fs_info info;
    enum err err = fs_info(fs, dir->path, &info);
    dir->is_blank = err == ERR_NOT_FOUND;
    if (dir->is_blank)
        return ERR_OK;
    if (err == ERR_OK && !info.is_directory)
        err = ERR_EXISTS;
    if (err == ERR_OK)
        err = lock(dirs, fs, dir, why);
    if (err == ERR_OK)
        err = read_meta(dirs, fs, dir, why);
    if (err == ERR_OK && !dir->is_blank)
        log_dirs_make_way(fs, dir);
    return err;
}

static enum err format(struct log_dirs *dirs, struct fs *fs, struct log_dir *dir, char why[WHY_SIZE])
{
    enum err err = fs_make_directories(fs, dir->path);
    if (err == ERR_EXISTS) /* for example as a symbolic link */
        err = ERR_OK;
    if (err == ERR_OK) /* an earlier start may have created it and crashed before the fsync */
        err = fs_sync_names(fs, dir->path);
    if (err == ERR_OK && dir->lock == IO_NONE)
        err = lock(dirs, fs, dir, why);
    return err == ERR_OK ? log_dirs_write_meta(dirs, fs, dir) : err;
}

/* ---- all directories --------------------------------------------------------------------------------------------- */

static const struct log_dir *metadata_dir_of(const struct log_dirs *dirs)
{
    for (int i = 0; i < dirs->count; i++)
        if (dirs->metadata_path == dirs->dirs[i].path)
            return &dirs->dirs[i];
    return &dirs->metadata;
}

struct uuid log_dirs_metadata_id(const struct log_dirs *dirs)
{
    return metadata_dir_of(dirs)->id;
}

static void append_format_command(const struct log_dirs *dirs, const struct log_dir *dir, char why[WHY_SIZE])
{
    const char *id = dirs->cluster_id[0] == '\0' ? "ID" : dirs->cluster_id;
    const char *quote = strchr(id, '\'') != NULL ? "\"" : "'"; /* Compose files leave quotes in the id */
    why_set(why, "%s `ringmain format --cluster-id %s%s%s --node-id %d --directory '%.400s'`", why, quote, id, quote,
            dirs->node_id, dir->path);
}

static enum err refuse_blank(const struct log_dirs *dirs, const struct log_dir *dir, const char *finding,
                             char why[WHY_SIZE])
{
    why_set(why, "%.400s is empty, %s; check that its disk is mounted. If the disk was replaced, run", dir->path,
            finding);
    append_format_command(dirs, dir, why);
    why_set(why, "%s as the user that runs the node", why);
    return ERR_NOT_FOUND;
}

/* As after corruption, the node does not vote until it has caught up (replication/quorum/repair.c). */
static enum err fetch_metadata_again(const struct log_dirs *dirs, struct fs *fs, char why[WHY_SIZE])
{
    char path[FS_PATH_MAX];
    if (metadata_dir_of(dirs)->is_blank)
        return refuse_blank(dirs, metadata_dir_of(dirs), "so there is no metadata log (see metadata.log.dir)", why);
    if (!log_dirs_path_of(dirs->metadata_path, LOG_DIRS_METADATA_TOPIC "-0/" LOG_DIRS_DAMAGED, path))
        return ERR_INVALID;
    return fs_make_directories(fs, path);
}

/* `witness` shows that this node has run before, but its metadata log is missing. */
static enum err check_missing_metadata(struct log_dirs *dirs, struct fs *fs, const struct log_dir *witness,
                                       char why[WHY_SIZE])
{
    for (int i = 0; i < dirs->count; i++) {
        struct survey survey = {0};
        if (survey_add_metadata(&survey, fs, dirs->dirs[i].path) != ERR_OK || !survey.has_metadata_log)
            continue;
        why_set(why, "the metadata log is in %.150s, but is expected in %.150s; set metadata.log.dir to the former",
                dirs->dirs[i].path, dirs->metadata_path);
        return ERR_NOT_FOUND;
    }
    if (dirs->may_fetch_metadata)
        return fetch_metadata_again(dirs, fs, why);
    why_set(why,
            "%.130s was in use before, but there is no metadata log in %.130s/" LOG_DIRS_METADATA_TOPIC
            "-0; check that the disk is mounted and metadata.log.dir is unchanged. Starting without it would lose "
            "every topic. An only controller needs a backup. If other controllers have the log, fetch it with",
            witness->path, dirs->metadata_path);
    if (metadata_dir_of(dirs)->is_blank) {
        append_format_command(dirs, metadata_dir_of(dirs), why);
        why_set(why, "%s,", why);
    }
    why_set(why,
            "%s `mkdir -p '%.300s/" LOG_DIRS_METADATA_TOPIC "-0'` and `ringmain recover-quorum '%.300s' --discard-log`",
            why, dirs->metadata_path, dirs->metadata_path);
    return ERR_NOT_FOUND;
}

/* Records in a directory without meta.properties belong to an unknown node and cluster. */
static enum err check_blank(const struct log_dirs *dirs, struct fs *fs, const struct log_dir *dir,
                            const struct survey *survey, char why[WHY_SIZE])
{
    struct journal_summary journals = {0};
    enum err err = survey->has_partitions ? ERR_OK : journal_summarize(fs, dir->path, &journals);
    if (err != ERR_OK || (!survey->has_partitions && !journals.is_in_use))
        return err == ERR_NOT_FOUND ? ERR_OK : err;
    advise_on_meta(dirs, fs, dir,
                   survey->has_partitions ? " has partitions, but no meta.properties"
                                          : " has a journal that is in use, but no meta.properties",
                   why);
    return ERR_NOT_FOUND;
}

static enum err check_earlier_use(struct log_dirs *dirs, struct fs *fs, bool *has_metadata, char why[WHY_SIZE])
{
    const struct log_dir *witness = NULL;
    for (int i = 0; i < dirs->count; i++) {
        struct survey survey = {0};
        struct log_dir *dir = &dirs->dirs[i];
        if (dir->lock == IO_NONE)
            continue;
        enum err err = survey_add_log_dir(&survey, fs, dir->path);
        if (err == ERR_OK && dir->is_blank)
            err = check_blank(dirs, fs, dir, &survey, why);
        if (err != ERR_OK)
            return err;
        if (survey.was_in_use && witness == NULL)
            witness = dir;
    }
    if (*has_metadata || witness == NULL)
        return ERR_OK;
    *has_metadata = true; /* or the start is refused */
    return check_missing_metadata(dirs, fs, witness, why);
}

/* The first start of a node, or its repetition after a crash. */
static enum err begin(struct log_dirs *dirs, struct fs *fs, const char *unusable, char why[WHY_SIZE])
{
    if (unusable[0] != '\0') { /* that directory may hold earlier data */
        why_set(why,
                "all log directories must be usable at a node's first start: %.400s; repair it, or remove it "
                "from log.dirs",
                unusable);
        return ERR_IO;
    }
    dirs->is_new = dirs->cluster_id[0] == '\0';
    if (dirs->is_new)
        uuid_format(new_id(dirs->io), dirs->cluster_id);
    for (int i = 0; i <= dirs->count; i++) {
        struct log_dir *dir = i < dirs->count ? &dirs->dirs[i] : &dirs->metadata;
        enum err err = dir->path != NULL && dir->is_blank ? format(dirs, fs, dir, why) : ERR_OK;
        if (err == ERR_OK)
            continue;
        if (why[0] == '\0')
            why_set(why, "cannot format the log directory %.400s: %s", dir->path, err_text(err));
        return err;
    }
    return ERR_OK;
}

static enum err identify_metadata_dir(struct log_dirs *dirs, struct fs *fs, char why[WHY_SIZE])
{
    struct log_dir *dir = &dirs->metadata;
    enum err err = dir->path == NULL ? ERR_OK : identify_dir(dirs, fs, dir, why);
    if (err == ERR_OK && dir->path != NULL && !dir->is_blank && uuid_is_zero(dir->id)) /* a voter needs that id */
        err = log_dirs_write_meta(dirs, fs, dir);
    if (err != ERR_OK && why[0] == '\0')
        why_set(why, "metadata.log.dir %.400s cannot be used: %s", dir->path, err_text(err));
    return err;
}

enum err log_dirs_identify(struct log_dirs *dirs, struct fs *fs, char unusable[WHY_SIZE], char why[WHY_SIZE])
{
    int blank = 0, formatted = 0;
    enum err err = ERR_OK;
    for (int i = 0; i < dirs->count && err == ERR_OK; i++) {
        err = log_dirs_settle(dirs, i, identify_dir(dirs, fs, &dirs->dirs[i], why), why, unusable);
        blank += dirs->dirs[i].is_blank;
        formatted += !dirs->dirs[i].is_blank && !log_dirs_is_offline(dirs, i);
    }
    if (err == ERR_OK)
        err = identify_metadata_dir(dirs, fs, why);
    struct survey survey = {0};
    if (err == ERR_OK && dirs->metadata_path != NULL)
        err = survey_add_metadata(&survey, fs, dirs->metadata_path);
    bool has_metadata = dirs->metadata_path != NULL ? survey.has_metadata_log : formatted > 0 || blank == 0;
    if (err != ERR_OK && why[0] == '\0')
        why_set(why, "cannot read the directory %.400s: %s", dirs->metadata_path, err_text(err));
    if (err == ERR_OK && (blank > 0 || !has_metadata))
        err = check_earlier_use(dirs, fs, &has_metadata, why);
    if (err != ERR_OK)
        return err;
    if (!has_metadata)
        return begin(dirs, fs, unusable, why);
    for (int i = 0; i < dirs->count && formatted == 0; i++)
        if (dirs->dirs[i].is_blank)
            return refuse_blank(dirs, &dirs->dirs[i], "but the node has a metadata log", why);
    if (dirs->metadata.path != NULL && dirs->metadata.is_blank) /* the first release did not write this file there */
        err = log_dirs_write_meta(dirs, fs, &dirs->metadata);
    for (int i = 0; i < dirs->count; i++)
        if (dirs->dirs[i].is_blank) /* until log_dirs_admit */
            log_dirs_fail(dirs, i);
    return err;
}

/* ---- comparing with the registered directories ------------------------------------------------------------------- */

static const struct uuid *find_missing(const struct log_dirs *dirs, const struct uuid *known, int count)
{
    for (int i = 0; i < count; i++)
        if (find_directory(dirs, known[i]) == NULL)
            return &known[i];
    return NULL;
}

enum err log_dirs_admit(struct log_dirs *dirs, struct fs *fs, const struct uuid *known, int count, char why[WHY_SIZE])
{
    const struct uuid *missing = find_missing(dirs, known, count);
    dirs->incomplete |= missing != NULL;
    dirs->missing = missing != NULL ? *missing : UUID_ZERO;
    why[0] = '\0';
    for (int i = 0; i < dirs->count; i++) {
        struct log_dir *dir = &dirs->dirs[i];
        char ignored[WHY_SIZE] = "";
        enum err err = ERR_OK;
        if (dir->is_blank && missing != NULL)
            return refuse_blank(dirs, dir, "and a directory that the node had is missing", why);
        if (dir->is_blank) {
            err = format(dirs, fs, dir, why);
            dir->was_added = err == ERR_OK;
            if (err == ERR_OK)
                atomic_store_explicit(&dir->offline, false, memory_order_relaxed);
        }
        err = log_dirs_settle(dirs, i, err, why, ignored);
        if (err != ERR_OK)
            return err;
    }
    return ERR_OK;
}

void log_dirs_clear_missing(struct log_dirs *dirs)
{
    dirs->missing = UUID_ZERO;
    dirs->incomplete = false;
    for (int i = 0; i < dirs->count; i++)
        dirs->incomplete |= log_dirs_is_offline(dirs, i);
}

struct uuid log_dirs_missing(const struct log_dirs *dirs)
{
    return dirs->missing;
}

bool log_dirs_are_new(const struct log_dirs *dirs)
{
    return dirs->is_new;
}

bool log_dirs_was_added(const struct log_dirs *dirs, int dir)
{
    return dirs->dirs[dir].was_added;
}
