/* ringmain cluster describe|add|drain|rebalance|cancel|remove, and the words for voters */
#include "core/wire/error.h"
#include "net/cli/cluster_move.h"
#include "net/cli/cluster_voters.h"
#include "net/cli/spread.h"

#include <stdlib.h>

enum deed { DESCRIBE, REBALANCE, CANCEL, ADD, DRAIN, REMOVE, VOTERS, UPGRADE_VOTERS, ADD_VOTER, REMOVE_VOTER, DEEDS };

static const struct {
    const char *word;
    int argument_count;
} deeds[DEEDS] = {{"describe", 0}, {"rebalance", 0}, {"cancel", 0},         {"add", 1},       {"drain", 1},
                  {"remove", 1},   {"voters", 0},    {"upgrade-voters", 0}, {"add-voter", 2}, {"remove-voter", 1}};

struct cluster_options {
    enum deed deed;
    int32_t node; /* that the deed names; -1: none */
    const char *throttle, *at_once;
    bool execute;
};

/* ---- describe ---------------------------------------------------------------------------------------------------- */

static const char *const state_names[] = {"up", "fenced", "gone"};

static bool lacks_replicas(const struct cluster_partition *partition)
{
    return partition->isr.count < partition->replicas.count - partition->adding.count;
}

static bool is_offline(const struct cluster_partition *partition)
{
    return partition->leader < 0;
}

static bool moves(const struct cluster_partition *partition)
{
    return partition->adding.count + partition->removing.count > 0;
}

static json_t *json_ids(struct cluster_ids ids)
{
    json_t *list = json_array();
    for (int32_t i = 0; i < ids.count; i++)
        json_array_append_new(list, json_integer(ids.items[i]));
    return list;
}

static json_t *json_bytes(int64_t bytes)
{
    return bytes < 0 ? json_null() : json_integer(bytes);
}

static json_t *json_partitions(const struct cluster_view *view, bool (*is_one)(const struct cluster_partition *))
{
    json_t *list = json_array();
    for (int32_t i = 0; i < view->partition_count; i++) {
        const struct cluster_partition *p = &view->partitions[i];
        if (is_one(p))
            json_array_append_new(list, json_pack("{s:o,s:i,s:i,s:o,s:o,s:o,s:o}", "topic", cli_json_text(p->topic),
                                                  "partition", p->index, "leader", p->leader, "replicas",
                                                  json_ids(p->replicas), "isr", json_ids(p->isr), "adding",
                                                  json_ids(p->adding), "removing", json_ids(p->removing)));
    }
    return list;
}

static void print_json(const struct cluster_view *view)
{
    json_t *brokers = json_array();
    for (int32_t i = 0; i < view->broker_count; i++) {
        const struct cluster_broker *b = &view->brokers[i];
        json_array_append_new(
            brokers, json_pack("{s:i,s:o,s:i,s:o,s:s,s:i,s:i,s:o,s:o,s:o}", "id", b->id, "host", cli_json_text(b->host),
                               "port", b->port, "rack", cli_json_text(b->rack), "state", state_names[b->state],
                               "replicas", b->replicas, "leads", b->leads, "bytes", json_bytes(b->bytes), "disk_bytes",
                               json_bytes(b->disk_bytes), "free_bytes", json_bytes(b->free_bytes)));
    }
    json_t *quorum = view->quorum_leader < 0 ? json_null()
                                             : json_pack("{s:i,s:i,s:o}", "leader", view->quorum_leader, "epoch",
                                                         view->quorum_epoch, "voters", json_ids(view->voters));
    cli_print_json(json_pack("{s:o,s:i,s:o,s:o,s:o,s:o,s:o}", "cluster_id", cli_json_text(view->id), "controller",
                             view->controller, "brokers", brokers, "quorum", quorum, "offline",
                             json_partitions(view, is_offline), "under_replicated",
                             json_partitions(view, lacks_replicas), "moving", json_partitions(view, moves)));
}

static void print_ids(const char *before, struct cluster_ids ids)
{
    printf("%s", before);
    for (int32_t i = 0; i < ids.count; i++)
        printf("%s%d", i == 0 ? "" : ",", ids.items[i]);
}

static void print_partitions(const struct cluster_view *view, const char *what,
                             bool (*is_one)(const struct cluster_partition *))
{
    enum { SHOWN = 20 };
    int32_t count = 0;
    for (int32_t i = 0; i < view->partition_count; i++)
        count += is_one(&view->partitions[i]);
    if (count == 0)
        return;
    printf("%d partition%s %s:\n", count, count == 1 ? "" : "s", what);
    int32_t left = count;
    for (int32_t i = 0; i < view->partition_count && left > count - SHOWN; i++) {
        const struct cluster_partition *p = &view->partitions[i];
        if (!is_one(p))
            continue;
        printf("  %.*s-%d  leader %d", SLICE_ARG(p->topic), p->index, p->leader);
        print_ids("  replicas ", p->replicas);
        print_ids("  in sync ", p->isr);
        if (p->adding.count > 0)
            print_ids("  adding ", p->adding);
        if (p->removing.count > 0)
            print_ids("  removing ", p->removing);
        printf("\n");
        left--;
    }
    if (left > 0)
        printf("  and %d more, which --json shows\n", left);
}

