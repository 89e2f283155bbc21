/* Goal: files as guides, images and package managers bring them load, or it is said what to do, in whatever way they
 * were saved. Method: short files with the keys of such files, each written again as editors, systems and people do. */
#include "core/config/config.h"
#include "tests/support/test.h"

#include <stdio.h>

enum { TEXT_MAX = 4096 };

static const struct {
    const char *name, *text;
    const char *problem; /* NULL: it loads, and nothing but keys without effect is named */
    bool starts;
} files[] = {
    {"Kafka 4",
     "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.bootstrap.servers=localhost:9093\n"
     "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\ninter.broker.listener.name=PLAINTEXT\n"
     "advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n"
     "controller.listener.names=CONTROLLER\nnum.network.threads=3\nlog.dirs=/data/kafka\nlog.retention.hours=168\n"
     "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL\n",
     NULL, true},
    {"Kafka 3 with ZooKeeper, roles added",
     "broker.id=0\n# listeners = PLAINTEXT://your.host.name:9092\nlog.dirs=/data/kafka\nzookeeper.connect=zk:2181\n"
     "zookeeper.connection.timeout.ms=18000\ngroup.initial.rebalance.delay.ms=0\nprocess.roles=broker,controller\n",
     NULL, true},
    {"two listeners of a container",
     "node.id=1\nprocess.roles=broker,controller\ncontroller.quorum.voters=1@broker:29093\n"
     "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT\n"
     "listeners=PLAINTEXT://broker:29092,CONTROLLER://broker:29093,PLAINTEXT_HOST://0.0.0.0:9092\n"
     "advertised.listeners=PLAINTEXT://broker:29092,PLAINTEXT_HOST://localhost:9092\nlog.dirs=/data/kafka\n"
     "inter.broker.listener.name=PLAINTEXT\ncontroller.listener.names=CONTROLLER\n",
     NULL, true},
    {"an operator's names with ports",
     "node.id=0\nprocess.roles=broker,controller\nlisteners=CONTROLPLANE-9090://0.0.0.0:9090,PLAIN-9092://"
     "0.0.0.0:9092\n"
     "listener.security.protocol.map=CONTROLPLANE-9090:PLAINTEXT,PLAIN-9092:PLAINTEXT\nlog.dirs=/data/kafka\n"
     "controller.listener.names=CONTROLPLANE-9090\ninter.broker.listener.name=PLAIN-9092\n",
     NULL, true},
    {"Kafka 0.8", "broker.id=1\nport=9093\nhost.name=kafka1\nlog.dirs=/data/kafka\n",
     "port: this key was removed, set listeners instead", true},
    {"Kafka 0.8, told addresses", "broker.id=1\nadvertised.host.name=kafka1\nlog.dirs=/data/kafka\n",
     "advertised.host.name: this key was removed, set advertised.listeners instead", true},
    {"Kafka 0.8, brought up to date since",
     "broker.id=1\nport=9092\nlisteners=PLAINTEXT://:9092\nlog.dirs=/data/kafka\n", NULL, true},
    {"comments behind values", "node.id=1\nlog.dirs=/data/kafka\nlog.retention.hours=168  # 7 days\n",
     "A comment needs a line of its own", false},
    {"quotation marks", "node.id=\"1\"\nlog.dirs=/data/kafka\n", "Remove the quotation marks", false},
    {"an image's environment", "KAFKA_NODE_ID=1\nKAFKA_LOG_DIRS=/data/kafka\n", "did you mean log.dirs?", false},
    {"a template that nobody filled in", "broker.id={{ kafka_broker_id }}\nlog.dirs=/data/kafka\n",
     "Invalid value {{ kafka_broker_id }} for configuration broker.id", false},
    {"TLS", "node.id=1\nlisteners=PLAINTEXT://:9092,SSL://:9093\nlog.dirs=/data/kafka\nssl.client.auht=required\n",
     "did you mean ssl.client.auth?", false},
};

/* ---- ways to save a file ----------------------------------------------------------------------------------------- */

static size_t saved_with(const char *text, const char *before, const char *equals, const char *end, char *out)
{
    size_t length = (size_t)snprintf(out, TEXT_MAX, "%s", before);
    bool in_name = true;
    for (const char *c = text; *c != '\0'; c++) {
        const char *put = *c == '\n' ? end : *c == '=' && in_name ? equals : NULL;
        length += (size_t)snprintf(out + length, TEXT_MAX - length, "%.*s", put == NULL ? 1 : 9, put == NULL ? c : put);
        in_name = *c == '\n' || (in_name && *c != '=');
        assert_true(length < TEXT_MAX);
    }
    return length;
}

static const struct {
    const char *name, *before, *equals, *end;
} ways[] = {{"as it is", "", "=", "\n"},
            {"Windows", "", "=", "\r\n"},
            {"an old Mac", "", "=", "\r"},
            {"a byte-order mark", "\xef\xbb\xbf", "=", "\n"},
            {"Notepad", "\xef\xbb\xbf", "=", "\r\n"},
            {"Latin-1", "# f\xfcr K\xf6ln\n", "=", "\n"},
            {"blanks around the sign", "\n \n", " = ", "\n"},
            {"tabs", "", "\t=\t", "\n\n"},
            {"colons", "", ": ", "\n"},
            {"blanks behind the values", "", "=", "  \n"},
            {"indented", "  ", "=", "\n  "}};

static bool is_about_idle_keys(const struct config_problem *problem)
{
    return !problem->is_error && strncmp(problem->text, "keys that have no effect", 24) == 0;
}

static void files_load_or_say_what_to_do_however_they_were_saved(void **state)
{
    for (size_t i = 0; i < COUNT_OF(files); i++)
        for (size_t k = 0; k < COUNT_OF(ways); k++) {
            struct mem *mem = test_mem();
            struct arena arena;
            struct config_settings settings = {0};
            struct config_problems problems = {0};
            struct config_layers layers = {.node = &settings};
            const struct broker_config *config;
            char text[TEXT_MAX];
            size_t length = saved_with(files[i].text, ways[k].before, ways[k].equals, ways[k].end, text);
            arena_init(&arena, mem, 1 << 24);
            assert_int_equal(config_parse_properties(slice_of(text, length), &arena, &settings, &problems), ERR_OK);
            bool starts = config_load(&layers, &arena, &problems, &config) == ERR_OK, says = files[i].problem == NULL;
            for (int p = 0; p < problems.count; p++) {
                if (files[i].problem == NULL && !is_about_idle_keys(&problems.items[p]))
                    fail_msg("%s, %s: %s", files[i].name, ways[k].name, problems.items[p].text);
                says = says || strstr(problems.items[p].text, files[i].problem) != NULL;
            }
            if (starts != files[i].starts || !says)
                fail_msg("%s, %s: it %s, and does%s say \"%s\"", files[i].name, ways[k].name,
                         starts ? "loads" : "does not load", says ? "" : " not", files[i].problem);
            if (starts)
                assert_string_equal(config->log_dirs_parsed[0], "/data/kafka");
            arena_fini(&arena);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(files_load_or_say_what_to_do_however_they_were_saved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
