/* net/conn/refusals.h -- logs the errors that requests are answered with, so that an operator can see why a client
 * fails.
 *
 *   level=warn msg="a request was refused" api=Produce version=9 error=MESSAGE_TOO_LARGE reason="..."
 *       setting=max.message.bytes what="orders" partition=0 client="app-7" peer=10.1.2.3 port=51312
 *
 * refusals_note searches a response for error codes and logs each code once, with the first topic, partition, group or
 * resource that has it and the number of others, so handlers need not log. A handler that knows more calls refusal_log.
 *
 * Steps of the protocol (MEMBER_ID_REQUIRED) are logged at level debug. So are transient errors, which a client retries
 * after a leader, coordinator or controller has moved, until the same client has had the same one for 30 s. Requests
 * for something that does not exist are info, all other errors warnings. Each API and error code has the rate limits of
 * io/reactor/diag.h on each shard. Text chosen by a client is truncated and cannot end its quotes.
 *
 * Core: the request's own. Memory: the request's arena, for the few that are printed.
 */
#ifndef RINGMAIN_NET_CONN_REFUSALS_H
#define RINGMAIN_NET_CONN_REFUSALS_H

#include "core/meta/image.h"
#include "net/conn/request.h"

struct refusal {
    int16_t error;       /* Kafka's code */
    struct slice reason; /* null: the code's own text */
    struct slice what;   /* a topic, group or resource; null: none */
    int32_t partition;   /* -1: none */
    int32_t more;        /* how many others of the response have the same code */
    const char *setting; /* the keys whose limits were met; NULL: those that the code speaks of */
    bool is_transient;   /* although its code usually is not */
};

/* One shard's memory of who has been getting a transient error, and since when. Zero-initialise. */
struct refusal_streaks {
    struct refusal_streak {
        uint64_t subject;
        int64_t first_ns, last_ns;
    } slots[64];
};

void refusal_log(struct request *request, const struct refusal *refusal);

/* Those of one response, one for each code. */
enum { REFUSALS_MAX = 8 };
struct refusals {
    int count;
    struct refusal items[REFUSALS_MAX];
};
/* The first with this code: the caller says what it was. NULL: it is counted. */
struct refusal *refusals_add(struct refusals *refusals, int16_t error);
/* Its name as of now, or its id; `name` is taken where the client gave no id. An image's older name may be gone. */
struct slice refusal_topic(struct request *request, const struct image *image, struct uuid id, struct slice name);
void refusals_log(struct request *request, const struct refusals *refusals);
/* response: a struct of the API's response table. request_answer does it. */
void refusals_note(struct request *request, const void *response);

#endif
