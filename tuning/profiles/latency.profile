description The profile that fits the machine, plus settings that trade power and throughput for latency.
include auto

# Use only idle states from which a CPU wakes within 10 us.
-/sys/devices/system/cpu/cpu[0-9]*/power/pm_qos_resume_latency_us = 10

# Keep NIC interrupts and the kernel's unbound work off the CPUs of the data shards.
-/proc/irq/{nic_irq}/smp_affinity_list = {helper_cpu}
-/sys/devices/virtual/workqueue/cpumask = {helper_cpus}

# Fold the per-CPU memory statistics every 10 s instead of every second, which interrupts the shards less often.
-vm.stat_interval = 10 or more
