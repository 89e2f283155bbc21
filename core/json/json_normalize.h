/* core/json/json_normalize.h -- gives a JSON value the bytes that Jackson writes after parsing it, so that all
 * spellings of a record's key are one key, and the same one as behind Confluent's REST Proxy or Strimzi's bridge.
 *
 * There is no white space. Strings have escapes only for quotes, backslashes, C0 controls and UTF-16 surrogates.
 * Integers keep their digits, and other numbers are written as by Java's Double.toString. Members keep their order; a
 * repeated name has its first place and its last value.
 *
 * Core: pure, any. Memory: the arena's. Source: Jackson 2.21, ObjectMapper.readTree and writeValueAsBytes.
 */
#ifndef RINGMAIN_CORE_JSON_JSON_NORMALIZE_H
#define RINGMAIN_CORE_JSON_JSON_NORMALIZE_H

#include "core/json/json_scan.h"
#include "io/base/arena.h"

enum { JSON_NORMALIZE_DEPTH_MAX = 32 }; /* each level scans its content again */

/* *text points into the value or the arena. ERR_LIMIT: it is nested too deeply. ERR_NO_MEMORY. */
enum err json_normalize(struct json_span value, struct arena *arena, struct slice *text) MUST_CHECK;

#endif
