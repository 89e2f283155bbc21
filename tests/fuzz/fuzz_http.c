/* Any bytes, sent to the metrics port and to the registry's port of a simulated broker. Both serve others afterwards,
 * and when the broker is stopped nothing is left behind. */
#include "io/base/duration.h"
#include "net/http/port.h"
#include "net/http/registry_port.h"
#include "net/http/server.h"
#include "tests/fuzz/fuzz.h"
#include "tests/sim/host.h"

enum { INPUTS_PER_BROKER = 400, METRICS_PORT = 9404, REGISTRY_PORT = 8081, PATIENCE_MS = 60000 };

static struct sim *sim;
static struct sim_node *other;
static struct host host;
static struct http *http;
static struct registry_port *registry;
static struct monitor *monitor;
static int input_count, pending_count;

static void fuzz_run_ms(int64_t ms)
{
    sim_node_wake(other);
    sim_run_for(sim, ms * NS_PER_MS);
}

static bool fuzz_stop_ports(struct broker_events *events)
{
    bool has_stopped = http_port_stop(http_get_port(http));
    if (!http_port_stop(registry_port_base(registry)) || !has_stopped)
        return false;
    if (!scrape_is_idle(monitor->scrape) || history_is_sampling(monitor->history))
        return false;
    http_close(http);
    registry_port_close(registry);
    monitor_close(monitor);
    return true;
}

static void fuzz_start_broker(void)
{
    static const char *const settings[] = {"ringmain.metrics.host=0.0.0.0", "ringmain.durability=os",
                                           "ringmain.registry.listener=http://0.0.0.0:8081"};
    int64_t descriptors = 0;
    sim = sim_open(&(struct sim_options){.seed = 1});
    host_open(&host, sim, &(struct sim_node_options){.data_shards = 1}, settings, COUNT_OF(settings));
    other = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(other, 0);
    ASSERT(host_start(&host, 1));
    for (int ms = 0; host.state != HOST_READY; ms++, fuzz_run_ms(1))
        ASSERT(ms < PATIENCE_MS);
    struct shard *control = broker_control(host.broker);
    ASSERT(monitor_open(control->control, &monitor) == ERR_OK);
    advice_stop(&monitor->advice); /* it would read the real machine */
    ASSERT(http_open(control->io, host.config, &descriptors, &http) == ERR_OK);
    ASSERT(registry_port_open(control->io, host.config, &descriptors, &registry) == ERR_OK);
    http_attach(http, control->control);
    http_port_attach(registry_port_base(registry), control);
    ASSERT(http_set_monitor(http, monitor) == ERR_OK);
    registry_port_serve(registry);
    host.events.stop_ports = fuzz_stop_ports;
}

static void fuzz_stop_broker(void)
{
    bool is_clean = false;
    struct sim_leaks leaks;
    host_stop(&host);
    for (int ms = 0; !host_finish(&host, &is_clean, &leaks); ms++, fuzz_run_ms(1))
        ASSERT(ms < PATIENCE_MS);
    ASSERT(is_clean && leaks.memory_bytes == 0 && leaks.sockets == 0);
    sim_node_crash(other, SIM_KILL);
    sim_close(sim);
    host_close(&host);
}

static void fuzz_op_done(struct io_op *op)
{
    pending_count--;
}

static void fuzz_send_done(struct io_send *send)
{
    pending_count--;
}

/* False: operations are still in flight. */
static bool fuzz_await(int limit_ms)
{
    for (int ms = 0; pending_count > 0 && ms < limit_ms; ms++)
        fuzz_run_ms(1);
    return pending_count == 0;
}

/* Leaves after the first bytes of a response, or after wait_ms. True: they have status 200. */
static bool fuzz_request(uint16_t port, struct slice bytes, int wait_ms)
{
    static const char ok[] = "HTTP/1.1 200";
    char response[sizeof ok] = "";
    struct io *io = sim_node_io(other, 0);
    struct io_address address;
    struct io_op op = {.done = fuzz_op_done};
    struct io_piece piece = {.data = bytes.data, .length = bytes.length};
    struct io_send send = {.done = fuzz_send_done, .pieces = &piece, .count = 1};
    sim_node_address(host.node, port, &address);
    pending_count = 1;
    io_connect(io, &op, &address);
    ASSERT(fuzz_await(PATIENCE_MS) && op.err == ERR_OK);
    io_socket socket = (io_socket)op.result;
    pending_count = 2;
    io_send(io, &send, socket);
    io_receive_into(io, &op, socket, response, strlen(ok));
    if (!fuzz_await(wait_ms))
        io_shutdown(io, socket);
    ASSERT(fuzz_await(PATIENCE_MS));
    io_close_socket(io, socket);
    return response[0] != '\0' && strncmp(response, ok, strlen(response)) == 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    if (input_count == 0)
        fuzz_start_broker();
    fuzz_request(METRICS_PORT, slice_of(data, size), 50);
    fuzz_request(REGISTRY_PORT, slice_of(data, size), 50);
    ASSERT(fuzz_request(METRICS_PORT, SLICE_LITERAL("GET /live HTTP/1.0\r\n\r\n"), PATIENCE_MS));
    ASSERT(fuzz_request(REGISTRY_PORT, SLICE_LITERAL("GET /schemas/types HTTP/1.0\r\n\r\n"), PATIENCE_MS));
    input_count = (input_count + 1) % INPUTS_PER_BROKER;
    if (input_count == 0)
        fuzz_stop_broker();
    return 0;
}
