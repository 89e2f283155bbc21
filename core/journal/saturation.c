#include "core/journal/saturation.h"

#include "io/base/check.h"
#include "io/base/duration.h"

#include <stdbool.h>

enum {
    WINDOW_MIN_MS = 250,
    WINDOW_MIN_BLOCKS = 32,
    LOGS_PER_BLOCK = 4,    /* their write buffers delay about one block of the second copy */
    SATURATED_DEPTH = 2,   /* the mean number of the journal's writes that queue in the drive */
    SATURATED_WINDOWS = 3, /* a pause of the drive lengthens the writes of at most two */
    IDLE_MAX_PERCENT = 10,
    JOURNALED_MIN_PERCENT = 25,
    LEAVING_MIN_PERCENT = 60, /* of the earlier rate, while the logs also write their buffers */
    FASTER_PERCENT = 110,
    SAME_RATE_PERCENT = 90,
    OTHER_LOAD_PERCENT = 70,
    SHORTER_WAIT_PERCENT = 60,
    VERDICTS = 2,     /* one can be chance */
    KEPT_MAX_S = 600, /* the baseline may be from a time when something else was using the drive */
    BACKOFF_MAX = 3,  /* each step makes the delay four times as long */
};

void journal_saturation_add_block(struct journal_saturation *saturation, int64_t bytes, int64_t write_ns,
                                  int64_t wait_ns)
{
    saturation->_window.journaled_bytes += bytes;
    saturation->_window.waited_byte_ns += (double)bytes * (double)wait_ns;
    if (saturation->_fastest_ns == 0 || write_ns < saturation->_fastest_ns)
        saturation->_fastest_ns = write_ns;
    saturation->_window.queued_ns += write_ns - saturation->_fastest_ns;
    saturation->_added_ns = write_ns;
}

void journal_saturation_add_fsync(struct journal_saturation *saturation, int64_t bypassed_bytes, int64_t wait_ns)
{
    saturation->_window.bypassed_bytes += bypassed_bytes;
    saturation->_window.waited_byte_ns += (double)bypassed_bytes * (double)wait_ns;
    saturation->_added_ns = wait_ns;
}

/* Operations are reported at their end, so a long one can cover time that has been counted as idle. */
static void saturation_count_idle(struct journal_saturation *saturation, int64_t now_ns)
{
    if (saturation->_added_ns == 0)
        return;
    int64_t began_ns = now_ns - saturation->_added_ns;
    int64_t idle_ns = saturation->_window.idle_ns + MAX(began_ns - saturation->_ended_ns, 0);
    int64_t most_ns = MAX(began_ns - saturation->_window_began_ns, 0);
    saturation->_window.idle_ns = MIN(idle_ns, most_ns);
    saturation->_ended_ns = MAX(now_ns, saturation->_ended_ns);
    saturation->_added_ns = 0;
}

static int64_t window_bytes(const struct journal_saturation_window *window)
{
    return window->journaled_bytes + window->bypassed_bytes;
}

static struct journal_saturation_window window_sum(struct journal_saturation_window first,
                                                   const struct journal_saturation_window *second)
{
    first.elapsed_ns += second->elapsed_ns;
    first.journaled_bytes += second->journaled_bytes;
    first.bypassed_bytes += second->bypassed_bytes;
    first.waited_byte_ns += second->waited_byte_ns;
    return first;
}

static bool window_was_idle(const struct journal_saturation_window *window)
{
    return window->idle_ns > window->elapsed_ns / 100 * IDLE_MAX_PERCENT;
}

static bool window_reaches(const struct journal_saturation_window *window, int percent,
                           const struct journal_saturation_window *baseline)
{
    return (double)window_bytes(window) * (double)baseline->elapsed_ns * 100 >=
           (double)window_bytes(baseline) * (double)window->elapsed_ns * percent;
}

/* Producers that offer a fixed rate cannot become faster, so they gain only a shorter wait. */
static bool saturation_pays(const struct journal_saturation *saturation, int same_rate_percent)
{
    const struct journal_saturation_window *window = &saturation->_window, *baseline = &saturation->_baseline;
    bool waits_less = window->waited_byte_ns * (double)window_bytes(baseline) * 100 <=
                      baseline->waited_byte_ns * (double)window_bytes(window) * SHORTER_WAIT_PERCENT;
    return window_reaches(window, waits_less ? same_rate_percent : FASTER_PERCENT, baseline);
}

static bool saturation_is_window_over(const struct journal_saturation *saturation, int64_t block_bytes, int log_count)
{
    const struct journal_saturation_window *window = &saturation->_window;
    if (saturation->state != SATURATION_NONE)
        return window->elapsed_ns >= saturation->_baseline.elapsed_ns;
    return window->elapsed_ns >= WINDOW_MIN_MS * NS_PER_MS &&
           window_bytes(window) >= block_bytes * MAX(WINDOW_MIN_BLOCKS, log_count / LOGS_PER_BLOCK);
}

