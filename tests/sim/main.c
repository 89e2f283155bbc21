/* sim [--seeds N] [--first SEED]: that many seeds of the whole-broker simulation, over all cores.
 * sim --seed SEED: one of them, with what it did.
 * --cluster with either: several brokers, cluster.h. --tiered too: their topic uses tiered storage.
 * sim --walk cuts|io|allocations|quorum [--workers N] [--compacts] [--moves] [--every N] [--first SEED]:
 * walk.c; every N-th step of it, or --step N --variant N. docs/simulation.md says how to read a failure. */
#include "tests/sim/cluster.h"
#include "tests/sim/world.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    REPORT_SIZE = 400,
    TWICE_EVERY = 10,
    HANGS_AFTER_S = 60,    /* of its own, not of the wall */
    SEEDS_PER_WORKER = 500 /* every seed leaves mappings of its destroyed arenas, and a process may have 65,530 */
};

static bool is_cluster;
static enum cluster_topic topic;

static uint64_t run_seed(uint64_t seed, bool verbose, char *report, size_t report_size)
{
    return is_cluster ? cluster_run(seed, topic, verbose, report, report_size)
                      : scenario_run(seed, verbose, report, report_size);
}

static void run_one(uint64_t seed)
{
    char report[REPORT_SIZE];
    uint64_t trace = run_seed(seed, false, report, sizeof report);
    if (seed % TWICE_EVERY == 0 && trace != run_seed(seed, false, report, sizeof report)) {
        fprintf(stderr, "seed %" PRIu64 ": a second run differs from the first\n", seed);
        _exit(1);
    }
}

/* Shared by the processes that take seeds: a broken invariant ends only one of them, and another takes its place. */
struct board {
    uint64_t end;
    _Atomic uint64_t next, passed;
    struct worker_place {
        pid_t pid;
        uint64_t seed;
    } places[];
};

static void start_worker(struct board *board, struct worker_place *place)
{
    fflush(NULL);
    pid_t pid = fork();
    if (pid != 0) {
        place->pid = pid;
        return;
    }
    for (int taken = 0; taken < SEEDS_PER_WORKER && (place->seed = board->next++) < board->end; taken++) {
        setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = HANGS_AFTER_S}, NULL);
        run_one(place->seed);
        board->passed++;
    }
    _exit(0);
}

static int run_many(uint64_t first, uint64_t count, const char *program)
{
    size_t workers = (size_t)sysconf(_SC_NPROCESSORS_ONLN);
    struct board *board = mmap(NULL, sizeof *board + workers * sizeof *board->places, PROT_READ | PROT_WRITE,
                               MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ASSERT(board != MAP_FAILED);
    board->next = first;
    board->end = first + count;
    for (size_t i = 0; i < workers; i++)
        start_worker(board, &board->places[i]);
    int status;
    for (pid_t pid; (pid = wait(&status)) > 0;)
        for (struct worker_place *place = board->places; place < board->places + workers; place++) {
            if (place->pid != pid)
                continue;
            if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
                printf("FAIL seed %" PRIu64 "; again: %s%s%s --seed %" PRIu64 "\n", place->seed, program,
                       is_cluster ? " --cluster" : "", topic == CLUSTER_TOPIC_TIERED ? " --tiered" : "", place->seed);
            fflush(stdout);
            if (board->next < board->end)
                start_worker(board, place);
        }
    uint64_t passed = board->passed;
    printf("simulation: %" PRIu64 " passed, %" PRIu64 " failed\n", passed, count - passed);
    return passed != count;
}

static uint64_t number_of(int argc, char **argv, const char *name, uint64_t otherwise)
{
    for (int i = 1; i + 1 < argc; i++)
        if (strcmp(argv[i], name) == 0)
            return strtoull(argv[i + 1], NULL, 10);
    return otherwise;
}

static bool is_given(int argc, char **argv, const char *name)
{
    for (int i = 1; i < argc; i++)
        if (strcmp(argv[i], name) == 0)
            return true;
    return false;
}

int main(int argc, char **argv)
{
    uint64_t seed = number_of(argc, argv, "--seed", 0), first = number_of(argc, argv, "--first", 1);
    struct walk_options walk = {.seed = first,
                                .workers = (int)number_of(argc, argv, "--workers", 0),
                                .compacts = is_given(argc, argv, "--compacts"),
                                .moves = is_given(argc, argv, "--moves"),
                                .every = number_of(argc, argv, "--every", 1),
                                .step = number_of(argc, argv, "--step", 0),
                                .variant = (int)number_of(argc, argv, "--variant", 0)};
    for (int i = 1; i + 1 < argc; i++)
        if (strcmp(argv[i], "--walk") == 0) {
            walk.kind = argv[i + 1];
            return strcmp(walk.kind, "quorum") == 0 ? quorum_walk_run(&walk) : walk_run(&walk);
        }
    is_cluster = is_given(argc, argv, "--cluster");
    topic = is_given(argc, argv, "--tiered") ? CLUSTER_TOPIC_TIERED : CLUSTER_TOPIC_LOCAL;
    if (seed == 0)
        return run_many(first, number_of(argc, argv, "--seeds", 100), argv[0]);
    char report[REPORT_SIZE];
    run_seed(seed, true, report, sizeof report);
    printf("%s\n", report);
    return 0;
}
