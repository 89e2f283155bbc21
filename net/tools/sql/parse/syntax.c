#include "net/tools/sql/parse/syntax.h"

/* Each parenthesis takes two levels here. SQLite's own parser refuses a query long before this depth. */
enum { SQL_SYNTAX_DEPTH_MAX = 400 };
/* SQLite refuses an expression with more operators in a row. */
enum { SQL_SYNTAX_CHAIN_MAX = 1000 };

#define SQL_CLAUSE_WORDS "SELECT FROM ON WHERE GROUP HAVING ORDER LIMIT VALUES"
#define SQL_RESERVED_WORDS                                                                                             \
    SQL_CLAUSE_WORDS " ALL AND AS BETWEEN BY COLLATE DISTINCT ELSE ESCAPE EXCEPT IN INTERSECT IS ISNULL JOIN NOTNULL " \
                     "OR THEN UNION USING WHEN"

struct sql_syntax_parser {
    struct sql_syntax syntax;
    struct arena *arena;
    struct sql_node **last;
    int at, depth, select, clause;
};

static struct sql_node *sql_syntax_expression(struct sql_syntax_parser *parser, enum sql_node_kind least);

static bool sql_syntax_take(struct sql_syntax_parser *parser, const char *choices)
{
    bool is_there = sql_token_is(&parser->syntax.tokens, parser->at, choices);
    parser->at += is_there;
    return is_there;
}

/* The node ends at the parser's position. */
static struct sql_node *sql_syntax_add(struct sql_syntax_parser *parser, struct sql_node node)
{
    struct sql_node *added = arena_copy(parser->arena, &node, sizeof node);
    if (added == NULL)
        return NULL;
    added->end = parser->at;
    added->select = parser->select;
    added->clause = parser->clause;
    for (struct sql_node *child = node.child; child != NULL; child = child->sibling)
        child->parent = added;
    parser->syntax.starting[node.first] = *parser->last = added;
    parser->last = &added->next;
    return added;
}

/* The expressions up to and including the closing token, as siblings. */
static struct sql_node *sql_syntax_list(struct sql_syntax_parser *parser, const char *closing)
{
    const struct sql_tokens *tokens = &parser->syntax.tokens;
    struct sql_node *first = NULL, **last = &first;
    int select = parser->select, clause = parser->clause;
    while (parser->at < tokens->count && !sql_syntax_take(parser, closing)) {
        int at = parser->at;
        parser->select = sql_token_is(tokens, at, "SELECT") ? at : parser->select;
        parser->clause = sql_token_is(tokens, at, SQL_CLAUSE_WORDS) ? at : parser->clause;
        *last = sql_syntax_expression(parser, SQL_NODE_OR);
        last = *last == NULL ? last : &(*last)->sibling;
        parser->at += parser->at == at;
    }
    parser->select = select;
    parser->clause = clause;
    return first;
}

static void sql_syntax_name(struct sql_syntax_parser *parser, struct sql_node *node)
{
    const struct sql_tokens *tokens = &parser->syntax.tokens;
    node->kind = SQL_NODE_NAME;
    for (parser->at++; sql_token_is(tokens, parser->at, ".") && sql_token_is_name(tokens, parser->at + 1);) {
        node->word = parser->at + 1;
        parser->at += 2;
    }
    if (!sql_syntax_take(parser, "("))
        return;
    node->kind = SQL_NODE_CALL;
    node->child = sql_syntax_list(parser, ")");
    while (sql_token_is(tokens, parser->at, "FILTER OVER") && sql_token_is(tokens, parser->at + 1, "(")) {
        parser->at += 2;
        sql_syntax_list(parser, ")");
    }
    if (sql_token_is(tokens, parser->at, "OVER") && sql_token_is_name(tokens, parser->at + 1))
        parser->at += 2;
}

static struct sql_node *sql_syntax_operand(struct sql_syntax_parser *parser)
{
    const struct sql_tokens *tokens = &parser->syntax.tokens;
    struct sql_token token = sql_token_at(tokens, parser->at), next = sql_token_at(tokens, parser->at + 1);
    struct sql_node node = {.first = parser->at, .word = parser->at};
    if (token.kind == SQL_TOKEN_NUMBER || token.kind == SQL_TOKEN_STRING) {
        node.kind = token.kind == SQL_TOKEN_NUMBER ? SQL_NODE_NUMBER : SQL_NODE_STRING;
        parser->at++;
    } else if (sql_token_is(tokens, parser->at, "x") && next.kind == SQL_TOKEN_STRING &&
               next.text.data == token.text.data + 1) {
        node.kind = SQL_NODE_BLOB;
        parser->at += 2;
    } else if (sql_syntax_take(parser, "NOT - + ~")) {
        node.kind = token.kind == SQL_TOKEN_WORD ? SQL_NODE_NOT : SQL_NODE_SIGN;
        node.child = sql_syntax_expression(parser, node.kind);
        if (node.child == NULL)
            return NULL;
    } else if (sql_syntax_take(parser, "(")) {
        node.kind = sql_token_is(tokens, parser->at, "SELECT WITH VALUES") ? SQL_NODE_SUBQUERY : SQL_NODE_GROUP;
        node.child = sql_syntax_list(parser, ")");
    } else if (sql_syntax_take(parser, "CASE")) {
        node.kind = SQL_NODE_CASE;
        node.child = sql_syntax_list(parser, "END");
    } else if (sql_token_is_name(tokens, parser->at) && !sql_token_is(tokens, parser->at, SQL_RESERVED_WORDS)) {
        sql_syntax_name(parser, &node);
    } else {
        return NULL;
    }
    return sql_syntax_add(parser, node);
}