static void print_table(const struct cluster_view *view)
{
    int host_width = 7, rack_width = 4;
    for (int32_t i = 0; i < view->broker_count; i++) {
        host_width = (int)size_max((size_t)host_width, view->brokers[i].host.length + 6);
        rack_width = (int)size_max((size_t)rack_width, view->brokers[i].rack.length);
    }
    printf("cluster %.*s, controller %d", SLICE_ARG(view->id), view->controller);
    if (view->quorum_leader >= 0)
        print_ids(", voters ", view->voters);
    printf("\n  broker  %-*s  %-*s  state   replicas  leads     data MB  disk free\n", host_width, "address",
           rack_width, "rack");
    for (int32_t i = 0; i < view->broker_count; i++) {
        const struct cluster_broker *b = &view->brokers[i];
        char address[300], data[32] = "?", disk[32] = "?";
        snprintf(address, sizeof address, "%.*s:%d", (int)size_min(b->host.length, 280), (const char *)b->host.data,
                 b->port);
        if (b->bytes >= 0)
            snprintf(data, sizeof data, "%.1f", (double)b->bytes / 1e6);
        if (b->disk_bytes > 0)
            snprintf(disk, sizeof disk, "%.0f %%", 100.0 * (double)b->free_bytes / (double)b->disk_bytes);
        printf("  %6d  %-*s  %-*.*s  %-6s  %8d  %5d  %10s  %9s\n", b->id, host_width, address, rack_width,
               SLICE_ARG(b->rack), state_names[b->state], b->replicas, b->leads, data, disk);
    }
    print_partitions(view, "without a leader", is_offline);
    print_partitions(view, "with too few replicas in sync", lacks_replicas);
    print_partitions(view, "moving", moves);
}

/* ---- plans ------------------------------------------------------------------------------------------------------- */

static bool same_rack(struct slice a, struct slice b)
{
    return a.length == b.length && (a.length == 0 || memcmp(a.data, b.data, a.length) == 0);
}

/* The view in places instead of ids. */
static bool draw(struct cluster_view *view, const struct cluster_options *options, struct spread *spread)
{
    struct arena *arena = &view->cli->arena;
    spread->broker_count = view->broker_count;
    spread->partition_count = view->partition_count;
    spread->brokers = ARENA_ARRAY(arena, struct spread_broker, (size_t)view->broker_count + 1);
    spread->partitions = ARENA_ARRAY(arena, struct spread_partition, (size_t)view->partition_count + 1);
    if (spread->brokers == NULL || spread->partitions == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < view->broker_count; i++) {
        const struct cluster_broker *broker = &view->brokers[i];
        int32_t rack = 0;
        while (rack < i && !same_rack(view->brokers[rack].rack, broker->rack))
            rack++;
        spread->brokers[i] = (struct spread_broker){
            .id = broker->id,
            .rack = rack,
            .is_usable = broker->state == CLUSTER_UP && (options->deed != DRAIN || broker->id != options->node),
            .only_gives = options->deed == ADD && broker->id != options->node};
    }
    for (int32_t i = 0; i < view->partition_count; i++) {
        const struct cluster_partition *from = &view->partitions[i];
        struct spread_partition *to = &spread->partitions[i];
        to->wanted = ARENA_ARRAY(arena, int32_t, (size_t)from->replicas.count + 1);
        if (to->wanted == NULL)
            return cli_out_of_memory();
        to->bytes = from->bytes;
        for (int32_t k = 0; k < from->replicas.count; k++)
            if (!cluster_has(from->removing, from->replicas.items[k])) /* of a move under way: where it will be */
                to->wanted[to->count++] = (int32_t)(cluster_find_broker(view, from->replicas.items[k]) - view->brokers);
    }
    spread_count(spread);
    return true;
}

