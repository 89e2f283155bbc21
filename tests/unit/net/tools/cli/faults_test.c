/* Goal: a command says success only when it is so. Whatever fails once on its way, exit code 0 means that all of its
 * output is there, and any other comes with a reason.
 * Method: a simulated broker with a topic, a group, transactions and a copy of another broker's topic; from there each
 * run of a command is a fork, in which one write, read, allocation, operation of the disk or connection goes wrong. */
#include "core/wire/batch.h"
#include "core/wire/crc32c.h"
#include "net/tools/cli/apply/command.h"
#include "net/tools/cli/bundle/bundle.h"
#include "net/start/secret_values.h"
#include "net/tools/cli/cli.h"
#include "net/tools/cli/mirror/command.h"
#include "net/tools/cli/security/access.h"
#include "net/tools/cli/security/acl_selection.h"
#include "tests/support/fixed_metrics.h"
#include "tests/support/sim_broker.h"
#include "tests/support/test.h"
#include "net/tools/cli/schema/command.h"

#include <ctype.h>
#include <errno.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { OUT_MAX = 256 << 10, ERR_MAX = 8192, PICKS = 8, METRICS_PORT = 9404, LINES = 300, LINE_BYTES = 2048 };

#define SOURCE_ADDRESS "10.0.0.3:9092"
#define MIRROR_FILE                                                                                                    \
    "name=a\nsource.bootstrap.servers=" SOURCE_ADDRESS "\ndestination.bootstrap.servers=" SIM_BROKER_ADDRESS           \
    "\nmirror.topics.include=m\n"
#define APPLIED_FILE                                                                                                   \
    "topics:\n  - {name: fresh, partitions: 2}\n  - {name: e, config: {retention.ms: 1d}}\n"                           \
    "quotas:\n  - {user: app, producerByteRate: 10MiB}\n"

enum fault_kind {
    FAULT_NONE,
    FAULT_WRITE,
    FAULT_SHORT_WRITE,
    FAULT_READ,
    FAULT_JSON,
    FAULT_MEMORY,
    FAULT_DISK,
    FAULT_NETWORK
};

struct fault {
    enum fault_kind kind;
    uint64_t at; /* the n-th; of the network: a seed */
    int number;  /* errno */
};

struct result { /* shared with the forks */
    int code;
    size_t out_length, err_length;
    uint64_t writes, reads, json_allocations, allocations, disk_operations;
    char out[OUT_MAX], err[ERR_MAX];
};

static struct sim_broker host, source;
static int64_t interrupt_ns = INT64_MAX;
static struct result *clean, *got;
static struct fault fault;
static const char *input;
static size_t input_at;
static int dishonesties;

static const struct command {
    const char *line, *input;
} commands[] = {
    {"topic create fresh --partitions 2", NULL},
    {"topic create fresh --json", NULL},
    {"topic list", NULL},
    {"topic list --json", NULL},
    {"topic describe t", NULL},
    {"topic describe t --json", NULL},
    {"topic alter t --partitions 5", NULL},
    {"topic delete t --json", NULL},
    {"config describe topic t --all", NULL},
    {"config describe topic t --all --json", NULL},
    {"config alter topic t --set retention.ms=100000", NULL},
    {"config describe broker 1", NULL},
    {"config alter broker 1 --set log.retention.ms=100000", NULL},
    {"produce t --json --key-separator \\t", "k\tone\nk\ttwo\n\nk\tfour"},
    {"produce t --json --transactional-id other", "one\ntwo\n"},
    {"produce t --json /dev/null /dev/null", "the first\nfile\n"},
    {"schema register e-value - --type avro --json", "\"long\""},
    {"schema list e-value --json", NULL},
    {"consume e --exit --decode --json", NULL},
    {"consume t --exit", NULL},
    {"consume t --exit --json", NULL},
    {"consume t --exit --group g2", NULL},
    {"group list", NULL},
    {"group list --json", NULL},
    {"group describe g", NULL},
    {"group describe g --json", NULL},
    {"group reset-offsets g --to-earliest", NULL},
    {"group reset-offsets g --by-duration 1000 --json", NULL},
    {"group delete-offsets g --topic t", NULL},
    {"group delete g", NULL},
    {"txn list", NULL},
    {"txn list --json", NULL},
    {"txn describe x --json", NULL},
    {"txn find-hanging t", NULL},
    {"txn abort-hanging t --json", NULL},
    {"cluster describe", NULL},
    {"cluster describe --json", NULL},
    {"cluster rebalance --json", NULL},
    {"cluster cancel", NULL},
    {"top --count 2 --metrics 127.0.0.1:9404", NULL},
    {"top --count 2 --metrics 127.0.0.1:9404 --json", NULL},
    {"dump --records /copy/00000000000000000000.log", NULL},
    {"dump --verify /copy/00000000000000000000.index", NULL},
    {"format --cluster-id vZ0kXXP2SAuK0O5qMYFJLw --config /node.properties --standalone", NULL},
    {"recover /copy", NULL},
    {"apply -", APPLIED_FILE},
    {"apply - --json", APPLIED_FILE},
    {"mirror promote /dev/null", MIRROR_FILE},
    {"mirror promote /dev/null --reverse --json", MIRROR_FILE},
    {"mirror failover a", NULL},
    {"mirror failover a --json", NULL},
    {"mirror failover /dev/null --gap", MIRROR_FILE},
};

