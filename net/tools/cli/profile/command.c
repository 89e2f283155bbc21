#include "net/tools/cli/profile/command.h"

#include "net/tools/cli/options/parser.h"
#include "net/tools/cli/profile/edit.h"
#include "net/tools/cli/profile/endpoints.h"
#include "net/tools/cli/profile/show.h"

struct profile_call {
    struct cli *cli;
    struct profile_changes changes;
    struct config_settings edits;
    struct profile imported;
};

/* False: none is selected, and the error has been printed. */
static bool profile_selected_name(struct cli *cli, const char **name)
{
    struct profile_selection selection;
    if (!profile_find_selected(cli, &selection))
        return false;
    *name = selection.name;
    return *name != NULL || cli_error("No profile is selected. `ringmain profile use NAME` selects one.");
}

static struct json *profile_result(const struct profile *profile)
{
    return CLI_JSON_OBJECT({"name", cli_json_word(profile->name)}, {"file", cli_json_word(profile->path)});
}

static void profile_warn_of_variables(const char *name)
{
    static const char *const variables[] = {"RINGMAIN_BOOTSTRAP", "RINGMAIN_COMMAND_CONFIG", "SCHEMA_REGISTRY_URL"};
    const char *other = environment_variable("RINGMAIN_PROFILE");
    if (other != NULL && (name == NULL || strcmp(other, name) != 0))
        cli_error("Warning: $RINGMAIN_PROFILE is set, and takes precedence.");
    for (size_t i = 0; name != NULL && i < COUNT_OF(variables); i++)
        if (environment_variable(variables[i]) != NULL)
            cli_error("Warning: $%s is set, and takes precedence.", variables[i]);
}

/* ---- those that read ---- */

static bool profile_list(struct profile_call *call)
{
    return profile_show_list(call->cli);
}

static bool profile_current(struct profile_call *call)
{
    struct profile profile;
    const char *name;
    if (!profile_selected_name(call->cli, &name) || !profile_require(call->cli, name, &profile))
        return false;
    cli_report(call->cli, profile_result(&profile), "%s\n", name);
    return true;
}

static bool profile_print(struct profile_call *call)
{
    const char *name = call->cli->words[1];
    return (name != NULL || profile_selected_name(call->cli, &name)) && profile_show_one(call->cli, name);
}

/* ---- those that write ---- */

static bool profile_require_new(struct cli *cli, const char *name, struct profile *profile)
{
    return profile_locate(name, profile) &&
           (!profile_exists(cli, profile) ||
            cli_error("Profile %s exists. Change it with `ringmain profile set`, or delete it first.", name));
}

static bool profile_create(struct profile_call *call)
{
    struct cli *cli = call->cli;
    struct profile profile;
    if (!profile_require_new(cli, cli->words[1], &profile))
        return false;
    profile.settings = call->imported.settings;
    if (!profile_edit_apply(&call->edits, &profile) || !profile_save(cli, &profile) ||
        !profile_write_current(cli, profile.name))
        return false;
    cli_report(cli, profile_result(&profile), "Created profile %s and selected it.\n", profile.name);
    profile_edit_check(cli, &profile);
    profile_warn_of_variables(profile.name);
    return true;
}

static bool profile_set(struct profile_call *call)
{
    struct cli *cli = call->cli;
    struct profile profile;
    const char *name;
    if (!profile_selected_name(cli, &name) || !profile_load(cli, name, &profile) ||
        !profile_edit_apply(&call->edits, &profile) || !profile_save(cli, &profile))
        return false;
    cli_report(cli, profile_result(&profile), "Changed profile %s.\n", name);
    profile_edit_check(cli, &profile);
    return true;
}

static bool profile_select(struct profile_call *call)
{
    struct cli *cli = call->cli;
    struct profile profile;
    const char *brokers;
    if (!profile_load(cli, cli->words[1], &profile) || !profile_brokers(cli, &profile, &brokers) ||
        !profile_write_current(cli, profile.name))
        return false;
    cli_report(cli, profile_result(&profile), "Selected profile %s (%s).\n", profile.name, brokers);
    profile_warn_of_variables(profile.name);
    return true;
}

static bool profile_clear(struct profile_call *call)
{
    if (!profile_write_current(call->cli, NULL))
        return false;
    cli_report(call->cli, CLI_JSON_OBJECT({"name", json_new_null()}), "No profile is selected.\n");
    profile_warn_of_variables(NULL);
    return true;
}

static bool profile_rename(struct profile_call *call)
{
    struct cli *cli = call->cli;
    struct profile from, to;
    const char *name, *current;
    if (!profile_selected_name(cli, &name) || !profile_read_current(cli, &current) ||
        !profile_require(cli, name, &from) || !profile_require_new(cli, cli->words[1], &to) ||
        !profile_move(cli, &from, &to) ||
        (current != NULL && strcmp(current, name) == 0 && !profile_write_current(cli, to.name)))
        return false;
    cli_report(cli, profile_result(&to), "Renamed profile %s to %s.\n", name, to.name);
    return true;
}

static bool profile_delete(struct profile_call *call)
{
    struct cli *cli = call->cli;
    struct profile profile;
    const char *current;
    if (!profile_require(cli, cli->words[1], &profile) || !profile_read_current(cli, &current))
        return false;
    bool is_current = current != NULL && strcmp(current, profile.name) == 0;
    if (!profile_remove(cli, &profile) || (is_current && !profile_write_current(cli, NULL)))
        return false;
    cli_report(cli, profile_result(&profile), "Deleted profile %s.%s\n", profile.name,
               is_current ? " No profile is selected now." : "");
    return true;
}

