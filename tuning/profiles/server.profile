description A physical server with one NUMA node, NVMe drives and a multi-queue NIC.
include common

# The broker's writes are already large, so only simple merges are worth trying.
-/sys/block/{nvme}/queue/nomerges = 1 or 2

# Complete each request on the CPU that submitted it.
-/sys/block/{nvme}/queue/rq_affinity = 2

# Writeback throttling delays writes in favor of reads, but the broker limits its dirty data itself.
?/sys/block/{nvme}/queue/wbt_lat_usec = 0

# Spread the NIC's queues over the cores that have no shard. NVMe interrupts are placed by the kernel and cannot be moved.
-/proc/irq/{nic_irq}/smp_affinity_list = {irq_cpu}

# Wake kswapd earlier, so that a full page cache does not make the network path reclaim memory.
?vm.watermark_scale_factor = 100 or more

# A watermark boost evicts gigabytes of page cache at once when memory is fragmented.
?vm.watermark_boost_factor = 0

# Keep the kernel's writeback threads off the CPUs of the data shards.
?/sys/bus/workqueue/devices/writeback/cpumask = {helper_cpus}
