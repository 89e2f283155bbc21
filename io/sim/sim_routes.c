#include "io/sim/sim_routes.h"

#include "io/sim/sim_net.h"
#include "io/base/duration.h"

#include <stdio.h>
#include <stdlib.h>

enum { LOOKUP_MIN_NS = 50000, LOOKUP_MAX_NS = 2000000 };

/* A node's entry for a name. It needs no event: it is brought up to date when it is read. */
struct sim_lookup {
    struct sim_lookup *next;
    char host[IO_HOST_SIZE];
    struct io_lookup lookup;
    int64_t due_ns;
    enum err err;
    struct io_addresses found;
};

/* ---- names ------------------------------------------------------------------------------------------------------- */

static struct sim_name *routes_find_name(struct sim *sim, const char *host)
{
    for (int i = 0; i < sim->routes.name_count; i++)
        if (strcmp(sim->routes.names[i].host, host) == 0)
            return &sim->routes.names[i];
    return NULL;
}

void sim_name_set(struct sim *sim, const char *name, const char *addresses)
{
    struct sim_name *entry = routes_find_name(sim, name);
    if (entry == NULL) {
        ASSERT(sim->routes.name_count < SIM_NAMES_MAX);
        entry = &sim->routes.names[sim->routes.name_count++];
        snprintf(entry->host, sizeof entry->host, "%s", name);
    }
    entry->addresses.count = 0;
    while (*addresses != '\0') {
        char text[IO_ADDRESS_TEXT_SIZE];
        struct io_address address;
        size_t length = strcspn(addresses, ",");
        snprintf(text, sizeof text, "%.*s", (int)length, addresses);
        bool is_numeric = io_address_parse(text, 0, &address);
        ASSERT(is_numeric);
        io_addresses_add(&entry->addresses, &address);
        addresses += length + (addresses[length] == ',');
    }
}

void sim_name_server_silence(struct sim *sim, bool is_silent)
{
    sim->routes.is_name_server_silent = is_silent;
}

uint64_t sim_lookup_count(const struct sim *sim)
{
    return sim->routes.lookup_count;
}

enum err sim_names_query(struct sim_node *node, const char *host, struct io_addresses *found)
{
    const struct sim_name *name = routes_find_name(node->sim, host);
    found->count = 0;
    if (strcmp(host, "localhost") == 0)
        sim_node_address(node, 0, &found->items[found->count++]);
    else if (node->sim->routes.is_name_server_silent)
        return ERR_DNS_FAILED;
    else if (name != NULL)
        *found = name->addresses;
    return found->count > 0 ? ERR_OK : ERR_UNKNOWN_HOST;
}

static struct sim_lookup *routes_lookup_of(struct sim_node *node, const char *host)
{
    for (struct sim_lookup *entry = node->lookups; entry != NULL; entry = entry->next)
        if (strcmp(entry->host, host) == 0)
            return entry;
    struct sim_lookup *entry = sim_new(sizeof *entry);
    snprintf(entry->host, sizeof entry->host, "%s", host);
    entry->next = node->lookups;
    node->lookups = entry;
    return entry;
}

void sim_lookup(struct io *io, const char *host, bool refreshes, struct io_lookup *lookup)
{
    struct sim_node *node = sim_shard_of(io)->node;
    struct sim *sim = node->sim;
    struct sim_lookup *entry = routes_lookup_of(node, host);
    if (entry->lookup.is_running && sim->now_ns >= entry->due_ns)
        io_lookup_finish(&entry->lookup, entry->err, &entry->found);
    if (refreshes && io_lookup_begin(&entry->lookup, io_now_ns(io))) {
        sim->routes.lookup_count++;
        entry->err = sim_names_query(node, host, &entry->found);
        entry->due_ns = entry->err == ERR_DNS_FAILED ? sim->now_ns + SIM_DNS_TIMEOUT_MS * NS_PER_MS
                                                     : sim_delay(sim, LOOKUP_MIN_NS, LOOKUP_MAX_NS);
    }
    *lookup = entry->lookup;
}

void sim_lookups_free(struct sim_node *node)
{
    while (node->lookups != NULL) {
        struct sim_lookup *entry = node->lookups;
        node->lookups = entry->next;
        free(entry);
    }
}

/* ---- addresses and firewalls ------------------------------------------------------------------------------------- */

static bool routes_is_floating(const struct io_address *address)
{
    return !address->is_ipv6 && address->bytes[0] == 10 && address->bytes[2] == 1 &&
           address->bytes[3] < SIM_FLOATING_MAX;
}

void sim_floating_assign(struct sim *sim, int n, struct sim_node *node)
{
    ASSERT(n >= 0 && n < SIM_FLOATING_MAX);
    if (sim->routes.floating[n] == node)
        return;
    sim->routes.floating[n] = node;
    for (int i = 0; i < sim->socket_count; i++) {
        const struct io_address *dialed = &sim->sockets[i]->dialed;
        if (routes_is_floating(dialed) && dialed->bytes[3] == n)
            sim_socket_reset(sim->sockets[i]);
    }
}

void sim_firewall_set(struct sim *sim, struct sim_node *from, struct sim_node *to, int port, enum sim_firewall verdict)
{
    sim->routes.rules[from->index][to->index] = (struct sim_rule){.port = port, .verdict = verdict};
}

void sim_tcp_backoff(struct sim *sim, bool is_on)
{
    sim->routes.has_backoff = is_on;
}

enum sim_firewall sim_route(struct sim_node *from, const struct io_address *address, struct sim_node **target)
{
    struct sim *sim = from->sim;
    int index = address->bytes[3] - 1;
    *target = NULL;
    if (address->bytes[0] == 0 || address->bytes[0] == 127)
        *target = from;
    else if (address->is_ipv6)
        return SIM_NO_ROUTE;
    else if (routes_is_floating(address))
        *target = sim->routes.floating[address->bytes[3]];
    else if (address->bytes[0] == 10 && index >= 0 && index < sim->node_count)
        *target = sim->nodes[index];
    else
        return SIM_REJECT;
    if (*target == NULL || (*target)->silent || sim_is_blocked(from, *target, address->port) ||
        sim_is_blocked(*target, from, address->port))
        return SIM_DROP;
    const struct sim_rule *rule = &sim->routes.rules[from->index][(*target)->index];
    return rule->port == SIM_EVERY_PORT || rule->port == address->port ? rule->verdict : SIM_ACCEPT;
}
