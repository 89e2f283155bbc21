#include "net/broker/refused_batches.h"

#include "io/base/duration.h"

enum { REFUSED_SETS = 512, REFUSED_WAYS = 8 };

struct refused_batch {
    uint64_t key;
    int32_t sequence; /* the lowest */
    uint32_t until_s; /* of io_now_ns; from then on the slot is free */
};

#define REFUSED_BYTES (sizeof(struct refused_batch) * REFUSED_SETS * REFUSED_WAYS)

static bool refused_batch_is_of(const struct refused_batch *slot, const struct io *io, uint64_t key)
{
    return slot->key == key && io_now_ns(io) < slot->until_s * NS_PER_SECOND;
}

/* The key's slot, or else the oldest one that it may have. */
static struct refused_batch *refused_batches_slot(const struct refused_batches *batches, uint64_t key)
{
    struct refused_batch *set = &batches->_slots[key % REFUSED_SETS * REFUSED_WAYS], *oldest = set;
    for (int i = 0; i < REFUSED_WAYS; i++) {
        if (set[i].key == key)
            return &set[i];
        if (set[i].until_s < oldest->until_s)
            oldest = &set[i];
    }
    return oldest;
}

void refused_batches_fini(struct refused_batches *batches, struct io *io)
{
    if (batches->_slots != NULL)
        mem_free(io_mem(io), batches->_slots, REFUSED_BYTES);
    batches->_slots = NULL;
}

void refused_batches_add(struct refused_batches *batches, struct io *io, uint64_t key, int32_t sequence)
{
    if (batches->_slots == NULL && (batches->_slots = mem_alloc_zero(io_mem(io), REFUSED_BYTES)) == NULL)
        return;
    struct refused_batch *slot = refused_batches_slot(batches, key);
    if (refused_batch_is_of(slot, io, key))
        sequence = MIN(sequence, slot->sequence);
    batches->_until_ns = io_now_ns(io) + REFUSED_BATCH_SECONDS * NS_PER_SECOND;
    *slot = (struct refused_batch){key, sequence, (uint32_t)(batches->_until_ns / NS_PER_SECOND)};
}

bool refused_batches_pass(struct refused_batches *batches, struct io *io, uint64_t key, int32_t sequence)
{
    if (io_now_ns(io) >= batches->_until_ns)
        refused_batches_fini(batches, io);
    struct refused_batch *slot = batches->_slots == NULL ? NULL : refused_batches_slot(batches, key);
    if (slot == NULL || !refused_batch_is_of(slot, io, key))
        return false;
    if (sequence <= slot->sequence)
        slot->until_s = 0;
    return sequence > slot->sequence;
}
