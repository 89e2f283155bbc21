/* Goal:   a reload does not give the connections to other nodes stores that those nodes would reject, and
 *         renewed stores are loaded without a request.
 * Method: the contexts of a node that is not started, with its stores on the disk of a simulated one. */
#include "io/base/duration.h"
#include "io/reactor/fs.h"
#include "io/sim/sim_drive.h"
#include "net/broker/node_tls.h"
#include "net/broker/shard.h"
#include "tests/support/sim_broker.h"
#include "tests/support/test.h"
#include "tests/support/test_certificates.h"

#define CONTROLLER "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://10.0.0.1:9093\n"
#define BROKER     "process.roles=broker\nnode.id=2\nlisteners=PLAINTEXT://10.0.0.2:9092\n"
#define COMMON                                                                                                         \
    "controller.quorum.voters=1@10.0.0.1:9093\ncontroller.listener.names=CONTROLLER\n"                                 \
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL\nssl.client.auth=required\n"                    \
    "ssl.keystore.location=/tls/keys\nssl.truststore.location=/tls/trust\n"

enum { CHECK_MS = 5000 };

static int refusal_count;
static struct sim_broker host;
static struct config_settings settings, unresolved;
static struct image image;
static struct shard control;
static struct node_tls *tls;
static struct test_identity authority, other_authority;

static void write_store(const char *path, const char *first, const char *second)
{
    const char *text = arena_printf(&host.arena, "%s%s", first, second);
    assert_int_equal(fs_write_file(sim_disk_fs(sim_node_disk(host.node)), path, text, strlen(text)), ERR_OK);
}

/* Each call has a shorter lifetime, by which the certificate in use is recognized. */
static void write_keys(const struct test_identity *issuer, const char *usage)
{
    static int seconds = 80000;
    const struct test_identity own =
        test_identity_new(&host.arena, (struct test_identity_options){.name = "node",
                                                                      .issuer = issuer,
                                                                      .alternative_names = "IP:10.0.0.1",
                                                                      .seconds = seconds -= 1000,
                                                                      .usage = usage});
    write_store("/tls/keys", own.key, own.certificate);
}

static void load(const char *properties)
{
    const struct broker_config *config;
    struct config_problems problems = {0};
    char why[WHY_SIZE];
    settings = (struct config_settings){0};
    assert_int_equal(config_parse_properties(slice_from_string(properties), &host.arena, &settings, &problems), ERR_OK);
    image.layers.node = &settings;
    assert_int_equal(config_load(&image.layers, &host.arena, &problems, &config), ERR_OK);
    image.config = config;
    assert_int_equal(node_tls_open(&control, config, &unresolved, &tls), ERR_OK);
    assert_int_equal(node_tls_load(tls, &image.layers, why), ERR_OK);
}

static bool reload_takes_keys(void)
{
    int64_t before_ms = node_tls_expiry_ms(tls);
    node_tls_reload(tls);
    while (!node_tls_is_idle(tls))
        sim_broker_turn(&host);
    return node_tls_expiry_ms(tls) != before_ms;
}

static void count_refusal(const struct sim *sim, int node, const char *line, size_t length)
{
    refusal_count += memmem(line, length, "were not reloaded", strlen("were not reloaded")) != NULL;
}

static void start_checks(void)
{
    assert_int_equal(node_tls_watch(tls), ERR_OK);
    sim_run_for(host.sim, CHECK_MS / 2 * NS_PER_MS);
}

static bool checks_take_keys(int count)
{
    int64_t before_ms = node_tls_expiry_ms(tls);
    sim_run_for(host.sim, (int64_t)count * CHECK_MS * NS_PER_MS);
    return node_tls_expiry_ms(tls) != before_ms;
}

static int set_up(void **state)
{
    refusal_count = 0;
    sim_broker_print = count_refusal;
    sim_broker_open(&host, 1, NULL, 0);
    unresolved = (struct config_settings){0};
    control = (struct shard){.io = broker_control(host.broker)->io, .image = &image};
    authority = test_identity_new(&host.arena, (struct test_identity_options){.name = "authority"});
    other_authority = test_identity_new(&host.arena, (struct test_identity_options){.name = "other"});
    assert_int_equal(fs_make_directories(sim_disk_fs(sim_node_disk(host.node)), "/tls"), ERR_OK);
    write_store("/tls/trust", authority.certificate, "");
    write_keys(&authority, NULL);
    return 0;
}

static int tear_down(void **state)
{
    node_tls_stop(tls);
    node_tls_close(tls);
    sim_broker_close(&host);
    return 0;
}

