/* Goal:   a peer logs in, stays logged in while its sessions expire, and can be closed or run out of memory at any step
 *         of a login without losing a call or a byte of memory.
 * Method: a whole broker with a SASL listener on a simulated node. Its SCRAM user comes from the configuration. OAuth
 *         tokens come from a thread, whose response a job awaits without any simulated time passing. */
#include "core/auth/login/login.h"
#include "core/auth/sasl/jaas.h"
#include "core/auth/sasl/jwt.h"
#include "core/peer/node_link.h"
#include "core/peer/token_renewal.h"
#include "core/wire/messages.h"
#include "io/base/duration.h"
#include "io/real/http/http_direct.h"
#include "tests/support/marks.h"
#include "tests/support/sim_broker.h"
#include "tests/support/test.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define MODULES "org.apache.kafka.common.security."

enum { SESSION_MS = 3000, TOKEN_MS = 100000, CALLS = 3 };

struct test_call {
    struct peer_call call;
    bool is_out;
};

static struct sim_broker host;
static struct arena arena;
static struct peer peer;
static struct peer_security security;
static struct test_call calls[CALLS];
static enum err down_reason;
static int response_count, failure_count;

static void on_up(struct peer *up)
{
    assert_int_equal(up->state, PEER_UP);
}

static void on_down(struct peer *down, enum err why)
{
    down_reason = why;
}

static void on_response(struct peer_call *call)
{
    struct test_call *own = CONTAINER_OF(call, struct test_call, call);
    assert_true(own->is_out);
    own->is_out = false;
    *(call->err == ERR_OK ? &response_count : &failure_count) += 1;
}

static void open_peer_with(struct config_setting *items, int count)
{
    char why[WHY_SIZE];
    struct io *io = sim_broker_other_io(&host);
    security = (struct peer_security){.protocol = STREAM_SASL_PLAINTEXT};
    assert_int_equal(login_options_of_client(&(struct config_settings){items, count, count}, io_fs(io), &arena,
                                             &security.login, why),
                     ERR_OK);
    peer_init(&peer, io);
    peer.up = on_up;
    peer.down = on_down;
    peer.security = &security;
    peer.client_id = SLICE_LITERAL("test");
    sim_node_address(host.node, 9092, &peer.address);
    down_reason = ERR_OK;
    assert_int_equal(peer_open(&peer), ERR_OK);
}

static void open_peer(const char *mechanism, const char *password)
{
    const char *module = strcmp(mechanism, "PLAIN") == 0 ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
    struct config_setting items[] = {
        {"sasl.mechanism", mechanism, 1},
        {"sasl.jaas.config", arena_printf(&arena, MODULES "%s required username=ann password=%s;", module, password),
         2}};
    open_peer_with(items, COUNT_OF(items));
}

static void await_outcome(void)
{
    while (peer.state != PEER_UP && peer.state != PEER_OFF)
        sim_broker_turn(&host);
}

static void close_peer(void)
{
    peer_close(&peer);
    while (peer.state != PEER_OFF)
        sim_broker_turn(&host);
    for (int i = 0; i < CALLS; i++)
        assert_false(calls[i].is_out);
    peer_fini(&peer);
}

static void send_calls(void)
{
    struct metadata_request request;
    WIRE_DEFAULTS(metadata_request_schema, &request);
    sim_node_wake(host.other); /* its clock is read in a turn */
    sim_run_for(host.sim, NS_PER_MS);
    for (int i = 0; i < CALLS; i++) {
        if (calls[i].is_out)
            continue;
        calls[i].call = (struct peer_call){.done = on_response, .arena = &arena, .timeout_ms = 30000};
        calls[i].is_out = peer_send(&peer, &calls[i].call, API_METADATA, 12, &request) == ERR_OK;
    }
    sim_node_wake(host.other);
}

static int set_up(void **state)
{
    const char *const settings[] = {
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,OAUTHBEARER",
        *state != NULL ? *state : "listener.name.plaintext.oauthbearer.connections.max.reauth.ms=0",
        "listener.name.plaintext.oauthbearer.sasl.server.callback.handler.class=" MODULES
        "oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
        "connections.max.reauth.ms=3000",
        "ringmain.initial.scram.users=SCRAM-SHA-256=[name=ann,password=secret]",
        "listener.name.plaintext.plain.sasl.jaas.config=" MODULES "plain.PlainLoginModule required user_ann=secret;",
        "listener.name.plaintext.scram-sha-256.sasl.jaas.config=" MODULES "scram.ScramLoginModule required;"};
    sim_broker_open(&host, 1, settings, COUNT_OF(settings));
    arena_init(&arena, test_mem(), 64 << 20);
    response_count = failure_count = 0;
    return 0;
}

