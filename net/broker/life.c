#include "net/broker/life.h"

#include "core/wire/error.h"
#include "io/reactor/diag.h"
#include "net/broker/control.h"

#include <stdio.h>

enum {
    LIFE_ARENA_BYTES = 1 << 20,
    LIFE_REGISTER_AGAIN_MS = 250,
    LIFE_CATCH_UP_MS = 10,
    LIFE_UNFENCE_MS = 50, /* while clients or a stop wait for the controller */
    LIFE_LEAVE_MS = 300000,
    LIFE_SILENCE_MS = 5000, /* without a controller a leaving broker waits no longer */
    LIFE_LEAVE_ASK_MS = 1000,
};

static void life_ask(struct life *life);

static struct io *life_io(const struct life *life)
{
    return life->control->shard->io;
}

static int64_t life_now_ms(const struct life *life)
{
    return io_now_ns(life_io(life)) / 1000000;
}

static const struct broker_config *life_config(const struct life *life)
{
    return metadata_latest(life->control->metadata)->config;
}

/* Often enough to be missed early. */
static int64_t life_interval_ms(const struct life *life)
{
    enum { BEATS = 10 };
    const struct broker_config *config = life_config(life);
    int64_t quick_ms = config->ringmain_session_timeout_ms / BEATS;
    return quick_ms < config->broker_heartbeat_interval_ms ? quick_ms : config->broker_heartbeat_interval_ms;
}

static void life_timer(struct io_timer *timer)
{
    life_ask(CONTAINER_OF(timer, struct life, _timer));
}

static void life_ask_in(struct life *life, int64_t ms)
{
    if (life->_is_asking) {
        life->_is_urgent = true;
        return;
    }
    if (!life->_is_stopped &&
        io_timer_start(life_io(life), &life->_timer, io_now_ns(life_io(life)) + ms * 1000000) != ERR_OK)
        DIAG_EVENT(life_io(life), DIAG_ERROR, "no memory for the timer of heartbeats: the cluster will miss this node");
}

static void life_move(struct life *life, enum life_state state)
{
    life->state = state;
    life->_begun_ms = life_now_ms(life);
    if (state == LIFE_SERVING) /* the image that lifts the fence may have come first, and no other may follow */
        replica_dirs_look(&life->control->replica_dirs);
    if (life->moved != NULL)
        life->moved(life);
}

void life_init(struct life *life, struct control *control)
{
    *life = (struct life){.control = control, .epoch = -1, ._timer.fire = life_timer};
}

void life_enter(struct life *life, const struct broker_registration_request *request, void (*moved)(struct life *life))
{
    life->_registration = request;
    life->moved = moved;
    life->state = LIFE_REGISTERING;
    life->_begun_ms = life_now_ms(life);
    life->_has_others = true;
    life_ask(life);
}

void life_begin(struct life *life, int64_t epoch)
{
    life->state = LIFE_SERVING;
    life->epoch = epoch;
    life->_wants_to_serve = true;
    life->_begun_ms = life->_heard_ms = life_now_ms(life);
}

void life_serve(struct life *life)
{
    life->_wants_to_serve = true;
    life_ask_in(life, 0);
}

/* Its quorum has gone with the other nodes, as a rule. A broker alone tells its controllers, or it would go on leading.
 */
static bool is_last_controller(const struct image *image)
{
    for (int32_t i = 0; i < image->broker_count; i++)
        if (image->brokers[i].id != image->node_id && !image->brokers[i].fenced)
            return false;
    return image->config->is_controller;
}

bool life_leave(struct life *life, void (*moved)(struct life *life))
{
    if (life->state != LIFE_SERVING || !life_config(life)->controlled_shutdown_enable ||
        is_last_controller(metadata_latest(life->control->metadata)))
        return false;
    life->moved = moved;
    life->state = LIFE_LEAVING;
    life->_begun_ms = life->_heard_ms = life_now_ms(life);
    life_ask_in(life, 0);
    return true;
}

/* A cluster of one becomes one of several when another broker registers. */
void life_look(struct life *life, const struct image *image)
{
    int32_t leaving_count = 0;
    for (int32_t i = 0; i < image->broker_count; i++)
        leaving_count += image->brokers[i].in_controlled_shutdown && !image->brokers[i].fenced;
    /* Who leaves waits until all know that others lead. */
    bool is_awaited = leaving_count > life->_leaving_count;
    life->_leaving_count = leaving_count;
    if (life->state != LIFE_SERVING || image->broker_count < 2 || (life->_has_others && !is_awaited))
        return;
    life->_has_others = true;
    life_ask_in(life, 0);
}

