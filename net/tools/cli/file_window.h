/* net/tools/cli/file_window.h -- reads a file in parts, so that a segment may be larger than the memory.
 *
 * Blocks. Memory: one buffer, as large as the largest part. A part may take a quarter of the machine's or the
 * container's memory, because a broker may run beside the command. Errors: `err` keeps the first, and no read follows
 * it.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_FILE_WINDOW_H
#define RINGMAIN_NET_TOOLS_CLI_FILE_WINDOW_H

#include "core/wire/batch.h"
#include "io/reactor/fs.h"

struct file_window {
    size_t size; /* when it was opened */
    enum err err;
    struct fs *_fs; /* NULL: it is not open */
    struct mem *_mem;
    io_file _file;
    uint8_t *_data;
    size_t _capacity, _pos, _length;
};

enum err file_window_open(struct file_window *window, struct fs *fs, struct mem *mem, const char *path) MUST_CHECK;
void file_window_close(struct file_window *window); /* also if it is zeroed, or could not be opened */
/* The range must be within `size`. The bytes are valid until the next call, and NULL after an error. */
const uint8_t *file_window_read(struct file_window *window, size_t pos, size_t length);
/* As batch_read_stored, so the batch may go on beyond the file. False: there is no header, or see `err`. */
bool file_window_read_header(struct file_window *window, size_t pos, struct batch_header *header);

#endif
