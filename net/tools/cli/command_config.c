#include "net/tools/cli/command_config.h"

#include "net/client/librdkafka_keys.h"
#include "net/client/security.h"
#include "core/auth/login/config_providers.h"
#include "io/base/words.h"
#include "net/tools/cli/options/values.h"

enum { COMMAND_CONFIG_BYTES = 1 << 20, COMMAND_CONFIG_ARENA_BYTES = 64 << 20 };

/* The file may be a pipe, as in --command-config <(vault read ...), so its size is not known in advance. */
static bool command_config_read(const char *path, struct arena *arena, struct slice *text)
{
    uint8_t *bytes = arena_reserve(arena, COMMAND_CONFIG_BYTES + 1);
    if (bytes == NULL)
        return cli_out_of_memory();
    FILE *file = cli_open_file(path);
    if (file == NULL)
        return false;
    const char *why = NULL;
    size_t length = 0, got = 0;
    bool is_read;
    do {
        is_read = console_read(file, bytes + length, COMMAND_CONFIG_BYTES + 1 - length, &got, &why);
        length += is_read ? got : 0;
    } while (is_read && got > 0 && length <= COMMAND_CONFIG_BYTES);
    cli_close_file(file);
    if (!is_read || length > COMMAND_CONFIG_BYTES)
        return cli_error("Cannot read %s: %s.", path, is_read ? "it is larger than 1 MiB" : why);
    *text = librdkafka_keys_escape(slice_of(bytes, length), arena);
    return !slice_is_null(*text) || cli_out_of_memory();
}

static void command_config_report(const char *path, const struct config_problem *problem)
{
    const char *kind = problem->is_error ? "" : "Warning: ";
    if (problem->line > 0)
        cli_error("%s%s:%d: %s.", kind, path, problem->line, problem->text);
    else
        cli_error("%s%s: %s.", kind, path, problem->text);
}

/* Prints the errors, and the warnings from `first_warning` on. */
static bool command_config_accept(const char *path, enum err err, const struct config_problems *problems,
                                  int first_warning)
{
    for (int i = 0; i < problems->count; i++)
        if (problems->items[i].is_error || i >= first_warning)
            command_config_report(path, &problems->items[i]);
    return problems->error_count == 0 && (err == ERR_OK || cli_out_of_memory());
}

bool command_config_load(const char *path, struct arena *arena, struct slice *text, struct config_settings *properties)
{
    struct config_problems problems = {0};
    if (!command_config_read(path, arena, text))
        return false;
    enum err err = config_parse_properties(*text, arena, properties, &problems);
    return command_config_accept(path, err, &problems, problems.count);
}

bool command_config_resolve(struct cli *cli, const char *path, struct arena *arena, struct config_settings *properties)
{
    struct config_problems problems = {0};
    enum err err = config_providers_resolve(io_fs(cli->client.io), arena, properties, &problems);
    int provider_count = problems.count; /* their warnings are about keys that are not used */
    if (err == ERR_OK && problems.error_count == 0)
        err = librdkafka_keys_translate(io_fs(cli->client.io), arena, properties, &problems);
    return command_config_accept(path, err, &problems, provider_count);
}

bool command_config_parse(struct cli *cli, const char *path, struct arena *arena, struct config_settings *properties)
{
    struct slice text = SLICE_NULL;
    if (cli->parsed_config != NULL && path == cli->command_config) {
        *properties = *cli->parsed_config;
        return true;
    }
    return command_config_load(path, arena, &text, properties) && command_config_resolve(cli, path, arena, properties);
}

bool command_config_use_servers(struct cli *cli, const char *path, const struct config_settings *properties)
{
    struct client *client = &cli->client;
    const char *servers = config_setting(properties, "bootstrap.servers");
    if (servers == NULL || cli->has_bootstrap)
        return true;
    servers = cli_value_brokers(servers);
    if (servers == NULL)
        return cli_out_of_memory();
    if (client_set_bootstrap(client, servers) != ERR_OK)
        return cli_error("%s: bootstrap.servers: %s", path, client->why);
    cli->bootstrap = client->bootstrap;
    cli->has_bootstrap = true;
    return true;
}

static bool command_config_keep(const struct config_settings *properties, const char *key, const char **kept)
{
    struct slice value = slice_trim(slice_from_string(config_setting(properties, key)));
    *kept = value.length == 0 ? NULL : arena_string(cli_value_arena(), value.data, value.length);
    return value.length == 0 || *kept != NULL || cli_out_of_memory();
}

bool command_config_apply(struct cli *cli, const char *path)
{
    struct arena arena;
    struct config_settings properties = {0};
    arena_init(&arena, cli->client.mem, COMMAND_CONFIG_ARENA_BYTES);
    bool is_applied =
        command_config_parse(cli, path, &arena, &properties) &&
        (client_use_properties(&cli->client, &properties) == ERR_OK || cli_error("%s: %s", path, cli->client.why)) &&
        command_config_use_servers(cli, path, &properties) &&
        command_config_keep(&properties, "group.id", &cli->file.group_id) &&
        command_config_keep(&properties, "isolation.level", &cli->file.isolation_level) &&
        command_config_keep(&properties, "auto.offset.reset", &cli->file.auto_offset_reset);
    arena_fini(&arena);
    return is_applied;
}
