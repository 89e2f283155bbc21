/* Goal: the security settings of Bitnami's image have the meaning that they have there. */
#include "net/start/environment.h"
#include "tests/support/test.h"

static struct arena arena;

/* "": it is not set. */
#define VALUE_OF(key, ...) value_of(key, (const char *const[]){__VA_ARGS__, NULL})

static const char *value_of(const char *key, const char *const *variables)
{
    struct config_settings settings = {0};
    struct config_problems problems = {0};
    assert_int_equal(environment_read((char *const *)variables, NULL, &arena, &settings, &problems), ERR_OK);
    assert_int_equal(problems.count, 0);
    const char *value = config_setting(&settings, key);
    return value == NULL ? "" : value;
}

static void the_variables_for_client_certificates_become_keys(void **state)
{
    assert_string_equal(VALUE_OF("ssl.client.auth", "KAFKA_TLS_CLIENT_AUTH=required"), "required");
    assert_string_equal(VALUE_OF("tls.client.auth", "KAFKA_TLS_CLIENT_AUTH=required"), "");
    assert_string_equal(VALUE_OF("listener.name.my_tls.ssl.client.auth", "KAFKA_TLS_MY_TLS_CLIENT_AUTH=required"),
                        "required");
    assert_string_equal(VALUE_OF("ssl.client.auth", "KAFKA_CFG_SSL_CLIENT_AUTH=required", "KAFKA_TLS_CLIENT_AUTH=none"),
                        "required");
}

static void an_ssl_listener_of_bitnami_requires_certificates_by_default(void **state)
{
    const char *named = "KAFKA_CFG_LISTENERS=IN://:9091,OUT://:9092", *ssl = "KAFKA_CFG_LISTENERS=SSL://:9092";
    assert_string_equal(VALUE_OF("ssl.client.auth", ssl), "required");
    assert_string_equal(VALUE_OF("ssl.client.auth", ssl, "KAFKA_TLS_CLIENT_AUTH="), "required");
    assert_string_equal(VALUE_OF("ssl.client.auth", ssl, "KAFKA_TLS_CLIENT_AUTH=none"), "none");
    assert_string_equal(VALUE_OF("ssl.client.auth", "KAFKA_LISTENERS=SSL://:9092"), "");
    assert_string_equal(
        VALUE_OF("ssl.client.auth", named, "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=IN:PLAINTEXT, OUT:SSL"),
        "required");
    assert_string_equal(
        VALUE_OF("ssl.client.auth", named, "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=OUTER:SSL,OUT:SASL_SSL"), "");
}

static void client_certificates_without_a_trust_store_are_refused(void **state)
{
    const char *variables[] = {"KAFKA_CFG_LISTENERS=SSL://:9092", "KAFKA_CFG_SSL_KEYSTORE_LOCATION=/key", NULL};
    struct config_settings settings = {0};
    struct config_problems problems = {0};
    assert_int_equal(environment_read((char *const *)variables, NULL, &arena, &settings, &problems), ERR_OK);
    assert_int_equal(problems.error_count, 1);
    assert_string_equal(VALUE_OF("ssl.client.auth", variables[0], variables[1], "KAFKA_TLS_CLIENT_AUTH=none"), "none");
    assert_string_equal(
        VALUE_OF("ssl.client.auth", variables[0], variables[1], "KAFKA_CFG_SSL_TRUSTSTORE_LOCATION=/ca"), "required");
}

static void the_file_name_of_the_trust_store_is_required_as_in_kafkas_image(void **state)
{
    const char *key = "KAFKA_SSL_KEYSTORE_FILENAME=key", *auth = "KAFKA_SSL_CLIENT_AUTH=required";
    const char *variables[] = {"KAFKA_ADVERTISED_LISTENERS=SSL://a:9092", key, auth,
                               "KAFKA_SSL_TRUSTSTORE_FILENAME=", NULL};
    struct config_settings settings = {0};
    struct config_problems problems = {0};
    assert_int_equal(environment_read((char *const *)variables, NULL, &arena, &settings, &problems), ERR_OK);
    assert_int_equal(problems.error_count, 1);
    assert_string_equal(VALUE_OF("ssl.client.auth", variables[0], key, auth, "KAFKA_SSL_TRUSTSTORE_FILENAME=ca"),
                        "required");
    assert_string_equal(VALUE_OF("ssl.client.auth", "KAFKA_LISTENERS=SASL_SSL://:9092", key, auth), "required");
}

static void an_empty_variable_of_bitnami_does_not_remove_the_authorizer(void **state)
{
    assert_string_equal(
        VALUE_OF("authorizer.class.name", "KAFKA_AUTHORIZER_CLASS_NAME=a.B", "KAFKA_CFG_AUTHORIZER_CLASS_NAME="),
        "a.B");
}

static void no_key_weakens_a_variable_that_requires_certificates(void **state)
{
    const char *required = "KAFKA_TLS_CLIENT_AUTH=required";
    assert_string_equal(VALUE_OF("ssl.client.auth", required, "KAFKA_CFG_SSL_CLIENT_AUTH=none"), "required");
    assert_string_equal(VALUE_OF("ssl.client.auth", required, "KAFKA_SSL_CLIENT_AUTH=requested"), "required");
    assert_string_equal(VALUE_OF("listener.name.out.ssl.client.auth", "KAFKA_TLS_OUT_CLIENT_AUTH=required",
                                 "KAFKA_CFG_LISTENER_NAME_OUT_SSL_CLIENT_AUTH=none"),
                        "required");
}

static void the_names_of_sasl_listeners_keep_their_underscore(void **state)
{
    assert_string_equal(
        VALUE_OF("listener.name.sasl_ssl.ssl.client.auth", "KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=required"),
        "required");
    assert_string_equal(VALUE_OF("listener.name.sasl_plaintext.plain.sasl.jaas.config",
                                 "KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=x"),
                        "x");
    assert_string_equal(
        VALUE_OF("listener.name.sasl.ssl.client.auth", "KAFKA_CFG_LISTENER_NAME_SASL_SSL_CLIENT_AUTH=required"),
        "required");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_variables_for_client_certificates_become_keys),
        cmocka_unit_test(an_ssl_listener_of_bitnami_requires_certificates_by_default),
        cmocka_unit_test(client_certificates_without_a_trust_store_are_refused),
        cmocka_unit_test(the_file_name_of_the_trust_store_is_required_as_in_kafkas_image),
        cmocka_unit_test(an_empty_variable_of_bitnami_does_not_remove_the_authorizer),
        cmocka_unit_test(no_key_weakens_a_variable_that_requires_certificates),
        cmocka_unit_test(the_names_of_sasl_listeners_keep_their_underscore),
    };
    arena_init(&arena, test_mem(), 1 << 20);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_fini(&arena);
    return failed;
}
