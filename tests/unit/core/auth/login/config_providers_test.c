/* Goal: variables get their values as under Kafka, and one without a value never becomes a password.
 * Method: settings and files on a simulated disk. */
#include "core/auth/login/config_providers.h"

#include "io/sim/sim.h"
#include "tests/support/test.h"

#define PACKAGE "org.apache.kafka.common.config.provider."

static const char providers[] = "listeners=SASL_SSL://:9093\n"
                                "config.providers=file, dir,env,vault\n"
                                "config.providers.file.class=" PACKAGE "FileConfigProvider\n"
                                "config.providers.dir.class=" PACKAGE "DirectoryConfigProvider\n"
                                "config.providers.dir.param.allowed.paths=/other,/secrets/\n"
                                "config.providers.env.class=" PACKAGE "EnvVarConfigProvider\n"
                                "config.providers.env.param.allowlist.pattern=TEST_.*\n"
                                "config.providers.vault.class=com.example.Vault\n";

static struct sim *sim;
static struct fs *fs;
static struct arena arena;
static struct config_settings settings;
static struct config_problems problems;

static void put_file(const char *path, const char *text)
{
    assert_int_equal(fs_write_file(fs, path, text, strlen(text)), ERR_OK);
}

static int set_up(void **state)
{
    sim = sim_open(&(struct sim_options){.seed = 1});
    fs = sim_disk_fs(sim_node_disk(sim_node_open(sim, &(struct sim_node_options){0})));
    arena_init(&arena, test_mem(), 1 << 24);
    assert_int_equal(fs_make_directories(fs, "/secrets"), ERR_OK);
    put_file("/secrets/all.properties", "user=ann\npass:word=x\nnested=${env:TEST_SECRET}\n");
    put_file("/secrets/key", "line 1\nline 2\n");
    put_file("/secrets2", "outside");
    return setenv("TEST_SECRET", "hunter2", 1) | setenv("OTHER_SECRET", "hunter3", 1);
}

static int tear_down(void **state)
{
    arena_fini(&arena);
    sim_close(sim);
    return 0;
}

static const char *resolve_with(const char *others, const char *key, const char *value)
{
    settings = (struct config_settings){0};
    problems = (struct config_problems){0};
    const char *text = arena_printf(&arena, "%s=%s\n%s", key, value, others);
    assert_int_equal(config_parse_properties(slice_from_string(text), &arena, &settings, &problems), ERR_OK);
    assert_int_equal(config_providers_resolve(fs, &arena, &settings, &problems), ERR_OK);
    return config_setting(&settings, key);
}

