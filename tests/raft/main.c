/* Runs the quorum of world.h for many seeds, or the search of search.h:
 *   raft [--seeds N] [--from SEED] [--verbose]
 *   raft --stalls                                       how often, and how soon, a leader that hangs is replaced
 *   raft --search                                       the cases below, and that a fault is found
 *   raft --search VOTERS,TIMEOUTS,CRASHES,LOSSES,WRITES,DELAYS [--states N]
 * The last line counts what passed. */
#include "tests/raft/search.h"
#include "tests/raft/world.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static uint64_t seed; /* on its way */

/* An assertion of the core has failed: which seed it was. */
static void say_seed(int signal_number)
{
    char text[] = "seed                     : an assertion\n", *digit = text + 24;
    for (uint64_t rest = seed; rest > 0; rest /= 10)
        *digit-- = (char)('0' + rest % 10);
    if (write(STDOUT_FILENO, text, sizeof text - 1) < 0)
        _exit(2);
    signal(signal_number, SIG_DFL);
    raise(signal_number);
}

static int run_seeds(uint64_t from, uint64_t count, bool verbose)
{
    int64_t failed = 0;
    signal(SIGABRT, say_seed);
    for (seed = from; seed < from + count; seed++) {
        struct world_settings settings;
        world_settings_of(seed, &settings);
        const char *why = world_run(&settings, verbose);
        if (why != NULL) {
            failed++;
            printf("seed %" PRIu64 ": %s\n", seed, why);
        }
    }
    const struct node_counts *counts = &world_counts;
    printf("%" PRId64 " events, %" PRId64 " records committed, %" PRId64 " leaders, %" PRId64 " crashes, %" PRId64
           " truncations, %" PRId64 " snapshots loaded, %" PRId64 " changes of voters\n",
           world_events, counts->commits, counts->elections, counts->crashes, counts->truncations, counts->snapshots,
           counts->voter_changes);
    printf("raft: %" PRId64 " passed, %" PRId64 " failed\n", (int64_t)count - failed, failed);
    return failed != 0;
}

/* ---- a leader that hangs ---------------------------------------------------------------------------------------- */

static int sooner_first(const void *a, const void *b)
{
    int64_t first = *(const int64_t *)a, second = *(const int64_t *)b;
    return (first > second) - (first < second);
}

struct stalls {
    int voters;
    int64_t stall_ms, every_ms; /* for an hour */
    bool of_leaders;
    int64_t least, most;           /* elections, the first one included */
    int64_t median_ms, longest_ms; /* at most, until another node leads; 0: whatever it is */
};

static bool run_stalls(const struct stalls *stalls)
{
    const struct world_settings settings = {.seed = 7,
                                            .voters = stalls->voters,
                                            .storm_ms = 3600000,
                                            .calm_ms = 10000,
                                            .delay_ms = 1,
                                            .flush_ms = 5,
                                            .trouble_every_ms = 5000,
                                            .write_every_ms = 2000,
                                            .stall_ms = stalls->stall_ms,
                                            .stall_every_ms = stalls->every_ms,
                                            .stalls_leaders = stalls->of_leaders};
    world_counts = (struct node_counts){0};
    world_wait_count = 0;
    const char *why = world_run(&settings, false);
    qsort(world_waits_ms, (size_t)world_wait_count, sizeof *world_waits_ms, sooner_first);
    int64_t median_ms = world_wait_count > 0 ? world_waits_ms[world_wait_count / 2] : 0;
    int64_t longest_ms = world_wait_count > 0 ? world_waits_ms[world_wait_count - 1] : 0;
    printf("%d voters, %s hangs for %" PRId64 " ms every %" PRId64 " s: %" PRId64 " elections an hour", stalls->voters,
           stalls->of_leaders ? "the leader" : "somebody", stalls->stall_ms, stalls->every_ms / 1000,
           world_counts.elections);
    if (world_wait_count > 0)
        printf(", another node leads after %" PRId64 " ms in the median, %" PRId64 " ms at most", median_ms,
               longest_ms);
    printf("%s%s\n", why != NULL ? ": " : "", why != NULL ? why : "");
    return why == NULL && world_counts.elections >= stalls->least && world_counts.elections <= stalls->most &&
           (stalls->median_ms == 0 || (median_ms <= stalls->median_ms && longest_ms <= stalls->longest_ms));
}

