/* `ringmain recover DIR...`: what a crash has left in the journal of a data directory goes into its segments, so that
 * programs that know no journal can use the directory. No broker is started. */
#include "core/dirs/log_dirs.h"
#include "core/shard/shard_data.h"
#include "net/tools/cli/cli.h"

static bool read_meta(struct cli *cli, const char *directory, struct checkpoint_meta *meta)
{
    enum { LIMIT = 64 << 10 };
    char path[FS_PATH_MAX];
    void *data;
    size_t length;
    int used = snprintf(path, sizeof(path), "%s/meta.properties", directory);
    enum err err = used < 0 || used >= (int)sizeof(path)
                       ? ERR_INVALID
                       : fs_read_file(io_fs(cli->client.io), cli->client.mem, path, LIMIT, &data, &length);
    if (err == ERR_OK) {
        err = checkpoint_read_meta(slice_of(data, length), meta);
        mem_free(cli->client.mem, data, length + 1);
    }
    if (err != ERR_OK)
        cli_error("%s is not a log directory. Cannot read its meta.properties: %s.", directory, err_text(err));
    return err == ERR_OK;
}

static bool recover(struct cli *cli, const char *directory)
{
    struct checkpoint_meta meta;
    struct log_dirs *dirs;
    struct io *io = cli->client.io;
    char why[512];
    if (!read_meta(cli, directory, &meta))
        return false;
    if (!meta.has_journal) {
        printf("%s: nothing to do, there is no journal to replay.\n", directory);
        return true;
    }
    const struct log_dirs_options options = {.paths = &directory, .count = 1, .node_id = meta.node_id};
    if (log_dirs_open(io, io_fs(io), &options, &dirs, why) != ERR_OK)
        return cli_error("%s", why);
    enum err err = shard_data_replay_journals(io, io_fs(io), dirs, false);
    bool ok = err == ERR_OK && !log_dirs_is_offline(dirs, 0);
    log_dirs_close(dirs, io_fs(io), false);
    if (ok)
        printf("%s: recovered, the journal was replayed.\n", directory);
    else
        cli_error("Cannot replay the journal of %s into the log segments: %s.", directory,
                  err_text(err == ERR_OK ? ERR_IO : err));
    return ok;
}

int recover_command(int argc, char **argv)
{
    struct cli cli = {.usage =
                          "ringmain recover DIR...\n\n"
                          "Replays the journal, which holds the newest records after a crash, into the log segments.\n"
                          "Run it before Apache Kafka or an older Ringmain opens the directories.\n"
                          "`ringmain start` does this by itself.",
                      .examples = "  ringmain recover /srv/ringmain-data\n",
                      .local = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (cli.word_count == 0)
        return cli_misused(&cli);
    if (!cli_connect(&cli)) /* connects to nothing */
        return CLI_FAILED;
    bool ok = true;
    for (int i = 0; i < cli.word_count; i++)
        ok &= recover(&cli, cli.words[i]);
    return cli_finish(&cli, ok);
}
