/* Goal: a listener gets its own value of a key, and a setting that would be misread keeps the node from starting. */
#include "core/config/listener_keys.h"
#include "tests/support/test.h"

static struct arena arena;
static struct config_problems problems;

static struct config_settings *parse(const char *text)
{
    struct config_settings *settings = ARENA_NEW(&arena, struct config_settings);
    problems = (struct config_problems){0};
    assert_int_equal(config_parse_properties(slice_from_string(text), &arena, settings, &problems), ERR_OK);
    return settings;
}

/* All problems of a file, one per line, each starting with "error" or "warning". */
static const char *problems_of(const char *text)
{
    const struct broker_config *config;
    const char *all = "";
    enum err err = config_load(&(struct config_layers){.node = parse(text)}, &arena, &problems, &config);
    assert_int_equal(err, problems.error_count > 0 ? ERR_INVALID : ERR_OK);
    for (int i = 0; i < problems.count; i++)
        all = arena_printf(&arena, "%s%s %s\n", all, problems.items[i].is_error ? "error" : "warning",
                           problems.items[i].text);
    return all;
}

static void the_most_specific_name_wins(void **state)
{
    struct config_layers layers = {.node = parse("ssl.keystore.type=PEM\n"
                                                 "listener.name.out.ssl.keystore.type=PKCS12\n"
                                                 "listener.name.OUT.plain.sasl.jaas.config=own\n"
                                                 "listener.name.out.sasl.jaas.config=common\n")};
    assert_string_equal(config_listener_value(&layers, "OUT", NULL, "ssl.keystore.type"), "PKCS12");
    assert_string_equal(config_listener_value(&layers, "OU", NULL, "ssl.keystore.type"), "PEM");
    assert_string_equal(config_listener_value(&layers, NULL, NULL, "ssl.keystore.type"), "PEM");
    assert_string_equal(config_listener_value(&layers, "OUT", NULL, "ssl.truststore.type"), "JKS");
    assert_string_equal(config_listener_value(&layers, "OUT", "PLAIN", "sasl.jaas.config"), "own");
    assert_string_equal(config_listener_value(&layers, "OUT", "GSSAPI", "sasl.jaas.config"), "common");
    assert_null(config_listener_override(&layers, "IN", NULL, "ssl.keystore.type"));
}

static void of_two_spellings_the_one_that_kafka_reads_wins(void **state)
{
    struct config_layers layers = {.node = parse("listener.name.OUT.ssl.client.auth=none\n"
                                                 "listener.name.out.ssl.client.auth=required\n"
                                                 "listener.name.Out.ssl.client.auth=requested\n"
                                                 "listener.name.out.PLAIN.sasl.jaas.config=ignored\n"
                                                 "listener.name.out.plain.sasl.jaas.config=read\n")};
    assert_string_equal(config_listener_value(&layers, "OUT", NULL, "ssl.client.auth"), "required");
    assert_string_equal(config_listener_value(&layers, "OUT", "PLAIN", "sasl.jaas.config"), "read");
}

static void a_dynamic_setting_wins_only_if_its_key_may_change(void **state)
{
    struct tls_settings tls;
    struct config_layers layers = {.node = parse("ssl.keystore.location=/old\nssl.key.password= secret  \n"),
                                   .cluster = parse("listener.name.out.ssl.truststore.location=/all\n"),
                                   .broker = parse("listener.name.out.ssl.keystore.location=/new\n"
                                                   "listener.name.out.ssl.principal.mapping.rules=RULE:.*/a/\n")};
    assert_int_equal(config_tls_settings(&layers, "OUT", &arena, &tls), ERR_OK);
    assert_string_equal(tls.keystore_location.key, "listener.name.out.ssl.keystore.location");
    assert_string_equal(tls.keystore_location.value, "/new");
    assert_string_equal(tls.key_password.value, "secret");
    assert_string_equal(tls.mapping_rules.value, "DEFAULT");
    assert_null(tls.truststore_location.value);
}

