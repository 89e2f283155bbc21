/* `ringmain token list|create|renew|expire`: delegation tokens. A token is named by its id, and its HMAC is looked up,
 * so that the secret never appears in the process list. */
#include "core/controller/security.h"
#include "core/wire/error.h"
#include "io/base/array.h"
#include "io/base/base64.h"
#include "io/base/utc.h"
#include "net/tools/cli/security/access.h"

enum { TOKEN_LOOKUP_TRIES = 10, TOKEN_LOOKUP_PAUSE_MS = 200 };

typedef struct describe_delegation_token_response_token described_token;

struct token_options {
    const char *owner, *renewers[CLI_REPEAT_MAX], *max_lifetime, *period;
    int renewer_count;
    bool shows_hmac;
    int64_t duration_ms; /* of --max-lifetime or --period; -1: not given */
    struct describe_delegation_token_request_owner owner_parsed;
    struct create_delegation_token_request_renewer renewers_parsed[CLI_REPEAT_MAX];
};

/* ---- output ------------------------------------------------------------------------------------------------------ */

static struct json *token_json_principal(struct cli *cli, struct slice type, struct slice name)
{
    return cli_json_text(name.length == 0 ? SLICE_NULL : controller_principal_text(&cli->arena, type, name));
}

/* Milliseconds since 1970 in JSON, and a date in UTC in a table. */
static struct json *token_json_time(const struct cli *cli, int64_t time_ms)
{
    return cli->json ? cli_json_int(time_ms) : cli_json_word(utc_format(time_ms / 1000, 0, 0, "Z").text);
}

static struct json *token_json(struct cli *cli, const described_token *token, struct slice hmac)
{
    struct json *renewers = cli_json_array();
    for (int32_t i = 0; i < token->renewers.count; i++)
        json_push(renewers, token_json_principal(cli, token->renewers.items[i].principal_type,
                                                 token->renewers.items[i].principal_name));
    char *password = hmac.length == 0 ? NULL : arena_alloc(&cli->arena, base64_padded_length(hmac.length) + 1);
    if (password != NULL)
        base64_encode_padded(BASE64_STANDARD, hmac, password);
    return CLI_JSON_OBJECT({"id", cli_json_text(token->token_id)},
                           {"owner", token_json_principal(cli, token->principal_type, token->principal_name)},
                           {"requester", token_json_principal(cli, token->token_requester_principal_type,
                                                              token->token_requester_principal_name)},
                           {"renewers", renewers}, {"issued", token_json_time(cli, token->issue_timestamp)},
                           {"expires", token_json_time(cli, token->expiry_timestamp)},
                           {"renewable_until", token_json_time(cli, token->max_timestamp)},
                           {"hmac", json_optional(cli_json_word(password))});
}

static const char *const token_keys[] = {"id", "owner", "renewers", "expires", "renewable_until", "hmac"};

/* ---- requests ---------------------------------------------------------------------------------------------------- */

static bool token_refused(const char *what, struct slice id, int16_t error)
{
    struct slice hint = SLICE_NULL;
    if (error == KAFKA_ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)
        hint = SLICE_LITERAL("Log in with SASL or a client certificate, and not with a token (--command-config).");
    else if (error == KAFKA_ERROR_DELEGATION_TOKEN_AUTH_DISABLED)
        hint = SLICE_LITERAL("Set delegation.token.secret.key on all brokers and controllers.");
    return cli_refused(what, id, error, hint);
}

static bool token_describe(struct cli *cli, struct token_options *options,
                           struct describe_delegation_token_response *response)
{
    struct describe_delegation_token_request request = {
        .owners = {&options->owner_parsed, options->owner == NULL ? -1 : 1}};
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_DESCRIBE_DELEGATION_TOKEN, &request, response))
        return false;
    return response->error_code == KAFKA_ERROR_NONE ||
           token_refused("Cannot list the tokens", SLICE_NULL, response->error_code);
}

static int token_compare(const void *first, const void *second)
{
    const described_token *a = first, *b = second;
    return (a->issue_timestamp > b->issue_timestamp) - (a->issue_timestamp < b->issue_timestamp);
}

