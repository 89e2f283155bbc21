/* net/client/librdkafka_keys.h -- translates the client properties of librdkafka and kcat into those of Java clients.
 *
 * A Java key that the file sets is never replaced. Whatever the file says about TLS either has its effect or gets a
 * warning, because a key that is dropped could widen the trust.
 *
 * Blocks. Memory: the arena's. Errors: problems name the key, and never contain a secret.
 * Source: librdkafka's rdkafka_conf.c, and read_conf_file of kcat.
 */
#ifndef RINGMAIN_NET_CLIENT_LIBRDKAFKA_KEYS_H
#define RINGMAIN_NET_CLIENT_LIBRDKAFKA_KEYS_H

#include "core/config/config.h"
#include "io/reactor/fs.h"

/* Prepares a file for config_parse_properties. kcat knows no escapes, so the backslashes in librdkafka's credentials
 * are doubled. Null: out of memory. */
struct slice librdkafka_keys_escape(struct slice text, struct arena *arena);
bool librdkafka_keys_is_literal(struct slice line); /* it begins with the key of such a credential */
/* Fills in the Java keys. Another call reads the certificate files again. ERR_INVALID: see problems. */
enum err librdkafka_keys_translate(struct fs *fs, struct arena *arena, struct config_settings *properties,
                                   struct config_problems *problems) MUST_CHECK;

#endif
