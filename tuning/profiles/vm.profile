description A virtual machine or cloud instance.
include common

# Spread the NIC's queues over the cores that have no shard.
-/proc/irq/{nic_irq}/smp_affinity_list = {irq_cpu}

# A virtual NIC often has fewer queues than the broker has shards. Receive packet and flow steering (RPS, RFS) process
# each packet on the CPU that reads its socket.
-net.core.rps_sock_flow_entries = 32768 or more
-/sys/class/net/{few_queue_nic}/queues/rx-*/rps_cpus = {irq_cpus}
-/sys/class/net/{few_queue_nic}/queues/rx-*/rps_flow_cnt = {flows_per_queue} or more

# Each CPU sends through one queue (XPS), so that fewer CPUs contend for a queue's lock.
-/sys/class/net/{few_queue_nic}/queues/tx-*/xps_cpus = {queue_cpus}
