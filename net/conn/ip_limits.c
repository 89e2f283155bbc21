#include "net/conn/ip_limits.h"

#include "core/config/config.h"
#include "io/reactor/diag.h"

/* A setting and what it means; a job while its names are looked up. */
struct ip_lookup {
    struct io_job job;
    struct ip_limits *limits;
    struct io *io;
    size_t size; /* of all, items and text included */
    char *text;
    const char *unknown; /* the first entry whose name has no address */
    int count;
    struct ip_limit items[];
};

static struct ip_lookup *new_lookup(struct ip_limits *limits, const char *setting)
{
    size_t length = strlen(setting), entries = 1;
    for (const char *c = setting; *c != '\0'; c++)
        entries += *c == ',';
    size_t size = sizeof(struct ip_lookup) + entries * sizeof(struct ip_limit) + length + 1;
    struct ip_lookup *lookup = mem_alloc_zero(io_mem(limits->io), size);
    if (lookup == NULL)
        return NULL;
    lookup->limits = limits;
    lookup->io = limits->io;
    lookup->size = size;
    lookup->text = (char *)&lookup->items[entries];
    memcpy(lookup->text, setting, length);
    return lookup;
}

static void free_lookup(struct ip_limits *limits, struct ip_lookup *lookup)
{
    if (lookup != NULL)
        mem_free(io_mem(limits->io), lookup, lookup->size);
}

static bool is_named(const char *host)
{
    struct io_address address;
    return !io_address_parse(host, 0, &address);
}

static void look_up(struct ip_lookup *lookup)
{
    const char *rest = lookup->text;
    struct config_ip_limit entry;
    while (config_next_ip_limit(&rest, &entry)) {
        struct ip_limit *item = &lookup->items[lookup->count];
        item->limit = entry.limit;
        if (io_resolve(lookup->io, entry.host, 0, &item->address) == ERR_OK)
            lookup->count++;
        else if (lookup->unknown == NULL)
            lookup->unknown = entry.start;
    }
}

static void take_over(struct ip_limits *limits, struct ip_lookup *lookup)
{
    if (lookup->unknown != NULL)
        DIAG(limits->io, DIAG_WARN, "cannot resolve a host; its limit is ignored", "setting=%s entry=\"%.*s\"",
             limits->key, (int)strcspn(lookup->unknown, ","), lookup->unknown);
    free_lookup(limits, limits->_known);
    limits->_known = lookup;
}

static void work(struct io_job *job, struct fs *fs)
{
    look_up(CONTAINER_OF(job, struct ip_lookup, job));
}

static void done(struct io_job *job)
{
    struct ip_lookup *lookup = CONTAINER_OF(job, struct ip_lookup, job);
    struct ip_limits *limits = lookup->limits;
    limits->_running = NULL;
    take_over(limits, lookup);
    ip_limits_set(limits, limits->_wanted);
}

void ip_limits_open(struct ip_limits *limits, struct io *io, const char *setting)
{
    *limits = (struct ip_limits){.io = io, .key = "max.connections.per.ip.overrides", ._wanted = setting};
    struct ip_lookup *lookup = new_lookup(limits, setting);
    if (lookup == NULL)
        return;
    look_up(lookup);
    take_over(limits, lookup);
}

void ip_limits_set(struct ip_limits *limits, const char *setting)
{
    bool has_names = false;
    limits->_wanted = setting;
    if (limits->_running != NULL || (limits->_known != NULL && strcmp(limits->_known->text, setting) == 0))
        return;
    struct ip_lookup *lookup = new_lookup(limits, setting);
    if (lookup == NULL) {
        DIAG(limits->io, DIAG_WARN, "out of memory; a setting keeps its previous value", "setting=%s", limits->key);
        return;
    }
    struct config_ip_limit entry;
    for (const char *rest = setting; !has_names && config_next_ip_limit(&rest, &entry);)
        has_names = is_named(entry.host);
    if (!has_names) {
        look_up(lookup);
        take_over(limits, lookup);
        return;
    }
    limits->_running = lookup;
    lookup->job = (struct io_job){.work = work, .done = done};
    io_job_start(limits->io, &lookup->job);
}

int32_t ip_limits_of(const struct ip_limits *limits, const struct io_address *peer, int32_t others)
{
    const struct ip_lookup *known = limits->_known;
    for (int i = known == NULL ? -1 : known->count - 1; i >= 0; i--) /* of two entries the later one counts */
        if (known->items[i].address.is_ipv6 == peer->is_ipv6 &&
            memcmp(known->items[i].address.bytes, peer->bytes, sizeof peer->bytes) == 0)
            return known->items[i].limit;
    return others;
}

bool ip_limits_is_idle(const struct ip_limits *limits)
{
    return limits->_running == NULL;
}

void ip_limits_close(struct ip_limits *limits)
{
    ASSERT(limits->_running == NULL);
    free_lookup(limits, limits->_known);
    limits->_known = NULL;
}