void life_stop(struct life *life)
{
    life->_is_stopped = true;
    io_timer_stop(life_io(life), &life->_timer);
}

/* ---- registration ------------------------------------------------------------------------------------------------ */

static void life_say(struct life *life, int16_t error)
{
    if (error == life->_last_error)
        return;
    life->_last_error = error;
    DIAG(life_io(life), DIAG_WARN, "the controller does not take this broker yet; it is asked again", "error=%s%s",
         kafka_error_name(error),
         error == KAFKA_ERROR_DUPLICATE_BROKER_REGISTRATION
             ? " reason=\"a broker with this node.id was heard of a moment ago: it still runs, or its session has to "
               "end\""
             : "");
}

static void life_registered(struct life *life, const struct broker_registration_response *response)
{
    int64_t limit_ms = life_config(life)->initial_broker_registration_timeout_ms;
    int16_t error = response == NULL ? KAFKA_ERROR_NOT_CONTROLLER : response->error_code;
    if (error == KAFKA_ERROR_NONE) {
        life->epoch = response->broker_epoch;
        life->_last_error = KAFKA_ERROR_NONE;
        life_move(life, LIFE_CATCHING_UP);
        life_ask_in(life, 0);
        return;
    }
    bool is_over = life_now_ms(life) - life->_begun_ms >= limit_ms;
    if (is_over || error == KAFKA_ERROR_INCONSISTENT_CLUSTER_ID) {
        snprintf(life->why, sizeof life->why, "%s",
                 error == KAFKA_ERROR_INCONSISTENT_CLUSTER_ID
                     ? "the data directories belong to another cluster than the controllers"
                 : response == NULL ? "no controller has answered: see controller.quorum.bootstrap.servers and "
                                      "controller.quorum.voters"
                                    : kafka_error_text(error));
        life_move(life, LIFE_REFUSED);
        return;
    }
    if (response != NULL)
        life_say(life, error);
    else if (life->_last_error != error)
        DIAG(life_io(life), DIAG_WARN, "no controller answers yet; this node waits for one", "limit_ms=%lld",
             (long long)limit_ms);
    life->_last_error = error;
    life_ask_in(life, response == NULL ? 0 : LIFE_REGISTER_AGAIN_MS);
}

/* ---- heartbeats -------------------------------------------------------------------------------------------------- */

static void life_make_beat(struct life *life)
{
    const struct metadata *metadata = life->control->metadata;
    const struct log_dirs *dirs = life->control->shard->broker->dirs;
    struct broker_heartbeat_request *beat = &life->_beat;
    int64_t applied = metadata_applied_offset(metadata);
    WIRE_DEFAULTS(broker_heartbeat_request_schema, beat);
    beat->broker_id = life->control->shard->broker->node_id;
    beat->broker_epoch = life->epoch;
    beat->current_metadata_offset = applied >= 0 ? applied : quorum_committed_offset(metadata_quorum(metadata));
    beat->want_fence = !life->_wants_to_serve;
    beat->want_shut_down = life->state == LIFE_LEAVING;
    beat->offline_log_dirs.items = life->_offline;
    int offline_count = 0;
    for (int i = 0; i < log_dirs_count(dirs); i++) {
        offline_count += log_dirs_is_offline(dirs, i);
        if (log_dirs_is_offline(dirs, i) && !uuid_is_zero(log_dirs_id(dirs, i)))
            life->_offline[beat->offline_log_dirs.count++] = log_dirs_id(dirs, i);
    }
    /* The loss of the last one cannot be recorded (no directories mean that they are as before): others lead instead,
     * until this broker is started again. Kafka's ends itself. */
    beat->want_fence |= offline_count == log_dirs_count(dirs);
}

static void life_note_fence(struct life *life, bool is_fenced)
{
    if (life->state == LIFE_SERVING && is_fenced && !life->_is_fenced)
        DIAG_EVENT(life_io(life), DIAG_WARN, "the controller counts this broker out: its partitions are led elsewhere");
    else if (life->state == LIFE_SERVING && !is_fenced && life->_is_fenced)
        DIAG_EVENT(life_io(life), DIAG_INFO, "the controller counts this broker in again");
    life->_is_fenced = is_fenced;
}

static void life_note_stale(struct life *life)
{
    if (!life->_was_told_stale)
        DIAG(life_io(life), DIAG_ERROR,
             "the cluster does not know this broker any more: it was unregistered, or another process has taken its "
             "place; restart it to join again",
             "epoch=%lld", (long long)life->epoch);
    life->_was_told_stale = true;
}

