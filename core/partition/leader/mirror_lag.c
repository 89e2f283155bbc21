#include "core/partition/leader/mirror_lag.h"

#include "io/base/duration.h"

void mirror_lag_configure(struct partition *partition)
{
    uint64_t setting = partition->leads ? partition->config->mirror : 0;
    if (setting == partition->_mirror.setting)
        return;
    const struct partition_mirror_report none = {.end_offset = -1, .at_ns = io_now_ns(partition_io(partition))};
    partition->_mirror = (struct partition_mirror){.setting = setting, .awaited = none, .newest = none};
}

static int64_t mirror_lag_caught_up_ns(const struct partition *partition)
{
    const struct partition_mirror *mirror = &partition->_mirror;
    if (partition->high_watermark >= mirror->newest.end_offset)
        return mirror->newest.at_ns;
    return partition->high_watermark >= mirror->awaited.end_offset ? mirror->awaited.at_ns : mirror->caught_up_ns;
}

void mirror_lag_report(struct partition *partition, int64_t source_end_offset)
{
    struct partition_mirror *mirror = &partition->_mirror;
    mirror->caught_up_ns = mirror_lag_caught_up_ns(partition);
    mirror->newest = (struct partition_mirror_report){source_end_offset, io_now_ns(partition_io(partition))};
    if (mirror->awaited.end_offset <= partition->high_watermark || mirror->awaited.end_offset >= source_end_offset)
        mirror->awaited = mirror->newest;
}

bool mirror_lag_of(const struct partition *partition, struct mirror_lag *lag)
{
    if (partition->_mirror.setting == 0 || !partition->leads || partition->state != PARTITION_ONLINE)
        return false;
    int64_t end_offset = partition->_mirror.newest.end_offset;
    lag->record_count = end_offset < 0 ? -1 : MAX(end_offset - partition->high_watermark, 0);
    lag->time_ms = (io_now_ns(partition_io(partition)) - mirror_lag_caught_up_ns(partition)) / NS_PER_MS;
    return true;
}
