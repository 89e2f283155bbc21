/* A walk over the disks of three controllers: a short history of changes, in which the leader is killed once, and
 * before each operation of any of the disks forks in which the power goes, for that node or for all three. Then a
 * leader has to be found, something new to be committed, and what was committed before has to be known to all.
 *
 * Each change is a topic without partitions: its name says which it was. */
#include "tests/sim/world.h"

#include "io/base/hash.h"
#include "net/broker/control.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { VOTERS = 3, CUTS_EACH = 4, CHANGES = 60, NAME_SIZE = 20, EPOCHS = 1000, STEP_MS = 2, PATIENCE_MS = 30000 };
enum { HANGS_AFTER_S = 120, CHANGES_MAX = 4 * CHANGES };

struct voter {
    struct host host;
    struct sim_disk_watch watch;
    struct quorum_walk *walk;
    struct sim_disk *after_cut; /* its power has gone inside an event */
    int64_t down_until_ns;
};

struct quorum_walk {
    struct sim *sim;
    struct prng prng;
    struct voter voters[VOTERS];
    uint64_t seed, every, step, only_step;
    int only_variant;
    long running, passed, failed, workers;
    bool is_branch, all_lose_power;

    struct io_msg msg; /* the change under way */
    struct metadata_change change;
    struct meta_record record;
    char name[NAME_SIZE];
    struct voter *asked; /* NULL: none is open */
    int proposed, acked;
    bool is_acked[CHANGES_MAX];
    int8_t leaders[EPOCHS]; /* voter + 1 */
};

static _Noreturn void broke(const struct quorum_walk *walk, const char *what, int number)
{
    fprintf(stderr, "walk quorum, seed %" PRIu64 ", step %" PRIu64 " at %" PRId64 " ms: %s (%d)\n", walk->seed,
            walk->step, sim_now_ns(walk->sim) / 1000000, what, number);
    _exit(1);
}

static struct metadata *metadata_of(const struct voter *voter)
{
    return broker_control(voter->host.broker)->control->metadata;
}

/* ---- branches --------------------------------------------------------------------------------------------------- */

static void reap(struct quorum_walk *walk)
{
    int status;
    if (wait(&status) < 0)
        return;
    walk->running--;
    *(WIFEXITED(status) && WEXITSTATUS(status) == 0 ? &walk->passed : &walk->failed) += 1;
}

static bool is_branch(struct quorum_walk *walk, int variant)
{
    if (walk->only_step > 0)
        return variant == walk->only_variant;
    while (walk->running >= walk->workers)
        reap(walk);
    fflush(NULL);
    pid_t pid = fork();
    if (pid > 0)
        walk->running++;
    else
        alarm(HANGS_AFTER_S);
    return pid == 0;
}

static void before_operation(struct sim_disk_watch *watch, struct sim_disk *disk)
{
    struct voter *voter = CONTAINER_OF(watch, struct voter, watch);
    struct quorum_walk *walk = voter->walk;
    if (walk->is_branch)
        return;
    walk->step++;
    if (walk->only_step > 0 ? walk->step != walk->only_step : hash_u64(walk->step, 7) % walk->every != 0)
        return;
    for (int i = 0; i < CUTS_EACH; i++)
        if (is_branch(walk, i)) {
            walk->is_branch = true;
            walk->all_lose_power = i % 2 == 1;
            prng_seed(&walk->prng, hash_u64(walk->step, (uint64_t)i));
            voter->after_cut = sim_disk_after_cut(disk, &walk->prng);
            sim_halt(walk->sim);
            return;
        }
}

/* ---- voters that come and go ------------------------------------------------------------------------------------ */

static void crash(struct quorum_walk *walk, struct voter *voter, enum sim_crash how)
{
    if (walk->asked == voter)
        walk->asked = NULL; /* nobody will ever say what came of it */
    if (voter->host.state != HOST_OFF)
        host_crash(&voter->host, how);
    voter->down_until_ns = sim_now_ns(walk->sim) + prng_between(&walk->prng, 0, 300) * 1000000;
}

static void take_cut(struct quorum_walk *walk)
{
    for (int i = 0; i < VOTERS; i++) {
        struct voter *voter = &walk->voters[i];
        struct sim_disk *disk = voter->after_cut;
        if (disk == NULL && !walk->all_lose_power)
            continue;
        crash(walk, voter, SIM_POWER_CUT);
        if (disk != NULL)
            sim_node_set_disk(voter->host.node, disk);
        voter->after_cut = NULL;
    }
    walk->all_lose_power = false;
}

