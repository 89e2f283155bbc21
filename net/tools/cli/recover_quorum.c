/* `ringmain recover-quorum DIR`: inspects or changes the metadata log of a stopped node after a majority of the
 * controllers was lost. The procedure is in docs/lost-controllers.md. */
#include "core/dirs/checkpoint.h"
#include "core/dirs/log_dirs.h"
#include "io/real/ownership.h"
#include "net/tools/cli/cli.h"
#include "replication/quorum/force.h"

#define METADATA_FOLDER "__cluster_metadata-0"

static const char recover_quorum_usage[] =
    "ringmain recover-quorum DIR [OPTION]...\n\n"
    "Restores a cluster that has lost a majority of its controllers for good. DIR is the metadata.log.dir,\n"
    "by default the first of log.dirs, of a stopped node. Without an option nothing is changed.\n\n"
    "  1. Stop every node and back up its " METADATA_FOLDER " directory.\n"
    "  2. Run the command on each node. The most complete log has the highest epoch, then the highest offset.\n"
    "  3. Run it with --force-voter on the controller that has the most complete log, and on no other.\n"
    "  4. Start that controller, then the other nodes, as the command's output describes.\n\n"
    "Metadata changes that only the lost controllers had are lost. A node that has committed such a change, or\n"
    "that belongs to a second cluster with the same id, refuses to start because its metadata log has a\n"
    "different history. --discard-log makes that node adopt the history of the active controller. To keep its\n"
    "history instead, use --discard-log on all the other nodes.";

struct recovery {
    struct cli cli;
    const char *directory;
    struct checkpoint_meta meta;
    bool force_voter, discard_log;
};

static bool recovery_fail(const struct recovery *recovery, const char *what, enum err err)
{
    return cli_error("%s: %s: %s", recovery->directory, what, err_text(err));
}

static bool recovery_read_identity(struct recovery *recovery)
{
    enum { FILE_NAME_BYTES = 400 };
    struct client *client = &recovery->cli.client;
    char path[FS_PATH_MAX];
    struct fs_info info;
    if (strlen(recovery->directory) > FS_PATH_MAX - FILE_NAME_BYTES)
        return recovery_fail(recovery, "the path is too long", ERR_LIMIT);
    enum err err = log_dirs_read_meta(io_fs(client->io), client->mem, recovery->directory, &recovery->meta);
    if (err != ERR_OK)
        return recovery_fail(recovery, "meta.properties cannot be read", err);
    snprintf(path, sizeof path, "%.700s/" METADATA_FOLDER, recovery->directory);
    err = fs_info(io_fs(client->io), path, &info);
    return err == ERR_OK || recovery_fail(recovery, "this directory has no " METADATA_FOLDER, err);
}

/* ---- --discard-log ----------------------------------------------------------------------------------------------- */

enum { RECOVERY_NAME_SIZE = 256 };

static bool recovery_see_file(void *context, const char *name, bool is_directory)
{
    if (is_directory ? strcmp(name, LOG_DIRS_DAMAGED) == 0 : strcmp(name, "partition.metadata") != 0)
        snprintf(context, RECOVERY_NAME_SIZE, "%s", name);
    return ((const char *)context)[0] == '\0';
}

/* The files stay inside the log's directory: Apache Kafka refuses unknown directories beside it. An empty segment shows
 * the next start that the log is empty and not on a drive that is unmounted. */
static bool recovery_discard_log(struct recovery *recovery)
{
    struct io *io = recovery->cli.client.io;
    struct fs *fs = io_fs(io);
    char folder[FS_PATH_MAX], aside[FS_PATH_MAX], from[FS_PATH_MAX], to[FS_PATH_MAX], name[RECOVERY_NAME_SIZE];
    snprintf(folder, sizeof folder, "%.700s/" METADATA_FOLDER, recovery->directory);
    snprintf(aside, sizeof aside, "%.720s/" QUORUM_DISCARDED_PREFIX "%lld", folder, (long long)io_wall_ms(io));
    enum err err = fs_make_directories(fs, aside);
    while (err == ERR_OK) {
        name[0] = '\0';
        err = fs_list(fs, folder, recovery_see_file, name);
        if (err != ERR_OK || name[0] == '\0')
            break;
        snprintf(from, sizeof from, "%.720s/%s", folder, name);
        snprintf(to, sizeof to, "%.760s/%s", aside, name);
        err = fs_rename(fs, from, to);
    }
    if (err == ERR_OK)
        err = fs_sync_directory(fs, aside);
    snprintf(to, sizeof to, "%.720s/00000000000000000000.log", folder);
    if (err == ERR_OK)
        err = fs_write_file(fs, to, "", 0);
    if (err != ERR_OK)
        return recovery_fail(recovery, "the metadata log was not discarded completely; run the command again", err);
    printf("The metadata log of node %d was moved to %s.\n"
           "At its next start the node fetches the log of the active controller. Partitions that are not in that\n"
           "log are renamed to *-stray; none is deleted. With tiered storage, this broker then only reads the bucket,\n"
           "and `ringmain tier status` says how to continue.\n",
           recovery->meta.node_id, aside);
    return true;
}

/* ---- the report, and --force-voter ------------------------------------------------------------------------------- */

static enum err recovery_skip_record(struct quorum_replay *replay, const struct meta_record *record, int64_t offset,
                                     int32_t epoch)
{
    return ERR_OK;
}

