#include "net/tune/unit.h"

#include "io/base/prefix.h"

#include <ctype.h>

enum { UNIT_FILE_BYTES = 1 << 20 };

/* In order of precedence. */
static const char *const unit_directories[] = {
    "/etc/systemd/system.control", "/run/systemd/system.control",   "/etc/systemd/system",     "/run/systemd/system",
    "/run/systemd/generator",      "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"};

/* ---- the files --------------------------------------------------------------------------------------------------- */

static int unit_compare_file_names(const void *a, const void *b)
{
    return strcmp(sysfs_basename(*(const char *const *)a), sysfs_basename(*(const char *const *)b));
}

/* `names` has the unit's name, and then those whose files apply to it too: its template, and its type. */
static const char *unit_find_main_file(struct sysfs *sysfs, const struct names *names)
{
    for (int i = 0; i < names->count - 1; i++)
        for (size_t k = 0; k < COUNT_OF(unit_directories); k++)
            if (sysfs_exists(sysfs, "%s/%s", unit_directories[k], names->items[i]))
                return sysfs_format(sysfs, "%s/%s", unit_directories[k], names->items[i]);
    return NULL;
}

/* Of several drop-ins with one file name, only the first that is found applies. */
static struct names unit_find_drop_ins(struct sysfs *sysfs, const struct names *names)
{
    struct names paths = {0}, seen = {0};
    for (size_t k = 0; k < COUNT_OF(unit_directories); k++) {
        for (int i = 0; i < names->count; i++) {
            struct names found = sysfs_glob(sysfs, "%s/%s.d/*.conf", unit_directories[k], names->items[i]);
            for (int n = 0; n < found.count; n++) {
                if (!names_contain(&seen, sysfs_basename(found.items[n])))
                    names_add(&paths, sysfs->arena, found.items[n]);
                names_add_once(&seen, sysfs->arena, sysfs_basename(found.items[n]));
            }
        }
    }
    ARRAY_SORT(paths.items, paths.count, unit_compare_file_names);
    return paths;
}

static const char *unit_trim(struct sysfs *sysfs, const char *text, size_t length)
{
    while (length > 0 && isspace((unsigned char)text[length - 1]))
        length--;
    size_t blanks = MIN(strspn(text, " \t"), length);
    return sysfs_format(sysfs, "%.*s", (int)(length - blanks), text + blanks);
}

/* Adds the lines of one section, without comments and with continued lines joined. */
static void unit_read_section(struct sysfs *sysfs, const char *path, const char *section, struct names *assignments)
{
    struct names lines = names_split(sysfs->arena, (const char *)sysfs_read(sysfs, path, UNIT_FILE_BYTES).data, "\n");
    const char *begun = "";
    bool is_in_section = false;
    for (int i = 0; i < lines.count; i++) {
        const char *line = unit_trim(sysfs, lines.items[i], strlen(lines.items[i]));
        if (line[0] == '#' || line[0] == ';')
            continue;
        bool is_continued = string_ends_with(line, "\\");
        line = sysfs_format(sysfs, "%s%.*s%s", begun, (int)strlen(line) - is_continued, line, is_continued ? " " : "");
        begun = is_continued ? line : "";
        if (line[0] == '[')
            is_in_section = strcmp(line, section) == 0;
        else if (is_in_section && !is_continued)
            names_add(assignments, sysfs->arena, line);
    }
}

static struct names unit_read_assignments(struct sysfs *sysfs, const struct names *names, const char *section)
{
    struct names assignments = {0}, drop_ins = unit_find_drop_ins(sysfs, names);
    const char *main_file = unit_find_main_file(sysfs, names);
    if (main_file != NULL)
        unit_read_section(sysfs, main_file, section, &assignments);
    for (int i = 0; i < drop_ins.count; i++)
        unit_read_section(sysfs, drop_ins.items[i], section, &assignments);
    return assignments;
}

/* ---- the settings ------------------------------------------------------------------------------------------------ */

/* The values of a key since it was last reset with an empty one. */
static struct names unit_values(struct sysfs *sysfs, const struct names *assignments, const char *key)
{
    struct names values = {0};
    for (int i = 0; i < assignments->count; i++) {
        const char *line = assignments->items[i], *sign = strchr(line, '=');
        if (sign == NULL || strcmp(unit_trim(sysfs, line, (size_t)(sign - line)), key) != 0)
            continue;
        const char *value = unit_trim(sysfs, sign + 1, strlen(sign + 1));
        if (value[0] == '\0')
            values = (struct names){0};
        else
            names_add(&values, sysfs->arena, value);
    }
    return values;
}

static const char *unit_last_value(struct sysfs *sysfs, const struct names *assignments, const char *key)
{
    struct names values = unit_values(sysfs, assignments, key);
    return values.count == 0 ? "" : values.items[values.count - 1];
}

/* Like systemd, it ignores an assignment that is not a list. */
static struct cpus unit_cpus(struct sysfs *sysfs, const struct names *assignments, const char *key)
{
    struct names values = unit_values(sysfs, assignments, key);
    struct cpus all = {0}, cpus;
    for (int i = 0; i < values.count; i++) {
        struct names ranges = names_split(sysfs->arena, values.items[i], " \t,\"'");
        cpus_parse_list(names_join(&ranges, sysfs->arena, ","), &cpus);
        cpus_unite(&all, &cpus);
    }
    return all;
}