static void saturation_enter(struct journal_saturation *saturation, enum journal_saturation_state state)
{
    saturation->state = state;
    saturation->_streak = 0;
}

static void saturation_judge_journal(struct journal_saturation *saturation, int64_t now_ns)
{
    const struct journal_saturation_window *window = &saturation->_window;
    bool is_saturated = window->queued_ns >= SATURATED_DEPTH * window->elapsed_ns &&
                        window->journaled_bytes * 100 >= window_bytes(window) * JOURNALED_MIN_PERCENT;
    if (window_was_idle(window))
        saturation->_streak = 0;
    else if (is_saturated)
        saturation->_streak = MIN(saturation->_streak + 1, SATURATED_WINDOWS);
    else if (window->queued_ns < window->elapsed_ns) /* a journal that overflows has a short queue at times */
        saturation->_streak = MAX(saturation->_streak - 1, 0);
    saturation->_delay_windows = MAX(saturation->_delay_windows - 1, 0);
    if (!is_saturated || saturation->_streak < SATURATED_WINDOWS)
        return;
    /* A window with a pause of the drive would give the trial too low a rate to beat. */
    if (!window_reaches(window, OTHER_LOAD_PERCENT, &saturation->_previous) ||
        !window_reaches(&saturation->_previous, OTHER_LOAD_PERCENT, window))
        return;
    /* A failed trial says nothing about a drive that is saturated at a much lower rate. */
    struct journal_saturation_window recent = window_sum(saturation->_previous, window);
    if (saturation->_delay_windows > 0 && window_reaches(&recent, OTHER_LOAD_PERCENT, &saturation->_baseline))
        return;
    saturation->_backoff = saturation->_delay_windows > 0 ? 0 : saturation->_backoff;
    saturation->_baseline = recent;
    saturation->_switched_ns = now_ns;
    saturation_enter(saturation, SATURATION_LEAVING);
}

/* The more a trial has cost, the later the next one comes. With idle time, the load may only have ended. */
static int saturation_backoff_step(const struct journal_saturation *saturation)
{
    const struct journal_saturation_window *window = &saturation->_window;
    if (window_reaches(window, SAME_RATE_PERCENT, &saturation->_baseline))
        return 1;
    return window_was_idle(window) || window_reaches(window, LEAVING_MIN_PERCENT, &saturation->_baseline) ? 2 : 3;
}

static void saturation_return(struct journal_saturation *saturation, bool has_failed)
{
    int step = saturation_backoff_step(saturation);
    saturation->_backoff = has_failed ? MIN(saturation->_backoff + step, BACKOFF_MAX) : 0;
    saturation->_delay_windows = has_failed ? SATURATED_WINDOWS << 2 * saturation->_backoff : 0;
    saturation_enter(saturation, SATURATION_NONE);
}

static void saturation_judge_leaving(struct journal_saturation *saturation)
{
    if (window_reaches(&saturation->_window, LEAVING_MIN_PERCENT, &saturation->_baseline))
        saturation_enter(saturation, SATURATION_TRIAL);
    else
        saturation_return(saturation, true);
}

/* A drive with idle time is not what limits the rate. That may be another replica, whose trial has not begun. */
static void saturation_judge_trial(struct journal_saturation *saturation)
{
    if (!saturation_pays(saturation, window_was_idle(&saturation->_window) ? OTHER_LOAD_PERCENT : SAME_RATE_PERCENT))
        saturation_return(saturation, true);
    else if (++saturation->_streak == VERDICTS)
        saturation_enter(saturation, SATURATION_KEPT);
}

static void saturation_judge_kept(struct journal_saturation *saturation, int64_t now_ns)
{
    saturation->_streak = saturation_pays(saturation, OTHER_LOAD_PERCENT) ? 0 : saturation->_streak + 1;
    if (saturation->_streak == VERDICTS)
        saturation_return(saturation, window_reaches(&saturation->_window, OTHER_LOAD_PERCENT, &saturation->_baseline));
    else if (now_ns - saturation->_switched_ns >= KEPT_MAX_S * NS_PER_SECOND)
        saturation_return(saturation, false);
}

void journal_saturation_update(struct journal_saturation *saturation, int64_t block_bytes, int log_count,
                               int64_t now_ns)
{
    saturation_count_idle(saturation, now_ns);
    saturation->_window.elapsed_ns = now_ns - saturation->_window_began_ns;
    if (!saturation_is_window_over(saturation, block_bytes, log_count))
        return;
    switch (saturation->state) {
    case SATURATION_NONE:
        saturation_judge_journal(saturation, now_ns);
        break;
    case SATURATION_LEAVING:
        saturation_judge_leaving(saturation);
        break;
    case SATURATION_TRIAL:
        saturation_judge_trial(saturation);
        break;
    case SATURATION_KEPT:
        saturation_judge_kept(saturation, now_ns);
        break;
    }
    saturation->_previous = saturation->_window;
    saturation->_window = (struct journal_saturation_window){0};
    saturation->_window_began_ns = now_ns;
}
