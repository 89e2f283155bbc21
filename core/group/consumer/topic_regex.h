/* core/group/consumer/topic_regex.h -- the regular expressions with which consumers subscribe: RE2's syntax, matched
 * against whole topic names.
 *
 * A match simulates all paths at once (Thompson's construction), so it takes at most one step for each pair of a
 * character and an instruction. io/base/pattern.h backtracks and accepts another syntax, and RE2 has no C interface.
 * Topic names are ASCII without line breaks, which is all that a compiled expression can match.
 *
 * Pure; any thread. Memory: the caller's arena. Rules: RE2/J 1.8, which Kafka 4.3 uses.
 */
#ifndef RINGMAIN_CORE_GROUP_CONSUMER_TOPIC_REGEX_H
#define RINGMAIN_CORE_GROUP_CONSUMER_TOPIC_REGEX_H

#include "io/base/arena.h"
#include "io/base/bytes.h"

enum {
    TOPIC_REGEX_INSTRUCTIONS_MAX = 100000, /* about one for each character, with repetitions written out */
    TOPIC_REGEX_DEPTH_MAX = 500,           /* of nested groups */
};

struct topic_regex;

/* NULL if it is valid, or else what is wrong. Takes linear time and no memory. */
const char *topic_regex_check(struct slice text);
/* NULL: it is not valid, or arena->failed. */
struct topic_regex *topic_regex_compile(struct slice text, struct arena *arena);
/* Adds the steps that it has taken to *step_count. */
bool topic_regex_matches(struct topic_regex *regex, struct slice name, int64_t *step_count);

#endif