/* After a command that begins so has succeeded, this one must succeed as well. */
static const struct {
    const char *start;
    struct command command;
} effects[] = {{"apply ", {"topic list fresh", NULL}}, {"mirror ", {"produce m", "local\n"}}};

/* ---- the console ------------------------------------------------------------------------------------------------- */

static bool strikes(enum fault_kind kind, uint64_t count)
{
    return fault.kind == kind && fault.at == count;
}

static ssize_t write_out(int fd, const void *bytes, size_t size)
{
    got->writes++;
    if (strikes(FAULT_WRITE, got->writes)) {
        errno = fault.number;
        return -1;
    }
    if (strikes(FAULT_SHORT_WRITE, got->writes))
        size = (size + 1) / 2;
    ASSERT(got->out_length + size <= OUT_MAX);
    memcpy(got->out + got->out_length, bytes, size);
    got->out_length += size;
    return (ssize_t)size;
}

static ssize_t read_in(int fd, void *buffer, size_t size)
{
    got->reads++;
    if (strikes(FAULT_READ, got->reads)) {
        errno = fault.number;
        return -1;
    }
    size_t left = input == NULL ? 0 : strlen(input + input_at);
    size = MIN(size, MIN(left, 7));
    memcpy(buffer, input == NULL ? "" : input + input_at, size);
    input_at += size;
    return (ssize_t)size;
}

static bool has_input(int fd, int wait_ms)
{
    return true;
}

static void *json_alloc(size_t size)
{
    got->json_allocations++;
    return strikes(FAULT_JSON, got->json_allocations) ? NULL : malloc(size);
}

static const struct console_calls calls = {
    .read = read_in, .write = write_out, .has_input = has_input, .alloc = json_alloc, .buffer_bytes = 300};

/* ---- running commands -------------------------------------------------------------------------------------------- */

static void turn(struct client *client)
{
    sim_broker_turn(&host);
    if (sim_now_ns(host.sim) >= interrupt_ns)
        client->interrupts = 1;
}

static bool needs_broker(const char *line)
{
    static const char *const alone[] = {"dump", "format", "recover", "top "};
    for (size_t i = 0; i < COUNT_OF(alone); i++)
        if (strncmp(line, alone[i], strlen(alone[i])) == 0)
            return false;
    return strstr(line, "--bootstrap") == NULL;
}

static int call_command(const char *line)
{
    static const struct {
        const char *name;
        int (*run)(int argc, char **argv);
    } known[] = {{"topic", topic_command},     {"config", config_command},   {"group", group_command},
                 {"schema", schema_command},   {"txn", txn_command},         {"produce", produce_command},
                 {"consume", consume_command}, {"cluster", cluster_command}, {"top", top_command},
                 {"dump", dump_command},       {"format", format_command},   {"recover", recover_command},
                 {"acl", acl_command},         {"user", user_command},       {"apply", apply_command},
                 {"mirror", mirror_command}};
    char words[LINE_BYTES], *argv[LINE_BYTES / 2], *rest = words;
    int argc = 0;
    snprintf(words, sizeof words, "%s%s", line,
             needs_broker(line) ? " --bootstrap " SIM_BROKER_ADDRESS " --timeout 20000" : "");
    for (char *word; (word = strsep(&rest, " ")) != NULL;)
        argv[argc++] = word;
    for (size_t i = 0; i < COUNT_OF(known); i++)
        if (strcmp(known[i].name, argv[0]) == 0) {
            int code = known[i].run(argc, argv);
            return code != CLI_OK || cli_flush() ? code : CLI_FAILED; /* as main() */
        }
    UNREACHABLE();
}

