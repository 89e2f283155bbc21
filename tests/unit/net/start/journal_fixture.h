/* A simulated broker with two log directories and a journal, and the means to crash it, to change its files and to run
 * `ringmain recover`. */
#ifndef RINGMAIN_TESTS_UNIT_NET_START_JOURNAL_FIXTURE_H
#define RINGMAIN_TESTS_UNIT_NET_START_JOURNAL_FIXTURE_H

#include "core/journal/format.h"
#include "core/partition/context.h"
#include "net/broker/control.h"
#include "net/tools/cli/cli.h"
#include "tests/support/handler_test.h"

#include <stdio.h>
#include <stdlib.h>

enum { RECORDS = 20, SECOND = 1000000000 };

struct file {
    char path[FS_PATH_MAX];
    void *data;
    size_t length;
};

static char warnings[1 << 16];
static struct topic orders;
static const char *own, *other; /* the log directory of orders-0, and the second one */
static char journal_path[FS_PATH_MAX];

static inline void hear(const struct sim *sim, int node, const char *line, size_t length)
{
    size_t used = strlen(warnings);
    if (memmem(line, length, "level=warn", 10) != NULL || memmem(line, length, "level=error", 11) != NULL)
        snprintf(warnings + used, sizeof(warnings) - used, "%.*s\n", (int)length, line);
}

/* ---- files ------------------------------------------------------------------------------------------------------- */

static inline struct fs *disk(void)
{
    return sim_disk_fs(sim_node_disk(handler.host.node));
}

static inline const char *in(const char *directory, const char *name)
{
    static char paths[8][FS_PATH_MAX];
    static unsigned next;
    char *path = paths[next++ % COUNT_OF(paths)];
    snprintf(path, FS_PATH_MAX, "%s/%s", directory, name);
    return path;
}

static inline bool exists(const char *path)
{
    struct fs_info info;
    return fs_info(disk(), path, &info) == ERR_OK;
}

static inline struct file load(const char *path)
{
    struct file file;
    struct mem *mem = test_mem();
    void *data;
    snprintf(file.path, sizeof(file.path), "%s", path);
    assert_int_equal(fs_read_file(disk(), mem, path, 64 << 20, &data, &file.length), ERR_OK);
    file.data = arena_alloc(&handler.arena, file.length + 1);
    assert_non_null(file.data);
    memcpy(file.data, data, file.length + 1);
    mem_free(mem, data, file.length + 1);
    return file;
}

static inline void store(const char *path, const void *data, size_t length)
{
    assert_int_equal(fs_write_file(disk(), path, data, length), ERR_OK);
}

static inline void assert_unchanged(const struct file *file)
{
    struct file now = load(file->path);
    assert_int_equal(now.length, file->length);
    assert_memory_equal(now.data, file->data, file->length);
}

static inline void move(const char *from, const char *to)
{
    assert_int_equal(fs_rename(disk(), from, to), ERR_OK);
}

static inline void erase(const char *path)
{
    assert_int_equal(fs_unlink(disk(), path), ERR_OK);
}

/* ---- the broker -------------------------------------------------------------------------------------------------- */

static inline void wait_seconds(int seconds)
{
    sim_run_for(handler.host.sim, (int64_t)seconds * SECOND);
}

static inline void crash(void)
{
    sim_node_crash(handler.host.node, SIM_KILL);
}

static inline void start_without_waiting(void)
{
    warnings[0] = '\0';
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        assert_true(sim_step(handler.host.sim));
    client_drop_responses(&handler.client);
    client_close(&handler.client);
    handler_connect();
}

static inline void start(void)
{
    start_without_waiting();
    wait_seconds(1);
}

static inline struct partition *partition_of(const struct topic *topic)
{
    struct broker *broker = handler.host.broker;
    return shard_data_find(broker->shards[shard_map_find(broker->shard_map, topic->id, 0)].data, topic->id, 0);
}

static inline void produce(const struct topic *topic, int count)
{
    for (int i = 0; i < count; i++) {
        char value[32];
        snprintf(value, sizeof(value), "value %d", i);
        assert_int_equal(handler_produce(topic, 0, handler_text(value), -1)->error_code, KAFKA_ERROR_NONE);
    }
}

static inline void create_orders(const char *setting)
{
    orders = handler_topic("orders", 1, setting);
    own = exists("/a/orders-0") ? "/a" : "/b";
    other = own[1] == 'a' ? "/b" : "/a";
    snprintf(journal_path, sizeof(journal_path), "%s/" JOURNAL_NAME "0", own);
}

