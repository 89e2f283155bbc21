/* core/meta/features.c -- finalized feature levels in the metadata image (KIP-584; Kafka's FeaturesImage). */
#include "core/meta/internal.h"

static bool features_own(struct image_builder *builder)
{
    void *items = builder->_features;
    bool good = builder_own_array(builder, &items, builder->_feature_count, &builder->_feature_capacity,
                                  sizeof *builder->_features);
    builder->_features = items;
    return good;
}

static enum err features_fold(struct image_builder *builder, const struct meta_record *any)
{
    const struct feature_level_record *record = &any->feature_level;
    if (!features_own(builder))
        return ERR_NO_MEMORY;
    int32_t at = 0;
    while (at < builder->_feature_count &&
           slice_compare(slice_from_string(builder->_features[at].name), record->name) < 0)
        at++;
    struct image_feature *feature = &builder->_features[at];
    size_t behind = (size_t)(builder->_feature_count - at) * sizeof *feature;
    bool known = at < builder->_feature_count && slice_equal_string(record->name, feature->name);
    if (known && record->feature_level == 0) {
        memmove(feature, feature + 1, behind - sizeof *feature);
        builder->_feature_count--;
        return ERR_OK;
    }
    if (!known && record->feature_level == 0)
        return ERR_OK;
    if (!known) {
        const char *name = arena_string(&builder->_arena, record->name.data, record->name.length);
        if (name == NULL)
            return ERR_NO_MEMORY;
        memmove(feature + 1, feature, behind);
        builder->_feature_count++;
        feature->name = name;
    }
    feature->level = record->feature_level;
    return ERR_OK;
}

static enum err features_copy(struct image_builder *builder, struct image *image)
{
    struct arena *arena = &image->_shared->arena;
    image->features = builder->_features;
    image->feature_count = builder->_feature_count;
    if (!builder->_shared_changed)
        return ERR_OK;
    image->features = ARENA_ARRAY(arena, struct image_feature, (size_t)image->feature_count + 1);
    for (int32_t i = 0; image->features != NULL && i < image->feature_count; i++) {
        const struct image_feature *from = &builder->_features[i];
        image->features[i] = (struct image_feature){arena_string(arena, from->name, strlen(from->name)), from->level};
    }
    return arena->failed ? ERR_NO_MEMORY : ERR_OK;
}

static bool features_write(const struct image *image, struct image_writer *writer)
{
    struct meta_record record;
    for (int32_t i = 0; i < image->feature_count; i++) {
        meta_record_init(&record, META_FEATURE_LEVEL);
        record.feature_level.name = slice_from_string(image->features[i].name);
        record.feature_level.feature_level = image->features[i].level;
        if (!writer->record(writer, &record))
            return false;
    }
    return true;
}

const struct image_entity image_entity_features = {
    .fold = features_fold, .copy = features_copy, .write = features_write};
