/* Encodes proposed records as batches and appends them to the metadata log. */
#include "replication/quorum/internal.h"

#include "io/reactor/diag.h"

/* ---- one proposal, one batch ------------------------------------------------------------------------------------ */

enum err quorum_make_batch(struct mem *mem, int64_t now_ms, const struct meta_record *records, int count,
                           uint8_t **data, size_t *size)
{
    struct wire_writer values;
    struct batch_builder builder;
    wire_writer_init(&values, mem);
    size_t *ends = mem_alloc(mem, (size_t)count * sizeof *ends);
    enum err err = ends == NULL ? ERR_NO_MEMORY : ERR_OK;
    for (int i = 0; i < count && err == ERR_OK; i++) {
        err = meta_record_encode(&records[i], &values);
        if (err == ERR_OK)
            ends[i] = values.length;
        if (err == ERR_OK && values.length > QUORUM_RECORDS_BYTES_MAX)
            err = ERR_LIMIT;
    }
    size_t capacity = BATCH_HEADER_BYTES + values.length + (size_t)count * BATCH_RECORD_OVERHEAD;
    *data = err == ERR_OK ? mem_alloc(mem, capacity) : NULL;
    *size = 0;
    if (err == ERR_OK && *data == NULL)
        err = ERR_NO_MEMORY;
    if (err == ERR_OK) {
        batch_builder_init(&builder, *data, capacity);
        for (int i = 0; i < count; i++) {
            size_t from = i == 0 ? 0 : ends[i - 1];
            bool added = batch_builder_add(&builder, now_ms, SLICE_NULL, slice_of(values.data + from, ends[i] - from),
                                           SLICE_NULL, 0);
            ASSERT(added); /* the capacity was worked out for these values */
        }
        size_t length = batch_builder_finish(&builder, NULL).length;
        uint8_t *fitting = mem_resize(mem, *data, capacity, length);
        if (fitting == NULL) {
            mem_free(mem, *data, capacity);
            err = ERR_NO_MEMORY;
        }
        *data = fitting;
        *size = fitting == NULL ? 0 : length;
    }
    if (ends != NULL)
        mem_free(mem, ends, (size_t)count * sizeof *ends);
    wire_writer_fini(&values);
    return err;
}

struct slice quorum_make_control(uint8_t *to, int64_t now_ms, const struct quorum_control *records, int count)
{
    struct batch_builder builder;
    struct batch_header header = {
        .attributes = BATCH_CONTROL, .producer_id = BATCH_NO_PRODUCER_ID, .producer_epoch = -1, .base_sequence = -1};
    batch_builder_init(&builder, to, CONTROL_BATCH_MAX);
    for (int i = 0; i < count; i++) {
        uint8_t key[4] = {0}; /* version 0, type */
        put_i16(key + 2, records[i].type);
        bool added = batch_builder_add(&builder, now_ms, slice_of(key, sizeof key), records[i].value, SLICE_NULL, 0);
        ASSERT(added); /* RAFT_VOTERS_MAX voters with the longest names fit */
    }
    return batch_builder_finish(&builder, &header);
}

/* ---- entries ---------------------------------------------------------------------------------------------------- */

/* Takes ownership of the data. NULL: no memory. */
static struct quorum_entry *quorum_new_entry(struct quorum *quorum, uint8_t *data, size_t size)
{
    struct quorum_entry *entry = MEM_NEW(quorum->mem, struct quorum_entry);
    if (entry == NULL) {
        mem_free(quorum->mem, data, size);
        return NULL;
    }
    *entry = (struct quorum_entry){.data = data, .size = size};
    enum err err = batch_read_header(data, size, &entry->header);
    ASSERT(err == ERR_OK); /* the batch was built here or has been validated */
    return entry;
}

struct quorum_entry *quorum_copy_entry(struct quorum *quorum, struct slice batch)
{
    uint8_t *copy = mem_alloc(quorum->mem, batch.length);
    return copy == NULL ? NULL : quorum_new_entry(quorum, memcpy(copy, batch.data, batch.length), batch.length);
}

void quorum_free_entries(struct quorum *quorum, struct list *entries)
{
    for (struct list *link; (link = list_pop_front(entries)) != NULL;)
        quorum_free_entry(quorum, CONTAINER_OF(link, struct quorum_entry, link));
}

void quorum_free_entry(struct quorum *quorum, struct quorum_entry *entry)
{
    mem_free(quorum->mem, entry->data, entry->size);
    MEM_DELETE(quorum->mem, entry);
}

