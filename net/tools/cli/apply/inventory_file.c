/* Reads the file of `ringmain apply`. docs/apply.md describes it. */
#include "core/config/suggestion.h"
#include "core/controller/controller.h"
#include "io/base/prefix.h"
#include "io/base/words.h"
#include "net/tools/cli/apply/doubts.h"
#include "net/tools/cli/apply/inventory.h"
#include "net/tools/cli/options/values.h"
#include "net/tools/cli/security/acl_selection.h"

#include <float.h>
#include <math.h>

enum { FILE_TEXT_BYTES_MAX = INT16_MAX };

struct file_reader {
    struct arena *arena;
    struct inventory *inventory;
    struct document_problem *problem;
};

/* The value of a key, with the key's name for messages. The node is NULL if the key is missing or null. */
struct file_field {
    const char *key;
    const struct document_node *node;
};

/* Other spellings, from Strimzi, Jikkou and kafka-gitops. */
static const struct {
    const char *other, *key;
} file_synonyms[] = {{"replicas", "replicationFactor"}, {"replication", "replicationFactor"}, {"configs", "config"},
                     {"mechanism", "mechanisms"},       {"operation", "operations"},          {"type", "permission"}};

#define FILE_FAIL(reader, node, ...) document_fail((reader)->problem, (node)->place, __VA_ARGS__)

static void file_warn(struct file_reader *reader, const struct document_node *node, const char *text)
{
    struct inventory_warning warning = {node->place, text};
    ARRAY_APPEND(reader->arena, reader->inventory->warnings, reader->inventory->warning_count, &warning);
}

static bool file_has_memory(struct file_reader *reader)
{
    return (!reader->arena->failed && !cli_value_arena()->failed) ||
           document_fail(reader->problem, (struct document_place){0}, "Out of memory.");
}

/* ---- maps, lists and scalars ------------------------------------------------------------------------------------- */

static int file_find_key(const char *name, const char *const *keys, int count)
{
    for (size_t i = 0; i < COUNT_OF(file_synonyms); i++)
        if (strcmp(name, file_synonyms[i].other) == 0)
            name = file_synonyms[i].key;
    for (int i = 0; i < count; i++)
        if (strcmp(name, keys[i]) == 0)
            return i;
    return -1;
}

static bool file_refuse_key(struct file_reader *reader, const struct document_node *key, const char *what,
                            const char *const *keys, int count)
{
    struct suggestion suggestion = {.typed = key->text};
    struct names all = {0};
    for (int i = 0; i < count; i++) {
        suggestion_consider(&suggestion, keys[i]);
        names_add(&all, reader->arena, keys[i]);
    }
    /* After a missing space, as in password:secret, the key includes the value. */
    int length = (int)MIN(strcspn(key->text, ":= "), 80);
    if (key->text[length] == ':' || key->text[length] == '=')
        return FILE_FAIL(reader, key, "'%.*s' needs a colon and a space, or this is a value that needs quotes.", length,
                         key->text);
    if (suggestion.best != NULL)
        return FILE_FAIL(reader, key, "'%.*s' is not a key of %s. Did you mean %s?", length, key->text, what,
                         suggestion.best);
    return FILE_FAIL(reader, key, "'%.*s' is not a key of %s. Its keys are %s.", length, key->text, what,
                     names_join(&all, reader->arena, ", "));
}

/* If a template has left one of these empty, its default would admit somebody. */
static bool file_is_restriction(const char *key)
{
    return strcmp(key, "permission") == 0 || strcmp(key, "host") == 0;
}

/* Without one of these, an entry applies to other resources or clients than its author may think. */
static bool file_is_selector(const char *key)
{
    for (int resource = ACL_TOPIC; resource <= ACL_USER; resource++)
        if (strcmp(key, inventory_resource_keys[resource]) == 0)
            return true;
    for (int part = 0; part < QUOTA_PART_COUNT; part++)
        if (strcmp(key, inventory_entity_keys[part]) == 0)
            return true;
    return strcmp(key, "patternType") == 0;
}

