#include "core/dirs/log_dirs_marker.h"

#include "core/dirs/log_dirs_internal.h"
#include "core/wire/crc32c.h"

#include <stdio.h>

#define MARKER_CRC_KEY ",\"ringmainRecoveryPoints\":"

enum { FIELD_SIZE = 48, MARKER_DELAY_MAX_MS = 10000 };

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

/* -1: unknown. */
static int64_t marker_modified_ms(struct fs *fs, const char *directory, const char *name)
{
    char path[FS_PATH_MAX];
    struct fs_info info;
    return log_dirs_path_of(directory, name, path) && fs_info(fs, path, &info) == ERR_OK ? info.modified_ms : -1;
}

/* Just before the marker, Apache Kafka writes the recovery points (LogManager.shutdown), and releases up to 0.4 write
 * the other two files. Restored files have the time of the backup, or a later one than the marker. */
static bool marker_follows_shutdown_files(struct fs *fs, const char *directory)
{
    const char *names[] = {checkpoint_file_name(CHECKPOINT_RECOVERY_POINT), "ringmain-manifest", "meta.properties"};
    int64_t marker_ms = marker_modified_ms(fs, directory, LOG_DIRS_CLEAN_MARKER);
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        int64_t file_ms = marker_modified_ms(fs, directory, names[i]);
        if (file_ms >= 0 && file_ms <= marker_ms && marker_ms - file_ms <= MARKER_DELAY_MAX_MS)
            return true;
    }
    return false;
}

bool log_dirs_marker_fits(struct fs *fs, struct mem *mem, const char *directory, struct slice marker)
{
    char field[FIELD_SIZE];
    if (memmem(marker.data, marker.length, MARKER_CRC_KEY, strlen(MARKER_CRC_KEY)) == NULL)
        return marker_follows_shutdown_files(fs, directory);
    marker_crc_field(fs, mem, directory, field);
    return field[0] != '\0' && memmem(marker.data, marker.length, field, strlen(field)) != NULL;
}
