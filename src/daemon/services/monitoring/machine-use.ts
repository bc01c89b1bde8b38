/** What this machine and the programs of its VMs use (`blixard top`), as Linux counts it. */

import { readFile, readdir, statfs } from "node:fs/promises";
import { cpus, freemem, totalmem } from "node:os";
import { groupBy, sum } from "../../../base/lists.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";
import type { MachineUse, VmUse } from "../../../transport/messages.generated.ts";
import { slicesOf } from "../slices.ts";

interface Counted {
  readonly parent: number;
  readonly cpuSeconds: number;
  readonly memoryBytes: number;
}

/** The unit of times in /proc, which is the same on all processors that Node.js runs on. */
const ticksPerSecond = 100;
const pageBytes = 4_096;
const filesAtOnce = 32;

export async function machineUse(
  dataDir: string,
  vms: readonly VmRecord[],
  pidOf: (uuid: string) => number,
): Promise<MachineUse> {
  const [processes, disk, memory] = await Promise.all([
    readProcesses(),
    statfs(dataDir),
    readFile("/proc/meminfo", "utf8").catch(fallBack("", "absent")),
  ]);
  const children = groupBy(processes.keys(), (pid) => processes.get(pid)?.parent ?? 0);
  // Memory that only caches files is free for programs.
  const available = /^MemAvailable: +(\d+) kB$/m.exec(memory)?.[1];
  const times = cpus().map(({ times: { idle, ...busy } }) => ({ idle, busy: Object.values(busy) }));
  return {
    processors: times.length,
    busySeconds: sum(times.flatMap(({ busy }) => busy)) / 1_000,
    memoryBytes: totalmem(),
    freeMemoryBytes: available === undefined ? freemem() : Number(available) * 1_024,
    diskBytes: disk.blocks * disk.bsize,
    freeDiskBytes: disk.bavail * disk.bsize,
    usedDiskBytes: (disk.blocks - disk.bfree) * disk.bsize,
    vms: vms.flatMap(({ uuid, spec: { name } }): readonly VmUse[] => {
      const used = withDescendants(processes, children, pidOf(uuid));
      if (used.length === 0) return [];
      const cpuSeconds = sum(used.map((one) => one.cpuSeconds));
      return [{ uuid, name, cpuSeconds, memoryBytes: sum(used.map((one) => one.memoryBytes)) }];
    }),
  };
}

async function readProcesses(): Promise<ReadonlyMap<number, Counted>> {
  const pids = (await readdir("/proc").catch(fallBack([], "absent"))).map(Number).filter((pid) => pid > 0);
  const processes = new Map<number, Counted>();
  const read = async (pid: number): Promise<void> => {
    const counted = parseStat(
      await readFile(`/proc/${pid}/stat`, "utf8").catch(fallBack("", "process-ended", "denied")),
    );
    if (counted !== null) processes.set(pid, counted);
  };
  // Read only a few files at a time, because log writes use the same thread pool.
  for await (const slice of slicesOf(pids, filesAtOnce)) await Promise.all(slice.map(read));
  return processes;
}

/** Parses /proc/PID/stat. The name of the program is in parentheses and may contain anything. */
export function parseStat(text: string): Counted | null {
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  if (fields.length < 22) return null;
  const field = (number: number): number => Number(fields[number - 3]);
  return { parent: field(4), cpuSeconds: (field(14) + field(15)) / ticksPerSecond, memoryBytes: field(24) * pageBytes };
}

/** Returns the process and all that it has started, directly or not. */
function withDescendants(
  processes: ReadonlyMap<number, Counted>,
  children: ReadonlyMap<number, readonly number[]>,
  first: number,
): readonly Counted[] {
  if (!processes.has(first)) return [];
  const found = new Set([first]);
  for (const pid of found) for (const child of children.get(pid) ?? []) found.add(child);
  return [...found].flatMap((pid) => processes.get(pid) ?? []);
}