static void a_setting_that_would_be_misread_is_an_error_that_names_its_key(void **state)
{
    static const char *const cases[][2] = {
        {"listener.name.ssl.ssl.client.auth=REQUIRED", "error listener.name.ssl.ssl.client.auth: Invalid value"},
        {"listener.name.ssl.ssl.client.auht=required", "error listener.name.ssl.ssl.client.auht: unknown broker key"},
        {"ssl.trustore.location=/ca", "error ssl.trustore.location: unknown broker key"},
        {"ssl.engine.factory.class=org.example.Engine", "error ssl.engine.factory.class: Java plugins"},
        {"listener.name.ssl.principal.builder.class=a.B", "error listener.name.ssl.principal.builder.class: Java"},
        {"listener.name.tls.ssl.client.auth=required", "error listener.name.tls.ssl.client.auth: there is no such"},
        {"listener.name.tls.ssl.client.auth=none", "warning listener.name.tls.ssl.client.auth: there is no such"},
        {"listener.name.ssl.out.ssl.client.auth=required", "error listener.name.ssl.out.ssl.client.auth: there is no"},
        {"listener.name.tls.ssl.truststore.location=/ca", "error listener.name.tls.ssl.truststore.location: there is"},
        {"listener.name.tls.ssl.keystore.type=PEM", "warning listener.name.tls.ssl.keystore.type: there is no such"},
        {"listener.name.a.sasl.oauthbearer.expected.issuer=x", "warning listener.name.a.sasl.oauthbearer.expected."},
        {"listener.name.SSL.ssl.client.auth=none", "warning listener.name.SSL.ssl.client.auth: Apache Kafka ignores"},
        {"tls.client.auth=none", "warning tls.client.auth: unknown broker key"},
        {"tls.client.auth=required", "error tls.client.auth: unknown broker key"},
        {"tls.client.auth.file=/run/secrets/a", "error tls.client.auth.file: unknown broker key"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const char *all = problems_of(arena_printf(&arena, "listeners=SSL://:9093\n%s", cases[i][0]));
        if (strstr(all, cases[i][1]) == NULL)
            fail_msg("%s: %s", cases[i][0], all);
    }
}

static void an_audience_for_an_unknown_listener_is_an_error_if_a_sasl_listener_has_none(void **state)
{
    const char *all = problems_of("listeners=SASL_PLAINTEXT://:9093\n"
                                  "listener.name.sasl.oauthbearer.sasl.oauthbearer.expected.audience=kafka");
    assert_non_null(strstr(all, "error listener.name.sasl.oauthbearer.sasl.oauthbearer.expected.audience: there is"));
}

static void a_key_under_a_misspelled_mechanism_is_reported(void **state)
{
#define SASL_PREFIX "listeners=SASL_SSL://:9093\nlistener.name.sasl_ssl."
    assert_non_null(strstr(problems_of(SASL_PREFIX "oauth.sasl.oauthbearer.expected.issuer=x"), "error listener."));
    assert_non_null(strstr(problems_of(SASL_PREFIX "scram-sha256.connections.max.reauth.ms=1"), "warning listener."));
    assert_string_equal(problems_of(SASL_PREFIX "scram-sha-256.connections.max.reauth.ms=1"), "");
    assert_string_equal(problems_of(SASL_PREFIX "sasl.oauthbearer.expected.issuer=x"), "");
}

static void a_listener_is_not_more_open_than_in_kafka_without_a_word(void **state)
{
#define MAP "listeners=OUT://:9093\nlistener.security.protocol.map="
    assert_non_null(strstr(problems_of(MAP "OUT:PLAINTEXT,OUT:SASL_SSL"), "error listener.security.protocol.map"));
    assert_non_null(strstr(problems_of(MAP "out:SSL,IN:SSL, OUT:SASL_SSL"), "error listener.security.protocol.map"));
    assert_non_null(strstr(problems_of(MAP "OUT:SASL_SSL,OUT:SSL"), "warning listener.security.protocol.map"));
    assert_string_equal(problems_of(MAP "OUT:SSL,IN:SSL,OUT:SSL,IN:PLAINTEXT"), "");
#define COMBINED                                                                                                       \
    "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:9093\n"                          \
    "controller.listener.names=C\nlisteners=C://:9093,"
    assert_non_null(strstr(problems_of(COMBINED "SSL://:9092"), "warning listener.security.protocol.map: the lis"));
    assert_string_equal(problems_of(COMBINED "PLAINTEXT://:9092"), "");
}

static void a_controller_accepts_the_keys_of_the_brokers_listeners(void **state)
{
    const char *all = problems_of("process.roles=controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:9093\n"
                                  "listeners=C://:9093\ncontroller.listener.names=C\n"
                                  "listener.security.protocol.map=C:SSL,OUT:SSL\n"
                                  "listener.name.out.ssl.client.auth=required\n"
                                  "listener.name.d.ssl.client.auth=required\n");
    assert_non_null(strstr(all, "warning listener.name.out.ssl.client.auth"));
    assert_non_null(strstr(all, "error listener.name.d.ssl.client.auth"));
}

static void a_broker_accepts_the_key_of_a_mapped_listener_if_all_its_own_authenticate(void **state)
{
#define MAPPED                                                                                                         \
    "listeners=IN://:9092\ninter.broker.listener.name=IN\nlistener.security.protocol.map=IN:SSL,OUT:SSL\n"             \
    "listener.name.out.ssl.client.auth=required\n"
    assert_non_null(strstr(problems_of(MAPPED), "error listener.name.out.ssl.client.auth"));
    assert_non_null(strstr(problems_of(MAPPED "listener.name.in.ssl.client.auth=required\n"),
                           "warning listener.name.out.ssl.client.auth"));
}

static void a_committed_setting_does_not_change_the_protocol_of_a_listener(void **state)
{
    static const char *const settings[] = {"listeners=PLAINTEXT://:9093",
                                           "listener.security.protocol.map=SSL:PLAINTEXT"};
    for (size_t i = 0; i < COUNT_OF(settings); i++) {
        const struct broker_config *config;
        struct config_problems skipped;
        struct config_layers layers = {.node = parse("listeners=SSL://:9093"), .broker = parse(settings[i])};
        assert_int_equal(config_load_committed(&layers, &arena, &skipped, &config), ERR_OK);
        assert_int_equal(config->listeners_parsed[0].security, CONFIG_SSL);
        assert_int_equal(skipped.count, 1);
    }
}

static void secrets_are_not_repeated_in_problems(void **state)
{
    const char *all = problems_of("listener.name.plaintext.ssl.keystore.pasword=hunter2\n");
    assert_non_null(strstr(all, "did you mean listener.name.plaintext.ssl.keystore.password?"));
    assert_null(strstr(all, "hunter2"));
    all = problems_of("ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n-----END PRIVATE KEY-----\n");
    assert_non_null(strstr(all, "error ssl.keystore.key: the PEM text is incomplete"));
    assert_null(strstr(all, "c2VjcmV0"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_most_specific_name_wins),
        cmocka_unit_test(of_two_spellings_the_one_that_kafka_reads_wins),
        cmocka_unit_test(a_dynamic_setting_wins_only_if_its_key_may_change),
        cmocka_unit_test(a_setting_that_would_be_misread_is_an_error_that_names_its_key),
        cmocka_unit_test(an_audience_for_an_unknown_listener_is_an_error_if_a_sasl_listener_has_none),
        cmocka_unit_test(a_key_under_a_misspelled_mechanism_is_reported),
        cmocka_unit_test(a_listener_is_not_more_open_than_in_kafka_without_a_word),
        cmocka_unit_test(a_controller_accepts_the_keys_of_the_brokers_listeners),
        cmocka_unit_test(a_broker_accepts_the_key_of_a_mapped_listener_if_all_its_own_authenticate),
        cmocka_unit_test(a_committed_setting_does_not_change_the_protocol_of_a_listener),
        cmocka_unit_test(secrets_are_not_repeated_in_problems),
    };
    arena_init(&arena, test_mem(), 64 << 20);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_fini(&arena);
    return failed;
}
