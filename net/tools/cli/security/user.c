/* `ringmain user list|set|delete`: SCRAM credentials. The password is hashed here and never sent. Each mechanism gets a
 * request of its own, because Apache Kafka refuses two changes of one user in a request. */
#include "core/auth/credential/scram_keys.h"
#include "core/wire/error.h"
#include "net/tools/cli/security/access.h"
#include "net/tools/cli/security/password.h"
#include "net/tools/cli/table.h"
#include "net/start/scram_argument.h"

struct user_options {
    const char *mechanism, *iterations, *password_file;
    bool generates_password;
    enum scram_mechanism first, last; /* the mechanisms to change */
    int64_t iteration_count;
};

/* ---- list -------------------------------------------------------------------------------------------------------- */

typedef struct describe_user_scram_credentials_response_result described_user;

static bool user_list(struct cli *cli, const struct user_options *options)
{
    static const char *const keys[] = {"user", "mechanism", "iterations"};
    struct describe_user_scram_credentials_request_user names[CLI_WORDS_MAX];
    struct describe_user_scram_credentials_request request = {.users = {names, cli->word_count - 1}};
    struct describe_user_scram_credentials_response response;
    for (int i = 1; i < cli->word_count; i++)
        names[i - 1].name = slice_from_string(cli->words[i]);
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_DESCRIBE_USER_SCRAM_CREDENTIALS, &request, &response) ||
        !cli_accepted("Cannot list the users", SLICE_NULL, response.error_code, response.error_message))
        return false;
    CLI_SORT_BY_FIRST(response.results.items, response.results.count, user);
    struct json *rows = cli_json_array();
    bool ok = true;
    for (int32_t i = 0; i < response.results.count; i++) {
        const described_user *user = &response.results.items[i];
        if (user->error_code != KAFKA_ERROR_NONE)
            ok = cli_refused("Cannot describe user", user->user, user->error_code, user->error_message);
        for (int32_t k = 0; k < user->credential_infos.count; k++)
            json_push(rows,
                      CLI_JSON_OBJECT(
                          {"user", cli_json_text(user->user)},
                          {"mechanism", cli_json_word(scram_mechanism_name(user->credential_infos.items[k].mechanism))},
                          {"iterations", cli_json_int(user->credential_infos.items[k].iterations)}));
    }
    access_print(cli, rows, keys, COUNT_OF(keys), "No SCRAM users were found.");
    return ok;
}

/* ---- set and delete ---------------------------------------------------------------------------------------------- */

/* Null: the error has been printed. */
static struct slice user_read_password(struct cli *cli, const char *path)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : cli_open_file(path);
    struct slice password = SLICE_NULL;
    if (file == NULL)
        return SLICE_NULL;
    const char *why = password_read(file, "the password", &cli->arena, &password);
    if (file != stdin)
        cli_close_file(file);
    if (why != NULL)
        cli_error("Cannot read the password from %s: %s.", path, why);
    return password;
}

/* The result for the request's one user. NULL: the error has been printed. */
static const struct alter_user_scram_credentials_response_result *
user_alter(struct cli *cli, const struct alter_user_scram_credentials_request *request)
{
    struct alter_user_scram_credentials_response response;
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_ALTER_USER_SCRAM_CREDENTIALS, request, &response))
        return NULL;
    if (response.results.count == 1)
        return response.results.items;
    cli_unfit("AlterUserScramCredentials");
    return NULL;
}

static bool user_set_credential(struct cli *cli, const struct user_options *options, enum scram_mechanism mechanism,
                                struct slice password)
{
    struct alter_user_scram_credentials_request_upsertion upsertion = {.name = slice_from_string(cli->words[1]),
                                                                       .mechanism = (int8_t)mechanism,
                                                                       .iterations = (int32_t)options->iteration_count};
    if (!password_salt(cli->client.io, &cli->arena, password, &upsertion))
        return cli_out_of_memory();
    const struct alter_user_scram_credentials_response_result *result =
        user_alter(cli, &(struct alter_user_scram_credentials_request){.upsertions = {&upsertion, 1}});
    return result != NULL &&
           (result->error_code == KAFKA_ERROR_NONE ||
            cli_refused("Cannot set the password of user", upsertion.name, result->error_code, result->error_message));
}

/* Also after a failure, so that what has been changed is known. */
static void user_report(struct cli *cli, const char *verb, struct json *mechanisms, struct slice generated)
{
    if (cli->json) {
        cli_print_json(CLI_JSON_OBJECT({"user", cli_json_word(cli->words[1])}, {"mechanisms", mechanisms},
                                       {"password", json_optional(cli_json_text(generated))}));
        return;
    }
    for (size_t i = 0; i < json_length(mechanisms); i++)
        printf("%s the %s credential of user %s.\n", verb, json_as_text(json_at(mechanisms, i)),
               cli_table_text(&cli->arena, slice_from_string(cli->words[1])));
    if (!slice_is_null(generated) && json_length(mechanisms) > 0)
        printf("Password: %.*s\n", SLICE_ARG(generated));
}

/* The request needs Describe on the cluster, which the right to set a password implies. */
static void user_warn_of_other_password(struct cli *cli, enum scram_mechanism changed)
{
    struct describe_user_scram_credentials_request_user name = {.name = slice_from_string(cli->words[1])};
    const struct describe_user_scram_credentials_request request = {.users = {&name, 1}};
    struct describe_user_scram_credentials_response response;
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_DESCRIBE_USER_SCRAM_CREDENTIALS, &request, &response) ||
        response.results.count != 1)
        return;
    const described_user *user = response.results.items;
    for (int32_t i = 0; i < user->credential_infos.count; i++)
        if (user->credential_infos.items[i].mechanism != (int8_t)changed)
            cli_error("Warning: User %s keeps its password for %s. Without --mechanism, both are set.", cli->words[1],
                      scram_mechanism_name(user->credential_infos.items[i].mechanism));
}

