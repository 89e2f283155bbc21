#include "core/partition/leader/isr_log.h"

#include "core/config/config.h"
#include "core/partition/context.h"
#include "core/partition/leader/replicas.h"
#include "io/base/array.h"
#include "io/reactor/diag.h"

#include <stdio.h>

struct isr_log_ids {
    char text[128]; /* ends with "..." if there are more */
    size_t length;
};

static void isr_log_add(struct isr_log_ids *ids, int32_t id)
{
    enum { ID_SIZE = sizeof ",-2147483648" };
    if (ids->length + ID_SIZE + sizeof "..." > sizeof ids->text)
        memcpy(ids->text + ids->length, "...", sizeof "...");
    else
        ids->length += (size_t)snprintf(ids->text + ids->length, ID_SIZE, ids->length > 0 ? ",%d" : "%d", (int)id);
}

static const char *isr_log_reason(const struct partition *partition)
{
    if (!partition->replicas->removes_stalled)
        return "it has not caught up for replica.lag.time.max.ms";
    return partition->_context->config->ringmain_replica_stall_time_max_ms < 0
               ? "it held up acks=all, and reports that it cannot store records; check its disks"
               : "it held up acks=all for ringmain.replica.stall.time.max.ms; check its disk and its link to this "
                 "broker";
}

void isr_log_change(const struct partition *partition, const int32_t *isr, int32_t isr_count)
{
    const struct replicas *replicas = partition->replicas;
    struct io *io = partition->_context->io;
    struct isr_log_ids members = {0}, added = {0}, removed = {0};
    const char *reason = NULL;
    for (int32_t i = 0; i < replicas->count; i++) {
        const struct replica *replica = &replicas->items[i];
        bool is_member = replica->id == replicas->own_id || ids_contain(isr, isr_count, replica->id);
        if (is_member)
            isr_log_add(&members, replica->id);
        if (is_member != replica_is_in_isr(replica))
            isr_log_add(is_member ? &added : &removed, replica->id);
        if (!is_member && replica->state == REPLICA_LEAVING)
            reason = isr_log_reason(partition);
    }
    if (reason != NULL)
        DIAG(io, DIAG_WARN, "shrinking the ISR because a follower is out of sync",
             "topic=%s partition=%d isr=%s removed=%s reason=\"%s\"", partition->topic, partition->index, members.text,
             removed.text, reason);
    else if (removed.length > 0)
        DIAG(io, DIAG_INFO, "the controller shrank the ISR", "topic=%s partition=%d isr=%s removed=%s",
             partition->topic, partition->index, members.text, removed.text);
    if (added.length > 0)
        DIAG(io, DIAG_INFO, "expanding the ISR", "topic=%s partition=%d isr=%s added=%s", partition->topic,
             partition->index, members.text, added.text);
}
