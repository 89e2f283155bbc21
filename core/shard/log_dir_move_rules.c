#include "core/shard/log_dir_move_rules.h"

enum move_order move_decide(int dir, int copy_dir, int wanted_dir)
{
    if (wanted_dir == dir)
        return copy_dir < 0 ? MOVE_STAY : MOVE_GIVE_UP;
    if (copy_dir < 0)
        return MOVE_START;
    return copy_dir == wanted_dir ? MOVE_GO_ON : MOVE_REPLACE;
}

enum move_step move_next(const struct move_view *view)
{
    bool is_cut = view->cut_offset < view->copy_end;
    if (!view->is_begun || view->copy_end < view->start || (is_cut && view->cut_offset <= view->copy_start))
        return MOVE_BEGIN;
    if (is_cut)
        return MOVE_CUT;
    /* A log that is written to all the time is never caught up with before it is held. */
    if (view->copy_end < view->end && (view->is_held || !view->is_near))
        return MOVE_COPY;
    if (!view->is_told || (view->is_held && view->is_quiet))
        return view->copy_durable < view->copy_end ? MOVE_FLUSH : view->is_told ? MOVE_NAME : MOVE_TELL;
    return view->is_held ? MOVE_WAIT : MOVE_HOLD;
}
