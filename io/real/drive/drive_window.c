#include "io/real/drive/drive_window.h"

#include "io/base/check.h"
#include "io/base/duration.h"

enum {
    WINDOW_UNIT_BYTES = 64 << 10, /* a smaller request counts as this, because drives also limit their IOPS */
    WINDOW_LATE_FACTOR = 3,
    WINDOW_LATE_MIN_NS = 500000, /* waking a thread can take that long */
    WINDOW_AVERAGED_WRITES = 16,
};

void drive_window_init(struct drive_window *window)
{
    *window = (struct drive_window){._bytes = DRIVE_WINDOW_MIN_BYTES};
}

bool drive_window_is_idle(const struct drive_window *window, int64_t now_ns)
{
    return now_ns >= window->_idle_from_ns;
}

static void drive_window_adjust(struct drive_window *window, bool is_late)
{
    if (is_late)
        window->_bytes = MAX(window->_bytes - window->_bytes / 4, DRIVE_WINDOW_MIN_BYTES);
    else if (window->_has_held_back)
        window->_bytes = MIN(window->_bytes + window->_bytes / 128, DRIVE_WINDOW_MAX_BYTES);
}

bool drive_window_note_write(struct drive_window *window, enum drive_write_kind kind, int64_t bytes, int64_t taken_ns,
                             int64_t now_ns)
{
    window->_idle_from_ns = now_ns + NS_PER_SECOND;
    window->_foreground_bytes += kind == DRIVE_JOURNAL_WRITE ? 2 * bytes : bytes; /* the segments get them too */
    if (taken_ns == 0)
        return false;
    int64_t *usual_ns = &window->_usual_ns[kind];
    if (*usual_ns == 0 || (!window->_was_alone[kind] && taken_ns < *usual_ns))
        *usual_ns = taken_ns;
    int64_t late_ns = MAX(WINDOW_LATE_FACTOR * *usual_ns, WINDOW_LATE_MIN_NS);
    bool was_alone = window->_in_flight_bytes == 0 && window->_background_ended_ns < now_ns - taken_ns;
    window->_was_alone[kind] |= was_alone;
    if (!was_alone)
        drive_window_adjust(window, taken_ns > late_ns);
    /* Background I/O must not raise the usual time, and one pause of the drive only a little. */
    if (was_alone || taken_ns < *usual_ns)
        *usual_ns += (MIN(taken_ns, late_ns) - *usual_ns) / WINDOW_AVERAGED_WRITES;
    return !was_alone;
}

static int64_t drive_window_cost(int64_t bytes)
{
    return MAX(bytes, WINDOW_UNIT_BYTES);
}

bool drive_window_admit(struct drive_window *window, struct drive_request *request, int64_t now_ns)
{
    int64_t limit_bytes = MAX(window->_bytes, window->_share_bytes);
    if (drive_window_is_idle(window, now_ns))
        limit_bytes = MAX(limit_bytes, DRIVE_WINDOW_IDLE_BYTES);
    /* With two requests in flight, the drive stays busy while one completes. */
    int64_t bytes = MIN(request->bytes, limit_bytes / 2 / WINDOW_UNIT_BYTES * WINDOW_UNIT_BYTES);
    if (window->_in_flight_bytes + drive_window_cost(bytes) > limit_bytes) {
        request->_has_waited = true;
        return false;
    }
    window->_has_held_back = request->_has_waited || bytes < request->bytes;
    window->_in_flight_bytes += drive_window_cost(bytes);
    request->bytes = bytes;
    request->_foreground_bytes = window->_foreground_bytes;
    return true;
}

void drive_window_end(struct drive_window *window, const struct drive_request *request, int64_t now_ns)
{
    window->_in_flight_bytes -= drive_window_cost(request->bytes);
    ASSERT(window->_in_flight_bytes >= 0);
    window->_background_ended_ns = now_ns;
    window->_share_bytes = MIN(window->_foreground_bytes - request->_foreground_bytes, DRIVE_WINDOW_MAX_BYTES);
}
