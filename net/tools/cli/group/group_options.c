#include "net/tools/cli/group/group_options.h"

#include "io/base/decimal.h"
#include "io/base/words.h"

/* TOPIC, or TOPIC:0,1,2 as in kafka-consumer-groups.sh. */
static bool group_select_topic(struct group_view *view, const char *text, int32_t partition)
{
    const char *rest = strchr(text, ':');
    if (rest == NULL)
        return group_add_topic(view, text, partition);
    const char *name = arena_string(&view->cli->arena, text, (size_t)(rest++ - text));
    if (name == NULL)
        return cli_out_of_memory();
    int64_t index = -1;
    for (struct slice item; partition < 0 && words_next_item(&rest, &item);) {
        index = decimal_parse(item, INT32_MAX);
        if (index < 0)
            break;
        if (!group_add_topic(view, name, (int32_t)index))
            return false;
    }
    return index >= 0 || cli_error("Select partitions either as TOPIC:0,1,2 or with --partition, not as '%s'.", text);
}

bool group_choose_partitions(struct group_view *view, const struct group_options *options)
{
    int64_t partition = -1;
    if (!cli_number_in("--partition", options->partition, 0, INT32_MAX, &partition))
        return false;
    struct group_overview overview;
    if (!group_describe_as(view, GROUP_TYPE_SHARE, &overview))
        return false;
    struct group_view committed = *view;
    committed.items = NULL;
    committed.count = 0;
    if (!group_read_offsets(&committed))
        return false;
    if (options->topic_count == 0)
        *view = committed;
    for (int i = 0; i < options->topic_count; i++)
        if (!group_select_topic(view, options->topics[i], (int32_t)partition))
            return false;
    for (int32_t i = 0; i < view->count; i++) {
        const struct group_position *found =
            group_find_position(&committed, view->items[i].topic, view->items[i].partition);
        if (found != NULL)
            view->items[i] = *found;
    }
    return true;
}
