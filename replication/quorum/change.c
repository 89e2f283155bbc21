/* AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter on the leader (KIP-853). The checks are in Kafka's order
 * (AddVoterHandler, RemoveVoterHandler, UpdateVoterHandler). The response waits until the new voters have committed. */
#include "replication/quorum/internal.h"

#include "core/wire/error.h"
#include "core/wire/messages.h"

static void finish(struct quorum_change *change, int16_t error, const char *why)
{
    struct quorum *quorum = change->_quorum;
    if (quorum->changes.open == change)
        quorum->changes.open = NULL;
    change->error = error;
    change->why = why;
    change->done(change);
}

static void begin(struct quorum *quorum, struct quorum_change *change)
{
    change->_quorum = quorum;
    change->_offset = -1;
    change->_until_ms = quorum_now_ms(quorum) + quorum->raft.settings.request_timeout_ms;
}

/* The checks that do not depend on the voter set. */
static int16_t refuse_early(const struct quorum *quorum, const struct quorum_change *change, const char **why)
{
    bool can_lead = !quorum->is_alone && quorum->is_started && !quorum->failed;
    int16_t error =
        can_lead ? raft_refuse_unless_leading(&quorum->raft, RAFT_NONE) : KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    if (error != KAFKA_ERROR_NONE)
        return error;
    if (change->key.id < 0 || uuid_is_zero(change->key.directory)) {
        *why = "The voter's id or directory id is not valid.";
        return KAFKA_ERROR_INVALID_REQUEST;
    }
    if (quorum->changes.open != NULL) {
        *why = "Request timed out waiting for leader to handle previous voter change request.";
        return KAFKA_ERROR_REQUEST_TIMED_OUT;
    }
    if (raft_reported_watermark(&quorum->raft) < 0) {
        *why = "Request timed out waiting for leader to establish HWM and fence previous voter changes.";
        return KAFKA_ERROR_REQUEST_TIMED_OUT;
    }
    if (quorum->kraft_version == 0) {
        *why = "Cluster doesn't support changing voters: its kraft.version is 0. Set it to 1 with kafka-features.";
        return KAFKA_ERROR_UNSUPPORTED_VERSION;
    }
    return KAFKA_ERROR_NONE;
}

enum err quorum_append_voters(struct quorum *quorum, const struct quorum_voters *next)
{
    struct wire_writer value;
    wire_writer_init(&value, quorum->mem);
    enum err err = quorum_write_voters(quorum, next, &value);
    if (err == ERR_OK)
        err = quorum_append_controls(quorum,
                                     &(struct quorum_control){CONTROL_VOTERS, slice_of(value.data, value.length)}, 1);
    wire_writer_fini(&value);
    return err;
}

static int16_t write_change(struct quorum *quorum, const struct quorum_voters *next)
{
    if (quorum_append_voters(quorum, next) != ERR_OK)
        return KAFKA_ERROR_REQUEST_TIMED_OUT;
    quorum->network.leader.id = -1; /* the previous leader's address would override the one that is stored now */
    raft_log_appended(&quorum->raft);
    quorum_event(quorum);
    return KAFKA_ERROR_NONE;
}

static void written(struct quorum_change *change, int16_t error, bool is_quick)
{
    struct quorum *quorum = change->_quorum;
    if (error != KAFKA_ERROR_NONE || is_quick) {
        finish(change, error, NULL);
        return;
    }
    change->_offset = log_end_offset(quorum->log) - 1;
}

static struct quorum_voters *copy_voters(struct quorum *quorum)
{
    struct quorum_voters *next = MEM_NEW(quorum->mem, struct quorum_voters);
    if (next != NULL)
        *next = *quorum_voters(quorum);
    return next;
}

void quorum_look_at_change(struct quorum *quorum)
{
    struct quorum_change *change = quorum->changes.open;
    if (change == NULL || change->_offset < 0)
        return; /* ApiVersions to the new voter is in flight */
    if (quorum->committed >= change->_offset)
        finish(change, KAFKA_ERROR_NONE, NULL);
    else if (quorum->raft.state != RAFT_LEADER)
        finish(change, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER, NULL);
    else if (quorum_now_ms(quorum) >= change->_until_ms)
        finish(change, KAFKA_ERROR_REQUEST_TIMED_OUT, "The change is written, but not committed yet.");
}

