#include "io/reactor/background.h"

#include "io/reactor/backend.h"

enum err fs_background_read(struct fs *fs, io_file file, void *buffer, size_t length, int64_t pos, size_t *got)
{
    if (fs->backend->background_read == NULL)
        return fs_read(fs, file, buffer, length, pos, got);
    return fs->backend->background_read(fs, file, buffer, length, pos, got);
}

void fs_background_will_write(struct fs *fs, io_file file)
{
    if (fs->backend->will_write != NULL)
        fs->backend->will_write(file);
}

enum err fs_background_writeback(struct fs *fs, io_file file, int64_t pos, int64_t length)
{
    if (length == 0 || fs->backend->background_writeback == NULL)
        return ERR_OK;
    return fs->backend->background_writeback(fs, file, pos, length);
}

void io_background_writeback(struct io *io, struct io_op *op, io_file file, int64_t pos, int64_t length)
{
    ASSERT(op->done != NULL && pos >= 0 && length > 0);
    if (io->backend->background_writeback == NULL)
        io_writeback(io, op, file, pos, length);
    else
        io->backend->background_writeback(io, op, file, pos, length);
}

void io_note_foreground(struct io *io, io_file file, int64_t bytes, int64_t taken_ns)
{
    if (io->backend->note_foreground != NULL)
        io->backend->note_foreground(io, file, bytes, taken_ns);
}

bool fs_has_foreground(struct fs *fs, const char *directory)
{
    return fs->backend->has_foreground != NULL && fs->backend->has_foreground(fs, directory);
}
