/* The invariants of a connection between iterations of the event loop: the table of conn.h as assertions. */
#include "net/conn/conn.h"

/* Requests: SENDING, then ANSWERED and RUNNING mixed, then WAITING; the counters say how many of them there are. */
static void check_requests(const struct conn *conn)
{
    int count = 0, sending = 0, running = 0, overlapping = 0, holding = 0;
    size_t bytes = 0, response_bytes = 0;
    uint8_t before = REQUEST_SENDING;
    bool has_last = false;
    LIST_EACH_ENTRY (const struct request, request, &conn->requests, _link) {
        uint8_t state = request->_state;
        ASSERT(request->_conn == conn && request->_block != NULL && request->_block->refs > 0);
        ASSERT(state != REQUEST_SENDING || before == REQUEST_SENDING);
        ASSERT(state == REQUEST_WAITING || before != REQUEST_WAITING);
        ASSERT(state == REQUEST_WAITING || !has_last);
        has_last |= request->is_last;
        count++;
        sending += state == REQUEST_SENDING;
        running += state == REQUEST_RUNNING;
        overlapping += state == REQUEST_RUNNING && conn_may_overlap(request);
        holding += state == REQUEST_RUNNING && request->_holds;
        bytes += request->_frame_size;
        response_bytes += request->_response_bytes;
        before = state;
    }
    ASSERT(conn->request_count == count && conn->held_bytes == bytes && conn->sending_count == sending);
    ASSERT(conn->running_count == running && conn->running_overlap_count == overlapping);
    ASSERT(running > 0 || (conn->window.running_bytes == 0 && !conn->window.is_full));
    bool waits_for_budget = !list_empty(&conn->unsent.waiting);
    ASSERT(conn->unsent.bytes == response_bytes && (!waits_for_budget || (running == 0 && response_bytes == 0)));
    ASSERT(conn->held_back == (holding == 1) && holding <= 1);
    if (conn->closing || count == 0)
        return;
    /* A waiting request has a reason that will end, and a finished response is about to be sent. */
    const struct request *first = CONTAINER_OF(conn->requests.next, struct request, _link);
    ASSERT(before != REQUEST_WAITING || running > 0 || has_last || conn_is_muted(conn) || response_bytes > 0 ||
           waits_for_budget);
    ASSERT(first->_state != REQUEST_ANSWERED || io_hook_armed(&conn->answer_hook));
}

static void check_frame(const struct conn *conn)
{
    size_t length = conn->block_filled - conn->frame_begin;
    ASSERT(conn->frame_size == 0 || conn->head_length == sizeof(conn->head));
    if (conn->block == NULL) {
        ASSERT(conn->frame_begin == 0 && conn->block_filled == 0 && conn->block_wanted == 0);
        return;
    }
    ASSERT(conn->block->refs > 0 && conn->block_wanted <= conn->block->capacity);
    ASSERT(conn->frame_begin <= conn->block_filled && conn->block_filled <= conn->block_wanted);
    ASSERT(conn->closing || conn->frame_size > length); /* a complete one is a request */
}

static void check_reading(const struct conn *conn)
{
    bool starved = !list_empty(&conn->starved);
    ASSERT((conn->stash == NULL) == (conn->stash_size == 0));
    ASSERT(conn->stash_size == 0 || starved || conn->closing);
    switch ((enum conn_reading)conn->reading) {
    case CONN_SMALL:
        ASSERT(!conn->closing && !starved);
        break;
    case CONN_STOPPING:
        break;
    case CONN_PAUSED: /* it resumes when a response has been sent or memory is freed */
        ASSERT(conn->closing ? conn->running_count > 0 || conn->sending_count > 0
                             : starved || conn->request_count > 0 || conn->server->_stopping || conn_is_muted(conn));
        break;
    case CONN_MOVING: /* it is not listed meanwhile */
        UNREACHABLE();
    case CONN_HANDSHAKE:
        ASSERT(conn->request_count == 0 && conn->block == NULL && !starved);
        break;
    case CONN_BULK:
        ASSERT(conn->block != NULL && conn->block_filled < conn->block_wanted && !starved);
        break;
    case CONN_BULK_HEAD:
        ASSERT(conn->frame_size == 0 && conn->head_length < sizeof(conn->head) && !starved);
        break;
    }
}

void conn_check(const struct conn *conn)
{
    ASSERT(!conn->in_run && conn_is_muted(conn) == io_timer_running(&conn->mute_timer));
    check_requests(conn);
    check_frame(conn);
    check_reading(conn);
}
