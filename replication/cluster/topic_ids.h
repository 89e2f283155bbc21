/* replication/cluster/topic_ids.h -- random topic ids for the controller, from io_random. */
#ifndef RINGMAIN_REPLICATION_CLUSTER_TOPIC_IDS_H
#define RINGMAIN_REPLICATION_CLUSTER_TOPIC_IDS_H

#include "core/controller/controller.h"
#include "io/reactor/io.h"

struct topic_ids {
    struct controller_ids ids;
    struct io *io;
};

struct controller_ids *topic_ids_init(struct topic_ids *ids, struct io *io);

#endif
