#include "net/client/librdkafka_keys.h"

#include "core/auth/login/config_providers.h"
#include "io/base/buffer.h"
#include "io/base/prefix.h"
#include "io/base/text_file.h"
#include "io/base/words.h"
#include "io/certs/tls_settings.h"
#include "io/reactor/user_file.h"

enum { LIBRDKAFKA_TEXT_MAX_BYTES = 8 << 20, LIBRDKAFKA_HASH_DIGITS = 8 };

#define LIBRDKAFKA_MODULES "org.apache.kafka.common.security."

/* A lack of memory is checked once, at the end. */
struct librdkafka_keys {
    struct fs *fs;
    struct arena *arena;
    struct config_settings *properties;
    struct config_problems *problems;
    bool is_out_of_memory;
};

/* ---- escapes ---- */

bool librdkafka_keys_is_literal(struct slice line)
{
    const struct slice prefixes[] = {SLICE_LITERAL("source."), SLICE_LITERAL("destination.")}; /* of a mirror's file */
    line = slice_trim(text_file_skip_mark(line));
    for (size_t i = 0; i < COUNT_OF(prefixes); i++)
        if (slice_starts_with(line, prefixes[i]))
            line = slice_of(line.data + prefixes[i].length, line.length - prefixes[i].length);
    return slice_starts_with(line, SLICE_LITERAL("sasl.username")) ||
           slice_starts_with(line, SLICE_LITERAL("sasl.password")) ||
           slice_starts_with(line, SLICE_LITERAL("sasl.oauthbearer.client.secret"));
}

struct slice librdkafka_keys_escape(struct slice text, struct arena *arena)
{
    uint8_t *escaped = arena_alloc(arena, 2 * text.length + 1);
    size_t length = 0, line_at = 0;
    for (size_t i = 0; escaped != NULL && i < text.length; i++) {
        if (text.data[i] == '\n' || text.data[i] == '\r')
            line_at = i + 1;
        else if (text.data[i] == '\\' && librdkafka_keys_is_literal(slice_of(text.data + line_at, i - line_at)))
            escaped[length++] = '\\';
        escaped[length++] = text.data[i];
    }
    return slice_of(escaped, length);
}

/* ---- single keys ---- */

static void librdkafka_report(struct librdkafka_keys *keys, bool is_error, const char *key, const char *text)
{
    int line = 0;
    for (int i = 0; i < keys->properties->count; i++)
        if (strcmp(keys->properties->items[i].name, key) == 0)
            line = keys->properties->items[i].line;
    int shown = (int)strspn(key, "abcdefghijklmnopqrstuvwxyz._-"); /* without a separator, a secret may follow */
    keys->is_out_of_memory |= text == NULL || config_problem_add(keys->problems, keys->arena, is_error, line,
                                                                 "%.*s: %s", shown, key, text) != ERR_OK;
}

/* Without the blanks around it. NULL: it is not set, or empty. */
static const char *librdkafka_value(const struct librdkafka_keys *keys, const char *key)
{
    struct slice value = slice_trim(slice_from_string(config_setting(keys->properties, key)));
    return value.length == 0 ? NULL : arena_string(keys->arena, value.data, value.length);
}

static bool librdkafka_value_is(const struct librdkafka_keys *keys, const char *key, const char *word)
{
    return words_equal(slice_from_string(librdkafka_value(keys, key)), word);
}

static void librdkafka_set(struct librdkafka_keys *keys, const char *java_key, const char *value)
{
    if (value != NULL)
        keys->is_out_of_memory |= config_fill_in(java_key, value, keys->arena, keys->properties) != ERR_OK;
}

/* Warns if the file has another key that counts instead. */
static bool librdkafka_is_overridden(struct librdkafka_keys *keys, const char *key, const char *other_key)
{
    const char *value = librdkafka_value(keys, key), *other = librdkafka_value(keys, other_key);
    if (other == NULL || !config_is_chosen(keys->properties, other_key))
        return false;
    if (value != NULL && strcmp(value, other) != 0)
        librdkafka_report(keys, false, key, arena_printf(keys->arena, "ignored, because %s is set", other_key));
    return true;
}

static void librdkafka_rename(struct librdkafka_keys *keys, const char *key, const char *java_key)
{
    if (!librdkafka_is_overridden(keys, key, java_key))
        librdkafka_set(keys, java_key, librdkafka_value(keys, key));
}

static const char *librdkafka_finish_text(struct librdkafka_keys *keys, struct buffer *text)
{
    struct slice kept = buffer_finish(text, keys->arena);
    keys->is_out_of_memory |= slice_is_null(kept);
    return (const char *)kept.data;
}

/* ---- TLS ---- */

