/* net/tools/sql/parse/syntax.h -- finds the expressions in a query's tokens, so that they can be checked before SQLite
 * runs them.
 *
 * It validates nothing: a token that starts no expression is skipped, and a table's name or an alias is a node like a
 * column's name. Unlike in SQLite, -> and ->> bind tighter than || and the unary operators, as users expect them to.
 * Pure. Memory: the arena's; check arena->failed. Source: "SQL Language Expressions" of SQLite 3.40, section 2.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_PARSE_SYNTAX_H
#define RINGMAIN_NET_TOOLS_SQL_PARSE_SYNTAX_H

#include "net/tools/sql/parse/tokens.h"

enum sql_node_kind {
    /* Binary operators, in the order of their precedence. */
    SQL_NODE_OR = 1,
    SQL_NODE_AND,
    SQL_NODE_NOT,      /* a prefix */
    SQL_NODE_EQUALITY, /* also IS, IN, LIKE and BETWEEN */
    SQL_NODE_ORDERING,
    SQL_NODE_BITS,
    SQL_NODE_SUM,
    SQL_NODE_PRODUCT,
    SQL_NODE_CONCAT,
    SQL_NODE_COLLATE,
    SQL_NODE_SIGN, /* a prefix */
    SQL_NODE_ARROW,

    SQL_NODE_NUMBER,
    SQL_NODE_STRING,
    SQL_NODE_BLOB,
    SQL_NODE_NAME,
    SQL_NODE_CALL,  /* also CAST and EXISTS */
    SQL_NODE_GROUP, /* in parentheses: one expression, a row or a list */
    SQL_NODE_SUBQUERY,
    SQL_NODE_CASE,
};

struct sql_node {
    enum sql_node_kind kind;
    int first, end; /* its tokens */
    int word;       /* the token of its operator, its function, or its name without the table */
    int select;     /* the SELECT that it belongs to, or -1 */
    int clause;     /* the keyword that starts its clause, or -1 */
    struct sql_node *parent, *child, *sibling;
    struct sql_node *next; /* all nodes, each one after its children */
};

struct sql_syntax {
    struct sql_tokens tokens;
    struct sql_node *nodes;
    struct sql_node **starting; /* by token: the outermost node that starts there, or NULL */
};

/* One result column of a SELECT. */
struct sql_result {
    const struct sql_node *node; /* NULL: it is `*` */
    int alias;                   /* its token, or -1 */
    int end;
};

struct sql_syntax sql_syntax_of(struct sql_tokens tokens, struct arena *arena);
/* Iterates over the result columns of the SELECT at that token. Start with a zeroed `result`. */
bool sql_next_result(const struct sql_syntax *syntax, int select, struct sql_result *result);
/* Whether it is of that kind and its `word` is among the choices. NULL is allowed. */
bool sql_node_is(const struct sql_syntax *syntax, const struct sql_node *node, enum sql_node_kind kind,
                 const char *choices);
const struct sql_node *sql_node_inner(const struct sql_node *node); /* without parentheses around it */
bool sql_node_mentions(const struct sql_syntax *syntax, const struct sql_node *node, const char *choices);
struct slice sql_node_text(const struct sql_syntax *syntax, const struct sql_node *node);

#endif
