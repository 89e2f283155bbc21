/* io/certs/java_pattern.h -- rewrites the parts of a java.util.regex pattern that PCRE2 refuses: POSIX classes such as
 * \p{Alnum}, and a hyphen after a class in a class, as in [\w-.]. Everything else is copied.
 *
 * Pure; any thread. Memory: OpenSSL's.
 */
#ifndef RINGMAIN_IO_CERTS_JAVA_PATTERN_H
#define RINGMAIN_IO_CERTS_JAVA_PATTERN_H

#include "io/base/bytes.h"

char *java_pattern_translate(struct slice pattern); /* for OPENSSL_free; NULL: no memory */

#endif
