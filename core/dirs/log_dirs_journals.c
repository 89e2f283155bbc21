#include "core/dirs/log_dirs_journals.h"

#include "core/dirs/log_dirs_internal.h"
#include "io/reactor/diag.h"

#include <stdlib.h>

int log_dirs_journal_file_count(const struct log_dirs *dirs, int dir)
{
    int count = dirs->dirs[dir].journal_file_count;
    return MIN(count, JOURNAL_FILES_MAX);
}

bool log_dirs_is_journal_outdated(const struct log_dirs *dirs, int dir)
{
    return dirs->dirs[dir].clean && !dirs->dirs[dir].has_journal;
}

void log_dirs_note_unclean(struct log_dirs *dirs, int dir)
{
    dirs->dirs[dir].clean = false;
}

void log_dirs_fail_replay(struct log_dirs *dirs, int dir)
{
    log_dirs_fail(dirs, dir);
    dirs->incomplete = true;
}

bool log_dirs_have_journals(const struct log_dirs *dirs)
{
    for (int i = 0; i < dirs->count; i++)
        if (dirs->dirs[i].has_journal)
            return true;
    return false;
}

int log_dirs_find_unrecorded(const struct log_dirs *dirs, struct slice topic, int32_t partition, struct uuid topic_id)
{
    const struct log_dirs_found *found = log_dirs_lookup_topic(dirs, topic, partition, topic_id);
    if (!log_dirs_has(dirs, topic, partition, topic_id) || found->known_offsets != 0 || found->replayed_offset > 0)
        return -1;
    return found->dir;
}

void log_dirs_note_moved(struct log_dirs *dirs, struct slice topic, int32_t partition, struct uuid topic_id)
{
    log_dirs_lookup_topic(dirs, topic, partition, topic_id)->was_checkpointed = true;
}

static bool found_path(const struct log_dirs *dirs, int dir, const struct log_dirs_found *found, char path[FS_PATH_MAX])
{
    return log_dirs_join(dirs, dir, slice_of(found->topic, found->topic_length), found->partition, path);
}

enum err log_dirs_visit(const struct log_dirs *dirs, struct fs *fs, int dir, log_dirs_visitor visit)
{
    char path[FS_PATH_MAX];
    MAP_EACH (i, &dirs->found) {
        const struct log_dirs_found *found = dirs->found.entries[i].value;
        if (found->dir != dir || found->is_gone)
            continue;
        enum err err = found_path(dirs, dir, found, path) ? visit(fs, path) : ERR_INVALID;
        if (err != ERR_OK)
            return err;
    }
    return ERR_OK;
}

/* ---- partitions by topic id -------------------------------------------------------------------------------------- */

/* Entries for directories that are gone come after the others with their id. */
static int search_compare(const struct log_dirs_found *found, struct uuid topic_id, int32_t partition, bool is_gone)
{
    int order = memcmp(found->topic_id.bytes, topic_id.bytes, sizeof(topic_id.bytes));
    order = order != 0 ? order : (found->partition > partition) - (found->partition < partition);
    return order != 0 ? order : found->is_gone - is_gone;
}

static int search_order(const void *one, const void *other)
{
    const struct log_dirs_found *b = *(struct log_dirs_found *const *)other;
    return search_compare(*(struct log_dirs_found *const *)one, b->topic_id, b->partition, b->is_gone);
}

static size_t search_bytes(const struct log_dirs *dirs)
{
    return (dirs->found.count + 1) * sizeof(struct log_dirs_found *);
}

enum err log_dirs_search_open(struct log_dirs_search *search, struct log_dirs *dirs, struct fs *fs, int dir)
{
    *search = (struct log_dirs_search){.dirs = dirs, .fs = fs, .dir = dir};
    buffer_init(&search->_renamed, dirs->mem, SIZE_MAX);
    search->_by_id = mem_alloc(dirs->mem, search_bytes(dirs));
    if (search->_by_id == NULL)
        return ERR_NO_MEMORY;
    size_t count = 0;
    MAP_EACH (i, &dirs->found)
        search->_by_id[count++] = dirs->found.entries[i].value;
    qsort(search->_by_id, count, sizeof(*search->_by_id), search_order);
    return ERR_OK;
}

