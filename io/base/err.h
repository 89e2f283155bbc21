/* io/base/err.h -- the one list of things that can go wrong below the protocol.
 *
 * io/ turns errno into one of these; net/ turns them into a Kafka error code. What a client can be told directly is a
 * Kafka code already (core/wire/error.h) and does not appear here.
 */
#ifndef RINGMAIN_IO_BASE_ERR_H
#define RINGMAIN_IO_BASE_ERR_H

#include <stdbool.h>

#define ERR_TABLE(E)                                                                                                   \
    E(OK, "ok")                                                                                                        \
    E(AGAIN, "temporarily unavailable; try again")                                                                     \
    E(NO_MEMORY, "out of memory, or the memory limit is reached")                                                      \
    E(NO_SPACE, "the disk is full")                                                                                    \
    E(NO_DESCRIPTOR, "too many open files (ulimit -n)")                                                                \
    E(IO, "input/output error")                                                                                        \
    E(NOT_FOUND, "no such file, directory or entry")                                                                   \
    E(EXISTS, "already exists")                                                                                        \
    E(ACCESS, "permission denied")                                                                                     \
    E(BUSY, "in use by another process or operation")                                                                  \
    E(LIMIT, "a configured or built-in limit is exceeded")                                                             \
    E(CORRUPT, "corrupt data: invalid format or checksum")                                                             \
    E(INVALID, "an argument or setting is not valid")                                                                  \
    E(UNSUPPORTED, "not supported")                                                                                    \
    E(CLOSED, "the connection or object is closed")                                                                    \
    E(CANCELED, "canceled")                                                                                            \
    E(TIMEOUT, "timed out")                                                                                            \
    E(REFUSED, "connection refused")                                                                                   \
    E(RESET, "connection reset by peer")                                                                               \
    E(SEALED, "the log directory is offline after a failed write or fsync")                                            \
    E(NOT_LEADER, "this node is not the active controller")                                                            \
    E(UNREACHABLE, "no route to host")                                                                                 \
    E(STALLED, "the peer does not acknowledge packets")                                                                \
    E(UNKNOWN_HOST, "the host name does not resolve")                                                                  \
    E(DNS_FAILED, "the name server does not respond")                                                                  \
    E(WRONG_NODE, "the address belongs to another node or cluster")                                                    \
    E(TLS, "TLS failed")                                                                                               \
    E(AUTHENTICATION, "authentication failed")                                                                         \
    E(READ_ONLY, "read-only file system (under systemd, see ReadWritePaths= and `ringmain setup`)")                    \
    E(NO_ADDRESS, "cannot assign the requested address")

enum err {
#define E(name, text) ERR_##name,
    ERR_TABLE(E)
#undef E
        ERR_COUNT
};

/* Nothing has failed: there is no memory, space or descriptor now, and the same call may succeed later. */
static inline bool err_is_shortage(enum err err)
{
    return err == ERR_NO_MEMORY || err == ERR_NO_SPACE || err == ERR_NO_DESCRIPTOR || err == ERR_AGAIN;
}

const char *err_name(enum err err); /* "NO_SPACE" */
const char *err_text(enum err err); /* "the disk is full" */

#endif
