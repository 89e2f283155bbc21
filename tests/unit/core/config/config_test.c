/* Goal: settings are read as Kafka reads them, and everything wrong in them is said at once.
 * Method: texts with known meaning; every table default; every failing allocation. */
#include "core/config/config.h"
#include "tests/support/pages/pages.h"

#include "tests/support/test.h"

#include <stdio.h>

struct fixture {
    struct mem *mem;
    struct arena arena;
    struct config_settings settings;
    struct config_problems problems;
    const struct broker_config *config;
};

static struct fixture begin(void)
{
    struct fixture f = {.mem = test_mem()};
    arena_init(&f.arena, f.mem, 1 << 24);
    return f;
}

static enum err load(struct fixture *f, const char *text)
{
    enum err err = config_parse_properties(slice_from_string(text), &f->arena, &f->settings, &f->problems);
    if (err == ERR_NO_MEMORY)
        return err;
    struct config_layers layers = {.node = &f->settings};
    return config_load(&layers, &f->arena, &f->problems, &f->config);
}

static void end(struct fixture *f)
{
    arena_fini(&f->arena);
    assert_int_equal(f->mem->used, 0);
}

static bool has_problem(const struct fixture *f, bool is_error, int line, const char *part)
{
    for (int i = 0; i < f->problems.count; i++)
        if (f->problems.items[i].is_error == is_error && f->problems.items[i].line == line &&
            strstr(f->problems.items[i].text, part) != NULL)
            return true;
    return false;
}

static void group_keys_that_contradict_each_other_are_warned_of(void **state)
{
    struct fixture f = begin();
    assert_int_equal(
        load(&f, "group.streams.heartbeat.interval.ms=45000\ngroup.consumer.assignors=range, com.example.Mine"),
        ERR_OK);
    assert_int_equal(f.problems.count, 3);
    assert_true(has_problem(&f, false, 1, "should be at most group.streams.max.heartbeat.interval.ms=15000"));
    assert_true(has_problem(&f, false, 1, "should be less than group.streams.session.timeout.ms=45000"));
    assert_true(has_problem(&f, false, 2, "Java plugins are not loaded"));
    end(&f);
}

static void no_file_at_all_gives_a_broker_on_loopback(void **state)
{
    struct fixture f = begin();
    f.arena.mem = f.mem;
    assert_int_equal(load(&f, ""), ERR_OK);
    assert_int_equal(f.problems.count, 0);
    assert_int_equal(f.config->listener_count, 1);
    assert_string_equal(f.config->listeners_parsed[0].host, "127.0.0.1");
    assert_int_equal(f.config->listeners_parsed[0].port, 9092);
    assert_string_equal(f.config->log_dirs_parsed[0], "./ringmain-data");
    assert_int_equal(f.config->topic_defaults.retention_ms, 604800000);
    assert_int_equal(f.config->topic_defaults.segment_bytes, 1 << 30);
    assert_int_equal(f.config->topic_defaults.durability, CONFIG_DURABILITY_FLUSHED);
    assert_int_equal(f.config->topic_defaults.compression_type, CONFIG_COMPRESSION_PRODUCER);
    assert_int_equal(f.config->topic_defaults.cleanup_policy, CONFIG_CLEANUP_DELETE);
    end(&f);
}

static void properties_are_read_as_java_reads_them(void **state)
{
    struct fixture f = begin();
    static const char text[] = "# comment\n! another\r\n"
                               "  a=1\nb : 2\r\nc 3\nd\\=x=4\\\n    5\ne=\\u0041\\t\\u00e9\n"
                               "f=x\\\r\n   y\n\ng\na=7\nh=a\\qb\\\\\nk=v = w : z \n";
    assert_int_equal(config_parse_properties(SLICE_LITERAL(text), &f.arena, &f.settings, &f.problems), ERR_OK);
    assert_string_equal(config_setting(&f.settings, "a"), "7");
    assert_string_equal(config_setting(&f.settings, "b"), "2");
    assert_string_equal(config_setting(&f.settings, "c"), "3");
    assert_string_equal(config_setting(&f.settings, "d=x"), "45");
    assert_string_equal(config_setting(&f.settings, "e"), "A\t\xc3\xa9");
    assert_string_equal(config_setting(&f.settings, "f"), "xy");
    assert_string_equal(config_setting(&f.settings, "g"), "");
    assert_string_equal(config_setting(&f.settings, "h"), "aqb\\");
    assert_string_equal(config_setting(&f.settings, "k"), "v = w : z ");
    assert_null(config_setting(&f.settings, "comment"));
    assert_int_equal(f.settings.items[3].line, 6);
    assert_int_equal(config_parse_properties(SLICE_LITERAL("x=1\ny=\\u12"), &f.arena, &f.settings, &f.problems),
                     ERR_INVALID);
    assert_true(has_problem(&f, true, 2, "\\u"));
    end(&f);
}

