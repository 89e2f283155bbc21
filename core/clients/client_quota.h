/* core/clients/client_quota.h -- the quota that would end what a client does most.
 *
 * It limits the largest rate in the client's score to about a tenth. Each broker enforces quotas separately, so the
 * rates are those of one broker.
 *
 * Threads: any. Memory: none.
 */
#ifndef RINGMAIN_CORE_CLIENTS_CLIENT_QUOTA_H
#define RINGMAIN_CORE_CLIENTS_CLIENT_QUOTA_H

#include "core/clients/client_summary.h"

enum { CLIENT_QUOTA_KEYS_MAX = 2 };

struct client_quota {
    struct {
        const char *key;
        double value;
    } items[CLIENT_QUOTA_KEYS_MAX];
    int count; /* 0: no quota helps, as against idle connections */
};

struct client_quota client_quota_for(const struct client_load *load);

#endif
