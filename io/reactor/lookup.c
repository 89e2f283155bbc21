#include "io/reactor/lookup.h"

#include "io/reactor/backend.h"

enum { LOOKUP_INTERVAL_MIN_NS = 100000000 };

static void lookup_get(struct io *io, const char *host, bool refreshes, struct io_lookup *lookup)
{
    ASSERT(host[0] != '\0' && strlen(host) < IO_HOST_SIZE);
    *lookup = (struct io_lookup){.err = ERR_OK};
    if (io_address_parse(host, 0, &lookup->addresses.items[0]))
        lookup->addresses.count = 1;
    else
        io->backend->lookup(io, host, refreshes, lookup);
}

void io_lookup_read(struct io *io, const char *host, struct io_lookup *lookup)
{
    lookup_get(io, host, false, lookup);
}

void io_lookup_refresh(struct io *io, const char *host, struct io_lookup *lookup)
{
    lookup_get(io, host, true, lookup);
}

bool io_lookup_begin(struct io_lookup *lookup, int64_t now_ns)
{
    if (lookup->is_running || (lookup->started_ns != 0 && now_ns - lookup->started_ns < LOOKUP_INTERVAL_MIN_NS))
        return false;
    lookup->is_running = true;
    lookup->started_ns = now_ns;
    return true;
}

void io_lookup_finish(struct io_lookup *lookup, enum err err, const struct io_addresses *found)
{
    ASSERT(lookup->is_running);
    lookup->is_running = false;
    lookup->err = err == ERR_OK && found->count == 0 ? ERR_UNKNOWN_HOST : err;
    if (lookup->err == ERR_OK)
        lookup->addresses = *found;
}

int io_address_compare(const struct io_address *a, const struct io_address *b)
{
    if (a->is_ipv6 != b->is_ipv6)
        return a->is_ipv6 ? 1 : -1;
    int order = memcmp(a->bytes, b->bytes, a->is_ipv6 ? sizeof a->bytes : 4);
    return order != 0 ? order : (a->scope > b->scope) - (a->scope < b->scope);
}

int io_addresses_find(const struct io_addresses *addresses, const struct io_address *address)
{
    for (int i = 0; i < addresses->count; i++)
        if (io_address_compare(&addresses->items[i], address) == 0)
            return i;
    return -1;
}

void io_addresses_add(struct io_addresses *addresses, const struct io_address *address)
{
    if (addresses->count == IO_LOOKUP_ADDRESSES_MAX || io_addresses_find(addresses, address) >= 0)
        return;
    int at = addresses->count++;
    for (; at > 0 && io_address_compare(&addresses->items[at - 1], address) > 0; at--)
        addresses->items[at] = addresses->items[at - 1];
    addresses->items[at] = *address;
    addresses->items[at].port = 0;
}