static void finish_proposal(struct quorum_entry *entry, enum err err)
{
    struct quorum_proposal *proposal = entry->proposal;
    entry->proposal = NULL;
    proposal->_entry = NULL;
    proposal->err = err;
    proposal->done(proposal);
}

void quorum_give_up_proposals(struct quorum *quorum, enum err err)
{
    struct list dropped;
    list_take(&dropped, &quorum->queued);
    LIST_EACH_ENTRY (struct quorum_entry, entry, &quorum->entries, link) {
        if (entry->proposal != NULL)
            finish_proposal(entry, err); /* its bytes stay: they may still be committed */
    }
    LIST_POP_EACH (struct quorum_entry, entry, &dropped, link) {
        finish_proposal(entry, err);
        quorum_free_entry(quorum, entry);
    }
    quorum->next_offset = log_end_offset(quorum->log);
}

enum err quorum_propose(struct quorum *quorum, struct quorum_proposal *proposal)
{
    uint8_t *data;
    size_t size;
    ASSERT(proposal->count > 0);
    if (quorum->failed)
        return ERR_SEALED;
    if (!quorum_is_active(quorum))
        return ERR_NOT_LEADER;
    enum err err =
        quorum_make_batch(quorum->mem, io_wall_ms(quorum->io), proposal->records, proposal->count, &data, &size);
    if (err == ERR_LIMIT)
        DIAG(quorum->io, DIAG_WARN,
             "a metadata change does not fit into one batch; if a broker cannot be fenced or cannot register, reduce "
             "its replicas to 100000",
             "type=%d count=%d", proposal->records[0].type, proposal->count);
    if (err != ERR_OK)
        return err;
    if (!quorum_batch_is_sound(data, size)) {
        DIAG(quorum->io, DIAG_ERROR, "a metadata change was rejected because other nodes could not decode its records",
             "type=%d count=%d", proposal->records[0].type, proposal->count);
        mem_free(quorum->mem, data, size);
        return ERR_INVALID;
    }
    struct quorum_entry *entry = quorum_new_entry(quorum, data, size);
    if (entry == NULL)
        return ERR_NO_MEMORY;
    entry->proposal = proposal;
    proposal->_entry = entry;
    quorum->next_offset += proposal->count;
    proposal->offset = quorum->next_offset - 1;
    list_push_back(&quorum->queued, &entry->link);
    quorum_event(quorum);
    return ERR_OK;
}

/* ---- into the log ----------------------------------------------------------------------------------------------- */

enum err quorum_append(struct quorum *quorum, struct list *entries, int32_t epoch)
{
    while (!list_empty(entries)) {
        struct log_piece pieces[LOG_TAKE_MAX] = {0};
        int count = 0, appended = 0;
        for (struct list *link = entries->next; link != entries && count < LOG_TAKE_MAX; link = link->next) {
            struct quorum_entry *entry = CONTAINER_OF(link, struct quorum_entry, link);
            pieces[count++] = (struct log_piece){.data = entry->data, .header = &entry->header};
        }
        enum err err = log_append(quorum->log, pieces, count, epoch, &appended);
        quorum_note_write(quorum, err);
        for (int i = 0; i < appended; i++) {
            struct list *link = list_pop_front(entries);
            struct quorum_entry *entry = CONTAINER_OF(link, struct quorum_entry, link);
            entry->header.base_offset = pieces[i].base_offset;
            entry->header.leader_epoch = epoch;
            quorum->snapshots.new_bytes += (int64_t)entry->size;
            list_push_back(&quorum->entries, link);
        }
        if (err != ERR_OK)
            return err;
    }
    return ERR_OK;
}

void quorum_append_queued(struct quorum *quorum)
{
    if (list_empty(&quorum->queued))
        return;
    enum err err = quorum_append(quorum, &quorum->queued, quorum_epoch(quorum));
    if (err != ERR_OK) {
        /* The rest was not appended: its offsets are free again, unless the log is sealed for good. */
        struct list refused;
        list_take(&refused, &quorum->queued);
        quorum->failed = log_is_sealed(quorum->log);
        quorum->next_offset = log_end_offset(quorum->log);
        LIST_POP_EACH (struct quorum_entry, entry, &refused, link) {
            finish_proposal(entry, err); /* a new proposal from done() does not enter this list */
            quorum_free_entry(quorum, entry);
        }
    }
    if (log_end_offset(quorum->log) > log_durable_offset(quorum->log))
        log_flush(quorum->log);
}