static int tear_down(void **state)
{
    arena_fini(&arena);
    sim_broker_close(&host);
    return 0;
}

static int link_result_count;

static void on_link_response(struct node_call *call)
{
    link_result_count++;
}

static void on_link_closed(struct node_link *link)
{
    node_link_fini(link);
}

static void pass_ms(int64_t ms)
{
    sim_node_wake(host.other);
    sim_run_for(host.sim, ms * NS_PER_MS);
}

static void a_slow_login_outlasts_the_request_that_began_it(void **state)
{
    static struct node_link link;
    static const struct metadata_request request;
    struct node_call call = {.done = on_link_response, .api_key = API_METADATA, .request = &request, .arena = &arena};
    open_peer("PLAIN", "secret"); /* for its credentials and its address */
    await_outcome();
    close_peer();
    node_link_init(&link, sim_broker_other_io(&host));
    link.security = &security;
    link.connect_timeout_ms = 500;
    node_link_aim(&link, slice_from_string(peer.endpoint.host), peer.endpoint.port);
    sim_node_stall(host.node, 3000L * NS_PER_MS);
    node_link_request(&link, &call);
    pass_ms(2000);
    assert_int_equal(link_result_count, 0);
    node_link_cancel(&link);
    pass_ms(1);
    assert_int_equal(call.err, ERR_CANCELED);
    pass_ms(1500);
    assert_true(node_link_is_up(&link));
    assert_int_equal(link_result_count, 1);

    node_link_set_epoch(&link, 2); /* a node that never responds is given up all the same */
    sim_node_stall(host.node, 32000L * NS_PER_MS);
    node_link_request(&link, &call);
    pass_ms(31000);
    assert_int_equal(call.err, ERR_TIMEOUT);
    node_link_close(&link, on_link_closed);
    pass_ms(2000);
}

static void no_call_fails_while_sessions_expire(void **state)
{
    open_peer("SCRAM-SHA-256", "secret");
    await_outcome();
    for (int round = 0; round < 200; round++) {
        send_calls();
        sim_run_for(host.sim, (round % 50 == 49 ? 2 * SESSION_MS : round % 3 * 70) * (int64_t)NS_PER_MS);
        assert_int_equal(peer.state, PEER_UP);
    }
    assert_true(response_count > 300);
    assert_int_equal(failure_count, 0);
    close_peer();
}

static void a_refused_login_ends_the_connection_with_the_reason(void **state)
{
    static const char *const cases[][3] = {{"PLAIN", "wrong", "Invalid username or password"},
                                           {"SCRAM-SHA-256", "wrong", "invalid credentials"},
                                           {"SCRAM-SHA-512", "secret", "it has PLAIN, SCRAM-SHA-256"}};
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        open_peer(cases[i][0], cases[i][1]);
        await_outcome();
        assert_int_equal(down_reason, ERR_AUTHENTICATION);
        assert_non_null(strstr(peer_failure_text(&peer, down_reason), cases[i][2]));
        close_peer();
    }
}

/* Runs a login and a re-authentication for at most so many events. True: both were completed. */
static bool run_events(int count)
{
    int wanted = response_count + CALLS;
    for (; count > 0 && peer.state != PEER_UP && peer.state != PEER_OFF; count--)
        sim_broker_turn(&host);
    if (peer.state != PEER_UP)
        return false;
    sim_run_for(host.sim, (int64_t)SESSION_MS * NS_PER_MS);
    send_calls();
    for (; count > 0 && response_count < wanted && peer.state == PEER_UP && calls[CALLS - 1].is_out; count--)
        sim_broker_turn(&host);
    return response_count == wanted;
}

static void a_peer_can_be_closed_at_any_step_of_a_login(void **state)
{
    open_peer("SCRAM-SHA-256", "secret"); /* the shard takes the memory that it keeps */
    assert_true(run_events(INT32_MAX));
    close_peer();
    size_t used = sim_node_memory_used(host.other);
    bool is_complete = false;
    for (int count = 0; !is_complete; count += 2) {
        assert_true(count < 2000);
        open_peer("SCRAM-SHA-256", "secret");
        is_complete = run_events(count);
        close_peer();
        assert_int_equal(sim_node_memory_used(host.other), used);
    }
    assert_true(failure_count > 0); /* some were closed while they held calls back */
}

