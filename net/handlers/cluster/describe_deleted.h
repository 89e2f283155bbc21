/* net/handlers/cluster/describe_deleted.h -- DescribeLogDirs with Ringmain's tag for deleted topics: those that can be
 * undeleted, and the partitions of each that this broker could lead again.
 *
 * Threads: the request's shard; a job looks for the directories. Memory: the request's arena. */
#ifndef RINGMAIN_NET_HANDLERS_CLUSTER_DESCRIBE_DELETED_H
#define RINGMAIN_NET_HANDLERS_CLUSTER_DESCRIBE_DELETED_H

#include "net/conn/request.h"

void describe_deleted_topics(struct request *request);

#endif
