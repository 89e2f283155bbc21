/* tests/support/share_test.h -- for tests of share groups on the broker of handler_test.h: a member that fetches and
 * acknowledges one topic, and requests to the share coordinator. The group is "g". */
#ifndef RINGMAIN_TESTS_SUPPORT_SHARE_TEST_H
#define RINGMAIN_TESTS_SUPPORT_SHARE_TEST_H

#include "core/share/state_request.h"
#include "core/share/window.h"
#include "tests/support/handler_test.h"

struct share_test_member {
    struct client *client;
    struct share_fetch_request request; /* of its next fetch */
    struct share_fetch_response response;
    struct share_request_topic topic;
    struct share_request_partition partitions[8];
};

/* It fetches the first `partition_count` partitions, at most 500 records and for at most a second. */
void share_test_join(struct share_test_member *member, const char *id, const struct topic *topic, int partition_count);
void share_test_send(struct share_test_member *member);
/* The acquired ranges as "first-last/count ...", or the name of an error. Partitions other than 0 add "p:". */
const char *share_test_receive(struct share_test_member *member);
const char *share_test_fetch(struct share_test_member *member); /* both */
/* Acknowledges offsets of partition 0 with a ShareAcknowledge, and returns its error code. */
int16_t share_test_acknowledge(struct share_test_member *member, int64_t first, int64_t last, int8_t type);
void share_test_close_session(struct share_test_member *member);

/* One request to the share coordinator, which it creates and waits for. Returns the result. */
struct share_request share_test_state(struct share_request request, const struct topic *topic);
void share_test_initialize(const struct topic *topic, int32_t partition, int32_t state_epoch, int64_t start_offset);
void share_test_configure(const char *key, const char *value); /* of the group */
/* One batch; header as for handler_batch. */
void share_test_produce(const struct topic *topic, int32_t partition, int count, const struct batch_header *header);
void share_test_restart(void); /* the broker */

#endif
