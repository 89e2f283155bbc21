#include "net/tools/cli/apply/document.h"

#include "io/base/array.h"
#include "io/base/hash.h"
#include "io/base/text_file.h"
#include "net/tools/cli/apply/json_as_yaml.h"
#include "io/real/shared_library.h"

#include <stdarg.h>
#include <stdlib.h>
#include <yaml.h>

enum { DOCUMENT_ANCHOR_CHAINS = 1024, DOCUMENT_BYTES_PER_NODE = 32 };

#define DOCUMENT_FUNCTIONS(F)                                                                                          \
    F(parser_initialize) F(parser_set_input_string) F(parser_parse) F(parser_delete) F(event_delete)

static struct {
#define F(name) __typeof__(yaml_##name) *name;
    DOCUMENT_FUNCTIONS(F)
#undef F
} libyaml;

struct document_anchor {
    const char *name;
    const struct document_node *node;
    size_t size; /* as in the reader */
    struct document_anchor *next;
};

struct document_reader {
    struct slice text;
    struct arena *arena;
    struct document_problem *problem;
    yaml_parser_t parser;
    yaml_event_t event; /* the current one */
    size_t size;        /* the nodes so far, with the aliases expanded; a long scalar counts as several */
    struct document_anchor *anchors[DOCUMENT_ANCHOR_CHAINS];
};

bool document_fail(struct document_problem *problem, struct document_place place, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    why_vset(problem->why, format, arguments);
    va_end(arguments);
    problem->place = place;
    return false;
}

static bool document_out_of_memory(struct document_reader *reader)
{
    return document_fail(reader->problem, (struct document_place){0}, "Out of memory.");
}

/* ---- events ------------------------------------------------------------------------------------------------------ */

static struct document_place document_place_of(yaml_mark_t mark)
{
    return (struct document_place){(int)mark.line + 1, (int)mark.column + 1};
}

static struct document_place document_place_of_byte(struct slice text, size_t pos)
{
    struct document_place place = {1, 1};
    for (size_t i = 0; i < MIN(pos, text.length); i++)
        if (text.data[i] == '\n')
            place = (struct document_place){place.line + 1, 1};
        else
            place.column += (text.data[i] & 0xc0) != 0x80;
    return place;
}

static bool document_next(struct document_reader *reader)
{
    const yaml_parser_t *parser = &reader->parser;
    libyaml.event_delete(&reader->event);
    if (libyaml.parser_parse(&reader->parser, &reader->event))
        return true;
    if (parser->problem == NULL)
        return document_out_of_memory(reader);
    if (parser->error == YAML_READER_ERROR)
        return document_fail(reader->problem, document_place_of_byte(reader->text, parser->problem_offset),
                             "This is not UTF-8 text: %s.", parser->problem);
    struct document_place place = document_place_of(parser->problem_mark);
    if (parser->context == NULL)
        return document_fail(reader->problem, place, "Invalid YAML: %s.", parser->problem);
    const char *hint = strstr(parser->context, "an alias") != NULL       ? " Write a wildcard as \"*\"."
                       : strstr(parser->problem, "cannot start") != NULL ? " Indent with spaces, and quote symbols."
                                                                         : "";
    return document_fail(reader->problem, place, "Invalid YAML: %s, %s that begins in line %d.%s", parser->problem,
                         parser->context, document_place_of(parser->context_mark).line, hint);
}

static bool document_grow(struct document_reader *reader, size_t size)
{
    reader->size += size;
    return reader->size <= DOCUMENT_NODES_MAX ||
           document_fail(reader->problem, document_place_of(reader->event.start_mark),
                         "The file is too large: with its aliases expanded, it has more than %d values.",
                         DOCUMENT_NODES_MAX);
}

static bool document_is_one_of(const char *text, const char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(text, words[i]) == 0)
            return true;
    return false;
}

/* Another tag, such as !vault or !!binary, means that the text is not the value. */
static bool document_check_tag(struct document_reader *reader, const yaml_char_t *tag)
{
    static const char *const known[] = {"!",           YAML_STR_TAG, YAML_INT_TAG, YAML_FLOAT_TAG,
                                        YAML_BOOL_TAG, YAML_SEQ_TAG, YAML_MAP_TAG};
    return tag == NULL || document_is_one_of((const char *)tag, known, COUNT_OF(known)) ||
           document_fail(reader->problem, document_place_of(reader->event.start_mark),
                         "Tags are not supported. Put a value that begins with ! in quotes.");
}

/* ---- anchors and merge keys -------------------------------------------------------------------------------------- */

static struct document_anchor **document_chain(struct document_reader *reader, const char *name)
{
    return &reader->anchors[hash_bytes(name, strlen(name), 0) % DOCUMENT_ANCHOR_CHAINS];
}