static void a_file_is_read_in_whatever_encoding_it_was_saved(void **state)
{
    static const char *const files[] = {
        "\xef\xbb\xbflog.dirs=/data/gr\xc3\xb6\xc3\x9f" "e\nbroker.rack=r\n",      /* UTF-8 with a mark */
        "# gr\xf6\xdf" "er\rlog.dirs=/data/gr\xf6\xdf" "e\rbroker.rack=r\r",         /* Latin-1, lines of an old Mac */
        "broker.rack=r\r\n\xef\xbb\xbflog.dirs=/data/gr\\u00f6\\u00DFe\r\n",       /* a mark between two files */
        "broker.rack=r # \xc3\xb6\nbroker.rack : r\nlog.dirs=/data/\\\n  gr\xf6\xdf" "e" /* two encodings */
    };
    static const struct {
        const char *name, *text;
        size_t length;
    } wide[] = {{"UTF-16", "\xff\xfel\0o\0g\0\n\0", 10}, {"UTF-16", "\xfe\xff\0l\0o\0\n", 8},
                {"UTF-16", "l\0o\0g\0\n\0", 8},           {"UTF-16", "\0l\0o\0\n", 6},
                {"UTF-32", "\xff\xfe\0\0l\0\0\0", 8},      {"UTF-32", "\0\0\xfe\xff\0\0\0l", 8},
                {"UTF-32", "l\0\0\0o\0\0\0", 8}};
    for (size_t i = 0; i < COUNT_OF(files); i++) {
        struct fixture f = begin();
        assert_int_equal(load(&f, files[i]), ERR_OK);
        assert_string_equal(f.config->log_dirs_parsed[0], "/data/gr\xc3\xb6\xc3\x9f" "e");
        assert_string_equal(f.config->broker_rack, "r");
        assert_int_equal(f.problems.count, 0);
        end(&f);
    }
    for (size_t i = 0; i < COUNT_OF(wide); i++) {
        struct fixture f = begin();
        struct slice text = slice_of(wide[i].text, wide[i].length);
        assert_int_equal(config_parse_properties(text, &f.arena, &f.settings, &f.problems), ERR_INVALID);
        assert_int_equal(f.problems.count, 1);
        assert_true(has_problem(&f, true, 0, wide[i].name));
        end(&f);
    }
}

static void every_error_of_a_file_is_reported_at_once_with_its_line(void **state)
{
    struct fixture f = begin();
    assert_int_equal(load(&f, "node.id=x\n"
                              "num.partitions=0\n"
                              "log.cleanup.policy=shred\n"
                              "listeners=SSL://:9093,PLAINTEXT://:9092,oops\n"
                              "compression.type=rar\n"
                              "frobnicate=1\n"
                              "num.io.threads=8\n"
                              "auto.create.topics.enable=maybe\n"),
                     ERR_INVALID);
    assert_null(f.config);
    assert_true(has_problem(&f, true, 1, "Invalid value x for configuration node.id: Not a number of type INT"));
    assert_true(has_problem(&f, true, 2, "Invalid value 0 for configuration num.partitions: Value must be at least 1"));
    assert_true(has_problem(&f, true, 3, "String must be one of: compact, delete"));
    assert_true(has_problem(&f, true, 4, "NAME://host:port"));
    assert_true(has_problem(&f, true, 5, "compression.type"));
    assert_true(has_problem(&f, false, 0, "keys that have no effect: num.io.threads; unknown: frobnicate"));
    assert_true(has_problem(&f, true, 8, "Expected value to be either true or false"));
    end(&f);
}

static void a_slip_of_a_key_is_told_from_a_key_that_does_nothing(void **state)
{
    static const struct {
        const char *typed, *meant; /* NULL: another key */
    } cases[] = {
        {"advertised.isteners", "advertised.listeners"},
        {"delete.topic.enble", "delete.topic.enable"},
        {"NODE.ID", "node.id"},
        {"log_dirs", "log.dirs"},
        {"log-dirs", "log.dirs"},
        {"log.dirs\xc2\xa0", "log.dirs"},
        {"\xe2\x80\x8blog.dirs", "log.dirs"},
        {"log. dirs", "log.dirs"},
        {"log.ddirs", "log.dirs"},
        {"lgo.dirs", "log.dirs"},
        {"metadata.logdir", "metadata.log.dir"},
        {"listners", "listeners"},
        {"listener", "listeners"},
        {"num.partition", "num.partitions"},
        {"log.retention.hour", "log.retention.hours"},
        {"offset.topic.replication.factor", "offsets.topic.replication.factor"},
        {"autocreate.topic.enable", "auto.create.topics.enable"},
        {"KAFKA_LOG_DIRS", "log.dirs"},
        {"KAFKA_CFG_NODE_ID", "node.id"},
        {"retention.ms", "log.retention.ms"}, /* a topic's key */
        {"node.ip", NULL},
        {"id", NULL},
        {"zookeeper.connect", NULL},
        {"inter.broker.protocol.version", NULL},
        {"log.message.format.version", NULL},
        {"control.plane.listener.name", NULL},
        {"broker.id.generation.enable", NULL},
        {"reserved.broker.max.id", NULL},
        {"offsets.commit.required.acks", NULL},
        {"password.encoder.secret", NULL},
        {"confluent.license.topic.replication.factor", NULL},
        {"super.user", "super.users"},
        {"\xd0\xbb\xd0\xbe\xd0\xb3", NULL},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct fixture f = begin();
        struct config_setting setting = {cases[i].typed, "1", 3};
        struct config_settings settings = {&setting, 1, 1};
        enum err err = config_load(&(struct config_layers){.node = &settings}, &f.arena, &f.problems, &f.config);
        assert_int_equal(err, f.problems.error_count > 0 ? ERR_INVALID : ERR_OK);
        assert_int_equal(f.problems.count, 1);
        const char *text = f.problems.items[0].text, *meant = strstr(text, "did you mean ");
        if (cases[i].meant == NULL ? meant != NULL
                                   : meant == NULL || strncmp(meant + 13, cases[i].meant, strlen(cases[i].meant)) != 0)
            fail_msg("%s", text);
        end(&f);
    }
}

