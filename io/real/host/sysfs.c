#include "io/real/host/sysfs.h"

#include "io/real/fs_posix.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

/* A path that does not fit becomes "", which names no file. */
#define SYSFS_FORMAT_PATH(path, format)                                                                                \
    do {                                                                                                               \
        va_list args;                                                                                                  \
        va_start(args, format);                                                                                        \
        if (vsnprintf(path, sizeof(path), format, args) >= (int)sizeof(path))                                          \
            (path)[0] = '\0';                                                                                          \
        va_end(args);                                                                                                  \
    } while (0)

static const char *sysfs_rooted(const struct sysfs *sysfs, const char *path, char rooted[PATH_MAX])
{
    return path[0] != '\0' && snprintf(rooted, PATH_MAX, "%s%s", sysfs->root, path) < PATH_MAX ? rooted : "";
}

const char *sysfs_format(struct sysfs *sysfs, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    int length = vsnprintf(NULL, 0, format, args);
    va_end(args);
    char *text = length < 0 ? NULL : arena_reserve(sysfs->arena, (size_t)length + 1);
    if (text == NULL)
        return "";
    va_start(args, format);
    vsnprintf(text, (size_t)length + 1, format, args);
    va_end(args);
    return text;
}

const char *sysfs_basename(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash == NULL ? path : slash + 1;
}

static FILE *sysfs_open(struct sysfs *sysfs, const char *path)
{
    char rooted[PATH_MAX];
    FILE *file = fopen(sysfs_rooted(sysfs, path, rooted), "re");
    if (file == NULL)
        sysfs->error = errno;
    return file;
}

/* Closes the file. False: a read has failed. */
static bool sysfs_close(struct sysfs *sysfs, FILE *file)
{
    bool has_failed = ferror(file) != 0;
    if (has_failed)
        sysfs->error = errno;
    fclose(file);
    return !has_failed;
}

struct slice sysfs_read(struct sysfs *sysfs, const char *path, size_t limit)
{
    FILE *file = sysfs_open(sysfs, path);
    if (file == NULL)
        return SLICE_NULL;
    char *buffer = NULL;
    size_t size = 0, length = 0;
    while (length == size && length <= limit) { /* files of /proc report no size */
        char *larger = realloc(buffer, size = 2 * size + SYSFS_VALUE_MAX);
        if (larger == NULL) {
            sysfs->arena->failed = true;
            break;
        }
        buffer = larger;
        length += fread(buffer + length, 1, size - length, file);
    }
    const char *text = NULL;
    if (sysfs_close(sysfs, file)) {
        sysfs->error = length > limit ? EFBIG : ENOMEM;
        text = length > limit || sysfs->arena->failed ? NULL : arena_string(sysfs->arena, buffer, length);
    }
    free(buffer);
    return text == NULL ? SLICE_NULL : slice_of(text, length);
}

static const char *sysfs_squeeze(struct sysfs *sysfs, char *text, size_t length)
{
    size_t kept = 0;
    for (size_t i = 0; i < length; i++) {
        if (!isspace((unsigned char)text[i]))
            text[kept++] = text[i];
        else if (kept > 0 && text[kept - 1] != ' ')
            text[kept++] = ' ';
    }
    sysfs->error = ENOMEM;
    return arena_string(sysfs->arena, text, kept - (kept > 0 && text[kept - 1] == ' '));
}

const char *sysfs_value(struct sysfs *sysfs, const char *format, ...)
{
    char path[PATH_MAX], text[SYSFS_VALUE_MAX];
    SYSFS_FORMAT_PATH(path, format);
    FILE *file = sysfs_open(sysfs, path);
    if (file == NULL)
        return NULL;
    size_t length = fread(text, 1, sizeof text, file);
    return sysfs_close(sysfs, file) ? sysfs_squeeze(sysfs, text, length) : NULL;
}

int64_t sysfs_number(struct sysfs *sysfs, int64_t otherwise, const char *format, ...)
{
    char path[PATH_MAX], *end;
    SYSFS_FORMAT_PATH(path, format);
    const char *text = sysfs_value(sysfs, "%s", path);
    if (text == NULL)
        return otherwise;
    long long number = strtoll(text, &end, 10);
    return end == text || *end != '\0' ? otherwise : number;
}

const char *sysfs_field(struct sysfs *sysfs, const char *path, const char *key)
{
    char line[SYSFS_VALUE_MAX];
    const char *value = NULL;
    size_t skipped = strlen(key);
    FILE *file = sysfs_open(sysfs, path);
    while (file != NULL && value == NULL && fgets(line, sizeof line, file) != NULL)
        if (strncmp(line, key, skipped) == 0)
            value = sysfs_squeeze(sysfs, line + skipped, strlen(line + skipped));
    if (file != NULL)
        fclose(file);
    return value;
}

