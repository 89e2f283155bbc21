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
/* Copies the whole characters that fit into `capacity` bytes with the NUL. Control and invalid ones become '?'. */
const char *text_printable(struct slice text, char *out, size_t capacity);
/* The same for use between double quotes in a log line: double quotes become single ones. */
const char *text_quotable(struct slice text, char *out, size_t capacity);
/* Estimates the columns of a terminal: none for combining accents, two for East Asian scripts and most emoji. */
size_t text_width(struct slice text);

#endif
