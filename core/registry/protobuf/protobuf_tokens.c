#include "core/registry/protobuf/protobuf_tokens.h"

#include "io/base/prefix.h"

#include <ctype.h>

struct proto_parser proto_start(struct protobuf_file *file, struct slice text)
{
    struct proto_parser parser = {.file = file, .start = text.data, .at = text.data, .end = text.data + text.length};
    if (slice_starts_with(text, SLICE_LITERAL("\xef\xbb\xbf"))) /* a byte order mark */
        parser.at += 3;
    proto_advance(&parser);
    return parser;
}

static void proto_skip_blanks(struct proto_parser *parser)
{
    while (parser->at < parser->end) {
        bool is_slash = parser->end - parser->at >= 2 && parser->at[0] == '/';
        if (is_slash && (parser->at[1] == '/' || parser->at[1] == '*')) {
            const char *mark = parser->at[1] == '/' ? "\n" : "*/";
            const uint8_t *found = memmem(parser->at + 2, (size_t)(parser->end - parser->at - 2), mark, strlen(mark));
            if (found == NULL && mark[0] == '*' && parser->file->is_strict)
                schema_fail(parser->file->names, "its text ends inside a comment", SLICE_NULL);
            parser->at = found == NULL ? parser->end : found + strlen(mark);
        } else if (isspace(*parser->at) || (*parser->at >= 0x80 && !parser->file->is_strict)) {
            parser->at++;
        } else {
            return;
        }
    }
}

static const uint8_t *proto_token_end(const uint8_t *start, const uint8_t *end)
{
    const uint8_t *at = start + 1;
    if (*start == '"' || *start == '\'') {
        while (at < end && *at != *start)
            at += *at == '\\' && at + 1 < end ? 2 : 1;
        return at < end ? at + 1 : end;
    }
    bool is_number = isdigit(*start) || (*start == '.' && at < end && isdigit(*at));
    for (; at < end && (is_number || isalpha(*start) || *start == '_'); at++) {
        bool is_exponent_sign = (*at == '-' || *at == '+') && tolower(at[-1]) == 'e';
        if (!isalnum(*at) && *at != '_' && !(is_number && (*at == '.' || is_exponent_sign)))
            break;
    }
    return at;
}

struct slice proto_advance(struct proto_parser *parser)
{
    struct slice previous = parser->token;
    proto_skip_blanks(parser);
    const uint8_t *start = schema_step(parser->file->names, 1) ? parser->at : parser->end;
    parser->at = start < parser->end ? proto_token_end(start, parser->end) : start;
    parser->token = slice_of(start, (size_t)(parser->at - start));
    return previous;
}

bool proto_is(const struct proto_parser *parser, const char *text)
{
    return slice_equal_string(parser->token, text);
}

bool proto_is_string(const struct proto_parser *parser)
{
    return parser->token.length >= 2 && (parser->token.data[0] == '"' || parser->token.data[0] == '\'');
}

bool proto_accept(struct proto_parser *parser, const char *text)
{
    bool matches = proto_is(parser, text);
    if (matches)
        proto_advance(parser);
    return matches;
}

void proto_expect(struct proto_parser *parser, const char *text)
{
    if (!proto_accept(parser, text))
        proto_unexpected(parser);
}

void proto_unexpected(struct proto_parser *parser)
{
    struct schema_names *names = parser->file->names;
    const char *why = NULL;
    if (parser->token.length == 0)
        schema_fail(names, "its text ends too early", SLICE_NULL);
    if (names->why == NULL && parser->file->is_strict) {
        int line = 1;
        for (const uint8_t *at = parser->start; at < parser->token.data; at++)
            line += *at == '\n';
        why = arena_printf(names->arena, "its text has a syntax error in line %d at", line);
    }
    schema_fail(names, why != NULL ? why : "its text has a syntax error at", parser->token);
    proto_advance(parser);
}

bool proto_continues(struct proto_parser *parser, const char *closing)
{
    if (parser->token.length == 0)
        proto_unexpected(parser);
    return parser->file->names->why == NULL && !proto_accept(parser, closing);
}

bool protobuf_is_identifier(struct slice name)
{
    for (size_t i = 0; i < name.length; i++)
        if (!isalnum(name.data[i]) && name.data[i] != '_')
            return false;
    return name.length > 0 && !isdigit(name.data[0]);
}

/* Other registries accept names that start with a digit. */
struct slice proto_identifier(struct proto_parser *parser)
{
    bool is_tolerated = !parser->file->is_strict && parser->token.length > 0 && isdigit(parser->token.data[0]);
    if (!protobuf_is_identifier(parser->token) && !is_tolerated)
        proto_unexpected(parser);
    return proto_advance(parser);
}

/* Other registries accept a hyphen in a package. */
struct slice proto_dotted_name(struct proto_parser *parser)
{
    struct protobuf_output out = {.names = parser->file->names};
    if (!proto_is(parser, "."))
        protobuf_put(&out, proto_identifier(parser));
    while (parser->token.length > 0 &&
           (parser->token.data[0] == '.' || (!parser->file->is_strict && proto_is(parser, "-")))) {
        bool is_separator = parser->token.length == 1; /* otherwise a digit follows, and the name is not valid */
        protobuf_put(&out, proto_advance(parser));
        if (is_separator)
            protobuf_put(&out, proto_identifier(parser));
    }
    return protobuf_written(&out);
}

struct slice proto_signed_token(struct proto_parser *parser)
{
    struct protobuf_output out = {.names = parser->file->names};
    if (!proto_is(parser, "-"))
        return proto_advance(parser);
    protobuf_put(&out, proto_advance(parser));
    protobuf_put(&out, proto_advance(parser));
    return protobuf_written(&out);
}

struct slice proto_string(struct proto_parser *parser)
{
    struct protobuf_output out = {.names = parser->file->names};
    if (!proto_is_string(parser))
        proto_unexpected(parser);
    for (; proto_is_string(parser); proto_advance(parser)) {
        struct slice content = slice_of(parser->token.data + 1, parser->token.length - 2);
        bool is_valid = protobuf_put_unescaped(&out, content) && memchr(content.data, '\n', content.length) == NULL;
        if (!is_valid && parser->file->is_strict)
            proto_unexpected(parser);
    }
    return protobuf_written(&out);
}
