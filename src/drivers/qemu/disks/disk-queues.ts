/** Reads how many requests of a guest its disks have in flight. QEMU's statistics count only those that have ended. */

import type { QueueCount } from "../../guests/disk-stall.ts";
import { isQmpError, type Qmp } from "../qmp-commands.ts";

/** Returns the counts by the name of their queue. Throws `QmpError` if QEMU does not answer. */
export type QueueReader = () => Promise<ReadonlyMap<string, QueueCount>>;

interface PciBus {
  readonly devices: readonly {
    readonly qdev_id: string;
    readonly regions: readonly { readonly bar: number; readonly address: number }[];
  }[];
}

interface BlockStats {
  readonly stats: Readonly<Record<string, unknown>>;
}

/** The registers of a SATA controller; see the specification of AHCI 1.3, section 3.3. */
const ahci = { bar: 5, portsAt: 0x100, ports: 6, wordsOfPort: 32, queuedWord: 13, issuedWord: 14 } as const;

/** `commandLine` returns the arguments of QEMU. */
export function queueReader(qmp: Qmp, commandLine: () => readonly string[]): QueueReader {
  return async () => {
    const words = commandLine();
    if (!words.includes("-blockdev")) return new Map();
    // A guest that is paused keeps the requests that it will repeat.
    if ((await qmp.runState()) !== "running") return new Map();
    const hasSata = words.some((word) => word.startsWith("ich9-ahci,"));
    return new Map(await (hasSata ? sataQueues(qmp) : virtioQueues(qmp)));
  };
}

async function virtioQueues(qmp: Qmp): Promise<readonly [string, QueueCount][]> {
  const devices = await qmp.must<readonly { path: string; name: string }[]>("x-query-virtio");
  const queues: [string, QueueCount][] = [];
  for (const { path } of devices.filter(({ name }) => name === "virtio-blk" || name === "virtio-scsi")) {
    for (let queue = 0; ; queue += 1) {
      const count = await virtioQueue(qmp, path, queue);
      if (count === null) break;
      queues.push([`${path} ${queue}`, count]);
    }
  }
  return queues;
}

/** Returns null behind the last queue, and for a disk that has just been detached. */
async function virtioQueue(qmp: Qmp, path: string, queue: number): Promise<QueueCount | null> {
  try {
    const status = await qmp.must<{ inuse: number; "used-idx": number }>("x-query-virtio-queue-status", {
      path,
      queue,
    });
    return { inFlight: status.inuse, completed: status["used-idx"] };
  } catch (error) {
    if (isQmpError(error, "refused")) return null;
    throw error;
  }
}

/** All disks count as one queue. QMP has no command for these registers, and reading them changes nothing. */
async function sataQueues(qmp: Qmp): Promise<readonly [string, QueueCount][]> {
  const devices = (await qmp.must<readonly PciBus[]>("query-pci")).flatMap((bus) => bus.devices);
  const regions = devices.filter(({ qdev_id: id }) => id.startsWith("sata")).flatMap((device) => device.regions);
  let inFlight = 0;
  for (const { address } of regions.filter((region) => region.bar === ahci.bar && region.address > 0)) {
    const line = `xp /${ahci.ports * ahci.wordsOfPort}wx ${address + ahci.portsAt}`;
    inFlight += commandsIn(await qmp.must<string>("human-monitor-command", { "command-line": line }));
  }
  const counters = (await qmp.must<readonly BlockStats[]>("query-blockstats")).flatMap(({ stats }) =>
    Object.entries(stats).flatMap(([name, value]) => (name.endsWith("_operations") ? Number(value) : [])),
  );
  return [["sata", { inFlight, completed: counters.reduce((sum, count) => sum + count, 0) }]];
}

/** Counts the slots that are in use in a dump of the registers of all ports. */
function commandsIn(dump: string): number {
  const words = (dump.match(/\b0x[0-9a-f]{8}\b/g) ?? []).map(Number);
  let count = 0;
  for (let at = 0; at < words.length; at += ahci.wordsOfPort) {
    const slots = (words[at + ahci.queuedWord] ?? 0) | (words[at + ahci.issuedWord] ?? 0);
    count += (slots >>> 0).toString(2).replaceAll("0", "").length;
  }
  return count;
}
