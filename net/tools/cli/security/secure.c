/* ringmain secure HOST,HOST,HOST: a CA, node certificates, users, and the files of clients and Prometheus. */
#include "net/tools/cli/security/secure.h"

#include "core/auth/credential/scram_keys.h"
#include "io/base/base64.h"
#include "io/reactor/user_file.h"
#include "io/real/ownership.h"
#include "io/real/private_files.h"
#include "net/tools/cli/security/authority.h"

#include <errno.h>
#include <openssl/rand.h>
#include <stdlib.h>

#define SECURE_SCRAM_MODULE "org.apache.kafka.common.security.scram.ScramLoginModule required"
#define SECURE_ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum {
    SECURE_FILE_LIMIT = 1 << 20,
    SECURE_RANDOM_BYTES = 18,
    SECURE_ITERATIONS = 4096,
    CONTROLLER_PORT_OFFSET = 1,
    INTERNAL_PORT_OFFSET = 2,
    SECURE_METRICS_PORT = 9404,
};

struct secure_hosts {
    struct bootstrap_host *items;
    int count, controller_count; /* the controllers come first */
};

struct secure_user {
    const char *name;
    const char *client_file; /* which depends on the password */
    const char *password;    /* NULL: NAME.password has been taken elsewhere */
    bool is_new;             /* this run has chosen the password */
};

struct secure {
    const struct secure_plan *plan;
    struct io *io;
    struct arena *arena;
    struct secure_hosts hosts;
    struct certified_key authority; /* key NULL: ca.key has been taken elsewhere */
    struct secure_user admin, prometheus;
};

/* ---- hosts ------------------------------------------------------------------------------------------------------- */

static bool secure_parse_hosts(const char *list, struct secure_hosts *hosts)
{
    for (const char *at = list; at != NULL;) {
        size_t length = strcspn(at, ",");
        struct bootstrap_host *host = &hosts->items[hosts->count++];
        if (!bootstrap_parse_host(at, length, host) || host->port > UINT16_MAX - INTERNAL_PORT_OFFSET ||
            (!host->is_address && host->name[strspn(host->name, SECURE_ALPHANUMERIC ".-_")] != '\0'))
            return cli_error("'%.*s' is not of the form HOST or HOST:PORT.", (int)length, at);
        for (int i = 0; i < hosts->count - 1; i++)
            if (strcmp(hosts->items[i].name, host->name) == 0 &&
                abs(hosts->items[i].port - host->port) <= INTERNAL_PORT_OFFSET)
                return cli_error("Two nodes on %s would use the same port. Each needs three consecutive ports.",
                                 host->name);
        at = at[length] == ',' ? at + length + 1 : NULL;
    }
    return true;
}

static bool secure_read_hosts(const struct secure_plan *plan, struct arena *arena, struct secure_hosts *hosts)
{
    size_t capacity = 2;
    for (const char *c = plan->hosts; *c != '\0'; c++)
        capacity += *c == ',';
    for (const char *c = plan->brokers; c != NULL && *c != '\0'; c++)
        capacity += *c == ',';
    *hosts = (struct secure_hosts){.items = ARENA_ARRAY(arena, struct bootstrap_host, capacity)};
    if (hosts->items == NULL)
        return cli_out_of_memory();
    if (!secure_parse_hosts(plan->hosts, hosts))
        return false;
    hosts->controller_count = hosts->count;
    return secure_parse_hosts(plan->brokers, hosts);
}

static const char *secure_address(struct arena *arena, const struct bootstrap_host *host, int port_offset)
{
    const char *address = bootstrap_address(arena, slice_from_string(host->name), host->port + port_offset);
    return address != NULL ? address : ""; /* arena->failed is set */
}

const char *secure_node_file(struct arena *arena, const char *directory, const struct bootstrap_host *host)
{
    return host->port == BOOTSTRAP_PORT
               ? arena_printf(arena, "%s/node-%s.properties", directory, host->name)
               : arena_printf(arena, "%s/node-%s-%u.properties", directory, host->name, (unsigned)host->port);
}

