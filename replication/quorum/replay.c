#include "core/files/listing.h"
#include "replication/quorum/internal.h"

#include "core/log/segment_file.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- one file
 * --------------------------------------------------------------------------------------------------------- */

struct reader {
    struct fs *fs;
    struct mem *mem;
    const char *path;
    io_file file;
    int64_t pos, size;
    uint8_t *data; /* the batch at pos */
    size_t capacity;
    struct batch_header header;
};

/* ERR_NOT_FOUND: no whole batch follows. */
static enum err read_batch(struct reader *reader)
{
    uint8_t head[BATCH_HEADER_BYTES];
    size_t got;
    enum err err = fs_read(reader->fs, reader->file, head, sizeof head, reader->pos, &got);
    if (err != ERR_OK)
        return err;
    err = batch_read_header(head, got, &reader->header);
    if (err != ERR_OK)
        return err == ERR_AGAIN ? ERR_NOT_FOUND : err;
    if ((int64_t)reader->header.size > reader->size - reader->pos)
        return ERR_NOT_FOUND;
    if (reader->header.size > reader->capacity) {
        mem_free(reader->mem, reader->data, reader->capacity);
        reader->capacity = 0;
        reader->data = mem_alloc(reader->mem, reader->header.size);
        if (reader->data == NULL)
            return ERR_NO_MEMORY;
        reader->capacity = reader->header.size;
    }
    err = fs_read(reader->fs, reader->file, reader->data, reader->header.size, reader->pos, &got);
    if (err == ERR_OK && (got != reader->header.size || !batch_crc_matches(reader->data, &reader->header)))
        err = ERR_CORRUPT;
    return err;
}

static bool is_footer(const struct batch_record *record)
{
    return record->key.length >= 4 && get_i16(record->key.data + 2) == SNAPSHOT_FOOTER_TYPE;
}

enum err quorum_refuse_unsupported(struct quorum *quorum, const char *unknown)
{
    const char *level = quorum->replay->unsupported;
    why_set(quorum->refusal_text, "the metadata in %.140s cannot be used: %s%s%s%.120s",
            quorum->directory, level[0] != '\0' ? "the cluster is at " : "", level,
            level[0] != '\0' && unknown[0] != '\0' ? "; " : "", unknown);
    quorum->refusal = QUORUM_UNSUPPORTED;
    quorum->failed = true;
    return ERR_UNSUPPORTED;
}

