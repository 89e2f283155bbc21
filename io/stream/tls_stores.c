#include "io/stream/tls_stores.h"

#include "io/base/utf8.h"
#include "io/reactor/user_file.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

enum { TLS_PASSWORD_SIZE = 1024 };

enum err tls_explain(char *why, size_t size, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why, size, format, arguments);
    va_end(arguments);
    for (char *c = why; *c != '\0'; c++)
        if (*c == '"' || (unsigned char)*c < ' ' || *c == 0x7f)
            *c = *c == '"' ? '\'' : '?';
    return ERR_TLS;
}

/* Inline PEM is a secret, so only a location is shown with its value. */
static enum err tls_stores_blame(const struct tls_setting *location, const struct tls_setting *pem, const char *text,
                                 char why[WHY_SIZE])
{
    if (tls_setting_is_set(location))
        return tls_explain(why, WHY_SIZE, "%s=%.200s: %s", location->key, location->value, text);
    return tls_explain(why, WHY_SIZE, "%s: %s", pem->key, text);
}

enum err tls_stores_blame_keys(const struct tls_settings *settings, const char *text, char why[WHY_SIZE])
{
    return tls_stores_blame(&settings->keystore_location, &settings->keystore_chain, text, why);
}

static enum err tls_stores_check(const struct tls_setting *type, const struct tls_setting *location,
                                 const struct tls_setting *pem, char why[WHY_SIZE])
{
    if (tls_setting_is_set(location) && tls_setting_is_set(pem))
        return tls_explain(why, WHY_SIZE, "%s and %s are both set; remove one of them", location->key, pem->key);
    if (tls_setting_is_set(location) && strstr(location->value, "-----BEGIN ") != NULL)
        return tls_explain(why, WHY_SIZE, "%s must be the path of a file; PEM text belongs in %s", location->key,
                           pem->key);
    if (tls_setting_is_set(type) && strcasecmp(type->value, "JKS") != 0 && strcasecmp(type->value, "PKCS12") != 0 &&
        strcasecmp(type->value, "PEM") != 0)
        return tls_explain(why, WHY_SIZE, "%s=%.40s: only JKS, PKCS12 and PEM are supported", type->key, type->value);
    return ERR_OK;
}

/* What Java makes of a password in a UTF-8 properties file, which it reads as ISO 8859-1. False: that is the same. */
static bool tls_stores_reread_password(struct tls_setting *password, char text[TLS_PASSWORD_SIZE])
{
    size_t length = 0;
    if (password->value == NULL || strlen(password->value) >= TLS_PASSWORD_SIZE / 2)
        return false;
    for (const uint8_t *c = (const uint8_t *)password->value; *c != 0; c++)
        length += utf8_encode(*c, (uint8_t *)text + length);
    text[length] = '\0';
    bool differs = strcmp(text, password->value) != 0;
    password->value = text;
    return differs;
}

/* The store is still empty. */
static bool tls_stores_parse_file(struct key_store *store, struct slice bytes,
                                  const struct key_store_passwords *passwords, char why[WHY_SIZE])
{
    char store_text[TLS_PASSWORD_SIZE], key_text[TLS_PASSWORD_SIZE], ignored[WHY_SIZE];
    struct key_store_passwords reread = *passwords;
    if (key_store_parse(store, bytes, passwords, why))
        return true;
    bool differs = tls_stores_reread_password(&reread.store, store_text);
    differs |= tls_stores_reread_password(&reread.key, key_text);
    key_store_fini(store);
    bool is_read = differs && key_store_parse(store, bytes, &reread, ignored);
    OPENSSL_cleanse(store_text, sizeof store_text);
    OPENSSL_cleanse(key_text, sizeof key_text);
    return is_read;
}