static void any_allocation_of_a_login_may_fail(void **state)
{
    bool has_failed = true;
    for (uint64_t n = 1; has_failed; n++) {
        open_peer("PLAIN", "secret");
        sim_node_fail_allocation(host.other, n, false);
        bool is_complete = run_events(INT32_MAX);
        has_failed = sim_node_allocations(host.other) >= n;
        assert_true(is_complete || has_failed);
        sim_node_fail_allocation(host.other, 0, false);
        close_peer();
    }
}

/* ---- OAuth ------------------------------------------------------------------------------------------------------- */

static struct {
    int socket;
    pthread_t thread;
    pthread_mutex_t mutex;
    char token[512];
    _Atomic(int) request_count;
} provider = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static void *provider_serve(void *unused)
{
    for (int client; (client = accept(provider.socket, NULL, NULL)) >= 0; close(client)) {
        char request[2048] = "";
        size_t length = 0;
        for (ssize_t got = 1; got > 0 && strstr(request, "client_credentials") == NULL; length += (size_t)got)
            got = read(client, request + length, sizeof request - 1 - length);
        provider.request_count++;
        pthread_mutex_lock(&provider.mutex);
        dprintf(client, "HTTP/1.0 200 OK\r\n\r\n{\"access_token\":\"%s\"}", provider.token);
        pthread_mutex_unlock(&provider.mutex);
    }
    return NULL;
}

/* The token that it gives from now on is valid for TOKEN_MS. */
static void provider_issue(void)
{
    struct jaas_option lifetime = {.name = "unsecuredLoginLifetimeSeconds", .value = "100"};
    struct jaas_option subject = {.name = "unsecuredLoginStringClaim_sub", .value = "ann", .next = &lifetime};
    pthread_mutex_lock(&provider.mutex);
    const char *problem =
        jwt_make_unsecured(&(struct jaas_module){.options = &subject}, io_wall_ms(sim_broker_other_io(&host)),
                           test_mem(), &(struct page){provider.token, 0, sizeof provider.token});
    pthread_mutex_unlock(&provider.mutex);
    assert_null(problem);
}

static void open_peer_with_provider(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    char why[WHY_SIZE];
    if (!http_direct_load(why))
        skip();
    setenv("no_proxy", "*", 1);
    provider.socket = socket(AF_INET, SOCK_STREAM, 0);
    provider.request_count = 0;
    assert_int_equal(bind(provider.socket, (struct sockaddr *)&address, length), 0);
    assert_int_equal(getsockname(provider.socket, (struct sockaddr *)&address, &length), 0);
    assert_int_equal(listen(provider.socket, 8), 0);
    assert_int_equal(pthread_create(&provider.thread, NULL, provider_serve, NULL), 0);
    provider_issue();
    struct config_setting items[] = {
        {"sasl.mechanism", "OAUTHBEARER", 1},
        {"sasl.jaas.config", MODULES "oauthbearer.OAuthBearerLoginModule required clientId=ann clientSecret=x;", 2},
        {"sasl.login.read.timeout.ms", "600000", 3},
        {"sasl.oauthbearer.token.endpoint.url", arena_printf(&arena, "http://127.0.0.1:%d", ntohs(address.sin_port)),
         4}};
    open_peer_with(items, COUNT_OF(items));
    await_outcome();
}

static void close_peer_and_provider(void)
{
    close_peer();
    shutdown(provider.socket, SHUT_RDWR);
    pthread_join(provider.thread, NULL);
    close(provider.socket);
}

static void hang_jobs(int64_t ms)
{
    sim_disk_faults(sim_node_disk(host.other))->hangs_until_ns = sim_now_ns(host.sim) + ms * NS_PER_MS;
}

static void expect_prompt_responses(int duration_ms)
{
    for (int ms = 0; ms < duration_ms; ms += 500) {
        int wanted = response_count + CALLS;
        provider_issue();
        send_calls();
        sim_run_for(host.sim, 499 * (int64_t)NS_PER_MS);
        assert_int_equal(response_count, wanted);
    }
}

static void no_call_waits_for_the_next_token_while_the_last_is_valid(void **state)
{
    open_peer_with_provider();
    hang_jobs(TOKEN_MS * 96 / 100);
    expect_prompt_responses(TOKEN_MS * 3 / 2);
    assert_int_equal(provider.request_count, 2);
    close_peer_and_provider();
}

