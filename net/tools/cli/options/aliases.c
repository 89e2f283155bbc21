/* The options of Kafka's scripts, rpk and kcat. parser.h explains the columns. */
#include "net/tools/cli/options/parser.h"

#define OPTION(name)    .kind = ALIAS_OPTION, .ours = (name)
#define LIST(name)      .kind = ALIAS_LIST, .ours = (name)
#define ACTION          .kind = ALIAS_ACTION
#define NAME            .kind = ALIAS_NAME
#define NAME_OF(type)   .kind = ALIAS_NAME, .ours = (type)
#define ENTITY(type)    .kind = ALIAS_ENTITY, .ours = (type)
#define NOTED           .kind = ALIAS_NOTED
#define REFUSED(advice) .kind = ALIAS_REFUSED, .ours = (advice)

#define RPK_REPORTS "topic group cluster log-dirs txn acl user"
#define TEN_DIGITS  "[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]"

#define READER_PROPERTY   "--reader-property --property"
#define PRODUCER_PROPERTY "--command-property --producer-property"
#define CONSUMER_PROPERTY "--command-property --consumer-property"

static const char alias_other_entities[] = "This command handles topics, brokers and groups. Use `ringmain quota` for "
                                           "quotas and `ringmain user` for passwords.";

const struct alias aliases[] = {
    /* In kafka-log-dirs.sh and kafka-reassign-partitions.sh, this is a list of ids. */
    {"log-dirs", "--broker-list", NULL, REFUSED("Select one broker with --broker.")},
    {"cluster", "--broker-list", NULL, REFUSED("Use `ringmain cluster add ID` or `ringmain cluster drain ID`.")},
    {NULL, "--bootstrap-server --broker-list", "*", OPTION("--bootstrap")},
    {"group/describe", "-t --print-lag-per-topic", ALIAS_NO_VALUE, REFUSED("Use `ringmain group lag`.")}, /* of rpk */
    {NULL, "-t", "*", OPTION("--topic")},
    {NULL, "--zookeeper --bootstrap-controller", NULL, REFUSED("Give a broker's address with --bootstrap.")},
    {"cluster/wait", "--brokers", "*:*", OPTION("--bootstrap")},
    {"cluster/wait", "--brokers", "*", OPTION("--brokers")}, /* its own option, which is a count */
    {NULL, "--brokers", "*[!0-9+ ]*", OPTION("--bootstrap")},
    {NULL, "-X", "brokers=*", OPTION("--bootstrap")},
    {NULL, "-X -F", NULL,
     REFUSED("Apart from -X brokers=, give client properties in a file with --command-config, or in a profile.")},
    {"produce consume log-dirs", "--topic -t", "?*", NAME},
    {"cluster", "--topic -t", "?*", NAME, .subcommands = "elect"},
    {"txn", "--topic -t", "?*", NAME, .subcommands = "find-hanging abort-hanging"},
    {"txn", "--transactional-id", "?*", NAME, .subcommands = "describe terminate"},
    {"sql", "--topic -t", NULL, REFUSED("Name the topic in the statement, as in SELECT * FROM orders.")},

    /* rpk */
    {RPK_REPORTS, "--format", "json", OPTION("--json")},
    {RPK_REPORTS, "--format", "text", NOTED},
    {"topic config", "--no-confirm", NULL, OPTION("--yes")},
    {"topic/create", "-p", "*", OPTION("--partitions")},
    {"topic/create", "-r --replicas", "*", OPTION("--replication-factor")},
    {"topic/create", "-c --topic-config", "*", OPTION("--config")},
    {"topic/create", "-d", NULL, OPTION("--dry-run")},
    {"topic/create topic/alter", "--dry", NULL, OPTION("--dry-run")},
    {"topic/alter", "-s --set", "*", OPTION("--config")},
    {"topic/alter", "-d --delete", "[!-]*", LIST("--delete-config")},
    {"topic/describe", "-p --print-partitions -s --print-summary", NULL, NOTED},
    {"topic/describe", "-c --print-configs -a --print-all", NULL,
     REFUSED("Leave it out. `ringmain config describe topic NAME --all` also shows the defaults.")},
    {"topic/list", "-i --internal", NULL, NOTED},
    {"topic/list topic/describe topic/delete group/describe", "-r --regex", NULL, REFUSED("Give the exact names.")},
    {"group/list", "-s --states", "?*", LIST("--state")},
    {"group/describe", "-s --print-summary -c --print-commits", NULL, NOTED},
    {"group/reset-offsets", "--topics", "?*", LIST("--topic")},
    {"group/reset-offsets", "--to", "start", OPTION("--to-earliest")},
    {"group/reset-offsets", "--to", "end", OPTION("--to-latest")},
    {"group/reset-offsets", "--to", "*", REFUSED("Give start or end, or use --to-offset or --to-timestamp.")},
    {"group/reset-offsets", "--to-file", NULL, REFUSED("Use --from-file, with lines of TOPIC,PARTITION,OFFSET.")},
    {"log-dirs/describe", "--topics", "*,*", REFUSED("Give one topic, or none for all.")},
    {"log-dirs/describe", "--topics", "?*", NAME},
    {"produce", "-z", "*", OPTION("--compression")},
    {"produce", "--acks", "-1", OPTION("--acks"), .value = "all"},
    {"produce", "-H", "*:*", REFUSED("Use --header KEY=VALUE.")},
    {"produce", "-H", "*", OPTION("--header")},
    {"consume", "-f --format", "json", OPTION("--json")},
    {"consume", "-g", "*", OPTION("--group")},
    {"consume", "-n --num", "0", NOTED}, /* no limit */
    {"consume", "-n --num", "*", OPTION("--count")},
    {"consume", "--partitions", "*", OPTION("--partition")},
    {"consume", "--read-committed", NULL, OPTION("--isolation"), .value = "committed"},
    {"consume", "--use-schema-registry", NULL, OPTION("--decode")},
    {"consume", "-o --offset", "start", OPTION("--beginning")},
    {"consume", "--offset", "end", OPTION("--end")},
    {"consume", "--offset", "-[1-9]*", OPTION("--last")},
    {"consume", "-o --offset", "[@]" TEN_DIGITS, OPTION("--timestamp")}, /* seconds */
    {"consume", "-o --offset", "@*", OPTION("--timestamp")},

    /* kafka-topics.sh */
    {"topic", "--create --list --describe --alter --delete", NULL, ACTION},
    {"topic", "--topic -t", "*[!A-Za-z0-9._-]*",
     REFUSED("Give a topic's name, not a regular expression. Repeat the option for several topics.")},
    {"topic", "--topic -t", "?*", NAME},
    {"topic",
     "--under-replicated-partitions --unavailable-partitions --under-min-isr-partitions --at-min-isr-partitions", NULL,
     REFUSED("`ringmain cluster describe` reports the partitions that have problems.")},
    {"topic", "--exclude-internal --topics-with-overrides --topic-id --partition-size-limit-per-response", NULL,
     REFUSED("Filter the output of `ringmain topic describe --json`.")},

    /* kafka-console-producer.sh and kcat -P */
    {"produce", "--producer.config", "*", OPTION("--command-config")},
    {"produce", "--compression-codec", ALIAS_NO_VALUE, OPTION("--compression"), .value = "gzip"},
    {"produce", "--compression-codec", "*", OPTION("--compression")},
    {"produce", "--request-required-acks", "-1", OPTION("--acks"), .value = "all"},
    {"produce", "--request-required-acks", "*", OPTION("--acks")},
    {"produce", READER_PROPERTY, "parse.key=*", NOTED},
    {"produce", READER_PROPERTY, "key.separator=*", NOTED},
    {"produce", READER_PROPERTY, "ignore.error=*", NOTED},
    {"produce", READER_PROPERTY, "null.marker=*", OPTION("--null")},
    {"produce", READER_PROPERTY, "*",
     REFUSED("It takes parse.key, key.separator, null.marker and ignore.error. For headers, use --header or --input "
             "json.")},
    {"produce", PRODUCER_PROPERTY, "acks=-1", OPTION("--acks"), .value = "all"},
    {"produce", PRODUCER_PROPERTY, "acks=*", OPTION("--acks")},
    {"produce", PRODUCER_PROPERTY, "*",
     REFUSED("Use --compression or --no-idempotence, and --command-config for TLS and SASL.")},
    {"produce", "--line-reader --reader-config -K", NULL, REFUSED("Use --key-separator, or --input json.")},
    {"produce",
     "--sync --batch-size --max-block-ms --max-memory-bytes --max-partition-memory-bytes --message-send-max-retries "
     "--metadata-expiry-ms --request-timeout-ms --retry-backoff-ms --socket-buffer-size",
     NULL, REFUSED("Leave it out. The command chooses its batches and retries by itself.")},
    {"produce", "-P", NULL, NOTED},
    {"produce consume", "-q", NULL, NOTED},
    {"produce consume", "-p", "-1", NOTED},
    {"produce consume", "-p", "*", OPTION("--partition")},

    /* kafka-console-consumer.sh and kcat -C */
    {"consume", "--consumer.config", "*", OPTION("--command-config")},
    {"consume", "--from-beginning", NULL, OPTION("--beginning")},
    {"consume", "--offset", "earliest", OPTION("--beginning")},
    {"consume", "--offset", "latest", OPTION("--end")},
    {"consume", "--max-messages", "-1", NOTED}, /* no limit */
    {"consume", "-c", "0", NOTED},
    {"consume", "--max-messages -c", "*", OPTION("--count")},
    {"consume", "--property", "*", OPTION("--formatter-property")},
    {"consume sql", "--isolation-level", "read_*", OPTION("--isolation")},
    {"consume sql", "--isolation-level", "*", REFUSED("Give read_committed or read_uncommitted.")},
    {"consume", CONSUMER_PROPERTY, "group.id=*", OPTION("--group")},
    {"consume", CONSUMER_PROPERTY, "auto.offset.reset=earliest", OPTION("--beginning")},
    {"consume", CONSUMER_PROPERTY, "auto.offset.reset=latest", OPTION("--end")},
    {"consume", CONSUMER_PROPERTY, "*",
     REFUSED("Use --isolation or --instance, and --command-config for TLS and SASL.")},
    {"consume", "--timeout-ms", NULL, REFUSED("Use --exit to stop at the end of the topic.")},
    {"consume", "--include --whitelist", NULL, REFUSED("Name the topics, as in `ringmain consume orders payments`.")},
    {"consume", "--formatter --formatter-config --key-deserializer --value-deserializer --skip-message-on-error -J -K",
     NULL, REFUSED("Use --format or --json, and --decode for schemas and internal topics.")},
    {"consume", "-C", NULL, NOTED},
    {"consume", "-G", NULL, REFUSED("Use --group.")},
    {"consume", "-e", NULL, OPTION("--exit")},
    {"consume", "-f", "*", OPTION("--format")},
    {"consume", "-o", "beginning", OPTION("--beginning")},
    {"consume", "-o", "end", OPTION("--end")},
    {"consume", "-o", "s@*", OPTION("--timestamp")},
    {"consume", "-o", "e@*", OPTION("--until")},
    {"consume", "-o", "-*", OPTION("--last")},
    {"consume", "-o", "*", OPTION("--offset")},

    /* kafka-consumer-groups.sh */
    {"group", "--list --describe --delete --reset-offsets --delete-offsets", NULL, ACTION},
    {"group", "--group", "?*", NAME},
    {"group", "--to-datetime", "[0-9]*-*-*", OPTION("--to-timestamp")},
    {"group", "--to-datetime", "*", REFUSED("Give a date such as 2026-01-31T09:30:00.000, or use --to-timestamp.")},
    {"group", "--execute", NULL, OPTION("--execute"), .subcommands = "reset-offsets"}, /* scripts.c reads it too */
    {"group", "--all-topics", NULL, NOTED, .subcommands = "reset-offsets"},
    {"group", "--members --offsets", NULL, NOTED, .subcommands = "describe"},
    {"group", "--state --type", ALIAS_NO_VALUE, NOTED, .subcommands = "list describe"},
    {"group", "--state", "*,*", LIST("--state")},
    {"group", "--all-groups", NULL,
     REFUSED("`ringmain group lag` shows all groups, and delete takes --pattern. With --from-file, name no group to "
             "reset all of the file.")},
    {"group", "--verbose", NULL, REFUSED("Use --json.")},

    /* kafka-configs.sh */
    {"config quota", "--describe --alter", NULL, ACTION},
    {"config quota", "--add-config", "?*", LIST("--set")},
    {"config quota", "--delete-config", "?*", LIST("--delete")},
    {"config quota", "--add-config-file", NULL, REFUSED("Repeat --set KEY=VALUE.")},
    {"config", "--entity-type", "topics", ENTITY("topic")},
    {"config", "--entity-type", "brokers", ENTITY("broker")},
    {"config", "--entity-type", "groups", ENTITY("group")},
    {"config", "--entity-type", "*", REFUSED(alias_other_entities)},
    {"config", "--entity-name", "?*", NAME},
    {"config", "--topic -t", "?*", NAME_OF("topic")},
    {"config", "--broker", "?*", NAME_OF("broker")},
    {"config", "--group", "?*", NAME_OF("group")},
    {"config", "--entity-default --broker-defaults", NULL, NAME_OF("broker")},
    {"config", "--user --user-defaults --client --client-defaults --ip --ip-defaults --broker-logger --client-metrics",
     NULL, REFUSED(alias_other_entities)},
    {"quota", "--client", "*", OPTION("--client-id")},
    {"quota", "--client-defaults", NULL, OPTION("--client-id-defaults")},
    {"quota", "--entity-type --entity-name --entity-default", NULL, REFUSED("Use --user, --client-id or --ip.")},
    {"user", "--user --entity-name", "?*", NAME},
    {"user", "--describe --alter --add-config --delete-config --entity-type", NULL,
     REFUSED(
         "Use `ringmain user list`, `ringmain user set NAME --password-file FILE` or `ringmain user delete NAME`.")},

    /* kafka-acls.sh */
    {"acl", "--list --add --remove", NULL, ACTION},
    {"acl", "--force", NULL, NOTED},
};

const int alias_count = COUNT_OF(aliases);
