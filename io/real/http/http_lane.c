#include "io/real/http/http_lane.h"

#include "io/real/host/threads.h"
#include "io/real/http/http_transfer.h"
#include "io/real/loop/loop.h"
#include "io/base/duration.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { HTTP_LANE_IDLE_CONNECTIONS = 64, HTTP_LANE_SLEEP_MS = 60000, HTTP_LANE_STACK_BYTES = 1 << 20 };

struct http_lane {
    struct http_lanes *lanes;
    pthread_t thread;
    int wake_fd;           /* negative: the thread has not been started */
    struct list submitted; /* guarded by the mutex */
    struct list active;    /* this and the rest belong to the thread */
    CURLM *multi;
    char why[WHY_SIZE]; /* the error of every transfer if `multi` is NULL */
};

struct http_lanes {
    struct io *io;
    pthread_mutex_t mutex;
    _Atomic(bool) is_closing;
    struct list finished; /* guarded by the mutex */
    int finished_fd;
    struct io_op watch;
    struct http_lane lane[2]; /* by is_urgent */
};

/* ---- the thread ---- */

static void http_lane_finish(struct http_lane *lane, struct http_transfer *transfer, CURLcode code)
{
    list_remove(&transfer->link);
    http_transfer_end(transfer, lane->multi, code);
    pthread_mutex_lock(&lane->lanes->mutex);
    list_push_back(&lane->lanes->finished, &transfer->link);
    pthread_mutex_unlock(&lane->lanes->mutex);
    eventfd_write(lane->lanes->finished_fd, 1);
}

static void http_lane_begin_submitted(struct http_lane *lane)
{
    struct list submitted;
    list_init(&submitted);
    pthread_mutex_lock(&lane->lanes->mutex);
    list_splice(&submitted, &lane->submitted);
    pthread_mutex_unlock(&lane->lanes->mutex);
    LIST_POP_EACH (struct http_transfer, transfer, &submitted, link) {
        list_push_back(&lane->active, &transfer->link);
        if (lane->multi == NULL)
            http_transfer_fail(transfer, ERR_UNSUPPORTED, lane->why);
        if (lane->multi == NULL || transfer->is_canceled)
            http_lane_finish(lane, transfer, CURLE_OK);
        else if (!http_transfer_begin(transfer, lane->multi))
            http_lane_finish(lane, transfer, CURLE_OUT_OF_MEMORY);
    }
}

/* Returns how long the thread may sleep, in milliseconds. */
static int http_lane_advance(struct http_lane *lane)
{
    int count;
    libcurl.multi_perform(lane->multi, &count);
    for (const CURLMsg *message; (message = libcurl.multi_info_read(lane->multi, &count)) != NULL;) {
        char *transfer = NULL;
        libcurl.easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &transfer);
        http_lane_finish(lane, (struct http_transfer *)transfer, message->data.result);
    }
    int64_t now_ns = http_now_ns(), wake_ns = now_ns + HTTP_LANE_SLEEP_MS * NS_PER_MS;
    LIST_EACH_ENTRY (struct http_transfer, transfer, &lane->active, link) {
        int64_t due_ns = http_transfer_poll(transfer, now_ns);
        if (due_ns == 0)
            http_lane_finish(lane, transfer, CURLE_ABORTED_BY_CALLBACK);
        else if (due_ns < wake_ns)
            wake_ns = due_ns;
    }
    return (int)((wake_ns - now_ns + NS_PER_MS - 1) / NS_PER_MS);
}

static void http_lane_turn(struct http_lane *lane)
{
    struct curl_waitfd wake = {.fd = lane->wake_fd, .events = CURL_WAIT_POLLIN};
    if (lane->multi != NULL)
        libcurl.multi_poll(lane->multi, &wake, 1, http_lane_advance(lane), NULL);
    else
        wake.revents = (short)poll(&(struct pollfd){.fd = lane->wake_fd, .events = POLLIN}, 1, -1);
    if (wake.revents == 0)
        return;
    eventfd_t ignored;
    eventfd_read(lane->wake_fd, &ignored);
    http_lane_begin_submitted(lane);
}

static void *http_lane_run(void *argument)
{
    struct http_lane *lane = argument;
    pthread_setname_np(pthread_self(), "http");
    char why[WHY_SIZE] = "out of memory";
    lane->multi = libcurl_load(why) ? libcurl.multi_init() : NULL;
    if (lane->multi != NULL)
        libcurl.multi_setopt(lane->multi, CURLMOPT_MAXCONNECTS, (long)HTTP_LANE_IDLE_CONNECTIONS);
    why_set(lane->why, "libcurl cannot be used (Debian: libcurl4, RHEL: libcurl): %.200s", why);
    while (!lane->lanes->is_closing)
        http_lane_turn(lane);
    LIST_EACH (link, &lane->active)
        http_lane_finish(lane, CONTAINER_OF(link, struct http_transfer, link), CURLE_ABORTED_BY_CALLBACK);
    if (lane->multi != NULL)
        libcurl.multi_cleanup(lane->multi);
    return NULL;
}

