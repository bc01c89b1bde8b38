/**
 * Moves the disks of a running VM to another QEMU. The source copies each by a mirror job, which sends also what the
 * guest writes meanwhile; the target accepts them as a server of NBD (QEMU: docs/interop/live-block-operations.rst).
 * Both use a socket in the run directory. The daemons carry all connections over one stream.
 */

import { rm } from "node:fs/promises";
import type { Server, Socket } from "node:net";
import { join } from "node:path";
import { type Duplex, pipeline } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../base/errors.ts";
import type { OnProgress, RunDir } from "../driver.ts";
import { connectIn, listenIn } from "../run-directory.ts";
import { blockNodes, rangesIn } from "./block-nodes.ts";
import { JoinedConnections } from "./joined-connections.ts";
import { mirroredPrefix, rangePrefix, volumeNode } from "./qemu-arguments.ts";
import type { AskQemu } from "./qmp-client.ts";

const mirrorSocket = "mirror.sock";
/** Names of the jobs, and of the nodes by which the source writes to the target. A number follows. */
const jobPrefix = "blixard-move-";
const targetPrefix = "blixard-target-";

const answerMs = 5_000;
/** QEMU answers these commands only after it has sent requests to the target. */
const connectMs = 30_000;
const pollMs = { copying: 200, ending: 5 } as const;
/** The job fails if it has not advanced for this time. */
const silentMs = 60_000;
/** Longest time for the last part, for which the guest is suspended. */
const lastPartMs = 10_000;

interface Job {
  readonly id: string;
  readonly status: string;
  readonly error?: string;
  readonly "current-progress": number;
  readonly "total-progress": number;
}

export class DiskMirror {
  readonly #dir: RunDir;
  readonly #ask: AskQemu;
  #server: Server | null = null;
  #connections: JoinedConnections | null = null;
  /** As the target: the nodes that the source writes. */
  #exported: readonly string[] = [];
  /** Whether copies of the disks are being made or kept equal, as the source. */
  isActive = false;

  constructor(dir: RunDir, ask: AskQemu) {
    this.#dir = dir;
    this.#ask = ask;
  }

