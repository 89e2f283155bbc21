/* net/tools/cli/apply/document.h -- one YAML document as a tree whose nodes know their line and column.
 *
 * libyaml, which is loaded at the first call, does the parsing. A scalar keeps its text as it was written, so 007 and
 * no are neither a number nor a boolean until somebody asks for one. Aliases and merge keys (<<) are resolved. The tree
 * has no cycles, and its size is bounded even if every alias is counted as a copy.
 *
 * Thread: one. Memory: the arena's; the tree does not point into the text. Errors: the first one is reported, and it
 * quotes no value. Source: YAML 1.1.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_APPLY_DOCUMENT_H
#define RINGMAIN_NET_TOOLS_CLI_APPLY_DOCUMENT_H

#include "io/base/arena.h"
#include "io/base/bytes.h"
#include "io/base/why.h"

enum { DOCUMENT_DEPTH_MAX = 32, DOCUMENT_NODES_MAX = 1000000 };

enum document_kind { DOCUMENT_NULL, DOCUMENT_SCALAR, DOCUMENT_LIST, DOCUMENT_MAP };

/* Both count from 1. All zero: no place in the file. */
struct document_place {
    int line, column;
};

struct document_node {
    enum document_kind kind;
    int count; /* of the members */
    struct document_place place;
    const char *text;                /* of a scalar: UTF-8 */
    size_t length;                   /* of the text, which may contain NUL unless it is a key */
    struct document_member *members; /* of a list; or of a map, sorted by their keys, which are unique */
};

struct document_member {
    const struct document_node *key; /* a scalar; NULL in a list */
    const struct document_node *value;
    int _rank; /* of two members with one key, the lower rank counts; 0: it is not merged */
};

struct document_problem {
    struct document_place place;
    char why[WHY_SIZE];
};

/* A text without a document gives a null node. NULL: see the problem. */
const struct document_node *document_parse(struct slice text, struct arena *arena, struct document_problem *problem);
/* Always false. */
bool document_fail(struct document_problem *problem, struct document_place place, const char *format, ...)
    PRINTF_LIKE(3, 4);

#endif
