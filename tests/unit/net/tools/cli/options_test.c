/* Goal: Kafka's options, units, times and addresses become the command's own arguments, with the same meaning. */
#include "io/base/words.h"
#include "net/tools/cli/admin_commands.h"
#include "net/tools/cli/options/parser.h"
#include "net/tools/cli/options/values.h"
#include "net/tools/cli/security/access.h"
#include "net/tools/cli/sql.h"
#include "tests/support/test.h"

/* Some options of each command. One that is followed by a colon has a value. */
static const struct {
    const char *name;
    int (*run)(int argc, char **argv);
    const char *options;
} commands[] = {
    {"topic", topic_command, "--partitions:N --config:KEY=VALUE --dry-run"},
    {"produce", produce_command,
     "--key-separator:X --require-key --null:X --acks:X --compression:X --header:KEY=VALUE"},
    {"consume", consume_command, "--beginning --end --last:N --offset:N --exit --isolation:X --formatter-property:X"},
    {"group", group_command, "--topic:X --to-timestamp:TIME --by-duration:MS --state:X --dry-run --execute"},
    {"config", config_command, "--set:KEY=VALUE --delete:KEY"},
    {"quota", quota_command, "--set:KEY=NUMBER --client-id:X"},
    {"acl", acl_command, "--topic:X --deny-principal:X --deny-host:X --operation:X --resource-pattern-type:X"},
    {"sql", sql_command, "--memory:SIZE --max-disorder:DURATION"},
    {"bench", bench_command, "--topic:X --seconds:S --metrics:HOST:PORT"},
};

struct parsed {
    struct cli cli;
    struct cli_option options[8];
    const char *texts[8][CLI_REPEAT_MAX];
    int counts[8];
    bool flags[8];
};

static int split(const char *line, char *words[32])
{
    int count = 0;
    for (struct slice rest = slice_from_string(line); rest.length > 0; count++) {
        struct slice word = words_next(&rest);
        words[count] = arena_string(cli_value_arena(), word.data, word.length);
    }
    return count;
}

static void declare_options(struct parsed *parsed, const char *command)
{
    char *names[32];
    *parsed = (struct parsed){.cli = {.usage = "test", .options = parsed->options}};
    for (size_t i = 0; i < COUNT_OF(commands); i++)
        if (strcmp(commands[i].name, command) == 0)
            parsed->cli.option_count = split(commands[i].options, names);
    for (int i = 0; i < parsed->cli.option_count; i++) {
        const char *name = strsep(&names[i], ":");
        parsed->options[i] =
            (struct cli_option){name, names[i], "", parsed->texts[i], &parsed->counts[i], &parsed->flags[i]};
    }
}

static void print_arguments(FILE *out, const struct parsed *parsed)
{
    const struct cli *cli = &parsed->cli;
    fputs("=>", out);
    for (int i = 0; i < cli->word_count; i++)
        fprintf(out, " %s", cli->words[i]);
    for (int i = 0; i < cli->option_count; i++) {
        if (parsed->flags[i])
            fprintf(out, " %s", parsed->options[i].name);
        for (int k = 0; k < parsed->counts[i]; k++)
            fprintf(out, " %s %s", parsed->options[i].name, parsed->texts[i][k]);
    }
    if (cli->has_bootstrap)
        fprintf(out, " -b %s", cli->bootstrap);
    if (cli->command_config != NULL)
        fprintf(out, " --command-config %s", cli->command_config);
}

/* `expected` is => and all that the command gets, or a part of the error. */
static void expect(const char *line, const char *expected)
{
    char *argv[32] = {0}, *printed = NULL;
    size_t length = 0;
    struct parsed parsed;
    int argc = split(line, argv);
    ASSERT(argv[0] != NULL);
    declare_options(&parsed, argv[0]);
    FILE *real = stderr;
    stderr = open_memstream(&printed, &length);
    int code = cli_parse(&parsed.cli, argc, argv);
    print_arguments(stderr, &parsed);
    fclose(stderr);
    stderr = real;
    const char *found = strstr(printed, expected);
    if (found == NULL || (expected[0] == '=' ? code != -1 || strcmp(found, expected) != 0 : code != CLI_USAGE))
        fail_msg("%s: code %d, %s", line, code, printed);
    free(printed);
}

