#include "net/client/produce/transaction.h"

#include "core/wire/error.h"
#include "net/client/coordinator.h"
#include "net/client/consume/group_client.h"

enum { PAUSE_MS = 100, PRODUCE_ADDS_PARTITIONS = 12 };

/* ERR_OK: the coordinator's answer is transaction->error. */
typedef enum err transaction_ask(struct transaction *transaction, struct client *client, struct arena *arena,
                                 const void *request);

static enum err transaction_attempt(struct transaction *transaction, struct client *client, struct arena *arena,
                                    transaction_ask *ask, const void *request, int64_t until_ns)
{
    enum err err = ERR_OK;
    int timeout_ms = client->timeout_ms;
    client->timeout_ms = network_attempt_ms(timeout_ms, timeout_ms - (until_ns - io_now_ns(client->io)) / 1000000);
    arena_reset(arena);
    transaction->error = KAFKA_ERROR_NONE;
    if (transaction->coordinator == CLIENT_ANY_BROKER)
        err = client_find_coordinator(client, CLIENT_COORDINATOR_TRANSACTION, transaction->id, arena,
                                      &transaction->coordinator, &transaction->error);
    if (err == ERR_OK)
        err = ask(transaction, client, arena, request);
    client->timeout_ms = timeout_ms;
    return transaction->error != KAFKA_ERROR_NONE ? ERR_OK : err;
}

/* Until the coordinator has done it, refused it for good, or the client's timeout has passed. An answer that was lost
 * is asked for again: the coordinator knows a second try. */
static enum err insist(struct transaction *transaction, struct client *client, struct arena *arena,
                       transaction_ask *ask, const void *request)
{
    int64_t until_ns = io_now_ns(client->io) + (int64_t)client->timeout_ms * 1000000;
    for (;;) {
        enum err err = transaction_attempt(transaction, client, arena, ask, request, until_ns);
        if (err == ERR_OK && transaction->error == KAFKA_ERROR_NONE)
            return ERR_OK;
        bool fatal = err == ERR_INVALID || err == ERR_UNSUPPORTED || err == ERR_NO_MEMORY;
        bool again = err == ERR_OK ? kafka_error_retriable(transaction->error) : !fatal;
        if (!again || client_gives_up(client, until_ns))
            return err == ERR_OK ? ERR_INVALID : err;
        if (err != ERR_OK || transaction->error != KAFKA_ERROR_CONCURRENT_TRANSACTIONS)
            transaction->coordinator = CLIENT_ANY_BROKER;
        client_retry(client, PAUSE_MS, until_ns, err == ERR_OK ? transaction->error : KAFKA_ERROR_NONE);
    }
}

static enum err ask_producer_id(struct transaction *transaction, struct client *client, struct arena *arena,
                                const void *request)
{
    struct init_producer_id_response response;
    if (client_version(client, transaction->coordinator, API_INIT_PRODUCER_ID) == CLIENT_NOT_THERE)
        return ERR_CLOSED;
    int version = client_version(client, transaction->coordinator, API_PRODUCE);
    if (version >= 0 && version < PRODUCE_ADDS_PARTITIONS)
        return ERR_UNSUPPORTED;
    enum err err = client_call(client, transaction->coordinator, API_INIT_PRODUCER_ID, request, &response, arena);
    if (err != ERR_OK)
        return err;
    transaction->error = response.error_code;
    transaction->producer_id = response.producer_id;
    transaction->producer_epoch = response.producer_epoch;
    return ERR_OK;
}

enum err transaction_open(struct transaction *transaction, struct client *client, struct arena *arena, struct slice id,
                          int32_t timeout_ms)
{
    *transaction =
        (struct transaction){.id = id, .producer_id = -1, .producer_epoch = -1, .coordinator = CLIENT_ANY_BROKER};
    struct init_producer_id_request request;
    WIRE_DEFAULTS(init_producer_id_request_schema, &request);
    request.transactional_id = id;
    request.transaction_timeout_ms = timeout_ms;
    return insist(transaction, client, arena, ask_producer_id, &request);
}