struct librdkafka_directory {
    struct librdkafka_keys *keys;
    const char *path;
    struct buffer pem;
};

/* OpenSSL trusts only the files that `openssl rehash` has named, such as 5ed36f99.0, and skips broken links. */
static bool librdkafka_visit_certificate(void *context, const char *name, bool is_directory)
{
    struct librdkafka_directory *directory = context;
    struct librdkafka_keys *keys = directory->keys;
    if (strspn(name, "0123456789abcdef") != LIBRDKAFKA_HASH_DIGITS || name[LIBRDKAFKA_HASH_DIGITS] != '.')
        return true;
    const char *number = name + LIBRDKAFKA_HASH_DIGITS + 1;
    const char *path = arena_printf(keys->arena, "%s/%s", directory->path, name);
    if (path == NULL || number[0] == '\0' || number[strspn(number, "0123456789")] != '\0')
        return true;
    struct user_file file = user_file_read(keys->fs, keys->arena, path, LIBRDKAFKA_TEXT_MAX_BYTES);
    keys->is_out_of_memory |= file.err == ERR_NO_MEMORY;
    buffer_append(&directory->pem, file.text);
    return true;
}

static struct user_file librdkafka_read_location(struct librdkafka_keys *keys, const char *path)
{
    struct fs_info info;
    if (fs_info(keys->fs, path, &info) != ERR_OK || !info.is_directory)
        return user_file_read(keys->fs, keys->arena, path, LIBRDKAFKA_TEXT_MAX_BYTES);
    struct librdkafka_directory directory = {.keys = keys, .path = path};
    buffer_init(&directory.pem, keys->arena->mem, LIBRDKAFKA_TEXT_MAX_BYTES);
    enum err err = fs_list(keys->fs, path, librdkafka_visit_certificate, &directory);
    struct slice text = slice_from_string(librdkafka_finish_text(keys, &directory.pem));
    if (err == ERR_OK && text.length == 0)
        return (struct user_file){.err = ERR_NOT_FOUND, .problem = "it is a directory without hashed certificates"};
    return (struct user_file){.text = text, .err = err, .problem = err_text(err)};
}

/* The PEM text that one of the two keys gives, or NULL. The location "probe" stands for the system's authorities. */
static const char *librdkafka_pem(struct librdkafka_keys *keys, const char *location_key, const char *pem_key)
{
    const char *path = librdkafka_value(keys, location_key);
    if (librdkafka_is_overridden(keys, location_key, pem_key) || path == NULL || strcmp(path, "probe") == 0)
        return librdkafka_value(keys, pem_key);
    struct user_file file = librdkafka_read_location(keys, path);
    if (file.err == ERR_OK && strstr((const char *)file.text.data, "-----BEGIN ") != NULL)
        return (const char *)file.text.data;
    const char *problem = file.err == ERR_OK ? "it has no PEM text" : file.problem;
    librdkafka_report(keys, true, location_key, arena_printf(keys->arena, "cannot read %.200s: %s", path, problem));
    return NULL;
}

static const struct librdkafka_store {
    const char *location_key, *pem_key, *java_location_key, *java_pem_key;
} librdkafka_stores[] = {
    {"ssl.ca.location", "ssl.ca.pem", "ssl.truststore.location", "ssl.truststore.certificates"},
    {"ssl.certificate.location", "ssl.certificate.pem", "ssl.keystore.location", "ssl.keystore.certificate.chain"},
    {"ssl.key.location", "ssl.key.pem", "ssl.keystore.location", "ssl.keystore.key"},
};

static void librdkafka_translate_store(struct librdkafka_keys *keys, const struct librdkafka_store *store)
{
    const char *path = config_setting(keys->properties, store->location_key);
    const char *key =
        path == NULL || librdkafka_value(keys, store->pem_key) != NULL ? store->pem_key : store->location_key;
    if (config_setting(keys->properties, key) == NULL ||
        librdkafka_is_overridden(keys, key, store->java_location_key) ||
        librdkafka_is_overridden(keys, key, store->java_pem_key))
        return;
    if (librdkafka_value(keys, key) == NULL)
        librdkafka_report(keys, false, key, "ignored, because it is empty");
    else if (path != NULL && strstr(path, "-----BEGIN ") != NULL) /* it must not be printed as a path */
        librdkafka_report(keys, true, store->location_key, "the value must be a path, not PEM text");
    else
        librdkafka_set(keys, store->java_pem_key, librdkafka_pem(keys, store->location_key, store->pem_key));
}

