/* The token that a client presents with OAUTHBEARER: from the client credentials grant (RFC 6749 section 4.4), from a
 * file that something else keeps current, or unsecured. */
#include "core/auth/login/internal.h"

#include "core/auth/sasl/jwt.h"
#include "core/auth/sasl/oauthbearer.h"
#include "core/json/json_tree.h"
#include "io/reactor/user_file.h"

#include <ctype.h>
#include <stdio.h>

enum { ACCESS_TOKEN_RESPONSE_MAX = 256 * 1024, ACCESS_TOKEN_FRESH_PERCENT = 80, ACCESS_TOKEN_POLL_MS = 1000 };
enum { ACCESS_TOKEN_SESSION_MIN_MS = 2000 }; /* a broker refuses two re-authentications within one second */

static const char access_token_url_key[] = "sasl.oauthbearer.token.endpoint.url";

/* ---- settings ---------------------------------------------------------------------------------------------------- */

static const char *access_token_form(struct arena *arena, const char *scope)
{
    size_t size = 64 + (scope == NULL ? 0 : 3 * strlen(scope));
    struct page form = {arena_alloc(arena, size), 0, size};
    if (form.text == NULL)
        return NULL;
    page_add(&form, "grant_type=client_credentials%s", scope == NULL ? "" : "&scope=");
    for (const unsigned char *c = (const unsigned char *)scope; c != NULL && *c != '\0'; c++)
        page_add(&form, isalnum(*c) ? "%c" : "%%%02X", *c);
    return form.text;
}

static const char *access_token_setting(struct sasl_settings *settings, const struct jaas_module *module,
                                        const char *key, const char *option)
{
    const char *value = sasl_settings_text(settings, key);
    return value != NULL ? value : jaas_option(module, option);
}

static bool access_token_configure_grant(struct sasl_settings *settings, struct login_options *options)
{
    static const char id_key[] = "sasl.oauthbearer.client.credentials.client.id";
    struct http_direct_request *request = &options->token_endpoint.request;
    const struct jaas_module *module = options->module;
    request->user = access_token_setting(settings, module, id_key, "clientId");
    request->password =
        access_token_setting(settings, module, "sasl.oauthbearer.client.credentials.client.secret", "clientSecret");
    request->form =
        access_token_form(settings->arena, access_token_setting(settings, module, "sasl.oauthbearer.scope", "scope"));
    request->max_bytes = ACCESS_TOKEN_RESPONSE_MAX;
    options->cache = ARENA_NEW(settings->arena, struct access_token_cache);
    if (request->user == NULL || request->password == NULL)
        return sasl_settings_fail(settings, id_key,
                                  "the token endpoint needs a client id and a secret, from these keys or from clientId "
                                  "and clientSecret in sasl.jaas.config; assertions are not supported");
    return sasl_settings_are_valid(settings);
}

bool access_token_configure(struct sasl_settings *settings, struct login_options *options)
{
    sasl_settings_class(settings, "sasl.oauthbearer.jwt.retriever.class",
                        "DefaultJwtRetriever ClientCredentialsJwtRetriever FileJwtRetriever");
    if (sasl_settings_text(settings, access_token_url_key) != NULL)
        return sasl_settings_endpoint(settings, access_token_url_key, options->module, &options->token_endpoint) &&
               (options->token_endpoint.path != NULL || access_token_configure_grant(settings, options));
    const char *problem = jwt_make_unsecured(options->module, 0, settings->arena->mem, &(struct page){0});
    return problem == NULL || sasl_settings_fail(settings, "sasl.jaas.config", "%s", problem);
}

/* ---- getting a token --------------------------------------------------------------------------------------------- */

static bool access_token_fail(char why[WHY_SIZE], const char *cause)
{
    return why_set(why, "no token from %s: %s", access_token_url_key, cause);
}

static bool access_token_keep(struct slice text, char token[ACCESS_TOKEN_SIZE], char why[WHY_SIZE])
{
    if (!oauthbearer_is_token(text) || text.length >= ACCESS_TOKEN_SIZE)
        return access_token_fail(why, "the token is missing, malformed or longer than 24 KiB");
    memcpy(token, text.data, text.length);
    token[text.length] = '\0';
    return true;
}

static bool access_token_read(const char *path, struct fs *fs, struct mem *mem, char token[ACCESS_TOKEN_SIZE],
                              char why[WHY_SIZE])
{
    struct arena arena;
    arena_init(&arena, mem, SIZE_MAX);
    struct user_file file = user_file_read(fs, &arena, path, ACCESS_TOKEN_RESPONSE_MAX);
    bool is_kept = file.err == ERR_OK ? access_token_keep(slice_trim(file.text), token, why)
                                      : access_token_fail(why, file.problem);
    arena_fini(&arena);
    return is_kept;
}