/* What differs from how it is now. */
static bool list_moves(struct cluster_view *view, const struct spread *spread, struct cluster_moves *list)
{
    struct arena *arena = &view->cli->arena;
    list->items = ARENA_ARRAY(arena, struct cluster_move, (size_t)view->partition_count + 1);
    if (list->items == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < view->partition_count; i++) {
        const struct spread_partition *plan = &spread->partitions[i];
        const struct cluster_partition *partition = &view->partitions[i];
        int32_t *ids = ARENA_ARRAY(arena, int32_t, (size_t)plan->count + 1), at = 0;
        struct cluster_move *move = &list->items[list->count];
        bool differs = false;
        if (ids == NULL)
            return cli_out_of_memory();
        *move = (struct cluster_move){.partition = partition, .wanted = {ids, plan->count}};
        for (int32_t k = 0; k < plan->count; k++) {
            ids[k] = spread->brokers[plan->wanted[k]].id;
            while (at < partition->replicas.count && cluster_has(partition->removing, partition->replicas.items[at]))
                at++;
            differs = differs || partition->replicas.items[at++] != ids[k];
            move->bytes += cluster_has(partition->replicas, ids[k]) ? 0 : partition->bytes;
        }
        list->count += differs;
    }
    return true;
}

static void show_plan(const struct cluster_moves *list, const struct spread *spread, const struct spread_broker *before,
                      bool json)
{
    int64_t bytes = 0;
    json_t *items = json_array();
    for (int32_t i = 0; i < list->count; i++) {
        const struct cluster_move *move = &list->items[i];
        bytes += move->bytes;
        json_array_append_new(items, json_pack("{s:o,s:i,s:o,s:o,s:I}", "topic", cli_json_text(move->partition->topic),
                                               "partition", move->partition->index, "from",
                                               json_ids(move->partition->replicas), "to", json_ids(move->wanted),
                                               "bytes", (json_int_t)move->bytes));
    }
    if (json) {
        cli_print_json(json_pack("{s:o,s:I}", "moves", items, "bytes", (json_int_t)bytes));
        return;
    }
    json_decref(items);
    printf("%d of %d partitions change, %.1f MB are copied\n  broker      replicas           leads          data MB\n",
           list->count, list->view->partition_count, (double)bytes / 1e6);
    for (int32_t i = 0; i < spread->broker_count; i++) {
        const struct spread_broker *old = &before[i], *then = &spread->brokers[i];
        printf("  %6d  %6d > %-6d  %5d > %-5d  %8.1f > %.1f\n", then->id, old->replicas, then->replicas, old->first,
               then->first, (double)(old->load - (int64_t)old->replicas * SPREAD_REPLICA_BYTES) / 1e6,
               (double)(then->load - (int64_t)then->replicas * SPREAD_REPLICA_BYTES) / 1e6);
    }
}

static int carry_out_plan(struct cluster_moves *list, const struct cluster_options *options)
{
    int64_t megabytes = 0, at_once = 10;
    if ((options->throttle != NULL && !cli_number_in("--throttle", options->throttle, 1, 1000000, &megabytes)) ||
        (options->at_once != NULL && !cli_number_in("--at-once", options->at_once, 1, 10000, &at_once)))
        return CLI_USAGE;
    if (!options->execute) {
        if (list->count > 0 && !list->view->cli->json)
            printf("nothing has moved yet: --execute carries this out\n");
        return CLI_OK;
    }
    fflush(stdout);
    list->throttle = megabytes * 1000000;
    list->at_once = (int32_t)at_once;
    if (!cluster_carry_out(list))
        return CLI_FAILED;
    if (!list->view->cli->json)
        printf("done\n");
    return CLI_OK;
}