static bool librdkafka_is_known_tls_key(const char *name)
{
#define S(field, key) key,
    static const char *const used[] = {TLS_SETTING_TABLE(S)};
#undef S
    /* These only select parts of Java's runtime. */
    static const char *const harmless[] = {"ssl.protocol", "ssl.provider", "ssl.keymanager.algorithm",
                                           "ssl.trustmanager.algorithm", "ssl.secure.random.implementation"};
    bool is_known = false;
    for (size_t i = 0; i < COUNT_OF(used); i++)
        is_known |= strcmp(name, used[i]) == 0;
    for (size_t i = 0; i < COUNT_OF(harmless); i++)
        is_known |= strcmp(name, harmless[i]) == 0;
    for (size_t i = 0; i < COUNT_OF(librdkafka_stores); i++)
        is_known |=
            strcmp(name, librdkafka_stores[i].location_key) == 0 || strcmp(name, librdkafka_stores[i].pem_key) == 0;
    return is_known;
}

static void librdkafka_translate_tls(struct librdkafka_keys *keys)
{
    static const char verification_key[] = "enable.ssl.certificate.verification";
    static const char identification_key[] = "ssl.endpoint.identification.algorithm";
    for (size_t i = 0; i < COUNT_OF(librdkafka_stores); i++)
        librdkafka_translate_store(keys, &librdkafka_stores[i]);
    if (librdkafka_value_is(keys, identification_key, "none"))
        librdkafka_set(keys, identification_key, "");
    if (librdkafka_value(keys, verification_key) != NULL && !librdkafka_value_is(keys, verification_key, "true"))
        librdkafka_report(keys, false, verification_key,
                          "ignored, because certificates are always verified; name the authority in ssl.ca.location");
    for (int i = 0; i < keys->properties->count; i++) {
        const char *name = keys->properties->items[i].name;
        if (string_starts_with(name, "ssl") && !librdkafka_is_known_tls_key(name))
            librdkafka_report(keys, false, name, "ignored, because the key is unknown or not supported");
    }
}

/* ---- SASL ---- */

static void librdkafka_add_quoted(struct buffer *jaas, struct slice text)
{
    buffer_append(jaas, SLICE_LITERAL("\""));
    for (size_t i = 0; i < text.length; i++) {
        uint8_t c = text.data[i], escape[] = {'\\', c == '\n' ? 'n' : c == '\r' ? 'r' : c};
        bool is_special = c == '\\' || c == '"' || c == '\n' || c == '\r';
        buffer_append(jaas, is_special ? slice_of(escape, sizeof escape) : slice_of(&c, 1));
    }
    buffer_append(jaas, SLICE_LITERAL("\""));
}

static void librdkafka_add_option(struct buffer *jaas, const char *name, const char *value)
{
    if (name == NULL || value == NULL)
        return;
    buffer_append(jaas, SLICE_LITERAL(" "));
    librdkafka_add_quoted(jaas, slice_from_string(name));
    buffer_append(jaas, SLICE_LITERAL("="));
    librdkafka_add_quoted(jaas, slice_from_string(value));
}

static const char *librdkafka_require(struct librdkafka_keys *keys, const char *key)
{
    const char *value = librdkafka_value(keys, key);
    if (value == NULL)
        librdkafka_report(keys, true, key, "the login needs this key");
    else if (config_has_placeholder(slice_from_string(value)))
        librdkafka_report(keys, true, key,
                          "the value has a ${...} placeholder whose provider is not in config.providers");
    return value;
}

/* The login does not compare the module with the mechanism, so this one serves SCRAM too. */
static void librdkafka_write_password(struct librdkafka_keys *keys, struct buffer *jaas)
{
    librdkafka_require(keys, "sasl.mechanism");
    buffer_append(jaas, SLICE_LITERAL(LIBRDKAFKA_MODULES "plain.PlainLoginModule required"));
    librdkafka_add_option(jaas, "username", librdkafka_require(keys, "sasl.username"));
    librdkafka_add_option(jaas, "password", librdkafka_require(keys, "sasl.password"));
}

static void librdkafka_write_oauthbearer(struct librdkafka_keys *keys, struct buffer *jaas)
{
    static const char extensions_key[] = "sasl.oauthbearer.extensions", secret_key[] = "sasl.oauthbearer.client.secret";
    librdkafka_require(keys, "sasl.oauthbearer.token.endpoint.url");
    librdkafka_rename(keys, "sasl.oauthbearer.client.id", "sasl.oauthbearer.client.credentials.client.id");
    if (librdkafka_value(keys, secret_key) != NULL)
        librdkafka_require(keys, secret_key);
    librdkafka_rename(keys, secret_key, "sasl.oauthbearer.client.credentials.client.secret");
    buffer_append(jaas, SLICE_LITERAL(LIBRDKAFKA_MODULES "oauthbearer.OAuthBearerLoginModule required"));
    librdkafka_add_option(jaas, "ssl.truststore.certificates",
                          librdkafka_pem(keys, "https.ca.location", "https.ca.pem"));
    struct slice item;
    for (const char *rest = librdkafka_value(keys, extensions_key); rest != NULL && words_next_item(&rest, &item);) {
        char *name = arena_printf(keys->arena, "extension_%.*s", SLICE_ARG(item));
        char *equals = name == NULL ? NULL : strchr(name, '=');
        if (equals == NULL) {
            librdkafka_report(keys, true, extensions_key, "expected a list of NAME=VALUE");
            return;
        }
        *equals = '\0';
        librdkafka_add_option(jaas, name, equals + 1);
    }
}

