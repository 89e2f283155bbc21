/* `ringmain recover DIR...`: what a crash has left in the journal of a data directory goes into its segments, so that
 * programs that know no journal can use the directory. No broker is started. */
#include "core/dirs/log_dirs.h"
#include "core/journal/replay.h"
#include "core/shard/journals_replay.h"
#include "io/real/ownership.h"
#include "net/tools/cli/cli.h"

static bool read_meta(struct cli *cli, const char *directory, struct checkpoint_meta *meta)
{
    enum err err = log_dirs_read_meta(io_fs(cli->client.io), cli->client.mem, directory, meta);
    return err == ERR_OK ||
           cli_error("%s is not a log directory. Cannot read its meta.properties: %s.", directory, err_text(err));
}

/* meta.properties may have been restored by hand, and then does not show that there is a journal. */
static bool recover_is_needed(struct cli *cli, const char *directory, const struct checkpoint_meta *meta)
{
    struct journal_summary journals;
    return meta->has_journal || journal_summarize(io_fs(cli->client.io), directory, &journals) != ERR_OK ||
           journals.is_in_use || journals.is_corrupt;
}

/* The directories of one node, which are opened together because a partition may have been moved between them. */
struct recover_node {
    const char *paths[LOG_DIRS_MAX];
    bool is_needed[LOG_DIRS_MAX];
    int count;
    int32_t id;
};

static bool recover_print(const struct journals_replay *replay, const struct recover_node *node, int dir)
{
    const char *path = node->paths[dir];
    bool is_faulty = (replay->faulty_dirs & log_dirs_bit(dir)) != 0;
    if (log_dirs_is_offline(replay->dirs, dir)) {
        enum err err = log_dirs_start_error(replay->dirs, dir);
        return err != ERR_OK ? cli_error("Cannot open %s: %s.", path, err_text(err))
                             : cli_error("Cannot replay all of the journal of %s. It is kept.", path);
    }
    if (is_faulty)
        printf("%s: the loss is accepted, and the rest of the journal was replayed. The files with faults are kept as "
               "ringmain-journal.*-stray.\n",
               path);
    else if (node->is_needed[dir])
        printf("%s: recovered, the journal was replayed.\n", path);
    else
        printf("%s: nothing to do, there is no journal to replay.\n", path);
    return true;
}

static bool recover_node(struct cli *cli, const struct recover_node *node, bool accepts_loss)
{
    struct io *io = cli->client.io;
    struct journals_replay replay = {.io = io, .accepts_loss = accepts_loss};
    const struct log_dirs_options options = {.paths = node->paths, .count = node->count, .node_id = node->id};
    char why[WHY_SIZE];
    if (log_dirs_open(io, io_fs(io), &options, &replay.dirs, why) != ERR_OK)
        return cli_error("%s", why);
    enum err err = journals_replay_local(&replay);
    if (err == ERR_OK)
        err = journals_replay_rest(&replay);
    if (err == ERR_OK)
        err = journals_prepare(io, replay.dirs, 0);
    bool ok = err == ERR_OK || cli_error("Cannot replay the journal of %s: %s.", node->paths[0], err_text(err));
    for (int dir = 0; dir < node->count && err == ERR_OK; dir++)
        ok &= recover_print(&replay, node, dir);
    log_dirs_close_untouched(replay.dirs, io_fs(io));
    return ok;
}

struct recover_argument {
    struct checkpoint_meta meta;
    bool is_waiting;
};

/* Copies of one directory are opened separately. */
static bool recover_belongs(const struct recover_argument *arguments, int first, int index)
{
    const struct checkpoint_meta *meta = &arguments[index].meta;
    for (int i = first; i < index && !uuid_is_zero(meta->directory_id); i++)
        if (uuid_equal(arguments[i].meta.directory_id, meta->directory_id))
            return false;
    return meta->node_id == arguments[first].meta.node_id &&
           strcmp(meta->cluster_id, arguments[first].meta.cluster_id) == 0;
}

static bool recover_from(struct cli *cli, struct recover_argument *arguments, int first, bool accepts_loss)
{
    struct recover_node node = {.id = arguments[first].meta.node_id};
    bool is_needed = false;
    for (int i = first; i < cli->word_count && node.count < LOG_DIRS_MAX; i++) {
        if (!arguments[i].is_waiting || !recover_belongs(arguments, first, i))
            continue;
        arguments[i].is_waiting = false;
        is_needed |= node.is_needed[node.count] = recover_is_needed(cli, cli->words[i], &arguments[i].meta);
        node.paths[node.count++] = cli->words[i];
    }
    if (is_needed) {
        ownership_act_as_owner(node.paths[0], "meta.properties"); /* the broker must be able to open what is written */
        bool ok = recover_node(cli, &node, accepts_loss);
        ownership_resume();
        return ok;
    }
    for (int dir = 0; dir < node.count; dir++)
        printf("%s: nothing to do, there is no journal to replay.\n", node.paths[dir]);
    return true;
}

int recover_command(int argc, char **argv)
{
    bool accepts_loss = false;
    const struct cli_option options[] = {
        {"--accept-loss", NULL,
         "Go on without the records that cannot be replayed. Replicas fetch them from their leaders.",
         .flag = &accepts_loss},
    };
    struct cli cli = {.usage =
                          "ringmain recover DIR... [OPTION]...\n\n"
                          "Replays the journal, which holds the newest records after a crash, into the log segments.\n"
                          "Run it with all log directories of a node before you change their files, and before\n"
                          "Apache Kafka or an older Ringmain opens them. `ringmain start` does this by itself.\n"
                          "The exit code is 1 if something was not replayed and its loss was not accepted.",
                      .examples = "  ringmain recover /srv/ringmain-data\n",
                      CLI_OPTIONS(options),
                      .local = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (!cli_connect(&cli)) /* connects to nothing */
        return CLI_FAILED;
    struct recover_argument *arguments = ARENA_ARRAY(&cli.arena, struct recover_argument, (size_t)cli.word_count);
    if (arguments == NULL)
        return cli_finish(&cli, cli_error("Cannot recover: %s.", err_text(ERR_NO_MEMORY)));
    bool ok = true;
    for (int i = 0; i < cli.word_count; i++)
        ok &= arguments[i].is_waiting = read_meta(&cli, cli.words[i], &arguments[i].meta);
    for (int i = 0; i < cli.word_count; i++)
        if (arguments[i].is_waiting)
            ok &= recover_from(&cli, arguments, i, accepts_loss);
    return cli_finish(&cli, ok);
}
