/* net/client/produce/partitioner.h -- chooses a key's partition as librdkafka's setting `partitioner` does.
 *
 * murmur2_random is also what the Java client does. consistent_random is librdkafka's default.
 *
 * Pure. Memory: static. librdkafka: rd_kafka_msg_partitioner.
 */
#ifndef RINGMAIN_NET_CLIENT_PRODUCE_PARTITIONER_H
#define RINGMAIN_NET_CLIENT_PRODUCE_PARTITIONER_H

#include "io/base/bytes.h"

enum { PARTITIONER_ANY = -1 };

struct partitioner;

const struct partitioner *partitioner_find(const char *name); /* NULL: there is none of this name */
/* PARTITIONER_ANY: the key does not decide. */
int32_t partitioner_choose(const struct partitioner *partitioner, struct slice key, int32_t partition_count);

#endif