static void a_slip_stops_the_start_only_where_data_would_lie_elsewhere(void **state)
{
    static const struct {
        const char *text;
        bool starts;
    } cases[] = {
        {"listners=PLAINTEXT://:9092", true},
        {"LOG.DIRS=/data", false},
        {"log.drs=/data", false},
        {"LOG.DIRS=/data\nlog.dirs=/other", true},
        {"log.dri=/data\nlog.dirs=/other", true},
        {"Node.Id=4", false},
        {"Broker.Id=4\nnode.id=4", true},
        {"controller.quorum.voter=1@a:1,2@b:1", false},
        {"authorizer.classname=org.example.Authorizer", false},
        {"authorizer.class=org.example.Authorizer", false},
        {"listener.name.a.ssl.client.authentication=required", false},
        {"listener.name.a.oauthbearer.sasl.oauthbearer.expected.isuer=x", false},
        {"listeners.name.a.ssl.client.auth=required", false},
        {"listener.names.a.ssl.truststore.location=/trust", false},
        {"Listener.a.ssl.client.auth=required", false},
        {"listner.name.a.oauthbearer.sasl.oauthbearer.expected.issuer=x", false},
        {"listeners.name.a.ssl.cipher.suites=x", true},
        {"super.users=User:admin", true}, /* with a warning that there is no authorizer */
        {"allow.everyone.if.no.acl.found=false", true},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct fixture f = begin();
        assert_int_equal(config_fill_in("log.dir", "./ringmain-data", &f.arena, &f.settings), ERR_OK);
        if (load(&f, cases[i].text) != (cases[i].starts ? ERR_OK : ERR_INVALID))
            fail_msg("%s", cases[i].text);
        assert_int_equal(f.problems.count, 1);
        assert_int_equal(f.problems.items[0].line, 1);
        end(&f);
    }
}

