/* net/cli/setup.h -- `ringmain setup`: configures the drives, the address and the user of ringmain.service.
 *
 *   read the current setup -> ask what the options leave open -> validate -> create the log directories
 *     -> replace the configuration -> write the unit's drop-in
 *
 * Nothing is changed until all answers are valid, and what is not answered keeps its current value. setup.c has the
 * dialog and the validation, and setup_files.c reads and writes the two files.
 *
 * Blocking. Memory: the command's arena. Errors: false, after printing the reason.
 */
#ifndef RINGMAIN_NET_CLI_SETUP_H
#define RINGMAIN_NET_CLI_SETUP_H

#include "core/config/config.h"
#include "io/reactor/fs.h"

#define SETUP_CONFIG_FOLDER  "/etc/ringmain"
#define SETUP_CONFIG         SETUP_CONFIG_FOLDER "/ringmain.properties"
#define SETUP_DROP_IN_FOLDER "/etc/systemd/system/ringmain.service.d"
#define SETUP_DROP_IN        SETUP_DROP_IN_FOLDER "/setup.conf"

struct setup_choices {
    const char *log_dirs; /* separated by commas */
    const char *cluster;  /* NULL: a single broker */
    const char *address;  /* NULL: the listeners stay as they are */
    const char *user;
};

struct setup {
    struct io *io;
    struct arena *arena;
    const char *config_text;         /* of the current file */
    struct config_settings settings; /* likewise */
    struct setup_choices current, chosen;
};

int setup_command(int argc, char **argv);

/* Fills in config_text, settings and current. */
bool setup_read_files(struct setup *setup);
/* Writes the chosen configuration next to the current one, and validates it as `ringmain start --check` does. */
bool setup_stage_config(struct setup *setup, const struct broker_config **config);
void setup_discard_config(const struct setup *setup);
/* Puts the staged configuration in place and writes the drop-in. */
bool setup_commit_files(const struct setup *setup, const struct broker_config *config);

#endif