static void kafkas_options_keep_their_meaning(void **state)
{
    static const char *const cases[][2] = {
        {"topic --topic t --create --partitions=3 --bootstrap-server h:1", "=> create t --partitions 3 -b h:1"},
        {"topic describe -t a -t b", "=> describe a b"},
        {"bench produce -t a", "=> produce --topic a"},
        {"produce --topic t --property parse.key=true", "=> t --key-separator \t --require-key"},
        {"produce --topic t --property key.separator=:", "=> t"},
        {"produce t --property key.separator=\\t --property parse.key=TRUE --property ignore.error=true",
         "=> t --key-separator \\\\t"},
        {"produce t --compression-codec --request-required-acks -1", "=> t --acks all --compression gzip"},
        {"produce t --null --topic", "=> t --null --topic"},
        {"consume t", "=> t"},
        {"consume -C -t t -o -5 -e", "=> t --last 5 --exit --isolation committed"},
        {"consume -t t --isolation uncommitted -c 0 -p -1 -q", "=> t --isolation uncommitted"},
        {"consume t --max-messages -1", "=> t"},
        {"produce t --broker-list h:1", "=> t -b h:1"},
        {"consume --topic t", "=> t --end --formatter-property print.value=true"},
        {"consume --topic t --exit --json", "=> t --exit"},
        {"consume --topic t --from-beginning --property a=b", "=> t --beginning --formatter-property a=b"},
        {"consume t --offset latest --isolation-level read_committed", "=> t --end --isolation committed"},
        {"group reset-offsets g --by-duration 5", "=> reset-offsets g --by-duration 5"},
        {"group --reset-offsets --group g --all-topics", "=> reset-offsets g --dry-run"},
        {"group --reset-offsets --group g --topic t --execute", "=> reset-offsets g --topic t --execute"},
        {"group --list --state stable,empty", "=> list --state stable --state empty"},
        {"group --describe --state --group g", "=> describe g"},
        {"config --entity-name t --entity-type topics --alter --add-config a=[b,c],d.ms=1s --delete-config e,f",
         "=> alter topic t --set a=b,c --set d.ms=1000 --delete e --delete f"},
        {"config --describe --entity-type brokers --entity-default", "=> describe broker "},
        {"quota --alter --client c --add-config a_byte_rate=1K", "=> alter --set a_byte_rate=1024 --client-id c"},
        {"acl remove --deny-principal U", "=> remove --deny-principal U"},
        {"acl --remove --force --topic t --deny-principal U",
         "=> remove --topic t --deny-principal U --deny-host * --operation All"},
        {"acl --list --topic t", "=> list --topic t --resource-pattern-type literal"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        expect(cases[i][0], cases[i][1]);
}

static void what_would_mean_something_else_is_refused_with_advice(void **state)
{
    static const char *const cases[][2] = {
        {"topic describe orders --delete", "cannot be combined"},
        {"topic --list --delete --topic t", "one action"},
        {"topic --topic delete --topic t", "subcommand is missing"},
        {"topic --delete --topic a.*", "regular expression"},
        {"topic --delete --topic --dry-run", "needs a value"},
        {"topic create t --dry-run=false", "takes no value"},
        {"topic --zookeeper=h:2181", "--bootstrap"},
        {"produce -t t file", "first argument"},
        {"produce --topic t --timeout 5", "linger.ms"},
        {"produce t --property parse.headers=true", "--header"},
        {"consume t --timeout-ms 5", "--exit"},
        {"group delete g --state", "needs a value"},
        {"group --delete --group g --offsets", "only to"},
        {"group --reset-offsets --group g --execute", "--all-topics"},
        {"group --reset-offsets --group g --topic --execute", "needs a value"},
        {"group reset-offsets g --execute --dry-run", "only one"},
        {"group reset-offsets g --to-datetime 2026", "a date"},
        {"config --alter --broker=", "needs a value"},
        {"config --alter --entity-type topics --entity-default", "both"},
        {"config --describe --entity-type users", "ringmain quota"},
        {"acl --remove --topic t", "--force"},
        {"acl --remove --force --deny-principal U", "needs a resource"},
        {"log-dirs describe --broker-list 1,2 -b h", "--broker"},
        {"cluster rebalance --broker-list 1,2 -b h", "drain"},
        {"topic --partitons 1", "Did you mean --partitions?"},
        {"topic --boot h", "Did you mean --bootstrap?"},
        {"consume --from-begining", "Did you mean --from-beginning?"},
        {"topic --password=secret", "'--password' is an unknown option.\n"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        expect(cases[i][0], cases[i][1]);
}

static void a_long_dash_is_refused_for_an_option_and_kept_in_text(void **state)
{
    static const char *const dashes[] = {"\u2013",  "\u2014",  "\u2212",       "\u2011\u2011", "\uff0d\uff0d",
                                         "-\u2013", "\u2014-", "\u2013\u2013", "\u00a0--",     "\u200b\u2014"};
    static const char *const names[] = {"bootstrap h:1", "bootstrap=h:1", "bootstrap\u00a0h:1", "b h:1",
                                        "json",          "help",          "bootstrap-server",   "profile=p"};
    for (size_t command = 0; command < COUNT_OF(commands); command++)
        for (size_t dash = 0; dash < COUNT_OF(dashes); dash++)
            for (size_t name = 0; name < COUNT_OF(names); name++)
                expect(arena_printf(cli_value_arena(), "%s x %s%s", commands[command].name, dashes[dash], names[name]),
                       "long dash");
    expect("topic \u2014partitions=3", "two hyphens instead: --partitions.");
    expect("topic \u2013b h", "one hyphen instead: -b.");
    expect("produce t --null \u2014json --key-separator \u2014", "=> t --key-separator \u2014 --null \u2014json");
    expect("produce t \u2014notes.txt", "=> t \u2014notes.txt");
    expect("group describe \u2014billing a\u2014json", "=> describe \u2014billing a\u2014json");
    expect("sql SELECT'\u2014json'", "=> SELECT'\u2014json'");
}

static void units_and_addresses_are_converted_or_left_alone(void **state)
{
    static const char *const cases[][2] = {
        {"topic --config retention.ms=7d", "=> --config retention.ms=604800000"},
        {"topic --config retention.ms=6M", "=> --config retention.ms=6M"},
        {"topic --config retention.ms=P6M", "=> --config retention.ms=P6M"},
        {"topic --config retention.ms=-1", "=> --config retention.ms=-1"},
        {"topic --config retention.bytes=1GiB", "=> --config retention.bytes=1073741824"},
        {"topic --config retention.bytes=7d", "=> --config retention.bytes=7d"},
        {"topic --config retention.bytes=8388608T", "=> --config retention.bytes=8388608T"},
        {"config --set a.hours=2d --set b.hours=90m", "=> --set a.hours=48 --set b.hours=90m"},
        {"config --set ssl.key.password=7d", "=> --set ssl.key.password=7d"},
        {"produce --header ttl.ms=7d", "=> --header ttl.ms=7d"},
        {"group --by-duration P1DT1H1M1S", "=> --by-duration 90061000"},
        {"sql --memory 16mb --max-disorder PT1M", "=> --memory 16777216 --max-disorder 60000ms"},
        {"bench --seconds 1m30s --seconds 0.5 --metrics h", "=> --seconds 90 --seconds 0.5 --metrics h:9404"},
        {"topic -b a,PLAINTEXT://b:1,[::1],::1:2,:3", "=> -b a:9092,b:1,[::1]:9092,::1:2,localhost:3"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        expect(cases[i][0], cases[i][1]);
}

static void the_command_line_comes_before_the_environment(void **state)
{
    setenv("RINGMAIN_BOOTSTRAP", "h", 1);
    setenv("RINGMAIN_COMMAND_CONFIG", "f", 1);
    expect("topic", "=> -b h:9092 --command-config f");
    expect("topic -b i:1", "=> -b i:1 --command-config f");
    expect("topic --command-config g", "=> --command-config g");
    setenv("RINGMAIN_BOOTSTRAP", "", 1);
    setenv("RINGMAIN_COMMAND_CONFIG", "", 1);
    expect("topic", "=>");
}

static void times_are_dates_ages_or_milliseconds(void **state)
{
    const int64_t now_ms = 1767225600000; /* 2026-01-01 in UTC */
    const struct {
        const char *text;
        int64_t ms; /* -1: refused */
        bool is_doubtful;
    } cases[] = {
        {"0", 0, false},
        {"1767225600000", now_ms, false},
        {"1767225600", 1767225600, true},
        {"20260101", 20260101, true},
        {"1767225600000000", now_ms * 1000, true},
        {"@1767225600", now_ms, false},
        {"2026-01-01", now_ms, false},
        {"2026-01-01T00:00:00.007", now_ms + 7, false},
        {"2026-01-01T08:00:00.000+0800", now_ms, false},
        {"1969-12-31T23:59:59.999", 0, false},
        {"now", now_ms, false},
        {"1m", now_ms - 60000, false},
        {"-1s", now_ms - 1000, false},
        {"2 hours ago", now_ms - 7200000, false},
        {"1767225600s", -1, false},
        {"@1767225600000", -1, false},
        {"2026-02-30", -1, false},
        {"-1", -1, false},
        {"1M", -1, false},
        {"", -1, false},
    };
    setenv("TZ", "JST-9", 1);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct cli_time moment = {0};
        int64_t ms = cli_time_parse("--time", cases[i].text, &moment) ? cli_time_ms(moment, now_ms) : -1;
        if (ms != cases[i].ms || moment.is_doubtful != cases[i].is_doubtful)
            fail_msg("%s: %lld", cases[i].text, (long long)ms);
    }
}

static void every_alias_names_an_option_of_the_real_command(void **state)
{
    for (size_t i = 0; i < COUNT_OF(commands); i++) {
        char *argv[] = {(char *)commands[i].name, (char *)"--help"}, *help = NULL;
        size_t length = 0;
        FILE *real = stdout;
        stdout = open_memstream(&help, &length);
        commands[i].run(COUNT_OF(argv), argv);
        fclose(stdout);
        stdout = real;
        for (const struct alias *alias = aliases; alias < aliases + alias_count; alias++)
            if ((alias->kind == ALIAS_OPTION || alias->kind == ALIAS_LIST) && alias->commands != NULL &&
                parser_is_listed(alias->commands, slice_from_string(argv[0])) &&
                strstr(help, arena_printf(cli_value_arena(), "\n  %s ", alias->ours)) == NULL)
                fail_msg("%s has no %s", argv[0], alias->ours);
        free(help);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_command_line_comes_before_the_environment),
        cmocka_unit_test(kafkas_options_keep_their_meaning),
        cmocka_unit_test(what_would_mean_something_else_is_refused_with_advice),
        cmocka_unit_test(a_long_dash_is_refused_for_an_option_and_kept_in_text),
        cmocka_unit_test(units_and_addresses_are_converted_or_left_alone),
        cmocka_unit_test(times_are_dates_ages_or_milliseconds),
        cmocka_unit_test(every_alias_names_an_option_of_the_real_command),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