/* 0: the token is not an operator that follows an operand. */
static enum sql_node_kind sql_syntax_operator(const struct sql_tokens *tokens, int at)
{
    static const char *const operators[] = {[SQL_NODE_OR] = "OR",
                                            [SQL_NODE_AND] = "AND",
                                            [SQL_NODE_EQUALITY] =
                                                "= == != <> IS IN LIKE GLOB REGEXP MATCH BETWEEN ISNULL NOTNULL NOT",
                                            [SQL_NODE_ORDERING] = "< <= > >=",
                                            [SQL_NODE_BITS] = "& | << >>",
                                            [SQL_NODE_SUM] = "+ -",
                                            [SQL_NODE_PRODUCT] = "* / %",
                                            [SQL_NODE_CONCAT] = "||",
                                            [SQL_NODE_COLLATE] = "COLLATE",
                                            [SQL_NODE_ARROW] = "-> ->>"};
    for (size_t kind = 0; kind < COUNT_OF(operators); kind++)
        if (operators[kind] != NULL && sql_token_is(tokens, at, operators[kind]))
            return (enum sql_node_kind)kind;
    return 0;
}

static struct sql_node *sql_syntax_operation(struct sql_syntax_parser *parser, struct sql_node *left,
                                             enum sql_node_kind kind)
{
    const struct sql_tokens *tokens = &parser->syntax.tokens;
    sql_syntax_take(parser, "NOT");
    int word = parser->at;
    parser->at += parser->at < tokens->count;
    if (sql_token_is(tokens, word, "IS")) {
        sql_syntax_take(parser, "NOT");
        if (sql_syntax_take(parser, "DISTINCT"))
            sql_syntax_take(parser, "FROM");
    }
    if (!sql_token_is(tokens, word, "ISNULL NOTNULL NULL"))
        left->sibling = sql_syntax_expression(parser, kind + 1);
    if (left->sibling != NULL && sql_token_is(tokens, word, "BETWEEN") && sql_syntax_take(parser, "AND"))
        left->sibling->sibling = sql_syntax_expression(parser, kind + 1);
    else if (kind == SQL_NODE_EQUALITY && sql_syntax_take(parser, "ESCAPE"))
        sql_syntax_expression(parser, kind + 1);
    return sql_syntax_add(parser, (struct sql_node){.kind = kind, .first = left->first, .word = word, .child = left});
}

static struct sql_node *sql_syntax_expression(struct sql_syntax_parser *parser, enum sql_node_kind least)
{
    if (parser->depth == SQL_SYNTAX_DEPTH_MAX)
        return NULL;
    parser->depth++;
    struct sql_node *node = sql_syntax_operand(parser);
    for (int count = 0; node != NULL && count < SQL_SYNTAX_CHAIN_MAX; count++) {
        enum sql_node_kind kind = sql_syntax_operator(&parser->syntax.tokens, parser->at);
        if (kind < least)
            break;
        node = sql_syntax_operation(parser, node, kind);
    }
    parser->depth--;
    return node;
}

struct sql_syntax sql_syntax_of(struct sql_tokens tokens, struct arena *arena)
{
    struct sql_syntax_parser parser = {.syntax.tokens = tokens, .arena = arena, .select = -1, .clause = -1};
    parser.last = &parser.syntax.nodes;
    parser.syntax.starting = ARENA_ARRAY(arena, struct sql_node *, (size_t)tokens.count + 1);
    if (parser.syntax.starting != NULL)
        sql_syntax_list(&parser, "");
    return parser.syntax;
}

bool sql_next_result(const struct sql_syntax *syntax, int select, struct sql_result *result)
{
    const struct sql_tokens *tokens = &syntax->tokens;
    if (result->end > 0 && !sql_token_is(tokens, result->end, ","))
        return false;
    int at = result->end > 0 ? result->end + 1 : select + 1 + sql_token_is(tokens, select + 1, "DISTINCT ALL");
    int star = sql_token_is(tokens, at + 1, ".") ? at + 2 : at;
    if (sql_token_is(tokens, star, "*")) {
        *result = (struct sql_result){.alias = -1, .end = star + 1};
        return true;
    }
    const struct sql_node *node = syntax->starting[at];
    if (node == NULL)
        return false;
    at = node->end + sql_token_is(tokens, node->end, "AS");
    bool has_alias = sql_token_at(tokens, at).kind == SQL_TOKEN_STRING ||
                     (sql_token_is_name(tokens, at) && !sql_token_is(tokens, at, SQL_RESERVED_WORDS));
    *result = (struct sql_result){node, has_alias ? at : -1, at + has_alias};
    return true;
}

bool sql_node_is(const struct sql_syntax *syntax, const struct sql_node *node, enum sql_node_kind kind,
                 const char *choices)
{
    return node != NULL && node->kind == kind &&
           (sql_token_is(&syntax->tokens, node->word, choices) ||
            sql_token_names(&syntax->tokens, node->word, choices));
}

const struct sql_node *sql_node_inner(const struct sql_node *node)
{
    while (node->kind == SQL_NODE_GROUP && node->child != NULL && node->child->sibling == NULL)
        node = node->child;
    return node;
}

bool sql_node_mentions(const struct sql_syntax *syntax, const struct sql_node *node, const char *choices)
{
    for (int at = node->first; at < node->end; at++)
        if (sql_token_is(&syntax->tokens, at, choices) || sql_token_names(&syntax->tokens, at, choices))
            return true;
    return false;
}

struct slice sql_node_text(const struct sql_syntax *syntax, const struct sql_node *node)
{
    struct slice first = syntax->tokens.items[node->first].text, last = syntax->tokens.items[node->end - 1].text;
    return slice_of(first.data, (size_t)(last.data + last.length - first.data));
}
