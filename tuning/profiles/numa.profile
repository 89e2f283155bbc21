description A physical server with several NUMA nodes.
include server

# A NIC with few queues passes its packets to all the CPUs that are meant for its interrupts (RPS).
-/sys/class/net/{few_queue_nic}/queues/rx-*/rps_cpus = {irq_cpus}

# Without NUMA statistics each page allocation updates fewer counters, but numastat shows nothing.
?vm.numa_stat = 0