static void run_here(const char *line, const char *text)
{
    const struct cli_ground ground = {.io = sim_broker_other_io(&host), .turn = turn};
    char *printed = NULL;
    size_t length = 0;
    FILE *real = stderr;
    memset(got, 0, offsetof(struct result, out));
    input = text;
    input_at = 0;
    stderr = open_memstream(&printed, &length);
    cli_begin(&calls, &ground);
    got->code = call_command(line);
    console_end();
    fclose(stderr);
    stderr = real;
    got->err_length = MIN(length, ERR_MAX - 1);
    memcpy(got->err, printed, got->err_length);
    got->err[got->err_length] = '\0';
    free(printed);
    ASSERT(got->out_length < OUT_MAX);
    got->out[got->out_length] = '\0';
}

static void arm(void)
{
    struct sim_disk *disk = sim_node_disk(host.other);
    sim_node_fail_allocation(host.other, fault.kind == FAULT_MEMORY ? fault.at : 0, false);
    sim_disk_fail(disk, fault.kind == FAULT_DISK ? fault.at : 0, ERR_IO, false);
    if (fault.kind == FAULT_NETWORK)
        sim_network(host.sim)->break_ppm = (uint32_t)(fault.at % 7 + 1) * 20000;
}

/* In the fork of the command, whose result stays in *got. */
static void require_effect(const struct command *command)
{
    static struct result effect;
    bool has_succeeded = got->code == CLI_OK;
    got = &effect;
    fault = (struct fault){0};
    arm();
    sim_network(host.sim)->break_ppm = 0;
    for (size_t i = 0; has_succeeded && i < COUNT_OF(effects); i++)
        if (strncmp(command->line, effects[i].start, strlen(effects[i].start)) == 0) {
            run_here(effects[i].command.line, effects[i].command.input);
            ASSERT(got->code == CLI_OK);
        }
}

/* In a fork, with `fault`; the result is in *got. */
static void run_forked(const struct command *command)
{
    fflush(NULL);
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        for (uint64_t i = 0; fault.kind == FAULT_NETWORK && i < 3 * fault.at; i++)
            sim_broker_turn(&host); /* other draws */
        arm();
        uint64_t before = sim_disk_operations(sim_node_disk(host.other));
        run_here(command->line, command->input);
        got->allocations = sim_node_allocations(host.other);
        got->disk_operations = sim_disk_operations(sim_node_disk(host.other)) - before;
        require_effect(command);
        _exit(0);
    }
    int status = 0;
    assert_int_equal(waitpid(child, &status, 0), child);
    if (status != 0)
        fail_msg("'%s' crashes with fault %d at %llu", command->line, (int)fault.kind, (unsigned long long)fault.at);
}

/* Times and ids differ from run to run. */
static void blur_numbers(char *text)
{
    char *to = text;
    for (const char *at = text; *at != '\0'; at++) {
        bool is_digit = isdigit((unsigned char)*at) != 0;
        if (is_digit && to > text && to[-1] == '#')
            continue;
        *to++ = is_digit ? '#' : *at;
    }
    *to = '\0';
}

static bool is_same_output(void)
{
    if (got->out_length == clean->out_length && memcmp(got->out, clean->out, got->out_length) == 0)
        return true;
    blur_numbers(got->out);
    blur_numbers(clean->out);
    return strcmp(got->out, clean->out) == 0;
}

/* "ringmain: ", or what a start says of a configuration, and then at least a few words. */
static bool prints_reason(void)
{
    static const char *const starts[] = {"ringmain: ", "level=error msg=\""};
    if (strstr(got->out, "\"problems\": [\n") != NULL) /* the mirror's documents have it */
        return true;
    if (strcmp(got->err, clean->err) == 0) /* only the usual warning */
        return false;
    for (size_t i = 0; i < COUNT_OF(starts); i++)
        if (strncmp(got->err, starts[i], strlen(starts[i])) == 0)
            return got->err_length > strlen(starts[i]) + 9 && strstr(got->err, ": :") == NULL;
    return false;
}

static void expect_honesty(const struct command *command)
{
    const char *wrong = NULL;
    bool is_quiet = fault.kind == FAULT_WRITE && fault.number == EPIPE;
    bool must_fail = fault.kind == FAULT_WRITE || fault.kind == FAULT_READ;
    if (got->code == CLI_OK && must_fail)
        wrong = "says success";
    else if (got->code == CLI_OK && !is_same_output() && strstr(got->out, " size unknown ") == NULL)
        wrong = "says success, and its output is another one";
    else if (got->code != CLI_OK && fault.kind == FAULT_SHORT_WRITE)
        wrong = "gives up where it could go on";
    else if (got->code != CLI_OK && is_quiet && got->err_length > 0 && strcmp(got->err, clean->err) != 0)
        wrong = "complains to a reader who has gone";
    else if (got->code != CLI_OK && !is_quiet && !prints_reason())
        wrong = "does not say why it failed";
    else if (must_fail && !is_quiet && strstr(got->err, strerror(fault.number)) == NULL)
        wrong = "gives another reason";
    if (wrong == NULL)
        return;
    print_error("'%s' %s (fault %d at %llu): code %d, '%s'\n", command->line, wrong, (int)fault.kind,
                (unsigned long long)fault.at, got->code, got->err);
    dishonesties++;
}

