#include "core/dirs/log_dirs_marker.h"

#include "core/dirs/log_dirs_internal.h"
#include "core/wire/crc32c.h"

#include <stdio.h>

#define MARKER_CRC_KEY ",\"ringmainRecoveryPoints\":"

enum { CHECKPOINT_FILE_MAX = 256 << 20, FIELD_SIZE = 48 };

/* Empty if the checkpoint cannot be read. */
static void marker_crc_field(struct fs *fs, struct mem *mem, const char *directory, char field[FIELD_SIZE])
{
    char path[FS_PATH_MAX];
    void *data;
    size_t length;
    field[0] = '\0';
    if (!log_dirs_path_of(directory, checkpoint_file_name(CHECKPOINT_RECOVERY_POINT), path) ||
        fs_read_file(fs, mem, path, CHECKPOINT_FILE_MAX, &data, &length) != ERR_OK)
        return;
    snprintf(field, FIELD_SIZE, MARKER_CRC_KEY "\"%08x\"", crc32c(0, data, length));
    mem_free(mem, data, length + 1);
}

struct slice log_dirs_marker_text(struct fs *fs, struct mem *mem, const char *directory, int64_t epoch,
                                  char text[LOG_DIRS_MARKER_SIZE])
{
    char field[FIELD_SIZE] = "";
    if (epoch >= 0)
        marker_crc_field(fs, mem, directory, field);
    snprintf(text, LOG_DIRS_MARKER_SIZE, "{\"version\":0,\"brokerEpoch\":%lld%s}", (long long)epoch, field);
    return slice_from_string(text);
}

bool log_dirs_marker_fits(struct fs *fs, struct mem *mem, const char *directory, struct slice marker)
{
    char field[FIELD_SIZE];
    if (memmem(marker.data, marker.length, MARKER_CRC_KEY, strlen(MARKER_CRC_KEY)) == NULL)
        return true;
    marker_crc_field(fs, mem, directory, field);
    return field[0] != '\0' && memmem(marker.data, marker.length, field, strlen(field)) != NULL;
}