/* Fills in one field for each of the keys. Keys that begin with x- are ignored, so that they can hold anchors. */
static bool file_read_fields(struct file_reader *reader, const struct document_node *map, const char *what,
                             const char *const *keys, int count, struct file_field *fields)
{
    for (int i = 0; i < count; i++)
        fields[i] = (struct file_field){.key = keys[i]};
    if (map->kind != DOCUMENT_MAP)
        return FILE_FAIL(reader, map, "Expected %s, which is a map with keys such as '%s: ...'.", what, keys[0]);
    for (int i = 0; i < map->count; i++) {
        const struct document_member *member = &map->members[i];
        int found = file_find_key(member->key->text, keys, count);
        if (found < 0 && !string_starts_with(member->key->text, "x-"))
            return file_refuse_key(reader, member->key, what, keys, count);
        if (found >= 0 && member->value->kind == DOCUMENT_NULL && file_is_restriction(keys[found]))
            return FILE_FAIL(reader, member->key, "'%s' needs a value.", member->key->text);
        if (found >= 0 && member->value->kind == DOCUMENT_NULL && file_is_selector(keys[found]))
            file_warn(reader, member->key,
                      arena_printf(reader->arena,
                                   "'%s' has no value, so it is ignored. A name such as null needs quotes.",
                                   keys[found]));
        if (found < 0 || member->value->kind == DOCUMENT_NULL)
            continue;
        if (fields[found].node != NULL)
            return FILE_FAIL(reader, member->key, "'%s' means the same as '%s'. Keep one of them.", member->key->text,
                             fields[found].key);
        fields[found] = (struct file_field){member->key->text, member->value};
    }
    return true;
}

static bool file_require(struct file_reader *reader, const struct document_node *map, struct file_field field)
{
    return field.node != NULL || FILE_FAIL(reader, map, "This entry needs '%s'.", field.key);
}

/* The readers of a field keep their result if the field is missing. */
static bool file_read_bytes(struct file_reader *reader, struct file_field field, struct slice *bytes)
{
    if (field.node == NULL)
        return true;
    if (field.node->kind != DOCUMENT_SCALAR || field.node->length == 0)
        return FILE_FAIL(reader, field.node, "'%s' needs one value that is not empty.", field.key);
    if (field.node->length > FILE_TEXT_BYTES_MAX)
        return FILE_FAIL(reader, field.node, "'%s' is longer than %d bytes.", field.key, FILE_TEXT_BYTES_MAX);
    *bytes = slice_of(field.node->text, field.node->length);
    return true;
}

static bool file_check_no_nul(struct file_reader *reader, const struct document_node *scalar)
{
    return strlen(scalar->text) == scalar->length || FILE_FAIL(reader, scalar, "A value must not contain NUL.");
}

static bool file_read_name(struct file_reader *reader, struct file_field field, struct slice *name)
{
    return file_read_bytes(reader, field, name) && (field.node == NULL || file_check_no_nul(reader, field.node));
}

static bool file_read_text(struct file_reader *reader, struct file_field field, const char **text)
{
    struct slice name = SLICE_NULL;
    bool ok = file_read_name(reader, field, &name);
    *text = slice_is_null(name) ? *text : (const char *)name.data;
    return ok;
}

/* Where a list is expected, one value stands for a list of one. */
static int file_item_count(struct file_field field)
{
    return field.node == NULL ? 0 : field.node->kind == DOCUMENT_LIST ? field.node->count : 1;
}

static struct file_field file_item(struct file_field field, int position)
{
    return (struct file_field){field.key,
                               field.node->kind == DOCUMENT_LIST ? field.node->members[position].value : field.node};
}

static bool file_parse_number(const char *text, double *number)
{
    char *end;
    *number = strtod(text, &end);
    return end != text && *end == '\0' && isfinite(*number) && text[strspn(text, "0123456789+-.eE")] == '\0';
}

/* Whether a whole number has the digits of the text that it was read from, apart from zeros at both ends. */
static bool file_is_exact(const char *text, double number)
{
    char printed[DBL_MAX_10_EXP + 2];
    snprintf(printed, sizeof printed, "%.0f", fabs(number));
    const char *digit = printed + strspn(printed, "0");
    for (text += strspn(text, "+-0."); *text != '\0' && *text != 'e' && *text != 'E'; text++)
        if (*text != '.' && *text != (*digit != '\0' ? *digit++ : '0'))
            return false;
    return digit[strspn(digit, "0")] == '\0';
}

