/* ringmain secure HOST,HOST,HOST: a CA, node certificates, an admin user and client properties for a new cluster. */
#include "net/cli/secure.h"

#include "core/credential/scram_keys.h"
#include "io/real/private_files.h"
#include "net/cli/authority.h"

#include <openssl/evp.h>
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
};

struct secure_hosts {
    struct bootstrap_host *items;
    int count, controller_count; /* the controllers come first */
};

struct secure {
    const struct secure_plan *plan;
    struct io *io;
    struct arena *arena;
    struct secure_hosts hosts;
    struct certified_key authority; /* key NULL: ca.key has been taken elsewhere */
    const char *password;           /* NULL: admin.password has been taken elsewhere */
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

/* *text is NULL if the file does not exist. */
static bool secure_load(const struct secure *secure, const char *path, const char **text)
{
    void *data;
    size_t length;
    *text = NULL;
    if (path == NULL)
        return cli_out_of_memory();
    enum err err = fs_read_file(io_fs(secure->io), io_mem(secure->io), path, SECURE_FILE_LIMIT, &data, &length);
    if (err != ERR_OK)
        return err == ERR_NOT_FOUND || cli_error("Cannot read %s: %s.", path, err_text(err));
    *text = arena_string(secure->arena, data, length);
    mem_free(io_mem(secure->io), data, length + 1);
    if (!secure->plan->is_quiet)
        printf("Kept    %s\n", path);
    return *text != NULL || cli_out_of_memory();
}

static bool secure_save(const struct secure *secure, const char *path, const char *text)
{
    if (path == NULL || text == NULL || secure->arena->failed)
        return cli_out_of_memory();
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

/* ---- the CA and the admin user ----------------------------------------------------------------------------------- */

static bool secure_write_authority(struct secure *secure)
{
    char why[AUTHORITY_WHY_SIZE];
    struct certified_key *authority = &secure->authority;
    const char *key = secure_path(secure, "ca.key"), *certificate = secure_path(secure, "ca.pem");
    if (!secure_load(secure, certificate, &authority->certificate) || !secure_load(secure, key, &authority->key))
        return false;
    if (authority->certificate != NULL)
        return true;
    if (authority->key != NULL)
        return cli_error("%s exists, but %s does not. Restore it, or use an empty directory.", key, certificate);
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

static bool secure_write_password(struct secure *secure)
{
    const char *path = secure_path(secure, "admin.password"), *text;
    if (!secure_load(secure, path, &text))
        return false;
    if (text != NULL) {
        size_t length = strspn(text, SECURE_ALPHANUMERIC "+-./:=@_");
        if (length == 0 || text[length + strspn(text + length, "\r\n")] != '\0')
            return cli_error("%s must hold one line of letters, digits and the characters +-./:=@_", path);
        secure->password = arena_string(secure->arena, text, length);
        return secure->password != NULL || cli_out_of_memory();
    }
    struct fs_info info;
    const char *client = secure_path(secure, "admin.properties");
    if (client == NULL || fs_info(io_fs(secure->io), client, &info) == ERR_OK)
        return client != NULL || cli_out_of_memory(); /* a new password would not match that file */
    secure->password = secure_random_text(secure->arena);
    return secure->password != NULL && secure_save(secure, path, arena_printf(secure->arena, "%s\n", secure->password));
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
    if (servers == NULL || secure->password == NULL)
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
                                    servers, secure->password, secure_inline(arena, secure->authority.certificate)));
}

/* ---- nodes ------------------------------------------------------------------------------------------------------- */

/* The line that creates the admin user with a new cluster. Nodes get a hash of the password, not the password. */
static const char *secure_initial_user(const struct secure *secure)
{
    uint8_t salt[SECURE_RANDOM_BYTES], salted[SCRAM_DIGEST_MAX];
    unsigned char salt_text[2 * sizeof salt], salted_text[2 * sizeof salted];
    if (secure->password == NULL)
        return "";
    if (RAND_bytes(salt, sizeof salt) != 1 ||
        !scram_salt_password(SCRAM_SHA_512, slice_from_string(secure->password), slice_of(salt, sizeof salt),
                             SECURE_ITERATIONS, salted))
        return NULL;
    EVP_EncodeBlock(salt_text, salt, sizeof salt);
    EVP_EncodeBlock(salted_text, salted, (int)scram_digest_bytes(SCRAM_SHA_512));
    return arena_printf(secure->arena,
                        "# Creates the user admin when the cluster first starts; it can be removed afterwards.\n"
                        "ringmain.initial.scram.users=SCRAM-SHA-512=[name=admin,iterations=%d,salt=\"%s\","
                        "saltedpassword=\"%s\"]\n",
                        SECURE_ITERATIONS, salt_text, salted_text);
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
    const char *user = is_controller ? secure_initial_user(secure) : "";
    if (user == NULL)
        return NULL;
    return arena_printf(
        arena,
        "# This file holds the private key of %s. Only the user who runs the node should be able to read it.\n\n"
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
        "ringmain.http.listener.name=CLIENT\n\n"
        "# Other users may do only what an ACL allows.\n"
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
        "super.users=User:admin;User:CN=" AUTHORITY_NODE_NAME "\n"
        "%s\n"
        "ssl.keystore.type=PEM\n"
        "ssl.keystore.key=%s\n"
        "ssl.keystore.certificate.chain=%s\n"
        "ssl.truststore.type=PEM\n"
        "ssl.truststore.certificates=%s\n",
        host->name, secure_listeners(arena, host->is_address ? host : &any, is_controller),
        secure_listeners(arena, host, is_controller), user, secure_inline(arena, node->key),
        secure_inline(arena, node->certificate), secure_inline(arena, secure->authority.certificate));
}

static bool secure_write_node(const struct secure *secure, int index)
{
    char why[AUTHORITY_WHY_SIZE];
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
    bool is_written = secure_write_authority(secure) && secure_write_password(secure) && secure_write_client(secure);
    for (int i = 0; i < secure->hosts.count && is_written; i++)
        is_written = secure_write_node(secure, i);
    return is_written;
}

static bool secure_print_steps(const struct secure *secure)
{
    const struct secure_plan *plan = secure->plan;
    const char *join = secure_address(secure->arena, &secure->hosts.items[0], INTERNAL_PORT_OFFSET);
    printf("\nNew node certificates are valid for %d days. Copy each node's file to its host, and run there:\n",
           plan->days);
    for (int i = 0; i < secure->hosts.count; i++) {
        bool is_controller = i < secure->hosts.controller_count;
        const char *file = secure_node_file(secure->arena, ".", &secure->hosts.items[i]);
        if (file == NULL)
            return cli_out_of_memory();
        printf("  ringmain start %s %s %s\n", file + strlen("./"), is_controller ? "--cluster" : "--join",
               is_controller ? plan->hosts : join);
    }
    printf("Then check the cluster:\n  ringmain cluster describe --command-config %s/admin.properties\n"
           "Keep ca.key away from the nodes: whoever has it can act as one of them.\n",
           plan->directory);
    return true;
}

bool secure_write(struct cli *cli, const struct secure_plan *plan)
{
    struct secure secure = {.plan = plan, .io = cli->client.io, .arena = &cli->arena};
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
                 "admin and its client properties. The hosts are those of `ringmain start --cluster`. Existing files\n"
                 "are kept, so run it again to add a node, or after deleting a node's file to renew its certificate.",
        .examples = "  ringmain secure kafka1,kafka2,kafka3\n"
                    "  ringmain secure kafka1,kafka2,kafka3 --brokers kafka4\n",
        .options = options,
        .option_count = COUNT_OF(options),
        .local = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (cli.word_count != 1 || (days != NULL && !cli_number_in("--days", days, 1, AUTHORITY_DAYS - 1, &day_count)))
        return cli_misused(&cli);
    plan.hosts = cli.words[0];
    plan.days = (int)day_count;
    if (!cli_connect(&cli)) /* connects to nothing */
        return CLI_FAILED;
    code = secure_write(&cli, &plan) ? CLI_OK : CLI_FAILED;
    cli_disconnect(&cli);
    return code;
}