static void reject_and_then_change_the_authority(void)
{
    write_keys(&authority, "serverAuth");
    assert_false(reload_takes_keys());
    write_keys(&other_authority, NULL);
    assert_false(reload_takes_keys());
    write_store("/tls/trust", authority.certificate, other_authority.certificate);
    assert_true(reload_takes_keys());
    write_store("/tls/trust", authority.certificate, "");
    write_keys(&other_authority, NULL);
    assert_false(reload_takes_keys());
    write_store("/tls/trust", other_authority.certificate, "");
    assert_true(reload_takes_keys());
}

static void a_controller_keeps_the_stores_that_its_peers_accept(void **state)
{
    load(CONTROLLER COMMON);
    reject_and_then_change_the_authority();
}

static void a_broker_keeps_the_stores_that_the_controllers_accept(void **state)
{
    load(BROKER COMMON);
    reject_and_then_change_the_authority();
}

/* The controllers may have another authority than the brokers, or ask for no certificate. */
static void stores_that_never_accepted_each_other_are_reloaded(void **state)
{
    write_keys(&other_authority, "clientAuth");
    load(BROKER COMMON);
    write_keys(&other_authority, "clientAuth");
    assert_true(reload_takes_keys());
}

static void a_listener_without_client_certificates_needs_no_client_usage(void **state)
{
    load(CONTROLLER COMMON "listener.name.controller.ssl.client.auth=none\n");
    write_keys(&authority, "serverAuth");
    assert_true(reload_takes_keys());
}

static void a_variable_that_has_lost_its_value_requires_no_certificates(void **state)
{
    static const char providers[] =
        "ssl.client.auth=${dir:/tls:auth}\nconfig.providers=dir\n"
        "config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n";
    struct config_problems problems = {0};
    assert_int_equal(config_parse_properties(slice_from_string(providers), &host.arena, &unresolved, &problems),
                     ERR_OK);
    write_store("/tls/auth", "none", "");
    load(CONTROLLER COMMON);
    write_keys(&authority, NULL);
    assert_true(reload_takes_keys());
    assert_int_equal(fs_rename(sim_disk_fs(sim_node_disk(host.node)), "/tls/auth", "/tls/gone"), ERR_OK);
    write_keys(&authority, NULL);
    assert_false(reload_takes_keys());
}

/* This broker has TLS only on its connections to the controllers. */
static void new_content_is_loaded_once_two_checks_have_seen_it(void **state)
{
    load(BROKER COMMON);
    start_checks();
    assert_false(checks_take_keys(3));
    write_keys(&authority, NULL);
    assert_false(checks_take_keys(1));
    assert_true(checks_take_keys(1));
}

static void a_store_that_is_missing_or_incomplete_for_a_moment_is_not_reported(void **state)
{
    load(CONTROLLER COMMON);
    start_checks();
    assert_int_equal(fs_unlink(sim_disk_fs(sim_node_disk(host.node)), "/tls/keys"), ERR_OK);
    assert_false(checks_take_keys(1));
    write_store("/tls/keys", authority.key, "");
    assert_false(checks_take_keys(1));
    write_keys(&authority, NULL);
    assert_true(checks_take_keys(2));
    assert_int_equal(refusal_count, 0);
}

static void a_broken_store_is_reported_once_and_a_later_good_one_is_loaded(void **state)
{
    load(CONTROLLER COMMON);
    start_checks();
    write_store("/tls/keys", authority.key, "");
    assert_false(checks_take_keys(10));
    assert_int_equal(refusal_count, 1);
    write_keys(&other_authority, NULL);
    assert_false(reload_takes_keys());
    assert_false(checks_take_keys(10));
    assert_int_equal(refusal_count, 2);
    write_keys(&authority, NULL);
    assert_true(checks_take_keys(2));
}

static void the_checks_can_be_turned_off(void **state)
{
    load(CONTROLLER COMMON "ringmain.ssl.reload.interval.ms=0\n");
    start_checks();
    write_keys(&authority, NULL);
    assert_false(checks_take_keys(10));
    assert_true(reload_takes_keys());
}

#define TLS_TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TLS_TEST(a_controller_keeps_the_stores_that_its_peers_accept),
        TLS_TEST(a_broker_keeps_the_stores_that_the_controllers_accept),
        TLS_TEST(stores_that_never_accepted_each_other_are_reloaded),
        TLS_TEST(a_listener_without_client_certificates_needs_no_client_usage),
        TLS_TEST(a_variable_that_has_lost_its_value_requires_no_certificates),
        TLS_TEST(new_content_is_loaded_once_two_checks_have_seen_it),
        TLS_TEST(a_store_that_is_missing_or_incomplete_for_a_moment_is_not_reported),
        TLS_TEST(a_broken_store_is_reported_once_and_a_later_good_one_is_loaded),
        TLS_TEST(the_checks_can_be_turned_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
