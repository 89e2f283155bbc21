/* Reads PEM text (RFC 7468). In a properties file blanks stand for the line breaks, which OpenSSL does not accept, so
 * each block is laid out again before OpenSSL decodes it. Text between the blocks and other kinds of block are skipped.
 */
#include "io/certs/key_store_internal.h"

#include <openssl/pem.h>

enum { PEM_LINE_LENGTH = 64, PEM_LABEL_MAX = 64 };

struct pem_block {
    struct slice label;
    struct slice body;
};

/* The text before the mark; *rest continues behind it. Null: there is no such mark. */
static struct slice pem_take_until(struct slice *rest, const char *mark)
{
    const uint8_t *found = memmem(rest->data, rest->length, mark, strlen(mark));
    if (found == NULL)
        return SLICE_NULL;
    struct slice before = slice_of(rest->data, (size_t)(found - rest->data));
    *rest = slice_of(found + strlen(mark), rest->length - before.length - strlen(mark));
    return before;
}

static bool pem_contains(struct slice text, const char *part)
{
    return !slice_is_null(pem_take_until(&text, part));
}

/* OpenSSL's traditional encryption has header lines in the body. */
static bool pem_has_headers(const struct pem_block *block)
{
    return pem_contains(block->body, "Proc-Type:");
}

static bool pem_write_base64(BIO *bio, struct slice body)
{
    char line[PEM_LINE_LENGTH + 1] = {'\n'};
    int length = 1;
    for (size_t i = 0; i < body.length; i++) {
        if (body.data[i] > ' ')
            line[length++] = (char)body.data[i];
        if (length == (int)sizeof line) {
            if (BIO_write(bio, line, length) != length)
                return false;
            length = 1;
        }
    }
    return BIO_write(bio, line, length) == length && (length == 1 || BIO_puts(bio, "\n") == 1);
}

static BIO *pem_lay_out(const struct pem_block *block)
{
    BIO *bio = BIO_new(BIO_s_secmem());
    bool is_written = bio != NULL && BIO_printf(bio, "-----BEGIN %.*s-----", SLICE_ARG(block->label)) > 0 &&
                      (pem_has_headers(block) ? BIO_write(bio, block->body.data, (int)block->body.length) > 0
                                              : pem_write_base64(bio, block->body)) &&
                      BIO_printf(bio, "-----END %.*s-----\n", SLICE_ARG(block->label)) > 0;
    if (is_written)
        return bio;
    BIO_free(bio);
    return NULL;
}

/* Without a callback OpenSSL would ask on the terminal. */
static int pem_give_password(char *buffer, int size, int is_writing, void *context)
{
    const struct key_store_reader *reader = context;
    const char *password = reader->passwords->key.value;
    if (password == NULL || strlen(password) >= (size_t)size)
        return -1;
    memcpy(buffer, password, strlen(password) + 1);
    return (int)strlen(password);
}

static bool pem_read_key(struct key_store_reader *reader, const struct pem_block *block, BIO *bio)
{
    if (slice_equal_string(block->label, "ENCRYPTED PRIVATE KEY")) {
        X509_SIG *encrypted = PEM_read_bio_PKCS8(bio, NULL, pem_give_password, reader);
        bool is_added = key_store_add_encrypted_key(reader, encrypted);
        X509_SIG_free(encrypted);
        return is_added;
    }
    EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, pem_give_password, reader);
    if (key == NULL && pem_has_headers(block))
        return key_store_fail_password(reader, &reader->passwords->key, "the private key");
    return key_store_add_key(reader, key);
}

static bool pem_read_block(struct key_store_reader *reader, const struct pem_block *block)
{
    bool is_key = pem_contains(block->label, "PRIVATE KEY") && key_store_wants_keys(reader);
    if (!is_key && !slice_equal_string(block->label, "CERTIFICATE") &&
        !slice_equal_string(block->label, "TRUSTED CERTIFICATE"))
        return true;
    BIO *bio = pem_lay_out(block);
    if (bio == NULL)
        return key_store_fail(reader, "out of memory");
    bool is_read = is_key ? pem_read_key(reader, block, bio)
                          : key_store_add_certificate(
                                reader, PEM_read_bio_X509_AUX(bio, NULL, pem_give_password, reader), KEY_STORE_TRUSTED);
    BIO_free(bio);
    return is_read;
}

bool pem_read(struct key_store_reader *reader, struct slice text)
{
    while (!slice_is_null(pem_take_until(&text, "-----BEGIN "))) {
        struct pem_block block = {.label = pem_take_until(&text, "-----")};
        block.body = pem_take_until(&text, "-----END ");
        if (slice_is_null(block.label) || block.label.length > PEM_LABEL_MAX || slice_is_null(block.body) ||
            pem_contains(block.body, "-----BEGIN "))
            return key_store_fail(reader, "the PEM text is damaged: a BEGIN line has no END line");
        if (!pem_read_block(reader, &block))
            return false;
    }
    return true;
}
