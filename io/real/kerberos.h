/* io/real/kerberos.h -- the SASL mechanism GSSAPI (RFC 4752) with MIT Kerberos, which is loaded on demand.
 *
 *   client: the service ticket      ->  server: its own proof
 *   client: an empty message        ->  server: "no security layer", wrapped in the session key
 *   client: its agreement, wrapped  ->  done
 *
 * The server only reads its keytab. The client gets its tickets from the KDC named in krb5.conf ($KRB5_CONFIG). With a
 * keytab, a thread renews them after half of their lifetime, so only the first login to a service waits for the KDC.
 * Threads: any, one at a time for each exchange. All calls but kerberos_end block. Memory: the library's, and
 * from malloc a record for each keytab and service, which is never freed.
 */
#ifndef RINGMAIN_IO_REAL_KERBEROS_H
#define RINGMAIN_IO_REAL_KERBEROS_H

#include "io/base/bytes.h"
#include "io/base/page.h"
#include "io/base/why.h"
#include "io/real/shared_library.h"

enum { KERBEROS_NAME_SIZE = 1024 };

struct kerberos_identity {
    const char *principal;    /* NULL: the default of the ticket cache or keytab */
    const char *keytab;       /* a path. NULL: a server uses the default keytab, and a client its ticket cache */
    const char *ticket_cache; /* NULL: the default */
};

enum kerberos_status { KERBEROS_CONTINUE, KERBEROS_DONE, KERBEROS_FAILED };

/* One exchange. Zero-initialise. */
struct kerberos {
    char client[KERBEROS_NAME_SIZE]; /* on the server, when it is done: name[/host]@REALM */
    char why[WHY_SIZE];              /* after a failure */
    void *_credential, *_context;
    int _stage;
    uint32_t _lifetime_s; /* of the client's service ticket */
    bool _is_service_unknown;
};

/* Loads the library. With an identity, also checks that its keytab has a key for the principal. */
bool kerberos_load(const struct kerberos_identity *server, char why[WHY_SIZE]) MUST_CHECK;
bool kerberos_default_realm(char realm[KERBEROS_NAME_SIZE]) MUST_CHECK; /* false: krb5.conf names none */

/* `out` takes the message for the peer; the input may be in its buffer. The client's last message is DONE. */
enum kerberos_status kerberos_server_step(struct kerberos *kerberos, const struct kerberos_identity *identity,
                                          struct slice input, struct page *out) MUST_CHECK;
/* service: "kafka/HOST". */
enum kerberos_status kerberos_client_step(struct kerberos *kerberos, const struct kerberos_identity *identity,
                                          const char *service, struct slice input, struct page *out) MUST_CHECK;
void kerberos_end(struct kerberos *kerberos);

#endif
