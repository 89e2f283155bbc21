#include "core/meta/internal.h"

/* In the order in which an image is put together and written: topics need the configuration. */
static const struct image_entity *const entities[] = {
#define E(name) &image_entity_##name,
    IMAGE_ENTITY_TABLE(E)
#undef E
};

/* Records that change no image. The reader of the log holds back what lies between the bounds of a transaction. */
static const struct image_entity image_entity_none = {0};

static const struct image_entity *entity_of(enum meta_record_type type)
{
    switch (type) {
#define R(key, name, prefix, member, entity, ...)                                                                      \
    case key:                                                                                                          \
        return &image_entity_##entity;
        META_RECORD_TABLE(R)
#undef R
    }
    return NULL;
}

void image_builder_init(struct image_builder *builder, struct mem *mem, const struct image *base)
{
    *builder = (struct image_builder){
        .mem = mem,
        .base = base,
        .settings = base->layers.node,
        .offset = base->offset + 1,
        ._brokers = base->brokers,
        ._controllers = base->controllers,
        ._controller_count = base->controller_count,
        ._features = base->features,
        ._resources = base->resources,
        ._broker_count = base->broker_count,
        ._feature_count = base->feature_count,
        ._resource_count = base->resource_count,
        ._metadata_version = base->metadata_version,
        ._next_producer_id = base->next_producer_id,
    };
    arena_init(&builder->_arena, mem, (size_t)IMAGE_BUILDER_LIMIT_MIB << 20);
    map_init(&builder->_by_id, mem);
    map_init(&builder->_by_name, mem);
    for (int i = 0; i < IMAGE_TABLE_COUNT; i++)
        map_init(&builder->_table_changes[i], mem);
}

void image_builder_fini(struct image_builder *builder)
{
    map_fini(&builder->_by_id);
    map_fini(&builder->_by_name);
    for (int i = 0; i < IMAGE_TABLE_COUNT; i++)
        map_fini(&builder->_table_changes[i]);
    arena_fini(&builder->_arena);
}

size_t image_builder_bytes(const struct image_builder *builder)
{
    return builder->_arena.total;
}

bool builder_own_array(struct image_builder *builder, void **items, int32_t count, int32_t *capacity,
                       size_t size)
{
    builder->_shared_changed = true;
    if (count < *capacity)
        return true;
    void *grown = arena_alloc_array(&builder->_arena, (size_t)count * 2 + 4, size);
    if (grown == NULL)
        return false;
    if (count > 0)
        memcpy(grown, *items, (size_t)count * size);
    *items = grown;
    *capacity = count * 2 + 4;
    return true;
}

enum err image_builder_apply(struct image_builder *builder, const struct meta_record *record)
{
    const struct image_entity *entity = entity_of(record->type);
    if (entity == NULL)
        return ERR_UNSUPPORTED;
    /* Earlier releases wrote fields above the cluster's level. Left out of the image, they vanish with the next
     * snapshot, and Apache Kafka can start again. */
    struct meta_record fitted = *record;
    meta_record_fit(&fitted, builder->_metadata_version);
    enum err err = entity->fold == NULL ? ERR_OK : entity->fold(builder, &fitted);
    builder->offset++;
    return err;
}

enum err image_builder_propose(struct image_builder *builder, struct meta_record *record)
{
    if (!meta_record_fit(record, builder->_metadata_version))
        return ERR_INVALID;
    enum err err = record->type == META_CONFIG ? configs_check_usable(builder, &record->config) : ERR_OK;
    return err == ERR_OK ? image_builder_apply(builder, record) : err;
}

static enum err builder_share(const struct image_builder *builder, struct image *image)
{
    image->_shared = builder->_shared_changed ? MEM_NEW(builder->mem, struct image_shared) : builder->base->_shared;
    if (image->_shared == NULL)
        return ERR_NO_MEMORY;
    if (builder->_shared_changed)
        arena_init(&image->_shared->arena, builder->mem, (size_t)IMAGE_BUILDER_LIMIT_MIB << 20);
    image->_shared->references++;
    return ERR_OK;
}

enum err image_builder_finish(struct image_builder *builder, int64_t offset, int32_t epoch, struct image **result)
{
    *result = NULL;
    struct image *image = MEM_NEW(builder->mem, struct image);
    if (image == NULL)
        return ERR_NO_MEMORY;
    image->_references = 1;
    image->offset = offset;
    image->epoch = epoch;
    image->cluster_id = builder->base->cluster_id;
    image->node_id = builder->base->node_id;
    map_init(&image->_by_name, builder->mem);
    map_init(&image->_by_id, builder->mem);
    enum err err = builder_share(builder, image);
    for (size_t i = 0; i < COUNT_OF(entities) && err == ERR_OK; i++)
        err = entities[i]->copy(builder, image);
    if (err != ERR_OK) {
        image_release(builder->mem, image);
        return err;
    }
    *result = image;
    return ERR_OK;
}

enum err image_first(struct mem *mem, const struct image_node *node, struct image **result)
{
    const struct image nothing = {
        .cluster_id = node->cluster_id, .node_id = node->node_id, .layers.node = node->settings};
    struct image_builder builder;
    image_builder_init(&builder, mem, &nothing);
    builder._shared_changed = true;
    enum err err = image_builder_finish(&builder, -1, 0, result);
    image_builder_fini(&builder);
    return err;
}

bool image_write_record(const struct image *image, struct image_writer *writer, struct meta_record *record)
{
    meta_record_fit(record, image->metadata_version);
    return writer->record(writer, record);
}

bool image_write(const struct image *image, struct image_writer *writer)
{
    for (size_t i = 0; i < COUNT_OF(entities); i++)
        if (!entities[i]->write(image, writer))
            return false;
    return true;
}
