/* A renewal is a chain of steps. Each starts a file read or an HTTP request, names the next step, or ends the renewal
 * with credentials_accept or credentials_fail. */
#include "core/tier/s3/credentials.h"

#include "core/tier/s3/documents.h"
#include "core/wire/text.h"
#include "io/base/duration.h"
#include "io/base/prefix.h"
#include "io/base/text_file.h"
#include "io/reactor/fs.h"

#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

enum {
    CREDENTIALS_FILE_BYTES = 256 << 10,
    CREDENTIALS_ARENA_BYTES = 4 << 20,
    CREDENTIALS_EARLY_MS = 15 * 60 * 1000,
    CREDENTIALS_REREAD_MS = 60 * 1000,
    CREDENTIALS_PAUSE_MS = 1000,
    CREDENTIALS_METADATA_STALL_MS = 2000,
    CREDENTIALS_STS_STALL_MS = 10000,
};

typedef void credentials_file_step(struct s3_credentials *credentials, enum err err, struct slice text);

/* It outlives a client that is closed while the job runs. */
struct s3_credentials_file {
    struct io_job job;
    struct mem *mem;
    struct s3_credentials *credentials; /* NULL: closed */
    credentials_file_step *next;
    enum err err;
    size_t length;
    char path[FS_PATH_MAX];
    uint8_t text[CREDENTIALS_FILE_BYTES];
};

static const char *credentials_variable(const struct s3_credentials *credentials, const char *name)
{
    return s3_settings_variable(credentials->_settings, name);
}

static void credentials_end(struct s3_credentials *credentials)
{
    credentials->_is_renewing = credentials->_is_rejected = false;
    credentials->_earliest_ns = io_now_ns(credentials->_io) + CREDENTIALS_PAUSE_MS * NS_PER_MS;
    io_at_turn_end(credentials->_io, credentials->_hook);
}

static void credentials_accept(struct s3_credentials *credentials, const struct s3_keys *keys)
{
    int64_t renew_ms = CREDENTIALS_REREAD_MS;
    int64_t left_ms = keys->expires_ms - io_wall_ms(credentials->_io) - credentials->_skew_ms;
    if (keys->expires_ms > 0 && left_ms > CREDENTIALS_EARLY_MS + CREDENTIALS_REREAD_MS)
        renew_ms = (int64_t)MIN((size_t)(left_ms - CREDENTIALS_EARLY_MS), INT32_MAX);
    else if (keys->expires_ms > 0 && left_ms / 2 < renew_ms)
        renew_ms = left_ms > 0 ? left_ms / 2 : 0;
    credentials->keys = *keys;
    credentials->source = credentials->_candidate;
    credentials->_has_keys = true;
    credentials->_renew_ns = io_now_ns(credentials->_io) + renew_ms * NS_PER_MS;
    credentials->why[0] = '\0';
    credentials_end(credentials);
}

PRINTF_LIKE(2, 3) static void credentials_fail(struct s3_credentials *credentials, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    why_vset(credentials->why, format, arguments);
    va_end(arguments);
    why_set(credentials->why, "no credentials from %s: %s", credentials->_candidate, credentials->why);
    credentials_end(credentials);
}

/* True: the variable is a ${...} that a template has not expanded, and the renewal has failed. */
static bool credentials_refuse_placeholder(struct s3_credentials *credentials, const char *name)
{
    const char *value = credentials_variable(credentials, name);
    const char *start = value == NULL ? NULL : strstr(value, "${");
    if (start == NULL || strchr(start, '}') == NULL)
        return false;
    credentials_fail(credentials, "%s has a ${...} placeholder, which is not expanded", name);
    return true;
}

/* ---- files and requests ---- */

