#include "replication/cluster/token_expiry.h"

#include "core/controller/security.h"
#include "core/meta/credentials.h"
#include "io/base/duration.h"
#include "io/reactor/diag.h"

enum { TOKEN_EXPIRY_ARENA_BYTES = 64 << 20 };

#define TOKEN_EXPIRY_INTERVAL_MAX_MS ((int64_t)365 * 86400000) /* keeps the deadline within 64 bits */

static void token_expiry_check(struct io_timer *timer);
static void token_expiry_check_done(struct metadata_change *change);

void token_expiry_schedule(struct token_expiry *expiry)
{
    const struct image *image = metadata_latest(expiry->node->metadata);
    if (image_delegation_token_count(image) == 0 || !image_enables_delegation_tokens(image) || expiry->_is_stopping ||
        expiry->_is_changing || io_timer_running(&expiry->_timer))
        return;
    int64_t interval_ms = image->config->delegation_token_expiry_check_interval_ms;
    if (interval_ms > TOKEN_EXPIRY_INTERVAL_MAX_MS)
        interval_ms = TOKEN_EXPIRY_INTERVAL_MAX_MS;
    expiry->_timer.fire = token_expiry_check;
    if (io_timer_start(expiry->node->io, &expiry->_timer, io_now_ns(expiry->node->io) + interval_ms * NS_PER_MS) !=
        ERR_OK)
        MAYBE(false); /* the next image schedules it again */
}

static void token_expiry_remove(struct token_expiry *expiry)
{
    struct io *io = expiry->node->io;
    struct arena arena;
    ASSERT(!expiry->_is_changing && metadata_is_active(expiry->node->metadata));
    arena_init(&arena, io_mem(io), TOKEN_EXPIRY_ARENA_BYTES);
    struct controller controller = {.image = metadata_latest(expiry->node->metadata), .arena = &arena};
    struct image *image = image_retain(controller.image); /* the records point into it */
    if (controller_remove_expired_tokens(&controller, io_wall_ms(io)) == ERR_OK && controller.records.count > 0) {
        expiry->_change = (struct metadata_change){.done = token_expiry_check_done,
                                                   .records = controller.records.items,
                                                   .count = controller.records.count,
                                                   .is_early = true};
        expiry->_is_changing = metadata_change(expiry->node->metadata, &expiry->_change) == ERR_OK;
    }
    image_release(io_mem(io), image);
    arena_fini(&arena);
}

static void token_expiry_check(struct io_timer *timer)
{
    struct token_expiry *expiry = CONTAINER_OF(timer, struct token_expiry, _timer);
    if (metadata_is_active(expiry->node->metadata))
        token_expiry_remove(expiry);
    token_expiry_schedule(expiry);
}

static void token_expiry_check_done(struct metadata_change *change)
{
    struct token_expiry *expiry = CONTAINER_OF(change, struct token_expiry, _change);
    expiry->_is_changing = false;
    if (change->err == ERR_OK)
        DIAG(expiry->node->io, DIAG_INFO, "expired delegation tokens were removed", "count=%d", change->count);
    if (change->err == ERR_OK && change->count == CONTROLLER_TOKEN_REMOVALS_MAX && !expiry->_is_stopping)
        token_expiry_check(&expiry->_timer);
    else
        token_expiry_schedule(expiry);
}

void token_expiry_stop(struct token_expiry *expiry)
{
    expiry->_is_stopping = true;
    io_timer_stop(expiry->node->io, &expiry->_timer);
}