static void librdkafka_write_kerberos(struct librdkafka_keys *keys, struct buffer *jaas)
{
    const char *keytab = librdkafka_value(keys, "sasl.kerberos.keytab");
    const char *service = librdkafka_value(keys, "sasl.kerberos.service.name");
    buffer_append(jaas, SLICE_LITERAL("com.sun.security.auth.module.Krb5LoginModule required"));
    librdkafka_add_option(jaas, "serviceName", service != NULL ? service : "kafka");
    librdkafka_add_option(jaas, "principal", librdkafka_value(keys, "sasl.kerberos.principal"));
    librdkafka_add_option(jaas, keytab != NULL ? "useKeyTab" : "useTicketCache", "true");
    librdkafka_add_option(jaas, "keyTab", keytab);
}

/* The first row counts whose key is set, unless the file names a mechanism of another kind. */
static const struct librdkafka_login {
    const char *key, *mechanism_prefix;
    void (*write)(struct librdkafka_keys *keys, struct buffer *jaas);
} librdkafka_logins[] = {
    {"sasl.kerberos.keytab", "GSSAPI", librdkafka_write_kerberos},
    {"sasl.kerberos.principal", "GSSAPI", librdkafka_write_kerberos},
    {"sasl.mechanisms", "GSSAPI", librdkafka_write_kerberos},
    {"sasl.username", "PLAIN", librdkafka_write_password},
    {"sasl.username", "SCRAM", librdkafka_write_password},
    {"sasl.password", "PLAIN", librdkafka_write_password},
    {"sasl.password", "SCRAM", librdkafka_write_password},
    {"sasl.oauthbearer.method", "OAUTHBEARER", librdkafka_write_oauthbearer},
    {"sasl.oauthbearer.config", "OAUTHBEARER", librdkafka_write_oauthbearer},
};

static const struct librdkafka_login *librdkafka_find_login(const struct librdkafka_keys *keys)
{
    const char *mechanism = librdkafka_value(keys, "sasl.mechanism");
    for (size_t i = 0; i < COUNT_OF(librdkafka_logins); i++)
        if (librdkafka_value(keys, librdkafka_logins[i].key) != NULL &&
            (mechanism == NULL || string_starts_with(mechanism, librdkafka_logins[i].mechanism_prefix)))
            return &librdkafka_logins[i];
    return NULL;
}

static void librdkafka_translate_sasl(struct librdkafka_keys *keys)
{
    librdkafka_rename(keys, "sasl.mechanisms", "sasl.mechanism");
    const struct librdkafka_login *login = librdkafka_find_login(keys);
    if (login == NULL || librdkafka_is_overridden(keys, login->key, "sasl.jaas.config") ||
        librdkafka_is_overridden(keys, login->key, "ringmain.sasl.jaas.file"))
        return;
    struct buffer jaas;
    buffer_init(&jaas, keys->arena->mem, LIBRDKAFKA_TEXT_MAX_BYTES);
    login->write(keys, &jaas);
    buffer_append(&jaas, SLICE_LITERAL(";"));
    librdkafka_set(keys, "sasl.jaas.config", librdkafka_finish_text(keys, &jaas));
}

enum err librdkafka_keys_translate(struct fs *fs, struct arena *arena, struct config_settings *properties,
                                   struct config_problems *problems)
{
    struct librdkafka_keys keys = {.fs = fs, .arena = arena, .properties = properties, .problems = problems};
    bool uses_both = librdkafka_value_is(&keys, "security.protocol", "SASL_SSL");
    librdkafka_rename(&keys, "metadata.broker.list", "bootstrap.servers");
    if (uses_both || librdkafka_value_is(&keys, "security.protocol", "SSL"))
        librdkafka_translate_tls(&keys);
    if (uses_both || librdkafka_value_is(&keys, "security.protocol", "SASL_PLAINTEXT"))
        librdkafka_translate_sasl(&keys);
    if (keys.is_out_of_memory || arena->failed)
        return ERR_NO_MEMORY;
    return problems->error_count > 0 ? ERR_INVALID : ERR_OK;
}
