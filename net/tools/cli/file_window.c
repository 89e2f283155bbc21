#include "net/tools/cli/file_window.h"

#include "io/real/host/container.h"

enum { FILE_WINDOW_READ_BYTES = 256 << 10, FILE_WINDOW_MEMORY_SHARE = 4 };

enum err file_window_open(struct file_window *window, struct fs *fs, struct mem *mem, const char *path)
{
    struct fs_info info;
    *window = (struct file_window){._mem = mem};
    enum err err = fs_open(fs, path, FS_READ, &window->_file);
    if (err != ERR_OK)
        return err;
    window->_fs = fs;
    err = fs_file_info(fs, window->_file, &info);
    if (err == ERR_OK)
        window->size = (size_t)info.size;
    else
        file_window_close(window);
    return err;
}

void file_window_close(struct file_window *window)
{
    if (window->_fs != NULL)
        fs_close(window->_fs, window->_file);
    if (window->_data != NULL)
        mem_free(window->_mem, window->_data, window->_capacity);
    *window = (struct file_window){0};
}

static enum err file_window_grow(struct file_window *window, size_t capacity)
{
    if (capacity > FILE_WINDOW_READ_BYTES && capacity > (size_t)container_memory() / FILE_WINDOW_MEMORY_SHARE)
        return ERR_NO_MEMORY;
    if (window->_data != NULL)
        mem_free(window->_mem, window->_data, window->_capacity);
    window->_data = mem_alloc(window->_mem, capacity);
    window->_capacity = capacity;
    return window->_data == NULL ? ERR_NO_MEMORY : ERR_OK;
}

static enum err file_window_fill(struct file_window *window, size_t pos, size_t length)
{
    size_t wanted = MAX(length, FILE_WINDOW_READ_BYTES);
    enum err err = wanted > window->_capacity ? file_window_grow(window, wanted) : ERR_OK;
    window->_pos = pos;
    window->_length = 0;
    while (err == ERR_OK && window->_length < length) {
        size_t got = 0;
        err = fs_read(window->_fs, window->_file, window->_data + window->_length, wanted - window->_length,
                      (int64_t)(pos + window->_length), &got);
        window->_length += got;
        if (err == ERR_OK && got == 0) /* a broker has truncated the file meanwhile */
            err = ERR_AGAIN;
    }
    return err;
}

const uint8_t *file_window_read(struct file_window *window, size_t pos, size_t length)
{
    ASSERT(pos <= window->size && length <= window->size - pos);
    bool is_held = window->_data != NULL && pos >= window->_pos && pos + length <= window->_pos + window->_length;
    if (window->err == ERR_OK && !is_held)
        window->err = file_window_fill(window, pos, length);
    return window->err == ERR_OK ? window->_data + (pos - window->_pos) : NULL;
}

bool file_window_read_header(struct file_window *window, size_t pos, struct batch_header *header)
{
    if (pos >= window->size)
        return false;
    size_t length = MIN(window->size - pos, BATCH_HEADER_BYTES);
    const uint8_t *bytes = file_window_read(window, pos, length);
    return bytes != NULL && batch_read_stored(bytes, length, header) == ERR_OK;
}