static void what_cannot_be_honoured_does_not_start(void **state)
{
    static const struct {
        const char *text, *problem; /* NULL: it starts */
        int line;
    } cases[] = {
        {"authorizer.class.name=org.example.A", "authorizer.class.name=org.example.A: Java plugins cannot be loaded",
         1},
        {"authorizer.class.name=org.example.A\nringmain.without.authorizer=true", NULL, 0},
        {"authorizer.class.name= ", NULL, 0},
        {"a=1\nremote.log.storage.system.enable=TRUE", "tiered storage needs a bucket", 2},
        {"security.inter.broker.protocol=SASL_SSL", "is not the protocol of the listener between brokers", 1},
        {"max.connections.per.ip.overrides=127.0.0.1", "Each entry must be a host name or an address", 1},
        {"max.connections.per.ip.overrides=a:1,b:many", "Each entry must be a host name or an address", 1},
        {"max.connections.per.ip.overrides= a : 1 , ::1:2 , [::2]:3 ,", NULL, 0},
        {"advertised.listeners=PLAINTEXT://${HOSTNAME}:9092",
         "'PLAINTEXT://${HOSTNAME}:9092' has an unresolved placeholder", 1},
        {"advertised.listeners=PLAINTEXT://<host>:9092", "has an unresolved placeholder", 1},
        {"advertised.listeners=PLAINTEXT://$(POD_IP):9092", "has an unresolved placeholder", 1},
        {"advertised.listeners=PLAINTEXT://{{ x }}:9092", "has an unresolved placeholder", 1},
        {"advertised.listeners=PLAINTEXT://%HOST%:9092", "has an unresolved placeholder", 1},
        {"listeners=PLAINTEXT://${HOSTNAME}:9092", "has an unresolved placeholder", 1},
        {"advertised.listeners=PLAINTEXT://kafka host:9092", "valid host name or IP address", 1},
        {"advertised.listeners=PLAINTEXT://gr\xc3\xb6\xc3\x9f\x65:9092", "valid host name or IP address", 1},
        {"advertised.listeners=PLAINTEXT://h:9092:9093", "valid host name or IP address", 1},
        {"advertised.listeners=PLAINTEXT://http://h:9092", "valid host name or IP address", 1},
        {"advertised.listeners=PLAINTEXT://h:65536", "has no port between 0 and 65535", 1},
        {"advertised.listeners=PLAINTEXT://h:-1", "has no port between 0 and 65535", 1},
        {"advertised.listeners=PLAINTEXT://h:${PORT}", "has no port between 0 and 65535", 1},
        {"advertised.listeners=PLAINTEXT://h", "is not of the form NAME://host:port", 1},
        {"advertised.listeners=h:9092", "is not of the form NAME://host:port", 1},
        {"advertised.listeners=PLAINTEXT://0.0.0.0:9092", "is not an address that clients can connect to", 1},
        {"advertised.listeners=PLAINTEXT://[::]:9092", "is not an address that clients can connect to", 1},
        {"advertised.listeners=PLAINTEXT://[0:0:0:0:0:0:0:0]:9092", "is not an address that clients can connect to", 1},
        {"advertised.listeners=PLAINTEXT://[2001:db8::1]:9092", NULL, 0},
        {"advertised.listeners=PLAINTEXT://[fe80::1%eth0]:9092", NULL, 0},
        {"advertised.listeners=PLAINTEXT://my_host-1.example.com:9092", NULL, 0},
        {"listeners=PLAINTEXT://:9092,B://[::]:9092\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,B:PLAINTEXT",
         "uses the address of another listener", 1},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct fixture f = begin();
        enum err err = load(&f, cases[i].text);
        if (err != (cases[i].problem == NULL ? ERR_OK : ERR_INVALID) || f.problems.error_count > 1 ||
            (err != ERR_OK && !has_problem(&f, true, cases[i].line, cases[i].problem)))
            fail_msg("%s", cases[i].text);
        end(&f);
    }
}

static void a_listener_without_a_host_has_no_name_of_its_own(void **state)
{
    static const char *const texts[] = {"listeners=PLAINTEXT://:9092", "listeners=PLAINTEXT://0.0.0.0:9092",
                                        "listeners=PLAINTEXT://[::]:9092",
                                        "listeners=PLAINTEXT://10.0.0.1:9092\nadvertised.listeners=PLAINTEXT://:9092"};
    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        struct fixture f = begin();
        assert_int_equal(load(&f, texts[i]), ERR_OK);
        assert_string_equal(f.config->listeners_parsed[0].advertised_host, "");
        end(&f);
    }
}

static void the_sample_file_of_kafka_works_as_it_is(void **state)
{
    struct fixture f = begin();
    assert_int_equal(load(&f, "process.roles=broker,controller\nnode.id=1\n"
                              "controller.quorum.bootstrap.servers=localhost:9093\n"
                              "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\n"
                              "inter.broker.listener.name=PLAINTEXT\n"
                              "advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n"
                              "controller.listener.names=CONTROLLER\n"
                              "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL\n"
                              "num.network.threads=3\nlog.dirs=/tmp/kraft-combined-logs\nnum.partitions=1\n"
                              "log.retention.hours=24\nlog.segment.bytes=1073741824\n"),
                     ERR_OK);
    assert_int_equal(f.config->listener_count, 2);
    assert_false(f.config->listeners_parsed[0].is_controller);
    assert_true(f.config->listeners_parsed[1].is_controller);
    assert_string_equal(f.config->listeners_parsed[0].advertised_host, "localhost");
    assert_int_equal(f.config->topic_defaults.retention_ms, 24 * 3600000);
    end(&f);
}

static void an_override_wins_over_the_file_and_dynamic_layers_win_over_both(void **state)
{
    struct fixture f = begin();
    enum config_source source;
    struct config_settings cluster = {0}, broker = {0};
    assert_int_equal(config_parse_properties(SLICE_LITERAL("log.retention.ms=1\nnum.partitions=2\nmax.connections=5"),
                                             &f.arena, &f.settings, &f.problems),
                     ERR_OK);
    assert_int_equal(config_add_override("num.partitions=3", &f.arena, &f.settings, &f.problems), ERR_OK);
    assert_int_equal(config_add_override("nonsense", &f.arena, &f.settings, &f.problems), ERR_INVALID);
    f.problems = (struct config_problems){0};
    assert_int_equal(config_add_override("log.retention.ms=9", &f.arena, &cluster, &f.problems), ERR_OK);
    assert_int_equal(config_add_override("num.partitions=9", &f.arena, &cluster, &f.problems), ERR_OK);
    assert_int_equal(config_add_override("max.connections=broken", &f.arena, &broker, &f.problems), ERR_OK);
    struct config_layers layers = {&f.settings, &cluster, &broker};
    assert_int_equal(config_load(&layers, &f.arena, &f.problems, &f.config), ERR_OK);
    assert_int_equal(f.config->topic_defaults.retention_ms, 9);
    assert_int_equal(f.config->num_partitions, 3); /* read-only: the dynamic value does not count */
    assert_int_equal(f.config->max_connections, 5);
    assert_true(has_problem(&f, false, CONFIG_LINE_DYNAMIC, "max.connections"));
    config_effective(&layers, config_broker_key(SLICE_LITERAL("log.retention.ms")), &source);
    assert_int_equal(source, CONFIG_SOURCE_DYNAMIC_DEFAULT);
    end(&f);
}