static bool user_set(struct cli *cli, const struct user_options *options)
{
    struct slice password = options->generates_password ? scram_random_text(cli->client.io, &cli->arena)
                                                        : user_read_password(cli, options->password_file);
    if (slice_is_null(password))
        return options->generates_password && cli_out_of_memory();
    struct json *done = cli_json_array();
    bool ok = true;
    for (enum scram_mechanism mechanism = options->first; ok && mechanism <= options->last; mechanism++) {
        ok = user_set_credential(cli, options, mechanism, password);
        if (ok)
            json_push(done, cli_json_word(scram_mechanism_name(mechanism)));
    }
    user_report(cli, "Set", done, options->generates_password && json_length(done) > 0 ? password : SLICE_NULL);
    if (ok && options->first == options->last)
        user_warn_of_other_password(cli, options->first);
    return ok;
}

/* As in Kafka, the tokens stay: their owner may also log in with Kerberos or a certificate, and have running jobs. */
static void user_warn_of_tokens(struct cli *cli, struct slice name)
{
    struct describe_delegation_token_request_owner owner = {.principal_type = SLICE_LITERAL("User"),
                                                            .principal_name = name};
    const struct describe_delegation_token_request request = {.owners = {&owner, 1}};
    struct describe_delegation_token_response response;
    if (client_call(&cli->client, CLIENT_ANY_BROKER, API_DESCRIBE_DELEGATION_TOKEN, &request, &response, &cli->arena) !=
        ERR_OK)
        return;
    for (int32_t i = 0; i < response.tokens.count; i++)
        if (response.tokens.items[i].expiry_timestamp > io_wall_ms(cli->client.io))
            cli_error("Warning: User %s can still log in with a delegation token. Run `ringmain token expire %s`.",
                      cli->words[1], cli_table_text(&cli->arena, response.tokens.items[i].token_id));
}

static bool user_delete(struct cli *cli, const struct user_options *options)
{
    struct slice name = slice_from_string(cli->words[1]);
    struct json *done = cli_json_array();
    bool ok = true;
    for (enum scram_mechanism mechanism = options->first; ok && mechanism <= options->last; mechanism++) {
        struct alter_user_scram_credentials_request_deletion deletion = {.name = name, .mechanism = (int8_t)mechanism};
        const struct alter_user_scram_credentials_response_result *result =
            user_alter(cli, &(struct alter_user_scram_credentials_request){.deletions = {&deletion, 1}});
        bool needs_this_one = mechanism == options->last && json_length(done) == 0;
        if (result == NULL)
            ok = false;
        else if (result->error_code == KAFKA_ERROR_NONE)
            json_push(done, cli_json_word(scram_mechanism_name(mechanism)));
        else if (result->error_code != KAFKA_ERROR_RESOURCE_NOT_FOUND || needs_this_one)
            ok = cli_refused("Cannot delete user", name, result->error_code, result->error_message);
    }
    user_report(cli, "Deleted", done, SLICE_NULL);
    if (ok)
        user_warn_of_tokens(cli, name);
    return ok;
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

static const struct {
    struct cli_subcommand row;
    bool (*run)(struct cli *cli, const struct user_options *options);
} user_subcommands[] = {
    {{"list", "[NAME]...", "List the SCRAM users and their mechanisms.", .synonyms = "ls"}, user_list},
    {{"set", "NAME", "Create a user, or change its password.",
      "--password-file --generate-password --mechanism --iterations",
      .rules = {{RULE_EXACTLY_ONE, "--password-file --generate-password", NULL}}, .changes = true},
     user_set},
    {{"delete", "NAME", "Delete a user's password. Its ACLs, quotas and delegation tokens are kept.", "--mechanism",
      .changes = true},
     user_delete},
};

static bool user_read_options(struct user_options *options)
{
    if (options->mechanism != NULL)
        options->first = options->last = scram_mechanism_parse(slice_from_string(options->mechanism));
    if (options->first == SCRAM_UNKNOWN)
        return cli_error("--mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512.");
    return cli_number_in("--iterations", options->iterations, SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX,
                         &options->iteration_count);
}

int user_command(int argc, char **argv)
{
    struct user_options options = {
        .first = SCRAM_SHA_256, .last = SCRAM_SHA_512, .iteration_count = SCRAM_ITERATIONS_MIN};
    const struct cli_option known[] = {
        {"--password-file", "FILE", "Read the password from the first line of FILE; - is standard input.",
         .texts = &options.password_file},
        {"--generate-password", NULL, "Set a random password and print it.", .flag = &options.generates_password},
        {"--mechanism", "NAME", "Change only SCRAM-SHA-256 or SCRAM-SHA-512 (default both).",
         .texts = &options.mechanism},
        {"--iterations", "N", "Hash the password N times, from 4096 (the default) to 16384.",
         .texts = &options.iterations},
    };
    struct cli cli = {.usage = "ringmain user SUBCOMMAND [NAME]... [OPTION]...",
                      .examples = "  ringmain user set alice --generate-password\n"
                                  "  ringmain user set bob --password-file bob.txt --mechanism SCRAM-SHA-512\n"
                                  "  ringmain user list --json\n"
                                  "  ringmain user delete bob\n",
                      CLI_OPTIONS(known),
                      CLI_SUBCOMMANDS(user_subcommands)};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (!user_read_options(&options))
        return CLI_USAGE;
    if (!cli_connect(&cli))
        return CLI_FAILED;
    return cli_finish(&cli, user_subcommands[cli.subcommand].run(&cli, &options));
}
