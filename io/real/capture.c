#include "io/real/capture.h"

#include "io/base/duration.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdint.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static int64_t capture_now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * (int64_t)1000 + now.tv_nsec / NS_PER_MS;
}

static int capture_spawn(const char *const *words, int output, pid_t *process)
{
    posix_spawn_file_actions_t actions;
    int error = posix_spawn_file_actions_init(&actions);
    if (error != 0)
        return error;
    error = posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    for (int target = STDOUT_FILENO; target <= STDERR_FILENO && error == 0; target++)
        error = posix_spawn_file_actions_adddup2(&actions, output, target);
    if (error == 0)
        error = posix_spawnp(process, words[0], &actions, NULL, (char *const *)words, environ);
    posix_spawn_file_actions_destroy(&actions);
    return error;
}

static void capture_read(struct capture *capture, int input, int64_t deadline_ms)
{
    for (;;) {
        struct pollfd watched = {.fd = input, .events = POLLIN};
        int64_t left_ms = deadline_ms - capture_now_ms();
        capture->has_timed_out = left_ms <= 0;
        capture->is_truncated = capture->length == capture->capacity;
        if (capture->has_timed_out || capture->is_truncated)
            return;
        if (poll(&watched, 1, (int)left_ms) <= 0)
            continue;
        ssize_t got = read(input, capture->data + capture->length, capture->capacity - capture->length);
        if (got == 0 || (got < 0 && errno != EINTR))
            return;
        capture->length += got > 0 ? (size_t)got : 0;
    }
}

int capture_run(struct capture *capture, const char *const *words, int timeout_ms)
{
    int ends[2], status = 0;
    pid_t process;
    *capture = (struct capture){.data = capture->data, .capacity = capture->capacity};
    if (pipe2(ends, O_CLOEXEC) != 0)
        return errno;
    int error = capture_spawn(words, ends[1], &process);
    close(ends[1]);
    if (error == 0) {
        capture_read(capture, ends[0], capture_now_ms() + timeout_ms);
        if (capture->has_timed_out || capture->is_truncated)
            kill(process, SIGKILL);
        while (waitpid(process, &status, 0) < 0 && errno == EINTR) {
        }
        capture->exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    }
    close(ends[0]);
    return error;
}
