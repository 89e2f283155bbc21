/* `ringmain tier`, and its subcommand `test`. */
#include "net/tools/cli/tier/tier.h"

/* A broker begins with a GET of the owner object, which may not exist yet. */
static bool tier_test_absence(struct tier_store *store, const char *key)
{
    struct tier_transfer get = {TIER_GET, key, .range = {0, 1}, .may_be_refused = true};
    if (!tier_store_transfer(store, &get, 1, &store->cli->arena))
        return false;
    if (get.refusal != NULL)
        return tier_problem(
            store, "A request for a missing object is refused, so a broker cannot tell that it is missing: %s.",
            get.refusal);
    return get.err == ERR_NOT_FOUND || tier_problem(store, "An object that was just deleted can still be read.");
}

static bool tier_test_writes(struct tier_store *store, const char *key)
{
    const struct slice content = SLICE_LITERAL("This object was written by `ringmain tier test` and can be deleted.");
    struct arena *arena = &store->cli->arena;
    struct tier_transfer put = {TIER_PUT, key, .bytes = content}, removal = {TIER_DELETE, key, .err = ERR_OK};
    struct tier_transfer get = {TIER_GET, key, .range = {5, 6}};
    if (!tier_store_transfer(store, &put, 1, arena))
        return false;
    bool is_read = tier_store_transfer(store, &get, 1, arena) && tier_store_list(store, key);
    if (!tier_store_transfer(store, &removal, 1, arena) || !is_read)
        return false;
    if (get.err != ERR_OK || !slice_equal(get.bytes, slice_of(content.data + get.range.pos, get.bytes.length)))
        return tier_problem(store, "An object that was just written did not come back unchanged.");
    return tier_store_find(store, key) != NULL ||
           tier_problem(store, "An object that was just written is not in the bucket's listing.");
}

static bool tier_test(struct tier_store *store)
{
    const struct s3_settings *settings = &store->settings;
    struct backup_owner owner;
    const char *key = arena_printf(&store->cli->arena, "%s" BACKUP_FOLDER "test-%016llx", settings->prefix,
                                   (unsigned long long)io_random(store->cli->client.io));
    const char *owner_key = arena_printf(&store->cli->arena, "%s" BACKUP_OWNER, settings->prefix);
    if (key == NULL || owner_key == NULL)
        return cli_out_of_memory();
    if ((!settings->is_read_only && !tier_test_writes(store, key)) || !tier_store_list(store, owner_key) ||
        !tier_store_read_owner(store, &owner) || !tier_test_absence(store, key))
        return false;
    if (!store->cli->json && settings->is_read_only)
        printf("s3://%s/%s can be read and listed. Nothing was written, because ringmain.tier.read.only is set.\n",
               settings->bucket, settings->prefix);
    else if (!store->cli->json)
        printf("s3://%s/%s can be written, read, listed and deleted from. %s\n", settings->bucket, settings->prefix,
               tier_versions_note(store));
    return true;
}

static bool tier_test_bucket(struct cli *cli, const struct tier_options *options)
{
    struct tier_store store = options->store;
    bool is_ok = tier_store_open(&store, cli) && tier_test(&store);
    if (cli->json)
        tier_print_json(&store, is_ok, cli_json_object());
    tier_store_close(&store);
    return is_ok;
}

#define TIER_STORE_OPTIONS "--config --env --override"

