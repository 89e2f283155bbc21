#include "replication/cluster/acl_loader.h"

#include "core/meta/acl_index.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"

enum { ACL_LOADER_POLL_NS = 20 * NS_PER_MS };

static void acl_loader_poll(struct io_timer *timer);

/* It polls, because reaching a leader produces no image unless a record has changed the metadata. */
static void acl_loader_wait(struct acl_loader *loader, int64_t delay_ns)
{
    loader->_timer.fire = acl_loader_poll;
    if (io_timer_start(loader->node->io, &loader->_timer, io_now_ns(loader->node->io) + delay_ns) != ERR_OK)
        MAYBE(false); /* the next image starts it again */
}

void acl_loader_apply(struct acl_loader *loader)
{
    if (!metadata_latest(loader->node->metadata)->config->has_authorizer || loader->is_loaded || loader->_is_stopping)
        return;
    io_timer_stop(loader->node->io, &loader->_timer);
    acl_loader_wait(loader, 0); /* the image counts as applied after this call */
}

static void acl_loader_poll(struct io_timer *timer)
{
    struct acl_loader *loader = CONTAINER_OF(timer, struct acl_loader, _timer);
    const struct metadata *metadata = loader->node->metadata;
    if (loader->_end_offset <= 0)
        loader->_end_offset = quorum_leader_high_watermark(metadata_quorum(metadata));
    if (loader->_end_offset <= 0 || metadata_applied_offset(metadata) + 1 < loader->_end_offset) {
        acl_loader_wait(loader, ACL_LOADER_POLL_NS);
        return;
    }
    loader->is_loaded = true;
    DIAG(loader->node->io, DIAG_INFO, "the ACLs are loaded", "count=%zu",
         image_acls(metadata_current(metadata), NULL).count);
}

void acl_loader_stop(struct acl_loader *loader)
{
    loader->_is_stopping = true;
    io_timer_stop(loader->node->io, &loader->_timer);
}