static bool token_list(struct cli *cli, struct token_options *options)
{
    struct describe_delegation_token_response response;
    if (!token_describe(cli, options, &response))
        return false;
    ARRAY_SORT(response.tokens.items, response.tokens.count, token_compare);
    struct json *rows = cli_json_array();
    for (int32_t i = 0; i < response.tokens.count; i++) {
        const described_token *token = &response.tokens.items[i];
        json_push(rows, token_json(cli, token, options->shows_hmac ? token->hmac : SLICE_NULL));
    }
    access_print(cli, rows, token_keys, COUNT_OF(token_keys) - !options->shows_hmac, "No tokens were found.");
    return true;
}

static bool token_create(struct cli *cli, struct token_options *options)
{
    struct create_delegation_token_request request = {.owner_principal_type = options->owner_parsed.principal_type,
                                                      .owner_principal_name = options->owner_parsed.principal_name,
                                                      .renewers = {options->renewers_parsed, options->renewer_count},
                                                      .max_lifetime_ms = options->duration_ms};
    struct create_delegation_token_response response;
    struct describe_delegation_token_response_renewer renewers[CLI_REPEAT_MAX];
    int version = client_version(&cli->client, CLIENT_ANY_BROKER, API_CREATE_DELEGATION_TOKEN);
    if (options->owner != NULL && version >= 0 && version < 3)
        return cli_error("This cluster cannot create tokens for another owner; that needs Kafka 3.3 or later.");
    if (!cli_call(cli, CLIENT_ANY_BROKER, API_CREATE_DELEGATION_TOKEN, &request, &response))
        return false;
    if (response.error_code != KAFKA_ERROR_NONE)
        return token_refused("Cannot create a token", SLICE_NULL, response.error_code);
    for (int i = 0; i < options->renewer_count; i++)
        renewers[i] = (struct describe_delegation_token_response_renewer){
            .principal_type = options->renewers_parsed[i].principal_type,
            .principal_name = options->renewers_parsed[i].principal_name};
    described_token token = {.principal_type = response.principal_type,
                             .principal_name = response.principal_name,
                             .token_requester_principal_type = response.token_requester_principal_type,
                             .token_requester_principal_name = response.token_requester_principal_name,
                             .issue_timestamp = response.issue_timestamp_ms,
                             .expiry_timestamp = response.expiry_timestamp_ms,
                             .max_timestamp = response.max_timestamp_ms,
                             .token_id = response.token_id,
                             .renewers = {renewers, options->renewer_count}};
    struct json *row = token_json(cli, &token, response.hmac);
    access_print(cli, cli->json ? row : cli_json_array_of(row), token_keys, COUNT_OF(token_keys), "");
    return true;
}

/* A broker learns of a new token a moment after the controller. Null: the error has been printed. */
static struct slice token_find_hmac(struct cli *cli, struct token_options *options)
{
    struct describe_delegation_token_response response;
    for (int tries = 0; tries < TOKEN_LOOKUP_TRIES; tries++) {
        if (!token_describe(cli, options, &response))
            return SLICE_NULL;
        for (int32_t i = 0; i < response.tokens.count; i++)
            if (slice_equal_string(response.tokens.items[i].token_id, cli->words[1]))
                return response.tokens.items[i].hmac;
        client_pause(&cli->client, TOKEN_LOOKUP_PAUSE_MS);
    }
    cli_error("Token %s does not exist, or you may not see it.", cli->words[1]);
    return SLICE_NULL;
}

static bool token_report_expiry(struct cli *cli, const char *failure, int16_t error, int64_t expiry_ms)
{
    static const char *const keys[] = {"id", "expires"};
    if (error != KAFKA_ERROR_NONE)
        return token_refused(failure, slice_from_string(cli->words[1]), error);
    struct json *row =
        CLI_JSON_OBJECT({"id", cli_json_word(cli->words[1])}, {"expires", token_json_time(cli, expiry_ms)});
    access_print(cli, cli->json ? row : cli_json_array_of(row), keys, COUNT_OF(keys), "");
    return true;
}

