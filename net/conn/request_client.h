/* net/conn/request_client.h -- the client of a request, for log lines (core/clients/client_name.h).
 *
 * Threads: the shard that handles the request. Memory: a name is valid for as long as the request.
 */
#ifndef RINGMAIN_NET_CONN_REQUEST_CLIENT_H
#define RINGMAIN_NET_CONN_REQUEST_CLIENT_H

#include "core/clients/client_name.h"
#include "net/conn/request.h"

static inline struct client_name request_client_name(const struct request *request)
{
    return (struct client_name){.user = request->session->principal.name,
                                .client_id = request->header.client_id,
                                .address = &request->session->peer};
}

#endif
