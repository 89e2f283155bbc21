#include "net/tools/cli/rest.h"

#include "core/config/listener_keys.h"
#include "io/base/duration.h"
#include "io/base/host_port.h"
#include "io/reactor/diag.h"
#include "net/tools/cli/command_config.h"
#include "net/tools/cli/rest_tls.h"
#include "net/tools/cli/schema/options.h"
#include "net/client/security.h"
#include "net/tools/rest/gateway.h"
#include "net/start/secret_files.h"

enum { REST_STOP_MS = 20000, REST_URL_MAX_BYTES = 1024 };

struct rest_arguments {
    const char *listen, *dialect, *advertised_url;
    const char *max_connections, *max_instances, *max_users, *max_body, *memory, *instance_timeout;
    bool allows_anonymous;
    struct cli_registry registry;
    struct rest_tls tls;
    struct config_settings properties; /* of --command-config, which may be a pipe and is read once */
};

static bool rest_choose_limits(const struct rest_arguments *arguments, struct rest_options *options)
{
    int64_t connections = 4096, instances = 2000, users = 256, body = 16 << 20;
    int64_t memory_mib = cli_default_memory(512 << 20) >> 20;
    options->instance_timeout_ms = 300000;
    if (!cli_number_in("--max-connections", arguments->max_connections, 1, 1000000, &connections) ||
        !cli_number_in("--max-instances", arguments->max_instances, 0, 1000000, &instances) ||
        !cli_number_in("--max-users", arguments->max_users, 1, 1000000, &users) ||
        !cli_number_in("--max-body", arguments->max_body, 1024, 256 << 20, &body) ||
        !cli_number_in("--memory-mib", arguments->memory, 16, 1 << 20, &memory_mib) ||
        !cli_number_in("--instance-timeout-ms", arguments->instance_timeout, 1, INT32_MAX,
                       &options->instance_timeout_ms))
        return false;
    options->max_connections = (int)connections;
    options->max_instances = (int)instances;
    options->max_users = (int)users;
    options->max_body_bytes = (size_t)body;
    options->memory_bytes = (size_t)memory_mib << 20;
    return true;
}

static bool rest_choose(const struct rest_arguments *arguments, struct rest_options *options)
{
    const char *dialect = arguments->dialect == NULL ? "confluent" : arguments->dialect,
               *url = arguments->advertised_url;
    options->dialect = strcmp(dialect, "strimzi") == 0 ? REST_STRIMZI : REST_CONFLUENT;
    options->allows_anonymous = arguments->allows_anonymous;
    options->advertised_url = url;
    if (options->dialect == REST_CONFLUENT && strcmp(dialect, "confluent") != 0)
        return cli_error("--dialect must be confluent or strimzi, not '%s'.", dialect);
    if ((arguments->tls.certificate == NULL) != (arguments->tls.key == NULL))
        return cli_error("--tls-certificate and --tls-key need each other.");
    if (url != NULL && ((strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0) ||
                        url[strlen(url) - 1] == '/' || strlen(url) > REST_URL_MAX_BYTES))
        return cli_error("--advertised-url must begin with http:// or https://, and must not end with a slash.");
    return rest_choose_limits(arguments, options);
}

/* Unlike other commands, this one needs no credentials of its own: requests bring theirs. */
static bool rest_use_config(struct cli *cli, const char *path, struct config_settings *properties,
                            struct rest_options *options)
{
    struct client *client = &cli->client;
    if (!command_config_parse(cli, path, &cli->arena, properties))
        return false;
    const char *mechanism = config_setting(properties, "sasl.mechanism");
    bool has_login = options->allows_anonymous || config_setting(properties, "sasl.jaas.config") != NULL;
    if ((has_login ? client_use_properties(client, properties) : client_use_transport(client, properties)) != ERR_OK)
        return cli_error("%s: %s", path, client->why);
    if (mechanism != NULL && !sasl_mechanism_parse(slice_from_string(mechanism), &options->basic_mechanism))
        return cli_error("%s: sasl.mechanism must be one of " SASL_MECHANISM_NAMES ".", path);
    if (mechanism == NULL || options->basic_mechanism == SASL_OAUTHBEARER || options->basic_mechanism == SASL_GSSAPI)
        options->basic_mechanism = SASL_PLAIN;
    return command_config_use_servers(cli, path, properties) && cli_use_local_node(cli);
}

