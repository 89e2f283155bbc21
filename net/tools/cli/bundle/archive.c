/* The bundle's file: POSIX ustar, compressed with gzip. All names are our own and short, so one plain header for each
 * entry is all of tar that is needed. */
#include "io/real/capture.h"
#include "net/tools/cli/bundle/bundle.h"

#include <stdarg.h>

enum { TAR_BLOCK = 512, GZIP_WINDOW_BITS = 15 + 16, GZIP_MEMORY_LEVEL = 8 };
enum { BUNDLE_MEMORY_BYTES = 256 << 20, BUNDLE_ENTRY_SHARE = 4 };

struct tar_header {
    char name[100], mode[8], user[8], group[8], size[12], time[12], checksum[8], type, link[100], magic[6], version[2];
    char unused[247];
};
_Static_assert(sizeof(struct tar_header) == TAR_BLOCK, "a header is one block");

static const char bundle_zeros[2 * TAR_BLOCK];

enum err bundle_open(struct bundle *bundle, const char *path)
{
    bundle->capacity = (size_t)cli_default_memory(BUNDLE_MEMORY_BYTES) / BUNDLE_ENTRY_SHARE;
    bundle->data = arena_reserve(&bundle->cli->arena, bundle->capacity);
    if (bundle->data == NULL || deflateInit2(&bundle->gzip, Z_DEFAULT_COMPRESSION, Z_DEFLATED, GZIP_WINDOW_BITS,
                                             GZIP_MEMORY_LEVEL, Z_DEFAULT_STRATEGY) != Z_OK)
        return ERR_NO_MEMORY;
    enum err err =
        bundle->is_printed ? ERR_OK : fs_open(bundle->fs, path, FS_WRITE | FS_CREATE | FS_EXCLUSIVE, &bundle->file);
    if (err == ERR_OK)
        bundle->summary = cli_json_array();
    else
        deflateEnd(&bundle->gzip);
    return err;
}

static void bundle_compress(struct bundle *bundle, const void *bytes, size_t length, int flush)
{
    uint8_t out[64 << 10];
    bundle->gzip.next_in = (Bytef *)bytes;
    bundle->gzip.avail_in = (uInt)length;
    for (size_t produced = sizeof out; produced == sizeof out && bundle->err == ERR_OK;
         bundle->file_bytes += (int64_t)produced) {
        bundle->gzip.next_out = out;
        bundle->gzip.avail_out = sizeof out;
        int result = deflate(&bundle->gzip, flush);
        ASSERT(result != Z_STREAM_ERROR);
        produced = sizeof out - bundle->gzip.avail_out;
        if (bundle->is_printed)
            cli_print_bytes(slice_of(out, produced));
        else if (produced > 0)
            bundle->err = fs_write(bundle->fs, bundle->file, out, produced, bundle->file_bytes);
    }
}

static void bundle_write_entry(struct bundle *bundle, const char *name)
{
    struct tar_header header = {
        .mode = "0000644", .user = "0000000", .group = "0000000", .type = '0', .magic = "ustar", .version = {'0', '0'}};
    unsigned sum = 0;
    snprintf(header.name, sizeof header.name, "ringmain-bundle/%.80s", name);
    snprintf(header.size, sizeof header.size, "%011o", (unsigned)bundle->length);
    snprintf(header.time, sizeof header.time, "%011o", (unsigned)(io_wall_ms(bundle->cli->client.io) / 1000));
    memset(header.checksum, ' ', sizeof header.checksum);
    for (size_t i = 0; i < sizeof header; i++)
        sum += ((const uint8_t *)&header)[i];
    snprintf(header.checksum, sizeof header.checksum, "%06o", sum & 0777777);
    bundle_compress(bundle, &header, sizeof header, Z_NO_FLUSH);
    bundle_compress(bundle, bundle->data, bundle->length, Z_NO_FLUSH);
    bundle_compress(bundle, bundle_zeros, -bundle->length % TAR_BLOCK, Z_NO_FLUSH);
}

void bundle_finish_entry(struct bundle *bundle, const char *name)
{
    bundle_mask(bundle);
    if (bundle->length > 0)
        bundle_write_entry(bundle, name);
    json_push(bundle->summary,
              CLI_JSON_OBJECT({"name", cli_json_word(name)}, {"bytes", cli_json_int(bundle->length)},
                              {"note", bundle->note[0] == '\0' ? json_new_null() : cli_json_word(bundle->note)}));
    bundle->length = 0;
    bundle->note[0] = '\0';
}

enum err bundle_close(struct bundle *bundle)
{
    struct slice text = slice_from_string(json_print(cli_json_arena(), bundle->summary, 2));
    if (text.length == 0 || text.length > bundle->capacity) {
        bundle->err = ERR_NO_MEMORY;
    } else {
        memcpy(bundle->data, text.data, text.length);
        bundle->length = text.length;
        bundle_mask(bundle);
        bundle_write_entry(bundle, "summary.json");
    }
    bundle_compress(bundle, bundle_zeros, sizeof bundle_zeros, Z_FINISH);
    deflateEnd(&bundle->gzip);
    if (bundle->is_printed)
        return bundle->err;
    if (bundle->err == ERR_OK)
        bundle->err = fs_sync(bundle->fs, bundle->file);
    fs_close(bundle->fs, bundle->file);
    return bundle->err;
}

void bundle_note(struct bundle *bundle, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (bundle->note[0] == '\0')
        vsnprintf(bundle->note, sizeof bundle->note, format, arguments);
    va_end(arguments);
}

void bundle_printf(struct bundle *bundle, const char *format, ...)
{
    size_t available_bytes = bundle->capacity - bundle->length;
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(bundle->data + bundle->length, available_bytes, format, arguments);
    va_end(arguments);
    if (length >= 0 && (size_t)length < available_bytes)
        bundle->length += (size_t)length;
    else
        bundle_note(bundle, "It was truncated at %d MiB.", (int)(bundle->capacity >> 20));
}

void bundle_run(struct bundle *bundle, const char *const *words, int timeout_ms)
{
    struct capture capture = {.data = bundle->data + bundle->length, .capacity = bundle->capacity - bundle->length};
    const char *name = strcmp(words[0], CAPTURE_THIS_PROGRAM) == 0 ? words[1] : words[0];
    int error = capture_run(&capture, words, timeout_ms);
    bundle->length += capture.length;
    if (error != 0)
        bundle_note(bundle, "Cannot run `%s`: %s.", name, strerror(error));
    else if (capture.is_truncated)
        bundle_note(bundle, "It was truncated at %d MiB.", (int)(bundle->capacity >> 20));
    else if (capture.has_timed_out)
        bundle_note(bundle, "`%s` did not finish within %d s.", name, timeout_ms / 1000);
    else if (capture.exit_code != 0)
        bundle_note(bundle, "`%s` exited with %d.", name, capture.exit_code);
}
