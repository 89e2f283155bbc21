/* Collects a schema's direct and indirect references, each after those that it uses. */
#include "core/registry/store/record.h"
#include "io/base/array.h"

struct source_walk {
    const struct registry_store *store;
    struct arena *arena;
    struct schema_import *imports;
    const struct registry_version *versions[REGISTRY_IMPORTS_MAX]; /* of the imports */
    int count;
    size_t bytes;
};

struct registry_version *registry_reference_find(const struct registry_store *store,
                                                 const struct registry_reference *reference)
{
    return registry_subject_find(registry_store_find_subject(store, reference->subject), reference->version);
}

static struct slice source_copy(struct arena *arena, struct slice text)
{
    const char *copy = arena_string(arena, text.data, text.length);
    return copy == NULL ? SLICE_LITERAL("") : slice_of(copy, text.length);
}

static struct slice source_text(struct arena *arena, const struct registry_schema *schema)
{
    struct slice text = registry_string(schema->text, arena);
    return schema->text.has_escapes ? text : source_copy(arena, text);
}

static bool source_has(const struct source_walk *walk, const struct registry_version *version, struct slice name)
{
    for (int i = 0; i < walk->count; i++)
        if (walk->versions[i] == version && slice_equal(walk->imports[i].name, name))
            return true;
    return false;
}

static const char *source_visit(struct source_walk *walk, const struct registry_schema *schema, int depth)
{
    enum { REFERENCE_WEIGHT = 8 }; /* a byte of references takes much longer than a byte of text */
    walk->bytes += schema->text.text.length + REFERENCE_WEIGHT * schema->references.text.length;
    if (depth > SCHEMA_DEPTH_MAX)
        return "its references are cyclic, or nested more than 100 deep";
    if (walk->bytes > REGISTRY_SOURCE_BYTES_MAX)
        return "it exceeds 16 MiB together with its references";
    struct json_items items = json_items_of(schema->references);
    struct registry_reference reference;
    for (struct json_span each;
         json_next_element(&items, &each) && registry_reference_read(schema, each, walk->arena, &reference);) {
        const struct registry_version *version = registry_reference_find(walk->store, &reference);
        if (version == NULL)
            return "a version that it references does not exist";
        if (version->schema.type != schema->type)
            return "it references a schema of another type";
        if (source_has(walk, version, reference.name))
            continue;
        const char *problem = source_visit(walk, &version->schema, depth + 1);
        if (problem != NULL || walk->arena->failed)
            return problem;
        if (walk->count == REGISTRY_IMPORTS_MAX)
            return "it has more than 1000 direct and indirect references";
        struct schema_import import = {source_copy(walk->arena, reference.name),
                                       source_text(walk->arena, &version->schema),
                                       source_copy(walk->arena, version->subject->name)};
        walk->versions[walk->count] = version;
        ARRAY_APPEND(walk->arena, walk->imports, walk->count, &import);
    }
    return NULL;
}

const char *registry_store_source(const struct registry_store *store, const struct registry_schema *schema,
                                  struct arena *arena, struct schema_source *source)
{
    struct source_walk walk = {.store = store, .arena = arena};
    const char *problem = source_visit(&walk, schema, 0);
    *source = (struct schema_source){
        .text = source_text(arena, schema), .imports = walk.imports, .import_count = (size_t)walk.count};
    return arena->failed ? "it needs too much memory" : problem;
}