bool sysfs_exists(struct sysfs *sysfs, const char *format, ...)
{
    char path[PATH_MAX], rooted[PATH_MAX];
    SYSFS_FORMAT_PATH(path, format);
    return access(sysfs_rooted(sysfs, path, rooted), F_OK) == 0;
}

static int sysfs_compare(const void *a, const void *b)
{
    return strverscmp(*(const char *const *)a, *(const char *const *)b);
}

struct names sysfs_glob(struct sysfs *sysfs, const char *format, ...)
{
    char path[PATH_MAX], pattern[3 * PATH_MAX], *end = pattern;
    struct names names = {0};
    size_t root_length = strlen(sysfs->root);
    SYSFS_FORMAT_PATH(path, format);
    if (path[0] == '\0' || root_length >= PATH_MAX)
        return names;
    for (const char *at = sysfs->root; *at != '\0'; at++) {
        if (strchr("*?[\\", *at) != NULL)
            *end++ = '\\';
        *end++ = *at;
    }
    memcpy(end, path, strlen(path) + 1);
    glob_t found = {0};
    sysfs->arena->failed |= glob(pattern, GLOB_NOSORT, NULL, &found) == GLOB_NOSPACE;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *match = found.gl_pathv[i] + root_length;
        names_add(&names, sysfs->arena, arena_string(sysfs->arena, match, strlen(match)));
    }
    globfree(&found);
    if (names.count > 1)
        qsort(names.items, (size_t)names.count, sizeof *names.items, sysfs_compare);
    return names;
}

const char *sysfs_link(struct sysfs *sysfs, const char *path)
{
    char rooted[PATH_MAX], target[PATH_MAX];
    if (snprintf(rooted, sizeof rooted, "%s%s", sysfs->root, path) >= PATH_MAX)
        return NULL;
    ssize_t length = readlink(rooted, target, sizeof target);
    return length < 0 ? NULL : sysfs_format(sysfs, "%.*s", (int)length, target);
}

const char *sysfs_resolve(struct sysfs *sysfs, const char *path)
{
    char existing[PATH_MAX], resolved[PATH_MAX];
    if (sysfs->root[0] != '\0' || snprintf(existing, PATH_MAX, "%s%s", path[0] == '/' ? "/" : "./", path) >= PATH_MAX)
        return path;
    size_t prefix = strlen(existing) - strlen(path);
    while (realpath(existing, resolved) == NULL) {
        char *slash = strrchr(existing, '/');
        if (slash == NULL || slash == existing)
            return path;
        *slash = '\0';
    }
    const char *rest = strlen(existing) < prefix ? path : path + strlen(existing) - prefix;
    rest += strspn(rest, "/");
    return sysfs_format(sysfs, "%s%s%s", resolved, *rest == '\0' || resolved[1] == '\0' ? "" : "/", rest);
}

const char *sysfs_device_number(struct sysfs *sysfs, const char *path)
{
    struct stat info;
    if (sysfs->root[0] != '\0' || stat(path, &info) != 0)
        return NULL;
    return sysfs_format(sysfs, "%u:%u", major(info.st_dev), minor(info.st_dev));
}

int sysfs_write(struct sysfs *sysfs, const char *path, const char *value)
{
    if (sysfs->write != NULL)
        return sysfs->write(sysfs, path, value);
    char rooted[PATH_MAX], line[SYSFS_VALUE_MAX + 2];
    int length = snprintf(line, sizeof line, "%s\n", value);
    if (length >= (int)sizeof line)
        return EINVAL;
    int fd = open(sysfs_rooted(sysfs, path, rooted), O_WRONLY | O_TRUNC | O_CLOEXEC);
    if (fd < 0)
        return errno;
    ssize_t written;
    do /* the kernel takes a value in one call */
        written = write(fd, line, (size_t)length);
    while (written < 0 && errno == EINTR);
    int error = written < 0 ? errno : written < length - 1 ? EINVAL : 0;
    close(fd);
    return error;
}

int sysfs_may_write(struct sysfs *sysfs, const char *path)
{
    char rooted[PATH_MAX];
    return faccessat(AT_FDCWD, sysfs_rooted(sysfs, path, rooted), W_OK, AT_EACCESS) == 0 ? 0 : errno;
}

struct fs *sysfs_files(void)
{
    static struct fs files = {.backend = &fs_posix_backend};
    return &files;
}
