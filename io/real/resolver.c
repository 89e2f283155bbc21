#include "io/real/resolver.h"

#include "io/real/host/threads.h"
#include "io/real/fs_posix.h"
#include "io/real/loop/loop.h"

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { RESOLVER_STACK_BYTES = 512 << 10 };

struct resolver_entry {
    struct list link;
    char host[IO_HOST_SIZE]; /* does not change while a look-up runs */
    struct io_lookup lookup;
};

static struct {
    pthread_mutex_t mutex;
    struct list entries; /* the most recently used one first */
    int count;
} resolver = {.mutex = PTHREAD_MUTEX_INITIALIZER, .entries = {.next = &resolver.entries, .prev = &resolver.entries}};

/* Without AI_ADDRCONFIG: an address of a family that has no route fails at once, and the next one is tried. */
static enum err resolver_query(const char *host, struct io_addresses *found)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *list = NULL;
    int result = getaddrinfo(host, NULL, &hints, &list);
    if (result == EAI_SYSTEM && errno != 0)
        return err_from_errno(errno);
    if (result != 0)
        return result == EAI_MEMORY ? ERR_NO_MEMORY : result == EAI_AGAIN ? ERR_DNS_FAILED : ERR_UNKNOWN_HOST;
    for (const struct addrinfo *it = list; it != NULL; it = it->ai_next) {
        struct sockaddr_storage storage = {0};
        struct io_address address;
        memcpy(&storage, it->ai_addr, MIN(it->ai_addrlen, sizeof storage));
        loop_address_from(&storage, &address);
        io_addresses_add(found, &address);
    }
    freeaddrinfo(list);
    return ERR_OK;
}

static void *resolver_run(void *argument)
{
    struct resolver_entry *entry = argument;
    struct io_addresses found = {.count = 0};
    pthread_setname_np(pthread_self(), "resolver");
    enum err err = resolver_query(entry->host, &found);
    pthread_mutex_lock(&resolver.mutex);
    io_lookup_finish(&entry->lookup, err, &found);
    pthread_mutex_unlock(&resolver.mutex);
    return NULL;
}

static bool resolver_start_thread(struct resolver_entry *entry, const struct cpus *cpus)
{
    const struct thread_options options = {.cpus = cpus, .stack_bytes = RESOLVER_STACK_BYTES, .is_detached = true};
    pthread_t thread;
    return thread_start(&thread, &options, resolver_run, entry);
}

/* NULL: there is no memory, or every entry has a look-up running. */
static struct resolver_entry *resolver_entry_of(const char *host)
{
    struct resolver_entry *entry = NULL;
    LIST_EACH_ENTRY (struct resolver_entry, other, &resolver.entries, link) {
        if (strcmp(other->host, host) == 0)
            return other;
        if (resolver.count == IO_LOOKUP_NAMES_MAX && !other->lookup.is_running)
            entry = other;
    }
    if (resolver.count < IO_LOOKUP_NAMES_MAX && (entry = malloc(sizeof *entry)) != NULL) {
        list_push_front(&resolver.entries, &entry->link);
        resolver.count++;
    }
    if (entry != NULL) {
        snprintf(entry->host, sizeof entry->host, "%s", host);
        entry->lookup = (struct io_lookup){.err = ERR_OK};
    }
    return entry;
}

void resolver_lookup(struct io *io, const char *host, bool refreshes, struct io_lookup *lookup)
{
    pthread_mutex_lock(&resolver.mutex);
    struct resolver_entry *entry = resolver_entry_of(host);
    if (entry == NULL) {
        lookup->err = ERR_NO_MEMORY;
    } else {
        list_remove(&entry->link);
        list_push_front(&resolver.entries, &entry->link);
        if (refreshes && io_lookup_begin(&entry->lookup, io_now_ns(io)) &&
            !resolver_start_thread(entry, loop_of(io)->helper_cpus))
            io_lookup_finish(&entry->lookup, ERR_AGAIN, NULL);
        *lookup = entry->lookup;
    }
    pthread_mutex_unlock(&resolver.mutex);
}
