/* net/tools/cli/bundle/bundle.h -- `ringmain bundle`: one .tar.gz file with what is needed to analyze a problem.
 *
 *   command.c   the options; what a running broker and the system's tools report
 *   files.c     the log directories, the metadata log, /proc and /sys
 *   secrets.c   the configuration, and what must stay out of the bundle
 *   archive.c   entries, their summary, and the tar and gzip formats
 *
 * An entry is written into one buffer and then added to the archive. What cannot be collected is noted in the summary
 * and does not fail the command. Every entry passes bundle_mask. It has no records of topics, and of variables and
 * command lines only the node's settings.
 *
 * Thread: the command line's only one. Memory: the buffer, and cli->arena.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_BUNDLE_BUNDLE_H
#define RINGMAIN_NET_TOOLS_CLI_BUNDLE_BUNDLE_H

#include "net/start/settings.h"
#include "net/tools/cli/cli.h"

#include <zlib.h>

struct bundle_secret {
    struct slice text;
    struct bundle_secret *next;
};

struct bundle {
    struct cli *cli;
    struct fs *fs;
    struct settings_source source;
    bool has_source;
    const struct broker_config *config; /* NULL: there is no valid one */
    struct bundle_secret *secrets;
    /* The entry that is being written. */
    char *data;
    size_t length, capacity;
    char note[512]; /* why it is incomplete; empty: it is not */
    /* The archive. */
    bool is_printed; /* to standard output, instead of the file */
    io_file file;
    int64_t file_bytes;
    z_stream gzip;
    enum err err; /* the first failure; nothing is written after it */
    struct json *summary;
};

/* archive.c */
enum err bundle_open(struct bundle *bundle, const char *path) MUST_CHECK; /* never replaces a file */
enum err bundle_close(struct bundle *bundle) MUST_CHECK;                  /* adds the summary, which the caller frees */
void bundle_printf(struct bundle *bundle, const char *format, ...) PRINTF_LIKE(2, 3);
void bundle_note(struct bundle *bundle, const char *format, ...) PRINTF_LIKE(2, 3); /* the first one is kept */
void bundle_finish_entry(struct bundle *bundle, const char *name);
/* Appends the output of a program to the entry. words ends with NULL. */
void bundle_run(struct bundle *bundle, const char *const *words, int timeout_ms);

/* secrets.c */
/* Must come before all other entries. False: the secrets are not known, and the reason has been printed. */
bool bundle_read_config(struct bundle *bundle, struct config_settings *settings, struct config_problems *problems);
void bundle_add_config(struct bundle *bundle, const struct config_settings *settings,
                       const struct config_problems *problems);
void bundle_mask(struct bundle *bundle); /* overwrites the secrets of the configuration in the entry */

/* files.c */
void bundle_add_log_dirs(struct bundle *bundle, const char *const *paths, int count);
void bundle_add_metadata(struct bundle *bundle, const char *metadata_dir);
void bundle_add_system(struct bundle *bundle);
void bundle_append_tail(struct bundle *bundle, const char *path);

#endif
