/* core/clients/client_selection.h -- the clients that an operator has named with --user, --client-id and --ip.
 *
 * Threads: any. Memory: a selection borrows its texts.
 */
#ifndef RINGMAIN_CORE_CLIENTS_CLIENT_SELECTION_H
#define RINGMAIN_CORE_CLIENTS_CLIENT_SELECTION_H

#include "core/clients/client_summary.h"

/* A client must match each part that is not empty. A client id that ends with * is a prefix. */
struct client_selection {
    struct slice user, client_id, address;
};

/* Reads the address, the user and the client id, each from its own line. False: there are fewer lines. */
bool client_selection_parse(struct client_selection *selection, struct slice text) MUST_CHECK;
bool client_selection_has_id(const struct client_selection *selection, const struct client_key *key);
/* Also true for a key of several clients of which one may match. */
bool client_selection_may_match(const struct client_selection *selection, const struct client_key *key);

static inline bool client_selection_is_empty(const struct client_selection *selection)
{
    return selection->address.length + selection->user.length + selection->client_id.length == 0;
}

#endif
