/* io/certs/subject_name.h -- a distinguished name as Java's X500Principal.getName() writes it (RFC 2253).
 *
 * ACLs and mapping rules that were written for Kafka contain this exact text. It differs from OpenSSL's: only nine
 * attribute types have a keyword, '=' and '#' are escaped anywhere, and characters beyond ASCII are not escaped.
 *
 * Core: pure; any thread. Memory: OpenSSL's.
 */
#ifndef RINGMAIN_IO_CERTS_SUBJECT_NAME_H
#define RINGMAIN_IO_CERTS_SUBJECT_NAME_H

#include <openssl/x509.h>

/* UTF-8; free it with OPENSSL_free. NULL: out of memory. */
char *subject_name_text(const X509_NAME *name);

#endif
