/* net/tools/cli/tier/inspect.h -- reads the objects of the finished remote segments for `ringmain tier verify`.
 *
 *   the manifest --> the sizes of the other two objects --> on request: the indexes --> every batch of the log
 *
 * It runs after tier_store_list, and skips objects that are archived or not in the listing. The downloads in memory are
 * limited to about 64 MiB; an index or a batch that is larger is loaded alone. Thread, errors: see tier.h.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TIER_INSPECT_H
#define RINGMAIN_NET_TOOLS_CLI_TIER_INSPECT_H

#include "core/tier/catalog/catalog.h"
#include "net/tools/cli/tier/tier.h"

struct inspect_finding {
    const struct catalog_log *log;
    const struct catalog_segment *segment;
    const char *key;
    const char *corruption; /* constant text */
    const char *refusal;    /* why the store refuses the object; with neither, it has disappeared since the listing */
};

struct inspect {
    struct tier_store *store;
    bool reads_contents;
    void (*found)(struct inspect *inspect, const struct inspect_finding *finding);
    int64_t locked_count; /* segments whose contents were not read because their private key is not configured */
};

bool inspect_catalog(struct inspect *inspect, const struct catalog *catalog) MUST_CHECK;

#endif
