/* ringmain demo [DIRECTORY]: a cluster of three on this machine, for trying; Ctrl-C ends it. */
#include "io/real/children.h"
#include "net/tools/cli/command_config.h"
#include "net/tools/cli/security/secure.h"

#include <errno.h>

enum { NODES = 3, DEFAULT_PORT = 9092, START_MS = 60000, POLL_MS = 250, RESTART_DELAY_MS = 5000, STOP_MS = 20000 };
enum { DEFAULT_REGISTRY_PORT = 8081, CONSOLE_PORT = 9404 };

struct demo {
    struct cli cli;
    const char *directory;
    int port, registry_port;
    char hosts[128];
    bool is_secure, has_console;
    char security[FS_PATH_MAX]; /* the directory of `ringmain secure` */
    int processes[NODES];       /* -1: none runs */
    int restart_in_ms[NODES];   /* until one that ended starts again */
    struct io_listener probe;   /* binds each port once, to see that it is free */
    bool is_probing;
};

static const char *demo_node_file(struct demo *demo, int node)
{
    struct bootstrap_host host = {.port = (uint16_t)demo->port};
    snprintf(host.name, sizeof host.name, "127.0.0.%d", node + 1);
    return secure_node_file(&demo->cli.arena, demo->security, &host);
}

static bool start_node(struct demo *demo, int node)
{
    const char *file = demo->is_secure ? demo_node_file(demo, node) : NULL;
    if (demo->is_secure && file == NULL)
        return cli_out_of_memory();
    char id[32], dirs[FS_PATH_MAX + 16], metrics[64], registry[80], log[FS_PATH_MAX];
    snprintf(id, sizeof id, "node.id=%d", node + 1);
    snprintf(dirs, sizeof dirs, "log.dirs=%s/%d", demo->directory, node + 1);
    snprintf(metrics, sizeof metrics, "ringmain.metrics.host=127.0.0.%d", node + 1);
    snprintf(registry, sizeof registry, "ringmain.registry.listener=%s://127.0.0.%d:%d",
             demo->is_secure ? "https" : "http", node + 1, demo->registry_port);
    int length = snprintf(log, sizeof log, "%s/%d.log", demo->directory, node + 1);
    const char *words[] = {"start",
                           "--cluster",
                           demo->hosts,
                           "--override",
                           id,
                           "--override",
                           dirs,
                           "--override",
                           metrics,
                           "--override",
                           registry,
                           "--override",
                           "ringmain.metrics.console.actions=true",
                           "--override",
                           "ringmain.shards=1",
                           "--override",
                           "ringmain.pin.threads=false",
                           "--override",
                           "ringmain.memory.bytes=536870912",
                           "--override",
                           "ringmain.journal.bytes=67108864",
                           file,
                           NULL};
    errno = ENAMETOOLONG;
    demo->processes[node] = length >= (int)sizeof log ? -1 : child_start(words, log);
    return demo->processes[node] >= 0 || cli_error("Cannot start node %d: %s.", node + 1, strerror(errno));
}

static bool has_ended(struct demo *demo, int node)
{
    if (demo->processes[node] < 0 || child_is_running(demo->processes[node]))
        return false;
    demo->processes[node] = -1;
    return true;
}

/* All brokers take part. */
static bool is_ready(struct demo *demo)
{
    struct describe_cluster_request request = cli_cluster_request(NULL);
    struct describe_cluster_response response;
    arena_reset(&demo->cli.arena);
    return client_call(&demo->cli.client, CLIENT_ANY_BROKER, API_DESCRIBE_CLUSTER, &request, &response,
                       &demo->cli.arena) == ERR_OK &&
           response.brokers.count == NODES;
}

static bool wait_until_ready(struct demo *demo)
{
    for (int waited_ms = 0; waited_ms < START_MS && demo->cli.client.interrupts == 0; waited_ms += POLL_MS) {
        for (int i = 0; i < NODES; i++)
            if (has_ended(demo, i))
                return cli_error("Node %d exited during startup. See %s/%d.log.", i + 1, demo->directory, i + 1);
        if (is_ready(demo))
            return true;
        client_pause(&demo->cli.client, POLL_MS);
    }
    if (demo->cli.client.interrupts == 0)
        cli_error("The nodes did not form a cluster in time. See %s/*.log.", demo->directory);
    return false;
}