/* Helm writes 604800000 as 6.048e+08. Beyond 2^53 such a number may have been rounded. */
static bool file_parse_whole(const char *text, int64_t *whole)
{
    double number;
    if (!file_parse_number(text, &number) || number != floor(number) || fabs(number) > 0x1p53 ||
        !file_is_exact(text, number))
        return false;
    *whole = (int64_t)number;
    return strchr(text, '.') == NULL || strpbrk(text, "eE") != NULL || string_ends_with(text, ".0"); /* not 1.000 */
}

/* -1 is Kafka's way to ask for the default. */
static bool file_read_count(struct file_reader *reader, struct file_field field, int32_t least, int32_t most,
                            int32_t *count)
{
    const char *text = NULL;
    int64_t number;
    if (!file_read_text(reader, field, &text) || text == NULL)
        return field.node == NULL;
    if (!file_parse_whole(text, &number) || (number != -1 && (number < least || number > most)))
        return FILE_FAIL(reader, field.node, "'%s' needs a whole number from %d to %d.", field.key, least, most);
    *count = number == -1 ? *count : (int32_t)number;
    return true;
}

static bool file_read_flag(struct file_reader *reader, struct file_field field, bool *flag)
{
    struct slice text = SLICE_LITERAL("false");
    if (!file_read_name(reader, field, &text))
        return false;
    *flag = words_equal(text, "true") || words_equal(text, "yes");
    return *flag || words_equal(text, "false") || words_equal(text, "no") ||
           FILE_FAIL(reader, field.node, "'%s' needs true or false.", field.key);
}

/* One of Kafka's names for a code from `least` on. */
static bool file_read_code(struct file_reader *reader, struct file_field field, const char *(*name_of)(int code),
                           int least, int8_t *code)
{
    const char *text = NULL;
    struct names all = {0};
    if (!file_read_text(reader, field, &text) || text == NULL)
        return field.node == NULL;
    *code = (int8_t)acl_selection_code(text, name_of);
    for (int known = least; *code < least && name_of(known) != NULL; known++)
        names_add(&all, reader->arena, name_of(known));
    return *code >= least || FILE_FAIL(reader, field.node, "'%s' takes %s, but not '%s'.", field.key,
                                       names_join(&all, reader->arena, ", "), text);
}

/* Converts 7d or 1GiB as --config does. Other text stays as it is. */
static const char *file_convert_unit(struct file_reader *reader, const char *key, const char *text)
{
    static const struct cli_option option = {.name = "--config", .value = "KEY=VALUE"};
    const char *pair = arena_printf(reader->arena, "%s=%s", key, text);
    const char *converted = pair == NULL ? NULL : cli_value_convert(&option, pair);
    return converted == NULL || converted == pair ? text : strchr(converted, '=') + 1;
}

static bool file_refuse_repeat(struct file_reader *reader, const char *what, struct document_place a,
                               struct document_place b)
{
    bool is_a_first = a.line < b.line || (a.line == b.line && a.column < b.column);
    return document_fail(reader->problem, is_a_first ? b : a, "This %s is already in line %d.", what,
                         is_a_first ? a.line : b.line);
}

/* ---- topics ------------------------------------------------------------------------------------------------------ */

static bool file_read_setting(struct file_reader *reader, const struct document_member *member,
                              struct inventory_setting *setting)
{
    const struct file_field field = {member->key->text, member->value};
    const struct config_key *key = config_topic_key(slice_from_string(field.key));
    struct names items = {0};
    int64_t whole;
    *setting = (struct inventory_setting){.place = member->key->place};
    if (!file_read_name(reader, (struct file_field){"config", member->key}, &setting->key))
        return false;
    for (int i = 0; i < file_item_count(field); i++) {
        const struct document_node *item = file_item(field, i).node;
        if (item->kind != DOCUMENT_SCALAR)
            return FILE_FAIL(reader, member->key, "'%s' needs text, a number, a boolean or a list of them.", field.key);
        if (!file_check_no_nul(reader, item))
            return false;
        names_add(&items, reader->arena, item->text);
    }
    setting->value = file_convert_unit(reader, field.key, names_join(&items, reader->arena, ","));
    if (key != NULL && (key->type == CONFIG_INT || key->type == CONFIG_LONG) &&
        strpbrk(setting->value, ".eE") != NULL && file_parse_whole(setting->value, &whole))
        setting->value = arena_printf(reader->arena, "%lld", (long long)whole);
    return file_has_memory(reader) &&
           (strlen(setting->value) <= FILE_TEXT_BYTES_MAX ||
            FILE_FAIL(reader, member->key, "'%s' is longer than %d bytes.", field.key, FILE_TEXT_BYTES_MAX));
}

