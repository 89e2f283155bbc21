#include "net/tools/cli/records/consume_until.h"

bool consume_until_begin(struct consumer *consumer, int64_t now_ms)
{
    if (!consumer->has_until)
        return true;
    consumer->until_ms = cli_time_ms(consumer->until, now_ms);
    consumer->exit_at_end |= consumer->until_ms <= now_ms;
    return consumer->until_ms >= consumer->timestamp || cli_error("The time of --until is before that of --timestamp.");
}

bool consume_until_ends_partition(struct consumer *consumer, const struct reader_record *record)
{
    if (!consumer->has_until || record->data.timestamp < consumer->until_ms)
        return false;
    struct position *position = consumer->positions;
    while (position->range != record->range)
        position++;
    position->stop = record->data.offset;
    position->has_reached_until = true;
    int32_t leader_epoch = record->range->leader_epoch;
    reader_seek(&consumer->reader, record->range, position->stop, position->stop);
    reader_set_leader_epoch(record->range, leader_epoch);
    return true;
}

bool consume_until_is_due(const struct consumer *consumer)
{
    return consumer->has_until && !consumer->exit_at_end && io_wall_ms(consumer->cli->client.io) >= consumer->until_ms;
}

bool consume_until_set_stops(struct consumer *consumer)
{
    const struct offsets_item *ends =
        consumer_ask_offsets(consumer, consumer->positions, consumer->position_count, FROM_END);
    if (ends == NULL)
        return false;
    for (int32_t i = 0; i < consumer->position_count; i++)
        if (!consumer->positions[i].has_reached_until)
            consumer->positions[i].stop = ends[i].offset;
    consumer->exit_at_end = true;
    consumer->range_count = -1; /* the next round gives the stops to the reader */
    return true;
}
