/* `ringmain mirror verify` compares every record up to the end that each copy had when the command began. A writable
 * topic is compared up to the source's end, which shows from where two sites differ after a failover. */
#include "net/tools/cli/mirror/mirror.h"
#include "net/tools/cli/table.h"

enum { MIRROR_VERIFIED_AT_ONCE = 64 }; /* partitions, each of which may need 512 KiB for digests */

struct mirror_verification {
    struct mirror_round *round;
    struct offsets_item *copy_starts, *copy_ends, *source_ends;
    int count;
    struct json *rows;
    bool is_equal;
};

static bool mirror_verify_find_ranges(struct mirror_verification *verification)
{
    struct mirror_round *round = verification->round;
    mirror_topics_require_created(round);
    int count = mirror_topics_partitions(round, &verification->copy_starts);
    size_t size = (size_t)count * sizeof(struct offsets_item);
    verification->count = count;
    verification->copy_ends = arena_copy(&round->arena, verification->copy_starts, size);
    verification->source_ends = arena_copy(&round->arena, verification->copy_starts, size);
    if (round->arena.failed)
        return false;
    mirror_list_offsets(round, MIRROR_DESTINATION, OFFSETS_EARLIEST, verification->copy_starts, count);
    mirror_list_offsets(round, MIRROR_DESTINATION, OFFSETS_LATEST, verification->copy_ends, count);
    mirror_list_offsets(round, MIRROR_SOURCE, OFFSETS_LATEST, verification->source_ends, count);
    return true;
}

static struct mirror_assignment mirror_verify_range(const struct mirror_verification *verification, int at)
{
    const struct offsets_item *start = &verification->copy_starts[at];
    const struct mirror_topic *topic = mirror_topic_find(verification->round, start->topic);
    struct mirror_assignment range = mirror_topic_assignment(topic, start->partition);
    range.start_offset = start->offset;
    range.end_offset = start->offset < 0 ? -1 : verification->copy_ends[at].offset;
    if (topic->state == MIRROR_WRITABLE)
        range.end_offset = MIN(range.end_offset, verification->source_ends[at].offset);
    return range;
}

static void mirror_verify_add_row(struct mirror_verification *verification, int at,
                                  const struct mirror_partition *partition)
{
    const struct mirror_assignment *range = &partition->assigned;
    int64_t source_end = verification->source_ends[at].offset;
    bool is_known = range->end_offset >= 0 && source_end >= 0;
    char text[CLI_CELL_SIZE];
    const char *cause = NULL;
    if (partition->state != MIRROR_MIRRORING)
        cause = partition->cause;
    else if (!is_known)
        cause = "Its offsets could not be listed.";
    else if (range->setting.length == 0 && source_end > range->end_offset)
        cause = cli_table_cell(text, "The source and the copy differ at offset %lld, where the copy ends.",
                               (long long)range->end_offset);
    if (partition->source_start >= 0 && partition->source_start < range->start_offset)
        mirror_warning(verification->round, "The copy of '%.*s' has deleted old records that the source still has.",
                       SLICE_ARG(range->topic));
    verification->is_equal &= cause == NULL;
    json_push(verification->rows,
              CLI_JSON_OBJECT({"topic", cli_json_text(range->topic)}, {"partition", cli_json_int(range->index)},
                              {"records", cli_json_int(partition->comparison.equal_count)},
                              {"on_one_side", cli_json_int(partition->comparison.absent_count)},
                              {"lag", cli_json_known(is_known ? source_end - range->end_offset : -1)},
                              {"cause", cli_json_text(slice_from_string(cause))}));
}

static void mirror_verify_all(struct mirror_verification *verification)
{
    struct mirror_round *round = verification->round;
    struct mirror_assignment ranges[MIRROR_VERIFIED_AT_ONCE];
    struct mirror_copier copier;
    mirror_open_copier(round->mirror, MIRROR_VERIFY, &copier);
    for (int first = 0; first < verification->count; first += MIRROR_VERIFIED_AT_ONCE) {
        int count = MIN(verification->count - first, MIRROR_VERIFIED_AT_ONCE);
        for (int i = 0; i < count; i++)
            ranges[i] = mirror_verify_range(verification, first + i);
        if (cli_is_terminal())
            cli_error("Comparing partitions %d to %d of %d.", first + 1, first + count, verification->count);
        mirror_await_copier(round, &copier, ranges, count);
        if (round->arena.failed || mirror_is_interrupted(round->mirror))
            break;
        for (int i = 0; i < count; i++)
            mirror_verify_add_row(verification, first + i, copier.partitions[i]);
    }
    mirror_copier_close(&copier);
}

int mirror_verify(struct mirror_round *round)
{
    struct mirror_verification verification = {.round = round, .rows = cli_json_array(), .is_equal = true};
    if (mirror_topics_read(round) && round->metadata[MIRROR_SOURCE] != NULL && mirror_verify_find_ranges(&verification))
        mirror_verify_all(&verification);
    int code = mirror_report(round, CLI_JSON_OBJECT({"partitions", verification.rows}));
    return verification.is_equal ? code : CLI_FAILED;
}