static bool file_read_settings(struct file_reader *reader, struct file_field field, struct inventory_topic *topic)
{
    if (field.node == NULL)
        return true;
    if (field.node->kind != DOCUMENT_MAP)
        return FILE_FAIL(reader, field.node, "'%s' needs a map, such as 'retention.ms: 7d'.", field.key);
    topic->settings = ARENA_ARRAY(reader->arena, struct inventory_setting, (size_t)field.node->count);
    bool ok = file_has_memory(reader);
    for (int i = 0; ok && i < field.node->count; i++)
        ok = file_read_setting(reader, &field.node->members[i], &topic->settings[topic->setting_count++]);
    return ok;
}

static bool file_read_topic(struct file_reader *reader, const struct document_node *map, int position)
{
    enum { NAME, PARTITIONS, FACTOR, SETTINGS, COUNT };
    static const char *const keys[COUNT] = {"name", "partitions", "replicationFactor", "config"};
    struct file_field fields[COUNT];
    struct inventory_topic topic = {.place = map->place, .partitions = -1, .factor = -1};
    if (!file_read_fields(reader, map, "a topic", keys, COUNT, fields) || !file_require(reader, map, fields[NAME]) ||
        !file_read_name(reader, fields[NAME], &topic.name) ||
        !file_read_count(reader, fields[PARTITIONS], 1, INT32_MAX, &topic.partitions) ||
        !file_read_count(reader, fields[FACTOR], 1, INT16_MAX, &topic.factor) ||
        !file_read_settings(reader, fields[SETTINGS], &topic))
        return false;
    const char *problem = controller_topic_name_problem(topic.name, reader->arena);
    if (problem != NULL)
        return FILE_FAIL(reader, fields[NAME].node, "%s.", problem);
    topic.partitions_place = (fields[PARTITIONS].node != NULL ? fields[PARTITIONS].node : map)->place;
    topic.factor_place = (fields[FACTOR].node != NULL ? fields[FACTOR].node : map)->place;
    ARRAY_APPEND(reader->arena, reader->inventory->topics, reader->inventory->topic_count, &topic);
    return true;
}

static int file_compare_metric_names(const void *a, const void *b)
{
    const struct slice *left = a, *right = b;
    for (size_t i = 0; i < MIN(left->length, right->length); i++) {
        int order = (left->data[i] == '.' ? '_' : left->data[i]) - (right->data[i] == '.' ? '_' : right->data[i]);
        if (order != 0)
            return order;
    }
    return (left->length > right->length) - (left->length < right->length);
}

/* The controller compares a new name only with the existing ones, so its validation would miss these. */
static bool file_finish_topics(struct file_reader *reader)
{
    struct inventory_topic *topics = reader->inventory->topics;
    int count = reader->inventory->topic_count;
    ARRAY_SORT(topics, count, file_compare_metric_names);
    for (int i = 1; i < count; i++)
        if (file_compare_metric_names(&topics[i - 1], &topics[i]) == 0)
            return file_refuse_repeat(
                reader, slice_equal(topics[i - 1].name, topics[i].name) ? "topic" : "name, with . and _ exchanged,",
                topics[i - 1].place, topics[i].place);
    CLI_SORT_BY_FIRST(topics, count, name);
    return true;
}

/* ---- users ------------------------------------------------------------------------------------------------------- */

