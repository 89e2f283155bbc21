/* Transactions as a partition sees them: opened by the first batch, verified before, ended by a marker.
 * Rules: Kafka 4.3's ProducerAppendInfo, ProducerStateManager, VerificationStateEntry. */
#include "core/producers/producer_state.h"
#include "core/wire/error.h"
#include "io/base/array.h"

/* A client's batch is being verified with the coordinator. */
struct verification {
    int64_t id;
    int64_t used_ms;
    uint64_t guard;
    uint64_t asked; /* last_guard when a batch last came for it */
    int16_t epoch;
    bool bumps_epoch;
};

static uint64_t id_hash(int64_t id)
{
    return hash_u64((uint64_t)id, 0);
}

static bool id_equal(const void *value, const void *key)
{
    return ((const struct verification *)value)->id == *(const int64_t *)key;
}

static struct verification *find_verification(const struct producer_state *state, int64_t id)
{
    return map_find(&state->verifications, id_hash(id), id_equal, &id);
}

static void forget_verification(struct producer_state *state, int64_t id)
{
    struct verification *removed = map_remove(&state->verifications, id_hash(id), id_equal, &id);
    if (removed != NULL)
        MEM_DELETE(state->mem, removed);
}

void producer_txn_fini(struct producer_state *state)
{
    MAP_EACH(i, &state->verifications)
    MEM_DELETE(state->mem, (struct verification *)state->verifications.entries[i].value);
    map_fini(&state->verifications);
    mem_free(state->mem, state->decided, (size_t)state->decided_capacity * sizeof(*state->decided));
    state->decided = NULL;
    state->decided_count = state->decided_capacity = 0;
    list_init(&state->open);
}

void producer_txn_expire(struct producer_state *state, int64_t now_ms, int64_t expiration_ms)
{
    for (size_t i = 0; i < state->verifications.capacity;) {
        struct verification *verification = state->verifications.entries[i].value;
        if (verification == NULL || now_ms - verification->used_ms < expiration_ms)
            i++;
        else
            forget_verification(state, verification->id); /* may shift a later one into this place */
    }
}

/* Those that the coordinator has refused stay behind. The newer half may still wait for its response. */
void producer_txn_trim(struct producer_state *state)
{
    enum { SPARED_MIN = 16 };
    if (state->verifications.count <= SPARED_MIN)
        return;
    size_t spared = MAX(state->verifications.count / 2, SPARED_MIN);
    for (size_t i = 0; i < state->verifications.capacity;) {
        struct verification *verification = state->verifications.entries[i].value;
        if (verification == NULL || verification->asked > state->last_guard - spared)
            i++;
        else
            forget_verification(state, verification->id); /* as above */
    }
}

/* ---- verification ------------------------------------------------------------------------------------------------ */

static bool is_open_in(const struct producer_entry *entry, int16_t epoch)
{
    return entry != NULL && entry->transaction_offset >= 0 && entry->epoch == epoch;
}

int16_t producer_txn_guard(struct producer_state *state, const struct batch_header *header, bool bumps_epoch,
                           int64_t now_ms, uint64_t *guard)
{
    const struct producer_entry *entry = producer_find(state, header->producer_id);
    *guard = 0;
    if (entry != NULL && header->producer_epoch < entry->epoch)
        return KAFKA_ERROR_INVALID_PRODUCER_EPOCH;
    if (is_open_in(entry, header->producer_epoch))
        return KAFKA_ERROR_NONE;
    struct verification *verification = find_verification(state, header->producer_id);
    if (verification == NULL) {
        verification = MEM_NEW(state->mem, struct verification);
        if (verification == NULL)
            return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
        *verification = (struct verification){.id = header->producer_id, .guard = ++state->last_guard};
        if (!map_put(&state->verifications, id_hash(header->producer_id), verification)) {
            MEM_DELETE(state->mem, verification);
            return KAFKA_ERROR_UNKNOWN_SERVER_ERROR;
        }
    }
    if (header->producer_epoch >= verification->epoch) {
        verification->epoch = header->producer_epoch;
        verification->bumps_epoch = bumps_epoch;
    }
    verification->used_ms = now_ms;
    verification->asked = state->last_guard;
    *guard = verification->guard;
    return KAFKA_ERROR_NONE;
}

/* ---- checks ------------------------------------------------------------------------------------------------------ */

/* With transaction.version 2 a marker's epoch is above that of the records it ends. The same epoch is a marker that
 * came twice, harmless when no transaction is open (KAFKA-19999), or the last epoch there is. */
static int16_t check_marker(const struct producer_entry *entry, const struct batch_header *header,
                            const struct producer_terms *terms)
{
    int16_t epoch = header->producer_epoch;
    if (entry == NULL)
        return KAFKA_ERROR_NONE;
    bool is_repeated = epoch == entry->epoch && (entry->transaction_offset < 0 || epoch == INT16_MAX);
    if (epoch < entry->epoch || (terms->version >= 2 && epoch == entry->epoch && !is_repeated))
        return KAFKA_ERROR_INVALID_PRODUCER_EPOCH;
    if (terms->is_marker && terms->marker.coordinator_epoch < entry->coordinator_epoch)
        return KAFKA_ERROR_TRANSACTION_COORDINATOR_FENCED;
    return KAFKA_ERROR_NONE;
}

