#include "core/dirs/places.h"

#include "io/base/words.h"

static bool is_at_or_below(const char *path, struct slice top)
{
    if (slice_equal_string(top, "/"))
        return true;
    return strlen(path) >= top.length && memcmp(path, top.data, top.length) == 0 &&
           (path[top.length] == '/' || path[top.length] == '\0');
}

static bool contains(struct slice text, const char *part)
{
    return memmem(text.data, text.length, part, strlen(part)) != NULL;
}

/* "36 35 98:0 /root /mount/point options [fields] - type source options" */
static bool read_mount(struct slice line, struct slice *root, struct slice *point, struct slice *type)
{
    for (int i = 0; i < 3; i++)
        (void)words_next(&line);
    *root = words_next(&line);
    *point = words_next(&line);
    while (line.length > 0 && !slice_equal_string(words_next(&line), "-"))
        continue;
    *type = words_next(&line);
    return type->length > 0;
}

enum place places_judge(struct slice mounts, const char *path)
{
    struct slice on_root = SLICE_NULL, on_type = SLICE_NULL;
    size_t longest = 0;
    while (path[0] == '/' && mounts.length > 0) {
        const uint8_t *end = memchr(mounts.data, '\n', mounts.length);
        size_t length = end == NULL ? mounts.length : (size_t)(end - mounts.data);
        struct slice root, point, type;
        /* A later mount hides an earlier one on the same mount point. */
        if (read_mount(slice_of(mounts.data, length), &root, &point, &type) && is_at_or_below(path, point) &&
            point.length >= longest) {
            longest = point.length;
            on_root = root;
            on_type = type;
        }
        length += end != NULL;
        mounts = slice_of(mounts.data + length, mounts.length - length);
    }
    if (longest == 0)
        return PLACE_LASTS;
    if (contains(on_root, "/systemd-private-"))
        return PLACE_OF_SERVICE;
    if (slice_equal_string(on_type, "tmpfs") || slice_equal_string(on_type, "ramfs"))
        return PLACE_MEMORY;
    if (is_at_or_below(path, SLICE_LITERAL("/tmp")) || is_at_or_below(path, SLICE_LITERAL("/var/tmp")))
        return PLACE_TEMPORARY;
    return slice_equal_string(on_type, "overlay") ? PLACE_CONTAINER : PLACE_LASTS;
}

enum place places_read(struct fs *fs, struct mem *mem, const char *path)
{
    enum { LIMIT = 1 << 20 };
    io_file file;
    size_t length = 0, got = 1;
    enum place place = PLACE_LASTS;
    if (fs_open(fs, "/proc/self/mountinfo", FS_READ, &file) != ERR_OK)
        return PLACE_LASTS;
    uint8_t *text = mem_alloc(mem, LIMIT);
    while (text != NULL && got > 0 && length < LIMIT) { /* its size is not known in advance */
        if (fs_read(fs, file, text + length, LIMIT - length, (int64_t)length, &got) != ERR_OK)
            break;
        length += got;
    }
    fs_close(fs, file);
    if (text != NULL)
        place = places_judge(slice_of(text, length), path);
    mem_free(mem, text, LIMIT);
    return place;
}

const char *places_text(enum place place)
{
    static const char *const texts[] = {
        [PLACE_LASTS] = "it lasts",
        [PLACE_OF_SERVICE] = "systemd empties it whenever the service stops (PrivateTmp)",
        [PLACE_MEMORY] = "it is in memory and is lost when the machine restarts",
        [PLACE_TEMPORARY] = "the system deletes its files at a reboot or by age",
        [PLACE_CONTAINER] = "it is in the container's writable layer and is deleted with the container",
    };
    return texts[place];
}
