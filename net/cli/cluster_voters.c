/* `ringmain cluster voters|upgrade-voters|add-voter|remove-voter`: the voters of the controller quorum (KIP-853).
 * Directory ids and the listener name come from the active controller, so the operator only gives a node id. */
#include "core/config/config.h"
#include "core/wire/error.h"
#include "net/cli/cluster.h"
#include "net/cli/cluster_view.h"

enum { SILENT_MS = 3000, ADDRESS_SIZE = 300 };

typedef struct describe_quorum_response_replica_state member;

static const struct describe_quorum_response_partition_data *quorum_of(const struct cluster_view *view)
{
    return &view->quorum.topics.items[0].partitions.items[0];
}

/* Of several with that number, as after a change of disks, the one that was heard last. NULL: none. */
static const member *find(const member *members, int32_t count, int32_t id)
{
    const member *found = NULL;
    for (int32_t i = 0; i < count; i++)
        if (members[i].replica_id == id &&
            (found == NULL || members[i].last_fetch_timestamp > found->last_fetch_timestamp))
            found = &members[i];
    return found;
}

static const member *find_voter(const struct cluster_view *view, int32_t id)
{
    return find(quorum_of(view)->current_voters.items, quorum_of(view)->current_voters.count, id);
}

/* NULL: said why. */
static const member *find_leader(const struct cluster_view *view)
{
    const member *leader = view->quorum_leader < 0 ? NULL : find_voter(view, view->quorum_leader);
    if (leader == NULL)
        fprintf(stderr, "ringmain: no voter leads the controllers at the moment\n");
    return leader;
}

static const struct describe_quorum_response_listener *listener_of(const struct cluster_view *view, int32_t id)
{
    for (int32_t i = 0; i < view->quorum.nodes.count; i++)
        if (view->quorum.nodes.items[i].node_id == id && view->quorum.nodes.items[i].listeners.count > 0)
            return &view->quorum.nodes.items[i].listeners.items[0];
    return NULL;
}

/* By the leader's clock, which is what it tells as its own last fetch. */
static bool is_silent(const member *leader, const member *one)
{
    return one->last_fetch_timestamp < 0 ||
           (double)leader->last_fetch_timestamp - (double)one->last_fetch_timestamp > SILENT_MS;
}

static bool is_dynamic(const member *leader)
{
    return !uuid_is_zero(leader->replica_directory_id);
}

/* ---- showing ----------------------------------------------------------------------------------------------------- */

/* Into `list`, or as a line without one. */
static void show_member(const struct cluster_view *view, const member *leader, const member *one, json_t *list)
{
    char directory[UUID_TEXT_SIZE], address[ADDRESS_SIZE] = "";
    bool votes = one == find_voter(view, one->replica_id), has_directory = !uuid_is_zero(one->replica_directory_id);
    const struct describe_quorum_response_listener *at = votes ? listener_of(view, one->replica_id) : NULL;
    const char *role = one == leader ? "leader" : votes ? "voter" : "observer";
    const char *state = is_silent(leader, one) ? "silent" : "up";
    uuid_format(one->replica_directory_id, directory);
    if (at != NULL)
        snprintf(address, sizeof address, "%.*s:%u", SLICE_ARG(at->host), (unsigned)at->port);
    if (list == NULL)
        printf("  %6d  %-8s  %-6s  %10lld  %-22s  %s\n", one->replica_id, role, state, (long long)one->log_end_offset,
               has_directory ? directory : "-", at == NULL ? "-" : address);
    else
        json_array_append_new(list, json_pack("{s:i,s:s,s:s,s:I,s:s?,s:o}", "id", one->replica_id, "role", role,
                                              "state", state, "end_offset", (json_int_t)one->log_end_offset,
                                              "directory_id", has_directory ? directory : NULL, "address",
                                              at == NULL ? json_null() : cli_json_word(address)));
}

static int voters_show(const struct cluster_view *view)
{
    const member *leader = find_leader(view);
    if (leader == NULL)
        return CLI_FAILED;
    const struct describe_quorum_response_partition_data *quorum = quorum_of(view);
    json_t *list = view->cli->json ? json_array() : NULL;
    if (list == NULL)
        printf("%s voters, epoch %d\n    node  role      state   end offset  directory               address\n",
               is_dynamic(leader) ? "dynamic" : "static", view->quorum_epoch);
    for (int32_t i = 0; i < quorum->current_voters.count; i++)
        show_member(view, leader, &quorum->current_voters.items[i], list);
    for (int32_t i = 0; i < quorum->observers.count; i++)
        show_member(view, leader, &quorum->observers.items[i], list);
    if (list != NULL)
        cli_print_json(
            json_pack("{s:b,s:i,s:o}", "dynamic", is_dynamic(leader), "epoch", view->quorum_epoch, "nodes", list));
    return CLI_OK;
}

/* ---- changing ---------------------------------------------------------------------------------------------------- */

