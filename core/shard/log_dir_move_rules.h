/* core/shard/log_dir_move_rules.h -- what comes next for a partition that moves to another log directory of its node.
 *
 *   log   [ start ........................ end ]   led, written and read as ever
 *   copy  [ start ............. end ]              in the other directory
 *
 *   BEGIN    the copy is emptied, and begins where the log does
 *   COPY     the next piece of the log
 *   CUT      the log was cut (its leader has less), and so is the copy
 *   FLUSH    what the copy has goes to the device
 *   TELL     the checkpoints know the copy: a start trusts it, gaps of a compaction included
 *   HOLD     appends wait from here on, for some milliseconds
 *   WAIT     what was under way on the log comes to its end
 *   NAME     nothing is missing: the copy gets the partition's name, and takes the place of its log
 *
 * Core: (pure). Memory, errors: none.
 */
#ifndef RINGMAIN_CORE_SHARD_LOG_DIR_MOVE_RULES_H
#define RINGMAIN_CORE_SHARD_LOG_DIR_MOVE_RULES_H

#include "io/base/bytes.h"

/* A directory is asked for. Directories are numbers of log_dirs; -1: none. */
enum move_order {
    MOVE_STAY,    /* there it is, and nothing was on its way elsewhere */
    MOVE_GO_ON,   /* the copy grows there already */
    MOVE_START,   /* a copy is to be made there */
    MOVE_REPLACE, /* the one elsewhere is given up, and a copy made there */
    MOVE_GIVE_UP, /* it stays where it is, and the copy goes */
};
enum move_order move_decide(int dir, int copy_dir, int wanted_dir);

struct move_view {
    int64_t start, end; /* of the log */
    int64_t copy_start, copy_end, copy_durable;
    int64_t cut_offset; /* the log was cut there since the last look; INT64_MAX: it was not */
    bool is_begun;
    bool is_near; /* at the last piece nothing was left behind it */
    bool is_told;
    bool is_held, is_quiet; /* appends wait; and nothing is under way on the log or its copy */
};
enum move_step { MOVE_BEGIN, MOVE_COPY, MOVE_CUT, MOVE_FLUSH, MOVE_TELL, MOVE_HOLD, MOVE_WAIT, MOVE_NAME };
enum move_step move_next(const struct move_view *view);

#endif
