#include "core/producers/producer_retries.h"

#include "io/base/array.h"

struct producer_retry {
    int64_t producer_id;
    int32_t sequence; /* the lowest that was refused in this epoch */
    int16_t epoch;
    bool is_recent;
};

static struct producer_retry *producer_retries_find(const struct producer_retries *retries, int64_t producer_id)
{
    for (int32_t i = 0; i < retries->_count; i++)
        if (retries->_items[i].producer_id == producer_id)
            return &retries->_items[i];
    return NULL;
}

bool producer_retries_add(struct producer_retries *retries, struct mem *mem, const struct batch_header *header)
{
    const struct producer_retry refused = {header->producer_id, header->base_sequence, header->producer_epoch, true};
    struct producer_retry *retry = producer_retries_find(retries, header->producer_id);
    if (retry != NULL) {
        if (refused.epoch > retry->epoch || (refused.epoch == retry->epoch && refused.sequence <= retry->sequence))
            *retry = refused;
        return true;
    }
    if (retries->_count == PRODUCER_RETRIES_MAX ||
        !ARRAY_GROW(mem, retries->_items, retries->_count, retries->_capacity, 4))
        return false;
    retries->_items[retries->_count++] = refused;
    return true;
}

bool producer_retries_precede(const struct producer_retries *retries, const struct batch_header *header)
{
    const struct producer_retry *retry = producer_retries_find(retries, header->producer_id);
    return retry != NULL && retry->epoch == header->producer_epoch && retry->sequence < header->base_sequence;
}

void producer_retries_remove(struct producer_retries *retries, int64_t producer_id)
{
    struct producer_retry *retry = producer_retries_find(retries, producer_id);
    if (retry != NULL)
        *retry = retries->_items[--retries->_count];
}

void producer_retries_fini(struct producer_retries *retries, struct mem *mem)
{
    mem_free(mem, retries->_items, (size_t)retries->_capacity * sizeof *retries->_items);
    *retries = (struct producer_retries){0};
}

void producer_retries_expire(struct producer_retries *retries, struct mem *mem)
{
    int32_t kept_count = 0;
    for (int32_t i = 0; i < retries->_count; i++)
        if (retries->_items[i].is_recent) {
            retries->_items[i].is_recent = false;
            retries->_items[kept_count++] = retries->_items[i];
        }
    retries->_count = kept_count;
    if (kept_count == 0)
        producer_retries_fini(retries, mem);
}
