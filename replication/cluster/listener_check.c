#include "replication/cluster/listener_check.h"

#include "core/wire/error.h"
#include "core/wire/text.h"
#include "io/base/coverage_mark.h"
#include "io/base/duration.h"
#include "io/base/host_port.h"
#include "io/base/page.h"
#include "io/reactor/io.h"

#include <strings.h>

#define LISTENER_CHECK_DENIED "ClusterAction is denied; check super.users and the nodes' principal"

enum {
    LISTENER_CHECK_TEXT_BYTES = 512,
    LISTENER_CHECK_FAILURES_MAX = 2, /* enough to show whether a given broker is the only one */
    LISTENER_CHECK_REPEAT_MS = 2000, /* a refusal has to last this long, because a listener opens after the unfencing */
    LISTENER_CHECK_PAUSE_MAX_MS = 64000,
    LISTENER_CHECK_DNS_CACHE_SECONDS = 30, /* as in the Corefile of kubeadm, and in Java */
};

/* ---- an attempt to use a listener -------------------------------------------------------------------------------- */

static bool listener_check_is_denied(enum err err, const struct describe_cluster_response *response)
{
    return err == ERR_OK && response->error_code == KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED;
}

const char *listener_check_failure(enum err err, const struct describe_cluster_response *response)
{
    if (err != ERR_OK)
        return err_text(err);
    return listener_check_is_denied(err, response) ? LISTENER_CHECK_DENIED : NULL;
}

/* No pause and no lost packet causes these. ERR_UNSUPPORTED: a node lacks the security protocol of the listener. */
static bool listener_check_is_refusal(enum err err)
{
    return err == ERR_REFUSED || err == ERR_WRONG_NODE || err == ERR_TLS || err == ERR_AUTHENTICATION ||
           err == ERR_UNSUPPORTED;
}

/* The response has only the text of listener_check_failure, so the texts of refusals are a part of the protocol. */
static bool listener_check_names_refusal(struct slice cause)
{
    for (enum err err = ERR_OK; err < ERR_COUNT; err++)
        if (slice_equal_string(cause, err_text(err)))
            return listener_check_is_refusal(err);
    return slice_equal_string(cause, LISTENER_CHECK_DENIED);
}

/* ---- the reasons ------------------------------------------------------------------------------------------------- */

static const struct image_endpoint *listener_check_own_endpoint(const struct image *image)
{
    const struct image_broker *own = image_broker_by_id(image, image->node_id);
    return own == NULL ? NULL : image_broker_endpoint(image, own);
}

static void listener_check_add_listener(const struct listener_check *check, const struct image *image,
                                        struct page *page)
{
    const struct image_endpoint *endpoint = listener_check_own_endpoint(image);
    if (check->step.is_of_voter)
        page_add(page, "this node's controller listener");
    else if (endpoint != NULL)
        page_add(page, "this broker at %s", HOST_PORT(endpoint->host, endpoint->port));
    else
        page_add(page, "this broker");
}

/* Adds a line about the node of this step. The listener follows `verb` if `names_listener` is set. */
static void listener_check_fail(struct listener_check *check, const struct image *image, const char *verb,
                                bool names_listener, const char *cause)
{
    struct listener_check_round *round = &check->_round;
    if (round->failure_count++ >= LISTENER_CHECK_FAILURES_MAX)
        return;
    struct page page = {round->reasons, round->reasons_length, sizeof round->reasons};
    page_add(&page, LISTENER_CHECK_REASON "%s %d %s", image->config->is_broker ? "broker" : "controller",
             check->step.node_id, verb);
    if (names_listener)
        listener_check_add_listener(check, image, &page);
    page_add(&page, "%s%s\n", cause == NULL ? "" : ": ", cause == NULL ? "" : cause);
    round->reasons_length = MIN(page.length, sizeof round->reasons - 1);
}

/* ---- the responses ----------------------------------------------------------------------------------------------- */

static bool listener_check_may_be_cached(const struct listener_check *check, const struct listener_check_facts *facts)
{
    const struct image_endpoint *endpoint = listener_check_own_endpoint(facts->image);
    struct io_address address;
    return facts->now_ns - check->_started_ns < LISTENER_CHECK_DNS_CACHE_SECONDS * NS_PER_SECOND && endpoint != NULL &&
           !io_address_parse(endpoint->host, 0, &address) && strcasecmp(endpoint->host, "localhost") != 0;
}

/* A node that leaves doubts about the inter-broker listener is not asked about the controller listener. */
static void listener_check_add_doubt(struct listener_check *check, const struct image *image,
                                     enum listener_check_doubt doubt)
{
    struct listener_check_round *round = &check->_round;
    if (!check->step.is_of_voter)
        round->broker_doubt = MAX(round->broker_doubt, doubt);
    round->has_voter_doubt = image->config->is_controller;
}

