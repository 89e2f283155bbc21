/* io/reactor/diag_change.h -- log lines that record a change or a deletion, of which an operator needs every one.
 *
 * One request may delete a thousand groups, so the ten lines of diag.h are too few. Each call site may write
 * DIAG_CHANGE_BURST_BYTES at once on each shard, and then DIAG_CHANGE_BYTES_PER_SECOND, which is no more than any other
 * site. A warning counts the lines beyond that, at most DIAG_WINDOW_NS later or when the shard ends.
 *
 * Core: the io's own shard, except for diag_level and diag_set_level, which any shard may call. Memory: none.
 */
#ifndef RINGMAIN_IO_REACTOR_DIAG_CHANGE_H
#define RINGMAIN_IO_REACTOR_DIAG_CHANGE_H

#include "io/reactor/diag.h"

enum { DIAG_CHANGE_BURST_BYTES = 4 << 20, DIAG_CHANGE_BYTES_PER_SECOND = DIAG_LINE_MAX };

struct diag_change_site {
    struct diag_site base;
    bool ignores_level; /* a change of the log level must not hide its own line */
};

#define DIAG_CHANGE(io, level_, message_, ...)                                                                         \
    do {                                                                                                               \
        static const struct diag_change_site site_ = {.base = {.message = (message_), .level = (level_)}};             \
        diag_change_log((io), &site_, __VA_ARGS__);                                                                    \
    } while (0)

void diag_change_log(struct io *io, const struct diag_change_site *site, const char *format, ...) PRINTF_LIKE(3, 4);
void diag_change_flush(struct io *io); /* writes that warning now */

enum diag_level diag_level(const struct io *io);
const char *diag_level_name(enum diag_level level);

#endif
