/* io/stream/tls_stores.h -- loads the key store or the trust store that the settings name, from a file or inline PEM.
 *
 * Core: any thread that may block. Memory: `mem` only during the call; the caller ends the store with key_store_fini,
 * also after a failure. Errors: ERR_TLS, and `why` names the setting, the file and the cause.
 */
#ifndef RINGMAIN_IO_STREAM_TLS_STORES_H
#define RINGMAIN_IO_STREAM_TLS_STORES_H

#include "io/base/why.h"
#include "io/certs/key_store.h"
#include "io/reactor/fs.h"

enum { TLS_STORE_MAX_BYTES = 8 << 20 };

/* If no such store is configured, they succeed and the store is empty. */
enum err tls_stores_load_keys(const struct tls_settings *settings, struct fs *fs, struct mem *mem,
                              struct key_store *store, char why[WHY_SIZE]) MUST_CHECK;
enum err tls_stores_load_trusted(const struct tls_settings *settings, struct fs *fs, struct mem *mem,
                                 struct key_store *store, char why[WHY_SIZE]) MUST_CHECK;

/* Adds the values of all settings, which include inline stores. False: out of memory. */
bool tls_stores_digest(EVP_MD_CTX *digest, const struct tls_settings *settings);

/* Writes "key=file: text" about the key store, and returns ERR_TLS. */
enum err tls_stores_blame_keys(const struct tls_settings *settings, const char *text, char why[WHY_SIZE]);

/* Writes a message that can stand between quotation marks in a log line, and returns ERR_TLS. */
enum err tls_explain(char *why, size_t size, const char *format, ...) PRINTF_LIKE(3, 4);

#endif
