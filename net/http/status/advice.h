/* net/http/status/advice.h -- the findings of `ringmain tune check` on this machine, for the console and the drift
 * metric.
 *
 * The check reads /proc and /sys in a job. It runs when somebody asks and the last result is older than a minute, so
 * the one who asks gets the previous result.
 *
 * Threads: control shard. Memory: ADVICE_FINDINGS_MAX findings from io_mem of that shard, from the first check on.
 */
#ifndef RINGMAIN_NET_HTTP_STATUS_ADVICE_H
#define RINGMAIN_NET_HTTP_STATUS_ADVICE_H

#include "net/broker/shard.h"
#include "core/json/json_write.h"

enum { ADVICE_FINDINGS_MAX = 100 };

struct advice {
    int drift_count; /* of the last check */

    struct shard *_shard;
    struct io_job _job;
    const struct image *_image;               /* holds the configuration while the job runs; NULL: it does not */
    struct advice_result *_shown, *_checking; /* the job's */
    int64_t _due_ns;
    bool _is_stopping;
};

void advice_init(struct advice *advice, struct shard *control);
void advice_refresh(struct advice *advice);
void advice_write(const struct advice *advice,
                  struct json_writer *json); /* adds keys to an object; none before the first check */
void advice_stop(struct advice *advice);
bool advice_is_idle(const struct advice *advice);
void advice_fini(struct advice *advice); /* when it is idle */

#endif