static void variables_are_replaced_once(void **state)
{
    static const char *const cases[][2] = {
        {"${env:TEST_SECRET}", "hunter2"},
        {"a${env:TEST_SECRET}b${file:/secrets/all.properties:user}c", "ahunter2bannc"},
        {"${dir:/secrets:key}", "line 1\nline 2\n"},
        {"${file:/secrets/all.properties:nested}", "${env:TEST_SECRET}"},
        {"${unlisted:TEST_SECRET} ${env} ${env:TEST_SECRET", "${unlisted:TEST_SECRET} ${env} ${env:TEST_SECRET"},
        {"$${env:TEST_SECRET}}", "$hunter2}"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        assert_string_equal(resolve_with(providers, "broker.rack", cases[i][0]), cases[i][1]);
        assert_int_equal(problems.count, 0);
        assert_null(config_setting(&settings, "config.providers.env.class"));
    }
}

static void a_variable_without_a_value_is_an_error_that_names_the_key_and_no_secret(void **state)
{
    static const char *const cases[][2] = {
        {"${env:TEST_MISSING}", "is not set"},
        {"${env:OTHER_SECRET}", "allowlist.pattern"},
        {"${env:/path:TEST_SECRET}", "takes no path"},
        {"${file:/secrets/all.properties:absent}", "no such key"},
        {"${file:/absent:user}", "cannot read /absent"},
        {"${dir:/:secrets2}", "allowed.paths"},
        {"${dir:/secrets:../secrets2}", "allowed.paths"},
        {"${vault:a:b}", "config.providers.vault.class=com.example.Vault"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        resolve_with(providers, "sasl.jaas.config", arena_printf(&arena, "${env:TEST_SECRET} %s", cases[i][0]));
        assert_int_equal(problems.error_count, 1);
        assert_int_equal(problems.items[0].line, 1);
        assert_non_null(strstr(problems.items[0].text, "sasl.jaas.config: "));
        assert_non_null(strstr(problems.items[0].text, cases[i][1]));
        assert_null(strstr(problems.items[0].text, "hunter"));
    }
}

static void a_leftover_in_a_node_without_security_is_only_a_warning(void **state)
{
    resolve_with("config.providers=env\n", "ssl.keystore.password", "${env:SECRET}");
    assert_int_equal(problems.count, 1);
    assert_int_equal(problems.error_count, 0);
    resolve_with("config.providers=env\n", "broker.rack", "${env:RACK}");
    assert_int_equal(problems.error_count, 1);
}

static void a_placeholder_is_never_a_secret(void **state)
{
    static const char *const values[] = {"${file:/secrets/all.properties:user}", "x=\"${PASSWORD}\";", "${A:-b}"};
    for (int i = 0; i < config_broker_key_count; i++)
        for (size_t k = 0; k < COUNT_OF(values) && config_key_sensitive(&config_broker_keys[i]); k++) {
            assert_null(strstr(resolve_with("listeners=SASL_SSL://:1\n", config_broker_keys[i].name, values[k]), "${"));
            assert_int_equal(problems.error_count, 1);
        }
    resolve_with("", "other.prefix.storage.aws.secret.access.key", "${env:SECRET}");
    assert_int_equal(problems.error_count, 1);
    assert_string_equal(resolve_with("", "delegation.token.secret.key", "a${%}b${c"), "a${%}b${c");
    assert_string_equal(resolve_with(providers, "ssl.key.password", "${file:/secrets/all.properties:nested}"),
                        "${env:TEST_SECRET}");
}

static void listeners_from_a_variable_count_as_security(void **state)
{
    put_file("/secrets/protocol", "SASL_PLAINTEXT");
    const char *others = strstr(providers, "config.providers=");
    resolve_with(arena_printf(&arena, "listeners=${dir:/secrets:protocol}://:1\n%s", others), "sasl.jaas.config",
                 "${env:TEST_MISSING}");
    assert_int_equal(problems.error_count, 1);
}

static void an_empty_variable_does_not_select_the_authorities_of_the_system(void **state)
{
    put_file("/secrets/empty", "\n");
    assert_string_not_equal(resolve_with(providers, "ssl.truststore.certificates", "${dir:/secrets:empty}"), "\n");
    assert_int_equal(problems.error_count, 1);
}

static void a_dynamic_provider_does_not_get_around_the_allowed_paths_of_the_file(void **state)
{
    static const char text[] = "config.providers=own\nconfig.providers.own.class=" PACKAGE "DirectoryConfigProvider\n"
                               "ssl.key.password=${own:/:secrets2}\n";
    struct config_settings file = {0}, dynamic = {0};
    struct config_layers layers = {.node = &file, .broker = &dynamic};
    struct config_resolved resolved;
    assert_int_equal(config_parse_properties(slice_from_string(text), &arena, &dynamic, &problems), ERR_OK);
    assert_int_equal(config_providers_resolve_layers(fs, &arena, &file, &layers, &resolved), ERR_OK);
    assert_string_equal(config_setting(resolved.layers.broker, "ssl.key.password"), "outside");
    assert_int_equal(config_parse_properties(slice_from_string(providers), &arena, &file, &problems), ERR_OK);
    assert_int_equal(config_providers_resolve_layers(fs, &arena, &file, &layers, &resolved), ERR_OK);
    assert_string_not_equal(config_setting(resolved.layers.broker, "ssl.key.password"), "outside");
    assert_non_null(config_resolved_problem(&resolved, "ssl.key.password"));
}

static void a_password_may_have_an_escaped_surrogate_pair(void **state)
{
    assert_string_equal(resolve_with("", "ssl.key.password", "a\\ud83d\\uDE00b"), "a\xf0\x9f\x98\x80"
                                                                                  "b");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(variables_are_replaced_once),
        cmocka_unit_test(a_variable_without_a_value_is_an_error_that_names_the_key_and_no_secret),
        cmocka_unit_test(a_leftover_in_a_node_without_security_is_only_a_warning),
        cmocka_unit_test(a_placeholder_is_never_a_secret),
        cmocka_unit_test(listeners_from_a_variable_count_as_security),
        cmocka_unit_test(an_empty_variable_does_not_select_the_authorities_of_the_system),
        cmocka_unit_test(a_dynamic_provider_does_not_get_around_the_allowed_paths_of_the_file),
        cmocka_unit_test(a_password_may_have_an_escaped_surrogate_pair),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