/* ---- files ------------------------------------------------------------------------------------------------------- */

static const char *secure_path(const struct secure *secure, const char *name)
{
    return arena_printf(secure->arena, "%s/%s", secure->plan->directory, name);
}

/* A copy or a checkout of the directory may have lost the modes. */
static bool secure_restrict(const char *path)
{
    if (strcmp(strrchr(path, '/'), "/ca.pem") == 0 || !private_files_is_exposed(path))
        return true;
    cli_error("%s was readable by all users.", path);
    return private_files_restrict(path) || cli_error("Cannot change the mode of %s: %s.", path, strerror(errno));
}

/* *text is NULL if the file does not exist. */
static bool secure_load(const struct secure *secure, const char *path, const char **text)
{
    *text = NULL;
    if (path == NULL)
        return cli_out_of_memory();
    struct user_file file = user_file_read(io_fs(secure->io), secure->arena, path, SECURE_FILE_LIMIT);
    if (file.err != ERR_OK)
        return file.err == ERR_NOT_FOUND || cli_error("Cannot read %s: %s.", path, file.problem);
    *text = (const char *)file.text.data;
    if (!secure->plan->is_quiet)
        printf("Kept    %s\n", path);
    return secure_restrict(path);
}

static bool secure_save(const struct secure *secure, const char *path, const char *text)
{
    const char *temporary = path == NULL ? NULL : arena_printf(secure->arena, "%s.tmp", path);
    if (temporary == NULL || text == NULL || secure->arena->failed)
        return cli_out_of_memory();
    /* fs_write_file writes this file first. The umask would not apply to a leftover, or under a default ACL. */
    if (!ownership_create(temporary, (struct owner){OWNERSHIP_SELF, OWNERSHIP_SELF}, 0600))
        return cli_error("Cannot write %s: %s.", path, strerror(errno));
    enum err err = fs_write_file(io_fs(secure->io), path, text, strlen(text));
    if (err != ERR_OK)
        return cli_error("Cannot write %s: %s.", path, err_text(err));
    if (!secure->plan->is_quiet)
        printf("Created %s\n", path);
    return true;
}

/* PEM text as the value of a property, with continuation lines. */
static const char *secure_inline(struct arena *arena, const char *pem)
{
    const char *value = "";
    for (const char *line = pem; *line != '\0' && value != NULL;) {
        int length = (int)strcspn(line, "\r\n");
        value = arena_printf(arena, "%s\\\n  %.*s\\n", value, length, line);
        line += length + (int)strspn(line + length, "\r\n");
    }
    return value != NULL ? value : "";
}

/* ---- the CA and the users ---------------------------------------------------------------------------------------- */

/* The path of a file that an earlier run has written with its CA, or NULL. */
static const char *secure_find_dependent(const struct secure *secure)
{
    struct fs_info info;
    for (int i = 0; i <= secure->hosts.count; i++) {
        const char *path = i < secure->hosts.count
                               ? secure_node_file(secure->arena, secure->plan->directory, &secure->hosts.items[i])
                               : secure_path(secure, secure->admin.client_file);
        if (path != NULL && fs_info(io_fs(secure->io), path, &info) == ERR_OK)
            return path;
    }
    return NULL;
}

static bool secure_write_authority(struct secure *secure)
{
    char why[WHY_SIZE];
    struct certified_key *authority = &secure->authority;
    const char *key = secure_path(secure, "ca.key"), *certificate = secure_path(secure, "ca.pem");
    if (!secure_load(secure, certificate, &authority->certificate) || !secure_load(secure, key, &authority->key))
        return false;
    if (authority->certificate != NULL)
        return true;
    const char *kept = authority->key != NULL ? key : secure_find_dependent(secure);
    if (kept != NULL)
        return cli_error("%s exists, but %s does not. Restore it, or use an empty directory.", kept, certificate);
    if (!authority_create(io_wall_ms(secure->io), secure->arena, authority, why))
        return cli_error("%s", why);
    return secure_save(secure, key, authority->key) && secure_save(secure, certificate, authority->certificate);
}

