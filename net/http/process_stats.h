/* net/http/process_stats.h -- CPU time, memory, descriptors and disk traffic of this process, from /proc/self.
 *
 * Threads: a job, because it blocks. Errors: a value whose file cannot be read stays as it is. Rules: proc(5).
 */
#ifndef RINGMAIN_NET_HTTP_PROCESS_STATS_H
#define RINGMAIN_NET_HTTP_PROCESS_STATS_H

#include "core/metrics/metrics.h"
#include "io/reactor/fs.h"

void process_stats_read(struct fs *fs, uint64_t values[METRIC_COUNT]);

#endif