static bool access_token_request(const struct login_options *options, struct mem *mem, char token[ACCESS_TOKEN_SIZE],
                                 char why[WHY_SIZE])
{
    char cause[WHY_SIZE] = "out of memory";
    struct http_transfer *transfer = http_direct_start(&options->token_endpoint.request);
    struct slice body = SLICE_NULL;
    enum err err = transfer == NULL ? ERR_NO_MEMORY : ERR_AGAIN;
    while (err == ERR_AGAIN && options->cache->renewer != LOGIN_RENEWER_STOPPED)
        err = http_direct_advance(transfer, ACCESS_TOKEN_POLL_MS, &body, cause);
    if (err == ERR_AGAIN)
        why_set(cause, "this node is stopping");
    struct arena arena;
    arena_init(&arena, mem, SIZE_MAX);
    const struct json *response = err == ERR_OK ? json_parse(&arena, body, JSON_USUAL) : NULL;
    http_direct_end(transfer);
    bool is_kept = err == ERR_OK && !arena.failed
                       ? access_token_keep(json_get_slice(response, "access_token"), token, why)
                       : access_token_fail(why, arena.failed ? err_text(ERR_NO_MEMORY) : cause);
    arena_fini(&arena);
    return is_kept;
}

static void access_token_lock(struct access_token_cache *cache)
{
    while (atomic_flag_test_and_set(&cache->is_in_use))
        continue;
}

/* Copies the cached token if it has not expired. Returns until when it needs no refresh; 0: there is none. */
static int64_t access_token_recall(struct access_token_cache *cache, int64_t now_ms, char token[ACCESS_TOKEN_SIZE])
{
    access_token_lock(cache);
    int64_t fresh_until_ms = now_ms < cache->expires_ms ? cache->fresh_until_ms : 0;
    if (fresh_until_ms != 0)
        memcpy(token, cache->token, strlen(cache->token) + 1);
    atomic_flag_clear(&cache->is_in_use);
    return fresh_until_ms;
}

static void access_token_remember(struct access_token_cache *cache, int64_t now_ms, int64_t expires_ms,
                                  const char *token)
{
    if (expires_ms <= now_ms)
        return;
    access_token_lock(cache);
    cache->expires_ms = expires_ms;
    cache->fresh_until_ms = now_ms + (expires_ms - now_ms) / 100 * ACCESS_TOKEN_FRESH_PERCENT;
    memcpy(cache->token, token, strlen(token) + 1);
    atomic_flag_clear(&cache->is_in_use);
}

bool access_token_get(const struct login_options *options, int64_t now_ms, struct fs *fs, struct mem *mem,
                      char token[ACCESS_TOKEN_SIZE], char why[WHY_SIZE])
{
    const struct sasl_endpoint *endpoint = &options->token_endpoint;
    if (options->given_token != NULL) {
        snprintf(token, ACCESS_TOKEN_SIZE, "%s", options->given_token);
        return true;
    }
    if (endpoint->request.url == NULL) {
        const char *problem =
            jwt_make_unsecured(options->module, now_ms, mem, &(struct page){token, 0, ACCESS_TOKEN_SIZE});
        why_set(why, "%s", problem != NULL ? problem : "");
        return problem == NULL;
    }
    if (endpoint->path != NULL)
        return access_token_read(endpoint->path, fs, mem, token, why);
    int64_t fresh_until_ms = access_token_recall(options->cache, now_ms, token);
    if (now_ms < fresh_until_ms)
        return true;
    if (!access_token_request(options, mem, token, why))
        return fresh_until_ms != 0; /* the old token serves until it expires */
    access_token_remember(options->cache, now_ms, jwt_peek_expiry_ms(slice_from_string(token), mem), token);
    return true;
}

int64_t access_token_reuse(const struct login_options *options, int64_t now_ms, char token[ACCESS_TOKEN_SIZE])
{
    return options->cache == NULL ? 0
                                  : access_token_recall(options->cache, now_ms + ACCESS_TOKEN_SESSION_MIN_MS, token);
}

void access_token_renew(const struct login_options *options, int64_t now_ms, struct fs *fs, struct mem *mem)
{
    char token[ACCESS_TOKEN_SIZE], why[WHY_SIZE];
    if (atomic_flag_test_and_set(&options->cache->is_renewing))
        return;
    bool has_token = access_token_get(options, now_ms, fs, mem, token, why);
    MAYBE(!has_token); /* the next login tries again, and reports the failure if it has no token */
    explicit_bzero(token, sizeof token);
    atomic_flag_clear(&options->cache->is_renewing);
}

/* ---- renewal by another caller ----------------------------------------------------------------------------------- */

bool login_has_token_endpoint(const struct login_options *options)
{
    return options->cache != NULL;
}

void login_set_renewer(const struct login_options *options, enum login_renewer renewer)
{
    options->cache->renewer = renewer;
}

bool login_token_is_due(const struct login_options *options, int64_t now_ms)
{
    access_token_lock(options->cache);
    int64_t fresh_until_ms = options->cache->fresh_until_ms;
    atomic_flag_clear(&options->cache->is_in_use);
    return fresh_until_ms != 0 && now_ms >= fresh_until_ms;
}

bool login_request_token(const struct login_options *options, int64_t now_ms, struct mem *mem, char why[WHY_SIZE])
{
    char token[ACCESS_TOKEN_SIZE];
    bool has_token = access_token_request(options, mem, token, why);
    if (has_token)
        access_token_remember(options->cache, now_ms, jwt_peek_expiry_ms(slice_from_string(token), mem), token);
    explicit_bzero(token, sizeof token);
    return has_token;
}
