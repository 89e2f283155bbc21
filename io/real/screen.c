/*   signal handler --pipe--> screen_watch (its own thread) <-- keys
 *                                  |
 *   screen_show ------------> screen_refresh, under screen.lock
 */
#include "io/real/screen.h"

#include "io/base/bytes.h"
#include "io/real/console.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

enum { SCREEN_DEFAULT_COLUMNS = 80, SCREEN_DEFAULT_ROWS = 24 };
enum { SCREEN_BACKGROUND_CHECK_MS = 250 }; /* a shell's fg sends no signal to a job that is running */
enum { SCREEN_EXIT_SECONDS = 2, SCREEN_CLOSING = 0 /* in the pipe, in place of a signal */ };

/* The alternate screen, without a cursor. Wrapping is off because terminals disagree on the width of characters. */
static const char screen_enter_codes[] = "\033[?1049h\033[?25l\033[?7l";
static const char screen_leave_codes[] = "\033[?7h\033[?25h\033[?1049l";
/* SIGTTIN and SIGTTOU are ignored, so that the process does not stop in the background. */
static const int screen_signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP, SIGCONT, SIGWINCH, SIGTTIN, SIGTTOU};

static struct {
    pthread_t thread;
    int pipe[2];
    int modes_fd; /* standard input if that is a terminal, and otherwise standard output */
    struct sigaction old_actions[COUNT_OF(screen_signals)];
    pthread_mutex_t lock; /* of the following fields, and of the terminal */
    const struct screen_content *content;
    struct termios old_modes;
    bool is_entered;
    int error; /* errno of the first failure to draw */
} screen = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* Job control applies only to the controlling terminal; tcgetpgrp fails for any other. */
static bool screen_is_in_background(void)
{
    pid_t output_group = tcgetpgrp(STDOUT_FILENO), input_group = tcgetpgrp(screen.modes_fd);
    return (output_group > 0 && output_group != getpgrp()) || (input_group > 0 && input_group != getpgrp());
}

bool screen_is_available(void)
{
    const char *type = getenv("TERM");
    return console_output_is_terminal() && (type == NULL || strcmp(type, "dumb") != 0) && !screen_is_in_background();
}

bool screen_has_keys(void)
{
    return console_input_is_terminal();
}

/* ---- drawing ----------------------------------------------------------------------------------------------------- */

static void screen_write(const char *text, size_t length)
{
    while (length > 0 && screen.error == 0) {
        ssize_t written = write(STDOUT_FILENO, text, length);
        if (written > 0) {
            text += written;
            length -= (size_t)written;
        } else if (written < 0 && errno == EAGAIN) {
            poll(&(struct pollfd){.fd = STDOUT_FILENO, .events = POLLOUT}, 1, -1);
        } else if (written == 0 || errno != EINTR) {
            screen.error = written == 0 ? EIO : errno;
        }
    }
}

/* A serial line, or a container's terminal at first, has the size 0. */
static struct screen_size screen_measure(void)
{
    struct winsize size = {0};
    int result = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
    MAYBE(result == 0); /* the size stays 0 */
    return (struct screen_size){size.ws_col > 0 ? size.ws_col : SCREEN_DEFAULT_COLUMNS,
                                size.ws_row > 0 ? size.ws_row : SCREEN_DEFAULT_ROWS};
}

/* Gives a page that has only counted so far the room for that text. */
static bool screen_allocate(struct page *page)
{
    *page = (struct page){.text = calloc(page->length + 1, 1), .capacity = page->length + 1};
    if (page->text == NULL)
        screen.error = ENOMEM;
    return page->text != NULL;
}

/* The caller frees the text. NULL: out of memory. */
static char *screen_render(struct screen_size size)
{
    struct page page = {0};
    screen.content->draw(screen.content, size, &page);
    if (screen_allocate(&page))
        screen.content->draw(screen.content, size, &page);
    return page.text;
}