void log_dirs_search_close(struct log_dirs_search *search)
{
    mem_free(search->dirs->mem, search->_by_id, search_bytes(search->dirs));
    buffer_fini(&search->_renamed);
}

/* The directories of a partition, in any log directory. There are several if one was copied under another name. */
struct search_matches {
    struct log_dirs_found *const *items;
    size_t count;
};

static struct search_matches search_by_id(const struct log_dirs_search *search, struct uuid topic_id, int32_t partition)
{
    size_t low = 0, high = search->dirs->found.count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (search_compare(search->_by_id[middle], topic_id, partition, false) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    while (high < search->dirs->found.count && search_compare(search->_by_id[high], topic_id, partition, false) == 0)
        high++;
    return (struct search_matches){search->_by_id + low, high - low};
}

/* NULL: there is none, or there are several and none has the topic's name. */
static struct log_dirs_found *search_choose(struct search_matches matches, struct slice topic)
{
    for (size_t i = 0; i < matches.count; i++)
        if (matches.count == 1 || slice_equal(slice_of(matches.items[i]->topic, matches.items[i]->topic_length), topic))
            return matches.items[i];
    return NULL;
}

bool log_dirs_search_here(const struct log_dirs_search *search, struct uuid topic_id, int32_t partition,
                          char path[FS_PATH_MAX])
{
    const struct log_dirs_found *found = search_choose(search_by_id(search, topic_id, partition), SLICE_NULL);
    return found != NULL && found->dir == search->dir && found_path(search->dirs, found->dir, found, path);
}

/* The partition may have been in several files, of which the earlier ones report lower offsets. */
void log_dirs_note_flushed(const struct log_dirs_search *search, struct uuid topic_id, int32_t partition,
                           int64_t offset, int64_t replayed_offset)
{
    const struct search_matches matches = search_by_id(search, topic_id, partition);
    for (size_t i = 0; i < matches.count; i++) {
        struct log_dirs_found *found = matches.items[i];
        if (found->dir != search->dir)
            continue;
        found->flushed_offset = MAX(found->flushed_offset, offset);
        found->replayed_offset = replayed_offset;
    }
}

/* ---- partitions that are not where their entries were written ---------------------------------------------------- */

static bool search_note_renamed(void *context, const char *name, bool is_directory)
{
    struct buffer *renamed = context;
    struct slice topic;
    int32_t partition;
    if (is_directory && !checkpoint_split_name(name, &topic, &partition))
        buffer_append(renamed, slice_of(name, strlen(name) + 1));
    return !renamed->failed;
}

static enum err search_list_renamed(struct log_dirs_search *search)
{
    struct buffer *renamed = &search->_renamed;
    if (renamed->length > 0)
        return ERR_OK;
    buffer_append(renamed, slice_of("", 1)); /* so that it is listed only once */
    enum err err = fs_list(search->fs, log_dirs_path(search->dirs, search->dir), search_note_renamed, renamed);
    return err == ERR_OK && renamed->failed ? ERR_NO_MEMORY : err;
}

/* ERR_NOT_FOUND: no directory with this suffix is the partition's. */
static enum err search_renamed(struct log_dirs_search *search, struct uuid topic_id, int32_t partition,
                               const char *suffix, char path[FS_PATH_MAX])
{
    const struct buffer *renamed = &search->_renamed;
    enum err err = search_list_renamed(search);
    for (size_t at = 0; err == ERR_OK && at < renamed->length; at += strlen(buffer_string_at(renamed, at)) + 1) {
        struct slice topic;
        int32_t index;
        struct uuid id;
        if (!log_dirs_split_suffixed(buffer_string_at(renamed, at), suffix, &topic, &index) || index != partition ||
            !log_dirs_path_of(log_dirs_path(search->dirs, search->dir), buffer_string_at(renamed, at), path))
            continue;
        err = log_dirs_read_topic_id(search->dirs, search->fs, path, &id);
        if (err == ERR_OK && uuid_equal(id, topic_id))
            return ERR_OK;
        err = err == ERR_CORRUPT || err == ERR_LIMIT ? ERR_OK : err;
    }
    return err == ERR_OK ? ERR_NOT_FOUND : err;
}

/* One without an id counts even if its segments are empty, because the journal may have all its records. */
static struct log_dirs_found *search_by_name(const struct log_dirs *dirs, struct slice topic, int32_t partition,
                                             struct uuid topic_id)
{
    struct log_dirs_found *found = topic.length == 0 ? NULL : log_dirs_lookup(dirs, topic, partition);
    while (found != NULL &&
           (found->is_gone || !(uuid_is_zero(found->topic_id) || log_dirs_is_of_topic(found, topic_id))))
        found = found->namesake;
    return found;
}

/* The log has to be recovered after the replay, and gets its topic id when it is opened. */
static enum journal_target search_take(struct log_dirs *dirs, struct log_dirs_found *found, char path[FS_PATH_MAX])
{
    if (found == NULL || log_dirs_is_offline(dirs, found->dir) || !found_path(dirs, found->dir, found, path))
        return JOURNAL_TARGET_UNKNOWN;
    log_dirs_note_unclean(dirs, found->dir);
    found->is_nameless = uuid_is_zero(found->topic_id);
    return JOURNAL_TARGET_FOUND;
}

static void search_report_copies(const struct log_dirs *dirs, struct search_matches matches)
{
    char one[FS_PATH_MAX], other[FS_PATH_MAX];
    if (found_path(dirs, matches.items[0]->dir, matches.items[0], one) &&
        found_path(dirs, matches.items[1]->dir, matches.items[1], other))
        DIAG(dirs->io, DIAG_ERROR, "a journal has records of a partition that has directories with different names",
             "directory=\"%s\" other=\"%s\" remedy=\"move the copy out of the log directories\"", one, other);
}

enum err log_dirs_search_all(struct log_dirs_search *search, struct uuid topic_id, int32_t partition,
                             struct slice topic, enum journal_target *target, char path[FS_PATH_MAX])
{
    struct log_dirs *dirs = search->dirs;
    const struct search_matches matches = search_by_id(search, topic_id, partition);
    struct log_dirs_found *found = search_choose(matches, topic);
    if (found == NULL && matches.count > 1) {
        search_report_copies(dirs, matches);
        *target = JOURNAL_TARGET_UNKNOWN;
        return ERR_OK;
    }
    *target = JOURNAL_TARGET_FOUND;
    if (found != NULL && (found->dir == search->dir || (found->stray_dirs & log_dirs_bit(search->dir)) != 0))
        return found_path(dirs, search->dir, found, path) ? ERR_OK : ERR_INVALID;
    enum err err = search_renamed(search, topic_id, partition, LOG_DIRS_FUTURE, path);
    if (err == ERR_OK && (found == NULL || log_dirs_is_offline(dirs, found->dir)))
        return ERR_OK;
    if (err == ERR_NOT_FOUND)
        err = search_renamed(search, topic_id, partition, "-delete", path);
    if (err != ERR_NOT_FOUND) {
        *target = JOURNAL_TARGET_REMOVED;
        return err;
    }
    if (found == NULL && (err = search_renamed(search, topic_id, partition, LOG_DIRS_STRAY, path)) != ERR_NOT_FOUND)
        return err;
    *target = search_take(dirs, found != NULL ? found : search_by_name(dirs, topic, partition, topic_id), path);
    return ERR_OK;
}