/* ---- add -------------------------------------------------------------------------------------------------------- */

static int64_t caught_up_ms(const struct quorum *quorum, struct raft_key key)
{
    for (int i = 0; i < quorum->server.observer_count; i++)
        if (quorum->server.observers[i].key.id == key.id &&
            uuid_equal(quorum->server.observers[i].key.directory, key.directory))
            return quorum->server.observers[i].caught_up_ms;
    return -1;
}

static int16_t add(struct quorum_change *change, const char **why)
{
    struct quorum *quorum = change->_quorum;
    int16_t error = raft_may_add(&quorum->raft, change->key, caught_up_ms(quorum, change->key));
    if (error == KAFKA_ERROR_REQUEST_TIMED_OUT)
        *why = "The new voter is lagging behind, or the last change of the voters is not committed.";
    if (error == KAFKA_ERROR_DUPLICATE_VOTER)
        *why = "The voter id is already part of the set of voters.";
    struct quorum_voters *next = error == KAFKA_ERROR_NONE ? copy_voters(quorum) : NULL;
    if (next == NULL)
        return error != KAFKA_ERROR_NONE ? error : KAFKA_ERROR_REQUEST_TIMED_OUT;
    quorum_put_voter(next, change->key, change->address.host, change->address.port);
    error = write_change(quorum, next);
    MEM_DELETE(quorum->mem, next);
    return error;
}

/* A broker's listener does not offer Vote. */
static bool probe_offers_vote(const struct api_versions_response *response)
{
    for (int32_t i = 0; i < response->api_keys.count; i++)
        if (response->api_keys.items[i].api_key == API_VOTE)
            return true;
    return false;
}

/* The new voter must respond and support the current kraft.version. Unlike Kafka, this also refuses a broker: it would
 * count for the majority, but could never be asked for its vote. */
static void probed(struct node_call *call)
{
    struct quorum_change *change = CONTAINER_OF(call, struct quorum_change, _call);
    struct quorum *quorum = change->_quorum;
    struct api_versions_response response;
    const char *why = "The new voter does not respond.";
    int16_t error = KAFKA_ERROR_REQUEST_TIMED_OUT;
    quorum->network.request_count--;
    if (call->err == ERR_OK && peer_decode(&call->got, &response) == ERR_OK) {
        error = KAFKA_ERROR_INVALID_REQUEST;
        bool is_controller = probe_offers_vote(&response);
        why = is_controller ? "The new voter does not support this kraft.version."
                            : "The new voter's address is not that of a controller listener.";
        for (int32_t i = 0; is_controller && i < response.supported_features.count; i++) {
            const struct api_versions_response_supported_feature_key *feature = &response.supported_features.items[i];
            if (slice_equal_string(feature->name, "kraft.version") && feature->max_version >= quorum->kraft_version) {
                error = add(change, &why);
                why = error == KAFKA_ERROR_NONE ? NULL : why;
            }
        }
    }
    arena_fini(&change->_arena);
    if (error != KAFKA_ERROR_NONE)
        finish(change, error, why);
    else
        written(change, error, change->is_quick);
}

void quorum_add_voter(struct quorum *quorum, struct quorum_change *change)
{
    const char *why = NULL;
    begin(quorum, change);
    int16_t error = refuse_early(quorum, change, &why);
    if (error == KAFKA_ERROR_NONE && change->address.host.length == 0) {
        error = KAFKA_ERROR_INVALID_REQUEST;
        why = "The new voter has no endpoint on the controllers' listener.";
    }
    for (int32_t i = 0; i < quorum->raft.voters.count && error == KAFKA_ERROR_NONE; i++)
        if (quorum->raft.voters.keys[i].id == change->key.id) {
            error = KAFKA_ERROR_DUPLICATE_VOTER;
            why = "The voter id is already part of the set of voters.";
        }
    change->address.id = change->key.id;
    struct quorum_node *node = error == KAFKA_ERROR_NONE ? quorum_node_at(quorum, &change->address) : NULL;
    if (node == NULL) {
        finish(change, error != KAFKA_ERROR_NONE ? error : KAFKA_ERROR_REQUEST_TIMED_OUT, why);
        return;
    }
    quorum->changes.open = change;
    quorum->network.request_count++;
    arena_init(&change->_arena, quorum->mem, 1 << 20);
    change->_hello = (struct api_versions_request){.client_software_name = SLICE_LITERAL("ringmain"),
                                                   .client_software_version = SLICE_LITERAL(RINGMAIN_VERSION),
                                                   .node_id = -1};
    change->_call = (struct node_call){.done = probed,
                                       .api_key = API_VERSIONS,
                                       .timeout_ms = quorum->raft.settings.request_timeout_ms,
                                       .request = &change->_hello,
                                       .version_min = 3,
                                       .arena = &change->_arena};
    node_link_request(&node->links[0], &change->_call);
}