static void topic_overrides_lie_on_top_of_the_brokers_defaults(void **state)
{
    struct fixture f = begin();
    char why[WHY_SIZE];
    struct topic_config topic;
    assert_int_equal(load(&f, "log.roll.hours=2\nlog.flush.scheduler.interval.ms=77\nmessage.max.bytes=5000"), ERR_OK);
    struct config_setting overrides[] = {{"cleanup.policy", "compact,delete", 0},
                                         {"compression.type", "lz4", 0},
                                         {"message.timestamp.type", "LogAppendTime", 0},
                                         {"ringmain.durability", "os", 0},
                                         {"retention.ms", "not a number", 0}};
    config_resolve_topic(f.config, overrides, 5, &topic);
    assert_int_equal(topic.segment_ms, 7200000);
    assert_int_equal(topic.flush_ms, 77);
    assert_int_equal(topic.max_message_bytes, 5000);
    assert_int_equal(topic.cleanup_policy, CONFIG_CLEANUP_COMPACT | CONFIG_CLEANUP_DELETE);
    assert_int_equal(topic.compression_type, CONFIG_COMPRESSION_LZ4);
    assert_int_equal(topic.message_timestamp_type, CONFIG_TIMESTAMP_APPEND);
    assert_int_equal(topic.durability, CONFIG_DURABILITY_OS);
    assert_int_equal(topic.retention_ms, 604800000);
    assert_true(config_check_topic(&topic, why));
    topic.max_compaction_lag_ms = 1;
    topic.min_compaction_lag_ms = 2;
    assert_false(config_check_topic(&topic, why));
    end(&f);
}

static void values_are_refused_in_kafkas_words(void **state)
{
    static const struct {
        const char *key, *value, *why; /* NULL: good */
    } cases[] = {
        {"retention.ms", "abc", "Invalid value abc for configuration retention.ms: Not a number of type LONG"},
        {"retention.ms", "-2", "Invalid value -2 for configuration retention.ms: Value must be at least -1"},
        {"retention.ms", " 5 ", NULL},
        {"retention.ms", "9223372036854775808", "Not a number of type LONG"},
        {"segment.bytes", "2147483648", "Not a number of type INT"},
        {"min.cleanable.dirty.ratio", "1.5", "Value must be no more than 1"},
        {"min.cleanable.dirty.ratio", "nan", "Not a number of type DOUBLE"},
        {"compression.gzip.level", "-1", NULL},
        {"compression.gzip.level", "0", "Value must be between 1 and 9 or equal to -1"},
        {"cleanup.policy", "", NULL},
        {"cleanup.policy", "delete,delete", NULL},
        {"cleanup.policy", "delete,,compact", "Configuration 'cleanup.policy' values must not be empty."},
        {"cleanup.policy", "delete, ", "Configuration 'cleanup.policy' values must not be empty."},
        {"preallocate", "TRUE", NULL},
        {"leader.replication.throttled.replicas", "0:1,1:2", NULL},
        {"leader.replication.throttled.replicas", "*", NULL},
        {"leader.replication.throttled.replicas", "0:1,*", "must be the literal '*'"},
        {"compression.type", "none", "String must be one of: uncompressed, zstd, lz4, snappy, gzip, producer"},
    };
    char why[WHY_SIZE];
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const struct config_key *key = config_topic_key(slice_from_string(cases[i].key));
        bool good = config_check_value(key, slice_from_string(cases[i].value), why);
        assert_int_equal(good, cases[i].why == NULL);
        if (!good && strstr(why, cases[i].why) == NULL)
            fail_msg("%s", why);
    }
    assert_false(config_check_value(config_topic_key(SLICE_LITERAL("retention.ms")), SLICE_LITERAL("1\0002"), why));
    assert_non_null(config_broker_key(SLICE_LITERAL("listener.name.internal.ssl.keystore.location")));
    assert_null(config_broker_key(SLICE_LITERAL("listener.name.internal.nonsense")));
}

