/* core/coordinator/groups_log.h -- the log lines for the news of a group machine.
 *
 * Core: control shard. Memory: none.
 */
#ifndef RINGMAIN_CORE_COORDINATOR_GROUPS_LOG_H
#define RINGMAIN_CORE_COORDINATOR_GROUPS_LOG_H

#include "core/group/news.h"
#include "io/reactor/io.h"

void groups_log_news(struct io *io, const struct group_news *news);

#endif
