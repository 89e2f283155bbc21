/* net/tools/cli/setup/setup.h -- `ringmain setup`: configures the drives, address, security and user of
 * ringmain.service.
 *
 *   read the current setup -> ask what the options leave open -> validate -> print the changes
 *     -> create the log directories -> replace the configuration -> write the unit's drop-in
 *
 * Nothing is changed until all answers are valid, and what is not answered keeps its current value. setup.c has the
 * dialog and the validation, setup_files.c reads and writes the files, setup_unit.c keeps what the unit says,
 * setup_node_file.c reads a file of `ringmain secure`, and setup_changes.c prints the changes.
 *
 * Blocking. Memory: the command's arena. Errors: false, after printing the reason.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_SETUP_SETUP_H
#define RINGMAIN_NET_TOOLS_CLI_SETUP_SETUP_H

#include "core/config/config.h"
#include "io/reactor/fs.h"
#include "io/real/ownership.h"

#define SETUP_CONFIG_FOLDER  "/etc/ringmain"
#define SETUP_CONFIG         SETUP_CONFIG_FOLDER "/ringmain.properties"
#define SETUP_DROP_IN_FOLDER "/etc/systemd/system/ringmain.service.d"
#define SETUP_DROP_IN        SETUP_DROP_IN_FOLDER "/setup.conf"
#define SETUP_MOUNTS_PREFIX  "#Mounts:"

struct setup_choices {
    const char *log_dirs; /* separated by commas */
    const char *cluster;  /* NULL: a single broker */
    const char *join;     /* instead of a cluster; only a node file sets it */
    const char *address;  /* NULL: the listeners stay as they are */
    const char *user;
};

/* The service as systemd combines it from its files. NULL members are not set. */
struct setup_unit {
    const char *drop_in;         /* the text of setup.conf */
    const char *edited_lines;    /* those that were added to it by hand */
    const char *options, *group; /* RINGMAIN_OPTIONS and Group= */
    const char *edited_options;  /* without the lines that this command has written */
    struct setup_choices edited; /* likewise */
    bool has_later_options;      /* which take precedence over those of setup.conf */
};

struct setup {
    struct io *io;
    struct arena *arena;
    const char *config_text;         /* of the current file */
    struct config_settings settings; /* likewise */
    struct setup_choices current, chosen;
    struct setup_unit unit;
    const char *staged_config, *staged_drop_in; /* the new texts */
    bool has_data;                              /* in the current log directories */
    bool is_dry_run;
    const char *mounts;       /* of the previous run: " DIRECTORY=MOUNT-POINT" for each that was not on /; or NULL */
    const char *metadata_dir; /* of the previous run, or that of the packaged unit */
    struct owner owner;       /* chosen.user */
    const char *node_file;    /* NULL: none */
    const char *node_text;    /* its content */
    struct config_settings node_settings; /* those of its settings that replace the current ones */
    bool is_renewal; /* the configuration has a key and the same CA, so only the key store is replaced */
};

int setup_command(int argc, char **argv);

/* A file that does not exist is empty. */
bool setup_read_text(const struct setup *setup, const char *path, const char **text);
/* What follows the prefix, up to a line end or a double quote. NULL: the text does not have it. */
const char *setup_value_after(struct arena *arena, const char *text, const char *prefix);
/* Fills in config_text, settings, current, unit, mounts and metadata_dir. */
bool setup_read_files(struct setup *setup);
bool setup_read_unit(struct setup *setup); /* the part of it that fills in unit, and current's hosts and user */
const char *setup_unit_value(struct arena *arena, const char *text, const char *key); /* the last one, or NULL */
const char *setup_kept_group(const struct setup *setup); /* the service's; NULL: the user's primary group */
/* These two return NULL without memory. The first gives "--cluster HOSTS", "--join ADDRESS" or "". */
const char *setup_hosts_option(struct arena *arena, const struct setup_choices *choices);
const char *setup_unit_lines(const struct setup *setup); /* the end of setup.conf, each line after a line break */
/* Whether the directory, which need not exist, is now on the file system below its previous mount. */
bool setup_has_lost_its_mount(const struct setup *setup, const char *directory);
/* After setup_read_files. Fills in the node_ fields and is_renewal, and chooses the cluster unless an option has. */
bool setup_read_node_file(struct setup *setup);
/* Whether the node file was made for the host that this machine is in the list. */
bool setup_check_node_file(const struct setup *setup, const struct broker_config *config);
/* Writes the chosen configuration next to the current one, and validates it as `ringmain start --check` does. */
bool setup_stage_config(struct setup *setup, const struct broker_config **config);
bool setup_print_changes(const struct setup *setup); /* after setup_stage_config */
void setup_discard_config(const struct setup *setup);
/* Puts the staged configuration in place and writes the drop-ins. */
bool setup_commit_files(const struct setup *setup, const struct broker_config *config);

#endif