/* What a running Kafka 4.3.1 answered. */
static void a_value_is_shown_as_kafka_parses_it(void **state)
{
    static const struct {
        const char *key, *typed, *shown;
    } cases[] = {
        {"retention.ms", " 604800000 ", "604800000"},
        {"retention.ms", "007", "7"},
        {"retention.ms", "\t5\t", "5"},
        {"retention.bytes", "-01", "-1"},
        {"segment.ms", "+3600000", "3600000"},
        {"preallocate", "FALSE", "false"},
        {"preallocate", " True ", "true"},
        {"compression.type", " lz4 ", "lz4"},
        {"cleanup.policy", "compact, delete", "compact,delete"},
        {"cleanup.policy", "delete,delete", "delete"},
        {"cleanup.policy", " ", ""},
        {"cleanup.policy", ",delete", "delete"}, /* of an earlier version */
        {"leader.replication.throttled.replicas", " 0:1 , 1:2 ", "0:1,1:2"},
        {"follower.replication.throttled.replicas", " * ", "*"},
        {"min.cleanable.dirty.ratio", "0.10", "0.1"},
        {"min.cleanable.dirty.ratio", ".5", "0.5"},
        {"min.cleanable.dirty.ratio", "1", "1.0"},
        {"min.cleanable.dirty.ratio", "0", "0.0"},
        {"min.cleanable.dirty.ratio", "0.1d", "0.1"},
        {"min.cleanable.dirty.ratio", "0.0012", "0.0012"},
        {"min.cleanable.dirty.ratio", "0.00001", "1.0E-5"},
        {"min.cleanable.dirty.ratio", "0.3333333333333333333", "0.3333333333333333"},
        {"min.cleanable.dirty.ratio", "many", "many"},
        {"log.cleaner.io.max.bytes.per.second", "1e6", "1000000.0"},
        {"log.cleaner.io.max.bytes.per.second", "1234567.25", "1234567.25"},
        {"log.cleaner.io.max.bytes.per.second", "1e9", "1.0E9"},
        {"log.cleaner.io.max.bytes.per.second", "1.7976931348623157E308", "1.7976931348623157E308"},
        {"broker.rack", "  r 1  ", "r 1"},
        {"sasl.enabled.mechanisms", "PLAIN , GSSAPI", "PLAIN,GSSAPI"},
    };
    struct fixture f = begin();
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const struct config_key *key = config_topic_key(slice_from_string(cases[i].key));
        key = key != NULL ? key : config_broker_key(slice_from_string(cases[i].key));
        assert_string_equal(config_show_value(key, cases[i].typed, &f.arena), cases[i].shown);
    }
    assert_null(config_show_value(config_broker_key(SLICE_LITERAL("broker.rack")), NULL, &f.arena));
    end(&f);
}

static void blanks_around_a_text_are_not_part_of_it(void **state)
{
    struct fixture f = begin();
    assert_int_equal(load(&f, "metadata.log.dir=/meta \nbroker.rack=r1\t\nringmain.transport=sendfile \n"), ERR_OK);
    assert_string_equal(f.config->metadata_dir, "/meta");
    assert_string_equal(f.config->broker_rack, "r1");
    assert_string_equal(f.config->ringmain_transport, "sendfile");
    end(&f);
}

static void no_key_stands_in_the_tables_twice(void **state)
{
    for (int i = 0; i < config_broker_key_count; i++)
        for (int k = 0; k < i; k++)
            assert_string_not_equal(config_broker_keys[i].name, config_broker_keys[k].name);
}

static void a_listener_may_have_limits_of_its_own(void **state)
{
    struct fixture f = begin();
    enum err err = load(&f, "listeners=OUT://:9092,IN_SIDE://:9093\n"
                            "listener.security.protocol.map=OUT:PLAINTEXT,IN_SIDE:PLAINTEXT\n"
                            "inter.broker.listener.name=IN_SIDE\nmax.connections=100\n"
                            "listener.name.in_side.max.connections=7\n"
                            "listener.name.in_side.max.connection.creation.rate=20\n"
                            "listener.name.out.ssl.client.auth=none\n"
                            "listener.name.other.max.connections=3");
    assert_int_equal(err, ERR_OK);
    assert_int_equal(f.config->inter_broker_listener, 1);
    assert_int_equal(f.config->listeners_parsed[0].max_connections, 100);
    assert_int_equal(f.config->listeners_parsed[0].max_connection_creation_rate, INT32_MAX);
    assert_int_equal(f.config->listeners_parsed[1].max_connections, 7);
    assert_int_equal(f.config->listeners_parsed[1].max_connection_creation_rate, 20);
    assert_int_equal(f.problems.count, 2); /* a key without effect, a listener that is not there */
    assert_true(has_problem(&f, false, 7, "listener.name.out.ssl.client.auth: the listener does not use TLS"));
    assert_true(has_problem(&f, false, 8, "there is no such listener"));
    end(&f);
    f = begin();
    assert_int_equal(load(&f, "listener.name.plaintext.max.connections=-1"), ERR_INVALID);
    assert_int_equal(f.problems.items[0].line, 1);
    end(&f);
}