/* ---- the command ---- */

#define PROFILE_EDIT_OPTIONS                                                                                           \
    "--bootstrap --schema-registry --schema-registry-ca --description --password-file --set-file"

static const struct {
    struct cli_subcommand row;
    bool (*run)(struct profile_call *call);
    bool writes;
} profile_subcommands[] = {
    {{"create", "NAME", "Create a profile and select it.", PROFILE_EDIT_OPTIONS " --command-config --set",
      .synonyms = "add"},
     profile_create,
     true},
    {{"list", "", "List the profiles; * marks the selected one.", .synonyms = "ls"}, profile_list, false},
    {{"use", "NAME", "Select a profile for the commands that follow, in all shells.", .synonyms = "select"},
     profile_select,
     true},
    {{"current", "", "Print the name of the selected profile; exit with 1 if there is none.", .options = NULL},
     profile_current,
     false},
    {{"print", "[NAME]", "Print a profile without its secrets.", .synonyms = "describe show"}, profile_print, false},
    {{"set", "[KEY=VALUE]...", "Change the selected profile.", PROFILE_EDIT_OPTIONS " --unset --profile",
      .rules = {{RULE_AT_LEAST_ONE, "KEY=VALUE --unset " PROFILE_EDIT_OPTIONS, NULL}},
      .description =
          "The keys are Kafka's client properties, or rpk's brokers, user, pass, tls.ca, tls.cert and tls.key."},
     profile_set,
     true},
    {{"rename-to", "NAME", "Rename the selected profile.", "--profile", .synonyms = "rename"}, profile_rename, true},
    {{"delete", "NAME", "Delete a profile.", .synonyms = "rm"}, profile_delete, true},
    {{"clear", "", "Select no profile.", .options = NULL}, profile_clear, true},
};

/* The input is read before the lock is taken, because a pipe or a terminal may keep it waiting. */
static bool profile_read_input(struct profile_call *call)
{
    const struct cli *cli = call->cli;
    if (!profile_edit_read(&call->changes, &call->edits))
        return false;
    for (int i = 1; profile_subcommands[cli->subcommand].run == profile_set && i < cli->word_count; i++)
        if (!profile_edit_add(cli->words[i], &call->edits))
            return false;
    return call->changes.command_config == NULL || profile_edit_import(call->changes.command_config, &call->imported);
}

static bool profile_run(struct profile_call *call)
{
    struct cli *cli = call->cli;
    struct profile_lock lock;
    if (!profile_subcommands[cli->subcommand].writes)
        return profile_subcommands[cli->subcommand].run(call);
    if (!profile_read_input(call) || !profile_lock(cli, &lock))
        return false;
    bool is_done = profile_subcommands[cli->subcommand].run(call);
    profile_unlock(cli, &lock);
    return is_done;
}

static const char profile_examples[] =
    "  ringmain profile create site-a --command-config admin.properties\n"
    "  ringmain profile create site-b --bootstrap b1,b2 --schema-registry http://b1:8081\n"
    "  ringmain profile use site-a\n"
    "  ringmain profile set user=alice --password-file alice.password\n"
    "  ringmain profile set --profile site-b brokers=b1,b2,b3\n"
    "  ringmain topic list --profile site-b\n";

int profile_command(int argc, char **argv)
{
    struct cli cli;
    struct profile_call call = {.cli = &cli};
    struct profile_changes *changes = &call.changes;
    const struct cli_option options[] = {
        {"-b, --bootstrap", "HOST:PORT", "The cluster's brokers, separated by commas.", .texts = &changes->bootstrap},
        {"--command-config", "FILE", "Copy the address, the login and the registry from these Kafka client properties.",
         .texts = &changes->command_config},
        {"--schema-registry", "URL", "Use this schema registry, not the cluster's.", .texts = &changes->registry},
        {"--schema-registry-ca", "FILE", "Trust these certificate authorities for that URL.",
         .texts = &changes->registry_ca},
        {"--description", "TEXT", "Show this text in the list of profiles.", .texts = &changes->description},
        {"--set", "KEY=VALUE", "Set a client property. May be repeated.", .texts = changes->sets,
         .count = &changes->set_count},
        {"--password-file", "FILE", "Read the SASL password from the first line of FILE; - is standard input.",
         .texts = &changes->password_file},
        {"--set-file", "KEY=FILE", "The same for another secret, such as basic.auth.user.info. May be repeated.",
         .texts = changes->files, .count = &changes->file_count},
        {"--unset", "KEY", "Remove this key. May be repeated.", .texts = changes->unsets,
         .count = &changes->unset_count},
        {"--profile", "NAME", "Change this profile, not the selected one.", .texts = &cli.profile},
        {"--json", NULL, "Print the result as one JSON document.", .flag = &cli.json},
    };
    cli = (struct cli){.usage = "ringmain profile SUBCOMMAND [OPTION]...\n\n"
                                "A profile holds a cluster's address, login and schema registry. Commands use the one\n"
                                "of --profile, of $RINGMAIN_PROFILE, or the selected one; the name none stands for no\n"
                                "profile. The files are in $XDG_CONFIG_HOME/ringmain, by default ~/.config/ringmain.",
                       .examples = profile_examples,
                       .local = true,
                       CLI_OPTIONS(options),
                       CLI_SUBCOMMANDS(profile_subcommands)};
    int code = cli_parse(&cli, argc, argv);
    if (code >= 0)
        return code;
    return cli_connect(&cli) ? cli_finish(&cli, profile_run(&call)) : CLI_FAILED; /* connects to nothing */
}
