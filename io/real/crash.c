#include "io/real/crash.h"

#include "io/base/bytes.h"
#include "io/base/check.h"
#include "io/real/build_info.h"
#include "io/real/host/systemd.h"

#include <execinfo.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { CRASH_FRAMES_MAX = 48, CRASH_THREADS_MAX = 256, CRASH_THREAD_WAIT_MS = 200, CRASH_REPORT_SECONDS = 20 };

static const struct crash_signal {
    int number;
    const char *name;
} crash_signals[] = {
    {SIGSEGV, "SIGSEGV"}, {SIGBUS, "SIGBUS"},   {SIGFPE, "SIGFPE"},
    {SIGILL, "SIGILL"},   {SIGABRT, "SIGABRT"}, {SIGTRAP, "SIGTRAP"}, /* __builtin_trap on arm64 */
};

static bool crash_is_installed;
static atomic_bool crash_is_reporting;
static _Atomic pid_t crash_threads[CRASH_THREADS_MAX]; /* 0: a free slot */
static _Atomic pid_t crash_dumped_thread;

/* snprintf is not async-signal-safe. */
struct crash_line {
    char text[256];
    size_t length;
};

static void crash_append(struct crash_line *line, const char *text)
{
    while (*text != '\0' && line->length < sizeof line->text)
        line->text[line->length++] = *text++;
}

static void crash_append_number(struct crash_line *line, uintptr_t number, unsigned base)
{
    char digits[24] = {0};
    size_t pos = sizeof digits - 1;
    do {
        digits[--pos] = "0123456789abcdef"[number % base];
        number /= base;
    } while (number != 0);
    crash_append(line, digits + pos);
}

static void crash_log_signal(int number, const siginfo_t *info)
{
    struct crash_line line = {0};
    crash_append(&line, "level=fatal msg=\"crashed\" signal=");
    for (size_t i = 0; i < COUNT_OF(crash_signals); i++)
        if (crash_signals[i].number == number)
            crash_append(&line, crash_signals[i].name);
    if (info->si_code > 0) { /* raised by the kernel */
        crash_append(&line, " address=0x");
        crash_append_number(&line, (uintptr_t)info->si_addr, 16);
    } else if (info->si_pid != getpid()) {
        crash_append(&line, " sender_pid=");
        crash_append_number(&line, (uintptr_t)info->si_pid, 10);
    }
    crash_append(&line, " version=" RINGMAIN_VERSION " revision=");
    crash_append(&line, build_info_revision());
    crash_append(&line, " build_id=");
    crash_append(&line, build_info_id());
    crash_append(&line, "\n");
    systemd_log(line.text, line.length);
}

static void crash_log_backtrace(void)
{
    void *frames[CRASH_FRAMES_MAX];
    char thread[17] = {0};
    struct crash_line line = {0};
    prctl(PR_GET_NAME, thread);
    crash_append(&line, "level=fatal msg=\"backtrace\" thread=");
    crash_append(&line, thread);
    crash_append(&line, " at=");
    int count = backtrace(frames, CRASH_FRAMES_MAX);
    for (int i = 0; i < count; i++) {
        systemd_log(line.text, line.length);
        backtrace_symbols_fd(&frames[i], 1, STDERR_FILENO);
    }
}

static void crash_on_dump_request(int number)
{
    crash_log_backtrace();
    crash_dumped_thread = gettid();
}

/* One thread at a time, so that their lines do not mix. A thread that waits for a hung disk takes no signal. */
static void crash_dump_threads(void)
{
    const struct sigaction action = {.sa_handler = crash_on_dump_request, .sa_flags = SA_ONSTACK | SA_RESTART};
    sigaction(SIGUSR2, &action, NULL);
    for (int i = 0; i < CRASH_THREADS_MAX; i++) {
        pid_t thread = crash_threads[i];
        if (thread == 0 || thread == gettid() || tgkill(getpid(), thread, SIGUSR2) != 0)
            continue;
        for (int waited_ms = 0; waited_ms < CRASH_THREAD_WAIT_MS && crash_dumped_thread != thread; waited_ms++)
            poll(NULL, 0, 1);
    }
}

/* The kernel discards a signal with the default action if it is sent to process 1, as the broker is in a container. */
static void crash_end_process(int number)
{
    enum { EXIT_BY_SIGNAL = 128 }; /* as a shell reports it */
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    signal(number, SIG_DFL);
    pthread_sigmask(SIG_UNBLOCK, &one, NULL);
    raise(number);
    _exit(EXIT_BY_SIGNAL + number);
}

static void crash_on_signal(int number, siginfo_t *info, void *context)
{
    while (atomic_exchange(&crash_is_reporting, true))
        pause(); /* another thread has crashed first, and ends the process */
    /* The report can hang: the unwinder takes locks, and standard error may be a full pipe. */
    signal(SIGALRM, crash_end_process);
    alarm(CRASH_REPORT_SECONDS);
    crash_log_signal(number, info);
    crash_log_backtrace();
    if (number == SIGABRT && info->si_pid != getpid())
        crash_dump_threads();
    crash_end_process(number);
}

void crash_install(void)
{
#ifndef RINGMAIN_SANITIZER
    crash_is_installed = true;
#endif
    if (!crash_is_installed)
        return;
    void *frame;
    backtrace(&frame, 1); /* the first call loads the unwinder, which a signal handler must not do */
    struct sigaction action = {.sa_sigaction = crash_on_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    for (size_t i = 0; i < COUNT_OF(crash_signals); i++)
        sigaddset(&action.sa_mask, crash_signals[i].number);
    for (size_t i = 0; i < COUNT_OF(crash_signals); i++)
        sigaction(crash_signals[i].number, &action, NULL);
}

static void crash_replace_thread(pid_t old, pid_t new)
{
    for (int i = 0; i < CRASH_THREADS_MAX; i++) {
        pid_t expected = old;
        if (atomic_compare_exchange_strong(&crash_threads[i], &expected, new))
            return;
    }
}

void crash_register_thread(char stack[CRASH_STACK_BYTES])
{
    if (!crash_is_installed)
        return;
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = CRASH_STACK_BYTES}, NULL);
    crash_replace_thread(0, gettid());
}

void crash_unregister_thread(void)
{
    if (!crash_is_installed)
        return;
    crash_replace_thread(gettid(), 0);
    sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
}
