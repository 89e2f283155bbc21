#include "io/sim/sim_limit.h"

#include "io/base/duration.h"
#include "io/sim/sim_disk.h"

static int64_t sim_limit_request(struct sim_disk *disk, int64_t bytes)
{
    const struct sim_disk_faults *limits = &disk->faults;
    if (disk->sim == NULL || limits->bytes_per_second == 0)
        return 0;
    int64_t bytes_ns = bytes * NS_PER_SECOND / limits->bytes_per_second;
    int64_t operation_ns = limits->operations_per_second > 0 ? NS_PER_SECOND / limits->operations_per_second : 0;
    int64_t begin_ns = MAX(disk->busy_until_ns, disk->sim->now_ns);
    disk->device_bytes += bytes;
    disk->busy_until_ns = begin_ns + (MAX(bytes_ns, operation_ns));
    return disk->busy_until_ns;
}

int64_t sim_limit_write(struct sim_disk *disk, io_file file, int64_t bytes)
{
    struct sim_inode *inode = sim_disk_handle(disk, file);
    bytes = MIN(bytes, inode->unsent_bytes);
    inode->unsent_bytes -= bytes;
    return bytes > 0 ? sim_limit_request(disk, bytes) : 0;
}

int64_t sim_limit_sync(struct sim_disk *disk, io_file file)
{
    sim_limit_write(disk, file, INT64_MAX);
    return sim_limit_request(disk, SIM_PAGE_BYTES);
}

int64_t sim_disk_device_bytes(const struct sim_disk *disk)
{
    return disk->device_bytes;
}