/* Each read and write; of the rest the first few, and some of the others. */
static void walk(const struct command *command, enum fault_kind kind, uint64_t count, const int *numbers,
                 int number_count)
{
    struct prng prng;
    uint64_t picks = kind == FAULT_WRITE || kind == FAULT_SHORT_WRITE || kind == FAULT_READ ? count : PICKS;
    prng_seed(&prng, (uint64_t)kind * 1000 + count);
    for (uint64_t i = 1; i <= count && i <= picks; i++) {
        uint64_t at = count <= picks || i <= picks / 2 ? i : 1 + prng_below(&prng, count);
        fault = (struct fault){.kind = kind, .at = at, .number = numbers[i % (uint64_t)number_count]};
        run_forked(command);
        expect_honesty(command);
    }
}

/* ---- the room ---------------------------------------------------------------------------------------------------- */

static void expect_done(const char *line, const char *text)
{
    run_here(line, text);
    if (got->code != CLI_OK)
        fail_msg("%s: code %d, %s", line, got->code, got->err);
}

/* The broker's log beside the command's files, with an index of one entry, and what else commands read. */
static void copy_log(void)
{
    static const char path[] = "/copy/00000000000000000000.log", meta[] = "version=1\nnode.id=1\ncluster.id=c\n";
    static const char node[] = "process.roles=broker,controller\nnode.id=1\nlog.dirs=/fresh\n"
                               "listeners=PLAINTEXT://h:9092,C://h:9093\ncontroller.listener.names=C\n";
    struct fs *from = sim_disk_fs(sim_node_disk(host.node)), *to = sim_disk_fs(sim_node_disk(host.other));
    struct batch_header first;
    uint8_t entry[8] = {0};
    struct mem *mem = test_mem();
    void *data;
    size_t length;
    assert_int_equal(fs_read_file(from, mem, "/data/t-0/00000000000000000000.log", 1 << 30, &data, &length), ERR_OK);
    assert_int_equal(fs_make_directory(to, "/copy"), ERR_OK);
    assert_int_equal(fs_write_file(to, path, data, length), ERR_OK);
    assert_int_equal(batch_read_header(data, length, &first), ERR_OK);
    assert_int_equal(fs_write_file(to, "/copy/meta.properties", meta, sizeof meta - 1), ERR_OK);
    assert_int_equal(fs_write_file(to, "/node.properties", node, sizeof node - 1), ERR_OK);
    put_u32(entry, (uint32_t)batch_last_offset(&first));
    assert_int_equal(fs_write_file(to, "/copy/00000000000000000000.index", entry, sizeof entry), ERR_OK);
    mem_free(mem, data, length + 1);
}

static void open_source(void)
{
    static const char advertised[] = "advertised.listeners=PLAINTEXT://" SOURCE_ADDRESS;
    static const char *const settings[] = {"process.roles=broker,controller",
                                           "node.id=1",
                                           "listeners=PLAINTEXT://0.0.0.0:9092",
                                           "log.dirs=/data",
                                           advertised,
                                           "offsets.topic.num.partitions=1",
                                           "group.initial.rebalance.delay.ms=0"};
    struct config_problems problems = {0};
    source = (struct sim_broker){.sim = host.sim, .node = sim_node_open(host.sim, &(struct sim_node_options){0})};
    for (size_t i = 0; i < COUNT_OF(settings); i++)
        assert_int_equal(config_add_override(settings[i], &host.arena, &source.settings, &problems), ERR_OK);
    struct config_layers layers = {.node = &source.settings};
    assert_int_equal(config_load(&layers, &host.arena, &problems, &source.config), ERR_OK);
    sim_broker_boot(&source);
    while (!source.ready)
        sim_broker_turn(&host);
}

/* The mirror runs for three seconds. */
static void copy_topic(void)
{
    open_source();
    expect_done("topic create m --bootstrap " SOURCE_ADDRESS, NULL);
    expect_done("produce m --bootstrap " SOURCE_ADDRESS, "one\ntwo\n");
    expect_done("consume m --exit --group moved --bootstrap " SOURCE_ADDRESS, NULL);
    interrupt_ns = sim_now_ns(host.sim) + INT64_C(3000000000);
    expect_done("mirror run /dev/null", MIRROR_FILE);
    interrupt_ns = INT64_MAX;
    run_here("produce m", "local\n");
    assert_non_null(strstr(got->err, "POLICY_VIOLATION"));
}

