/* net/http/response.h -- queues HTTP responses, all with the headers that keep browsers from running or framing them.
 *
 * Threads: the one that runs the connection's daemon. Errors: MHD_NO, which closes the connection.
 */
#ifndef RINGMAIN_NET_HTTP_RESPONSE_H
#define RINGMAIN_NET_HTTP_RESPONSE_H

#include "io/base/bytes.h"

#include <microhttpd.h>

#define RESPONSE_TEXT    "text/plain; charset=utf-8"
#define RESPONSE_METRICS "text/plain; version=0.0.4; charset=utf-8"
#define RESPONSE_JSON    "application/json"

/* The body stays until the request has been completed. */
enum MHD_Result response_borrow(struct MHD_Connection *connection, unsigned status, const char *type,
                                struct slice body);
enum MHD_Result response_copy(struct MHD_Connection *connection, unsigned status, const char *type, struct slice body);
enum MHD_Result response_text(struct MHD_Connection *connection, unsigned status, const char *constant);

#endif
