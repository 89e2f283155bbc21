/* `ringmain cluster add|drain|rebalance|cancel|remove`: plans partition reassignments and executes them. */
#include "core/wire/error.h"
#include "net/cli/cluster.h"
#include "net/cli/cluster_move.h"
#include "net/cli/spread.h"

enum plan_goal { PLAN_REBALANCE, PLAN_ADD, PLAN_DRAIN };

static bool same_rack(struct slice a, struct slice b)
{
    return a.length == b.length && (a.length == 0 || memcmp(a.data, b.data, a.length) == 0);
}

/* The view in places instead of ids. */
static bool draw(struct cluster_view *view, enum plan_goal goal, const struct cluster_options *options,
                 struct spread *spread)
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
        spread->brokers[i] = (struct spread_broker){.id = broker->id,
                                                    .rack = rack,
                                                    .is_usable = broker->state == CLUSTER_UP &&
                                                                 (goal != PLAN_DRAIN || broker->id != options->node),
                                                    .only_gives = goal == PLAN_ADD && broker->id != options->node};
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
                                               cluster_json_ids(move->partition->replicas), "to",
                                               cluster_json_ids(move->wanted), "bytes", (json_int_t)move->bytes));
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

static int plan(struct cluster_view *view, enum plan_goal goal, const struct cluster_options *options)
{
    struct spread spread = {0};
    struct cluster_moves list = {.view = view};
    if (!draw(view, goal, options, &spread))
        return CLI_FAILED;
    struct spread_broker *before =
        arena_copy(&view->cli->arena, spread.brokers, ((size_t)spread.broker_count + 1) * sizeof *before);
    if (before == NULL)
        return cli_out_of_memory() ? CLI_OK : CLI_FAILED;
    int32_t stuck = goal == PLAN_DRAIN ? spread_drain(&spread) : 0;
    if (goal != PLAN_DRAIN)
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

static bool plan_look(struct cluster_view *view, struct cli *cli, int32_t node)
{
    if (!cluster_look(view, cli))
        return false;
    if (node < 0 || cluster_find_broker(view, node) != NULL)
        return true;
    fprintf(stderr, "ringmain: there is no broker %d\n", node);
    return false;
}

int cluster_add(struct cli *cli, const struct cluster_options *options)
{
    struct cluster_view view;
    if (!cluster_look(&view, cli))
        return CLI_FAILED;
    const struct cluster_broker *broker = cluster_find_broker(&view, options->node);
    if (broker == NULL || broker->state != CLUSTER_UP) {
        fprintf(stderr, "ringmain: broker %d is not up: `ringmain start --join HOST:PORT` starts a new one\n",
                options->node);
        return CLI_FAILED;
    }
    return view.is_whole ? plan(&view, PLAN_ADD, options) : CLI_FAILED;
}

int cluster_drain(struct cli *cli, const struct cluster_options *options)
{
    struct cluster_view view;
    return plan_look(&view, cli, options->node) && view.is_whole ? plan(&view, PLAN_DRAIN, options) : CLI_FAILED;
}

int cluster_rebalance(struct cli *cli, const struct cluster_options *options)
{
    struct cluster_view view;
    return cluster_look(&view, cli) && view.is_whole ? plan(&view, PLAN_REBALANCE, options) : CLI_FAILED;
}

int cluster_cancel(struct cli *cli, const struct cluster_options *options)
{
    struct cluster_view view;
    return cluster_look(&view, cli) ? cancel(&view) : CLI_FAILED;
}

int cluster_remove(struct cli *cli, const struct cluster_options *options)
{
    struct cluster_view view;
    return plan_look(&view, cli, options->node) ? remove_broker(&view, options->node) : CLI_FAILED;
}
