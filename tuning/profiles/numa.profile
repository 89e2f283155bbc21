description A physical server with several NUMA nodes.
include server

# A NIC with few queues passes its packets to the CPUs of its own node (RPS), so that they do not cross the interconnect.
-/sys/class/net/{few_queue_nic}/queues/rx-*/rps_cpus = {local_cpus}

# Without NUMA statistics each page allocation updates fewer counters, but numastat shows nothing.
?vm.numa_stat = 0
