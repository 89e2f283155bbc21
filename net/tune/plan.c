#include "net/tune/plan.h"

#include "io/base/prefix.h"
#include "net/tune/measurements.h"
#include "net/tune/value.h"

#include <errno.h>

enum { PLAN_FLOW_ENTRIES = 32768, PLAN_STEPS_MAX = 20000 };

struct plan_device {
    const char *name;
    const struct tune_nic *nic; /* NULL: it belongs to none */
};

struct plan_devices {
    struct plan_device *items;
    int count;
};

/* One file of a rule. */
struct plan_file {
    const char *path;
    const struct plan_device *device;
    int queue, queue_count; /* its position among the files of the same device */
    int serial;             /* and among all files of the rule */
};

static void plan_add_devices(struct tune_host *host, struct plan_devices *devices, const struct names *names,
                             const char *prefix, const struct tune_nic *nic)
{
    for (int i = 0; i < names->count; i++) {
        struct plan_device device = {names->items[i], nic};
        if (string_starts_with(device.name, prefix))
            ARRAY_APPEND(host->sysfs.arena, devices->items, devices->count, &device);
    }
}

static struct plan_devices plan_find_devices(struct tune_host *host, enum tune_target target)
{
    struct plan_devices devices = {0};
    const char *none = "";
    if (target == TUNE_TARGET_NONE)
        plan_add_devices(host, &devices, &(struct names){&none, 1}, "", NULL);
    else if (target == TUNE_TARGET_VOLUME)
        plan_add_devices(host, &devices, &host->volumes, "", NULL);
    else if (target == TUNE_TARGET_DRIVE || target == TUNE_TARGET_NVME)
        plan_add_devices(host, &devices, &host->drives, target == TUNE_TARGET_NVME ? "nvme" : "", NULL);
    else if (target == TUNE_TARGET_DEEP_IDLE_STATE)
        plan_add_devices(host, &devices, &host->deep_idle_states, "", NULL);
    for (struct tune_nic *nic = host->nics; host->nic_count > 0 && nic < host->nics + host->nic_count; nic++) {
        if (target == TUNE_TARGET_NIC_IRQ)
            plan_add_devices(host, &devices, &nic->irqs, "", nic);
        if (target == TUNE_TARGET_NIC || (target == TUNE_TARGET_FEW_QUEUE_NIC && tune_host_has_few_queues(host, nic)))
            plan_add_devices(host, &devices, &(struct names){&nic->name, 1}, "", nic);
    }
    return devices;
}

static struct names plan_find_paths(struct tune_host *host, const struct tune_rule *rule, const char *device)
{
    struct names paths = {0};
    const char *path = rule->path, *left = strchr(path, '{');
    if (left != NULL)
        path = sysfs_format(&host->sysfs, "%.*s%s%s", (int)(left - path), path, device, strchr(left, '}') + 1);
    if (strpbrk(rule->path, "*[") != NULL)
        paths = sysfs_glob(&host->sysfs, "%s", path);
    if (paths.count == 0) /* it is reported as missing */
        names_add(&paths, host->sysfs.arena, path);
    return paths;
}

static struct cpus plan_find_cpus(const struct tune_host *host, enum tune_formula formula, const struct tune_nic *nic)
{
    if (formula == TUNE_FORMULA_HELPER_CPU || formula == TUNE_FORMULA_HELPER_CPUS)
        return tune_host_helper_cpus(host, nic);
    if (formula == TUNE_FORMULA_IRQ_CPU || formula == TUNE_FORMULA_IRQ_CPUS)
        return tune_host_interrupt_cpus(host, nic);
    struct cpus local = tune_host_local_cpus(host, nic), others = cpus_without(&local, &host->roles.control_cores);
    return formula == TUNE_FORMULA_QUEUE_CPUS ? local : cpus_prefer(&local, &others); /* the control shard sends too */
}

/* NULL: the formula gives no CPU here. */
static const char *plan_compute(struct tune_host *host, enum tune_formula formula, const struct plan_file *file)
{
    char text[CPUS_TEXT_SIZE];
    if (formula == TUNE_FORMULA_FLOWS_PER_QUEUE) {
        int flows = PLAN_FLOW_ENTRIES; /* a power of two, as the kernel would make it */
        for (int queues = 2; queues <= file->queue_count && flows > 1; queues *= 2)
            flows /= 2;
        return sysfs_format(&host->sysfs, "%d", flows);
    }
    bool is_single =
        formula == TUNE_FORMULA_HELPER_CPU || formula == TUNE_FORMULA_LOCAL_CPU || formula == TUNE_FORMULA_IRQ_CPU;
    struct cpus chosen = {0}, pool = plan_find_cpus(host, formula, file->device->nic);
    int count = cpus_count(&pool);
    if (count == 0)
        return NULL;
    if (is_single)
        cpus_add(&chosen, cpus_nth(&pool, file->serial % count));
    else if (formula == TUNE_FORMULA_QUEUE_CPUS)
        for (int i = file->queue % count; i < count; i += file->queue_count)
            cpus_add(&chosen, cpus_nth(&pool, i));
    else
        chosen = pool;
    return sysfs_format(&host->sysfs, "%s",
                        tune_value_is_mask(file->path) ? cpus_format_mask(&chosen, text)
                                                       : cpus_format_list(&chosen, text));
}

