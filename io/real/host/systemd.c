#include "io/real/host/systemd.h"

#include "io/base/bytes.h"
#include "io/base/check.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

static bool systemd_has_journal;
static int systemd_socket = -1; /* opened at the start, so that running out of descriptors cannot starve the watchdog */
static struct sockaddr_un systemd_address;
static socklen_t systemd_address_length;

static void systemd_open_socket(void)
{
    const char *path = getenv("NOTIFY_SOCKET");
    if (path == NULL || (path[0] != '/' && path[0] != '@') || strlen(path) >= sizeof systemd_address.sun_path)
        return;
    systemd_address.sun_family = AF_UNIX;
    memcpy(systemd_address.sun_path, path, strlen(path));
    if (path[0] == '@') /* the abstract namespace */
        systemd_address.sun_path[0] = '\0';
    systemd_address_length = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
    systemd_socket = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

/* A process with a redirected standard error inherits the variable too, so it names a device and an inode. */
static bool systemd_stderr_is_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat status;
    char own[48];
    if (stream == NULL || fstat(STDERR_FILENO, &status) != 0)
        return false;
    snprintf(own, sizeof own, "%llu:%llu", (unsigned long long)status.st_dev, (unsigned long long)status.st_ino);
    return strcmp(stream, own) == 0;
}

static ssize_t systemd_write_stderr(void *cookie, const char *bytes, size_t length)
{
    systemd_log(bytes, length);
    return (ssize_t)length;
}

void systemd_init(void)
{
    if (systemd_socket < 0)
        systemd_open_socket();
    if (systemd_has_journal || !systemd_stderr_is_journal())
        return;
    systemd_has_journal = true;
    FILE *stream = fopencookie(NULL, "w", (cookie_io_functions_t){.write = systemd_write_stderr});
    if (stream == NULL)
        return;
    setvbuf(stream, NULL, _IOLBF, BUFSIZ);
    stderr = stream;
}

bool systemd_is_supervised(void)
{
    return systemd_socket >= 0;
}

bool systemd_notify(const char *state)
{
    return systemd_socket >= 0 && sendto(systemd_socket, state, strlen(state), MSG_NOSIGNAL,
                                         (struct sockaddr *)&systemd_address, systemd_address_length) >= 0;
}

int64_t systemd_watchdog_ns(void)
{
    const char *microseconds = getenv("WATCHDOG_USEC"), *pid = getenv("WATCHDOG_PID");
    if (microseconds == NULL || (pid != NULL && strtol(pid, NULL, 10) != getpid()))
        return 0;
    long long value = strtoll(microseconds, NULL, 10);
    return value > 0 && value < INT64_MAX / 1000 ? value * 1000 : 0;
}

/* Only the first field of that name counts, because later ones may be part of a quoted value. */
static const char *systemd_priority(const char *line, size_t length)
{
    static const struct {
        const char *level, *priority;
    } priorities[] = {{"fatal ", "<2>"}, {"error ", "<3>"}, {"warn ", "<4>"}, {"debug ", "<7>"}};
    const char *field = memmem(line, length, "level=", 6);
    size_t rest = field == NULL ? 0 : (size_t)(line + length - field) - 6;
    for (size_t i = 0; i < COUNT_OF(priorities); i++) {
        size_t level_length = strlen(priorities[i].level);
        if (rest >= level_length && memcmp(field + 6, priorities[i].level, level_length) == 0)
            return priorities[i].priority;
    }
    return ""; /* the journal's default is info */
}

void systemd_log(const char *line, size_t length)
{
    const char *priority = systemd_has_journal ? systemd_priority(line, length) : "";
    const struct iovec pieces[] = {{(char *)priority, strlen(priority)}, {(char *)line, length}};
    ssize_t written = writev(STDERR_FILENO, pieces, COUNT_OF(pieces));
    MAYBE(written < 0);
}