static int voters_upgrade(const struct cluster_view *view)
{
    struct update_features_request_feature_update_key update = {
        .feature = SLICE_LITERAL("kraft.version"), .max_version_level = 1, .upgrade_type = 1};
    const struct update_features_request request = {.timeout_ms = view->cli->client.timeout_ms,
                                                    .feature_updates = {&update, 1}};
    struct update_features_response response;
    if (!cli_call(view->cli, CLIENT_ANY_BROKER, API_UPDATE_FEATURES, &request, &response))
        return CLI_FAILED;
    if (response.error_code == KAFKA_ERROR_NONE && response.results.count > 0) { /* before version 2 */
        response.error_code = response.results.items[0].error_code;
        response.error_message = response.results.items[0].error_message;
    }
    if (response.error_code != KAFKA_ERROR_NONE) {
        cli_refused("cannot upgrade", update.feature, response.error_code, response.error_message);
        return CLI_FAILED;
    }
    if (view->cli->json)
        cli_print_json(json_pack("{s:b}", "dynamic", true));
    else
        printf("the voters are dynamic\n");
    return CLI_OK;
}

static const member *find_leader_of_dynamic(const struct cluster_view *view)
{
    const member *leader = find_leader(view);
    if (leader == NULL || is_dynamic(leader))
        return leader;
    fprintf(stderr, "ringmain: the voters are static: `ringmain cluster upgrade-voters` lets them be changed\n");
    return NULL;
}

static int refuse(int32_t id, const char *why)
{
    fprintf(stderr, "ringmain: node %d %s\n", id, why);
    return CLI_FAILED;
}

static int tell_change(struct cli *cli, int32_t id, const char *done, int16_t error, struct slice message)
{
    if (error != KAFKA_ERROR_NONE)
        cli_refused("cannot change voter", slice_from_string(cli->words[1]), error, message);
    else if (cli->json)
        cli_print_json(json_pack("{s:i}", done, id));
    else
        printf("voter %d is %s\n", id, done);
    return error == KAFKA_ERROR_NONE ? CLI_OK : CLI_FAILED;
}

static int voters_add(const struct cluster_view *view, int32_t id, const char *address)
{
    struct add_raft_voter_request_listener listener;
    if (config_parse_address(slice_from_string(address), &listener.host, &listener.port) != NULL ||
        listener.host.length == 0) {
        fprintf(stderr, "ringmain: %s: write HOST:PORT of the node's listener for controllers\n", address);
        return CLI_USAGE;
    }
    const member *leader = find_leader_of_dynamic(view);
    if (leader == NULL)
        return CLI_FAILED;
    const member *observer = find(quorum_of(view)->observers.items, quorum_of(view)->observers.count, id);
    const struct describe_quorum_response_listener *model = listener_of(view, leader->replica_id);
    if (find_voter(view, id) != NULL)
        return refuse(id, "is a voter already; with a new disk it has to be removed first");
    if (observer == NULL || is_silent(leader, observer))
        return refuse(id, "does not follow the metadata log: start it first");
    if (model == NULL)
        return refuse(leader->replica_id, "leads, and does not name its listener");
    listener.name = model->name;
    const struct add_raft_voter_request request = {.cluster_id = view->id,
                                                   .timeout_ms = view->cli->client.timeout_ms,
                                                   .voter_id = id,
                                                   .voter_directory_id = observer->replica_directory_id,
                                                   .listeners = {&listener, 1},
                                                   .ack_when_committed = true};
    struct add_raft_voter_response response;
    if (!cli_call(view->cli, CLIENT_ANY_BROKER, API_ADD_RAFT_VOTER, &request, &response))
        return CLI_FAILED;
    return tell_change(view->cli, id, "added", response.error_code, response.error_message);
}

static int voters_remove(const struct cluster_view *view, int32_t id)
{
    const member *leader = find_leader_of_dynamic(view);
    if (leader == NULL)
        return CLI_FAILED;
    const member *voter = find_voter(view, id), *voters = quorum_of(view)->current_voters.items;
    int32_t count = quorum_of(view)->current_voters.count, heard = 0;
    if (voter == NULL)
        return refuse(id, "is no voter");
    for (int32_t i = 0; i < count; i++)
        heard += &voters[i] != voter && !is_silent(leader, &voters[i]);
    if (2 * heard <= count - 1)
        return refuse(id, "is needed: without it no majority of the voters is up");
    const struct remove_raft_voter_request request = {
        .cluster_id = view->id, .voter_id = id, .voter_directory_id = voter->replica_directory_id};
    struct remove_raft_voter_response response;
    if (!cli_call(view->cli, CLIENT_ANY_BROKER, API_REMOVE_RAFT_VOTER, &request, &response))
        return CLI_FAILED;
    return tell_change(view->cli, id, "removed", response.error_code, response.error_message);
}

int cluster_show_voters(struct cli *cli, const struct cluster_options *options)
{
    struct cluster_view view;
    return cluster_look_at_quorum(&view, cli) ? voters_show(&view) : CLI_FAILED;
}

int cluster_upgrade_voters(struct cli *cli, const struct cluster_options *options)
{
    struct cluster_view view;
    return cluster_look_at_quorum(&view, cli) ? voters_upgrade(&view) : CLI_FAILED;
}

int cluster_add_voter(struct cli *cli, const struct cluster_options *options)
{
    struct cluster_view view;
    return cluster_look_at_quorum(&view, cli) ? voters_add(&view, options->node, cli->words[2]) : CLI_FAILED;
}

int cluster_remove_voter(struct cli *cli, const struct cluster_options *options)
{
    struct cluster_view view;
    return cluster_look_at_quorum(&view, cli) ? voters_remove(&view, options->node) : CLI_FAILED;
}
