#include "net/tools/cli/topic_list.h"

#include "core/wire/error.h"
#include "net/tools/cli/cluster/cluster_health.h"
#include "net/tools/cli/table.h"
#include "net/tools/cli/topic_describe.h"
#include "net/tools/cli/topic_sizes.h"

#include <math.h>

enum list_detail { LIST_NAMES, LIST_SIZES, LIST_MEASURED_GROWTH };

/* ---- the order --------------------------------------------------------------------------------------------------- */

static int list_by_name(const void *a, const void *b)
{
    return slice_compare(((const struct topic_size *)a)->topic->name, ((const struct topic_size *)b)->topic->name);
}

static int list_by_size(const void *a, const void *b)
{
    double left = ((const struct topic_size *)a)->bytes.value, right = ((const struct topic_size *)b)->bytes.value;
    return left > right ? -1 : left < right ? 1 : list_by_name(a, b);
}

static int list_by_growth(const void *a, const void *b)
{
    double left = ((const struct topic_size *)a)->growth.value, right = ((const struct topic_size *)b)->growth.value;
    return left > right ? -1 : left < right ? 1 : list_by_size(a, b);
}

static const struct list_order {
    const char *name;
    int (*compare)(const void *a, const void *b);
} list_orders[] = {{"name", list_by_name}, {"size", list_by_size}, {"growth", list_by_growth}};

static const struct list_order *list_find_order(const char *name)
{
    for (size_t i = 0; i < COUNT_OF(list_orders); i++)
        if (name == NULL || strcmp(name, list_orders[i].name) == 0)
            return &list_orders[i];
    return NULL;
}

bool topic_list_check(const struct topic_list_options *options)
{
    return list_find_order(options->sort) != NULL ||
           cli_error("--sort takes name, size or growth, not '%s'.", options->sort);
}

/* ---- the rows ---------------------------------------------------------------------------------------------------- */

/* A lower bound of 0 says nothing. */
static bool list_is_known(struct topic_amount amount)
{
    return amount.value > 0 || !amount.is_lower_bound;
}

static struct json *list_json_amount(struct topic_amount amount)
{
    return list_is_known(amount) ? cli_json_int((int64_t)fmin(ceil(amount.value), 0x1p62)) : json_new_null();
}

static struct json *list_json_row(const struct topic_size *size, enum list_detail detail)
{
    if (detail == LIST_NAMES)
        return cli_json_text(size->topic->name);
    return CLI_JSON_OBJECT({"name", cli_json_text(size->topic->name)},
                           {"partitions", cli_json_int(size->topic->partitions.count)},
                           {"size_bytes", list_json_amount(size->bytes)},
                           {"size_is_lower_bound", json_new_bool(size->bytes.is_lower_bound)},
                           {"growth_bytes_per_second", list_json_amount(size->growth)},
                           {"growth_is_lower_bound", json_new_bool(size->growth.is_lower_bound)});
}

static const char *list_amount_cell(char text[CLI_CELL_SIZE], struct topic_amount amount, const char *unit)
{
    char number[CLI_CELL_SIZE];
    return cli_table_cell(text, "%s%s%s", amount.is_lower_bound ? ">=" : "",
                          cli_table_amount(number, ceil(amount.value), " "), unit);
}

/* The list has no heading, because scripts take the first word of each line for a topic. */
static void list_print_row(struct cli *cli, const struct cli_table *table, const struct topic_size *size,
                           enum list_detail detail)
{
    char bytes[CLI_CELL_SIZE] = "size unknown", growth[CLI_CELL_SIZE] = "growth unknown";
    int32_t count = size->topic->partitions.count;
    if (list_is_known(size->bytes))
        list_amount_cell(bytes, size->bytes, "B in all replicas");
    if (list_is_known(size->growth))
        list_amount_cell(growth, size->growth, "B/s written");
    CLI_ROW(table, cli_table_text(&cli->arena, size->topic->name),
            CLI_CELL("%d partition%s", count, count == 1 ? "" : "s"), detail >= LIST_SIZES ? bytes : NULL,
            detail >= LIST_SIZES ? growth : NULL);
}

static struct cli_table list_table(const struct metadata_response *metadata, enum list_detail detail)
{
    size_t name_width = 0, count_width = 0;
    for (int32_t i = 0; i < metadata->topics.count; i++) {
        name_width = MAX(name_width, metadata->topics.items[i].name.length);
        count_width = MAX(count_width, strlen(CLI_CELL("%d partitions", metadata->topics.items[i].partitions.count)));
    }
    return (struct cli_table){.gap = 2,
                              .widths = {-(int)name_width, detail == LIST_NAMES ? 0 : -(int)count_width, 24, 18}};
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

/* Scripts rely on the output of --json and of --list, so those have sizes only on request. */
static enum list_detail list_detail_of(const struct cli *cli, const struct topic_list_options *options)
{
    if (list_find_order(options->sort)->compare == list_by_growth)
        return LIST_MEASURED_GROWTH;
    return options->sort == NULL && (cli->json || options->has_kafka_form) ? LIST_NAMES : LIST_SIZES;
}

/* NULL: the reason has been printed. */
static struct topic_size *list_read(struct cli *cli, const struct metadata_response *metadata, enum list_detail detail)
{
    if (detail != LIST_NAMES)
        return detail == LIST_MEASURED_GROWTH ? topic_sizes_read_with_growth(cli, metadata)
                                              : topic_sizes_read(cli, metadata);
    struct topic_size *sizes = ARENA_ARRAY(&cli->arena, struct topic_size, (size_t)metadata->topics.count + 1);
    if (sizes == NULL)
        cli_out_of_memory();
    for (int32_t i = 0; sizes != NULL && i < metadata->topics.count; i++)
        sizes[i].topic = &metadata->topics.items[i];
    return sizes;
}

int topic_list(struct cli *cli, const struct topic_list_options *options)
{
    struct metadata_response metadata;
    enum list_detail detail = list_detail_of(cli, options);
    struct topic_size *sizes = topic_fetch_metadata(cli, &metadata) ? list_read(cli, &metadata, detail) : NULL;
    if (sizes == NULL)
        return CLI_FAILED;
    ARRAY_SORT(sizes, metadata.topics.count, list_find_order(options->sort)->compare);
    const struct cli_table table = list_table(&metadata, detail);
    struct json *rows = cli_json_array();
    bool ok = true;
    for (const struct topic_size *size = sizes; size < sizes + metadata.topics.count; size++) {
        if (cli->word_count > 1 && size->topic->error_code != KAFKA_ERROR_NONE)
            ok = cli_refused("Cannot list topic", size->topic->name, size->topic->error_code, SLICE_NULL);
        else if (cli->json)
            json_push(rows, list_json_row(size, detail));
        else
            list_print_row(cli, &table, size, detail);
    }
    cli_print_json_if(cli->json, rows);
    cluster_warn_without_quorum(cli);
    return ok ? CLI_OK : CLI_FAILED;
}
