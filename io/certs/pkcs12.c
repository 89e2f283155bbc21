/* Reads PKCS12 (RFC 7292) bag by bag. PKCS12_parse is not enough: Java's stores may have several keys, a key password
 * that differs from the store's, and an attribute that says which certificates are trusted. */
#include "io/certs/key_store_internal.h"

#include <openssl/pkcs12.h>

#define PKCS12_JAVA_TRUSTED_OID "2.16.840.1.113894.746875.1.1"

static bool pkcs12_is_marked_trusted(const PKCS12_SAFEBAG *bag)
{
    ASN1_OBJECT *mark = OBJ_txt2obj(PKCS12_JAVA_TRUSTED_OID, 1);
    bool is_marked = mark != NULL && X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), mark, -1) >= 0;
    ASN1_OBJECT_free(mark);
    return is_marked;
}

static bool pkcs12_is_key(const PKCS12_SAFEBAG *bag)
{
    return PKCS12_SAFEBAG_get_nid(bag) == NID_keyBag || PKCS12_SAFEBAG_get_nid(bag) == NID_pkcs8ShroudedKeyBag;
}

static bool pkcs12_is_certificate(const PKCS12_SAFEBAG *bag)
{
    return PKCS12_SAFEBAG_get_nid(bag) == NID_certBag && PKCS12_SAFEBAG_get_bag_nid(bag) == NID_x509Certificate;
}

static bool pkcs12_read_key(struct key_store_reader *reader, const PKCS12_SAFEBAG *bag)
{
    if (PKCS12_SAFEBAG_get_nid(bag) == NID_keyBag)
        return key_store_add_key(reader, EVP_PKCS82PKEY(PKCS12_SAFEBAG_get0_p8inf(bag)));
    return key_store_add_encrypted_key(reader, PKCS12_SAFEBAG_get0_pkcs8(bag));
}

static bool pkcs12_read_bags(struct key_store_reader *reader, STACK_OF(PKCS12_SAFEBAG) * bags)
{
    bool has_key = false, is_read = true;
    for (int i = 0; is_read && i < sk_PKCS12_SAFEBAG_num(bags); i++) {
        const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, i);
        has_key = has_key || pkcs12_is_key(bag);
        if (pkcs12_is_key(bag) && key_store_wants_keys(reader))
            is_read = pkcs12_read_key(reader, bag);
        else if (pkcs12_is_certificate(bag) && PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) != NULL)
            is_read = key_store_add_certificate(reader, PKCS12_SAFEBAG_get1_cert(bag), KEY_STORE_TRUSTED);
    }
    for (int i = 0; is_read && i < sk_PKCS12_SAFEBAG_num(bags); i++) {
        const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, i);
        enum key_store_role role = !has_key || pkcs12_is_marked_trusted(bag) ? KEY_STORE_TRUSTED : KEY_STORE_ISSUER;
        if (pkcs12_is_certificate(bag) && PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) == NULL)
            is_read = key_store_add_certificate(reader, PKCS12_SAFEBAG_get1_cert(bag), role);
    }
    return is_read;
}

/* Moves the bags of one part of the file to `all`. */
static bool pkcs12_unpack(struct key_store_reader *reader, PKCS7 *part, STACK_OF(PKCS12_SAFEBAG) * all)
{
    STACK_OF(PKCS12_SAFEBAG) *bags = NULL;
    if (part->d.ptr != NULL && PKCS7_type_is_data(part)) {
        bags = PKCS12_unpack_p7data(part);
    } else if (part->d.ptr != NULL && PKCS7_type_is_encrypted(part) && part->d.encrypted->enc_data->enc_data != NULL) {
        const PKCS7_ENC_CONTENT *content = part->d.encrypted->enc_data;
        bags = key_store_decrypt(reader, content->algorithm, content->enc_data, &reader->passwords->store,
                                 ASN1_ITEM_rptr(PKCS12_SAFEBAGS));
        if (bags == NULL)
            return false;
    }
    if (bags == NULL)
        return key_store_fail(reader, "the PKCS12 store is damaged");
    while (sk_PKCS12_SAFEBAG_num(bags) > 0 && sk_PKCS12_SAFEBAG_push(all, sk_PKCS12_SAFEBAG_value(bags, 0)) > 0)
        (void)sk_PKCS12_SAFEBAG_shift(bags);
    bool is_moved = sk_PKCS12_SAFEBAG_num(bags) == 0;
    sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    return is_moved || key_store_fail(reader, "out of memory");
}

static bool pkcs12_read_file(struct key_store_reader *reader, PKCS12 *file)
{
    const struct tls_setting *password = &reader->passwords->store;
    STACK_OF(PKCS7) *parts = PKCS12_unpack_authsafes(file);
    STACK_OF(PKCS12_SAFEBAG) *bags = sk_PKCS12_SAFEBAG_new_null();
    bool is_read = (parts != NULL && bags != NULL) || key_store_fail(reader, "the PKCS12 store is damaged");
    if (is_read && password->value != NULL && PKCS12_mac_present(file) &&
        PKCS12_verify_mac(file, password->value, -1) != 1)
        is_read = key_store_fail_password(reader, password, "the store");
    for (int i = 0; is_read && i < sk_PKCS7_num(parts); i++)
        is_read = pkcs12_unpack(reader, sk_PKCS7_value(parts, i), bags);
    is_read = is_read && pkcs12_read_bags(reader, bags);
    sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    sk_PKCS7_pop_free(parts, PKCS7_free);
    return is_read;
}

bool pkcs12_read(struct key_store_reader *reader, struct slice bytes)
{
    PKCS12 *file = d2i_PKCS12(NULL, &bytes.data, (long)bytes.length);
    bool is_read = file != NULL ? pkcs12_read_file(reader, file)
                                : key_store_fail(reader, "it is a damaged PKCS12 store, or another kind of DER file");
    PKCS12_free(file);
    return is_read;
}
