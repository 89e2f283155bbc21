/* `ringmain setup --node-file`: which settings and options the service takes from a file of `ringmain secure`. */
#include "net/tools/cli/setup/setup.h"

#include "io/base/host_port.h"
#include "io/base/prefix.h"
#include "io/real/private_files.h"
#include "net/tools/cli/cli.h"
#include "net/tools/cli/security/secure.h"

#include <errno.h>

#define SETUP_ROLE_MARK "# Written by the Ansible role"

/* The operator may have added other authorities. */
static bool setup_trusts_same_authority(const struct setup *setup)
{
    const char *current = config_setting(&setup->settings, "ssl.truststore.certificates");
    const char *given = config_setting(&setup->node_settings, "ssl.truststore.certificates");
    return current != NULL && given != NULL && strstr(current, given) != NULL;
}

/* One advertised listener is enough, because the operator may have given the clients another address. */
static bool setup_is_for_same_host(const struct setup *setup)
{
    const char *current = config_setting(&setup->settings, "advertised.listeners");
    const char *given = config_setting(&setup->node_settings, "advertised.listeners");
    for (; current != NULL && given != NULL && *(given += strspn(given, ",")) != '\0'; given += strcspn(given, ","))
        if (memmem(current, strlen(current), given, strcspn(given, ",")) != NULL)
            return true;
    return false;
}

/* A renewal keeps what the operator has changed since, such as super.users, and so does a chosen metrics address. */
static bool setup_takes_key(const struct setup *setup, const char *key)
{
    const char *current = config_setting(&setup->settings, key);
    if (setup->is_renewal)
        return strncmp(key, "ssl.keystore.", strlen("ssl.keystore.")) == 0;
    return strcmp(key, "ringmain.metrics.host") != 0 || current == NULL || strcmp(current, "127.0.0.1") == 0;
}

/* A node that has data keeps its controllers, because empty ones could elect each other and discard the metadata. */
static bool setup_take_hosts(struct setup *setup)
{
    struct setup_choices *chosen = &setup->chosen;
    const struct setup_choices *current = &setup->current;
    bool has_hosts = current->cluster != NULL || current->join != NULL;
    bool has_quorum = config_setting(&setup->settings, "controller.quorum.voters") != NULL ||
                      config_setting(&setup->settings, "controller.quorum.bootstrap.servers") != NULL;
    if (chosen->cluster != NULL || (setup->is_renewal && (has_hosts || has_quorum)))
        return true;
    chosen->cluster = setup_value_after(setup->arena, setup->node_text, SECURE_OPTIONS_PREFIX "--cluster ");
    chosen->join = setup_value_after(setup->arena, setup->node_text, SECURE_OPTIONS_PREFIX "--join ");
    if (chosen->cluster == NULL && chosen->join == NULL)
        return current->cluster != NULL ||
               cli_error("%s does not name the hosts of its cluster. Add --cluster.", setup->node_file);
    if (!setup->has_data || current->cluster == NULL ||
        (chosen->cluster != NULL && strcmp(chosen->cluster, current->cluster) == 0))
        return true;
    return cli_error("This node has data and runs with --cluster %s, but %s was made for %s. Create the files with "
                     "`ringmain secure %s`, or choose the hosts with --cluster.",
                     current->cluster, setup->node_file,
                     chosen->cluster != NULL ? chosen->cluster : "a broker that joins", current->cluster);
}

bool setup_read_node_file(struct setup *setup)
{
    struct config_problems problems = {0};
    struct config_settings *settings = &setup->node_settings;
    const char *path = setup->node_file;
    if (string_starts_with(setup->config_text, SETUP_ROLE_MARK))
        return cli_error("The Ansible role manages %s, and its next run would undo this change. Use the role. To stop "
                         "using it, run `sed -i 1d %s` and repeat this command.",
                         SETUP_CONFIG, SETUP_CONFIG);
    if (!private_files_is_regular(path))
        return cli_error("There is no file %s.", path);
    if (!setup_read_text(setup, path, &setup->node_text))
        return false;
    if (config_parse_properties(slice_from_string(setup->node_text), setup->arena, settings, &problems) != ERR_OK ||
        config_setting(settings, "ssl.keystore.key") == NULL || config_setting(settings, "listeners") == NULL)
        return cli_error("%s is not a node file of `ringmain secure`.", path);
    if (private_files_is_exposed(path)) {
        cli_error("%s has a private key and was readable by all users.", path);
        if (!private_files_restrict(path))
            return cli_error("Cannot change the mode of %s: %s.", path, strerror(errno));
    }
    setup->is_renewal =
        config_setting(&setup->settings, "ssl.keystore.key") != NULL && setup_trusts_same_authority(setup);
    if (setup->is_renewal && !setup_is_for_same_host(setup))
        return cli_error("%s was made for another host than %s. Use the file of this host.", path, SETUP_CONFIG);
    if (!setup_take_hosts(setup))
        return false;
    int kept = 0;
    for (int i = 0; i < settings->count; i++)
        if (setup_takes_key(setup, settings->items[i].name))
            settings->items[kept++] = settings->items[i];
    settings->count = kept;
    return true;
}

bool setup_check_node_file(const struct setup *setup, const struct broker_config *config)
{
    if (setup->node_file == NULL || config->controller_listener < 0)
        return true;
    const struct config_listener *listener = &config->listeners_parsed[config->controller_listener];
    for (int i = 0; i < config->voter_count; i++) {
        const struct config_voter *own = &config->voters[i];
        if (own->id == config->node &&
            (strcmp(own->host, listener->advertised_host) != 0 || own->port != listener->advertised_port))
            return cli_error("%s was made for the controller %s, but this machine is %s in the cluster's list.",
                             setup->node_file, HOST_PORT(listener->advertised_host, listener->advertised_port),
                             HOST_PORT(own->host, own->port));
    }
    return true;
}