static void credentials_file_work(struct io_job *job, struct fs *fs)
{
    struct s3_credentials_file *file = CONTAINER_OF(job, struct s3_credentials_file, job);
    io_file handle;
    file->err = fs_open(fs, file->path, FS_READ, &handle);
    if (file->err != ERR_OK)
        return;
    file->err = fs_read(fs, handle, file->text, sizeof file->text, 0, &file->length);
    if (file->length == sizeof file->text)
        file->err = ERR_LIMIT;
    fs_close(fs, handle);
}

static void credentials_file_done(struct io_job *job)
{
    struct s3_credentials_file *file = CONTAINER_OF(job, struct s3_credentials_file, job);
    if (file->credentials != NULL) {
        file->credentials->_file = NULL;
        struct slice text = slice_of(file->text, file->length);
        const char *problem = text_file_problem(text);
        text_file_convert_line_ends((char *)file->text, file->length);
        if (problem != NULL)
            credentials_fail(file->credentials, "%s: %s", file->path, problem);
        else
            file->next(file->credentials, file->err, slice_trim(text_file_skip_mark(text)));
    }
    MEM_DELETE(file->mem, file);
}

static void credentials_read(struct s3_credentials *credentials, const char *path, credentials_file_step *next)
{
    struct s3_credentials_file *file = mem_alloc(io_mem(credentials->_io), sizeof *file);
    if (file == NULL) {
        credentials_fail(credentials, "out of memory");
        return;
    }
    memset(file, 0, offsetof(struct s3_credentials_file, text));
    file->job.work = credentials_file_work;
    file->job.done = credentials_file_done;
    file->mem = io_mem(credentials->_io);
    file->credentials = credentials;
    file->next = next;
    snprintf(file->path, sizeof file->path, "%s", path);
    credentials->_file = file;
    io_job_start(credentials->_io, &file->job);
}

/* A request whose URL is NULL could not be built for lack of memory. */
static void credentials_send(struct s3_credentials *credentials, struct io_http_request *request,
                             void (*next)(struct io_http *http))
{
    request->buffer = credentials->_response;
    request->capacity = sizeof credentials->_response;
    request->is_urgent = true;
    request->skips_proxy = request->method != IO_HTTP_POST; /* only STS is not local */
    request->stall_ms = request->skips_proxy ? CREDENTIALS_METADATA_STALL_MS : CREDENTIALS_STS_STALL_MS;
    credentials->_http.done = next;
    enum err err = request->url == NULL ? ERR_NO_MEMORY : io_http_start(credentials->_io, &credentials->_http, request);
    if (err != ERR_OK)
        credentials_fail(credentials, "%s", err_text(err));
}

/* Null: the request has failed, which has ended the renewal. */
static struct slice credentials_body(struct s3_credentials *credentials)
{
    const struct io_http_response *response = &credentials->_http.response;
    if (response->err != ERR_OK) {
        credentials_fail(credentials, "%s", response->why);
    } else if (response->status / 100 != 2) {
        struct s3_error error;
        s3_parse_error(slice_of(response->error_body, response->length), &error);
        credentials_fail(credentials, "HTTP status %d %s", response->status, error.code);
    } else {
        return slice_trim(slice_of(credentials->_response, response->length));
    }
    return SLICE_NULL;
}

static void credentials_parse_body(struct s3_credentials *credentials, bool (*parse)(struct slice, struct s3_keys *))
{
    struct slice body = credentials_body(credentials);
    struct s3_keys keys;
    if (slice_is_null(body))
        return;
    if (parse(body, &keys))
        credentials_accept(credentials, &keys);
    else
        credentials_fail(credentials, "the response contains no keys");
}

static void credentials_metadata_done(struct io_http *http)
{
    credentials_parse_body(CONTAINER_OF(http, struct s3_credentials, _http), s3_parse_metadata_keys);
}

static bool credentials_is_header_value(struct slice text)
{
    for (size_t i = 0; i < text.length; i++)
        if (text.data[i] < ' ' || text.data[i] > '~')
            return false;
    return true;
}