/* Hexadecimal digits need no quoting in properties, JAAS text, URLs or shells. NULL: the reason was printed. */
static const char *secure_random_text(struct arena *arena)
{
    uint8_t bytes[SECURE_RANDOM_BYTES];
    char *text = arena_alloc(arena, 2 * sizeof bytes + 1);
    if (text == NULL || RAND_bytes(bytes, sizeof bytes) != 1) {
        cli_error("No random bytes are available.");
        return NULL;
    }
    for (size_t i = 0; i < sizeof bytes; i++)
        snprintf(text + 2 * i, 3, "%02x", bytes[i]);
    return text;
}

static bool secure_write_password(const struct secure *secure, struct secure_user *user)
{
    const char *path = arena_printf(secure->arena, "%s/%s.password", secure->plan->directory, user->name), *text;
    if (!secure_load(secure, path, &text))
        return false;
    if (text != NULL) {
        size_t length = strspn(text, SECURE_ALPHANUMERIC "+-./:=@_");
        if (length == 0 || text[length + strspn(text + length, "\r\n")] != '\0')
            return cli_error("%s must hold one line of letters, digits and the characters +-./:=@_", path);
        user->password = arena_string(secure->arena, text, length);
        return user->password != NULL || cli_out_of_memory();
    }
    struct fs_info info;
    const char *client = secure_path(secure, user->client_file);
    if (client == NULL || fs_info(io_fs(secure->io), client, &info) == ERR_OK)
        return client != NULL || cli_out_of_memory(); /* a new password would not match that file */
    user->is_new = true;
    user->password = secure_random_text(secure->arena);
    return user->password != NULL && secure_save(secure, path, arena_printf(secure->arena, "%s\n", user->password));
}

static bool secure_write_client(const struct secure *secure)
{
    struct arena *arena = secure->arena;
    const char *path = secure_path(secure, "admin.properties"), *existing, *servers = "";
    if (!secure_load(secure, path, &existing) || existing != NULL)
        return existing != NULL;
    for (int i = 0; i < secure->hosts.controller_count && servers != NULL; i++)
        servers = arena_printf(arena, "%s%s%s", servers, i == 0 ? "" : ",",
                               secure_address(arena, &secure->hosts.items[i], 0));
    if (servers == NULL || secure->admin.password == NULL)
        return cli_out_of_memory();
    return secure_save(secure, path,
                       arena_printf(arena,
                                    "# For the --command-config option of ringmain and of Kafka's tools.\n"
                                    "bootstrap.servers=%s\n"
                                    "security.protocol=SASL_SSL\n"
                                    "sasl.mechanism=SCRAM-SHA-512\n"
                                    "sasl.jaas.config=" SECURE_SCRAM_MODULE " username=\"admin\" password=\"%s\";\n"
                                    "ssl.truststore.type=PEM\n"
                                    "ssl.truststore.certificates=%s\n",
                                    servers, secure->admin.password,
                                    secure_inline(arena, secure->authority.certificate)));
}

