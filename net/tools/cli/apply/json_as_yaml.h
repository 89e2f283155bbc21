/* net/tools/cli/apply/json_as_yaml.h -- rewrites the few strings of JSON that YAML 1.1 refuses or reads differently.
 *
 * YAML has no surrogate pairs, takes U+0085, U+2028 and U+2029 as line ends, and forbids some other characters unless
 * they are escaped. Lines keep their numbers. Pure.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_APPLY_JSON_AS_YAML_H
#define RINGMAIN_NET_TOOLS_CLI_APPLY_JSON_AS_YAML_H

#include "io/base/arena.h"
#include "io/base/bytes.h"

/* Returns the same text if it is no JSON object, needs no change, or the arena has failed. */
struct slice json_as_yaml(struct slice text, struct arena *arena);
/* Whether YAML needs an escape for this character between double quotes, apart from " and \. */
bool json_as_yaml_needs_escape(uint32_t code);

#endif
