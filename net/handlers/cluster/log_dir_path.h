/* net/handlers/cluster/log_dir_path.h -- the path of a log directory in requests and responses.
 *
 * It is absolute, because Kafka's reassignment tool accepts no other. As in Java's File.getAbsolutePath, neither "."
 * nor symbolic links are resolved.
 *
 * Threads: any. Memory: the caller's.
 */
#ifndef RINGMAIN_NET_HANDLERS_CLUSTER_LOG_DIR_PATH_H
#define RINGMAIN_NET_HANDLERS_CLUSTER_LOG_DIR_PATH_H

#include "core/dirs/log_dirs.h"
#include "net/broker/shard.h"

#include <stdio.h>

/* The entry of log.dirs is returned as it is if the working directory is unknown or too long. */
static inline const char *log_dir_path_absolute(const struct broker *broker, int dir, char buffer[FS_PATH_MAX])
{
    const char *path = log_dirs_path(broker->dirs, dir), *parent = broker->working_directory;
    if (path[0] == '/' || parent == NULL)
        return path;
    int length = snprintf(buffer, FS_PATH_MAX, "%s/%s", strcmp(parent, "/") == 0 ? "" : parent, path);
    return length < FS_PATH_MAX ? buffer : path;
}

#endif