static void a_node_of_a_cluster_knows_its_roles_and_its_controllers(void **state)
{
    struct fixture f = begin();
    assert_int_equal(load(&f, "process.roles=broker,controller\nnode.id=2\n"
                              "controller.quorum.voters=1@one:9093, 2@two:9094,3@[::1]:9095\n"
                              "listeners=IN://:9092,CONTROLLER://:9094\ncontroller.listener.names=controller\n"
                              "inter.broker.listener.name=IN\n"
                              "listener.security.protocol.map=IN:PLAINTEXT,CONTROLLER:PLAINTEXT\n"),
                     ERR_OK);
    assert_int_equal(f.problems.count, 0);
    assert_true(f.config->is_broker && f.config->is_controller && f.config->names_others);
    assert_int_equal(f.config->voter_count, 3);
    assert_int_equal(f.config->voters[2].id, 3);
    assert_string_equal(f.config->voters[2].host, "::1");
    assert_int_equal(f.config->voters[1].port, 9094);
    assert_int_equal(f.config->inter_broker_listener, 0);
    assert_int_equal(f.config->controller_listener, 1);
    end(&f);
    f = begin();
    assert_int_equal(load(&f, "process.roles=broker\nnode.id=4\ncontroller.quorum.bootstrap.servers=one:9093,two:9094\n"
                              "controller.listener.names=CONTROLLER\n"),
                     ERR_OK);
    assert_true(f.config->is_broker && !f.config->is_controller);
    assert_int_equal(f.config->bootstrap_server_count, 2);
    assert_int_equal(f.config->bootstrap_servers[1].id, -3);
    assert_string_equal(f.config->bootstrap_servers[1].host, "two");
    assert_int_equal(f.config->controller_listener, -1);
    end(&f);
    f = begin();
    assert_int_equal(load(&f, "process.roles=controller\nnode.id=4\ncontroller.quorum.voters=4@one:9093\n"
                              "controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://:9093\n"
                              "inter.broker.listener.name=IN\n"),
                     ERR_OK);
    assert_int_equal(f.config->inter_broker_listener, -1);
    end(&f);
    f = begin();
    assert_int_equal(load(&f, ""), ERR_OK);
    assert_true(f.config->is_broker && f.config->is_controller && !f.config->names_others);
    end(&f);
}