static bool plan_accepts(const struct tune_rule *rule, const struct names *values, const char *current)
{
    int64_t limit, number;
    if (names_contain(values, current))
        return true;
    if (rule->bound == TUNE_BOUND_NONE || !tune_value_number(values->items[values->count - 1], &limit) ||
        !tune_value_number(current, &number))
        return false;
    return rule->bound == TUNE_BOUND_OR_LESS ? number <= limit : number >= limit;
}

static void plan_set_state(struct tune_step *step, enum tune_state state, const char *why)
{
    step->state = state;
    step->why = why;
}

/* Raising the maximum of net.ipv4.tcp_rmem must not lower its minimum or its default. */
static const char *plan_keep_higher(struct sysfs *sysfs, const char *wanted, const char *current)
{
    struct names ours = names_split(sysfs->arena, wanted, " "), theirs = names_split(sysfs->arena, current, " ");
    int64_t our, their;
    if (ours.count != theirs.count)
        return wanted;
    for (int i = 0; i < ours.count; i++)
        if (tune_value_number(ours.items[i], &our) && tune_value_number(theirs.items[i], &their) && their > our)
            ours.items[i] = theirs.items[i];
    return names_join(&ours, sysfs->arena, " ");
}

/* Picks the first of the values that the kernel offers. */
static void plan_choose(struct sysfs *sysfs, struct tune_step *step, const struct names *values)
{
    struct names choices = tune_value_choices(sysfs, step->path);
    int first = 0;
    int64_t number;
    while (choices.count > 0 && first < values->count && !names_contain(&choices, values->items[first]))
        first++;
    step->wanted = values->items[first % values->count];
    if (step->rule->bound == TUNE_BOUND_OR_MORE)
        step->wanted = plan_keep_higher(sysfs, step->wanted, step->current);
    /* A sysctl may also be written in hexadecimal, or as a list of ranges. */
    bool needs_number = string_starts_with(step->path, TUNE_SYSCTL_ROOT) && tune_value_number(step->current, &number);
    if (first == values->count)
        plan_set_state(step, step->rule->is_optional ? TUNE_STEP_UNAVAILABLE : TUNE_STEP_INVALID,
                       sysfs_format(sysfs, "The kernel does not offer '%s', only %s.", step->wanted,
                                    names_join(&choices, sysfs->arena, ", ")));
    else if (needs_number && strchr("-0123456789", step->wanted[0]) == NULL)
        plan_set_state(step, TUNE_STEP_INVALID, sysfs_format(sysfs, "It takes a number, not '%s'.", step->wanted));
}

/* Why a file that differs is not ours to change, or NULL. */
static const char *plan_find_owner(struct tune_host *host, const struct tune_step *step)
{
    const char *twin = string_ends_with(step->path, "_ratio") ? tune_value_twin(step->path) : NULL;
    if (twin != NULL && strcmp(step->current, "0") == 0)
        return "It is 0 because the corresponding _bytes setting is in use.";
    if (string_ends_with(step->path, "/queue/scheduler") && strcmp(step->wanted, "none") == 0 &&
        sysfs_number(&host->sysfs, 0, "%.*srotational", (int)(sysfs_basename(step->path) - step->path), step->path) ==
            1)
        return "A rotational disk needs its I/O scheduler to keep seeks short.";
    if (step->rule->target == TUNE_TARGET_NIC_IRQ && host->has_irqbalance)
        return "irqbalance is running and would move the interrupts again. Stop it to have them placed.";
    if (step->rule->is_optional && string_ends_with(step->path, "/rps_sock_flow_entries") &&
        plan_find_devices(host, TUNE_TARGET_FEW_QUEUE_NIC).count == 0)
        return "Every NIC has enough queues, so flow steering is not needed.";
    return NULL;
}