static int16_t check_sequence(const struct producer_state *state, const struct producer_entry *entry,
                              const struct batch_header *header, const struct producer_batch **duplicate)
{
    const struct verification *verification = find_verification(state, header->producer_id);
    bool is_first = entry == NULL || entry->count == 0;
    if (verification != NULL && verification->bumps_epoch && is_first && header->base_sequence != 0)
        return KAFKA_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    return producer_state_check(state, header, duplicate);
}

/* If librdkafka aborts while a batch waits for its retry, its next transaction uses those sequence numbers again. The
 * new batch would be acknowledged as a duplicate, or get a fatal error if it has another number of records. */
static bool producer_txn_reuses_sequence(const struct producer_entry *entry, const struct batch_header *header)
{
    if (entry->transaction_offset < 0)
        return entry->count > 0 && !producer_sequence_precedes(producer_last_sequence(entry), header->base_sequence);
    const struct producer_batch *earlier = producer_find_duplicate(entry, header);
    return earlier != NULL && earlier->last_offset < entry->transaction_offset;
}

bool producer_misses_batch(const struct producer_state *state, const struct batch_header *header,
                           int32_t previous_sequence)
{
    const struct producer_entry *entry = producer_find(state, header->producer_id);
    if (entry == NULL || entry->count == 0 || entry->epoch != header->producer_epoch)
        return true;
    int32_t last = producer_last_sequence(entry);
    /* An aborted batch with the same sequence numbers does not count, as above. */
    bool may_be_aborted =
        (header->attributes & BATCH_TRANSACTIONAL) && entry->transaction_offset < 0 && !entry->has_committed;
    return producer_sequence_precedes(last, previous_sequence) || (last == previous_sequence && may_be_aborted);
}

int16_t producer_txn_check(const struct producer_state *state, const struct batch_header *header,
                           const struct producer_terms *terms, const struct producer_batch **duplicate)
{
    const struct producer_entry *entry = producer_find(state, header->producer_id);
    bool is_transactional = (header->attributes & BATCH_TRANSACTIONAL) != 0;
    *duplicate = NULL;
    if (terms->ends_interrupted && !producer_is_interrupted(state, entry))
        return KAFKA_ERROR_INVALID_TXN_STATE;
    if (header->attributes & BATCH_CONTROL)
        return check_marker(entry, header, terms);
    if (terms->by_client && entry != NULL && entry->epoch == header->producer_epoch) {
        if (is_transactional && producer_txn_reuses_sequence(entry, header))
            return KAFKA_ERROR_UNKNOWN_PRODUCER_ID; /* not fatal: the client aborts and bumps its epoch (KIP-360) */
        *duplicate = producer_find_duplicate(entry, header);
        if (*duplicate != NULL)
            return KAFKA_ERROR_NONE;
    }
    if (entry != NULL && header->producer_epoch < entry->epoch)
        return KAFKA_ERROR_INVALID_PRODUCER_EPOCH;
    if (producer_is_interrupted(state, entry))
        return KAFKA_ERROR_NOT_ENOUGH_REPLICAS; /* the retry comes after the leader's abort */
    if (is_transactional && terms->needs_guard && !is_open_in(entry, header->producer_epoch)) {
        const struct verification *verification = find_verification(state, header->producer_id);
        /* A marker, a trim or a failed write has come between. The retry is verified again. */
        if (verification == NULL || verification->guard != terms->guard)
            return KAFKA_ERROR_NOT_ENOUGH_REPLICAS;
    }
    int16_t error = terms->by_client ? check_sequence(state, entry, header, duplicate) : KAFKA_ERROR_NONE;
    if (error == KAFKA_ERROR_NONE && entry != NULL && entry->transaction_offset >= 0 && !is_transactional)
        error = KAFKA_ERROR_INVALID_TXN_STATE;
    return error;
}

/* ---- changes ----------------------------------------------------------------------------------------------------- */

static bool reserve_decided(struct producer_state *state)
{
    return ARRAY_GROW(state->mem, state->decided, state->decided_count, state->decided_capacity, 8);
}

struct producer_entry *producer_txn_prepare(struct producer_state *state, const struct batch_header *header)
{
    if ((header->attributes & BATCH_CONTROL) && !reserve_decided(state))
        return NULL;
    return producer_state_prepare(state, header->producer_id);
}

/* Transactions open in rising order of offset, but for those that an undone batch or a snapshot brings back. */
void producer_open(struct producer_state *state, struct producer_entry *entry, int64_t first_offset)
{
    struct list *after = state->open.prev;
    while (after != &state->open &&
           CONTAINER_OF(after, struct producer_entry, _open)->transaction_offset > first_offset)
        after = after->prev;
    entry->transaction_offset = first_offset;
    list_insert(after, &entry->_open);
}

