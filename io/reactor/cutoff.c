#include "io/reactor/cutoff.h"

#include "io/reactor/backend.h"

enum err io_cutoff_add_listener(struct io *io, const struct io_listener *listener, bool is_controller)
{
    return io->backend->cutoff_add_listener == NULL ? ERR_OK
                                                    : io->backend->cutoff_add_listener(io, listener, is_controller);
}

void io_cutoff_set_policy(struct io *io, struct io_cutoff_policy policy)
{
    ASSERT(io_shard(io) == io_control_shard(io));
    if (io->backend->cutoff_set_policy != NULL)
        io->backend->cutoff_set_policy(io, policy);
}

int64_t io_cutoff_take_count(struct io *io)
{
    ASSERT(io_shard(io) == io_control_shard(io));
    return io->backend->cutoff_take_count == NULL ? 0 : io->backend->cutoff_take_count(io);
}
