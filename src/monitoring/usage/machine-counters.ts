/** Reads what Linux counts for this machine. These files are in memory, so a read never waits for a disk. */

import { existsSync } from "node:fs";
import { readOptionalText } from "../../base/os/open-file.ts";
import type { DeviceCount, Reading } from "./meter.ts";

/** The unit of times in /proc, and that of sizes in /proc/diskstats. */
const ticksPerSecond = 100;
const sectorBytes = 512;

export function readMachine(): Reading & { readonly totalMemoryBytes: number } {
  const timeMs = performance.now();
  const disks = parseDisks(readOptionalText("/proc/diskstats"), timeMs);
  const interfaces = [...readInterfaces("self").values()];
  return {
    timeMs,
    ...parseProcessors(readOptionalText("/proc/stat")),
    ...parseMemory(readOptionalText("/proc/meminfo")),
    // Partitions, volume groups and bridges would count the same bytes again.
    disks: disks.filter(({ device }) => existsSync(`/sys/block/${device.replaceAll("/", "!")}/device`)),
    interfaces: outerInterfaces(interfaces.filter(({ device }) => !/^(lo$|bl[nx])/.test(device))),
  };
}

/** A container has no hardware. Its uplink is a veth, with a name such as `eth0`. */
function outerInterfaces(all: readonly DeviceCount[]): readonly DeviceCount[] {
  const hardware = all.filter(({ device }) => existsSync(`/sys/class/net/${device}/device`));
  return hardware.length > 0 ? hardware : all.filter(({ device }) => /^(eth|en|host)[^.]*$/.test(device));
}

/** Returns the interfaces in the network namespace of a process, by name. */
export function readInterfaces(pid: number | "self"): ReadonlyMap<string, DeviceCount> {
  const counts = parseInterfaces(readOptionalText(`/proc/${pid}/net/dev`), performance.now());
  return new Map(counts.map((count) => [count.device, count]));
}

export function parseInterfaces(text: string, timeMs: number): readonly DeviceCount[] {
  const lines = text.matchAll(/^ *([^\s:]+): *(\d+)(?: +\d+){7} +(\d+) /gm);
  return [...lines].map(([, device = "", input, output]) => ({
    device,
    timeMs,
    input: Number(input),
    output: Number(output),
  }));
}

export function parseDisks(text: string, timeMs: number): readonly DeviceCount[] {
  const lines = text.matchAll(/^ *\d+ +\d+ (\S+) \d+ \d+ (\d+) \d+ \d+ \d+ (\d+) /gm);
  return [...lines].map(([, device = "", read, written]) => ({
    device,
    timeMs,
    input: Number(read) * sectorBytes,
    output: Number(written) * sectorBytes,
  }));
}

/** The time of guests is a part of `user`. Time in which a processor waits for a disk or a hypervisor is not busy. */
export function parseProcessors(text: string): Pick<Reading, "cpus" | "cpuSeconds"> {
  const times = /^cpu +([\d ]+)/.exec(text)?.[1]?.split(" ") ?? [];
  const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0] = times.map(Number);
  const cpus = text.match(/^cpu\d/gm)?.length ?? 1;
  return { cpus, cpuSeconds: (user + nice + system + irq + softirq) / ticksPerSecond };
}

/** Memory that only caches files is not in use. */
export function parseMemory(text: string): { readonly memoryBytes: number; readonly totalMemoryBytes: number } {
  const bytesOf = (name: string): number => Number(new RegExp(`^${name}: +(\\d+) kB`, "m").exec(text)?.[1] ?? 0) * 1024;
  const totalMemoryBytes = bytesOf("MemTotal");
  return { memoryBytes: Math.max(0, totalMemoryBytes - bytesOf("MemAvailable")), totalMemoryBytes };
}
