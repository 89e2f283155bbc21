/* core/shard/journals_replay.h -- the journals of all log directories at a start, and for `ringmain recover`.
 *
 *   journals_replay_local   directories whose journals are intact and name only their own partitions are done
 *   journals_replay_rest    the others: entries go wherever their partition is, or the directory stays offline
 *   journals_prepare        the files of the new run are created and recorded in meta.properties
 *
 * A directory's own entries come first, because those of another directory can only be older. The first step needs no
 * metadata, and frees the space that the metadata log may need on a full disk.
 *
 * Core: control shard, before any log is opened; everything blocks. Errors: only ERR_NO_MEMORY. Any other problem is
 * logged with its remedy and takes its directory offline. */
#ifndef RINGMAIN_CORE_SHARD_JOURNALS_REPLAY_H
#define RINGMAIN_CORE_SHARD_JOURNALS_REPLAY_H

#include "core/dirs/log_dirs.h"
#include "core/meta/image.h"

struct journals_replay {
    struct io *io;
    struct log_dirs *dirs;
    const struct image *image; /* for journals_replay_rest; it may be outdated. NULL: there is none. */
    bool accepts_loss;         /* a directory is not taken offline for a fault; its replicas are marked for repair */
    /* Out, sets of directories: */
    uint64_t pending_dirs; /* left to journals_replay_rest */
    uint64_t faulty_dirs;  /* something could not be replayed */
};
enum err journals_replay_local(struct journals_replay *replay) MUST_CHECK;
enum err journals_replay_rest(struct journals_replay *replay) MUST_CHECK;

/* For a ringmain.journal.bytes that is set. It warns if there is a file for each shard, which journals_prepare ends. */
void journals_warn_of_shared_size(struct io *io, const struct log_dirs *dirs, int64_t bytes);
/* file_count: in each directory; 1, or 0 if there will be no journals. */
enum err journals_prepare(struct io *io, struct log_dirs *dirs, int file_count) MUST_CHECK;

#endif