static int open_room(void **state)
{
    static char lines[LINES * 8];
    const char *const settings[] = {"auto.create.topics.enable=true", "transaction.state.log.num.partitions=2",
                                    "offsets.topic.num.partitions=2", "group.initial.rebalance.delay.ms=0"};
    clean = mmap(NULL, 2 * sizeof *clean, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    got = clean + 1;
    sim_broker_open(&host, 1, settings, COUNT_OF(settings));
    fixed_metrics_listen(sim_broker_other_io(&host), METRICS_PORT);
    for (int i = 0; i < LINES; i++)
        snprintf(lines + strlen(lines), 8, "%d\n", i);
    expect_done("topic create t --config index.interval.bytes=100 --config retention.ms=-1", NULL);
    expect_done("produce t", lines);
    expect_done("produce t --transactional-id x", "in a transaction\n");
    expect_done("consume t --exit --group g", NULL);
    expect_done("schema register e-value - --type avro", "\"int\"");
    expect_done("produce e --encode", "1\n2\n");
    copy_log();
    copy_topic();
    return 0;
}

static void success_is_said_only_when_it_is_so(void **state)
{
    static const int write_errors[] = {ENOSPC, EPIPE, EIO, EBADF}, read_errors[] = {EIO, EISDIR}, none[] = {0};
    for (size_t i = 0; i < COUNT_OF(commands); i++) {
        const struct command *command = &commands[i];
        fault = (struct fault){0};
        run_forked(command);
        if (got->code != CLI_OK || (got->out_length == 0 && strstr(command->line, "--verify") == NULL))
            fail_msg("'%s': code %d, '%s', '%s'", command->line, got->code, got->out, got->err);
        *clean = *got;
        walk(command, FAULT_WRITE, clean->writes, write_errors, COUNT_OF(write_errors));
        walk(command, FAULT_SHORT_WRITE, clean->writes, none, 1);
        walk(command, FAULT_READ, clean->reads, read_errors, COUNT_OF(read_errors));
        walk(command, FAULT_JSON, clean->json_allocations, none, 1);
        walk(command, FAULT_MEMORY, clean->allocations, none, 1);
        walk(command, FAULT_DISK, clean->disk_operations, none, 1);
        walk(command, FAULT_NETWORK, PICKS, none, 1);
    }
    assert_int_equal(dishonesties, 0);
}

/* The group's other members get what this one could not write. */
static void a_group_commits_only_what_was_written(void **state)
{
    static char first[OUT_MAX];
    for (uint64_t at = 1; at <= 4; at++) {
        fflush(NULL);
        pid_t child = fork();
        assert_true(child >= 0);
        if (child == 0) {
            fault = (struct fault){.kind = FAULT_WRITE, .at = at, .number = ENOSPC};
            run_here("consume t --exit --group careful", NULL);
            ASSERT(got->code == CLI_FAILED);
            memcpy(first, got->out, got->out_length + 1);
            fault = (struct fault){0};
            run_here("consume t --exit --group careful", NULL);
            ASSERT(got->code == CLI_OK);
            for (int i = 0; i < LINES; i++) {
                char line[16];
                snprintf(line, sizeof line, "\n%d\n", i);
                const char *begin = line + (i == 0);
                ASSERT(strstr(first, begin) != NULL || strstr(got->out, begin) != NULL ||
                       strncmp(got->out, line + 1, strlen(line + 1)) == 0);
            }
            _exit(0);
        }
        int status = -1;
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(status, 0);
    }
}

static void commands_wait_for_coordinators_that_are_loading(void **state)
{
    static const char *const lines[][2] = {{"txn list --json", "\"x\""},
                                           {"txn describe x --json", "\"x\""},
                                           {"group list --json", "\"g\""},
                                           {"group lag --json", "\"g\""}};
    fault = (struct fault){0};
    for (size_t i = 0; i < COUNT_OF(lines); i++) {
        sim_broker_stop(&host);
        sim_broker_boot(&host);
        *sim_disk_faults(sim_node_disk(host.node)) = (struct sim_disk_faults){.slow_ppm = 1000000, .slow_ns = 50000000};
        while (!host.ready)
            sim_broker_turn(&host);
        expect_done(lines[i][0], NULL);
        assert_non_null(strstr(got->out, lines[i][1]));
        *sim_disk_faults(sim_node_disk(host.node)) = (struct sim_disk_faults){0};
    }
}

static void no_control_character_of_an_argument_or_a_broker_reaches_the_terminal(void **state)
{
    static const char *const lines[] = {"topic create a\033[2Jb",
                                        "topic list --a\302\233[2Jb",
                                        "topic describe a\r[2Jb",
                                        "group list --state a\233[2Jb",
                                        "config alter topic t --set cleanup.policy=a\033[2Jb",
                                        "config alter group a\033[2Jb --set consumer.session.timeout.ms=50000"};
    fault = (struct fault){0};
    for (size_t i = 0; i < COUNT_OF(lines); i++) {
        run_here(lines[i], NULL);
        assert_non_null(strstr(got->code == CLI_OK ? got->out : got->err, "a?[2Jb"));
        assert_null(strpbrk(got->err, "\033\233\r"));
    }
}

static void a_change_that_leaves_access_open_says_so(void **state)
{
#define DENY "acl add --dry-run --operation All --deny-principal "
    static const char *const lines[][2] = {
        {DENY "User:bob --topic pay-*", "not a wildcard"},
        {DENY "User:bob --group * --resource-pattern-type prefixed", "not a wildcard"},
        {DENY "User:b* --topic t", "not a wildcard"},
        {DENY "user:bob --topic t", "matches no client"},
        {DENY "User:bob,User:eve --topic t", "one principal"},
        {DENY "User:bob --topic a,b", "No topic can have"},
        {DENY "User:* --topic * --group a,b --subject *", NULL},
        {DENY "User:CN=bob,O=Example --topic pay- --resource-pattern-type prefixed", NULL},
        {"user set bob --generate-password --mechanism SCRAM-SHA-256", NULL},
        {"user set bob --generate-password --mechanism SCRAM-SHA-512", "keeps its password for SCRAM-SHA-256"},
        {"user set bob --generate-password", NULL},
        {"config alter broker 1 --delete listener.name.plaintext.sasl.enabled.mechanisms", "until it is restarted"}};
    fault = (struct fault){0};
    for (size_t i = 0; i < COUNT_OF(lines); i++) {
        expect_done(lines[i][0], NULL);
        if (lines[i][1] == NULL)
            assert_string_equal(got->err, "");
        else
            assert_non_null(strstr(got->err, lines[i][1]));
    }
}

static void an_acl_does_not_get_the_pattern_type_of_another_resource(void **state)
{
    fault = (struct fault){0};
    run_here("acl add --allow-principal User:bob --consumer --topic pay --resource-pattern-type literal --group bob- "
             "--resource-pattern-type prefixed",
             NULL);
    assert_int_equal(got->code, CLI_USAGE);
    assert_non_null(strstr(got->err, "takes only one value"));
}

static void an_ipv6_host_selects_acls_with_either_spelling(void **state)
{
    const struct acl_selection selection = {.subcommand = ACL_SUBCOMMAND_REMOVE,
                                            .principals[ACL_ALLOW] = {{"User:bob"}, 1},
                                            .hosts[ACL_ALLOW] = {{"::1"}, 1}};
    struct acl_bindings filters;
    struct arena arena;
    arena_init(&arena, test_mem(), 16 << 20);
    assert_true(acl_selection_expand(&selection, &arena, &filters));
    assert_int_equal(filters.count, 2);
    bool is_short_first = slice_equal_string(filters.items[0].host, "::1");
    assert_true(slice_equal_string(filters.items[!is_short_first].host, "::1"));
    assert_true(slice_equal_string(filters.items[is_short_first].host, "0:0:0:0:0:0:0:1"));
    arena_fini(&arena);
}

static void a_deletion_that_names_a_topic_keeps_the_group(void **state)
{
    fault = (struct fault){0};
    run_here("group delete g --topic t", NULL);
    assert_int_equal(got->code, CLI_USAGE);
    expect_done("group describe g", NULL);
}

static void a_reset_can_create_a_share_group(void **state)
{
    fault = (struct fault){0};
    expect_done("group reset-offsets workers --type share --topic t --to-offset 298", NULL);
    expect_done("consume t --share workers --count 1", NULL);
    assert_string_equal(got->out, "298\n");
    run_here("group reset-offsets g --type share --to-earliest", NULL);
    assert_int_equal(got->code, CLI_FAILED);
}

static void no_argument_is_dropped_silently(void **state)
{
    static const char *const lines[] = {"consume t --exit --partition 1 --partition 0",
                                        "topic delete-records t --partition 1 --partition 0 --all",
                                        "group delete --pattern a --pattern g",
                                        "topic alter t --config retention.ms=1 --delete-config --dry-run",
                                        "consume t --count 1 --group --json",
                                        "config describe topic t --set retention.ms=1",
                                        "group list --topic e",
                                        "group reset-offsets g --to-latest --state Stable",
                                        "topic list --config cleanup.policy=compact",
                                        "topic alter t --replication-factor 1 --replica-assignment 2",
                                        "topic alter t --partitions 3 --replica-assignment 1,1"};
    fault = (struct fault){0};
    for (size_t i = 0; i < COUNT_OF(lines); i++) {
        run_here(lines[i], NULL);
        if (got->code != CLI_USAGE)
            fail_msg("%s: code %d, %s", lines[i], got->code, got->err);
    }
    expect_done("consume t --partition 0 --partition 0 --count 5 --count 1 --format --%v", NULL);
    assert_string_equal(got->out, "--0");
    expect_done("group describe g --topic e", NULL); /* as in 0.4 */
    assert_non_null(strstr(got->err, "Warning: group describe ignores"));
}

static void the_deletion_of_a_mistyped_key_fails(void **state)
{
    static const char *const lines[] = {
        "topic alter t --delete-config retention.ms=-1", "topic alter t --delete-config retention.ms,segment.ms",
        "config alter topic t --delete log.retention.ms", "config alter broker 1 --delete retention.ms",
        "config alter group g --delete group.min.session.timeout.ms"};
    fault = (struct fault){0};
    for (size_t i = 0; i < COUNT_OF(lines); i++) {
        run_here(lines[i], NULL);
        if (got->code != CLI_FAILED || strstr(got->err, "There is no key") == NULL)
            fail_msg("%s: code %d, %s", lines[i], got->code, got->err);
    }
    expect_done("config alter topic t --delete message.format.version", NULL);
    assert_non_null(strstr(got->err, "It has no effect, and is deleted if it is stored."));
    expect_done("config alter topic t --delete segment.ms", NULL);
    assert_string_equal(got->err, "");
    expect_done("config alter group g --delete consumer.session.timeout.ms", NULL);
    expect_done("config alter broker 1 --set retention.ms=1", NULL);
    expect_done("config alter broker 1 --delete retention.ms", NULL);
    expect_done("config alter broker  --set retention.ms=1", NULL); /* the name is empty */
    expect_done("config alter broker  --delete retention.ms", NULL);
}

static void the_files_before_a_missing_one_are_produced(void **state)
{
    fault = (struct fault){0};
    run_here("produce first /dev/null /nonexistent", "a\nb\n");
    assert_int_equal(got->code, CLI_FAILED);
    expect_done("consume first --exit", NULL);
    assert_string_equal(got->out, "a\nb\n");
}

static void a_group_below_the_log_start_is_told_how_to_continue(void **state)
{
    fault = (struct fault){0};
    expect_done("produce expires", "a\nb\nc\n");
    expect_done("consume expires --group late --count 1", NULL);
    expect_done("topic delete-records expires --before-offset 2", NULL);
    run_here("consume expires --group late --exit", NULL);
    assert_non_null(strstr(got->err, "reset-offsets GROUP --topic expires --partition 0 --to-offset 1 --bootstrap"));
    expect_done("group reset-offsets late --topic expires --partition 0 --to-offset 1", NULL);
    expect_done("consume expires --group late --exit", NULL);
    assert_string_equal(got->out, "c\n");
}

static void a_missing_topic_is_not_listed(void **state)
{
    fault = (struct fault){0};
    run_here("topic list t missing", NULL);
    assert_int_equal(got->code, CLI_FAILED);
    assert_non_null(strstr(got->out, "1 partition"));
    assert_null(strstr(got->out, "missing"));
}

static void added_partitions_are_placed_as_assigned(void **state)
{
    fault = (struct fault){0};
    expect_done("topic create grows", NULL);
    run_here("topic alter grows --partitions 2 --replica-assignment 1,7", NULL);
    assert_non_null(strstr(got->err, "INVALID_REPLICA_ASSIGNMENT"));
    run_here("topic alter grows --partitions 2 --replica-assignment 1,7 --config max.message.bytes=765432", NULL);
    assert_non_null(strstr(got->err, "INVALID_REPLICA_ASSIGNMENT"));
    expect_done("topic describe grows", NULL);
    assert_null(strstr(got->out, "765432"));
    expect_done("topic alter grows --partitions 3 --replica-assignment 7,1,1", NULL);
}

static void a_time_in_microseconds_deletes_no_records(void **state)
{
    fault = (struct fault){0};
    expect_done("produce timed --input json --keep-timestamp", "{\"timestamp\":1000,\"value\":\"a\"}\n");
    run_here("topic delete-records timed --before-timestamp 1767225600000000", NULL);
    assert_int_equal(got->code, CLI_FAILED);
    expect_done("consume timed --exit", NULL);
    assert_string_equal(got->out, "a\n");
    expect_done("topic delete-records timed --before-timestamp 9999999999999", NULL);
    expect_done("consume timed --exit", NULL);
    assert_string_equal(got->out, "");
}

static void a_renamed_segment_is_verified_among_many_files(void **state)
{
    static const char *const names[] = {"/copy/0.log.deleted", "/copy/segment"};
    static char line[LINE_BYTES] = "dump";
    struct fs *fs = sim_disk_fs(sim_node_disk(host.other));
    struct mem *mem = test_mem();
    void *data;
    size_t length;
    fault = (struct fault){0};
    assert_int_equal(fs_read_file(fs, mem, "/copy/00000000000000000000.log", 1 << 30, &data, &length), ERR_OK);
    assert_int_equal(fs_write_file(fs, "/a.log", data, length), ERR_OK);
    for (int i = 0; i < CLI_WORDS_MAX + 1; i++)
        strcat(line, " /a.log");
    expect_done(strcat(line, " --verify"), NULL);
    size_t end = strlen(line);
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        assert_int_equal(fs_write_file(fs, names[i], data, length - 1), ERR_OK);
        snprintf(line + end, sizeof line - end, " %s", names[i]);
        run_here(line, NULL);
        assert_int_equal(got->code, CLI_FAILED);
        assert_non_null(strstr(got->err, "truncated"));
    }
    mem_free(mem, data, length + 1);
}