static bool file_read_mechanisms(struct file_reader *reader, struct file_field field, unsigned *mechanisms)
{
    for (int i = 0; i < file_item_count(field); i++) {
        struct slice name = SLICE_NULL;
        enum scram_mechanism mechanism = SCRAM_SHA_512;
        if (!file_read_name(reader, file_item(field, i), &name))
            return false;
        while (mechanism != SCRAM_UNKNOWN && !words_equal(name, scram_mechanism_name(mechanism)))
            mechanism--;
        if (mechanism == SCRAM_UNKNOWN)
            return FILE_FAIL(reader, file_item(field, i).node, "'%s' takes SCRAM-SHA-256 and SCRAM-SHA-512.",
                             field.key);
        *mechanisms |= 1U << mechanism;
    }
    return true;
}

/* One number, or a map with a number for each mechanism. */
static bool file_read_iterations(struct file_reader *reader, struct file_field field, int32_t *iterations)
{
    const char *const keys[] = {scram_mechanism_name(SCRAM_SHA_256), scram_mechanism_name(SCRAM_SHA_512)};
    struct file_field fields[] = {field, field};
    bool ok = field.node == NULL || field.node->kind != DOCUMENT_MAP ||
              file_read_fields(reader, field.node, "'iterations'", keys, COUNT_OF(keys), fields);
    for (size_t i = 0; ok && i < COUNT_OF(keys); i++)
        ok = file_read_count(reader, fields[i], SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX,
                             &iterations[SCRAM_SHA_256 + i]);
    return ok;
}

static bool file_read_user(struct file_reader *reader, const struct document_node *map, int position)
{
    enum { NAME, MECHANISMS, PATH, VARIABLE, ITERATIONS, COUNT };
    static const char *const keys[COUNT] = {"name", "mechanisms", "passwordFile", "passwordEnv", "iterations"};
    struct file_field fields[COUNT];
    struct inventory_user user = {.place = map->place};
    if (!file_read_fields(reader, map, "a user", keys, COUNT, fields) || !file_require(reader, map, fields[NAME]) ||
        !file_read_bytes(reader, fields[NAME], &user.name) ||
        !file_read_mechanisms(reader, fields[MECHANISMS], &user.mechanisms) ||
        !file_read_text(reader, fields[PATH], &user.password_file) ||
        !file_read_text(reader, fields[VARIABLE], &user.password_variable) ||
        !file_read_iterations(reader, fields[ITERATIONS], user.iterations))
        return false;
    const struct document_node *source = fields[PATH].node != NULL ? fields[PATH].node : fields[VARIABLE].node;
    if (fields[PATH].node != NULL && fields[VARIABLE].node != NULL)
        return FILE_FAIL(reader, fields[VARIABLE].node, "A user takes either 'passwordFile' or 'passwordEnv'.");
    user.password_place = (source != NULL ? source : map)->place;
    ARRAY_APPEND(reader->arena, reader->inventory->users, reader->inventory->user_count, &user);
    return true;
}

static bool file_finish_users(struct file_reader *reader)
{
    struct inventory_user *users = reader->inventory->users;
    CLI_SORT_BY_FIRST(users, reader->inventory->user_count, name);
    for (int i = 1; i < reader->inventory->user_count; i++)
        if (slice_equal(users[i - 1].name, users[i].name))
            return file_refuse_repeat(reader, "user", users[i - 1].place, users[i].place);
    return true;
}

/* ---- ACLs -------------------------------------------------------------------------------------------------------- */

static bool file_add_operations(struct file_reader *reader, struct file_field operations, struct inventory_acl acl)
{
    struct inventory *inventory = reader->inventory;
    for (int i = 0; i < file_item_count(operations); i++) {
        if (!file_read_code(reader, file_item(operations, i), acl_operation_name, ACL_ALL, &acl.binding.operation))
            return false;
        if (inventory->acl_count == INVENTORY_ACLS_MAX)
            return document_fail(reader->problem, acl.place, "The file has more than %d ACLs.", INVENTORY_ACLS_MAX);
        ARRAY_APPEND(reader->arena, inventory->acls, inventory->acl_count, &acl);
    }
    return file_has_memory(reader);
}

