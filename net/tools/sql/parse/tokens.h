/* net/tools/sql/parse/tokens.h -- splits SQL into tokens the way SQLite does, without white space and comments.
 *
 * Pure. Memory: a token points into the text. Source: SQLite's "Tokenizer Requirements".
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_PARSE_TOKENS_H
#define RINGMAIN_NET_TOOLS_SQL_PARSE_TOKENS_H

#include "io/base/arena.h"
#include "io/base/bytes.h"

enum sql_token_kind {
    SQL_TOKEN_END,
    SQL_TOKEN_WORD,
    SQL_TOKEN_QUOTED, /* an identifier in "", `` or [] */
    SQL_TOKEN_STRING,
    SQL_TOKEN_NUMBER,
    SQL_TOKEN_SYMBOL,
    SQL_TOKEN_UNTERMINATED, /* a quote or a comment that the text does not close */
};

struct sql_token {
    enum sql_token_kind kind;
    struct slice text;
};

struct sql_tokens {
    struct sql_token *items;
    int count;
};

struct sql_token sql_token_next(struct slice *rest);
/* The length of the first statement with its semicolon. 0: the text has no semicolon outside quotes and comments. */
size_t sql_statement_length(struct slice text);
/* All tokens up to the first semicolon. Without memory, arena->failed is set. */
struct sql_tokens sql_tokens_of(struct slice text, struct arena *arena);

/* A position outside the tokens has a token of kind SQL_TOKEN_END. */
struct sql_token sql_token_at(const struct sql_tokens *tokens, int at);
/* Whether it is a word or symbol among `choices`, which are separated by spaces. Case is ignored. */
bool sql_token_is(const struct sql_tokens *tokens, int at, const char *choices);
/* The same, but the word may also be quoted. */
bool sql_token_names(const struct sql_tokens *tokens, int at, const char *choices);
bool sql_token_is_name(const struct sql_tokens *tokens, int at);
int sql_token_find(const struct sql_tokens *tokens, const char *choices); /* -1: there is none */
/* A word, identifier or string without its quotes. "" without memory. */
const char *sql_token_content(struct sql_token token, struct arena *arena);

#endif
