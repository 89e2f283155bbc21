#include "io/certs/subject_name.h"

#include "io/base/check.h"

#include <stdbool.h>
#include <string.h>

static const char *subject_name_keyword(const ASN1_OBJECT *type)
{
    static const struct {
        int nid;
        const char *keyword;
    } keywords[] = {{NID_commonName, "CN"},
                    {NID_localityName, "L"},
                    {NID_stateOrProvinceName, "ST"},
                    {NID_organizationName, "O"},
                    {NID_organizationalUnitName, "OU"},
                    {NID_countryName, "C"},
                    {NID_streetAddress, "STREET"},
                    {NID_domainComponent, "DC"},
                    {NID_userId, "UID"}};
    for (size_t i = 0; i < COUNT_OF(keywords); i++)
        if (keywords[i].nid == OBJ_obj2nid(type))
            return keywords[i].keyword;
    return NULL;
}

static bool subject_name_is_text(const ASN1_STRING *value)
{
    int type = ASN1_STRING_type(value);
    return type == V_ASN1_PRINTABLESTRING || type == V_ASN1_T61STRING || type == V_ASN1_IA5STRING ||
           type == V_ASN1_GENERALSTRING || type == V_ASN1_BMPSTRING || type == V_ASN1_UTF8STRING;
}

static bool subject_name_put_hex(BIO *out, const ASN1_STRING *value)
{
    unsigned char *der = NULL;
    int length = i2d_ASN1_PRINTABLE(value, &der);
    bool is_written = length > 0 && BIO_puts(out, "#") > 0;
    for (int i = 0; is_written && i < length; i++)
        is_written = BIO_printf(out, "%02x", der[i]) > 0;
    OPENSSL_free(der);
    return is_written;
}

static bool subject_name_put_text(BIO *out, const unsigned char *text, int length)
{
    int first = 0, end = length; /* white space before the one and from the other on is escaped */
    while (first < length && (text[first] == ' ' || text[first] == '\r'))
        first++;
    while (end > first && (text[end - 1] == ' ' || text[end - 1] == '\r'))
        end--;
    for (int i = 0; i < length; i++) {
        bool is_escaped = i < first || i >= end || strchr(",=+<>#;\"\\", text[i]) != NULL;
        int written = text[i] == '\0' ? BIO_puts(out, "\\00") : BIO_printf(out, is_escaped ? "\\%c" : "%c", text[i]);
        if (written <= 0)
            return false;
    }
    return true;
}

static bool subject_name_put_entry(BIO *out, const X509_NAME_ENTRY *entry)
{
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    const char *keyword = subject_name_keyword(X509_NAME_ENTRY_get_object(entry));
    char oid[256];
    int length = OBJ_obj2txt(oid, sizeof oid, X509_NAME_ENTRY_get_object(entry), 1);
    if (length <= 0 || length >= (int)sizeof oid || BIO_printf(out, "%s=", keyword != NULL ? keyword : oid) <= 0)
        return false;
    unsigned char *text = NULL;
    length = keyword != NULL && subject_name_is_text(value) ? ASN1_STRING_to_UTF8(&text, value) : -1;
    bool is_written = length >= 0 ? subject_name_put_text(out, text, length) : subject_name_put_hex(out, value);
    OPENSSL_free(text);
    return is_written;
}

/* The last relative name comes first, but the attributes within one keep their order. */
static bool subject_name_put(BIO *out, const X509_NAME *name)
{
    for (int end = X509_NAME_entry_count(name), first; end > 0; end = first) {
        int set = X509_NAME_ENTRY_set(X509_NAME_get_entry(name, end - 1));
        for (first = end - 1; first > 0 && X509_NAME_ENTRY_set(X509_NAME_get_entry(name, first - 1)) == set;)
            first--;
        for (int i = first; i < end; i++) {
            const char *separator = i + 1 < end ? "+" : first > 0 ? "," : NULL;
            if (!subject_name_put_entry(out, X509_NAME_get_entry(name, i)) ||
                (separator != NULL && BIO_puts(out, separator) <= 0))
                return false;
        }
    }
    return true;
}

char *subject_name_text(const X509_NAME *name)
{
    BIO *out = BIO_new(BIO_s_mem());
    char *data = NULL, *text = NULL;
    if (out != NULL && subject_name_put(out, name) && BIO_write(out, "", 1) == 1 && BIO_get_mem_data(out, &data) > 0)
        text = OPENSSL_strdup(data);
    BIO_free(out);
    return text;
}
