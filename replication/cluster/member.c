#include "replication/cluster/member.h"

#include "replication/cluster/event_log.h"

#include <stdio.h>

void cluster_member_init(struct cluster_member *member, const struct cluster_node *node)
{
    member->node = *node;
    snprintf(member->node.client_id, sizeof member->node.client_id, "%d", (int)node->id);
    controller_channel_init(&member->channel, &member->node, &member->active);
    active_controller_init(&member->active, &member->node, &member->lifecycle);
    liveness_init(&member->liveness, &member->node);
    lifecycle_init(&member->lifecycle, &member->channel, &member->liveness, &member->replica_dirs);
    member->registrar = (struct controller_registrar){.channel = &member->channel};
    member->replica_dirs = (struct replica_dirs){.channel = &member->channel, .lifecycle = &member->lifecycle};
    strays_init(&member->strays, &member->node, &member->lifecycle);
    member->acl_loader = (struct acl_loader){.node = &member->node};
    member->token_expiry = (struct token_expiry){.node = &member->node};
    deleted_watch_init(&member->deleted_watch, &member->node);
    balancer_init(&member->balancer, &member->node);
}

void cluster_member_apply(struct cluster_member *member, const struct image *image)
{
    const struct image *before = metadata_current(member->node.metadata);
    if (before != NULL && metadata_is_active(member->node.metadata))
        event_log_write(member->node.io, before, image);
    leader_recovery_apply(&member->active.recovery);
    active_controller_track_brokers(&member->active);
    liveness_apply(&member->liveness, image);
    lifecycle_apply(&member->lifecycle, image);
    controller_registrar_apply(&member->registrar, image);
    replica_dirs_check(&member->replica_dirs);
    strays_apply(&member->strays, image);
    acl_loader_apply(&member->acl_loader);
    token_expiry_schedule(&member->token_expiry);
    deleted_watch_schedule(&member->deleted_watch);
    balancer_apply(&member->balancer);
}

void cluster_member_stop(struct cluster_member *member)
{
    lifecycle_stop(&member->lifecycle);
    liveness_stop(&member->liveness);
    balancer_stop(&member->balancer);
    active_controller_stop(&member->active);
    acl_loader_stop(&member->acl_loader);
    token_expiry_stop(&member->token_expiry);
    deleted_watch_stop(&member->deleted_watch);
    controller_registrar_stop(&member->registrar);
    replica_dirs_stop(&member->replica_dirs);
    strays_stop(&member->strays);
    controller_channel_stop(&member->channel);
}

bool cluster_member_is_stopped(const struct cluster_member *member)
{
    return active_controller_is_idle(&member->active) && controller_channel_is_stopped(&member->channel) &&
           replica_dirs_is_idle(&member->replica_dirs) && liveness_is_idle(&member->liveness) &&
           token_expiry_is_idle(&member->token_expiry) && balancer_is_idle(&member->balancer) &&
           strays_is_idle(&member->strays) && deleted_watch_is_idle(&member->deleted_watch) &&
           broker_sender_is_idle(&member->lifecycle.disk_report.sender);
}

void cluster_member_fini(struct cluster_member *member)
{
    acl_loader_stop(&member->acl_loader);
    token_expiry_stop(&member->token_expiry);
    deleted_watch_stop(&member->deleted_watch);
    controller_registrar_stop(&member->registrar);
    replica_dirs_stop(&member->replica_dirs);
    strays_fini(&member->strays);
    controller_channel_fini(&member->channel);
    liveness_fini(&member->liveness);
    broker_sender_fini(&member->lifecycle.disk_report.sender);
    balancer_fini(&member->balancer);
    active_controller_fini(&member->active);
}