static void a_whole_metadata_snapshot_and_an_empty_checkpoint_are_not_corrupt(void **state)
{
    static const char path[] = "/copy/00000000000000000051-0000000001.checkpoint";
    static const char line[] = "dump --verify /copy/00000000000000000051-0000000001.checkpoint";
    struct fs *fs = sim_disk_fs(sim_node_disk(host.other));
    uint8_t batches[2][BATCH_HEADER_BYTES] = {0}; /* its header and its footer, without their records */
    fault = (struct fault){0};
    for (int i = 0; i < 2; i++) {
        put_i64(batches[i], i);
        put_i32(batches[i] + 8, BATCH_HEADER_BYTES - 12);
        batches[i][16] = BATCH_MAGIC;
        put_i16(batches[i] + 21, BATCH_CONTROL);
        put_u32(batches[i] + 17, crc32c(0, batches[i] + 21, BATCH_HEADER_BYTES - 21));
    }
    assert_int_equal(fs_write_file(fs, path, batches, sizeof batches), ERR_OK);
    expect_done(line, NULL);
    assert_int_equal(fs_write_file(fs, path, batches, sizeof batches[0]), ERR_OK);
    run_here(line, NULL);
    assert_int_equal(got->code, CLI_FAILED);
    assert_non_null(strstr(got->err, "no footer"));
    assert_int_equal(fs_write_file(fs, "/copy/cleaner-offset-checkpoint", "", 0), ERR_OK);
    expect_done("dump --verify /copy/cleaner-offset-checkpoint", NULL);
}