/* Each row is erased on its own, which flickers less than clearing the screen. No newline is sent, so none scrolls. */
static void screen_place_lines(const char *lines, int row_count, struct page *page)
{
    for (int row = 1; row <= row_count; row++) {
        int length = (int)strcspn(lines, "\n");
        page_add(page, "\033[%d;1H\033[K%.*s", row, length, lines);
        lines += length + (lines[length] == '\n');
    }
}

static void screen_draw(void)
{
    struct screen_size size = screen_measure();
    struct page codes = {0};
    char *lines = screen_render(size);
    if (lines == NULL)
        return;
    screen_place_lines(lines, size.rows, &codes);
    if (screen_allocate(&codes)) {
        screen_place_lines(lines, size.rows, &codes);
        screen_write(codes.text, codes.length);
    }
    free(codes.text);
    free(lines);
}

/* ---- the terminal's modes ---------------------------------------------------------------------------------------- */

static void screen_apply_modes(const struct termios *modes)
{
    int result = tcsetattr(screen.modes_fd, TCSANOW, modes);
    MAYBE(result == 0); /* after a hangup, the next write fails too */
}

/* It is repeated after SIGSTOP, because the shell has set its own modes meanwhile. */
static void screen_set_modes(void)
{
    struct termios modes = screen.old_modes;
    modes.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    modes.c_cc[VMIN] = 0;
    modes.c_cc[VTIME] = 0;
    screen_apply_modes(&modes);
}

static void screen_enter(void)
{
    if (tcgetattr(screen.modes_fd, &screen.old_modes) != 0) {
        screen.error = errno;
        return;
    }
    screen.is_entered = true;
    screen_set_modes();
    screen_write(screen_enter_codes, strlen(screen_enter_codes));
}

/* In the background the modes are the shell's. The codes are sent even after a failure to draw. */
static void screen_leave(void)
{
    int error = screen.error;
    if (!screen.is_entered)
        return;
    screen.is_entered = false;
    if (!screen_is_in_background())
        screen_apply_modes(&screen.old_modes);
    screen.error = 0;
    screen_write(screen_leave_codes, strlen(screen_leave_codes));
    screen.error = error != 0 ? error : screen.error;
}

static void screen_refresh(void)
{
    if (screen_is_in_background())
        screen_leave();
    else if (!screen.is_entered && screen.error == 0)
        screen_enter();
    if (screen.is_entered && screen.content != NULL)
        screen_draw();
}

/* The content that stays leaves a row for the shell's prompt. */
static void screen_finish(void)
{
    struct screen_size size = screen_measure();
    screen_leave();
    if (screen.content == NULL || !screen.content->stays)
        return;
    size.rows = MAX(size.rows - 1, 1);
    char *lines = screen_render(size);
    if (lines != NULL)
        screen_write(lines, strlen(lines));
    free(lines);
}

/* ---- signals and keys -------------------------------------------------------------------------------------------- */

static bool screen_signal_ends(int number)
{
    return number == SIGINT || number == SIGTERM || number == SIGHUP || number == SIGQUIT;
}

/* The alarm ends the process if the terminal accepts no output, as after Ctrl-S. */
static void screen_on_signal(int number)
{
    int saved_errno = errno;
    if (screen_signal_ends(number))
        alarm(SCREEN_EXIT_SECONDS);
    ssize_t written = write(screen.pipe[1], &(char){(char)number}, 1);
    (void)written; /* a full pipe wakes the thread as well */
    errno = saved_errno;
}

/* A signal that the parent has disabled, as nohup(1) does, stays disabled. */
static void screen_catch_signals(void)
{
    for (size_t i = 0; i < COUNT_OF(screen_signals); i++) {
        int number = screen_signals[i];
        struct sigaction action = {.sa_handler = number == SIGTTIN || number == SIGTTOU ? SIG_IGN : screen_on_signal,
                                   .sa_flags = SA_RESTART};
        sigaction(number, NULL, &screen.old_actions[i]);
        if (screen.old_actions[i].sa_handler != SIG_IGN || number == SIGCONT || number == SIGWINCH)
            sigaction(number, &action, NULL);
    }
}

static void screen_release_signals(void)
{
    for (size_t i = 0; i < COUNT_OF(screen_signals); i++)
        sigaction(screen_signals[i], &screen.old_actions[i], NULL);
}

