/** Reports what this worker and its VMs have used, as their latest samples say. */

import type { Report } from "../../monitoring/metrics/registry.ts";
import type { UsageSampler } from "../worker/usage-sampler.ts";

export function reportUsage(sampler: UsageSampler, report: Report): void {
  const { totals, latest } = sampler.worker.meter;
  const known: Report = (name, labels, value) => void (Number.isNaN(value) || report(name, labels, value));
  known("blixard_machine_cpu_seconds_total", {}, totals.cpuPercent ?? NaN);
  known("blixard_machine_memory_used_bytes", {}, latest?.values.memoryBytes ?? NaN);
  known("blixard_machine_disk_bytes_total", { direction: "read" }, totals.diskRead ?? NaN);
  known("blixard_machine_disk_bytes_total", { direction: "written" }, totals.diskWritten ?? NaN);
  known("blixard_machine_network_bytes_total", { direction: "received" }, totals.received ?? NaN);
  known("blixard_machine_network_bytes_total", { direction: "sent" }, totals.sent ?? NaN);
  for (const { vm: record, measured } of sampler.running()) {
    const vm = record.spec.name;
    const { totals: used, latest: last } = measured.meter;
    known("blixard_vm_cpu_seconds_total", { vm }, used.cpuPercent ?? NaN);
    known("blixard_vm_memory_used_bytes", { vm }, last?.values.memoryBytes ?? NaN);
    known("blixard_vm_disk_bytes_total", { vm, direction: "read" }, used.diskRead ?? NaN);
    known("blixard_vm_disk_bytes_total", { vm, direction: "written" }, used.diskWritten ?? NaN);
    known("blixard_vm_network_bytes_total", { vm, direction: "received" }, used.received ?? NaN);
    known("blixard_vm_network_bytes_total", { vm, direction: "sent" }, used.sent ?? NaN);
  }
}
