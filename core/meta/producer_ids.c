/* core/meta/producer_ids.c -- the next unallocated producer id in the metadata image (Kafka's ProducerIdsImage). */
#include "core/meta/internal.h"

static enum err producer_ids_fold(struct image_builder *builder, const struct meta_record *record)
{
    if (record->producer_ids.next_producer_id < builder->_next_producer_id)
        return ERR_CORRUPT; /* an id would be allocated twice */
    builder->_next_producer_id = record->producer_ids.next_producer_id;
    return ERR_OK;
}

static enum err producer_ids_copy(struct image_builder *builder, struct image *image)
{
    image->next_producer_id = builder->_next_producer_id;
    return ERR_OK;
}

static bool producer_ids_write(const struct image *image, struct image_writer *writer)
{
    struct meta_record record;
    if (image->next_producer_id == 0)
        return true;
    meta_record_init(&record, META_PRODUCER_IDS);
    record.producer_ids.broker_id = image->node_id;
    record.producer_ids.next_producer_id = image->next_producer_id;
    return writer->record(writer, &record);
}

const struct image_entity image_entity_producer_ids = {
    .fold = producer_ids_fold, .copy = producer_ids_copy, .write = producer_ids_write};