/* An anchor is known only once its node is complete, so no node can contain itself. */
static const struct document_node *document_read_alias(struct document_reader *reader)
{
    const char *name = (const char *)reader->event.data.alias.anchor;
    for (const struct document_anchor *anchor = *document_chain(reader, name); anchor != NULL; anchor = anchor->next)
        if (strcmp(anchor->name, name) == 0)
            return document_grow(reader, anchor->size) ? anchor->node : NULL;
    document_fail(reader->problem, document_place_of(reader->event.start_mark),
                  "This alias has no anchor that ends before it. Put a value that begins with * in quotes.");
    return NULL;
}

static bool document_add_anchor(struct document_reader *reader, struct document_anchor anchor)
{
    struct document_anchor **chain = document_chain(reader, anchor.name);
    anchor.next = *chain;
    *chain = arena_copy(reader->arena, &anchor, sizeof anchor);
    return *chain != NULL || document_out_of_memory(reader);
}

static bool document_add_member(struct document_reader *reader, struct document_node *node,
                                struct document_member member)
{
    ARRAY_APPEND(reader->arena, node->members, node->count, &member);
    return !reader->arena->failed || document_out_of_memory(reader);
}

/* The map's own keys come first, and then those of the earlier sources. */
static bool document_merge(struct document_reader *reader, struct document_node *map, struct document_member merge)
{
    bool is_list = merge.value->kind == DOCUMENT_LIST;
    for (int i = 0; i < (is_list ? merge.value->count : 1); i++) {
        const struct document_node *source = is_list ? merge.value->members[i].value : merge.value;
        int rank = map->count + 1;
        if (source->kind != DOCUMENT_MAP)
            return document_fail(reader->problem, merge.key->place, "<< needs a map or a list of maps.");
        for (const struct document_member *at = source->members; at != NULL && at < source->members + source->count;
             at++)
            if (!document_add_member(reader, map, (struct document_member){at->key, at->value, rank}))
                return false;
    }
    return true;
}

static int document_compare_members(const void *a, const void *b)
{
    const struct document_member *left = a, *right = b;
    int order = strcmp(left->key->text, right->key->text);
    order = order != 0 ? order : left->_rank - right->_rank;
    order = order != 0 ? order : left->key->place.line - right->key->place.line;
    return order != 0 ? order : left->key->place.column - right->key->place.column;
}

static bool document_finish_map(struct document_reader *reader, struct document_node *map)
{
    int kept = 0;
    ARRAY_SORT(map->members, map->count, document_compare_members);
    for (int i = 0; i < map->count; i++) {
        const struct document_node *key = map->members[i].key;
        if (kept == 0 || strcmp(key->text, map->members[kept - 1].key->text) != 0)
            map->members[kept++] = map->members[i];
        else if (map->members[i]._rank == 0)
            return document_fail(reader->problem, key->place, "The key '%s' is already in line %d.", key->text,
                                 map->members[kept - 1].key->place.line);
    }
    map->count = kept;
    return true;
}

/* ---- nodes ------------------------------------------------------------------------------------------------------- */

static const struct document_node *document_read_node(struct document_reader *reader, int depth);

static bool document_read_scalar(struct document_reader *reader, struct document_node *node)
{
    static const char *const nulls[] = {"", "~", "null", "Null", "NULL"};
    const yaml_event_t *event = &reader->event;
    size_t length = event->data.scalar.length;
    if (!document_check_tag(reader, event->data.scalar.tag) || !document_grow(reader, length / DOCUMENT_BYTES_PER_NODE))
        return false;
    node->text = arena_string(reader->arena, event->data.scalar.value, length);
    if (node->text == NULL)
        return document_out_of_memory(reader);
    bool is_plain = event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && event->data.scalar.tag == NULL;
    node->kind = is_plain && document_is_one_of(node->text, nulls, COUNT_OF(nulls)) ? DOCUMENT_NULL : DOCUMENT_SCALAR;
    node->length = length;
    return true;
}

static bool document_read_list(struct document_reader *reader, struct document_node *list, int depth)
{
    list->kind = DOCUMENT_LIST;
    if (!document_check_tag(reader, reader->event.data.sequence_start.tag))
        return false;
    while (document_next(reader)) {
        if (reader->event.type == YAML_SEQUENCE_END_EVENT)
            return true;
        struct document_member member = {.value = document_read_node(reader, depth + 1)};
        if (member.value == NULL || !document_add_member(reader, list, member))
            return false;
    }
    return false;
}

