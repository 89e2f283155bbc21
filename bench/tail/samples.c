/* Pacing, and the samples of all threads. */
#include "bench/tail/tail.h"

#include <math.h>
#include <sched.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

enum { CLIENT_PRIORITY = 3, WATCH_PRIORITY = 9, WATCH_INTERVAL_NS = 3000000, WATCHED_CPUS_MAX = 4 };

static bool tail_is_sampling;

/* Without the privilege, the samples include the time for which the client waits for a CPU. */
static void tail_ask_for_priority(int priority)
{
    pthread_setschedparam(pthread_self(), SCHED_FIFO, &(struct sched_param){.sched_priority = priority});
}

void tail_sample(enum tail_kind kind, int64_t due_ns)
{
    const struct tail_sample sample = {kind, due_ns, load_now_ns() - due_ns};
    if (tail_is_sampling &&
        (fwrite(&sample, sizeof sample, 1, stdout) != 1 || (kind == TAIL_BEGIN && fflush(stdout) != 0)))
        load_fail("The samples cannot be written");
}

void tail_samples_begin(void)
{
    tail_ask_for_priority(CLIENT_PRIORITY);
    tail_is_sampling = true;
    tail_sample(TAIL_BEGIN, load_now_ns());
}

_Noreturn void tail_exit(void)
{
    flockfile(stdout); /* The other threads must not write a part of a sample. */
    _exit(fflush(stdout) == 0 ? 0 : 1);
}

void tail_spawn(void *(*run)(void *), void *argument)
{
    pthread_t thread;
    if (pthread_create(&thread, NULL, run, argument) != 0)
        load_fail("A thread cannot be started");
}

void tail_sleep_until(int64_t due_ns)
{
    const struct timespec due = {due_ns / NS_PER_SECOND, due_ns % NS_PER_SECOND};
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
}

int64_t tail_interval_ns(struct prng *prng, double rate)
{
    double uniform = (double)prng_between(prng, 1, INT32_MAX) / INT32_MAX;
    return (int64_t)(-log(uniform) * 1e9 / rate);
}

static _Noreturn void *tail_watch_cpu(void *cpu_set)
{
    sched_setaffinity(0, sizeof(cpu_set_t), cpu_set);
    tail_ask_for_priority(WATCH_PRIORITY);
    for (;;) {
        int64_t due_ns = load_now_ns() + WATCH_INTERVAL_NS;
        tail_sleep_until(due_ns);
        tail_sample(TAIL_MACHINE, due_ns);
    }
}

void tail_watch_machine(void)
{
    static cpu_set_t allowed, watched[WATCHED_CPUS_MAX];
    sched_getaffinity(0, sizeof allowed, &allowed);
    for (size_t cpu = 0, count = 0; cpu < CPU_SETSIZE && count < WATCHED_CPUS_MAX; cpu++) {
        if (!CPU_ISSET(cpu, &allowed))
            continue;
        CPU_SET(cpu, &watched[count]);
        tail_spawn(tail_watch_cpu, &watched[count++]);
    }
}
