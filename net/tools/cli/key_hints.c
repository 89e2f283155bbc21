#include "net/tools/cli/key_hints.h"

#include "core/config/config.h"
#include "core/config/typos.h"
#include "core/config/value_warnings.h"
#include "net/tools/cli/cli.h"

struct key_table {
    const char *name;
    const struct config_key *(*find)(struct slice name);
    const char *(*suggest)(const char *name);
};

static void key_hints_print(const struct key_table *table, const char *const *settings, int count)
{
    for (int i = 0; i < count; i++) {
        char key[256], why[WHY_SIZE];
        const char *equals = strchr(settings[i], '=');
        snprintf(key, sizeof key, "%.*s", (int)strcspn(settings[i], "="), settings[i]);
        const char *meant = table->find(slice_from_string(key)) == NULL ? table->suggest(key) : NULL;
        if (meant != NULL)
            cli_error("%s is not a %s key. Did you mean %s?", key, table->name, meant);
        if (equals != NULL && !config_value_has_full_effect(key, equals + 1, why))
            cli_error("Warning: %s.", why);
    }
}

void key_hints_for_topic(const char *const *settings, int count)
{
    key_hints_print(&(struct key_table){"topic", config_topic_key, config_meant_topic_key}, settings, count);
}

void key_hints_for_broker(const char *const *settings, int count)
{
    key_hints_print(&(struct key_table){"broker", config_broker_key, config_meant_key}, settings, count);
}
