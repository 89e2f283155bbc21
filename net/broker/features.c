#include "net/broker/features.h"

#include "core/controller/controller.h"
#include "io/base/check.h"

static const struct feature table[] = {
    /* 3.3-IV3 to 4.4-IV2; tools read it as the release of the cluster. */
    {"metadata.version", 7, 33, 33},
    /* KIP-890: 2 bumps a producer's epoch with every transaction; older clients are served all the same. */
    {"transaction.version", 0, 2, 2},
    /* KIP-966: the only replica is always in sync, so nobody else is ever eligible. */
    {CONTROLLER_ELR_FEATURE, 0, 1, 1},
    /* Consumer groups (KIP-848), share groups (KIP-932) and streams groups (KIP-1071). */
    {"group.version", 0, 1, 1},
    {"share.version", 0, 2, 2},
    {"streams.version", 0, 1, 1},
};

const struct feature *features(int *count)
{
    *count = (int)COUNT_OF(table);
    return table;
}

const struct feature *features_to_join(int *count)
{
    static const struct feature joining[] = {
        {"metadata.version", 7, 33, 0},   {"transaction.version", 0, 2, 0}, {CONTROLLER_ELR_FEATURE, 0, 1, 0},
        {"kraft.version", 0, 1, 0},       {"group.version", 0, 1, 0},       {"share.version", 0, 2, 0},
        {"streams.version", 0, 1, 0},
    };
    *count = (int)COUNT_OF(joining);
    return joining;
}