static const struct {
    struct cli_subcommand row;
    bool (*run)(struct cli *cli, const struct tier_options *options);
} tier_subcommands[] = {
    {{"test", "", "Check that the bucket can be written, read, listed and deleted from.", TIER_STORE_OPTIONS,
      .description = "It uses one small object, and requests it again when it is gone, with the settings and the\n"
                     "credentials that a broker would use. No broker needs to run.",
      .examples = "  ringmain tier test --override ringmain.tier.url=s3://my-bucket/kafka\n", .is_local = true},
     tier_test_bucket},
    {{"status", "[TOPIC]...", "Show what is local and what is remote, the upload lag and its reason.",
      .description = "It exits with 1 if a broker cannot use the bucket or has found objects missing, uploads or\n"
                     "deletions fail, or a partition cannot be shown.",
      .examples = "  ringmain tier status orders --json\n"},
     tier_status},
    {{"verify", "", "Find gaps, and missing, damaged, unreadable and orphaned objects.",
      TIER_STORE_OPTIONS " --contents --delete-orphans --force --min-age",
      .description = "It compares the bucket with the cluster's list of remote segments, reads every manifest, and\n"
                     "checks the sizes of the other objects. It exits with 1 if an object is missing, damaged,\n"
                     "archived or unreadable, or if offsets are in no segment.",
      .examples = "  ringmain tier verify --config server.properties --contents\n"
                  "  ringmain tier verify --config server.properties --delete-orphans\n"},
     tier_verify},
    {{"restore", "", "Rebuild a cluster from its bucket after all disks were lost.",
      TIER_STORE_OPTIONS " --execute --rehearse --force",
      .description = "It creates the first node of a new cluster: topics, settings, ACLs, quotas, the uploaded\n"
                     "records and the committed offsets. The node's log directories must be empty. Without\n"
                     "--execute or --rehearse it only shows what would be restored. It deletes nothing. It exits\n"
                     "with 1 if the old cluster is running (except with --rehearse), or if objects are missing,\n"
                     "damaged or archived.",
      .examples = "  ringmain tier restore --config server.properties --rehearse\n"
                  "  ringmain tier restore --config server.properties --execute\n",
      .is_local = true},
     tier_restore},
};

int tier_command(int argc, char **argv)
{
    struct tier_options given = {.min_age_s = 3600};
    const char *min_age = NULL;
    const struct cli_option options[] = {
        {"-c, --config", "FILE", "Take the bucket and its credentials from a broker's configuration file.",
         .texts = &given.store.config_file},
        LOCAL_NODE_ENV_OPTION(&given.store.reads_variables),
        {"--override", "KEY=VALUE", "Set a key of that configuration. May be repeated.", .texts = given.store.overrides,
         .count = &given.store.override_count},
        {"--contents", NULL, "verify: also download all segments, and check their indexes and the CRC of every batch.",
         .flag = &given.reads_contents},
        {"--delete-orphans", NULL, "verify: delete the objects of segments that the cluster does not know.",
         .flag = &given.deletes_orphans},
        {"--min-age", "SECONDS", "verify: delete only objects that are at least this old (default 3600).",
         .texts = &min_age},
        {"--execute", NULL, "restore: write the log directories and take over the bucket.", .flag = &given.executes},
        {"--rehearse", NULL, "restore: write the log directories of a cluster that only reads the bucket.",
         .flag = &given.rehearses},
        {"--force", NULL,
         "verify: with --delete-orphans, also delete whole segments, and what a restore may have left out.\n"
         "restore: do not check whether the old cluster is running.",
         .flag = &given.is_forced},
    };
    struct cli cli = {.usage = "ringmain tier SUBCOMMAND [OPTION]...",
                      .examples = "  ringmain tier test --config server.properties\n"
                                  "  ringmain tier status\n"
                                  "  ringmain tier verify --config server.properties\n"
                                  "  ringmain tier restore --config server.properties\n",
                      CLI_OPTIONS(options),
                      CLI_SUBCOMMANDS(tier_subcommands),
                      .names_profile = true};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (!cli_number_in("--min-age", min_age, 0, INT32_MAX, &given.min_age_s))
        return CLI_USAGE;
    if (tier_subcommands[cli.subcommand].run == tier_test_bucket)
        cli.timeout = "3000"; /* of the retries; a wrong endpoint should show soon */
    return cli_connect(&cli) ? cli_finish(&cli, tier_subcommands[cli.subcommand].run(&cli, &given)) : CLI_FAILED;
}
