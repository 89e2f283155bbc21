#include "net/conn/produce_window.h"

#include "io/base/check.h"
#include "io/base/duration.h"

static void produce_window_advance(struct produce_window *window, int64_t now_ns)
{
    int64_t period = now_ns / (PRODUCE_WINDOW_MS * NS_PER_MS / 2);
    if (period <= window->_period)
        return;
    window->_completed_bytes[1] = period == window->_period + 1 ? window->_completed_bytes[0] : 0;
    window->_completed_bytes[0] = 0;
    window->_period = period;
}

bool produce_window_take(struct produce_window *window, size_t bytes, int64_t now_ns)
{
    produce_window_advance(window, now_ns);
    size_t limit_bytes =
        PRODUCE_WINDOW_FIRST_BYTES - window->_reduced_bytes + window->_completed_bytes[0] + window->_completed_bytes[1];
    window->is_full = window->running_bytes > 0 && window->running_bytes + bytes > limit_bytes;
    if (!window->is_full)
        window->running_bytes += bytes;
    return !window->is_full;
}

void produce_window_complete(struct produce_window *window, size_t bytes, int64_t begun_ns, int64_t now_ns)
{
    ASSERT(window->running_bytes >= bytes);
    produce_window_advance(window, now_ns);
    window->running_bytes -= bytes;
    window->is_full = false;
    if (now_ns - begun_ns <= PRODUCE_WINDOW_MS * NS_PER_MS) {
        window->_completed_bytes[0] += bytes;
        window->_reduced_bytes -= MIN(window->_reduced_bytes, bytes);
    } else if (now_ns - begun_ns > PRODUCE_WINDOW_SLOW_MS * NS_PER_MS) {
        window->_reduced_bytes = MIN(window->_reduced_bytes + bytes, (size_t)PRODUCE_WINDOW_FIRST_BYTES);
    }
}