static bool rest_open_tls(struct rest_tls *tls, struct rest_options *options)
{
    char why[WHY_SIZE];
    enum err err = rest_tls_open_https(tls, why);
    options->tls = tls->sides[TLS_SERVER].context;
    if (err == ERR_TLS)
        return cli_error("Cannot use %s and %s: %s", tls->certificate, tls->key, why);
    return err == ERR_OK || cli_error("%s", why);
}

/* ---- serving ---- */

static bool rest_resolve(struct cli *cli, const char *listen, struct io_address *address)
{
    struct slice host;
    uint16_t port;
    const char *problem = config_parse_address(slice_from_string(listen), &host, &port);
    if (problem != NULL)
        return cli_error("--listen %s: %s.", listen, problem);
    const char *name = arena_printf(&cli->arena, "%.*s", SLICE_ARG(host));
    if (name == NULL)
        return cli_out_of_memory();
    enum err err = io_address_parse(name, port, address) ? ERR_OK : io_resolve(cli->client.io, name, port, address);
    return err == ERR_OK || cli_error("Cannot listen on %s: %s.", listen, err_text(err));
}

static void rest_announce(const struct cli *cli, const struct rest_options *options, uint16_t port)
{
    char host[IO_ADDRESS_TEXT_SIZE], url[sizeof "https://" + sizeof(struct host_port)];
    struct io *io = cli->client.io;
    bool uses_sasl = peer_protocol_uses_sasl(cli->client.security.protocol);
    io_address_format(&options->address, host);
    snprintf(url, sizeof url, "%s://%s", options->tls != NULL ? "https" : "http", HOST_PORT(host, port));
    DIAG(io, DIAG_INFO, "the REST gateway is ready", "url=%s bootstrap=%s dialect=%s", url, cli->bootstrap,
         options->dialect == REST_STRIMZI ? "strimzi" : "confluent");
    if (!rest_address_is_loopback(&options->address) && (!uses_sasl || options->allows_anonymous))
        DIAG_EVENT(io, DIAG_WARN, "whoever reaches this address can use the cluster without credentials");
    if (!rest_address_is_loopback(&options->address) && uses_sasl && options->tls == NULL)
        DIAG_EVENT(io, DIAG_WARN, "passwords reach this address unencrypted; see --tls-certificate");
    if (uses_sasl && options->registry_url != NULL)
        DIAG_EVENT(io, DIAG_WARN, "all users have the rights of the schema registry's URL");
    if (cli->json) {
        cli_print_json(CLI_JSON_OBJECT({"url", cli_json_word(url)}));
        (void)cli_flush();
    }
}

static int rest_serve(struct cli *cli, struct rest_tls *tls, const char *listen, struct rest_options *options)
{
    struct client *client = &cli->client;
    struct rest_gateway *gateway;
    tls->sides[TLS_CLIENT].context = client->security.tls;
    enum err err = rest_tls_watch(tls);
    if (err == ERR_OK)
        err = rest_gateway_open(options, &gateway);
    if (err != ERR_OK)
        return cli_exit_with(CLI_FAILED, "Cannot listen on %s: %s.", listen, err_text(err));
    rest_announce(cli, options, rest_gateway_port(gateway));
    while (client->interrupts == 0) {
        if (client->hangups > 0) {
            client->hangups = 0;
            rest_tls_reload(tls);
        }
        client->turn(client);
    }
    rest_tls_stop(tls);
    while (!rest_tls_is_idle(tls))
        client->turn(client);
    rest_gateway_stop(gateway);
    int64_t until_ns = io_now_ns(client->io) + REST_STOP_MS * NS_PER_MS;
    while (!rest_gateway_has_stopped(gateway) && client->interrupts == 1 && io_now_ns(client->io) < until_ns)
        client->turn(client);
    if (!rest_gateway_has_stopped(gateway))
        return cli_exit_with(CLI_FAILED,
                             "Stopped before all requests had ended and all consumer instances had left their groups.");
    rest_gateway_free(gateway);
    return CLI_OK;
}

