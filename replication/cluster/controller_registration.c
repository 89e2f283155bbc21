#include "replication/cluster/controller_registration.h"

#include "io/base/duration.h"
#include "io/reactor/diag.h"

enum {
    REGISTRATION_ARENA_BYTES = 1 << 20,
    REGISTRATION_RETRY_MS = 1000,
};

static void controller_registrar_retry(struct io_timer *timer)
{
    struct controller_registrar *registrar = CONTAINER_OF(timer, struct controller_registrar, _retry);
    controller_registrar_apply(registrar, metadata_current(registrar->channel->node->metadata));
}

/* Success shows in the next image. */
static void controller_registrar_responded(struct channel_call *call)
{
    struct controller_registrar *registrar = CONTAINER_OF(call, struct controller_registrar, _call);
    struct controller_registration_response response = {0};
    ASSERT(registrar->_is_in_flight);
    if (call->err == ERR_OK)
        channel_call_decode(call, &response);
    if (response.error_code != KAFKA_ERROR_NONE)
        DIAG(registrar->channel->node->io, DIAG_WARN, "the active controller rejected the controller registration",
             "error=%s", kafka_error_name(response.error_code));
    arena_fini(&registrar->_arena);
    registrar->_is_in_flight = false;
    if (registrar->channel->is_stopping || (call->err == ERR_OK && response.error_code == KAFKA_ERROR_NONE))
        return;
    struct io *io = registrar->channel->node->io;
    registrar->_retry.fire = controller_registrar_retry;
    if (io_timer_start(io, &registrar->_retry, io_now_ns(io) + REGISTRATION_RETRY_MS * NS_PER_MS) != ERR_OK)
        MAYBE(false); /* the next image retries */
}

void controller_registrar_stop(struct controller_registrar *registrar)
{
    io_timer_stop(registrar->channel->node->io, &registrar->_retry);
}

void controller_registrar_apply(struct controller_registrar *registrar, const struct image *image)
{
    const struct image_feature *level = image_feature_named(image, "metadata.version");
    if (registrar->request == NULL || registrar->_is_in_flight || level == NULL ||
        level->level < METADATA_VERSION_REGISTER_CONTROLLER)
        return;
    for (int32_t i = 0; i < image->controller_count; i++)
        if (image->controllers[i].id == registrar->request->controller_id &&
            uuid_equal(image->controllers[i].incarnation, registrar->request->incarnation_id))
            return;
    registrar->_is_in_flight = true;
    arena_init(&registrar->_arena, io_mem(registrar->channel->node->io), REGISTRATION_ARENA_BYTES);
    registrar->_call = (struct channel_call){.done = controller_registrar_responded,
                                             .api_key = API_CONTROLLER_REGISTRATION,
                                             .request = registrar->request,
                                             .arena = &registrar->_arena};
    controller_channel_send(registrar->channel, &registrar->_call);
}
