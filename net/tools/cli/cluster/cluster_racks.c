#include "net/tools/cli/cluster/cluster_racks.h"

#include "net/tools/cli/cluster/cluster_min_isr.h"
#include "net/tools/cli/table.h"

bool cluster_racks_list(const struct cluster_view *view, bool (*takes_replicas)(const struct cluster_broker *),
                        struct rack_losses *losses)
{
    struct rack_broker *brokers = ARENA_ARRAY(&view->cli->arena, struct rack_broker, (size_t)view->broker_count + 1);
    *losses = (struct rack_losses){0};
    if (brokers == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < view->broker_count; i++) {
        const struct cluster_broker *from = &view->brokers[i];
        brokers[i] = (struct rack_broker){.id = from->id, .rack = from->rack, .takes_replicas = takes_replicas(from)};
    }
    return rack_losses_init(losses, brokers, view->broker_count, &view->cli->arena) || cli_out_of_memory();
}

static bool racks_add_voters(const struct cluster_view *view, struct rack_losses *losses)
{
    if (view->quorum_leader < 0)
        return true;
    const struct describe_quorum_response_partition_data *quorum = cluster_quorum(view);
    int32_t count = quorum->current_voters.count;
    struct rack_voter *voters = ARENA_ARRAY(&view->cli->arena, struct rack_voter, (size_t)count + 1);
    if (voters == NULL)
        return cli_out_of_memory();
    for (int32_t i = 0; i < count; i++) {
        const cluster_member *member = &quorum->current_voters.items[i];
        voters[i].id = member->replica_id;
        voters[i].is_up = !cluster_member_is_down(view, member) && !cluster_member_is_only_broker(view, member);
    }
    rack_losses_set_voters(losses, voters, count);
    return true;
}

static bool racks_is_any(const struct cluster_partition *partition)
{
    return true;
}

bool cluster_racks_assess(const struct cluster_view *view, struct rack_losses *losses)
{
    if (!cluster_racks_list(view, cluster_is_usable, losses))
        return false;
    if (losses->count == 0)
        return true;
    if (view->is_whole) /* otherwise the request might only add a timeout */
        cluster_read_min_isr(view, racks_is_any);
    for (const struct cluster_partition *at = view->partitions; at < view->partitions + view->partition_count; at++) {
        const struct rack_partition partition = {.replicas = at->replicas.items,
                                                 .replica_count = at->replicas.count,
                                                 .isr = at->isr.items,
                                                 .isr_count =
                                                     at->leader >= 0 || at->is_leader_hidden ? at->isr.count : 0,
                                                 .min_isr = MIN(at->min_isr, at->replicas.count - at->adding.count)};
        rack_losses_add(losses, &partition);
    }
    return racks_add_voters(view, losses);
}

const struct cluster_broker *cluster_racks_find_unknown(const struct cluster_view *view)
{
    for (const struct cluster_broker *broker = view->brokers; broker < view->brokers + view->broker_count; broker++)
        if (broker->rack.length == 0 && (broker->replicas > 0 || cluster_is_usable(broker)))
            return broker;
    return NULL;
}

static void racks_print_unknown(const struct cluster_view *view, const struct rack_losses *losses)
{
    const struct cluster_broker *broker = cluster_racks_find_unknown(view);
    bool lacks_partitions = false, lacks_quorum = false;
    for (int32_t i = 0; i < losses->count; i++) {
        lacks_partitions |= losses->racks[i].unknown_count > 0;
        lacks_quorum |= losses->racks[i].quorum == RACK_QUORUM_UNKNOWN;
    }
    if (broker != NULL)
        printf("  The rack of broker %d is unknown, so it may be in any of these.\n", broker->id);
    else if (lacks_partitions)
        printf("  The min.insync.replicas of some topics could not be read.\n");
    if (lacks_quorum && view->quorum_leader >= 0)
        printf("  The rack of a voter is known only if it is also a broker with broker.rack.\n");
}

void cluster_racks_print(const struct cluster_view *view, const struct rack_losses *losses)
{
    int width = 4;
    if (losses->count == 0)
        return;
    for (int32_t i = 0; i < losses->count; i++)
        width = MAX(width, (int)losses->racks[i].name.length);
    const struct cli_table table = {.indent = 2, .gap = 2, .widths = {-width, 7, 18, 7, 13, 0}};
    printf("If a rack fails:\n");
    CLI_ROW(&table, "rack", "brokers", "stopped partitions", "offline", "by assignment", "quorum");
    for (const struct rack_loss *rack = losses->racks; rack < losses->racks + losses->count; rack++)
        CLI_ROW(&table, cli_table_text(&view->cli->arena, rack->name), CLI_INTEGER(rack->broker_count),
                rack->unknown_count == 0
                    ? CLI_INTEGER(rack->stopped_count)
                    : CLI_CELL("%d to %d", rack->stopped_count, rack->stopped_count + rack->unknown_count),
                CLI_INTEGER(rack->offline_count), CLI_INTEGER(rack->by_assignment_count),
                rack_quorum_name(rack->quorum));
    racks_print_unknown(view, losses);
}

struct json *cluster_racks_json(const struct rack_losses *losses)
{
    struct json *list = cli_json_array();
    for (const struct rack_loss *rack = losses->racks; rack < losses->racks + losses->count; rack++)
        json_push(list,
                  CLI_JSON_OBJECT({"rack", cli_json_text(rack->name)}, {"brokers", cli_json_int(rack->broker_count)},
                                  {"stopped", cli_json_int(rack->stopped_count)},
                                  {"offline", cli_json_int(rack->offline_count)},
                                  {"unknown", cli_json_int(rack->unknown_count)},
                                  {"by_assignment", cli_json_int(rack->by_assignment_count)},
                                  {"quorum", cli_json_word(rack_quorum_name(rack->quorum))}));
    return list;
}