static enum err ask_end(struct transaction *transaction, struct client *client, struct arena *arena,
                        const void *request)
{
    struct end_txn_response response;
    enum err err = client_call(client, transaction->coordinator, API_END_TXN, request, &response, arena);
    if (err != ERR_OK)
        return err;
    transaction->error = response.error_code;
    if (response.error_code == KAFKA_ERROR_NONE && response.producer_id >= 0) { /* each transaction has its own epoch */
        transaction->producer_id = response.producer_id;
        transaction->producer_epoch = response.producer_epoch;
    }
    return ERR_OK;
}

enum err transaction_end(struct transaction *transaction, struct client *client, struct arena *arena, bool commit)
{
    struct end_txn_request request = {.transactional_id = transaction->id,
                                      .producer_id = transaction->producer_id,
                                      .producer_epoch = transaction->producer_epoch,
                                      .committed = commit};
    return insist(transaction, client, arena, ask_end, &request);
}

/* ---- offsets ---- */

static void transaction_offsets_done(struct group_client_call *call)
{
    MAYBE(call->error == KAFKA_ERROR_NONE); /* transaction_await looks at it */
}

static enum err transaction_await(struct transaction *transaction, struct client *client,
                                  const struct group_client_call *call)
{
    while (group_client_is_in_flight(call) && client->interrupts == 0)
        client->turn(client);
    if (group_client_is_in_flight(call))
        return ERR_CANCELED;
    if (call->why != NULL) {
        why_set(client->why, "%s", call->why);
        return call->exchange.err;
    }
    transaction->error = call->error;
    return call->error == KAFKA_ERROR_NONE ? ERR_OK : ERR_INVALID;
}

/* The connection to the group's coordinator is the client's, since a stream of transactions uses it again and again. */
static enum err transaction_group_client(struct client *client, struct slice group, struct group_client *coordinator)
{
    struct network *network = client_network(client);
    if (network == NULL)
        return ERR_NO_MEMORY;
    group_client_init_shared(coordinator, network, group);
    return ERR_OK;
}

enum err transaction_add_offsets(struct transaction *transaction, struct client *client, struct slice group,
                                 const struct group_position *positions, int32_t count)
{
    struct group_client coordinator;
    struct group_client_call call = {.done = transaction_offsets_done};
    struct txn_offset_commit_request request;
    WIRE_DEFAULTS(txn_offset_commit_request_schema, &request);
    request.transactional_id = transaction->id;
    request.producer_id = transaction->producer_id;
    request.producer_epoch = transaction->producer_epoch;
    enum err err = transaction_group_client(client, group, &coordinator);
    if (err == ERR_OK)
        err = group_client_commit_in_transaction(&coordinator, &call, &request, positions, count);
    if (err == ERR_OK)
        err = transaction_await(transaction, client, &call);
    group_client_release(&call);
    return err;
}

enum err transaction_read_offsets(struct transaction *transaction, struct client *client, struct arena *arena,
                                  struct slice group, struct group_position *positions, int32_t count)
{
    struct group_client coordinator;
    struct group_client_call call = {.done = transaction_offsets_done};
    enum err err = transaction_group_client(client, group, &coordinator);
    if (err == ERR_OK)
        err = group_client_fetch(&coordinator, &call, positions, count);
    if (err == ERR_OK)
        err = transaction_await(transaction, client, &call);
    for (int32_t i = 0; i < count; i++) {
        struct slice metadata = err == ERR_OK ? positions[i].metadata : SLICE_NULL;
        positions[i].metadata = slice_of(arena_copy(arena, metadata.data, metadata.length), metadata.length);
        err = err == ERR_OK && positions[i].metadata.data == NULL ? ERR_NO_MEMORY : err;
    }
    group_client_release(&call);
    return err;
}