/* Whoever kills a node to see what happens gets it back. */
static void watch(struct demo *demo)
{
    while (demo->cli.client.interrupts == 0) {
        for (int i = 0; i < NODES; i++) {
            if (has_ended(demo, i)) {
                printf("Node %d has exited and restarts in %d seconds.\n", i + 1, RESTART_DELAY_MS / 1000);
                fflush(stdout);
                demo->restart_in_ms[i] = RESTART_DELAY_MS;
            } else if (demo->processes[i] < 0 && (demo->restart_in_ms[i] -= POLL_MS) <= 0) {
                start_node(demo, i);
                demo->restart_in_ms[i] = RESTART_DELAY_MS;
            }
        }
        client_pause(&demo->cli.client, POLL_MS);
    }
}

static bool end_nodes(struct demo *demo)
{
    bool clean = true;
    for (int i = 0; i < NODES; i++)
        if (demo->processes[i] >= 0)
            child_stop(demo->processes[i]);
    for (int i = 0; i < NODES; i++)
        if (demo->processes[i] >= 0)
            clean = child_end(demo->processes[i], STOP_MS) && clean;
    return clean;
}

static void demo_print_examples(const struct demo *demo)
{
    char option[FS_PATH_MAX + 48] = "";
    if (demo->is_secure)
        snprintf(option, sizeof option, " --command-config %s/admin.properties", demo->security);
    else /* also on the default port, because a profile or a variable may name another cluster */
        snprintf(option, sizeof option, " --bootstrap 127.0.0.1:%d", demo->port);
    printf("A cluster of %d nodes is running on %s, with its data in %s. Try this in another terminal:\n"
           "  ringmain topic create greetings --partitions 3%s\n"
           "  echo 'hello' | ringmain produce greetings%s\n"
           "  ringmain cluster describe%s\n"
           "  kill -9 %d           (kills node 2 to show a failover; it restarts after %d seconds)\n",
           NODES, demo->hosts, demo->directory, option, option, option, demo->processes[1], RESTART_DELAY_MS / 1000);
    if (demo->is_secure)
        printf(
            "It requires TLS and a login. Without --command-config these commands are refused. The user is admin, its\n"
            "password is in %s/admin.password, and the CA's certificate is %s/ca.pem.\n",
            demo->security, demo->security);
    if (demo->has_console)
        printf("The web console is at %s://127.0.0.1:%d/.\n", demo->is_secure ? "https" : "http", CONSOLE_PORT);
    else
        printf("Node 1 has no web console, because port %d is already in use.\n", CONSOLE_PORT);
    printf("The schema registry is at %s://127.0.0.1:%d.\n", demo->is_secure ? "https" : "http", demo->registry_port);
    printf("Press Ctrl-C to stop the cluster.\n");
    fflush(stdout);
}

static void probe_accepted(struct io_listener *listener, io_socket socket, const struct io_address *peer)
{
    io_close_socket(CONTAINER_OF(listener, struct demo, probe)->cli.client.io, socket);
}

static void probe_stopped(struct io_listener *listener)
{
    CONTAINER_OF(listener, struct demo, probe)->is_probing = false;
}

static enum err demo_probe(struct demo *demo, int node, int port)
{
    struct client *client = &demo->cli.client;
    const struct io_address address = {.bytes = {127, 0, 0, (uint8_t)(node + 1)}, .port = (uint16_t)port};
    demo->probe = (struct io_listener){.accepted = probe_accepted, .stopped = probe_stopped};
    enum err err = io_listen(client->io, &demo->probe, &address, &(struct io_listen_options){.backlog = 1});
    if (err != ERR_OK)
        return err;
    demo->is_probing = true;
    io_listen_stop(client->io, &demo->probe);
    while (demo->is_probing)
        client->turn(client);
    return ERR_OK;
}

/* Otherwise the nodes would fail one by one, and whatever has the ports could be taken for the demo. */
static bool ports_are_free(struct demo *demo)
{
    int ports = demo->is_secure ? 3 : 2;
    for (int i = 0; i < ports * NODES; i++) {
        int port = demo->port + i % ports;
        enum err err = demo_probe(demo, i / ports, port);
        if (err != ERR_OK)
            return cli_error(
                "The demo cannot listen on 127.0.0.%d:%d: %s. It needs ports %d %s %d; choose others with --port.",
                i / ports + 1, port, err == ERR_BUSY ? "the port is already in use" : err_text(err), demo->port,
                demo->is_secure ? "to" : "and", demo->port + ports - 1);
    }
    return true;
}