/* Control batches carry nothing for the image. */
enum err quorum_tell_batch(struct quorum *quorum, const struct batch_header *header, const uint8_t *data,
                           struct arena *arena, struct replay_place *place, char why[WHY_SIZE])
{
    struct batch_records records;
    struct batch_record record;
    struct meta_record decoded;
    enum err err;
    if ((header->attributes & BATCH_CODEC_MASK) != 0) {
        why_set(why, "the batch at offset %lld is compressed, which the metadata log does not support",
                (long long)header->base_offset);
        return ERR_UNSUPPORTED;
    }
    batch_records_init(&records, slice_of(data + BATCH_HEADER_BYTES, header->size - BATCH_HEADER_BYTES),
                       header->record_count);
    while ((err = batch_records_next(&records, &record)) == ERR_OK) {
        int64_t offset = header->base_offset + record.offset_delta;
        if ((header->attributes & BATCH_CONTROL) != 0) {
            place->saw_footer = place->saw_footer || is_footer(&record);
            continue;
        }
        if (offset < place->from)
            continue;
        arena_reset(arena);
        err = meta_record_decode(record.value, arena, &decoded);
        if (err == ERR_UNSUPPORTED) {
            meta_record_name_unknown(record.value, why, 512);
            return quorum_refuse_unsupported(quorum, why);
        }
        if (err == ERR_OK)
            err = quorum->replay->record(quorum->replay, &decoded, place->needs_footer ? place->last : offset,
                                         header->leader_epoch);
        if (err != ERR_OK) {
            why_set(why, "the record at offset %lld: %s", (long long)offset, err_text(err));
            return err;
        }
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Not known to be committed: it waits for the quorum to say so. */
static enum err keep_batch(struct quorum *quorum, const struct reader *reader)
{
    struct quorum_entry *entry = quorum_copy_entry(quorum, slice_of(reader->data, reader->header.size));
    if (entry == NULL)
        return ERR_NO_MEMORY;
    list_push_back(&quorum->entries, &entry->link);
    return ERR_OK;
}

static enum err replay_one(struct quorum *quorum, struct reader *reader, struct arena *arena,
                           struct replay_place *place, char why[WHY_SIZE])
{
    const struct batch_header *header = &reader->header;
    enum err err = ERR_OK;
    if ((header->attributes & BATCH_CONTROL) != 0)
        err = quorum_note_control(quorum, header, reader->data);
    if (err != ERR_OK)
        return err;
    /* What the only voter has on disk is committed. The log itself may add voters, so this is decided per batch. */
    bool is_committed = batch_last_offset(header) < place->committed ||
                        (quorum_is_only_voter(quorum) && list_empty(&quorum->entries));
    if (!place->needs_footer && !is_committed)
        return keep_batch(quorum, reader);
    if (!place->needs_footer) {
        quorum_history_commit(quorum, header);
        quorum->committed_epoch = header->leader_epoch;
        quorum->committed_ms = header->max_timestamp;
    }
    return quorum_tell_batch(quorum, header, reader->data, arena, place, why);
}

/* No CRC covers a batch's epoch, and elections go by it. It never falls; a new one begins with a control batch, or is
 * the very next, as at each start of a node that was alone. */
static bool has_wrong_epoch(const struct batch_header *header, const struct replay_place *place)
{
    int64_t step = (int64_t)header->leader_epoch - place->epoch;
    return !place->needs_footer && place->bytes > 0 &&
           (step < 0 || (step > 1 && (header->attributes & BATCH_CONTROL) == 0));
}

static enum err replay_batches(struct quorum *quorum, struct reader *reader, struct replay_place *place,
                               char why[WHY_SIZE])
{
    struct arena arena;
    enum err err;
    arena_init(&arena, reader->mem, (size_t)64 << 20);
    while ((err = read_batch(reader)) == ERR_OK) {
        if (!place->needs_footer && reader->header.base_offset >= place->end)
            break;
        if (!place->needs_footer && reader->header.base_offset > place->last + 1 &&
            batch_last_offset(&reader->header) >= place->from) {
            why_set(why, "offsets %lld to %lld are missing", (long long)place->last + 1,
                    (long long)reader->header.base_offset - 1);
            err = ERR_CORRUPT;
            break;
        }
        bool is_replicated = quorum->options.may_fetch_log || quorum->options.voters.count > 1;
        if (is_replicated && has_wrong_epoch(&reader->header, place)) {
            why_set(why, "the batch at offset %lld has epoch %d, which cannot follow epoch %d",
                    (long long)reader->header.base_offset, reader->header.leader_epoch, place->epoch);
            err = ERR_CORRUPT;
            break;
        }
        err = replay_one(quorum, reader, &arena, place, why);
        if (err != ERR_OK)
            break;
        reader->pos += (int64_t)reader->header.size;
        if (batch_last_offset(&reader->header) >= place->from)
            place->bytes += (int64_t)reader->header.size;
        if (!place->needs_footer && batch_last_offset(&reader->header) > place->last) {
            place->last = batch_last_offset(&reader->header);
            place->epoch = reader->header.leader_epoch;
        }
    }
    arena_fini(&arena);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err replay_file(struct quorum *quorum, struct fs *fs, const char *path, struct replay_place *place,
                            char why[WHY_SIZE])
{
    struct reader reader = {.fs = fs, .mem = quorum->mem, .path = path};
    char reason[WHY_SIZE] = "";
    struct fs_info info;
    enum err err = fs_open(fs, path, FS_READ | FS_WRITE, &reader.file);
    if (err == ERR_OK) {
        err = fs_file_info(fs, reader.file, &info);
        /* What is replayed counts as committed. A killed process may have left bytes in the page cache only, and after
         * a failed flush the cache shows what the device has not. */
        if (err == ERR_OK && info.size > 0)
            err = fs_sync(fs, reader.file);
        if (err == ERR_OK && info.size > 0)
            err = fs_drop_cache(fs, reader.file, 0);
        if (err == ERR_OK) {
            reader.size = info.size;
            err = replay_batches(quorum, &reader, place, reason);
        }
        fs_close(fs, reader.file);
    }
    mem_free(quorum->mem, reader.data, reader.capacity);
    if (err == ERR_OK && place->needs_footer && !place->saw_footer)
        err = ERR_CORRUPT;
    if (err != ERR_OK)
        why_set(why, "%.250s: %.250s", path, reason[0] == '\0' ? err_text(err) : reason);
    return err;
}

enum err quorum_tell_snapshot(struct quorum *quorum, struct slice bytes, struct raft_point id, char why[WHY_SIZE])
{
    struct replay_place place = {.last = id.offset - 1, .epoch = id.epoch, .needs_footer = true};
    struct arena arena;
    enum err err = ERR_OK;
    arena_init(&arena, quorum->mem, (size_t)64 << 20);
    while (err == ERR_OK && bytes.length > 0) {
        struct batch_header header;
        err = batch_read_header(bytes.data, bytes.length, &header);
        if (err == ERR_OK && (header.size > bytes.length || !batch_crc_matches(bytes.data, &header)))
            err = ERR_CORRUPT;
        if (err == ERR_OK && (header.attributes & BATCH_CONTROL) != 0) {
            struct batch_header seen = header;
            seen.base_offset = id.offset - 1 - header.last_offset_delta; /* its voters are those at its end */
            err = quorum_note_control(quorum, &seen, bytes.data);
        }
        if (err == ERR_OK)
            err = quorum_tell_batch(quorum, &header, bytes.data, &arena, &place, why);
        if (err == ERR_OK)
            bytes = slice_of(bytes.data + header.size, bytes.length - header.size);
    }
    arena_fini(&arena);
    return err == ERR_AGAIN ? ERR_CORRUPT : err;
}

/* ---- the directory
 * ---------------------------------------------------------------------------------------------------- */

void quorum_snapshot_path(const struct quorum *quorum, struct raft_point id, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%.900s/%020lld-%010d.checkpoint", quorum->directory, (long long)id.offset, id.epoch);
}

/* The newest first, so that there is never a hole between those that a crash leaves. */
enum err quorum_remove_log(const struct quorum *quorum, struct fs *fs, struct mem *mem)
{
    static const char *const suffixes[] = {".index", ".timeindex", ".txnindex", ".log"};
    struct listing listing = {.fs = fs, .mem = mem, .directory = quorum->directory};
    enum err err = listing_read(&listing);
    for (int32_t i = listing.count - 1; i >= 0 && err == ERR_OK; i--) {
        struct listed_file *file = &listing.files[i];
        for (size_t k = 0; file->kind == FILE_SEGMENT && k < COUNT_OF(suffixes) && err == ERR_OK; k++)
            err = segment_file_unlink(fs, quorum->directory, file->offset, suffixes[k]);
        if (file->kind == FILE_EPOCHS) /* it has no offset, so it is removed last */
            err = listing_unlink(&listing, file);
    }
    listing_fini(&listing);
    return err == ERR_OK ? fs_sync_directory(fs, quorum->directory) : err;
}

enum err quorum_replay_all(struct quorum *quorum, struct fs *fs, char why[WHY_SIZE])
{
    int64_t from = quorum->snapshots.newest.offset;
    quorum->committed_epoch = quorum->snapshots.newest.epoch;
    struct replay_place place = {.last = from - 1, .epoch = quorum->snapshots.newest.epoch, .needs_footer = true};
    struct listing listing = {.fs = fs, .mem = quorum->mem, .directory = quorum->directory};
    enum err err = ERR_OK;
    if (from > 0) {
        char path[FS_PATH_MAX];
        quorum_snapshot_path(quorum, quorum->snapshots.newest, path);
        err = replay_file(quorum, fs, path, &place, why);
    }
    place = (struct replay_place){.from = from,
                                  .end = log_end_offset(quorum->log),
                                  .committed = MAX(quorum->checkpoint.offset, from),
                                  .last = from - 1,
                                  .epoch = quorum->snapshots.newest.epoch};
    if (err == ERR_OK)
        err = listing_read(&listing);                                  /* recovery may have added or removed segments */
    int64_t first_offset = listing_last(&listing, FILE_SEGMENT, from); /* earlier ones are wholly below the snapshot */
    LISTING_EACH (file, &listing) {
        char path[FS_PATH_MAX];
        if (err == ERR_OK && file->kind == FILE_SEGMENT && file->offset >= first_offset)
            err = listing_path(&listing, file, path) ? replay_file(quorum, fs, path, &place, why) : ERR_INVALID;
    }
    listing_fini(&listing);
    if (err == ERR_OK && place.last + 1 != log_end_offset(quorum->log)) {
        why_set(why, "%.300s: records after offset %lld cannot be read", quorum->directory,
                (long long)place.last);
        err = ERR_CORRUPT;
    }
    quorum->snapshots.new_bytes = place.bytes;
    quorum->next_offset = place.last + 1;
    quorum->committed = place.last;
    if (!list_empty(&quorum->entries)) {
        const struct quorum_entry *first = CONTAINER_OF(quorum->entries.next, struct quorum_entry, link);
        quorum->committed = first->header.base_offset - 1;
    }
    return err;
}