static enum err tls_stores_read_file(const struct tls_setting *location, const struct key_store_passwords *passwords,
                                     struct fs *fs, struct mem *mem, struct key_store *store, char why[WHY_SIZE])
{
    char cause[WHY_SIZE];
    void *bytes;
    size_t length;
    enum err err = fs_read_file(fs, mem, location->value, TLS_STORE_MAX_BYTES, &bytes, &length);
    if (err != ERR_OK) {
        snprintf(cause, sizeof cause, "cannot read the file: %s",
                 err == ERR_LIMIT ? "it is larger than 8 MiB" : user_file_failure(fs, location->value, err));
        return tls_stores_blame(location, NULL, cause, why);
    }
    bool is_read = tls_stores_parse_file(store, slice_of(bytes, length), passwords, cause);
    OPENSSL_cleanse(bytes, length);
    mem_free(mem, bytes, length + 1);
    return is_read ? ERR_OK : tls_stores_blame(location, NULL, cause, why);
}

static enum err tls_stores_read_pem(const struct tls_setting *pem, const struct key_store_passwords *passwords,
                                    struct key_store *store, char why[WHY_SIZE])
{
    char cause[WHY_SIZE] = "the value is not PEM text; it must contain a BEGIN and an END line";
    if (strstr(pem->value, "-----BEGIN ") != NULL &&
        key_store_parse(store, slice_from_string(pem->value), passwords, cause))
        return ERR_OK;
    return tls_explain(why, WHY_SIZE, "%s: %s", pem->key, cause);
}

enum err tls_stores_load_keys(const struct tls_settings *settings, struct fs *fs, struct mem *mem,
                              struct key_store *store, char why[WHY_SIZE])
{
    const struct tls_setting *location = &settings->keystore_location, *key = &settings->keystore_key,
                             *chain = &settings->keystore_chain;
    bool shares_password = settings->key_password.value == NULL && settings->keystore_password.value != NULL;
    struct key_store_passwords passwords = {.store = settings->keystore_password,
                                            .key =
                                                shares_password ? settings->keystore_password : settings->key_password};
    if (!tls_setting_is_set(location) && !tls_setting_is_set(key) && !tls_setting_is_set(chain))
        return ERR_OK;
    enum err err = tls_stores_check(&settings->keystore_type, location, key, why);
    if (err != ERR_OK)
        return err;
    if (tls_setting_is_set(key) != tls_setting_is_set(chain))
        return tls_explain(why, WHY_SIZE, "%s and %s must be set together", key->key, chain->key);
    err = tls_setting_is_set(location) ? tls_stores_read_file(location, &passwords, fs, mem, store, why)
                                       : tls_stores_read_pem(key, &passwords, store, why);
    if (err == ERR_OK && store->key_count == 0)
        return tls_stores_blame(location, key, "it contains no private key", why);
    if (err == ERR_OK && tls_setting_is_set(chain))
        err = tls_stores_read_pem(chain, &(struct key_store_passwords){.store = passwords.store}, store, why);
    return err;
}

enum err tls_stores_load_trusted(const struct tls_settings *settings, struct fs *fs, struct mem *mem,
                                 struct key_store *store, char why[WHY_SIZE])
{
    const struct tls_setting *location = &settings->truststore_location, *pem = &settings->truststore_certificates;
    struct key_store_passwords passwords = {.store = settings->truststore_password};
    if (!tls_setting_is_set(location) && !tls_setting_is_set(pem))
        return ERR_OK;
    enum err err = tls_stores_check(&settings->truststore_type, location, pem, why);
    if (err == ERR_OK)
        err = tls_setting_is_set(location) ? tls_stores_read_file(location, &passwords, fs, mem, store, why)
                                           : tls_stores_read_pem(pem, &passwords, store, why);
    if (err == ERR_OK && sk_X509_num(store->trusted) <= 0)
        return tls_stores_blame(location, pem, "it contains no trusted certificate", why);
    return err;
}

bool tls_stores_digest(EVP_MD_CTX *digest, const struct tls_settings *settings)
{
    const char *const values[] = {
#define S(field, key) settings->field.value,
        TLS_SETTING_TABLE(S)
#undef S
    };
    for (size_t i = 0; i < COUNT_OF(values); i++) {
        const char *value = values[i] != NULL ? values[i] : "";
        if (EVP_DigestUpdate(digest, value, strlen(value) + 1) != 1)
            return false;
    }
    return true;
}