static bool token_renew(struct cli *cli, struct token_options *options)
{
    struct renew_delegation_token_request request = {.hmac = token_find_hmac(cli, options),
                                                     .renew_period_ms = options->duration_ms};
    struct renew_delegation_token_response response;
    return !slice_is_null(request.hmac) &&
           cli_call(cli, CLIENT_ANY_BROKER, API_RENEW_DELEGATION_TOKEN, &request, &response) &&
           token_report_expiry(cli, "Cannot renew token", response.error_code, response.expiry_timestamp_ms);
}

static bool token_expire(struct cli *cli, struct token_options *options)
{
    struct expire_delegation_token_request request = {.hmac = token_find_hmac(cli, options),
                                                      .expiry_time_period_ms = options->duration_ms};
    struct expire_delegation_token_response response;
    return !slice_is_null(request.hmac) &&
           cli_call(cli, CLIENT_ANY_BROKER, API_EXPIRE_DELEGATION_TOKEN, &request, &response) &&
           token_report_expiry(cli, "Cannot expire token", response.error_code, response.expiry_timestamp_ms);
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

static const struct {
    struct cli_subcommand row;
    bool (*run)(struct cli *cli, struct token_options *options);
} token_subcommands[] = {
    {{"list", "", "List the delegation tokens that you may see.", "--owner --show-hmac", .synonyms = "ls"}, token_list},
    {{"create", "", "Create a token, and print its id and its HMAC.", "--owner --renewer --max-lifetime",
      .ignored = "--show-hmac", .changes = true},
     token_create},
    {{"renew", "ID", "Postpone the expiry of a token.", "--period", .changes = true}, token_renew},
    {{"expire", "ID", "Let a token expire, by default at once.", "--period", .changes = true}, token_expire},
};

static bool token_read_options(struct token_options *options)
{
    for (int i = 0; i < options->renewer_count; i++)
        if (!access_parse_principal("--renewer", options->renewers[i], &options->renewers_parsed[i].principal_type,
                                    &options->renewers_parsed[i].principal_name))
            return false;
    return (options->owner == NULL ||
            access_parse_principal("--owner", options->owner, &options->owner_parsed.principal_type,
                                   &options->owner_parsed.principal_name)) &&
           cli_number_in("--max-lifetime", options->max_lifetime, 1, INT64_MAX, &options->duration_ms) &&
           cli_number_in("--period", options->period, 1, INT64_MAX, &options->duration_ms);
}

int token_command(int argc, char **argv)
{
    struct token_options options = {.duration_ms = -1};
    const struct cli_option known[] = {
        {"--owner", "PRINCIPAL",
         "create: make this principal the owner.\nlist: select the tokens that involve this principal.",
         .texts = &options.owner},
        {"--renewer", "PRINCIPAL", "Let this principal renew and expire the new token. May be repeated.",
         options.renewers, &options.renewer_count, NULL},
        {"--max-lifetime", "MS", "Let the new token be renewed for at most MS milliseconds.",
         .texts = &options.max_lifetime},
        {"--period", "MS", "Let the token expire after MS milliseconds.", .texts = &options.period},
        {"--show-hmac", NULL, "List the secrets of the tokens too.", .flag = &options.shows_hmac},
    };
    struct cli cli = {.usage = "ringmain token SUBCOMMAND [ID] [OPTION]...\n\n"
                               "Manages delegation tokens. A client logs in with SCRAM, the token's id as its\n"
                               "username, the HMAC as its password, and tokenauth=true.",
                      .examples = "  ringmain token create --renewer User:scheduler --command-config alice.properties\n"
                                  "  ringmain token list --command-config alice.properties\n"
                                  "  ringmain token expire 3mTqyCuNQVWX0pAeGs1XkA --command-config alice.properties\n",
                      CLI_OPTIONS(known),
                      CLI_SUBCOMMANDS(token_subcommands)};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (!token_read_options(&options))
        return CLI_USAGE;
    if (!cli_connect(&cli))
        return CLI_FAILED;
    return cli_finish(&cli, token_subcommands[cli.subcommand].run(&cli, &options));
}