static void unit_limit(struct sysfs *sysfs, const struct names *assignments, struct tune_unit *unit)
{
    struct cpus cpuset = unit_cpus(sysfs, assignments, "AllowedCPUs");
    double percent = strtod(unit_last_value(sysfs, assignments, "CPUQuota"), NULL);
    int quota_cpus = percent > 0 && percent < 100 * CPUS_MAX ? MAX(1, ((int)percent + 99) / 100) : 0;
    if (cpus_count(&cpuset) > 0)
        unit->cpuset = cpus_prefer(&cpuset, &unit->cpuset);
    if (quota_cpus > 0 && (unit->quota_cpus == 0 || quota_cpus < unit->quota_cpus))
        unit->quota_cpus = quota_cpus;
}

/* The last value that Environment= gives to the variable. A value with blanks is in quotes, with or without its name.
 * */
static const char *unit_variable(struct sysfs *sysfs, const struct names *assignments, const char *name_and_sign)
{
    struct names lines = unit_values(sysfs, assignments, "Environment");
    const char *value = "";
    for (int i = 0; i < lines.count; i++) {
        const char *found = strstr(lines.items[i], name_and_sign);
        if (found == NULL)
            continue;
        const char *start = found + strlen(name_and_sign);
        char end = found > lines.items[i] && (found[-1] == '"' || found[-1] == '\'') ? found[-1] : ' ';
        if (end == ' ' && (*start == '"' || *start == '\''))
            end = *start++;
        value = sysfs_format(sysfs, "%.*s", (int)(strchrnul(start, end) - start), start);
    }
    return value;
}

static struct names unit_overrides(struct sysfs *sysfs, const struct names *assignments)
{
    const char *options = sysfs_format(sysfs, "%s %s", unit_variable(sysfs, assignments, "RINGMAIN_OPTIONS="),
                                       unit_variable(sysfs, assignments, "RINGMAIN_EXTRA_OPTIONS="));
    struct names words = names_split(sysfs->arena, options, " \t"), overrides = {0};
    for (int i = 0; i + 1 < words.count; i++)
        if (strcmp(words.items[i], "--override") == 0)
            names_add(&overrides, sysfs->arena, words.items[++i]);
    return overrides;
}

const struct tune_unit *tune_unit_read(struct sysfs *sysfs, const char *instance)
{
    struct tune_unit *unit = ARENA_NEW(sysfs->arena, struct tune_unit);
    if (unit == NULL)
        return NULL;
    unit->name = instance == NULL ? "ringmain.service" : sysfs_format(sysfs, "ringmain@%s.service", instance);
    unit->is_enabled = sysfs_glob(sysfs, "/etc/systemd/system/*.wants/%s", unit->name).count > 0;
    cpus_parse_list(instance, &unit->instance_nodes);
    struct names names =
        names_split(sysfs->arena,
                    sysfs_format(sysfs, "%s %s service", unit->name, instance == NULL ? "" : "ringmain@.service"), " ");
    struct names service = unit_read_assignments(sysfs, &names, "[Service]");
    if (strcmp(unit_last_value(sysfs, &service, "CPUAffinity"), "numa") == 0)
        unit->affinity_nodes = unit_cpus(sysfs, &service, "NUMAMask");
    else
        unit->affinity = unit_cpus(sysfs, &service, "CPUAffinity");
    unit->overrides = unit_overrides(sysfs, &service);
    unit_limit(sysfs, &service, unit);

    const char *slice = unit_last_value(sysfs, &service, "Slice");
    names =
        names_split(sysfs->arena, sysfs_format(sysfs, "%s slice", slice[0] == '\0' ? "ringmain.slice" : slice), " ");
    struct names limits = unit_read_assignments(sysfs, &names, "[Slice]");
    unit_limit(sysfs, &limits, unit);
    return unit;
}

/* ---- their effect ------------------------------------------------------------------------------------------------ */

static struct cpus unit_cpus_of_nodes(const struct topology *topology, const struct cpus *nodes)
{
    struct cpus cpus = {0};
    CPUS_EACH (cpu, &topology->online)
        if (cpus_contain(nodes, topology->node_of[cpu]))
            cpus_add(&cpus, cpu);
    return cpus;
}

/* numactl replaces the mask that systemd has set, and the kernel reduces either to the cpuset. */
void tune_unit_confine(const struct tune_unit *unit, struct topology *topology)
{
    const struct cpus masks[] = {
        cpus_common(&topology->online, &unit->cpuset), cpus_common(&topology->online, &unit->affinity),
        unit_cpus_of_nodes(topology, &unit->affinity_nodes), unit_cpus_of_nodes(topology, &unit->instance_nodes)};
    const struct cpus cpuset = cpus_prefer(&topology->online, &unit->cpuset);
    for (size_t i = 0; i < COUNT_OF(masks); i++)
        if (cpus_count(&masks[i]) > 0)
            topology->allowed = cpus_prefer(&cpuset, &masks[i]);
    if (unit->quota_cpus > 0)
        topology->quota_cpus = unit->quota_cpus;
}

bool tune_unit_has_process(struct sysfs *sysfs, const struct tune_unit *unit, int pid)
{
    const char *cgroups = sysfs_value(sysfs, "/proc/%d/cgroup", pid);
    return cgroups != NULL && strstr(cgroups, sysfs_format(sysfs, "/%s", unit->name)) != NULL;
}

void tune_unit_keep_to_nodes(const struct tune_unit *unit, struct topology *topology)
{
    struct cpus cpus = unit_cpus_of_nodes(topology, &unit->instance_nodes);
    topology->allowed = cpus_prefer(&topology->allowed, &cpus);
}
