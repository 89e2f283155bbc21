#include "net/start/early_ports.h"

#include "core/config/listener_keys.h"
#include "io/stream/tls_context.h"

enum { EARLY_PORTS_MEMORY_BYTES = 64 << 20, EARLY_PORTS_SETTINGS_BYTES = 16 << 20 };

/* The node has not loaded its own stores yet, nor the dynamic settings. A health check that needs no certificate later
 * must not need one now, and nothing else is served. */
static enum err early_ports_open_tls(struct http_port *port, const struct config_settings *settings)
{
    char why[WHY_SIZE];
    struct arena arena;
    struct tls_settings tls;
    arena_init(&arena, io_mem(port->io), EARLY_PORTS_SETTINGS_BYTES);
    enum err err = config_tls_settings(&(struct config_layers){.node = settings},
                                       port->config->listeners_parsed[port->listener].name, &arena, &tls);
    tls.client_auth.value = "none";
    if (err == ERR_OK)
        err = tls_context_open(TLS_SERVER, &tls, io_fs(port->io), io_mem(port->io), &port->server.tls, why);
    arena_fini(&arena);
    return err;
}

static void early_ports_open(struct http_port *early, struct io *io, const struct http_port *port,
                             const struct config_settings *settings)
{
    *early = (struct http_port){.io = io,
                                .config = port->config,
                                .handler = port->handler,
                                .listener = port->listener,
                                .connections_max = port->connections_max,
                                .exchanges_max = port->exchanges_max,
                                .full_wait_seconds = port->full_wait_seconds,
                                .is_starting = true};
    enum err err = http_port_uses_tls(early) ? early_ports_open_tls(early, settings) : ERR_OK;
    if (err == ERR_OK)
        err = http_port_open(early, (struct io_listen_options){.shared = &port->server.listener});
    MAYBE(err != ERR_OK); /* the clients wait for the control shard */
}

void early_ports_start(struct early_ports *early, struct http_port *const ports[EARLY_PORTS_MAX],
                       const struct config_settings *settings)
{
    /* Unlike a ring, an epoll loop may change its thread. */
    const struct machine_options options = {
        .backend = MACHINE_EPOLL, .memory_limit = EARLY_PORTS_MEMORY_BYTES, .slow_lane_threads = 1};
    char why[WHY_SIZE];
    *early = (struct early_ports){0};
    for (int i = 0; i < EARLY_PORTS_MAX; i++) {
        if (ports[i] == NULL || !ports[i]->is_open)
            continue;
        if (early->_machine == NULL && machine_open(&options, &early->_machine, why) != ERR_OK)
            return;
        early_ports_open(&early->_ports[i], machine_io(early->_machine, 0), ports[i], settings);
    }
    if (early->_machine != NULL)
        machine_begin_background(early->_machine);
}

void early_ports_stop(struct early_ports *early)
{
    if (early->_machine == NULL)
        return;
    machine_end_background(early->_machine);
    for (int i = 0; i < EARLY_PORTS_MAX; i++) {
        while (!http_port_stop(&early->_ports[i]))
            machine_turn(early->_machine, false);
        tls_context_close(early->_ports[i].server.tls);
    }
    machine_close(early->_machine);
}