static int plan(struct cluster_view *view, const struct cluster_options *options)
{
    struct spread spread = {0};
    struct cluster_moves list = {.view = view};
    if (!draw(view, options, &spread))
        return CLI_FAILED;
    struct spread_broker *before =
        arena_copy(&view->cli->arena, spread.brokers, ((size_t)spread.broker_count + 1) * sizeof *before);
    if (before == NULL)
        return cli_out_of_memory() ? CLI_OK : CLI_FAILED;
    int32_t stuck = options->deed == DRAIN ? spread_drain(&spread) : 0;
    if (options->deed != DRAIN)
        spread_even(&spread);
    if (!list_moves(view, &spread, &list))
        return CLI_FAILED;
    show_plan(&list, &spread, before, view->cli->json);
    int code = carry_out_plan(&list, options);
    if (stuck == 0 || code != CLI_OK)
        return code;
    fprintf(stderr,
            "ringmain: %d partitions need every broker that is there: add one, or give their topics fewer replicas\n",
            stuck);
    return CLI_FAILED;
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

static int remove_broker(struct cluster_view *view, int32_t id)
{
    struct unregister_broker_request request;
    struct unregister_broker_response response;
    const struct cluster_broker *broker = cluster_find_broker(view, id);
    if (broker->state == CLUSTER_UP || broker->replicas > 0) {
        fprintf(stderr, "ringmain: broker %d %s\n", id,
                broker->replicas > 0 ? "has replicas: `ringmain cluster drain` moves them to others"
                                     : "is up: stop it first");
        return CLI_FAILED;
    }
    WIRE_DEFAULTS(unregister_broker_request_schema, &request);
    request.broker_id = id;
    if (!cli_call(view->cli, CLIENT_ANY_BROKER, API_UNREGISTER_BROKER, &request, &response))
        return CLI_FAILED;
    if (response.error_code != KAFKA_ERROR_NONE) {
        cli_refused("cannot remove broker", slice_from_string(view->cli->words[1]), response.error_code,
                    response.error_message);
        return CLI_FAILED;
    }
    if (view->cli->json)
        cli_print_json(json_pack("{s:i}", "removed", id));
    else
        printf("broker %d is removed\n", id);
    return CLI_OK;
}

static int cancel(struct cluster_view *view)
{
    int32_t count = cluster_cancel_moves(view);
    if (count < 0)
        return CLI_FAILED;
    if (view->cli->json)
        cli_print_json(json_pack("{s:i}", "canceled", count));
    else
        printf("%d moves are taken back\n", count);
    return CLI_OK;
}

static int run_on_voters(struct cli *cli, const struct cluster_options *options)
{
    struct cluster_view view;
    if (!cluster_look_at_quorum(&view, cli))
        return CLI_FAILED;
    if (options->deed == ADD_VOTER)
        return cluster_add_voter(&view, options->node, cli->words[2]);
    if (options->deed == REMOVE_VOTER)
        return cluster_remove_voter(&view, options->node);
    return options->deed == VOTERS ? cluster_show_voters(&view) : cluster_upgrade_voters(&view);
}

static int run_on_brokers(struct cli *cli, const struct cluster_options *options)
{
    struct cluster_view view;
    if (!cluster_look(&view, cli))
        return CLI_FAILED;
    const struct cluster_broker *broker = cluster_find_broker(&view, options->node);
    if (options->deed == ADD && (broker == NULL || broker->state != CLUSTER_UP)) {
        fprintf(stderr, "ringmain: broker %d is not up: `ringmain start --join HOST:PORT` starts a new one\n",
                options->node);
        return CLI_FAILED;
    }
    if (options->node >= 0 && broker == NULL) {
        fprintf(stderr, "ringmain: there is no broker %d\n", options->node);
        return CLI_FAILED;
    }
    if (options->deed == DESCRIBE) {
        if (cli->json)
            print_json(&view);
        else
            print_table(&view);
        return view.is_whole ? CLI_OK : CLI_FAILED;
    }
    if (options->deed == CANCEL)
        return cancel(&view);
    if (options->deed == REMOVE)
        return remove_broker(&view, options->node);
    if (!view.is_whole) /* a plan without sizes would fill the wrong disks */
        return CLI_FAILED;
    return plan(&view, options);
}

int cluster_command(int argc, char **argv)
{
    struct cluster_options chosen = {0};
    const struct cli_option options[] = {
        {"--execute", NULL, "carry the plan out (add, drain, rebalance); else it is only shown",
         .flag = &chosen.execute},
        {"--throttle", "MB", "megabytes a second that each broker copies at most", .texts = &chosen.throttle},
        {"--at-once", "N", "partitions that move at the same time (10)", .texts = &chosen.at_once},
    };
    struct cli cli = {.usage = "ringmain cluster describe|rebalance|cancel [OPTION]...\n"
                               "       ringmain cluster add|drain|remove BROKER [OPTION]...\n"
                               "       ringmain cluster voters|upgrade-voters [OPTION]...\n"
                               "       ringmain cluster add-voter NODE HOST:PORT [OPTION]...\n"
                               "       ringmain cluster remove-voter NODE [OPTION]...\n\n"
                               "add moves its share of the replicas to a new broker, drain all of them away.\n"
                               "upgrade-voters makes static voters dynamic, for good: then they can be changed.",
                      .examples = "  ringmain cluster describe --bootstrap broker1:9092 --json\n"
                                  "  ringmain cluster drain 3\n"
                                  "  ringmain cluster drain 3 --execute\n"
                                  "  ringmain cluster rebalance --execute --throttle 50\n"
                                  "  ringmain cluster voters\n",
                      .options = options,
                      .option_count = COUNT_OF(options),
                      .catch_signals = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    while (chosen.deed < DEEDS && (cli.word_count == 0 || strcmp(cli.words[0], deeds[chosen.deed].word) != 0))
        chosen.deed++;
    if (chosen.deed == DEEDS || cli.word_count != 1 + deeds[chosen.deed].argument_count)
        return cli_misused(&cli);
    int64_t node = -1;
    if (cli.word_count > 1 && !cli_number_in(cli.words[0], cli.words[1], 0, INT32_MAX, &node))
        return CLI_USAGE;
    chosen.node = (int32_t)node;
    if (!cli_connect(&cli))
        return CLI_FAILED;
    code = chosen.deed >= VOTERS ? run_on_voters(&cli, &chosen) : run_on_brokers(&cli, &chosen);
    cli_disconnect(&cli);
    return code;
}
