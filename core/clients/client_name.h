/* core/clients/client_name.h -- how a log line names a client, and the line for a limit that it has reached.
 *
 *   level=warn msg="a limit was reached" limit="connections of one address" setting=max.connections.per.ip value=100
 *       action="refused the connection" peer=10.1.2.3 port=51312 client="app-7" user="alice"
 *
 * Parts that are not known are left out, and so is the user ANONYMOUS. Text chosen by a client is truncated and cannot
 * end its quotes. net/conn/request_client.h gives the name of a request's client.
 *
 * Threads: any shard, with its own io. Memory: none; a name borrows what it points to.
 */
#ifndef RINGMAIN_CORE_CLIENTS_CLIENT_NAME_H
#define RINGMAIN_CORE_CLIENTS_CLIENT_NAME_H

#include "io/reactor/io.h"

struct client_name {
    struct slice user, client_id;     /* empty: not known */
    const struct io_address *address; /* NULL: not known */
};

enum { CLIENT_NAME_PART_SIZE = 96, CLIENT_NAME_SIZE = 2 * CLIENT_NAME_PART_SIZE + IO_ADDRESS_TEXT_SIZE + 40 };

/* `peer=10.1.2.3 port=51312 client="app-7" user="alice"`, for a "%s" of DIAG. Returns `text`. */
const char *client_name_format(struct client_name name, char text[CLIENT_NAME_SIZE]);

struct client_limit {
    const char *what;    /* what is limited: "connections of one address" */
    const char *setting; /* the key that raises the limit */
    int64_t value;       /* the limit that is in effect */
    const char *action;  /* what happened to the client: "refused the connection" */
};

/* A warning. Each `what` has the rate limits of io/reactor/diag.h, and a line that is left out is not formatted. */
void client_limit_log(struct io *io, const struct client_limit *limit, struct client_name name);

#endif
