#include "io/real/http/libcurl.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

struct libcurl_file {
    struct libcurl_file *next;
    char path[sizeof "/proc/self/fd/2147483647"];
    char text[];
};

struct libcurl libcurl;

static bool libcurl_is_loaded;
static char libcurl_why[WHY_SIZE];

static void libcurl_load_once(void)
{
#define F(name) {"curl_" #name, &libcurl.name},
    const struct shared_symbol symbols[] = {LIBCURL_FUNCTIONS(F)};
#undef F
    if (!shared_library_load("libcurl.so.4", symbols, COUNT_OF(symbols), libcurl_why))
        return;
    libcurl_is_loaded = libcurl.global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
    why_set(libcurl_why, "libcurl could not be initialized");
}

bool libcurl_load(char why[WHY_SIZE])
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, libcurl_load_once);
    if (!libcurl_is_loaded)
        memcpy(why, libcurl_why, WHY_SIZE);
    return libcurl_is_loaded;
}

static struct libcurl_file *libcurl_file_new(const char *text)
{
    size_t length = strlen(text);
    struct libcurl_file *file = malloc(sizeof *file + length + 1);
    int descriptor = file == NULL ? -1 : memfd_create("ringmain-certificates", MFD_CLOEXEC);
    if (descriptor < 0 || write(descriptor, text, length) != (ssize_t)length) {
        if (descriptor >= 0)
            close(descriptor);
        free(file);
        return NULL;
    }
    snprintf(file->path, sizeof file->path, "/proc/self/fd/%d", descriptor);
    memcpy(file->text, text, length + 1);
    return file;
}

const char *libcurl_file_with(const char *text)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static struct libcurl_file *files;
    pthread_mutex_lock(&mutex);
    struct libcurl_file *file = files;
    while (file != NULL && strcmp(file->text, text) != 0)
        file = file->next;
    if (file == NULL && (file = libcurl_file_new(text)) != NULL) {
        file->next = files;
        files = file;
    }
    pthread_mutex_unlock(&mutex);
    return file == NULL ? NULL : file->path;
}