static inline int open_broker(void **state)
{
    static const char *const settings[] = {"log.dirs=/a,/b", "metadata.log.dir=/m", "ringmain.journal.bytes=1048576",
                                           "log.cleaner.backoff.ms=200"};
    sim_broker_print = hear;
    sim_broker_machine.data_shards = 2;
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    wait_seconds(1);
    return 0;
}

/* Only the journal has the records. */
static inline int open_crashed(void **state)
{
    open_broker(state);
    create_orders(NULL);
    produce(&orders, RECORDS);
    crash();
    store(in(own, "orders-0/00000000000000000000.log"), "", 0);
    return 0;
}

static inline int close_broker(void **state)
{
    if (sim_node_is_on(handler.host.node))
        crash();
    return handler_close(state);
}

/* Also after a clean shutdown, which must not make the directory pass for complete. */
static inline void assert_start_is_offline(const char *message)
{
    for (int round = 0; round < 2; round++) {
        start();
        if (strstr(warnings, message) == NULL)
            fail_msg("\"%s\" is not in:\n%s", message, warnings);
        assert_true(log_dirs_is_offline(handler.host.broker->dirs, own[1] - 'a'));
        assert_false(log_dirs_is_offline(handler.host.broker->dirs, other[1] - 'a'));
        assert_int_not_equal(handler_fetch(&orders, 0, 0, 0)->error_code, KAFKA_ERROR_NONE);
        (void)sim_broker_try_stop(&handler.host);
    }
}

/* ---- the operator ------------------------------------------------------------------------------------------------ */

static inline void never_turns(struct client *client)
{
    fail_msg("recover waits for nothing");
}

/* `arguments` follow "ringmain recover". Returns the exit code. */
static inline int recover(const char *arguments)
{
    char line[300], *argv[8];
    int argc = 0;
    snprintf(line, sizeof(line), "recover %s", arguments);
    for (char *word = strtok(line, " "); word != NULL; word = strtok(NULL, " "))
        argv[argc++] = word;
    sim_node_start(handler.host.node, 0);
    const struct cli_ground ground = {.io = sim_node_io(handler.host.node, 0), .turn = never_turns};
    cli_begin(NULL, &ground);
    int code = recover_command(argc, argv);
    cli_begin(NULL, NULL);
    assert_int_equal(sim_node_open_files(handler.host.node), 0);
    sim_node_crash(handler.host.node, SIM_POWER_CUT);
    return code;
}

/* The text of `message` from `begin` to one of the characters in `ends`. */
static inline const char *advice(const char *message, const char *begin, const char *ends)
{
    static char text[256];
    const char *at = strstr(message, begin);
    assert_non_null(at);
    snprintf(text, sizeof(text), "%.*s", (int)(strlen(begin) + strcspn(at + strlen(begin), ends)), at);
    return text;
}

static inline void accept_loss_as_advised(void)
{
    assert_int_equal(recover(advice(warnings, "--accept-loss ", "\"")), 0);
}

/* ---- faults ------------------------------------------------------------------------------------------------------ */

enum damage { MISSING, FLIPPED_HEADER, ZEROED_HEADER, EMPTIED, SHORTENED, FLIPPED_BLOCK, DAMAGES };

static inline void damage_journal(enum damage damage)
{
    struct file journal = load(journal_path);
    uint8_t *bytes = journal.data;
    if (damage == FLIPPED_HEADER || damage == FLIPPED_BLOCK)
        bytes[damage == FLIPPED_HEADER ? 12 : 3 * JOURNAL_PAGE + 100] ^= 1;
    if (damage == ZEROED_HEADER)
        memset(bytes, 0, JOURNAL_PAGE);
    store(journal_path, bytes, damage == EMPTIED ? 0 : damage == SHORTENED ? 4 * JOURNAL_PAGE : journal.length);
    if (damage == MISSING)
        erase(journal_path);
}

static inline void configure(const char *setting)
{
    struct config_problems problems = {0};
    assert_int_equal(config_add_override(setting, &handler.host.arena, &handler.host.settings, &problems), ERR_OK);
    const struct config_layers layers = {.node = &handler.host.settings};
    assert_int_equal(config_load(&layers, &handler.host.arena, &problems, &handler.host.config), ERR_OK);
}

static struct {
    struct sim_disk_watch watch;
    struct sim_disk *disks[600];
    int count;
} cuts;

static inline void cut_before(struct sim_disk_watch *watch, struct sim_disk *of)
{
    assert_true(cuts.count < (int)COUNT_OF(cuts.disks));
    cuts.disks[cuts.count++] = sim_disk_after_cut(of, sim_prng(handler.host.sim));
}

#define CRASHED_TEST(test) cmocka_unit_test_setup_teardown(test, open_crashed, close_broker)
#define RUNNING_TEST(test) cmocka_unit_test_setup_teardown(test, open_broker, close_broker)

#endif
