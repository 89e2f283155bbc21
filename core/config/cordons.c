#include "core/config/cordons.h"

/* The next entry that is not empty; false at the end of the list. */
static bool cordons_next(const char **list, struct slice *entry)
{
    const char *start = *list == NULL ? "" : *list + strspn(*list, ", \t");
    size_t length = strcspn(start, ",");
    *list = start + length;
    while (length > 1 && strchr("/ \t", start[length - 1]) != NULL)
        length--;
    *entry = slice_of(start, length);
    return length > 0;
}

static bool cordons_list_has(const char *list, struct slice wanted)
{
    while (wanted.length > 1 && wanted.data[wanted.length - 1] == '/')
        wanted.length--;
    for (struct slice entry; cordons_next(&list, &entry);)
        if (slice_equal(entry, wanted))
            return true;
    return false;
}

bool cordons_include_all(const char *setting)
{
    return cordons_list_has(setting, SLICE_LITERAL("*"));
}

bool cordons_include(const char *setting, struct slice path)
{
    return cordons_include_all(setting) || cordons_list_has(setting, path);
}

const char *cordons_problem(const char *setting, const struct broker_config *config)
{
    const char *log_dirs = config->log_dirs != NULL ? config->log_dirs : config->log_dir;
    bool has_all = cordons_include_all(setting);
    for (struct slice entry; cordons_next(&setting, &entry);) {
        if (has_all && !slice_equal_string(entry, "*"))
            return "When cordoned.log.dirs is *, it must have no other entries.";
        if (!has_all && !cordons_list_has(log_dirs, entry))
            return "Every entry of cordoned.log.dirs must be an entry of log.dirs.";
    }
    return NULL;
}