static bool file_add_resources(struct file_reader *reader, struct file_field names, struct file_field operations,
                               struct inventory_acl acl)
{
    bool ok = true, has_cluster = false;
    if (acl.binding.resource == ACL_CLUSTER) {
        acl.binding.name = SLICE_LITERAL(ACL_CLUSTER_NAME);
        return file_read_flag(reader, names, &has_cluster) &&
               (!has_cluster || file_add_operations(reader, operations, acl));
    }
    for (int i = 0; ok && i < file_item_count(names); i++)
        ok = file_read_bytes(reader, file_item(names, i), &acl.binding.name) &&
             file_add_operations(reader, operations, acl);
    return ok;
}

static bool file_read_acl(struct file_reader *reader, const struct document_node *map, int position)
{
    enum {
        PRINCIPAL,
        OPERATIONS,
        PATTERN,
        HOST,
        PERMISSION,
        VERBATIM,
        RESOURCES,
        COUNT = RESOURCES + ACL_USER - ACL_TOPIC + 1
    };
    const char *keys[COUNT] = {"principal", "operations", "patternType", "host", "permission", "verbatim"};
    struct file_field fields[COUNT];
    struct slice type, name;
    struct inventory_acl acl = {
        .binding = {.host = SLICE_LITERAL("*"), .pattern = ACL_LITERAL, .permission = ACL_ALLOW},
        .place = map->place,
        .entry = position};
    int count_before = reader->inventory->acl_count;
    memcpy(&keys[RESOURCES], &inventory_resource_keys[ACL_TOPIC], (COUNT - RESOURCES) * sizeof *keys);
    if (!file_read_fields(reader, map, "an ACL", keys, COUNT, fields) ||
        !file_require(reader, map, fields[PRINCIPAL]) ||
        !file_read_bytes(reader, fields[PRINCIPAL], &acl.binding.principal) ||
        !file_read_flag(reader, fields[VERBATIM], &acl.is_verbatim) ||
        !(acl.is_verbatim ? file_read_bytes : file_read_name)(reader, fields[HOST], &acl.binding.host) ||
        !file_read_code(reader, fields[PERMISSION], acl_permission_name, ACL_DENY, &acl.binding.permission))
        return false;
    const struct document_node *pattern = fields[PATTERN].node;
    if (pattern != NULL && pattern->kind == DOCUMENT_SCALAR && strcmp(pattern->text, "prefix") == 0) /* Strimzi's */
        acl.binding.pattern = ACL_PREFIXED;
    else if (!file_read_code(reader, fields[PATTERN], acl_pattern_name, ACL_LITERAL, &acl.binding.pattern))
        return false;
    if (!acl_split_principal(acl.binding.principal, &type, &name))
        return FILE_FAIL(reader, fields[PRINCIPAL].node, "A principal needs its type, as in User:%.*s.",
                         SLICE_ARG(acl.binding.principal));
    if (file_item_count(fields[OPERATIONS]) == 0)
        return FILE_FAIL(reader, map, "This entry needs 'operations'.");
    for (int i = RESOURCES; i < COUNT; i++) {
        acl.binding.resource = (int8_t)(ACL_TOPIC + i - RESOURCES);
        if (!file_add_resources(reader, fields[i], fields[OPERATIONS], acl))
            return false;
    }
    return reader->inventory->acl_count > count_before ||
           FILE_FAIL(reader, map,
                     "This entry needs a resource: 'topic', 'group', 'transactionalId' or 'cluster: true'.");
}

static int file_compare_acl_entries(const void *a, const void *b)
{
    const struct inventory_acl *left = a, *right = b;
    int order = inventory_compare_acls(left, right);
    return order != 0 ? order : left->entry - right->entry;
}

/* Entries may overlap, as those of a producer and a consumer do in Describe. A duplicate is one that adds nothing. */
static bool file_finish_acls(struct file_reader *reader)
{
    struct inventory_acl *acls = reader->inventory->acls;
    int count = reader->inventory->acl_count, kept = 0;
    bool *adds = ARENA_ARRAY(reader->arena, bool, (size_t)count); /* by entry; each has an ACL */
    if (!file_has_memory(reader))
        return false;
    ARRAY_SORT(acls, count, file_compare_acl_entries);
    for (int i = 0; i < count; i++)
        adds[acls[i].entry] |= i == 0 || inventory_compare_acls(&acls[i - 1], &acls[i]) != 0;
    for (int i = 0; i < count; i++) {
        if (!adds[acls[i].entry])
            return file_refuse_repeat(reader, "ACL", acls[kept - 1].place, acls[i].place);
        if (kept == 0 || inventory_compare_acls(&acls[kept - 1], &acls[i]) != 0)
            acls[kept++] = acls[i];
    }
    reader->inventory->acl_count = kept;
    return true;
}

