/* io/real/http/url_transfer.h -- one HTTP or HTTPS request to an identity provider or a schema registry, with libcurl,
 * which is loaded on demand.
 *
 * A transfer advances in steps, so that a job need not hold its thread while the server is slow. A step may still take
 * tens of milliseconds for TLS, so none belongs on an event loop. Redirects are followed only for GET and only to
 * https. The proxy variables of the environment apply.
 *
 * Threads: any, one at a time for each transfer. Memory: libc's, at most max_bytes for the response.
 * Errors: `why` contains neither the URL nor the credentials.
 */
#ifndef RINGMAIN_IO_REAL_HTTP_URL_TRANSFER_H
#define RINGMAIN_IO_REAL_HTTP_URL_TRANSFER_H

#include "io/base/bytes.h"
#include "io/base/err.h"
#include "io/real/shared_library.h"

enum { URL_TRANSFER_WHY_SIZE = SHARED_LIBRARY_WHY_SIZE };

struct url_request {
    const char *url;
    const char *trusted_pem; /* NULL: the system's certificate authorities */
    bool skips_host_check;
    const char *user, *password; /* for Basic authentication; NULL: none */
    const char *form;            /* the body of a POST, URL-encoded; NULL: GET */
    int connect_timeout_ms, timeout_ms;
    size_t max_bytes;
};

struct url_transfer;

bool url_transfer_load(char why[URL_TRANSFER_WHY_SIZE]) MUST_CHECK; /* false: libcurl is not installed */
/* After url_transfer_load. The request is copied. NULL: out of memory. */
struct url_transfer *url_transfer_start(const struct url_request *request) MUST_CHECK;
/* Waits at most wait_ms. ERR_AGAIN: not finished. ERR_OK: *body is valid until url_transfer_end. ERR_ACCESS: a status
 * of 4xx, which a retry would not change. ERR_IO: any other failure. */
enum err url_transfer_advance(struct url_transfer *transfer, int wait_ms, struct slice *body,
                              char why[URL_TRANSFER_WHY_SIZE]) MUST_CHECK;
int url_transfer_status(const struct url_transfer *transfer); /* of a finished transfer; 0: there was no response */
void url_transfer_end(struct url_transfer *transfer);         /* may be NULL */

#endif