/* It returns once a stopped process continues. */
static void screen_raise(int number)
{
    screen_release_signals();
    raise(number);
    screen_catch_signals();
}

static void screen_handle_signal(int number)
{
    if (screen_signal_ends(number)) {
        screen_finish();
        screen_raise(number);
        _exit(128 + number); /* process 1 gets no signal that has the default action */
    }
    if (number == SIGTSTP) {
        screen_leave();
        screen_raise(number);
    }
    if (number == SIGCONT && screen.is_entered && !screen_is_in_background())
        screen_set_modes();
    screen_refresh();
}

/* False: no more keys will come. */
static bool screen_read_keys(short events)
{
    char keys[64];
    if (screen_is_in_background()) {
        screen_leave();
        return true;
    }
    ssize_t count = screen.is_entered ? read(STDIN_FILENO, keys, sizeof keys) : 0;
    for (ssize_t i = 0; i < count; i++)
        if (keys[i] == 'q' || keys[i] == 'Q') {
            screen_finish();
            _exit(0);
        }
    return events == POLLIN && (count >= 0 || errno == EINTR || errno == EAGAIN);
}

static void *screen_watch(void *unused)
{
    bool has_keys = screen.modes_fd == STDIN_FILENO, is_closing = false;
    pthread_mutex_lock(&screen.lock);
    while (!is_closing) {
        struct pollfd polled[] = {{.fd = screen.pipe[0], .events = POLLIN},
                                  {.fd = has_keys && screen.is_entered ? STDIN_FILENO : -1, .events = POLLIN}};
        int wait_ms = screen.is_entered ? -1 : SCREEN_BACKGROUND_CHECK_MS;
        pthread_mutex_unlock(&screen.lock);
        int ready_count = poll(polled, COUNT_OF(polled), wait_ms);
        pthread_mutex_lock(&screen.lock);
        if (ready_count == 0)
            screen_refresh();
        if (ready_count > 0 && polled[1].revents != 0)
            has_keys = screen_read_keys(polled[1].revents);
        for (char number; read(screen.pipe[0], &number, 1) == 1;)
            if (number == SCREEN_CLOSING)
                is_closing = true;
            else
                screen_handle_signal(number);
    }
    screen_finish();
    screen_release_signals();
    pthread_mutex_unlock(&screen.lock);
    return NULL;
}

/* ---- the interface ----------------------------------------------------------------------------------------------- */

static bool screen_report(int error, char why[WHY_SIZE])
{
    return error == 0 || why_set(why, "Cannot draw on the terminal: %s.", strerror(error));
}

static void screen_close_pipe(void)
{
    close(screen.pipe[0]);
    close(screen.pipe[1]);
}

bool screen_open(char why[WHY_SIZE])
{
    if (pipe2(screen.pipe, O_CLOEXEC | O_NONBLOCK) != 0)
        return screen_report(errno, why);
    screen.modes_fd = screen_has_keys() ? STDIN_FILENO : STDOUT_FILENO;
    screen.content = NULL;
    screen.error = 0;
    screen_catch_signals();
    screen_refresh();
    int error = pthread_create(&screen.thread, NULL, screen_watch, NULL);
    if (error != 0) {
        screen_leave();
        screen_release_signals();
        screen_close_pipe();
    }
    return screen_report(error, why);
}

bool screen_show(const struct screen_content *content, char why[WHY_SIZE])
{
    pthread_mutex_lock(&screen.lock);
    screen.content = content;
    screen_refresh();
    int error = screen.error;
    pthread_mutex_unlock(&screen.lock);
    return screen_report(error, why);
}

bool screen_close(char why[WHY_SIZE])
{
    while (write(screen.pipe[1], &(char){SCREEN_CLOSING}, 1) != 1)
        poll(&(struct pollfd){.fd = screen.pipe[1], .events = POLLOUT}, 1, -1);
    pthread_join(screen.thread, NULL);
    screen_close_pipe();
    return screen_report(screen.error, why);
}
