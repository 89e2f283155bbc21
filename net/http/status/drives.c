#include "net/http/status/drives.h"

#include "core/dirs/log_dirs_watch.h"

#include <stdio.h>

static bool drives_read(struct fs *fs, struct fs_device device, struct drive_sample *sample)
{
    char path[64], text[512];
    io_file file;
    size_t length = 0;
    snprintf(path, sizeof path, "/sys/dev/block/%u:%u/stat", device.major, device.minor);
    if (device.major == 0 || fs_open(fs, path, FS_READ, &file) != ERR_OK)
        return false;
    enum err err = fs_read(fs, file, text, sizeof text - 1, 0, &length);
    fs_close(fs, file);
    text[err == ERR_OK ? length : 0] = '\0';
    return drive_sample_parse(sample, text);
}

void drives_sample(struct io *io, const struct log_dirs *dirs, const int64_t *appended_bytes, struct drive_load *loads)
{
    for (int dir = 0; dir < log_dirs_count(dirs); dir++) {
        const struct fs_device device = log_dirs_device(dirs, dir);
        struct drive_sample sample = {.time_ns = io_now_ns(io)};
        if (!drives_read(io_fs(io), device, &sample))
            continue;
        for (int other = 0; other < log_dirs_count(dirs); other++)
            if (log_dirs_device(dirs, other).major == device.major &&
                log_dirs_device(dirs, other).minor == device.minor)
                sample.log_bytes += appended_bytes[other];
        drive_load_add(&loads[dir], &sample);
    }
}
