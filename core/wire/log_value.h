/* core/wire/log_value.h -- text that a user has chosen, as the value of a field in a log line. Pure; any core. */
#ifndef RINGMAIN_CORE_WIRE_LOG_VALUE_H
#define RINGMAIN_CORE_WIRE_LOG_VALUE_H

#include "io/base/bytes.h"

enum { LOG_VALUE_SIZE = 160, LOG_NAME_SIZE = 256 }; /* the latter holds the name of any topic */

/* Always in double quotes. Quotes and backslashes are escaped, control characters and invalid bytes become '?', and
 * text that does not fit ends with "...". Returns `out`. */
const char *log_value_quoted(struct slice text, char *out, size_t capacity);
/* The same, but without quotes if it has only letters, digits and ._- and fits. */
const char *log_value(struct slice text, char *out, size_t capacity);

#endif