/* Nodes that share a host need a ringmain.metrics.port each, which is left to the operator. */
static bool secure_write_scrape(const struct secure *secure)
{
    struct arena *arena = secure->arena;
    const char *path = secure_path(secure, secure->prometheus.client_file), *existing, *targets = "";
    if (!secure_load(secure, path, &existing))
        return false;
    for (int i = 0; i < secure->hosts.count; i++) {
        const char *at = bootstrap_address(arena, slice_from_string(secure->hosts.items[i].name), SECURE_METRICS_PORT);
        const char *target = at == NULL ? NULL : arena_printf(arena, "\"%s\"", at);
        if (target != NULL && strstr(targets, target) == NULL)
            targets = arena_printf(arena, "%s%s%s", targets, i == 0 ? "" : ", ", target);
        if (target == NULL || targets == NULL)
            return cli_out_of_memory();
        if (existing != NULL && strstr(existing, at) == NULL && !secure->plan->is_quiet)
            printf("        Add %s to its targets.\n", target);
    }
    return existing != NULL ||
           secure_save(secure, path,
                       arena_printf(arena,
                                    "# Prometheus finds the three files that are named here next to this one.\n"
                                    "global: {scrape_interval: 15s, evaluation_interval: 15s}\n"
                                    "rule_files: [alerts.yml]\n"
                                    "scrape_configs:\n"
                                    "  - job_name: ringmain\n"
                                    "    scheme: https\n"
                                    "    tls_config: {ca_file: ca.pem}\n"
                                    "    basic_auth: {username: prometheus, password_file: prometheus.password}\n"
                                    "    static_configs: [{targets: [%s]}]\n",
                                    targets));
}

/* ---- nodes ------------------------------------------------------------------------------------------------------- */

/* An item of ringmain.initial.scram.users. Nodes get a hash of the password, not the password. NULL: no memory. */
static const char *secure_credential(struct arena *arena, const struct secure_user *user)
{
    uint8_t salt[SECURE_RANDOM_BYTES], salted[SCRAM_DIGEST_MAX];
    char salt_text[2 * sizeof salt] = "", salted_text[2 * sizeof salted] = "";
    if (user->password == NULL)
        return "";
    if (RAND_bytes(salt, sizeof salt) != 1 ||
        !scram_salt_password(SCRAM_SHA_512, slice_from_string(user->password), slice_of(salt, sizeof salt),
                             SECURE_ITERATIONS, salted))
        return NULL;
    base64_encode_padded(BASE64_STANDARD, slice_of(salt, sizeof salt), salt_text);
    base64_encode_padded(BASE64_STANDARD, slice_of(salted, scram_digest_bytes(SCRAM_SHA_512)), salted_text);
    return arena_printf(arena, "SCRAM-SHA-512=[name=%s,iterations=%d,salt=\"%s\",saltedpassword=\"%s\"]", user->name,
                        SECURE_ITERATIONS, salt_text, salted_text);
}

static const char *secure_initial_users(const struct secure *secure)
{
    const char *admin = secure_credential(secure->arena, &secure->admin);
    const char *prometheus = secure_credential(secure->arena, &secure->prometheus);
    if (admin == NULL || prometheus == NULL)
        return NULL;
    if (admin[0] == '\0' && prometheus[0] == '\0')
        return "";
    return arena_printf(secure->arena,
                        "# These users are created once, when the cluster first starts with these listeners.\n"
                        "ringmain.initial.scram.users=%s%s%s\n",
                        admin, admin[0] != '\0' && prometheus[0] != '\0' ? ";" : "", prometheus);
}

static const char *secure_start_options(const struct secure *secure, int index)
{
    const char *options =
        index < secure->hosts.controller_count
            ? arena_printf(secure->arena, "--cluster %s", secure->plan->hosts)
            : arena_printf(secure->arena, "--join %s",
                           secure_address(secure->arena, &secure->hosts.items[0], INTERNAL_PORT_OFFSET));
    return options != NULL ? options : ""; /* arena->failed is set */
}

static const char *secure_listeners(struct arena *arena, const struct bootstrap_host *host, bool is_controller)
{
    const char *list =
        arena_printf(arena, "CLIENT://%s,INTERNAL://%s%s%s", secure_address(arena, host, 0),
                     secure_address(arena, host, INTERNAL_PORT_OFFSET), is_controller ? ",CONTROLLER_SSL://" : "",
                     is_controller ? secure_address(arena, host, CONTROLLER_PORT_OFFSET) : "");
    return list != NULL ? list : "";
}