/* ---- quotas ------------------------------------------------------------------------------------------------------ */

static bool file_read_limit(struct file_reader *reader, struct file_field field, int kind, struct quota_rule *rule)
{
    const char *text = NULL;
    if (!file_read_text(reader, field, &text) || text == NULL)
        return field.node == NULL;
    rule->is_set[kind] = true;
    if (!file_parse_number(file_convert_unit(reader, quota_keys[kind], text), &rule->limits[kind]) ||
        rule->limits[kind] <= 0)
        return FILE_FAIL(reader, field.node, "'%s' needs a number above 0.", field.key);
    if (text[strspn(text, "0123456789")] == '\0' && !file_is_exact(text, rule->limits[kind]))
        file_warn(reader, field.node,
                  arena_printf(reader->arena, "Kafka rounds this quota to %.0f.", rule->limits[kind]));
    return (kind == QUOTA_CONNECTION) == rule->entity.has[QUOTA_IP] ||
           FILE_FAIL(reader, field.node, "'ip' takes only 'connectionCreationRate', which applies to nothing else.");
}

static bool file_read_quota(struct file_reader *reader, const struct document_node *map, int position)
{
    enum { NAMES = 0, DEFAULTS = QUOTA_PART_COUNT, LIMITS = 2 * QUOTA_PART_COUNT, COUNT = LIMITS + QUOTA_KIND_COUNT };
    const char *keys[COUNT];
    struct file_field fields[COUNT];
    struct inventory_quota quota = {.place = map->place};
    struct quota_entity *entity = &quota.rule.entity;
    memcpy(&keys[NAMES], inventory_entity_keys, sizeof inventory_entity_keys);
    memcpy(&keys[DEFAULTS], inventory_default_keys, sizeof inventory_default_keys);
    memcpy(&keys[LIMITS], inventory_quota_keys, sizeof inventory_quota_keys);
    if (!file_read_fields(reader, map, "a quota", keys, COUNT, fields))
        return false;
    for (int part = 0; part < QUOTA_PART_COUNT; part++) {
        if (!file_read_bytes(reader, fields[NAMES + part], &entity->names[part]) ||
            !file_read_flag(reader, fields[DEFAULTS + part], &entity->has[part]))
            return false;
        if (entity->has[part] && fields[NAMES + part].node != NULL)
            return FILE_FAIL(reader, map, "A quota takes either '%s' or '%s'.", keys[NAMES + part],
                             keys[DEFAULTS + part]);
        entity->has[part] |= fields[NAMES + part].node != NULL;
    }
    if (entity->has[QUOTA_IP] == (entity->has[QUOTA_USER] || entity->has[QUOTA_CLIENT_ID]))
        return FILE_FAIL(reader, map, "A quota needs 'user', 'clientId' or both, or else 'ip'.");
    bool has_limit = false;
    for (int kind = 0; kind < QUOTA_KIND_COUNT; kind++) {
        if (!file_read_limit(reader, fields[LIMITS + kind], kind, &quota.rule))
            return false;
        has_limit |= quota.rule.is_set[kind];
    }
    ARRAY_APPEND(reader->arena, reader->inventory->quotas, reader->inventory->quota_count, &quota);
    return has_limit || FILE_FAIL(reader, map, "This entry needs a limit, such as 'producerByteRate'.");
}

static bool file_finish_quotas(struct file_reader *reader)
{
    struct inventory_quota *quotas = reader->inventory->quotas;
    ARRAY_SORT(quotas, reader->inventory->quota_count, inventory_compare_quotas);
    for (int i = 1; i < reader->inventory->quota_count; i++)
        if (inventory_compare_quotas(&quotas[i - 1], &quotas[i]) == 0)
            return file_refuse_repeat(reader, "quota", quotas[i - 1].place, quotas[i].place);
    return true;
}