/* What the answer means for the state, and when the next heartbeat is due. */
static int64_t life_take_answer(struct life *life, const struct broker_heartbeat_response *response)
{
    int64_t usual_ms = life_interval_ms(life);
    life->_heard_ms = life_now_ms(life);
    witnesses_hear(&life->control->witnesses);
    /* The last registration of the process before this one may have arrived behind ours. */
    if (response->error_code == KAFKA_ERROR_STALE_BROKER_EPOCH && life->state == LIFE_CATCHING_UP)
        life_move(life, LIFE_REGISTERING);
    else if (response->error_code == KAFKA_ERROR_STALE_BROKER_EPOCH)
        life_note_stale(life);
    if (response->error_code != KAFKA_ERROR_NONE)
        return usual_ms;
    life_note_fence(life, response->is_fenced);
    switch (life->state) {
    case LIFE_CATCHING_UP:
        if (!response->is_caught_up)
            return LIFE_CATCH_UP_MS;
        life_move(life, LIFE_LOADING);
        return usual_ms;
    case LIFE_LOADING:
        if (!life->_beat.want_fence && !response->is_fenced)
            life_move(life, LIFE_SERVING);
        return life->state == LIFE_LOADING && life->_wants_to_serve ? LIFE_UNFENCE_MS : usual_ms;
    case LIFE_LEAVING:
        if (response->should_shut_down)
            life_move(life, LIFE_LEFT);
        return LIFE_UNFENCE_MS;
    default:
        return usual_ms;
    }
}

/* Whoever leaves does not wait for ever, and not for controllers that were stopped before it. */
static bool life_is_over(struct life *life)
{
    int64_t now_ms = life_now_ms(life);
    if (life->state == LIFE_LEAVING && quorum_is_deserted(metadata_quorum(life->control->metadata))) {
        DIAG_EVENT(life_io(life), DIAG_INFO, "no controller runs any more: nobody can take over from this broker");
        life_move(life, LIFE_LEFT);
        return true;
    }
    if (life->state != LIFE_LEAVING ||
        (now_ms - life->_heard_ms < LIFE_SILENCE_MS && now_ms - life->_begun_ms < LIFE_LEAVE_MS))
        return false;
    DIAG(life_io(life), DIAG_WARN, "the controller does not let this broker go: it stops all the same",
         "waited_ms=%lld", (long long)(now_ms - life->_begun_ms));
    life_move(life, LIFE_LEFT);
    return true;
}

/* ---- questions --------------------------------------------------------------------------------------------------- */

static void life_answered(struct uplink_call *call)
{
    struct life *life = CONTAINER_OF(call, struct life, _call);
    bool is_registration = call->api_key == API_BROKER_REGISTRATION, was_urgent = life->_is_urgent;
    union {
        struct broker_registration_response registration;
        struct broker_heartbeat_response beat;
    } response;
    if (call->err == ERR_OK)
        uplink_decode(call, &response);
    arena_fini(&life->_arena);
    life->_is_asking = life->_is_urgent = false;
    if (life->_is_stopped)
        return;
    if (is_registration) {
        life_registered(life, call->err == ERR_OK ? &response.registration : NULL);
        return;
    }
    int64_t next_ms = call->err == ERR_OK ? life_take_answer(life, &response.beat) : 0;
    if (life->state == LIFE_LEFT || life_is_over(life) || life->_is_asking || io_timer_running(&life->_timer))
        return;
    life_ask_in(life, was_urgent ? 0 : next_ms);
}

static void life_ask(struct life *life)
{
    bool is_registration = life->state == LIFE_REGISTERING;
    if (life->_is_asking || life->_is_stopped)
        return;
    if (!is_registration)
        life_make_beat(life);
    life->_is_asking = true;
    int64_t timeout_ms = life_config(life)->broker_heartbeat_interval_ms;
    if (life->state == LIFE_LEAVING && timeout_ms > LIFE_LEAVE_ASK_MS)
        timeout_ms = LIFE_LEAVE_ASK_MS;
    arena_init(&life->_arena, io_mem(life_io(life)), LIFE_ARENA_BYTES);
    life->_call = (struct uplink_call){.done = life_answered,
                                       .api_key = is_registration ? API_BROKER_REGISTRATION : API_BROKER_HEARTBEAT,
                                       .timeout_ms = (int32_t)timeout_ms,
                                       .request = is_registration ? (const void *)life->_registration : &life->_beat,
                                       .arena = &life->_arena};
    uplink_ask(&life->control->uplink, &life->_call);
}