/* The first offset of the oldest open transaction of others; without one, behind the marker. */
static int64_t stable_behind(const struct producer_state *state, const struct producer_entry *entry,
                             int64_t marker_offset)
{
    LIST_EACH(link, &state->open)
    {
        const struct producer_entry *open = CONTAINER_OF(link, struct producer_entry, _open);
        if (open != entry)
            return open->transaction_offset;
    }
    return marker_offset + 1;
}

static bool end_transaction(struct producer_state *state, struct producer_entry *entry,
                            const struct batch_header *header, const struct marker *marker, int64_t offset,
                            struct log_aborted *aborted)
{
    bool was_open = entry->transaction_offset >= 0;
    *aborted = (struct log_aborted){.producer_id = entry->id,
                                    .first_offset = entry->transaction_offset,
                                    .last_offset = offset,
                                    .last_stable_offset = stable_behind(state, entry, offset)};
    if (was_open && state->decided_count < state->decided_capacity)
        state->decided[state->decided_count++] =
            (struct producer_decided){.first_offset = entry->transaction_offset, .last_offset = offset};
    if (entry->epoch != header->producer_epoch) {
        entry->epoch = header->producer_epoch;
        entry->count = 0;
    }
    entry->coordinator_epoch = marker->coordinator_epoch;
    entry->has_committed = marker->commit;
    entry->transaction_offset = -1;
    list_remove(&entry->_open);
    return was_open && !marker->commit;
}

/* Compaction has left it for its epoch, which it may have raised (KIP-890). Of what it ended nothing is there any more;
 * a snapshot may still call that open. */
static void producer_txn_apply_empty_marker(struct producer_entry *entry, const struct batch_header *header)
{
    if (header->producer_epoch > entry->epoch) {
        entry->epoch = header->producer_epoch;
        entry->count = 0;
    }
    entry->transaction_offset = -1;
    list_remove(&entry->_open);
}

bool producer_txn_update(struct producer_state *state, struct producer_entry *entry, const struct batch_header *header,
                         const struct producer_terms *terms, int64_t base_offset, int64_t now_ms,
                         struct log_aborted *aborted)
{
    const struct verification *verification = find_verification(state, entry->id);
    bool is_control = (header->attributes & BATCH_CONTROL) != 0, is_aborted = false;
    entry->used_minute = state->minute;
    entry->is_replayed = false;
    if (is_control) {
        if (terms->is_marker)
            is_aborted = end_transaction(state, entry, header, &terms->marker, base_offset, aborted);
        else if (header->record_count == 0)
            producer_txn_apply_empty_marker(entry, header);
        entry->control_offset = base_offset;
        entry->used_ms = now_ms;
    } else {
        producer_entry_update(entry, header, base_offset, header->max_timestamp, now_ms);
        if ((header->attributes & BATCH_TRANSACTIONAL) && entry->transaction_offset < 0)
            producer_open(state, entry, base_offset);
    }
    /* A marker voids what was verified before it; but with version 2 one of this epoch belongs to the transaction
     * before, and what is being verified to the next. */
    bool is_of_next = verification != NULL && verification->bumps_epoch && is_control &&
                      header->producer_epoch == verification->epoch;
    if (verification != NULL && (header->attributes & BATCH_TRANSACTIONAL) && !is_of_next)
        forget_verification(state, entry->id);
    return is_aborted;
}

enum err producer_txn_replay(struct producer_state *state, const struct batch_header *header, struct slice bytes,
                             int64_t now_ms, bool *is_aborted, struct log_aborted *aborted)
{
    struct producer_terms terms = {.is_marker = false};
    *is_aborted = false;
    if (header->producer_id == BATCH_NO_PRODUCER_ID)
        return ERR_OK;
    if ((header->attributes & BATCH_CONTROL) && header->record_count != 0) {
        terms.is_marker = marker_read(bytes, header, &terms.marker) == ERR_OK;
        if (!terms.is_marker && producer_find(state, header->producer_id) == NULL)
            return ERR_OK;
    }
    struct producer_entry *entry = producer_state_prepare(state, header->producer_id);
    if (entry == NULL)
        return ERR_NO_MEMORY;
    int64_t used_ms = header->max_timestamp >= 0 ? MIN(header->max_timestamp, now_ms) : now_ms;
    *is_aborted = producer_txn_update(state, entry, header, &terms, header->base_offset, used_ms, aborted);
    entry->is_replayed = true;
    return ERR_OK;
}

/* ---- what is stable ---------------------------------------------------------------------------------------------- */

int64_t producer_first_unstable(const struct producer_state *state)
{
    int64_t first = INT64_MAX;
    if (!list_empty(&state->open))
        first = CONTAINER_OF(state->open.next, struct producer_entry, _open)->transaction_offset;
    for (int32_t i = 0; i < state->decided_count; i++)
        if (state->decided[i].first_offset < first)
            first = state->decided[i].first_offset;
    return first;
}

void producer_state_replicated(struct producer_state *state, int64_t high_watermark)
{
    for (int32_t i = 0; i < state->decided_count;)
        if (state->decided[i].last_offset < high_watermark)
            state->decided[i] = state->decided[--state->decided_count];
        else
            i++;
}
