#include "io/real/hidden_input.h"

#include "io/base/bytes.h"
#include "io/base/check.h"

#include <errno.h>
#include <signal.h>
#include <termios.h>
#include <unistd.h>

static const int hidden_input_signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};

static struct {
    int fd; /* -1: the echo has not been turned off */
    struct termios old_modes;
    struct sigaction old_actions[COUNT_OF(hidden_input_signals)];
} hidden_input = {.fd = -1};

/* It is async-signal-safe, and may be repeated. */
static void hidden_input_restore(void)
{
    int result = tcsetattr(hidden_input.fd, TCSANOW, &hidden_input.old_modes);
    MAYBE(result == 0); /* the terminal may have hung up */
    for (size_t i = 0; i < COUNT_OF(hidden_input_signals); i++)
        sigaction(hidden_input_signals[i], &hidden_input.old_actions[i], NULL);
}

/* The signal is blocked during its handler, so the previous action runs after the return. */
static void hidden_input_on_signal(int number)
{
    int saved_errno = errno;
    hidden_input_restore();
    raise(number);
    errno = saved_errno;
}

static void hidden_input_catch_signals(void)
{
    const struct sigaction action = {.sa_handler = hidden_input_on_signal};
    for (size_t i = 0; i < COUNT_OF(hidden_input_signals); i++)
        sigaction(hidden_input_signals[i], NULL, &hidden_input.old_actions[i]);
    for (size_t i = 0; i < COUNT_OF(hidden_input_signals); i++)
        if (hidden_input.old_actions[i].sa_handler != SIG_IGN)
            sigaction(hidden_input_signals[i], &action, NULL);
}

void hidden_input_begin(FILE *file, const char *name)
{
    int fd = fileno(file);
    ASSERT(hidden_input.fd < 0);
    /* A background job stops in tcdrain until it is in the foreground, so that it does not save the shell's modes. */
    if (isatty(fd) != 1 || tcdrain(fd) != 0 || tcgetattr(fd, &hidden_input.old_modes) != 0)
        return;
    struct termios modes = hidden_input.old_modes;
    modes.c_lflag &= ~(tcflag_t)(ECHO | ECHONL);
    modes.c_cc[VSUSP] = _POSIX_VDISABLE;
    hidden_input.fd = fd;
    hidden_input_catch_signals();
    if (tcsetattr(fd, TCSANOW, &modes) != 0)
        fputs("Warning: The terminal will show what you type.\n", stderr);
    fprintf(stderr, "Enter %s: ", name);
}

void hidden_input_end(void)
{
    if (hidden_input.fd < 0)
        return;
    hidden_input_restore();
    hidden_input.fd = -1;
    fputc('\n', stderr);
}