static bool listener_check_is_untried(const struct image *image, const struct listener_check_result *result)
{
    if (result->err != ERR_OK)
        return result->err == ERR_UNSUPPORTED;
    switch (result->response->error_code) {
    case KAFKA_ERROR_NONE:
        return result->response->brokers.count > 0; /* it has ignored the view */
    case KAFKA_ERROR_INVALID_REQUEST:
    case KAFKA_ERROR_UNSUPPORTED_VERSION:
    case KAFKA_ERROR_MISMATCHED_ENDPOINT_TYPE:
        return true;
    case KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED: /* A controller of Apache Kafka requires Alter for this request. */
        return !image->config->is_broker;
    default:
        return false;
    }
}

static void listener_check_take_untried(struct listener_check *check, const struct listener_check_facts *facts,
                                        const struct listener_check_result *result)
{
    listener_check_add_doubt(check, facts->image,
                             result->has_connected ? LISTENER_CHECK_DOUBTS_PERMISSION : LISTENER_CHECK_DOUBTS_ALL);
    if (!check->step.is_of_voter && !result->has_connected && listener_check_may_be_cached(check, facts))
        listener_check_fail(check, facts->image, "cannot confirm that it reaches ", true,
                            "the check waits until DNS caches have expired");
}

static void listener_check_take_response(struct listener_check *check, const struct image *image,
                                         const struct describe_cluster_response *response)
{
    struct listener_check_round *round = &check->_round;
    bool is_of_broker = !check->step.is_of_voter;
    if (response->error_code == KAFKA_ERROR_NONE) {
        round->is_last_confirmed = slice_equal_string(response->ringmain_report, LISTENER_CHECK_CONFIRMED);
        if (!round->is_last_confirmed)
            listener_check_add_doubt(check, image, LISTENER_CHECK_DOUBTS_PERMISSION);
        round->has_success |= is_of_broker;
        round->has_confirmation |= is_of_broker && round->is_last_confirmed;
    } else if (response->error_code == KAFKA_ERROR_BROKER_NOT_AVAILABLE) {
        char text[LISTENER_CHECK_TEXT_BYTES];
        struct slice cause = response->error_message; /* without one, that node may only have outdated metadata */
        if (listener_check_names_refusal(cause)) {
            round->has_refusal |= is_of_broker;
        } else {
            COVERAGE_MARK(listener_attempt_had_no_response);
            round->has_silence = true;
        }
        listener_check_fail(check, image, "does not reach ", true,
                            slice_is_null(cause) ? NULL : text_quotable(cause, text, sizeof text));
    } else {
        listener_check_fail(check, image, "refuses this node's requests", false,
                            kafka_error_name(response->error_code));
    }
}

static void listener_check_take_error(struct listener_check *check, const struct image *image, enum err err)
{
    check->_round.has_silence |= !listener_check_is_refusal(err);
    listener_check_fail(check, image,
                        image->config->is_broker ? "does not respond to this broker, and is not fenced"
                                                 : "does not respond to this controller",
                        false, NULL);
}

/* A NAT may keep a node from connecting to itself. So that counts only if nothing else shows that its name works. */
static void listener_check_take_own_attempt(struct listener_check *check, const struct image *image,
                                            const struct listener_check_result *result)
{
    struct listener_check_round *round = &check->_round;
    bool is_of_broker = !check->step.is_of_voter;
    bool is_refused = listener_check_is_denied(result->err, result->response) || result->err == ERR_AUTHENTICATION ||
                      result->err == ERR_TLS;
    const char *failure = listener_check_failure(result->err, result->response);
    if (!is_refused && (failure == NULL || !is_of_broker || round->broker_doubt != LISTENER_CHECK_DOUBTS_ALL))
        return;
    if (is_of_broker && is_refused) {
        round->has_refusal = true;
        round->has_success = false;
    }
    listener_check_fail(check, image, "itself does not reach ", true, failure);
}

void listener_check_take(struct listener_check *check, const struct listener_check_facts *facts,
                         const struct listener_check_result *result)
{
    ASSERT(check->is_running && check->step.node_id >= 0);
    check->_round.is_last_confirmed = false;
    if (check->step.node_id == facts->image->node_id)
        listener_check_take_own_attempt(check, facts->image, result);
    else if (listener_check_is_untried(facts->image, result))
        listener_check_take_untried(check, facts, result);
    else if (result->err == ERR_OK)
        listener_check_take_response(check, facts->image, result->response);
    else
        listener_check_take_error(check, facts->image, result->err);
}

/* ---- a round ----------------------------------------------------------------------------------------------------- */

/* The one with the lowest id above after_id. -1: there is none. */
static int32_t listener_check_next_peer(const struct listener_check_facts *facts, int32_t after_id)
{
    const struct image *image = facts->image;
    if (!image->config->is_broker)
        return after_id < 0 && facts->active_controller_id != image->node_id ? facts->active_controller_id : -1;
    for (int32_t i = 0; i < image->broker_count; i++)
        if (image->brokers[i].id > after_id && image->brokers[i].id != image->node_id && !image->brokers[i].fenced)
            return image->brokers[i].id;
    return -1;
}

