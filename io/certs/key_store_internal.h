/* io/certs/key_store_internal.h -- what the readers of the three formats share. */
#ifndef RINGMAIN_IO_CERTS_KEY_STORE_INTERNAL_H
#define RINGMAIN_IO_CERTS_KEY_STORE_INTERNAL_H

#include "io/certs/key_store.h"

struct key_store_reader {
    struct key_store *store;
    const struct key_store_passwords *passwords;
    char *why;
};

enum key_store_role {
    KEY_STORE_TRUSTED, /* a certificate entry, or the first certificate of a key entry */
    KEY_STORE_ISSUER,  /* a further certificate of a key entry */
};

bool jks_read(struct key_store_reader *reader, struct slice bytes);
bool pkcs12_read(struct key_store_reader *reader, struct slice bytes);
bool pem_read(struct key_store_reader *reader, struct slice text);

/* These two fill in `why` and return false. */
bool key_store_fail(struct key_store_reader *reader, const char *format, ...) PRINTF_LIKE(2, 3);
bool key_store_fail_password(struct key_store_reader *reader, const struct tls_setting *password, const char *what);

/* Each takes over its argument, which is NULL if it could not be decoded. */
bool key_store_add_certificate(struct key_store_reader *reader, X509 *certificate, enum key_store_role role);
bool key_store_add_key(struct key_store_reader *reader, EVP_PKEY *key);

bool key_store_add_encrypted_key(struct key_store_reader *reader, const X509_SIG *encrypted);
EVP_PKEY *key_store_decode_key(struct slice pkcs8); /* NULL: not valid */
/* Decrypts password-based encryption and decodes the result as `item`. NULL: `why` is filled in. */
void *key_store_decrypt(struct key_store_reader *reader, const X509_ALGOR *algorithm, const ASN1_OCTET_STRING *data,
                        const struct tls_setting *password, const ASN1_ITEM *item);

static inline bool key_store_wants_keys(const struct key_store_reader *reader)
{
    return reader->passwords->key.key != NULL;
}

#endif