static int rest_run(struct cli *cli, struct rest_arguments *arguments, struct rest_options *options)
{
    const char *default_address = options->dialect == REST_STRIMZI ? "127.0.0.1:8080" : "127.0.0.1:8082";
    const char *listen = arguments->listen != NULL ? arguments->listen : default_address;
    cli->applies_config_itself = true;
    cli->is_server = true;
    if (!cli_connect(cli))
        return CLI_FAILED;
    const char *config = cli->command_config;
    options->client = &cli->client;
    arguments->tls.io = cli->client.io;
    arguments->tls.properties = &arguments->properties;
    int code = CLI_USAGE;
    if (rest_resolve(cli, listen, &options->address)) {
        bool is_ready =
            (config == NULL || rest_use_config(cli, config, &arguments->properties, options)) &&
            (arguments->tls.certificate == NULL || rest_open_tls(&arguments->tls, options)) &&
            cli_registry_use_profile(&arguments->registry, cli) &&
            (cli_registry_url(&arguments->registry) == NULL || cli_registry_open(&arguments->registry, cli));
        options->registry_url = cli_registry_url(&arguments->registry);
        options->registry_pem = arguments->registry.options.trusted_pem;
        options->schema_context = arguments->registry.options.schema_context;
        secret_files_warn_about(arguments->tls.key, &cli->arena);
        if (config != NULL)
            secret_files_warn(io_fs(cli->client.io), &(struct settings_source){.file = config}, &arguments->properties,
                              &cli->arena);
        code = is_ready ? rest_serve(cli, &arguments->tls, listen, options) : CLI_FAILED;
    }
    rest_tls_stop(&arguments->tls);
    cli_registry_close(&arguments->registry);
    cli_disconnect(cli);
    tls_context_close(options->tls);
    return code;
}

int rest_command(int argc, char **argv)
{
    struct rest_arguments given = {0};
    struct rest_options options = {0};
    const struct cli_option table[] = {
        {"--listen", "HOST:PORT", "Serve HTTP there (default 127.0.0.1:8082, or port 8080 in Strimzi's dialect).",
         .texts = &given.listen},
        {"--dialect", "NAME", "Use the statuses and commit rule of confluent (default) or strimzi.",
         .texts = &given.dialect},
        {"--advertised-url", "URL", "Tell consumers to reach this gateway at URL, as behind a proxy.",
         .texts = &given.advertised_url},
        {"--tls-certificate", "FILE", "Serve HTTPS with this PEM certificate chain.", .texts = &given.tls.certificate},
        {"--tls-key", "FILE", "The PEM private key of that certificate.", .texts = &given.tls.key},
        {"--allow-anonymous", NULL, "With SASL, serve requests without credentials as the user in --command-config.",
         .flag = &given.allows_anonymous},
        CLI_REGISTRY_OPTIONS(given.registry),
        {"--max-body", "BYTES", "Refuse a larger request body or streamed record (default 16777216).",
         .texts = &given.max_body},
        {"--max-connections", "N", "Refuse further HTTP connections (default 4096).", .texts = &given.max_connections},
        {"--max-instances", "N", "Refuse further consumer instances (default 2000).", .texts = &given.max_instances},
        {"--max-users", "N", "Keep connections to the brokers for at most N users (default 256).",
         .texts = &given.max_users},
        {"--memory-mib", "N",
         "Refuse new work while the gateway uses more than N MiB (default 512, or a\nquarter of the machine's or the "
         "container's memory if that is less).",
         .texts = &given.memory},
        {"--instance-timeout-ms", "MS",
         "Remove a consumer instance after MS milliseconds without a request (default 300000).",
         .texts = &given.instance_timeout},
    };
    struct cli cli = {.usage = "ringmain rest [OPTION]...",
                      .examples =
                          "  ringmain rest\n"
                          "  ringmain rest --dialect strimzi --bootstrap kafka1:9092\n"
                          "  ringmain rest --listen :8443 --tls-certificate gateway.pem --tls-key gateway.key \\\n"
                          "      --command-config sasl.properties\n",
                      .json_help = "Print the gateway's URL as one JSON document when it is ready.",
                      .timeout_help = "Retry a request to the cluster for MS milliseconds (default 30000).",
                      CLI_OPTIONS(table),
                      .changes = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    return rest_choose(&given, &options) ? rest_run(&cli, &given, &options) : CLI_USAGE;
}