/* Each other node about each listener, and then this node about the doubtful ones. Node -1: there is no further one. */
static struct listener_check_step listener_check_next_step(const struct listener_check *check,
                                                           const struct listener_check_facts *facts)
{
    const struct image *image = facts->image;
    const struct listener_check_round *round = &check->_round;
    struct listener_check_step previous = check->step;
    if (previous.node_id != image->node_id) {
        if (!previous.is_of_voter && round->is_last_confirmed && image->config->is_controller)
            return (struct listener_check_step){previous.node_id, .is_of_voter = true};
        int32_t peer_id = listener_check_next_peer(facts, previous.node_id);
        bool seeks_success = round->has_refusal && !round->has_success;
        if (peer_id >= 0 && (round->failure_count < LISTENER_CHECK_FAILURES_MAX || seeks_success))
            return (struct listener_check_step){peer_id, .is_of_voter = !image->config->is_broker};
        if (round->broker_doubt != LISTENER_CHECK_NO_DOUBT && !round->has_confirmation)
            return (struct listener_check_step){image->node_id, .is_of_voter = false};
    } else if (previous.is_of_voter) {
        return (struct listener_check_step){.node_id = -1};
    }
    return (struct listener_check_step){round->has_voter_doubt ? image->node_id : -1, .is_of_voter = true};
}

static void listener_check_update_report(struct listener_check *check, int64_t now_ns)
{
    const struct listener_check_round *round = &check->_round;
    if (round->has_success || round->failure_count == 0) {
        check->is_unreachable = check->_was_refused = false;
        check->_report_ns = INT64_MAX;
    } else if (round->has_refusal && !round->has_silence) {
        check->_was_refused = true;
        check->is_unreachable |= round->begun_ns >= check->_report_ns;
        check->_report_ns = MIN(check->_report_ns, now_ns + LISTENER_CHECK_REPEAT_MS * NS_PER_MS);
    } else {
        if (round->has_refusal) /* the silent broker may be able to replicate from this one */
            COVERAGE_MARK(listener_refusal_beside_silence);
        check->_was_refused |= round->has_refusal;
        check->_report_ns = INT64_MAX;
    }
}

static void listener_check_end(struct listener_check *check, const struct listener_check_facts *facts)
{
    const struct listener_check_round *round = &check->_round;
    bool has_passed = round->failure_count == 0 && round->has_peers;
    bool is_settled = has_passed || round->has_success || facts->image->broker_count <= 1;
    check->is_running = false;
    check->is_confirmed = has_passed && check->has_callers; /* more brokers may be running by then */
    check->_own_pause_ms = is_settled ? 0 : MIN(2 * check->_own_pause_ms, LISTENER_CHECK_PAUSE_MAX_MS);
    memcpy(check->reasons, round->reasons, sizeof check->reasons);
    listener_check_update_report(check, facts->now_ns);
}

bool listener_check_next(struct listener_check *check, const struct listener_check_facts *facts)
{
    ASSERT(check->is_running);
    check->step = listener_check_next_step(check, facts);
    if (check->step.node_id < 0)
        listener_check_end(check, facts);
    return check->is_running;
}

void listener_check_begin(struct listener_check *check, const struct listener_check_facts *facts)
{
    const struct image *image = facts->image;
    ASSERT(!check->is_running && !check->is_confirmed);
    check->is_running = true;
    check->step = (struct listener_check_step){.node_id = -1};
    check->_round =
        (struct listener_check_round){.begun_ns = facts->now_ns, .has_peers = listener_check_next_peer(facts, -1) >= 0};
    /* The others may be fenced because this node refuses them. */
    if (!check->_round.has_peers && image->config->is_broker && image->broker_count > 1)
        listener_check_add_doubt(check, image, LISTENER_CHECK_DOUBTS_PERMISSION);
}

int listener_check_pause_ms(const struct listener_check *check)
{
    return check->_was_refused ? LISTENER_CHECK_REPEAT_MS : check->_own_pause_ms;
}

static bool listener_check_can_refuse_brokers(const struct broker_config *config)
{
    return config->inter_broker_listener >= 0 &&
           (config->has_authorizer ||
            config->listeners_parsed[config->inter_broker_listener].security != CONFIG_PLAINTEXT);
}

void listener_check_init(struct listener_check *check, const struct listener_check_facts *facts)
{
    *check = (struct listener_check){._started_ns = facts->now_ns, ._report_ns = INT64_MAX};
    if (listener_check_can_refuse_brokers(facts->image->config))
        check->_own_pause_ms = LISTENER_CHECK_REPEAT_MS;
}
