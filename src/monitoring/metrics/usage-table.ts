/** The metrics that `--usage-metrics` adds. They are the only ones whose number grows with that of the VMs. */

const vm = Infinity;

export const usageTable = {
  blixard_vm_cpu_seconds_total: {
    type: "counter",
    from: "node",
    labels: { vm },
    help: "Processor time of a VM on this worker.",
  },
  blixard_vm_memory_used_bytes: {
    type: "gauge",
    from: "node",
    labels: { vm },
    help: "Memory that the process of a VM occupies.",
  },
  blixard_vm_disk_bytes_total: {
    type: "counter",
    from: "node",
    labels: { vm, direction: 2 },
    help: "Traffic of the disks of a VM, by direction: read, written.",
  },
  blixard_vm_network_bytes_total: {
    type: "counter",
    from: "node",
    labels: { vm, direction: 2 },
    help: "Network traffic of a VM, by direction: received, sent.",
  },
  blixard_machine_cpu_seconds_total: {
    type: "counter",
    from: "node",
    labels: {},
    help: "Time in which the processors of this worker were busy.",
  },
  blixard_machine_memory_used_bytes: {
    type: "gauge",
    from: "node",
    labels: {},
    help: "Memory in use on this worker, without caches.",
  },
  blixard_machine_disk_bytes_total: {
    type: "counter",
    from: "node",
    labels: { direction: 2 },
    help: "Traffic of the disks of this worker, by direction: read, written.",
  },
  blixard_machine_network_bytes_total: {
    type: "counter",
    from: "node",
    labels: { direction: 2 },
    help: "Network traffic of this worker, by direction: received, sent.",
  },
} as const;
