/* tests/sim/cluster/cluster_stored.h -- which offsets of the simulated cluster's topic the model store has, judged by
 * its objects alone. */
#ifndef RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_STORED_H
#define RINGMAIN_TESTS_SIM_CLUSTER_CLUSTER_STORED_H

#include "core/tier/objects/names.h"
#include "io/sim/sim.h"

struct cluster_stored {
    struct stored_segment {
        struct object_name name;
        int64_t end_offset; /* 0: one of its objects is missing */
        bool has_changed;   /* since end_offset was set */
        bool was_deleted[OBJECT_KIND_COUNT];
    } * segments; /* by start offset */
    int count;
};

/* A PUT or DELETE takes effect. True: it is a PUT of an object that has been deleted before. */
bool cluster_stored_note_change(struct cluster_stored *stored, const char *key, bool is_put);
/* The first offset from `offset` on that no complete segment holds; between two events. */
int64_t cluster_stored_end(struct cluster_stored *stored, struct sim *sim, int32_t partition, int64_t offset);
void cluster_stored_close(struct cluster_stored *stored);

#endif
