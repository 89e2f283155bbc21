#include "io/real/hidden_input.h"

#include "io/base/bytes.h"
#include "io/base/check.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

static const int hidden_input_signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP};

/* The static functions are async-signal-safe. */
static struct {
    int fd; /* -1: no terminal is being read */
    const char *name;
    struct termios old_modes;
    struct sigaction old_actions[COUNT_OF(hidden_input_signals)];
} hidden_input = {.fd = -1};

static void hidden_input_on_signal(int number);

static void hidden_input_print(const char *text)
{
    ssize_t written = write(STDERR_FILENO, text, strlen(text));
    MAYBE(written >= 0); /* the secret can be typed without a prompt */
}

/* SA_NODEFER makes the handler's own raise take effect at once. */
static void hidden_input_catch_signals(void)
{
    const struct sigaction action = {.sa_handler = hidden_input_on_signal, .sa_flags = SA_NODEFER};
    for (size_t i = 0; i < COUNT_OF(hidden_input_signals); i++)
        if (hidden_input.old_actions[i].sa_handler != SIG_IGN)
            sigaction(hidden_input_signals[i], &action, NULL);
}

/* A background job stops in tcdrain until it is in the foreground, so that it does not save the shell's modes. */
static bool hidden_input_save_modes(int fd)
{
    return tcdrain(fd) == 0 && tcgetattr(fd, &hidden_input.old_modes) == 0;
}

static void hidden_input_prompt(void)
{
    struct termios modes = hidden_input.old_modes;
    modes.c_lflag &= ~(tcflag_t)(ECHO | ECHONL);
    hidden_input_catch_signals();
    if (tcsetattr(hidden_input.fd, TCSANOW, &modes) != 0)
        hidden_input_print("Warning: The terminal will show what you type.\n");
    hidden_input_print("Enter ");
    hidden_input_print(hidden_input.name);
    hidden_input_print(": ");
}

static void hidden_input_restore(void)
{
    int result = tcsetattr(hidden_input.fd, TCSANOW, &hidden_input.old_modes);
    MAYBE(result == 0); /* the terminal may have hung up */
    for (size_t i = 0; i < COUNT_OF(hidden_input_signals); i++)
        sigaction(hidden_input_signals[i], &hidden_input.old_actions[i], NULL);
    hidden_input_print("\n");
}

static void hidden_input_on_signal(int number)
{
    int saved_errno = errno;
    tcflush(hidden_input.fd, TCIFLUSH); /* the shell would read and show an unfinished line */
    hidden_input_restore();
    raise(number);
    if (hidden_input_save_modes(hidden_input.fd))
        hidden_input_prompt();
    errno = saved_errno;
}

void hidden_input_begin(FILE *file, const char *name)
{
    int fd = fileno(file);
    ASSERT(hidden_input.fd < 0);
    if (isatty(fd) != 1 || !hidden_input_save_modes(fd))
        return;
    hidden_input.fd = fd;
    hidden_input.name = name;
    for (size_t i = 0; i < COUNT_OF(hidden_input_signals); i++)
        sigaction(hidden_input_signals[i], NULL, &hidden_input.old_actions[i]);
    hidden_input_prompt();
}

void hidden_input_end(void)
{
    if (hidden_input.fd >= 0)
        hidden_input_restore();
    hidden_input.fd = -1;
}
