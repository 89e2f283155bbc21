/* core/dirs/places.h -- finds out whether a log directory survives a restart.
 *
 * Read from the lines of /proc/self/mountinfo, proc(5). places_judge is pure; places_read takes memory from `mem` and
 * blocks. Errors: if the mounts cannot be read or the path is relative, the directory counts as persistent. Any thread.
 * */
#ifndef RINGMAIN_CORE_DIRS_PLACES_H
#define RINGMAIN_CORE_DIRS_PLACES_H

#include "io/base/bytes.h"
#include "io/reactor/fs.h"

enum place {
    PLACE_LASTS,
    PLACE_OF_SERVICE, /* systemd's PrivateTmp: gone when the service stops */
    PLACE_MEMORY,     /* tmpfs, ramfs: gone with the machine's power */
    PLACE_TEMPORARY,  /* /tmp, /var/tmp: emptied by the system, at a boot or by age */
    PLACE_CONTAINER,  /* a container's own layer: gone with the container */
};

enum place places_judge(struct slice mounts, const char *path);
enum place places_read(struct fs *fs, struct mem *mem, const char *path);
const char *places_text(enum place place);

#endif