static int run_all_stalls(void)
{
    static const struct stalls cases[] = {
        {3, 300, 2000, false, 1, 1, 0, 0},           {3, 300, 1000, true, 1, 1, 0, 0},
        {5, 300, 2000, false, 1, 1, 0, 0},           {3, 700, 5000, false, 1, 1, 0, 0},
        {3, 1500, 10000, true, 1, 1, 0, 0},          {5, 1500, 10000, true, 1, 1, 0, 0},
        {3, 8000, 30000, true, 90, 150, 2500, 5000}, {5, 8000, 30000, true, 90, 150, 2500, 5000},
    };
    int passed = 0;
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        passed += run_stalls(&cases[i]);
    printf("stalls: %d passed, %d failed\n", passed, (int)COUNT_OF(cases) - passed);
    return passed != COUNT_OF(cases);
}

/* True: it ended as it should. */
static bool search(const struct search_limits *limits)
{
    struct search_result result = search_run(limits);
    printf("%d voters, %d timeouts, %d crashes, %d losses, %d writes, %d delays%s: %" PRIu64 " states, %" PRIu64
           " events, %s\n",
           limits->voters, limits->timeouts, limits->crashes, limits->losses, limits->writes, limits->delays,
           limits->forgets_votes ? ", votes forgotten" : "", result.states, result.events,
           result.broken != NULL ? result.broken
           : result.is_whole     ? "nothing broken"
                                 : "not all of them");
    fflush(stdout);
    return limits->forgets_votes ? result.broken != NULL : result.broken == NULL && result.is_whole;
}

static int search_all(void)
{
    static const struct search_limits cases[] = {
        {.voters = 2, .timeouts = 3, .crashes = 1, .writes = 1, .delays = 1, .states = 4000000},
        {.voters = 3, .timeouts = 3, .writes = 1, .states = 4000000},
        {.voters = 3, .timeouts = 2, .crashes = 1, .writes = 1, .states = 4000000},
        {.voters = 3, .timeouts = 2, .losses = 1, .writes = 1, .states = 4000000},
        {.voters = 3, .timeouts = 2, .writes = 1, .delays = 1, .states = 4000000},
        {.voters = 3, .timeouts = 2, .crashes = 1, .forgets_votes = true, .states = 4000000},
    };
    int passed = 0;
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        passed += search(&cases[i]);
    printf("search: %d passed, %d failed\n", passed, (int)COUNT_OF(cases) - passed);
    return passed != COUNT_OF(cases);
}

int main(int argc, char **argv)
{
    uint64_t from = 1, count = 1000;
    struct search_limits limits = {.states = 100000000};
    bool verbose = false, searches = false;
    for (int i = 1; i < argc; i++) {
        const char *value = i + 1 < argc ? argv[i + 1] : "";
        if (strcmp(argv[i], "--seeds") == 0 && ++i < argc)
            count = strtoull(value, NULL, 10);
        else if (strcmp(argv[i], "--from") == 0 && ++i < argc)
            from = strtoull(value, NULL, 10);
        else if (strcmp(argv[i], "--states") == 0 && ++i < argc)
            limits.states = strtoull(value, NULL, 10);
        else if (strcmp(argv[i], "--verbose") == 0)
            verbose = true;
        else if (strcmp(argv[i], "--forget") == 0)
            limits.forgets_votes = true;
        else if (strcmp(argv[i], "--stalls") == 0)
            return run_all_stalls();
        else if (strcmp(argv[i], "--search") == 0)
            searches = true;
        else if (!searches || sscanf(argv[i], "%d,%d,%d,%d,%d,%d", &limits.voters, &limits.timeouts, &limits.crashes,
                                     &limits.losses, &limits.writes, &limits.delays) != 6)
            return fprintf(stderr,
                           "usage: raft [--seeds N] [--from SEED] [--verbose]\n"
                           "       raft --stalls\n"
                           "       raft --search [VOTERS,TIMEOUTS,CRASHES,LOSSES,WRITES,DELAYS] [--states N]\n"),
                   2;
    }
    if (searches)
        return limits.voters > 0 ? !search(&limits) : search_all();
    return run_seeds(from, count, verbose);
}
