/** Reports the usual metrics of a process. */

import { readFileSync, readdirSync } from "node:fs";
import type { Report } from "../../monitoring/metrics/registry.ts";

const startedSeconds = Date.now() / 1000 - process.uptime();
const mostFiles = Number(/^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1] ?? -1);

export function reportProcess(report: Report): void {
  const { user, system } = process.cpuUsage();
  report("process_cpu_seconds_total", {}, (user + system) / 1e6);
  report("process_resident_memory_bytes", {}, process.memoryUsage.rss());
  report("process_start_time_seconds", {}, startedSeconds);
  report("process_open_fds", {}, readdirSync("/proc/self/fd").length);
  report("process_max_fds", {}, mostFiles);
}