static const char *secure_node_text(const struct secure *secure, int index, const struct certified_key *node)
{
    struct arena *arena = secure->arena;
    const struct bootstrap_host *host = &secure->hosts.items[index];
    const struct bootstrap_host any = {.port = host->port}; /* a name may resolve to loopback on its own machine */
    bool is_controller = index < secure->hosts.controller_count;
    const char *user = is_controller ? secure_initial_users(secure) : "";
    if (user == NULL)
        return NULL;
    return arena_printf(arena,
                        "# This file holds the private key of %s. Only the user who runs the node should be able to "
                        "read it.\n" SECURE_OPTIONS_PREFIX "%s\n\n"
                        "# Clients log in with SCRAM over TLS. Nodes authenticate each other with their certificates.\n"
                        "listeners=%s\n"
                        "advertised.listeners=%s\n"
                        "listener.security.protocol.map=CLIENT:SASL_SSL,INTERNAL:SSL,CONTROLLER_SSL:SSL\n"
                        "inter.broker.listener.name=INTERNAL\n"
                        "controller.listener.names=CONTROLLER_SSL\n"
                        "listener.name.internal.ssl.client.auth=required\n"
                        "listener.name.controller_ssl.ssl.client.auth=required\n"
                        "listener.name.client.sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256\n"
                        "listener.name.client.scram-sha-512.sasl.jaas.config=" SECURE_SCRAM_MODULE ";\n"
                        "listener.name.client.scram-sha-256.sasl.jaas.config=" SECURE_SCRAM_MODULE ";\n"
                        "\n# The metrics and the console need HTTPS and a login, so other machines may reach them.\n"
                        "ringmain.http.listener.name=CLIENT\n"
                        "ringmain.metrics.host=%s\n\n"
                        "# Other users may do only what an ACL allows.\n"
                        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
                        "super.users=User:admin;User:CN=" AUTHORITY_NODE_NAME "\n"
                        "%s\n"
                        "ssl.keystore.type=PEM\n"
                        "ssl.keystore.key=%s\n"
                        "ssl.keystore.certificate.chain=%s\n"
                        "ssl.truststore.type=PEM\n"
                        "ssl.truststore.certificates=%s\n",
                        host->name, secure_start_options(secure, index),
                        secure_listeners(arena, host->is_address ? host : &any, is_controller),
                        secure_listeners(arena, host, is_controller), host->is_address ? host->name : "0.0.0.0", user,
                        secure_inline(arena, node->key), secure_inline(arena, node->certificate),
                        secure_inline(arena, secure->authority.certificate));
}