static void plan_judge(struct tune_host *host, const struct plan_file *file, struct tune_step *step)
{
    struct sysfs *sysfs = &host->sysfs;
    const struct tune_rule *rule = step->rule;
    const char *current = tune_value_read(sysfs, step->path);
    if (current == NULL) {
        step->is_unreadable =
            (sysfs->error == EACCES || sysfs->error == EPERM || sysfs->error == EISDIR || sysfs->error == EIO) &&
            rule->values.count > 0;
        plan_set_state(step, rule->is_optional || rule->values.count == 0 ? TUNE_STEP_ABSENT : TUNE_STEP_INVALID,
                       sysfs->error == ENOENT ? "This machine has no such setting."
                                              : sysfs_format(sysfs, "It cannot be read: %s.", strerror(sysfs->error)));
        return;
    }
    struct names values = {0};
    step->current = current;
    if (rule->formula != TUNE_FORMULA_NONE)
        names_add(&values, sysfs->arena, plan_compute(host, rule->formula, file));
    for (int i = 0; rule->formula == TUNE_FORMULA_NONE && i < rule->values.count; i++)
        names_add(&values, sysfs->arena, tune_value_normalize(sysfs, step->path, rule->values.items[i]));
    if (values.count == 0) {
        plan_set_state(step, TUNE_STEP_SKIPPED,
                       rule->values.count == 0 ? "The profile keeps its value."
                                               : "The broker's threads are not pinned, so it has no helper CPUs.");
    } else if (plan_accepts(rule, &values, current)) {
        step->state = TUNE_STEP_IN_EFFECT;
        step->wanted = current;
    } else {
        step->state = TUNE_STEP_CHANGE;
        plan_choose(sysfs, step, &values);
        const char *owner = step->state == TUNE_STEP_CHANGE ? plan_find_owner(host, step) : NULL;
        if (owner != NULL)
            plan_set_state(step, TUNE_STEP_SKIPPED, owner);
    }
}

static void plan_hold(struct sysfs *sysfs, enum tune_verdict verdict, struct tune_step *step)
{
    if (verdict == TUNE_VERDICT_WORSE)
        plan_set_state(step, TUNE_STEP_HELD, "It was measured, and made this machine slower.");
    else if (step->rule->needs_gain && verdict == TUNE_VERDICT_SAME)
        plan_set_state(step, TUNE_STEP_HELD, "It was measured, and showed no gain on this machine.");
    else if (step->rule->needs_gain && verdict == TUNE_VERDICT_NONE)
        plan_set_state(step, TUNE_STEP_HELD,
                       sysfs_format(sysfs, "It is applied only if `ringmain tune measure %s` finds a gain.",
                                    sysfs_basename(step->rule->key)));
}

/* Removes the earlier step for the same file, or for the file that this step would clear. */
static void plan_add(struct tune_host *host, struct tune_plan *plan, const struct tune_step *step)
{
    const char *twin = tune_value_twin(step->path);
    int kept = 0;
    for (int i = 0; i < plan->step_count; i++)
        if (strcmp(plan->steps[i].path, step->path) != 0 && (twin == NULL || strcmp(plan->steps[i].path, twin) != 0))
            plan->steps[kept++] = plan->steps[i];
    plan->step_count = kept;
    ARRAY_APPEND(host->sysfs.arena, plan->steps, plan->step_count, step);
}

static void plan_add_rule(struct tune_host *host, const struct tune_rule *rule, enum tune_verdict verdict,
                          struct tune_plan *plan)
{
    struct plan_devices devices = plan_find_devices(host, rule->target);
    int serial = 0;
    for (int i = 0; i < devices.count; i++) {
        struct names paths = plan_find_paths(host, rule, devices.items[i].name);
        for (int k = 0; k < paths.count && plan->step_count <= PLAN_STEPS_MAX; k++) {
            struct plan_file file = {paths.items[k], &devices.items[i], k, paths.count, serial++};
            struct tune_step step = {
                .rule = rule, .path = file.path, .device = file.device->name, .current = "", .wanted = "", .why = ""};
            plan_judge(host, &file, &step);
            if (step.state == TUNE_STEP_CHANGE)
                plan_hold(&host->sysfs, verdict, &step);
            plan_add(host, plan, &step);
        }
    }
}

bool tune_plan_create(struct tune_host *host, const struct tune_profile *profile, struct tune_plan *plan,
                      char why[WHY_SIZE])
{
    *plan = (struct tune_plan){0};
    for (int i = 0; i < profile->rule_count; i++) {
        const struct tune_rule *rule = &profile->rules[i];
        plan_add_rule(host, rule, tune_measurement_verdict(&host->sysfs, rule), plan);
        if (plan->step_count > PLAN_STEPS_MAX)
            return tune_fail(why, "%s: The profile names more than %d files.", rule->origin, PLAN_STEPS_MAX);
    }
    return !host->sysfs.arena->failed || tune_fail(why, "Out of memory.");
}

int tune_plan_rule_length(const struct tune_plan *plan, int first)
{
    int end = first;
    while (end < plan->step_count && plan->steps[end].rule == plan->steps[first].rule)
        end++;
    return end - first;
}
