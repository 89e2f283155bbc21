/* core/wire/schema/txns/allocate_producer_ids.h -- AllocateProducerIds (api key 67). How a table reads:
 * core/wire/wire.h. */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_TXNS_ALLOCATE_PRODUCER_IDS_H
#define RINGMAIN_CORE_WIRE_SCHEMA_TXNS_ALLOCATE_PRODUCER_IDS_H

#include "core/wire/wire.h"

#define ALLOCATE_PRODUCER_IDS_REQUEST(ONE, LIST, MANY, PART, M)                                                        \
    ONE(M, i32, broker_id, 0, LAST, NEVER, UNTAGGED, 0)                                                                \
    ONE(M, i64, broker_epoch, 0, LAST, NEVER, UNTAGGED, -1)
WIRE_STRUCT(allocate_producer_ids_request, ALLOCATE_PRODUCER_IDS_REQUEST)

WIRE_SCHEMA(allocate_producer_ids_request, AllocateProducerIdsRequest, 67, 0, 0, 0)

#define ALLOCATE_PRODUCER_IDS_RESPONSE(ONE, LIST, MANY, PART, M)                                                       \
    ONE(M, i32, throttle_time_ms, 0, LAST, NEVER, UNTAGGED, 0)                                                         \
    ONE(M, i16, error_code, 0, LAST, NEVER, UNTAGGED, 0)                                                               \
    ONE(M, i64, producer_id_start, 0, LAST, NEVER, UNTAGGED, 0)                                                        \
    ONE(M, i32, producer_id_len, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(allocate_producer_ids_response, ALLOCATE_PRODUCER_IDS_RESPONSE)

WIRE_SCHEMA(allocate_producer_ids_response, AllocateProducerIdsResponse, 67, 0, 0, 0)

#endif