/* ---- 6. the instance metadata service ---- */

static bool credentials_is_set(const struct s3_credentials *credentials, const char *name)
{
    const char *value = credentials_variable(credentials, name);
    return value != NULL && strcasecmp(value, "true") == 0;
}

static void credentials_query_instance(struct s3_credentials *credentials, enum io_http_method method, const char *path,
                                       void (*next)(struct io_http *http))
{
    const char *base = credentials_variable(credentials, "AWS_EC2_METADATA_SERVICE_ENDPOINT");
    const char *mode = credentials_variable(credentials, "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE");
    if (base == NULL)
        base = mode != NULL && strcasecmp(mode, "IPv6") == 0 ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
    char url[1024], header[320] = "x-aws-ec2-metadata-token-ttl-seconds: 21600";
    snprintf(url, sizeof url, "%.*s/latest/%s", (int)strlen(base) - (base[strlen(base) - 1] == '/'), base, path);
    if (method == IO_HTTP_GET)
        snprintf(header, sizeof header, "x-aws-ec2-metadata-token: %s", credentials->_instance_token);
    struct io_http_request request = {
        .method = method,
        .url = url,
        .headers = (const char *[]){header},
        .header_count = method == IO_HTTP_PUT || credentials->_instance_token[0] != '\0',
    };
    credentials_send(credentials, &request, next);
}

static void credentials_instance_role_done(struct io_http *http)
{
    struct s3_credentials *credentials = CONTAINER_OF(http, struct s3_credentials, _http);
    struct slice role = credentials_body(credentials);
    if (slice_is_null(role))
        return;
    char path[256];
    snprintf(path, sizeof path, "meta-data/iam/security-credentials/%.*s", SLICE_ARG(role));
    if (role.length > 0 && credentials_is_header_value(role))
        credentials_query_instance(credentials, IO_HTTP_GET, path, credentials_metadata_done);
    else
        credentials_fail(credentials, "the instance has no role");
}

/* As in AWS's SDK for Java, every failure but status 400 leads to IMDSv1, which needs no token. The usual one is a
 * timeout in a container, because the token's response has a hop limit. */
static void credentials_instance_token_done(struct io_http *http)
{
    struct s3_credentials *credentials = CONTAINER_OF(http, struct s3_credentials, _http);
    int status = http->response.err == ERR_OK ? http->response.status : 0;
    bool is_version_1 =
        status / 100 != 2 && status != 400 && !credentials_is_set(credentials, "AWS_EC2_METADATA_V1_DISABLED");
    struct slice token = is_version_1 ? SLICE_LITERAL("") : credentials_body(credentials);
    if (slice_is_null(token))
        return;
    if (token.length >= sizeof credentials->_instance_token || !credentials_is_header_value(token)) {
        credentials_fail(credentials, "the session token is malformed");
        return;
    }
    snprintf(credentials->_instance_token, sizeof credentials->_instance_token, "%.*s", SLICE_ARG(token));
    credentials_query_instance(credentials, IO_HTTP_GET, "meta-data/iam/security-credentials/",
                               credentials_instance_role_done);
}

#define CREDENTIALS_KEYLESS_FILE                                                                                       \
    "(the shared credentials file lacks aws_access_key_id or aws_secret_access_key under [default])"

static void credentials_from_instance(struct s3_credentials *credentials, bool has_file)
{
    if (credentials->_settings->environment == NULL || credentials_is_set(credentials, "AWS_EC2_METADATA_DISABLED")) {
        credentials->_candidate = has_file ? "any source " CREDENTIALS_KEYLESS_FILE : "any source";
        credentials_fail(credentials, "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or see docs/tiered-storage.md");
        return;
    }
    credentials->_candidate = has_file ? "the instance metadata service " CREDENTIALS_KEYLESS_FILE
                                       : "the instance metadata service (no keys are set)";
    credentials_query_instance(credentials, IO_HTTP_PUT, "api/token", credentials_instance_token_done);
}