/* ---- remove ----------------------------------------------------------------------------------------------------- */

void quorum_remove_voter(struct quorum *quorum, struct quorum_change *change)
{
    const char *why = NULL;
    begin(quorum, change);
    int16_t error = refuse_early(quorum, change, &why);
    if (error == KAFKA_ERROR_NONE)
        error = raft_may_remove(&quorum->raft, change->key);
    struct quorum_voters *next = error == KAFKA_ERROR_NONE ? copy_voters(quorum) : NULL;
    if (next == NULL) {
        finish(change, error != KAFKA_ERROR_NONE ? error : KAFKA_ERROR_REQUEST_TIMED_OUT, why);
        return;
    }
    for (int32_t i = 0; i < next->keys.count; i++)
        if (next->keys.keys[i].id == change->key.id)
            quorum_drop_voter(next, i--);
    quorum->changes.open = change;
    error = write_change(quorum, next);
    MEM_DELETE(quorum->mem, next);
    written(change, error, false);
}

/* ---- update, and from configured to recorded voters -------------------------------------------------------------- */

/* With kraft.version 0 the voter is only kept in memory, because the upgrade needs every voter's directory id. */
static int16_t describe(struct quorum *quorum, const struct quorum_change *change)
{
    if (quorum->changes.described == NULL || quorum->changes.described->offset != quorum->raft.election.epoch) {
        if (quorum->changes.described == NULL)
            quorum->changes.described = MEM_NEW(quorum->mem, struct quorum_voters);
        if (quorum->changes.described == NULL)
            return KAFKA_ERROR_REQUEST_TIMED_OUT;
        quorum->changes.described->keys.count = 0;
        quorum->changes.described->offset = quorum->raft.election.epoch;
    }
    for (int32_t i = 0; i < quorum->changes.described->keys.count; i++)
        if (quorum->changes.described->keys.keys[i].id == change->key.id)
            quorum_drop_voter(quorum->changes.described, i--);
    quorum_put_voter(quorum->changes.described, change->key, change->address.host, change->address.port);
    return KAFKA_ERROR_NONE;
}

static int16_t change_address(struct quorum *quorum, int32_t at, struct raft_key key, const struct quorum_address *to)
{
    struct quorum_voters *next = copy_voters(quorum);
    if (next == NULL)
        return KAFKA_ERROR_REQUEST_TIMED_OUT;
    quorum_drop_voter(next, at);
    quorum_put_voter(next, key, to->host, to->port);
    int16_t error = write_change(quorum, next);
    MEM_DELETE(quorum->mem, next);
    return error;
}

