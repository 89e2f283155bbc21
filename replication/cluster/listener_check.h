/* replication/cluster/listener_check.h -- decides whether the other nodes can use this node's listeners.
 *
 * Only they can tell: a DNS cache may still have the address of the previous process, and this node may refuse their
 * certificate, login or principal. So each is asked to try, one after the other, until all have succeeded in one round.
 * A broker asks all unfenced brokers about each of its roles. A node that is only a controller asks the active one.
 *
 *   listener_check_begin -> listener_check_next --(false)--> the round has ended; listener_check_pause_ms
 *                             ^          | (true)
 *                 listener_check_take <- the caller sends the query of `step`
 *
 * Release 0.7 tries only the inter-broker listener, and needs no permission there. Earlier releases and Apache Kafka
 * try nothing. In their place, or if all are fenced, this node connects to its own listener. That does not show how
 * they resolve its name, so unless they have connected already, a new process also waits for DNS caches to expire.
 *
 * A round is *refused* if the inter-broker listener has refused an attempt, no broker has succeeded, and none was
 * silent. Rounds then repeat by themselves. If they are refused for two seconds, the heartbeats report that, and the
 * controller elects other leaders. A silence fails the check, but neither begins nor ends the report.
 *
 * A broker with an authorizer, TLS or logins between brokers also starts rounds by itself, at growing intervals, until
 * one broker has reached it. Other nodes send nothing before the first caller asks.
 *
 * Pure: net/http/status/reachability.c sends the queries. Threads: one. Memory: none. Kafka has no such check.
 */
#ifndef RINGMAIN_REPLICATION_CLUSTER_LISTENER_CHECK_H
#define RINGMAIN_REPLICATION_CLUSTER_LISTENER_CHECK_H

#include "core/meta/image.h"
#include "core/wire/messages.h"

#define LISTENER_CHECK_CONFIRMED "allowed"       /* the report of a node whose attempt has succeeded */
#define LISTENER_CHECK_REASON    "unreachable: " /* begins each reason */

enum { LISTENER_CHECK_REASONS_BYTES = 2048 };

struct listener_check_facts {
    const struct image *image;
    int32_t active_controller_id; /* -1: there is none */
    int64_t now_ns;
};

struct listener_check_step {
    int32_t node_id;  /* makes the attempt; it may be this node */
    bool is_of_voter; /* on the controller listener, and not on the inter-broker listener */
};

struct listener_check_result {
    enum err err;
    const struct describe_cluster_response *response; /* without an error */
    bool has_connected;                               /* that node, at some time, to the inter-broker listener */
};

/* What the other nodes have left unproven about the inter-broker listener. */
enum listener_check_doubt { LISTENER_CHECK_NO_DOUBT, LISTENER_CHECK_DOUBTS_PERMISSION, LISTENER_CHECK_DOUBTS_ALL };

struct listener_check_round {
    int64_t begun_ns;
    enum listener_check_doubt broker_doubt;
    bool has_peers, has_voter_doubt;
    bool is_last_confirmed; /* by the previous response */
    int failure_count;
    bool has_success, has_confirmation, has_refusal, has_silence; /* on the inter-broker listener */
    size_t reasons_length;
    char reasons[LISTENER_CHECK_REASONS_BYTES];
};

struct listener_check {
    bool has_callers;                           /* to be set: somebody has asked for the result */
    bool is_running, is_confirmed;              /* a confirmed check needs no further round */
    bool is_unreachable;                        /* for the heartbeats */
    struct listener_check_step step;            /* of the running round */
    char reasons[LISTENER_CHECK_REASONS_BYTES]; /* of the last round that has ended, one in each line */

    struct listener_check_round _round;
    int _own_pause_ms;  /* before a round without a caller; 0: none is needed */
    bool _was_refused;  /* an attempt, since the last success */
    int64_t _report_ns; /* a refused round that begins then or later is reported; INT64_MAX: the last was not refused */
    int64_t _started_ns;
};

void listener_check_init(struct listener_check *check, const struct listener_check_facts *facts);
void listener_check_begin(struct listener_check *check, const struct listener_check_facts *facts);
bool listener_check_next(struct listener_check *check, const struct listener_check_facts *facts) MUST_CHECK;
void listener_check_take(struct listener_check *check, const struct listener_check_facts *facts,
                         const struct listener_check_result *result);
int listener_check_pause_ms(const struct listener_check *check); /* until the next round; 0: only a caller starts one */

/* Why an attempt to use a listener has failed, as its node tells the one that has asked. NULL: it has succeeded. */
const char *listener_check_failure(enum err err, const struct describe_cluster_response *response);

#endif