static void what_does_not_fit_together_in_a_cluster_is_named(void **state)
{
    static const struct {
        const char *text;
        int line;
        const char *part;
    } cases[] = {
        {"process.roles=broker\nnode.id=4\ncontroller.listener.names=C", 0, "is required to find the controllers"},
        {"process.roles=broker\nnode.id=4\ncontroller.listener.names=C\ncontroller.quorum.voters=4@a:1", 4,
         "includes this node (node.id), although"},
        {"process.roles=broker\nnode.id=4\ncontroller.quorum.voters=1@a:1", 0, "controller.listener.names is not set"},
        {"process.roles=broker\ncontroller.quorum.voters=9@a:1\ncontroller.listener.names=C", 0, "node.id is not set"},
        {"process.roles=broker\nnode.id=4\ncontroller.quorum.voters=1@a:1\ncontroller.listener.names=C\n"
         "listeners=PLAINTEXT://:1,C://:2",
         4, "names one of this node's listeners"},
        {"node.id=4\ncontroller.quorum.voters=1@a:1\ncontroller.listener.names=C\nlisteners=PLAINTEXT://:1,C://:2", 2,
         "does not include this node"},
        {"node.id=1\ncontroller.quorum.voters=1@a:1,2@b:1\ncontroller.listener.names=C\nlisteners=PLAINTEXT://:1", 3,
         "a controller must listen on it"},
        {"process.roles=controller\nnode.id=1\ncontroller.quorum.voters=1@a:1\ncontroller.listener.names=C\n"
         "listeners=PLAINTEXT://:1,C://:2",
         5, "does not include broker"},
        {"node.id=1\ncontroller.quorum.voters=1@a:1,2@b:1\ncontroller.listener.names=C\nlisteners=X://:1,C://:2\n"
         "listener.security.protocol.map=X:PLAINTEXT,C:PLAINTEXT",
         0, "inter.broker.listener.name must be one of the listeners"},
        {"process.roles=broker\nnode.id=4\ncontroller.quorum.voters=1@a:1\ncontroller.listener.names=C\n"
         "controller.quorum.auto.join.enable=true",
         5, "applies only to controllers"},
        {"process.roles=broker\nnode.id=4\ncontroller.quorum.voters=1@a:1\ncontroller.listener.names=C\n"
         "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,C:TLS",
         5, "does not map to PLAINTEXT, SSL"},
        {"process.roles=broker\nnode.id=4\ncontroller.quorum.voters=1@a:1\ncontroller.listener.names=C\n"
         "replica.lag.time.max.ms=100",
         0, "is longer than replica.lag.time.max.ms"},
        {"process.roles=", 1, "process.roles is empty"},
        {"controller.quorum.voters=a:1", 1, "'a:1' is not of the form id@host:port"},
        {"controller.quorum.voters=99999999999@a:1", 1, "is not of the form id@host:port"},
        {"controller.quorum.voters=1@a:1,1@b:1", 1, "'1@b:1' has the same id as another voter"},
        {"controller.quorum.voters=1@a", 1, "has no port"},
        {"controller.quorum.bootstrap.servers=a:0", 1, "is not an address that other nodes"},
        {"controller.quorum.bootstrap.servers=a:1,,b:2", 1, "is not of the form host:port"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct fixture f = begin();
        assert_int_equal(load(&f, cases[i].text), ERR_INVALID);
        if (!has_problem(&f, true, cases[i].line, cases[i].part)) {
            for (int k = 0; k < f.problems.count; k++)
                print_error("%d: %s\n", f.problems.items[k].line, f.problems.items[k].text);
            fail_msg("case %zu: %s", i, cases[i].part);
        }
        end(&f);
    }
}

static void every_failing_allocation_is_reported_and_leaks_nothing(void **state)
{
    int failures = 0;
    enum err err = ERR_NO_MEMORY;
    for (size_t limit = 256; err == ERR_NO_MEMORY; limit += 97, failures++) {
        struct fixture f = begin();
        f.arena.limit = limit;
        err = load(&f, "node.id=3\nlisteners=A://h:1,B://[::1]:2\n"
                       "listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT\nx=1");
        assert_true(err == ERR_OK || err == ERR_NO_MEMORY);
        assert_true((err == ERR_OK) == (f.config != NULL));
        end(&f);
    }
    assert_true(failures > 10);
}

static void the_documentation_in_the_tree_is_that_of_the_tables(void **state)
{
    struct fixture f = begin();
    const char *made = config_document(&f.arena);
    assert_non_null(made);
    FILE *file = fopen("docs/configuration.md", "r");
    if (getenv("RINGMAIN_WRITE_DOCS") != NULL) {
        if (file != NULL)
            fclose(file);
        file = fopen("docs/configuration.md", "w+");
        assert_non_null(file);
        fputs(made, file);
        rewind(file);
    }
    assert_non_null(file);
    static char text[1 << 18];
    size_t length = fread(text, 1, sizeof text - 1, file);
    fclose(file);
    text[length] = '\0';
    assert_string_equal(text, made); /* stale: make docs */
    end(&f);
}

static void values_without_their_full_effect_are_warned_of(void **state)
{
    struct fixture f = begin();
    assert_int_equal(load(&f, "ringmain.broker.max.replicas=100001\n"
                              "ringmain.balancer.exclude.topic.names=orders, logs.*\n"
                              "ringmain.balancer.exclude.topic.prefixes=logs., a-B_1\n"),
                     ERR_OK);
    assert_true(has_problem(&f, false, 1, "the limit is 100000"));
    assert_true(has_problem(&f, false, 2, "'logs.*' matches no topic"));
    assert_int_equal(f.problems.count, 2);
    end(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_without_their_full_effect_are_warned_of),
        cmocka_unit_test(group_keys_that_contradict_each_other_are_warned_of),
        cmocka_unit_test(no_file_at_all_gives_a_broker_on_loopback),
        cmocka_unit_test(properties_are_read_as_java_reads_them),
        cmocka_unit_test(a_file_is_read_in_whatever_encoding_it_was_saved),
        cmocka_unit_test(every_error_of_a_file_is_reported_at_once_with_its_line),
        cmocka_unit_test(a_slip_of_a_key_is_told_from_a_key_that_does_nothing),
        cmocka_unit_test(a_slip_stops_the_start_only_where_data_would_lie_elsewhere),
        cmocka_unit_test(what_cannot_be_honoured_does_not_start),
        cmocka_unit_test(a_listener_without_a_host_has_no_name_of_its_own),
        cmocka_unit_test(the_sample_file_of_kafka_works_as_it_is),
        cmocka_unit_test(an_override_wins_over_the_file_and_dynamic_layers_win_over_both),
        cmocka_unit_test(topic_overrides_lie_on_top_of_the_brokers_defaults),
        cmocka_unit_test(values_are_refused_in_kafkas_words),
        cmocka_unit_test(a_value_is_shown_as_kafka_parses_it),
        cmocka_unit_test(blanks_around_a_text_are_not_part_of_it),
        cmocka_unit_test(no_key_stands_in_the_tables_twice),
        cmocka_unit_test(a_listener_may_have_limits_of_its_own),
        cmocka_unit_test(a_node_of_a_cluster_knows_its_roles_and_its_controllers),
        cmocka_unit_test(what_does_not_fit_together_in_a_cluster_is_named),
        cmocka_unit_test(every_failing_allocation_is_reported_and_leaks_nothing),
        cmocka_unit_test(the_documentation_in_the_tree_is_that_of_the_tables),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