static void calls_wait_for_the_next_token_once_the_last_runs_out(void **state)
{
    open_peer_with_provider();
    hang_jobs(TOKEN_MS + 5000);
    expect_prompt_responses(TOKEN_MS * 96 / 100);
    sim_run_for(host.sim, 5000 * (int64_t)NS_PER_MS);
    int wanted = response_count + CALLS;
    provider_issue();
    send_calls();
    sim_run_for(host.sim, 5000 * (int64_t)NS_PER_MS);
    assert_int_equal(response_count, wanted);
    close_peer_and_provider();
}

static void a_peer_can_be_closed_while_it_gets_the_next_token(void **state)
{
    open_peer_with_provider();
    hang_jobs(TOKEN_MS);
    expect_prompt_responses(TOKEN_MS * 96 / 100);
    close_peer_and_provider();
    assert_int_equal(down_reason, ERR_CANCELED);
}

static struct token_renewal renewal;

static void start_renewal(void)
{
    marks_reset();
    token_renewal_start(&renewal, sim_broker_other_io(&host), security.login);
    sim_node_wake(host.other);
}

static void stop_renewal(void)
{
    token_renewal_stop(&renewal);
    while (!token_renewal_is_idle(&renewal))
        sim_broker_turn(&host);
}

/* Several sessions end while the endpoint is being asked. */
static void no_reauthentication_of_a_node_waits_for_a_slow_endpoint(void **state)
{
    open_peer_with_provider();
    start_renewal();
    hang_jobs(TOKEN_MS * 94 / 100);
    expect_prompt_responses(TOKEN_MS * 3 / 2);
    assert_mark_reached(token_is_renewed_ahead);
    assert_int_equal(provider.request_count, 2);
    stop_renewal();
    close_peer_and_provider();
}

static void an_idle_node_has_a_valid_token_for_its_next_login(void **state)
{
    open_peer_with_provider();
    start_renewal();
    for (int ms = 0; ms < TOKEN_MS * 3 / 2; ms += 1000) {
        provider_issue();
        sim_run_for(host.sim, 1000 * (int64_t)NS_PER_MS);
    }
    hang_jobs(10000);
    expect_prompt_responses(5000);
    assert_int_equal(provider.request_count, 2);
    stop_renewal();
    close_peer_and_provider();
}

static void a_failed_renewal_is_retried_with_a_growing_delay(void **state)
{
    open_peer_with_provider();
    start_renewal();
    pthread_mutex_lock(&provider.mutex);
    provider.token[0] = '\0';
    pthread_mutex_unlock(&provider.mutex);
    sim_run_for(host.sim, (int64_t)TOKEN_MS * 90 / 100 * NS_PER_MS);
    assert_int_equal(provider.request_count, 1 + 3);
    provider_issue();
    sim_run_for(host.sim, (int64_t)TOKEN_MS * 20 / 100 * NS_PER_MS);
    assert_int_equal(provider.request_count, 1 + 4);
    hang_jobs(10000);
    expect_prompt_responses(5000);
    stop_renewal();
    close_peer_and_provider();
}

static void a_stopping_node_does_not_wait_for_the_endpoint(void **state)
{
    char why[WHY_SIZE];
    open_peer_with_provider();
    start_renewal();
    stop_renewal();
    assert_false(login_request_token(security.login, 0, test_mem(), why));
    assert_non_null(strstr(why, "this node is stopping"));
    close_peer_and_provider();
}

int main(void)
{
    static char short_sessions[] = "listener.name.plaintext.oauthbearer.connections.max.reauth.ms=3000";
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_slow_login_outlasts_the_request_that_began_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(no_call_fails_while_sessions_expire, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_refused_login_ends_the_connection_with_the_reason, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_peer_can_be_closed_at_any_step_of_a_login, set_up, tear_down),
        cmocka_unit_test_setup_teardown(any_allocation_of_a_login_may_fail, set_up, tear_down),
        cmocka_unit_test_setup_teardown(no_call_waits_for_the_next_token_while_the_last_is_valid, set_up, tear_down),
        cmocka_unit_test_setup_teardown(calls_wait_for_the_next_token_once_the_last_runs_out, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_peer_can_be_closed_while_it_gets_the_next_token, set_up, tear_down),
        cmocka_unit_test_prestate_setup_teardown(no_reauthentication_of_a_node_waits_for_a_slow_endpoint, set_up,
                                                 tear_down, short_sessions),
        cmocka_unit_test_setup_teardown(an_idle_node_has_a_valid_token_for_its_next_login, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_failed_renewal_is_retried_with_a_growing_delay, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_stopping_node_does_not_wait_for_the_endpoint, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