/* ---- 5. a container ---- */

/* Without TLS the token may go only to this machine and to the agents of ECS and EKS. */
static bool credentials_is_container_url(const char *url)
{
    static const char *const hosts[] = {"localhost", "[::1]", "169.254.170.2", "169.254.170.23", "[fd00:ec2::23]"};
    if (!string_starts_with(url, "http://"))
        return string_starts_with(url, "https://");
    const char *host = url + 7;
    size_t length = host[0] == '[' ? strcspn(host, "]") : strcspn(host, ":/");
    length += host[length] == ']';
    const char *after_port = host + length + (host[length] == ':' ? 1 + strspn(host + length + 1, "0123456789") : 0);
    if (*after_port != '/' && *after_port != '\0')
        return false;
    for (size_t i = 0; i < COUNT_OF(hosts); i++)
        if (slice_equal_string(slice_of(host, length), hosts[i]))
            return true;
    char text[IO_ADDRESS_TEXT_SIZE];
    struct io_address address;
    return (size_t)snprintf(text, sizeof text, "%.*s", (int)length, host) < sizeof text &&
           io_address_parse(text, 0, &address) && !address.is_ipv6 && address.bytes[0] == 127;
}

static void credentials_query_container(struct s3_credentials *credentials, enum err err, struct slice token)
{
    if (err != ERR_OK || !credentials_is_header_value(token)) {
        credentials_fail(credentials, "the authorization token: %s", err_text(err == ERR_OK ? ERR_CORRUPT : err));
        return;
    }
    const char *relative = credentials_variable(credentials, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    struct arena arena;
    arena_init(&arena, io_mem(credentials->_io), CREDENTIALS_ARENA_BYTES);
    const char *url = relative != NULL ? arena_printf(&arena, "http://169.254.170.2%s", relative)
                                       : credentials_variable(credentials, "AWS_CONTAINER_CREDENTIALS_FULL_URI");
    const char *header = token.length == 0 ? NULL : arena_printf(&arena, "authorization: %.*s", SLICE_ARG(token));
    struct io_http_request request = {
        .url = arena.failed ? NULL : url, .headers = &header, .header_count = header != NULL};
    if (request.url == NULL || credentials_is_container_url(url))
        credentials_send(credentials, &request, credentials_metadata_done);
    else
        credentials_fail(credentials, "its URL must use https, a loopback address, or the address of ECS or EKS");
    arena_fini(&arena);
}

static void credentials_from_container(struct s3_credentials *credentials, bool has_file)
{
    if (credentials_variable(credentials, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") == NULL &&
        credentials_variable(credentials, "AWS_CONTAINER_CREDENTIALS_FULL_URI") == NULL) {
        credentials_from_instance(credentials, has_file);
        return;
    }
    credentials->_candidate = "the container's credentials endpoint";
    const char *path = credentials_variable(credentials, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    const char *token = credentials_variable(credentials, "AWS_CONTAINER_AUTHORIZATION_TOKEN");
    if (path != NULL)
        credentials_read(credentials, path, credentials_query_container);
    else if (!credentials_refuse_placeholder(credentials, "AWS_CONTAINER_AUTHORIZATION_TOKEN"))
        credentials_query_container(credentials, ERR_OK, slice_from_string(token));
}

/* ---- 4. the shared credentials file ---- */

static void credentials_profile_done(struct s3_credentials *credentials, enum err err, struct slice text)
{
    const char *profile = credentials_variable(credentials, "AWS_PROFILE");
    struct s3_keys keys;
    if (err == ERR_OK && s3_parse_profile_keys(text, profile != NULL ? profile : "default", &keys))
        credentials_accept(credentials, &keys);
    else if (profile == NULL)
        credentials_from_container(credentials, err == ERR_OK && text.length > 0);
    else /* another identity must not stand in for the one that was asked for */
        credentials_fail(credentials, "%s", err == ERR_OK ? "the profile of AWS_PROFILE has no keys" : err_text(err));
}

static void credentials_from_profile(struct s3_credentials *credentials)
{
    const char *path = credentials_variable(credentials, "AWS_SHARED_CREDENTIALS_FILE");
    const char *home = credentials_variable(credentials, "HOME");
    credentials->_candidate = "the shared credentials file";
    if (path == NULL && home == NULL) {
        credentials_profile_done(credentials, ERR_NOT_FOUND, SLICE_NULL);
        return;
    }
    char in_home[FS_PATH_MAX];
    if (path == NULL)
        snprintf(in_home, sizeof in_home, "%s/.aws/credentials", home);
    credentials_read(credentials, path != NULL ? path : in_home, credentials_profile_done);
}

/* ---- 3. a web identity ---- */

static void credentials_role_done(struct io_http *http)
{
    credentials_parse_body(CONTAINER_OF(http, struct s3_credentials, _http), s3_parse_role_keys);
}

static const char *credentials_sts_url(const struct s3_credentials *credentials, struct arena *arena)
{
    const char *url = credentials_variable(credentials, "AWS_ENDPOINT_URL_STS");
    url = url != NULL ? url : credentials_variable(credentials, "AWS_ENDPOINT_URL");
    const char *region = s3_settings_region(credentials->_settings);
    return url != NULL ? url : arena_printf(arena, "https://sts.%s.%s/", region, s3_aws_domain(region));
}

/* A store that is its own STS endpoint, such as MinIO, has the same certificate for both. */
static const char *credentials_sts_ca_file(const struct s3_credentials *credentials, const char *url)
{
    const struct s3_settings *settings = credentials->_settings;
    const char *endpoint = s3_settings_endpoint(settings);
    bool is_store = url != NULL && endpoint != NULL && string_starts_with(url, endpoint);
    return is_store && settings->ca_file != NULL ? settings->ca_file
                                                 : credentials_variable(credentials, "AWS_CA_BUNDLE");
}

static void credentials_assume_role(struct s3_credentials *credentials, enum err err, struct slice token)
{
    if (err != ERR_OK) {
        credentials_fail(credentials, "AWS_WEB_IDENTITY_TOKEN_FILE: %s", err_text(err));
        return;
    }
    const char *session = credentials_variable(credentials, "AWS_ROLE_SESSION_NAME");
    struct arena arena;
    arena_init(&arena, io_mem(credentials->_io), CREDENTIALS_ARENA_BYTES);
    /* The form must outlive the arena. It has been sent by the time the response overwrites it. */
    int length = snprintf((char *)credentials->_response, sizeof credentials->_response,
                          "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=%s&RoleSessionName=%s"
                          "&WebIdentityToken=%s",
                          s3_encode(slice_from_string(credentials_variable(credentials, "AWS_ROLE_ARN")), "", &arena),
                          s3_encode(slice_from_string(session != NULL ? session : "ringmain"), "", &arena),
                          s3_encode(token, "", &arena));
    const char *url = credentials_sts_url(credentials, &arena);
    struct io_http_request request = {
        .method = IO_HTTP_POST,
        .url = arena.failed ? NULL : url,
        .body = credentials->_response,
        .body_bytes = length,
        .ca_file = credentials_sts_ca_file(credentials, url),
    };
    if ((size_t)length < sizeof credentials->_response)
        credentials_send(credentials, &request, credentials_role_done);
    else
        credentials_fail(credentials, "the token is too long");
    arena_fini(&arena);
}

/* ---- 1. and 2. settings and variables ---- */

static void credentials_properties_done(struct s3_credentials *credentials, enum err err, struct slice text)
{
    struct s3_keys keys;
    if (err == ERR_OK && s3_parse_property_keys(text, &keys))
        credentials_accept(credentials, &keys);
    else
        credentials_fail(credentials, "%s", err == ERR_OK ? "it has no aws.access.key.id and secret" : err_text(err));
}

static void credentials_from_texts(struct s3_credentials *credentials, const char *id, const char *secret,
                                   const char *token)
{
    struct s3_keys keys;
    if (s3_keys_set(&keys, slice_from_string(id), slice_from_string(secret), slice_from_string(token)))
        credentials_accept(credentials, &keys);
    else
        credentials_fail(credentials, "the secret access key is missing, or a key is malformed");
}

static void credentials_renew(struct s3_credentials *credentials)
{
    const struct s3_settings *settings = credentials->_settings;
    const char *id = credentials_variable(credentials, "AWS_ACCESS_KEY_ID");
    const char *token_file = credentials_variable(credentials, "AWS_WEB_IDENTITY_TOKEN_FILE");
    credentials->_is_renewing = true;
    if (settings->access_key_id != NULL) {
        credentials->_candidate = "the configuration";
        credentials_from_texts(credentials, settings->access_key_id, settings->secret_access_key,
                               settings->session_token);
    } else if (settings->credentials_file != NULL) {
        credentials->_candidate = "the configured credentials file";
        credentials_read(credentials, settings->credentials_file, credentials_properties_done);
    } else if (id != NULL) {
        credentials->_candidate = "the environment";
        if (!credentials_refuse_placeholder(credentials, "AWS_ACCESS_KEY_ID") &&
            !credentials_refuse_placeholder(credentials, "AWS_SECRET_ACCESS_KEY") &&
            !credentials_refuse_placeholder(credentials, "AWS_SESSION_TOKEN"))
            credentials_from_texts(credentials, id, credentials_variable(credentials, "AWS_SECRET_ACCESS_KEY"),
                                   credentials_variable(credentials, "AWS_SESSION_TOKEN"));
    } else if (token_file != NULL && credentials_variable(credentials, "AWS_ROLE_ARN") != NULL) {
        credentials->_candidate = "the web identity";
        if (!credentials_refuse_placeholder(credentials, "AWS_ROLE_ARN") &&
            !credentials_refuse_placeholder(credentials, "AWS_ROLE_SESSION_NAME"))
            credentials_read(credentials, token_file, credentials_assume_role);
    } else {
        credentials_from_profile(credentials);
    }
}

void s3_credentials_init(struct s3_credentials *credentials, struct io *io, const struct s3_settings *settings,
                         struct io_hook *hook)
{
    memset(credentials, 0, offsetof(struct s3_credentials, _response));
    credentials->_io = io;
    credentials->_settings = settings;
    credentials->_hook = hook;
}

void s3_credentials_fini(struct s3_credentials *credentials)
{
    io_http_cancel(credentials->_io, &credentials->_http);
    if (credentials->_file != NULL)
        credentials->_file->credentials = NULL;
}

enum s3_credentials_state s3_credentials_check(struct s3_credentials *credentials, int64_t skew_ms)
{
    int64_t now_ns = io_now_ns(credentials->_io), expires_ms = credentials->keys.expires_ms;
    bool is_expired = expires_ms > 0 && io_wall_ms(credentials->_io) + skew_ms >= expires_ms;
    bool is_useless = !credentials->_has_keys || credentials->_is_rejected || is_expired;
    credentials->_skew_ms = skew_ms;
    if (!credentials->_is_renewing && now_ns >= credentials->_earliest_ns &&
        (is_useless || now_ns >= credentials->_renew_ns))
        credentials_renew(credentials);
    if (credentials->_is_renewing && is_useless)
        return S3_CREDENTIALS_PENDING;
    return credentials->_has_keys ? S3_CREDENTIALS_READY : S3_CREDENTIALS_UNAVAILABLE;
}

void s3_credentials_reject(struct s3_credentials *credentials)
{
    credentials->_is_rejected = true;
}