static void a_bundle_hides_a_password_that_has_become_part_of_another_value(void **state)
{
    const struct slice key = SLICE_LITERAL("ssl.keystore.location");
    assert_false(secret_values_may_show(key, SLICE_LITERAL("/etc/a.jks ssl.keystore.password=hunter2")));
    assert_true(secret_values_may_show(key, SLICE_LITERAL("/run/secrets/a.keystore")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(success_is_said_only_when_it_is_so),
        cmocka_unit_test(a_group_commits_only_what_was_written),
        cmocka_unit_test(commands_wait_for_coordinators_that_are_loading),
        cmocka_unit_test(no_control_character_of_an_argument_or_a_broker_reaches_the_terminal),
        cmocka_unit_test(a_change_that_leaves_access_open_says_so),
        cmocka_unit_test(an_acl_does_not_get_the_pattern_type_of_another_resource),
        cmocka_unit_test(an_ipv6_host_selects_acls_with_either_spelling),
        cmocka_unit_test(a_deletion_that_names_a_topic_keeps_the_group),
        cmocka_unit_test(a_reset_can_create_a_share_group),
        cmocka_unit_test(no_argument_is_dropped_silently),
        cmocka_unit_test(the_deletion_of_a_mistyped_key_fails),
        cmocka_unit_test(the_files_before_a_missing_one_are_produced),
        cmocka_unit_test(a_group_below_the_log_start_is_told_how_to_continue),
        cmocka_unit_test(a_missing_topic_is_not_listed),
        cmocka_unit_test(added_partitions_are_placed_as_assigned),
        cmocka_unit_test(a_time_in_microseconds_deletes_no_records),
        cmocka_unit_test(a_renamed_segment_is_verified_among_many_files),
        cmocka_unit_test(a_whole_metadata_snapshot_and_an_empty_checkpoint_are_not_corrupt),
        cmocka_unit_test(a_bundle_hides_a_password_that_has_become_part_of_another_value),
    };
    return cmocka_run_group_tests(tests, open_room, NULL);
}