static void look_after(struct quorum_walk *walk, struct voter *voter)
{
    struct host *host = &voter->host;
    if (host->state == HOST_FAILED)
        broke(walk, host->why, voter->walk == walk);
    if (host->state == HOST_OFF && sim_now_ns(walk->sim) >= voter->down_until_ns) {
        if (!walk->is_branch)
            sim_disk_set_watch(sim_node_disk(host->node), &voter->watch);
        if (!host_start(host, 1) && voter->after_cut == NULL)
            broke(walk, host->why, 0);
    }
    if (host->state != HOST_READY || !metadata_is_active(metadata_of(voter)))
        return;
    int32_t epoch = quorum_epoch(metadata_quorum(metadata_of(voter)));
    int8_t number = (int8_t)(voter - walk->voters + 1);
    if (epoch < EPOCHS && walk->leaders[epoch] != 0 && walk->leaders[epoch] != number)
        broke(walk, "two leaders in one epoch", epoch);
    if (epoch < EPOCHS)
        walk->leaders[epoch] = number;
}

static void pass(struct quorum_walk *walk)
{
    bool has_cut = false;
    for (int i = 0; i < VOTERS; i++)
        has_cut |= walk->voters[i].after_cut != NULL;
    if (!has_cut) /* else it went while a voter started */
        sim_run_for(walk->sim, STEP_MS * 1000000);
    for (int i = 0; i < VOTERS && !has_cut; i++)
        has_cut |= walk->voters[i].after_cut != NULL;
    if (has_cut)
        take_cut(walk);
    for (int i = 0; i < VOTERS; i++)
        look_after(walk, &walk->voters[i]);
}

/* ---- changes ---------------------------------------------------------------------------------------------------- */

static struct voter *find_leader(struct quorum_walk *walk)
{
    for (int i = 0; i < VOTERS; i++)
        if (walk->voters[i].host.state == HOST_READY && metadata_is_active(metadata_of(&walk->voters[i])))
            return &walk->voters[i];
    return NULL;
}

static void change_done(struct metadata_change *change)
{
    struct quorum_walk *walk = CONTAINER_OF(change, struct quorum_walk, change);
    walk->asked = NULL;
    if (change->err != ERR_OK)
        return;
    walk->is_acked[walk->proposed - 1] = true;
    walk->acked++;
}

static void propose(struct io_msg *msg, struct io *io)
{
    struct quorum_walk *walk = CONTAINER_OF(msg, struct quorum_walk, msg);
    if (metadata_change(metadata_of(walk->asked), &walk->change) != ERR_OK)
        walk->asked = NULL;
}

static void make_name(char name[NAME_SIZE], int number)
{
    snprintf(name, NAME_SIZE, "change-%d", number);
}

static void change_something(struct quorum_walk *walk)
{
    struct voter *leader = find_leader(walk);
    if (walk->asked != NULL || leader == NULL)
        return;
    if (walk->proposed == CHANGES_MAX)
        broke(walk, "too many changes came to nothing", walk->acked);
    walk->asked = leader;
    make_name(walk->name, walk->proposed++);
    meta_record_init(&walk->record, META_TOPIC);
    walk->record.topic.name = slice_from_string(walk->name);
    walk->record.topic.topic_id = (struct uuid){{1, (uint8_t)walk->proposed, 1}};
    walk->change = (struct metadata_change){.done = change_done, .records = &walk->record, .count = 1};
    walk->msg = (struct io_msg){.run = propose};
    int control = sim_node_shards(leader->host.node) - 1;
    io_post(sim_node_io(leader->host.node, control), control, &walk->msg);
    sim_node_wake(leader->host.node);
}

static bool knows(const struct voter *voter, int number)
{
    char name[NAME_SIZE];
    make_name(name, number);
    return voter->host.state == HOST_READY &&
           image_topic_by_name(metadata_current(metadata_of(voter)), slice_from_string(name)) != NULL;
}

/* After a cut: something new is committed, and everybody knows it and all before it. */
static void come_right(struct quorum_walk *walk)
{
    int64_t until_ns = sim_now_ns(walk->sim) + (int64_t)PATIENCE_MS * 1000000;
    int before = walk->acked, newest = -1, knowing = 0;
    while (knowing < VOTERS) {
        if (sim_now_ns(walk->sim) > until_ns)
            broke(walk, newest < 0 ? "nothing new is committed" : "not everybody hears of it", knowing);
        if (newest < 0)
            change_something(walk);
        pass(walk);
        if (newest < 0 && walk->acked > before)
            newest = walk->proposed - 1;
        knowing = 0;
        for (int i = 0; i < VOTERS && newest >= 0; i++)
            knowing += knows(&walk->voters[i], newest);
    }
    for (int number = 0; number < walk->proposed; number++)
        for (int i = 0; i < VOTERS; i++)
            if (walk->is_acked[number] && !knows(&walk->voters[i], number))
                broke(walk, "a change that was committed is lost", number);
}