/* ---- the file ---------------------------------------------------------------------------------------------------- */

/* With a key that a template has left empty, the file manages nothing. */
static bool file_read_prefixes(struct file_reader *reader, const struct document_node *map)
{
    static const char *const keys[INVENTORY_PREFIX_KIND_COUNT] = {"topics", "groups",     "transactionalIds",
                                                                  "users",  "principals", "clientIds"};
    struct file_field fields[INVENTORY_PREFIX_KIND_COUNT];
    char why[WHY_SIZE];
    reader->inventory->has_prefixes = true;
    if (map->kind == DOCUMENT_NULL)
        return true;
    if (!file_read_fields(reader, map, "'managedPrefixes'", keys, INVENTORY_PREFIX_KIND_COUNT, fields))
        return false;
    for (int kind = 0; kind < INVENTORY_PREFIX_KIND_COUNT; kind++)
        for (int i = 0; i < file_item_count(fields[kind]); i++) {
            struct file_field item = file_item(fields[kind], i);
            struct slice prefix = SLICE_NULL;
            if (!file_read_name(reader, item, &prefix))
                return false;
            if (strchr(item.node->text, '*') != NULL)
                return FILE_FAIL(reader, item.node, "A prefix has no wildcard. Write it without the *.");
            if (kind == INVENTORY_PRINCIPAL_PREFIXES && strchr(item.node->text, ':') == NULL)
                return FILE_FAIL(reader, item.node, "A principal needs its type, as in User:%s.", item.node->text);
            if (doubts_of_name(kind == INVENTORY_USER_PREFIXES ? "user" : "prefix", prefix, why))
                return FILE_FAIL(reader, item.node, "%s", why);
            names_add(&reader->inventory->prefixes[kind], reader->arena, item.node->text);
        }
    return file_has_memory(reader);
}

static const struct {
    bool (*read)(struct file_reader *reader, const struct document_node *entry, int position);
    bool (*finish)(struct file_reader *reader);
} file_sections[] = {[INVENTORY_TOPICS] = {file_read_topic, file_finish_topics},
                     [INVENTORY_USERS] = {file_read_user, file_finish_users},
                     [INVENTORY_ACLS] = {file_read_acl, file_finish_acls},
                     [INVENTORY_QUOTAS] = {file_read_quota, file_finish_quotas}};

static bool file_read_section(struct file_reader *reader, struct file_field field, enum inventory_kind kind)
{
    const struct document_node *list = field.node;
    if (list == NULL || (list->kind != DOCUMENT_SCALAR && list->count == 0))
        return true;
    if (list->kind != DOCUMENT_LIST)
        return FILE_FAIL(reader, list, "'%s' needs a list, in which each entry begins with a dash.", field.key);
    for (int i = 0; i < list->count; i++)
        if (!file_sections[kind].read(reader, list->members[i].value, i) || !file_has_memory(reader))
            return false;
    return file_sections[kind].finish(reader);
}

bool inventory_parse(struct slice text, struct arena *arena, struct inventory *inventory,
                     struct document_problem *problem)
{
    enum { COUNT = COUNT_OF(file_sections) };
    struct file_reader reader = {arena, inventory, problem};
    const char *keys[COUNT + 1] = {[COUNT] = "managedPrefixes"};
    struct file_field fields[COUNT + 1];
    const struct document_node *root = document_parse(text, arena, problem);
    *inventory = (struct inventory){0};
    if (root == NULL || root->kind == DOCUMENT_NULL)
        return root != NULL;
    memcpy(keys, inventory_kind_names, COUNT * sizeof *keys);
    bool ok = file_read_fields(&reader, root, "the file", keys, COUNT + 1, fields);
    for (int i = 0; ok && i < root->count; i++)
        if (strcmp(root->members[i].key->text, keys[COUNT]) == 0)
            ok = file_read_prefixes(&reader, root->members[i].value);
    for (int kind = 0; ok && kind < COUNT; kind++)
        ok = file_read_section(&reader, fields[kind], (enum inventory_kind)kind);
    return ok;
}