static void recovery_print(const struct recovery *recovery, const struct quorum_summary *summary)
{
    char voters[400];
    quorum_print_ids(&summary->voters, voters, sizeof voters);
    printf("cluster:         %s\nnode:            %d\nvoters:          %s (%s)\nlast epoch:      %d\nlog end offset:  "
           "%lld\n",
           recovery->meta.cluster_id, recovery->meta.node_id, voters[0] == '\0' ? "unknown" : voters,
           summary->kraft_version > 0 ? "dynamic" : "static", summary->end.epoch, (long long)summary->end.offset);
}

static bool recovery_force_voter(struct recovery *recovery, struct quorum *quorum, const struct quorum_summary *summary)
{
    struct client *client = &recovery->cli.client;
    if (summary->end.offset == 0)
        return cli_error("this metadata log is empty; choose the node with the most complete log");
    enum err err = quorum_force_only_voter(quorum, io_fs(client->io));
    while (!quorum_force_is_done(quorum))
        client_pause(client, 1);
    if (err != ERR_OK || quorum_failed(quorum))
        return recovery_fail(recovery, "the new voter set cannot be written", err != ERR_OK ? err : ERR_IO);
    printf("\nNode %d is now the only voter. %s\n", recovery->meta.node_id,
           summary->kraft_version > 0
               ? "Start it, then the other nodes. Controllers that run with --cluster\nadd themselves as voters; add "
                 "others with `ringmain cluster add-voter NODE HOST:PORT`."
               : "The voters are static, so start every node with the new\ncontroller.quorum.voters, which may name "
                 "this node alone, or this node and empty controllers.\nWith --cluster, keep the list and add "
                 "--override controller.quorum.voters=ID@HOST:PORT.\nOther surviving controllers must start as brokers "
                 "only, or stay stopped.");
    return true;
}

static bool recovery_open_log(struct recovery *recovery)
{
    struct cli *cli = &recovery->cli;
    struct config_settings settings = {0};
    struct config_problems problems = {0};
    struct quorum_replay replay = {.record = recovery_skip_record};
    struct quorum_options options = {.directory = recovery->directory,
                                     .replay = &replay,
                                     .has_others = true,
                                     .is_controller = true,
                                     .is_offline = true,
                                     .directory_id = recovery->meta.directory_id,
                                     .cluster_id = recovery->meta.cluster_id};
    const char *node = arena_printf(&cli->arena, "node.id=%d", recovery->meta.node_id);
    enum err err = node == NULL ? ERR_NO_MEMORY : config_add_override(node, &cli->arena, &settings, &problems);
    if (err == ERR_OK)
        err = config_load(&(struct config_layers){.node = &settings}, &cli->arena, &problems, &options.config);
    if (err != ERR_OK)
        return recovery_fail(recovery, "the metadata log cannot be opened", err);
    struct quorum *quorum;
    char why[WHY_SIZE];
    if (quorum_open(cli->client.io, io_fs(cli->client.io), &options, &quorum, why) != ERR_OK)
        return cli_error("%s", why);
    struct quorum_summary summary = quorum_summarize(quorum, io_fs(cli->client.io));
    recovery_print(recovery, &summary);
    bool ok = !recovery->force_voter || recovery_force_voter(recovery, quorum, &summary);
    while (!quorum_is_idle(quorum))
        client_pause(&cli->client, 1);
    quorum_close(quorum);
    return ok;
}

static bool recovery_run(struct recovery *recovery)
{
    struct fs *fs = io_fs(recovery->cli.client.io);
    char path[FS_PATH_MAX];
    io_file lock;
    if (!recovery_read_identity(recovery))
        return false;
    snprintf(path, sizeof path, "%.700s/.lock", recovery->directory);
    enum err err = fs_open(fs, path, FS_WRITE | FS_CREATE, &lock);
    if (err != ERR_OK)
        return recovery_fail(recovery, ".lock cannot be opened", err);
    err = fs_lock(fs, lock);
    bool ok;
    if (err != ERR_OK)
        ok = recovery_fail(recovery, "the directory cannot be locked; stop the node first", err);
    else
        ok = recovery->discard_log ? recovery_discard_log(recovery) : recovery_open_log(recovery);
    fs_close(fs, lock);
    return ok;
}

int recover_quorum_command(int argc, char **argv)
{
    struct recovery recovery = {0};
    const struct cli_option options[] = {
        {"--force-voter", NULL, "Make this node the only voter.", .flag = &recovery.force_voter},
        {"--discard-log", NULL, "Set this node's metadata log aside, to fetch it again.",
         .flag = &recovery.discard_log},
    };
    recovery.cli = (struct cli){.usage = recover_quorum_usage,
                                .examples = "  ringmain recover-quorum /srv/ringmain-data\n"
                                            "  ringmain recover-quorum /srv/ringmain-data --force-voter\n",
                                CLI_OPTIONS(options),
                                .rules = {{RULE_AT_MOST_ONE, "--force-voter --discard-log", NULL}},
                                .local = true};
    int code = cli_parse(&recovery.cli, argc, argv);
    if (code >= 0)
        return code;
    if (!cli_connect(&recovery.cli)) /* connects to nothing */
        return CLI_FAILED;
    recovery.directory = recovery.cli.words[0];
    ownership_act_as_owner(recovery.directory, "meta.properties"); /* the node must be able to open what is written */
    bool ok = recovery_run(&recovery);
    ownership_resume();
    return cli_finish(&recovery.cli, ok);
}