/* ---- the walk --------------------------------------------------------------------------------------------------- */

static void open_voter(struct quorum_walk *walk, int i)
{
    char id[32], told[96], identity[96];
    struct voter *voter = &walk->voters[i];
    snprintf(id, sizeof id, "node.id=%d", i + 1);
    snprintf(told, sizeof told, "advertised.listeners=CONTROLLER://10.0.0.%d:9093", i + 1);
    const char *const settings[] = {
        "process.roles=controller",
        "controller.listener.names=CONTROLLER",
        "listener.security.protocol.map=CONTROLLER:PLAINTEXT",
        "listeners=CONTROLLER://0.0.0.0:9093",
        "controller.quorum.voters=1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093",
        "controller.quorum.election.timeout.ms=100",
        "controller.quorum.fetch.timeout.ms=200",
        "metadata.log.max.record.bytes.between.snapshots=2000",
        "metadata.max.retention.bytes=7000", /* two of them, and what the log has since */
        "metadata.log.segment.ms=200",
        "log.dirs=/data0",
        id,
        told,
    };
    host_open(&voter->host, walk->sim, &(struct sim_node_options){.memory_bytes = 64 << 20}, settings,
              COUNT_OF(settings));
    voter->walk = walk;
    voter->watch.before = before_operation;
    int length = snprintf(identity, sizeof identity, "version=1\ncluster.id=simulated\nnode.id=%d\n", i + 1);
    struct fs *fs = sim_disk_fs(sim_node_disk(voter->host.node));
    if (fs_make_directories(fs, "/data0") != ERR_OK ||
        fs_write_file(fs, "/data0/meta.properties", identity, (size_t)length) != ERR_OK)
        broke(walk, "no disk", i);
    /* Some operations take longer than a round of messages, so that what is only written could be taken for durable. */
    *sim_disk_faults(sim_node_disk(voter->host.node)) =
        (struct sim_disk_faults){.slow_ppm = 200000, .slow_ns = 15000000};
}

static void run_script(struct quorum_walk *walk)
{
    bool was_killed = false;
    while (walk->acked < CHANGES && !walk->is_branch) {
        struct voter *leader = find_leader(walk);
        if (!was_killed && leader != NULL && walk->acked == CHANGES / 2) {
            crash(walk, leader, SIM_KILL);
            was_killed = true;
        }
        change_something(walk);
        pass(walk);
    }
    come_right(walk);
}

static void print_line(const struct sim *sim, int node, const char *line, size_t length)
{
    const char *text = strstr(line, "level=");
    text = text == NULL ? line : text;
    printf("%8" PRId64 " ms   %d: %.*s\n", sim_now_ns(sim) / 1000000, node, (int)(length - (size_t)(text - line)),
           text);
}

int quorum_walk_run(const struct walk_options *options)
{
    struct quorum_walk *walk = calloc(1, sizeof *walk);
    walk->seed = options->seed;
    walk->every = options->every > 0 ? options->every : 1;
    walk->only_step = options->step;
    walk->only_variant = options->variant;
    walk->workers = sysconf(_SC_NPROCESSORS_ONLN);
    walk->sim = sim_open(&(struct sim_options){.seed = options->seed, .print = options->step > 0 ? print_line : NULL});
    prng_seed(&walk->prng, options->seed);
    for (int i = 0; i < VOTERS; i++)
        open_voter(walk, i);
    run_script(walk);
    if (walk->is_branch && walk->only_step == 0)
        _exit(0);
    while (walk->running > 0)
        reap(walk);
    printf("walk quorum: %" PRIu64 " steps, %d changes; %ld passed, %ld failed\n", walk->step, walk->acked,
           walk->passed, walk->failed);
    for (int i = 0; i < VOTERS; i++)
        host_crash(&walk->voters[i].host, SIM_KILL);
    sim_close(walk->sim);
    for (int i = 0; i < VOTERS; i++)
        host_close(&walk->voters[i].host);
    int failed = walk->failed > 0 || (walk->passed == 0 && walk->only_step == 0);
    free(walk);
    return failed;
}
