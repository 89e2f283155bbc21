#include "core/shard/log_dir_move_rules.h"

enum move_order move_decide(int dir, int copy_dir, int wanted_dir)
{
    if (wanted_dir == dir)
        return copy_dir < 0 ? MOVE_STAY : MOVE_CANCEL;
    if (copy_dir < 0)
        return MOVE_START;
    return copy_dir == wanted_dir ? MOVE_CONTINUE : MOVE_REPLACE;
}

enum move_step move_next(const struct move_view *view)
{
    bool is_truncated = view->truncated_offset < view->copy_end;
    if (!view->is_begun || view->copy_end < view->start || (is_truncated && view->truncated_offset <= view->copy_start))
        return MOVE_BEGIN;
    if (is_truncated)
        return MOVE_TRUNCATE;
    /* The copy of a busy log never catches up completely until appends are paused. */
    if (view->copy_end < view->end && (view->is_paused || !view->is_caught_up))
        return MOVE_COPY;
    if (!view->is_checkpointed || (view->is_paused && view->is_idle))
        return view->copy_durable < view->copy_end ? MOVE_FLUSH : view->is_checkpointed ? MOVE_RENAME : MOVE_CHECKPOINT;
    return view->is_paused ? MOVE_WAIT : MOVE_PAUSE;
}