/* The first port that is free on all nodes. It moves with --port, so that demos that start together do not compete. */
static bool demo_choose_registry_port(struct demo *demo)
{
    int first = demo->port - DEFAULT_PORT + DEFAULT_REGISTRY_PORT;
    for (int port = first > 0 ? first : DEFAULT_REGISTRY_PORT; port <= UINT16_MAX; port++) {
        bool is_free = port < demo->port || port > demo->port + 2;
        for (int i = 0; i < NODES && is_free; i++)
            is_free = demo_probe(demo, i, port) == ERR_OK;
        demo->registry_port = port;
        if (is_free)
            return true;
    }
    return cli_error("The demo finds no free port for the schema registry.");
}

/* The admin user is created with the cluster, so data of a demo without --secure cannot be used, nor the reverse. */
static bool demo_prepare_security(struct demo *demo)
{
    char path[FS_PATH_MAX + 32];
    struct fs_info info;
    struct fs *fs = io_fs(demo->cli.client.io);
    snprintf(demo->security, sizeof demo->security, "%.900s/security", demo->directory);
    bool was_secure = fs_info(fs, demo->security, &info) == ERR_OK;
    snprintf(path, sizeof path, "%.900s/1", demo->directory);
    if (was_secure != demo->is_secure && fs_info(fs, path, &info) == ERR_OK)
        return cli_error("The demo in %s was created %s --secure. Run it that way, or choose another directory.",
                         demo->directory, was_secure ? "with" : "without");
    if (!demo->is_secure)
        return true;
    struct secure_plan plan = {
        .directory = demo->security, .hosts = demo->hosts, .days = SECURE_DAYS, .is_quiet = true};
    snprintf(path, sizeof path, "%s/admin.properties", demo->security);
    return secure_write(&demo->cli, &plan) && command_config_apply(&demo->cli, path);
}

static int run(struct demo *demo)
{
    if (!ports_are_free(demo) || !demo_choose_registry_port(demo))
        return CLI_FAILED;
    demo->has_console = demo_probe(demo, 0, CONSOLE_PORT) == ERR_OK;
    enum err err = fs_make_directories(io_fs(demo->cli.client.io), demo->directory);
    bool ok = err == ERR_OK || cli_error("Cannot create the directory %s: %s.", demo->directory, err_text(err));
    ok = ok && demo_prepare_security(demo);
    for (int i = 0; i < NODES; i++)
        demo->processes[i] = -1;
    for (int i = 0; i < NODES && ok; i++)
        ok = start_node(demo, i);
    ok = ok && wait_until_ready(demo);
    if (ok) {
        demo_print_examples(demo);
        watch(demo);
    }
    bool clean = end_nodes(demo);
    return (ok || demo->cli.client.interrupts > 0) && clean ? CLI_OK : CLI_FAILED;
}

int demo_command(int argc, char **argv)
{
    const char *port = NULL;
    int64_t number = DEFAULT_PORT;
    struct demo demo = {.directory = "./ringmain-demo"};
    const struct cli_option options[] = {
        {"--port", "N", "Listen on port N for clients and N+1 for controllers (default 9092).", .texts = &port},
        {"--secure", NULL, "Require TLS, a login and ACLs, as `ringmain secure` sets them up. Also uses port N+2.",
         .flag = &demo.is_secure}};
    demo.cli = (struct cli){
        .usage = "ringmain demo [DIRECTORY] [OPTION]...\n\n"
                 "Starts a three-node cluster on 127.0.0.1, 127.0.0.2 and 127.0.0.3. Its data is kept in\n"
                 "DIRECTORY (default ./ringmain-demo). The schema registry is on port 8081 or the next free one;\n"
                 "--port moves it by the same distance.",
        .examples = "  ringmain demo\n  ringmain demo --secure\n",
        CLI_OPTIONS(options),
        .local = true,
        .catch_signals = true};
    int code = cli_parse(&demo.cli, argc, argv);
    if (code >= 0)
        return code;
    if (!cli_number_in("--port", port, 1, 65534, &number))
        return cli_misused(&demo.cli);
    if (demo.cli.word_count == 1)
        demo.directory = demo.cli.words[0];
    demo.port = (int)number;
    snprintf(demo.hosts, sizeof demo.hosts, "127.0.0.1:%d,127.0.0.2:%d,127.0.0.3:%d", demo.port, demo.port, demo.port);
    demo.cli.bootstrap = demo.hosts;
    demo.cli.has_bootstrap = true;
    demo.cli.timeout = "2000";
    if (!cli_connect(&demo.cli))
        return CLI_FAILED;
    return cli_finish_with(&demo.cli, run(&demo));
}