void quorum_update_voter(struct quorum *quorum, struct quorum_change *change)
{
    const char *why = NULL;
    begin(quorum, change);
    bool can_lead = !quorum->is_alone && quorum->is_started && !quorum->failed;
    int16_t error =
        can_lead ? raft_refuse_unless_leading(&quorum->raft, change->epoch) : KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER;
    bool is_valid = change->key.id >= 0 && !uuid_is_zero(change->key.directory) && change->address.host.length > 0 &&
                    change->lowest >= 0 && change->highest >= change->lowest;
    if (error == KAFKA_ERROR_NONE && !is_valid)
        error = KAFKA_ERROR_INVALID_REQUEST;
    if (error == KAFKA_ERROR_NONE && (quorum->changes.open != NULL || raft_reported_watermark(&quorum->raft) < 0))
        error = KAFKA_ERROR_REQUEST_TIMED_OUT;
    int32_t at = 0;
    while (at < quorum->raft.voters.count && quorum->raft.voters.keys[at].id != change->key.id)
        at++;
    if (error == KAFKA_ERROR_NONE &&
        (change->lowest > quorum->kraft_version || change->highest < quorum->kraft_version))
        error = KAFKA_ERROR_INVALID_REQUEST;
    if (error == KAFKA_ERROR_NONE &&
        (at == quorum->raft.voters.count ||
         (quorum->kraft_version > 0 && !uuid_equal(quorum->raft.voters.keys[at].directory, change->key.directory))))
        error = KAFKA_ERROR_VOTER_NOT_FOUND;
    if (error != KAFKA_ERROR_NONE || quorum->kraft_version == 0) {
        finish(change, error != KAFKA_ERROR_NONE ? error : describe(quorum, change), why);
        return;
    }
    finish(change, change_address(quorum, at, change->key, &change->address), why);
}

void quorum_update_own_address(struct quorum *quorum)
{
    const struct quorum_voters *voters = quorum_voters(quorum);
    const struct quorum_address *own = &quorum->options.own;
    if (quorum->raft.state != RAFT_LEADER || quorum->kraft_version == 0 || own->host.length == 0 ||
        own->host.length >= NODE_LINK_HOST_SIZE || quorum->changes.open != NULL || quorum->raft.is_stopping ||
        !raft_is_voter(&quorum->raft) || raft_reported_watermark(&quorum->raft) <= voters->offset ||
        raft_reported_watermark(&quorum->raft) < 0)
        return;
    int32_t at = 0;
    while (voters->keys.keys[at].id != quorum->node_id)
        at++;
    if (voters->ports[at] == own->port && slice_equal_string(own->host, voters->hosts[at]))
        return;
    int16_t error = change_address(quorum, at, quorum->raft.self, own);
    MAYBE(error != KAFKA_ERROR_NONE); /* retried in the next poll */
}

int16_t quorum_kraft_version(const struct quorum *quorum)
{
    return quorum->kraft_version;
}

int16_t quorum_upgrade(struct quorum *quorum, int16_t level, const char **why)
{
    uint8_t version[5] = {0}; /* schema version, level, no tags */
    struct wire_writer value;
    *why = NULL;
    if (level == quorum->kraft_version)
        return KAFKA_ERROR_NONE;
    if (quorum->is_alone || level != 1 || quorum->kraft_version != 0) {
        *why = quorum->is_alone ? "this node has no controller listener" : "kraft.version cannot be downgraded";
        return KAFKA_ERROR_INVALID_UPDATE_VERSION;
    }
    int16_t error = raft_refuse_unless_leading(&quorum->raft, RAFT_NONE);
    if (error != KAFKA_ERROR_NONE)
        return error;
    struct quorum_change own = {.key = {quorum->node_id, quorum->options.directory_id},
                                .address = *quorum_joining_address(quorum)};
    if (describe(quorum, &own) != KAFKA_ERROR_NONE ||
        quorum->changes.described->keys.count < quorum->raft.voters.count) {
        *why = "not every voter has reported its directory id to the active controller; this takes a few seconds after "
               "an election";
        return KAFKA_ERROR_INVALID_UPDATE_VERSION;
    }
    put_i16(version + 2, level);
    wire_writer_init(&value, quorum->mem);
    enum err err = quorum_write_voters(quorum, quorum->changes.described, &value);
    struct quorum_control records[] = {{CONTROL_KRAFT_VERSION, slice_of(version, sizeof version)},
                                       {CONTROL_VOTERS, slice_of(value.data, value.length)}};
    if (err == ERR_OK)
        err = quorum_append_controls(quorum, records, COUNT_OF(records));
    wire_writer_fini(&value);
    if (err != ERR_OK)
        return KAFKA_ERROR_REQUEST_TIMED_OUT;
    raft_log_appended(&quorum->raft);
    quorum_event(quorum);
    return KAFKA_ERROR_NONE;
}
