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
    JOURNALED_MIN_PERCENT = 25,
    TRIAL_MIN_PERCENT = 90,
    KEPT_MIN_PERCENT = 70,
    KEPT_MAX_S = 600, /* the baseline may be from a time when something else was using the drive */
    FAILED_TRIALS_MAX = 6,
};

void journal_saturation_add_block(struct journal_saturation *saturation, int64_t bytes, int64_t write_ns)
{
    saturation->_window.journaled_bytes += bytes;
    if (saturation->_fastest_ns == 0 || write_ns < saturation->_fastest_ns)
        saturation->_fastest_ns = write_ns;
    saturation->_window.queued_ns += write_ns - saturation->_fastest_ns;
}

void journal_saturation_add_fsync(struct journal_saturation *saturation, int64_t bypassed_bytes)
{
    saturation->_window.bypassed_bytes += bypassed_bytes;
}

static int64_t saturation_bytes(const struct journal_saturation_window *window)
{
    return window->journaled_bytes + window->bypassed_bytes;
}

static double saturation_rate(const struct journal_saturation_window *window)
{
    return (double)saturation_bytes(window) / (double)window->elapsed_ns;
}

static bool saturation_is_window_over(const struct journal_saturation *saturation, int64_t block_bytes, int log_count)
{
    const struct journal_saturation_window *window = &saturation->_window;
    if (saturation->state != SATURATION_NONE)
        return window->elapsed_ns >= saturation->_baseline_ns * (saturation->state == SATURATION_KEPT ? 2 : 1);
    return window->elapsed_ns >= WINDOW_MIN_MS * NS_PER_MS &&
           saturation_bytes(window) >= block_bytes * MAX(WINDOW_MIN_BLOCKS, log_count / LOGS_PER_BLOCK);
}

static bool saturation_reaches(const struct journal_saturation *saturation, int percent, double rate)
{
    return saturation_rate(&saturation->_window) * 100 >= rate * percent;
}

static void saturation_judge_journal(struct journal_saturation *saturation, int64_t now_ns)
{
    const struct journal_saturation_window *window = &saturation->_window;
    bool is_saturated = window->queued_ns >= SATURATED_DEPTH * window->elapsed_ns &&
                        window->journaled_bytes * 100 >= saturation_bytes(window) * JOURNALED_MIN_PERCENT;
    if (!saturation_reaches(saturation, TRIAL_MIN_PERCENT, saturation->_trial_rate)) /* that trial would pass now */
        saturation->_failed_trials = 0;
    saturation->_saturated_windows = is_saturated ? saturation->_saturated_windows + 1 : 0;
    if (saturation->_saturated_windows < SATURATED_WINDOWS << saturation->_failed_trials)
        return;
    saturation->state = SATURATION_LEAVING;
    saturation->_saturated_windows = 0;
    saturation->_switched_ns = now_ns;
    saturation->_baseline_ns = saturation->_previous.elapsed_ns + window->elapsed_ns;
    saturation->_baseline_rate = (double)(saturation_bytes(&saturation->_previous) + saturation_bytes(window)) /
                                 (double)saturation->_baseline_ns;
}

static void saturation_judge_trial(struct journal_saturation *saturation)
{
    bool has_passed = saturation_reaches(saturation, TRIAL_MIN_PERCENT, saturation->_baseline_rate);
    saturation->_trial_rate = saturation_rate(&saturation->_window);
    saturation->state = has_passed ? SATURATION_KEPT : SATURATION_NONE;
    saturation->_failed_trials = has_passed ? 0 : MIN(saturation->_failed_trials + 1, FAILED_TRIALS_MAX);
}

void journal_saturation_update(struct journal_saturation *saturation, int64_t block_bytes, int log_count,
                               int64_t now_ns)
{
    saturation->_window.elapsed_ns = now_ns - saturation->_window_began_ns;
    if (!saturation_is_window_over(saturation, block_bytes, log_count))
        return;
    switch (saturation->state) {
    case SATURATION_NONE:
        saturation_judge_journal(saturation, now_ns);
        break;
    case SATURATION_LEAVING:
        saturation->state = SATURATION_TRIAL;
        break;
    case SATURATION_TRIAL:
        saturation_judge_trial(saturation);
        break;
    case SATURATION_KEPT:
        if (!saturation_reaches(saturation, KEPT_MIN_PERCENT, saturation->_baseline_rate) ||
            now_ns - saturation->_switched_ns >= KEPT_MAX_S * NS_PER_SECOND)
            saturation->state = SATURATION_NONE;
        break;
    }
    saturation->_previous = saturation->_window;
    saturation->_window = (struct journal_saturation_window){0};
    saturation->_window_began_ns = now_ns;
}