static bool document_read_map(struct document_reader *reader, struct document_node *map, int depth)
{
    map->kind = DOCUMENT_MAP;
    if (!document_check_tag(reader, reader->event.data.mapping_start.tag))
        return false;
    while (document_next(reader)) {
        if (reader->event.type == YAML_MAPPING_END_EVENT)
            return document_finish_map(reader, map);
        struct document_member member = {.key = document_read_node(reader, depth + 1)};
        if (member.key == NULL)
            return false;
        if (member.key->kind != DOCUMENT_SCALAR || strlen(member.key->text) != member.key->length)
            return document_fail(reader->problem, member.key->place, "A key must be text.%s",
                                 member.key->kind == DOCUMENT_MAP ? " Is this a template that was not rendered?" : "");
        member.value = document_next(reader) ? document_read_node(reader, depth + 1) : NULL;
        if (member.value == NULL || !(strcmp(member.key->text, "<<") == 0 ? document_merge(reader, map, member)
                                                                          : document_add_member(reader, map, member)))
            return false;
    }
    return false;
}

/* From the node's first event to its last one. */
static const struct document_node *document_read_node(struct document_reader *reader, int depth)
{
    const yaml_event_t *event = &reader->event;
    if (event->type == YAML_ALIAS_EVENT)
        return document_read_alias(reader);
    const yaml_char_t *label = event->type == YAML_SCALAR_EVENT           ? event->data.scalar.anchor
                               : event->type == YAML_SEQUENCE_START_EVENT ? event->data.sequence_start.anchor
                                                                          : event->data.mapping_start.anchor;
    const char *anchor = label == NULL ? NULL : arena_printf(reader->arena, "%s", label);
    struct document_node *node = ARENA_NEW(reader->arena, struct document_node);
    size_t size_before = reader->size;
    if (node == NULL || reader->arena->failed) {
        document_out_of_memory(reader);
        return NULL;
    }
    node->place = document_place_of(event->start_mark);
    bool ok = depth <= DOCUMENT_DEPTH_MAX ||
              document_fail(reader->problem, node->place, "Values are nested more than %d deep.", DOCUMENT_DEPTH_MAX);
    ok = ok && document_grow(reader, 1) &&
         (event->type == YAML_SCALAR_EVENT           ? document_read_scalar(reader, node)
          : event->type == YAML_SEQUENCE_START_EVENT ? document_read_list(reader, node, depth)
                                                     : document_read_map(reader, node, depth));
    if (ok && anchor != NULL)
        ok = document_add_anchor(reader, (struct document_anchor){anchor, node, reader->size - size_before, NULL});
    return ok ? node : NULL;
}

/* Templates leave empty documents behind, so those do not count. */
static const struct document_node *document_read_stream(struct document_reader *reader)
{
    static const struct document_node nothing = {.kind = DOCUMENT_NULL};
    const struct document_node *root = &nothing;
    while (document_next(reader)) {
        if (reader->event.type == YAML_STREAM_END_EVENT)
            return root;
        if (reader->event.type != YAML_DOCUMENT_START_EVENT)
            continue;
        const struct document_node *node = document_next(reader) ? document_read_node(reader, 0) : NULL;
        if (node == NULL)
            return NULL;
        if (node->kind != DOCUMENT_NULL && root->kind != DOCUMENT_NULL) {
            document_fail(reader->problem, node->place, "A second document begins here. Join the two into one.");
            return NULL;
        }
        root = node->kind == DOCUMENT_NULL ? root : node;
    }
    return NULL;
}

const struct document_node *document_parse(struct slice text, struct arena *arena, struct document_problem *problem)
{
    static const struct shared_symbol symbols[] = {
#define F(name) {"yaml_" #name, (void *)&libyaml.name},
        DOCUMENT_FUNCTIONS(F)
#undef F
    };
    const struct document_place nowhere = {0};
    struct document_reader reader = {
        .text = json_as_yaml(text_file_skip_mark(text), arena), .arena = arena, .problem = problem};
    bool ok = text_file_problem(text) == NULL ||
              document_fail(problem, nowhere, "Cannot read the file: %s.", text_file_problem(text));
    ok = ok && (shared_library_load("libyaml-0.so.2", symbols, COUNT_OF(symbols), problem->why) ||
                document_fail(problem, nowhere, "Reading YAML needs libyaml (Debian: libyaml-0-2, RHEL: libyaml): %s",
                              problem->why));
    if (!ok || !((!arena->failed && libyaml.parser_initialize(&reader.parser)) || document_out_of_memory(&reader)))
        return NULL;
    libyaml.parser_set_input_string(&reader.parser, reader.text.data, reader.text.length);
    const struct document_node *root = document_read_stream(&reader);
    libyaml.event_delete(&reader.event);
    libyaml.parser_delete(&reader.parser);
    return root;
}
