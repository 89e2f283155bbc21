#include "net/handlers/cluster/disconnect_clients.h"

#include "core/clients/client_name.h"
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "core/wire/text.h"
#include "io/reactor/diag.h"
#include "io/reactor/scatter.h"
#include "net/broker/shard.h"
#include "net/conn/conn_clients.h"

#include <stdio.h>

struct disconnect_clients {
    struct io_call call; /* visits the data shards in turn */
    struct request *request;
    struct shard *shard;
    struct request_session caller;
    struct conn_selection selection;
    int32_t closed_count;
    char text[3 * CLIENT_USER_SIZE + 64]; /* the command, for the logs */
};

static void disconnect_clients_respond(struct request *request, int16_t error, int32_t closed_count)
{
    char report[32];
    snprintf(report, sizeof report, "{\"connections\":%d}", (int)closed_count);
    cluster_view_respond(request, error, SLICE_NULL, slice_from_string(report));
}

static void disconnect_clients_close(struct io_call *call)
{
    struct disconnect_clients *state = CONTAINER_OF(call, struct disconnect_clients, call);
    state->closed_count += conn_clients_disconnect(&state->shard->server, &state->selection);
    io_call_release(call);
}

static void disconnect_clients_close_done(struct io_call *call)
{
    struct disconnect_clients *state = CONTAINER_OF(call, struct disconnect_clients, call);
    struct request *request = state->request;
    const struct client_name name = {
        .user = state->caller.principal.name, .client_id = request->header.client_id, .address = &state->caller.peer};
    char sender[CLIENT_NAME_SIZE];
    if (++state->shard != request->shard) {
        io_call_start(request->io, state->shard->index, call);
        return;
    }
    DIAG(request->io, DIAG_INFO, "disconnected clients", "command=\"%s\" connections=%d %s", state->text,
         (int)state->closed_count, client_name_format(name, sender));
    disconnect_clients_respond(request, KAFKA_ERROR_NONE, state->closed_count);
}

static void disconnect_clients_add_option(struct disconnect_clients *state, const char *option, struct slice value)
{
    char quotable[CLIENT_USER_SIZE];
    size_t length = strlen(state->text);
    if (value.length > 0)
        snprintf(state->text + length, sizeof state->text - length, " %s '%s'", option,
                 text_quotable(value, quotable, sizeof quotable));
}

/* False: it is malformed, or selects every client. */
static bool disconnect_clients_parse(struct disconnect_clients *state, struct slice subject)
{
    struct client_selection *selection = &state->selection.clients;
    if (!client_selection_parse(selection, subject))
        return false;
    state->selection.spared = &state->request->session->peer;
    disconnect_clients_add_option(state, "--user", selection->user);
    disconnect_clients_add_option(state, "--client-id", selection->client_id);
    disconnect_clients_add_option(state, "--ip", selection->address);
    return !client_selection_is_empty(selection);
}

void disconnect_clients_handle(const struct cluster_view_call *call)
{
    struct request *request = call->request;
    struct disconnect_clients *state = ARENA_NEW(&request->arena, struct disconnect_clients);
    if (state == NULL) {
        request_close(request);
        return;
    }
    *state =
        (struct disconnect_clients){.call = {.run = disconnect_clients_close, .back = disconnect_clients_close_done},
                                    .request = request,
                                    .shard = &request->shard->broker->shards[0],
                                    .caller = call->caller,
                                    .text = "client disconnect"};
    if (!disconnect_clients_parse(state, call->subject))
        disconnect_clients_respond(request, KAFKA_ERROR_INVALID_REQUEST, 0);
    else if (!cluster_view_call_is_allowed(call, state->text))
        disconnect_clients_respond(request, KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED, 0);
    else
        io_call_start(request->io, 0, &state->call);
}