static bool secure_write_node(const struct secure *secure, int index)
{
    char why[WHY_SIZE];
    struct certified_key node;
    const struct bootstrap_host *host = &secure->hosts.items[index];
    const char *path = secure_node_file(secure->arena, secure->plan->directory, host), *existing;
    if (!secure_load(secure, path, &existing) || existing != NULL)
        return existing != NULL;
    if (secure->authority.key == NULL)
        return cli_error("%s/ca.key is needed to sign a certificate for %s.", secure->plan->directory, host->name);
    struct authority_request request = {host->name, io_wall_ms(secure->io), secure->plan->days};
    if (!authority_issue(&secure->authority, &request, secure->arena, &node, why))
        return cli_error("%s: %s", secure->plan->directory, why);
    return secure_save(secure, path, secure_node_text(secure, index, &node));
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

static bool secure_write_files(struct secure *secure)
{
    enum err err = fs_make_directories(io_fs(secure->io), secure->plan->directory);
    if (err != ERR_OK)
        return cli_error("Cannot create the directory %s: %s.", secure->plan->directory, err_text(err));
    bool is_written = secure_write_authority(secure) && secure_write_password(secure, &secure->admin) &&
                      secure_write_client(secure) && secure_write_password(secure, &secure->prometheus) &&
                      secure_write_scrape(secure);
    for (int i = 0; i < secure->hosts.count && is_written; i++)
        is_written = secure_write_node(secure, i);
    return is_written;
}

static bool secure_print_steps(const struct secure *secure)
{
    const char *directory = secure->plan->directory;
    printf(
        "\nNew node certificates are valid for %d days. These steps are for a new cluster, or one whose nodes are all\n"
        "stopped; for a running one, see \"Secure a running cluster\" in docs/security.md.\n"
        "Copy each node's file to its host, keeping its mode, and run there:\n",
        secure->plan->days);
    for (int i = 0; i < secure->hosts.count; i++) {
        const char *file = secure_node_file(secure->arena, ".", &secure->hosts.items[i]);
        if (file == NULL)
            return cli_out_of_memory();
        printf("  ringmain start %s %s\n", file + strlen("./"), secure_start_options(secure, i));
    }
    printf("For the systemd service, run `ringmain setup --node-file FILE` there instead.\n"
           "Then check the cluster:\n  ringmain cluster describe --command-config %s/admin.properties\n"
           "Port %d then needs HTTPS, also for health checks, and /metrics needs a login. To admit Prometheus:\n",
           directory, SECURE_METRICS_PORT);
    if (secure->prometheus.is_new && !secure->admin.is_new) /* the node files that were kept do not have this user */
        printf("  ringmain user set prometheus --password-file %s/prometheus.password "
               "--command-config %s/admin.properties\n",
               directory, directory);
    printf("  ringmain acl add --allow-principal User:prometheus --operation Describe --cluster "
           "--command-config %s/admin.properties\n"
           "Keep ca.key away from the nodes: whoever has it can act as one of them.\n",
           directory);
    return true;
}

bool secure_write(struct cli *cli, const struct secure_plan *plan)
{
    struct secure secure = {.plan = plan,
                            .io = cli->client.io,
                            .arena = &cli->arena,
                            .admin = {.name = "admin", .client_file = "admin.properties"},
                            .prometheus = {.name = "prometheus", .client_file = "prometheus.yml"}};
    if (!secure_read_hosts(plan, secure.arena, &secure.hosts))
        return false;
    unsigned mask = private_files_begin();
    bool is_written = secure_write_files(&secure);
    private_files_end(mask);
    return is_written && (plan->is_quiet || secure_print_steps(&secure));
}

int secure_command(int argc, char **argv)
{
    const char *days = NULL;
    int64_t day_count = SECURE_DAYS;
    struct secure_plan plan = {.directory = "ringmain-security"};
    const struct cli_option options[] = {
        {"--directory", "DIRECTORY", "Write the files into DIRECTORY (default ringmain-security).",
         .texts = &plan.directory},
        {"--brokers", "HOST,...", "Also write files for these brokers, which start with --join.",
         .texts = &plan.brokers},
        {"--days", "N", "Make new node certificates valid for N days (default 825).", .texts = &days},
    };
    struct cli cli = {
        .usage = "ringmain secure HOST,HOST,HOST [OPTION]...\n\n"
                 "Creates a certificate authority, a configuration file with a certificate for each node, the user\n"
                 "admin with its client properties, and the user prometheus with a scrape configuration. The hosts\n"
                 "are those of `ringmain start --cluster`. Existing files are kept, so run it again to add a node,\n"
                 "or after deleting a node's file to renew its certificate.",
        .examples = "  ringmain secure kafka1,kafka2,kafka3\n"
                    "  ringmain secure kafka1,kafka2,kafka3 --brokers kafka4\n",
        CLI_OPTIONS(options),
        .local = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (!cli_number_in("--days", days, 1, AUTHORITY_DAYS - 1, &day_count))
        return cli_misused(&cli);
    plan.hosts = cli.words[0];
    plan.days = (int)day_count;
    if (!cli_connect(&cli)) /* connects to nothing */
        return CLI_FAILED;
    return cli_finish(&cli, secure_write(&cli, &plan));
}