/* ---- the shard ---- */

static void http_lanes_deliver(struct io_op *op)
{
    struct http_lanes *lanes = CONTAINER_OF(op, struct http_lanes, watch);
    eventfd_t ignored;
    eventfd_read(lanes->finished_fd, &ignored);
    struct list finished;
    list_init(&finished);
    pthread_mutex_lock(&lanes->mutex);
    list_splice(&finished, &lanes->finished);
    pthread_mutex_unlock(&lanes->mutex);
    LIST_POP_EACH (struct http_transfer, transfer, &finished, link) {
        if (!transfer->is_canceled) {
            transfer->owner->response = transfer->response;
            transfer->owner->_transfer = NULL;
            transfer->owner->done(transfer->owner);
        }
        http_transfer_free(transfer);
    }
    io_watch(lanes->io, &lanes->watch, lanes->finished_fd);
}

static enum err http_lanes_open(struct loop *loop)
{
    struct http_lanes *lanes = MEM_NEW(loop->io.mem, struct http_lanes);
    if (lanes == NULL)
        return ERR_NO_MEMORY;
    lanes->finished_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (lanes->finished_fd < 0) {
        MEM_DELETE(loop->io.mem, lanes);
        return ERR_NO_DESCRIPTOR;
    }
    lanes->io = &loop->io;
    pthread_mutex_init(&lanes->mutex, NULL);
    list_init(&lanes->finished);
    for (size_t i = 0; i < COUNT_OF(lanes->lane); i++) {
        lanes->lane[i] = (struct http_lane){.lanes = lanes, .wake_fd = IO_NONE};
        list_init(&lanes->lane[i].submitted);
        list_init(&lanes->lane[i].active);
    }
    lanes->watch.done = http_lanes_deliver;
    io_watch(lanes->io, &lanes->watch, lanes->finished_fd);
    loop->http_lanes = lanes;
    return ERR_OK;
}

static enum err http_lane_open(struct http_lane *lane, const struct cpus *cpus)
{
    lane->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (lane->wake_fd < 0)
        return ERR_NO_DESCRIPTOR;
    const struct thread_options options = {.cpus = cpus, .stack_bytes = HTTP_LANE_STACK_BYTES};
    if (thread_start(&lane->thread, &options, http_lane_run, lane))
        return ERR_OK;
    close(lane->wake_fd);
    lane->wake_fd = IO_NONE;
    return ERR_LIMIT;
}

enum err http_lane_start(struct io *io, struct io_http *http, const struct io_http_request *request)
{
    struct loop *loop = loop_of(io);
    enum err err = loop->http_lanes == NULL ? http_lanes_open(loop) : ERR_OK;
    if (err != ERR_OK)
        return err;
    struct http_lane *lane = &loop->http_lanes->lane[request->is_urgent];
    if (lane->wake_fd < 0)
        err = http_lane_open(lane, loop->helper_cpus);
    struct http_transfer *transfer = NULL;
    if (err == ERR_OK)
        err = http_transfer_new(request, &transfer);
    if (err != ERR_OK)
        return err;
    transfer->owner = http;
    http->_transfer = transfer;
    pthread_mutex_lock(&lane->lanes->mutex);
    list_push_back(&lane->submitted, &transfer->link);
    pthread_mutex_unlock(&lane->lanes->mutex);
    eventfd_write(lane->wake_fd, 1);
    return ERR_OK;
}

void http_lane_cancel(struct io *io, struct io_http *http)
{
    struct http_transfer *transfer = http->_transfer;
    http_transfer_cancel(transfer);
    eventfd_write(loop_of(io)->http_lanes->lane[transfer->request.is_urgent].wake_fd, 1);
}

void http_lane_set_rate(struct io *io, int64_t bytes_per_second)
{
    http_set_rate(bytes_per_second);
}

void http_lanes_close(struct io *io)
{
    struct http_lanes *lanes = loop_of(io)->http_lanes;
    if (lanes == NULL)
        return;
    lanes->is_closing = true;
    for (size_t i = 0; i < COUNT_OF(lanes->lane); i++) {
        struct http_lane *lane = &lanes->lane[i];
        if (lane->wake_fd < 0)
            continue;
        eventfd_write(lane->wake_fd, 1);
        pthread_join(lane->thread, NULL);
        close(lane->wake_fd);
    }
    for (size_t i = 0; i < COUNT_OF(lanes->lane); i++)
        list_splice(&lanes->finished, &lanes->lane[i].submitted);
    for (struct list *link; (link = list_pop_front(&lanes->finished)) != NULL;)
        http_transfer_free(CONTAINER_OF(link, struct http_transfer, link));
    close(lanes->finished_fd);
    pthread_mutex_destroy(&lanes->mutex);
    MEM_DELETE(io->mem, lanes);
    loop_of(io)->http_lanes = NULL;
}