  /** As the source: resolves when all of the disks was sent to `target`. They are then kept equal. */
  async begin(target: Duplex, signal: AbortSignal, onProgress: OnProgress): Promise<void> {
    await this.abandon();
    this.isActive = true;
    try {
      await this.#connect(target, signal);
      for (const [place, device] of (await this.#devices()).entries()) {
        signal.throwIfAborted();
        await this.#copy(device, place);
      }
      await this.#untilEqual(signal, onProgress);
    } catch (error) {
      await this.abandon();
      throw error;
    }
  }

  async #copy(device: string, place: number): Promise<void> {
    const target = `${targetPrefix}${place}`;
    const node = { driver: "nbd", "node-name": target, export: exportOf(device), discard: "unmap" };
    await this.#must("blockdev-add", { ...node, server: { type: "unix", path: mirrorSocket } }, connectMs);
    await this.#must("blockdev-mirror", {
      ...{ "job-id": `${jobPrefix}${place}`, device, target, "filter-node-name": mirroredPrefix + exportOf(device) },
      ...{ sync: "full", "copy-mode": "background", "auto-dismiss": false },
    });
  }

  /** Sends the last part, while the guest is suspended. Then the disks are equal. */
  async finish(): Promise<void> {
    const ids = (await this.#jobs()).map(({ id }) => id);
    // This completes jobs that have sent everything.
    for (const id of ids) await this.#must("block-job-cancel", { device: id });
    for (const end = performance.now() + lastPartMs; ; await delay(pollMs.ending)) {
      const jobs = await this.#jobs();
      if (ids.length === 0 || jobs.length < ids.length) throw failed("a job is gone");
      for (const { error } of jobs) if (error !== undefined) throw failed(error);
      if (jobs.every(({ status }) => status === "concluded")) break;
      if (performance.now() > end) throw failed(`its last part was not sent within ${lastPartMs} ms`);
    }
    for (const id of ids) await this.#must("job-dismiss", { id });
    for (const node of await this.#targets()) await this.#must("blockdev-del", { "node-name": node });
    this.#disconnect();
    this.isActive = false;
  }

  /** Ends the copies, if there are some, also those of an earlier daemon. The guest is not affected. */
  async abandon(): Promise<void> {
    this.#disconnect(); // first: requests that wait for the target fail
    for (const end = performance.now() + answerMs; performance.now() < end; await delay(pollMs.ending)) {
      const jobs = await this.#jobs();
      if (jobs.length === 0) break;
      for (const { id, status } of jobs)
        if (status === "concluded") await this.#ask("job-dismiss", { id }, answerMs);
        else await this.#ask("block-job-cancel", { device: id, force: true }, answerMs);
    }
    for (const node of await this.#targets()) await this.#ask("blockdev-del", { "node-name": node }, answerMs);
    this.isActive = false;
  }

  /** As the target: returns a connection over which the source can write the disks. */
  async accept(): Promise<Duplex> {
    await rm(join(this.#dir.path, mirrorSocket), { force: true });
    await this.#must("nbd-server-start", { addr: { type: "unix", data: { path: mirrorSocket } } });
    this.#exported = rangesIn(await blockNodes(this.#ask)) ?? [volumeNode];
    for (const node of this.#exported) {
      const options = { id: node, name: exportOf(node), "node-name": node, writable: true };
      await this.#must("block-export-add", { type: "nbd", ...options });
    }
    return new JoinedConnections(() => connectIn(this.#dir, mirrorSocket));
  }

  /** As the target: nothing can be written from outside any more. */
  async seal(): Promise<void> {
    for (const id of this.#exported) await this.#must("block-export-del", { id, mode: "hard" });
    await this.#must("nbd-server-stop", {});
    await rm(join(this.#dir.path, mirrorSocket), { force: true });
  }

  async #connect(target: Duplex, signal: AbortSignal): Promise<void> {
    await rm(join(this.#dir.path, mirrorSocket), { force: true });
    const connections = new JoinedConnections();
    this.#connections = connections;
    signal.addEventListener("abort", () => connections.destroy(), { once: true });
    this.#server = await listenIn(this.#dir, mirrorSocket);
    this.#server.on("connection", (socket: Socket) => connections.add(socket));
    connectBoth(connections, target);
  }

  #disconnect(): void {
    this.#server?.close();
    this.#connections?.destroy();
    this.#server = null;
    this.#connections = null;
  }

  async #untilEqual(signal: AbortSignal, onProgress: OnProgress): Promise<void> {
    const count = (await this.#jobs()).length;
    let last = -1;
    let advancedMs = performance.now();
    for (;;) {
      signal.throwIfAborted();
      const jobs = await this.#jobs();
      const ended = jobs.find(({ status }) => status === "concluded");
      if (ended !== undefined || jobs.length < count) throw failed(ended?.error ?? "a job is gone");
      if (jobs.every(({ status }) => status === "ready")) return;
      const bytes = sum(jobs.map((job) => job["current-progress"]));
      if (bytes !== last) advancedMs = performance.now();
      if (performance.now() - advancedMs > silentMs) throw failed("the target takes nothing");
      last = bytes;
      onProgress({ bytes, total: sum(jobs.map((job) => job["total-progress"])) });
      await delay(pollMs.copying);
    }
  }

  async #jobs(): Promise<readonly Job[]> {
    const jobs = ((await this.#ask("query-jobs", {}, answerMs)) ?? []) as readonly Job[];
    return jobs.filter(({ id }) => id.startsWith(jobPrefix));
  }

  async #targets(): Promise<readonly string[]> {
    return [...(await blockNodes(this.#ask)).keys()].filter((name) => name.startsWith(targetPrefix));
  }

  /** Whether the VM has a disk. */
  async exists(): Promise<boolean> {
    return (await this.#devices()).length > 0;
  }

  /** Returns the names of the disks. That of a single one is not `volumeNode` if an older version has started QEMU. */
  async #devices(): Promise<readonly string[]> {
    const nodes = await blockNodes(this.#ask);
    const ranges = rangesIn(nodes);
    if (ranges !== null) return ranges;
    if (nodes.has(volumeNode)) return [volumeNode];
    type Device = { readonly device: string; readonly inserted?: object };
    const devices = await this.#ask("query-block", {}, answerMs);
    if (devices === null) throw failed("QEMU did not carry out query-block");
    const disk = (devices as readonly Device[]).find(({ device, inserted }) => device !== "" && inserted !== undefined);
    return disk === undefined ? [] : [disk.device];
  }

  async #must(command: string, args: Readonly<Record<string, unknown>>, deadlineMs = answerMs): Promise<void> {
    if ((await this.#ask(command, args, deadlineMs)) === null) throw failed(`QEMU did not carry out ${command}`);
  }
}

/** Both sides have the same names for ranges. A single disk may have another one at the source. */
function exportOf(node: string): string {
  return node.startsWith(rangePrefix) ? node : volumeNode;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}

/** Passes data in both directions, until one side ends or fails. */
export function connectBoth(one: Duplex, other: Duplex): void {
  pipeline(one, other, one, () => {
    one.destroy();
    other.destroy();
  });
}

function failed(why: string): UserError {
  return new UserError("DRIVER_FAILED", `the disk was not moved: ${why}`);
}
