/* net/tools/cli/rest_tls.h -- the certificates of `ringmain rest`: those of HTTPS, and those for the brokers.
 *
 *   SIGHUP, or a timer (io/stream/tls_watch.h) -> job: read the files -> replace the context, or log why not
 *
 * Open connections keep the old certificates, and so do new ones if the files are not usable.
 * Core: the gateway's only shard. Memory: the caller's, which must stay until rest_tls_is_idle.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_REST_TLS_H
#define RINGMAIN_NET_TOOLS_CLI_REST_TLS_H

#include "core/config/config.h"
#include "io/stream/tls_context.h"
#include "io/stream/tls_watch.h"

struct rest_tls_side {
    struct tls_context *context; /* the caller's; NULL: this side has no TLS */
    struct tls_watch _watch;
    /* The job's result: */
    enum tls_watch_action _action;
    struct tls_context *_next; /* NULL: see _why */
    char _why[WHY_SIZE];
};

struct rest_tls {
    struct io *io;
    const char *certificate, *key;            /* the files of HTTPS */
    const struct config_settings *properties; /* of --command-config */
    struct rest_tls_side sides[2];            /* by enum tls_role */
    struct io_timer _timer;
    struct io_job _job;
    bool _is_running, _is_reload, _is_reload_requested;
};

/* Blocks. Opens sides[TLS_SERVER].context. */
enum err rest_tls_open_https(struct rest_tls *tls, char why[WHY_SIZE]) MUST_CHECK;
enum err rest_tls_watch(struct rest_tls *tls) MUST_CHECK;
void rest_tls_reload(struct rest_tls *tls);
void rest_tls_stop(struct rest_tls *tls);
bool rest_tls_is_idle(const struct rest_tls *tls);

#endif
