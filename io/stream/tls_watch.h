/* io/stream/tls_watch.h -- decides when renewed key stores and trust stores are loaded.
 *
 * The owner takes a fingerprint of the stores at intervals. It covers their content, so it makes no difference whether
 * a file was overwritten, renamed, or reached through a link that was replaced. New content counts once two checks in a
 * row have seen it, because a certificate and its key are often written one after the other. Refused content is tried
 * again at every check, because a certificate may become valid, but it is reported only once.
 *
 * Core: any thread. tls_watch_fingerprint blocks. Memory: `mem` only during the call.
 */
#ifndef RINGMAIN_IO_STREAM_TLS_WATCH_H
#define RINGMAIN_IO_STREAM_TLS_WATCH_H

#include "io/certs/tls_settings.h"
#include "io/reactor/fs.h"

struct tls_watch {
    uint64_t _seen, _tried; /* the fingerprints of the last check and of the last load */
    bool _is_refused;
};

enum tls_watch_action {
    TLS_WATCH_WAIT,
    TLS_WATCH_LOAD,
    TLS_WATCH_RETRY, /* load, but do not report a failure */
};

/* Of the settings and the files that they name. A file that cannot be read has a fingerprint too. */
uint64_t tls_watch_fingerprint(const struct tls_settings *settings, struct fs *fs, struct mem *mem);
enum tls_watch_action tls_watch_check(struct tls_watch *watch, uint64_t fingerprint);
/* After every load, whatever has caused it. The fingerprint must have been taken before the load. */
void tls_watch_note_load(struct tls_watch *watch, uint64_t fingerprint, bool is_refused);

#endif
