/* core/wire/text.h -- strings of a message as text. Bytes that are not UTF-8 become U+FFFD as Java's decoder has it, so
 * that a name is the same for everybody who reads it later. Pure; any core. */
#ifndef RINGMAIN_CORE_WIRE_TEXT_H
#define RINGMAIN_CORE_WIRE_TEXT_H

#include "io/base/arena.h"
#include "io/base/bytes.h"

bool text_is_ascii(struct slice text);
bool text_is_utf8(struct slice text);
/* The same slice where it is text; else a copy in the arena, null when that is full. */
struct slice text_repair(struct slice text, struct arena *arena);
/* Prepares untrusted text for double quotes in a log line: as many whole characters as fit into `capacity`
 * bytes with the NUL. Quotes become single ones, what cannot be printed '?'. */
const char *text_quotable(struct slice text, char *out, size_t capacity);

#endif
