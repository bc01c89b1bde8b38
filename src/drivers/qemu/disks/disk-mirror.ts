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

import { UserError } from "../../../base/errors.ts";
import { sum } from "../../../base/lists.ts";
import { hangMs } from "../../../base/time-limits.ts";
import type { OnProgress, RunDir } from "../../driver.ts";
import { closeIn, connectIn, listenIn } from "../../run-directory.ts";
import { blockNodes, rangesIn } from "./block-nodes.ts";
import { JoinedConnections } from "./joined-connections.ts";
import { mirroredPrefix, rangePrefix, volumeNode } from "../qemu-arguments.ts";
import { releaseFormerView } from "./qemu-view.ts";
import type { Qmp } from "../qmp-commands.ts";
import { ownPath } from "../../confinement/confined-directory.ts";

export const mirrorSocket = "mirror.sock";
/** Names of the jobs, and of the nodes by which the source writes to the target. A number follows. */
const jobPrefix = "blixard-move-";
const targetPrefix = "blixard-target-";

/** The guest may stand still while QEMU connects to the target. */
const connectMs = 30_000;
const pollMs = { copying: 200, ending: 5 } as const;
/** Longest time for the last part, for which the guest is suspended. */
const lastPartMs = 10_000;

export interface Job {
  readonly id: string;
  readonly status: string;
  readonly error?: string;
  readonly "current-progress": number;
  readonly "total-progress": number;
}

export class DiskMirror {
  readonly #dir: RunDir;
  readonly #qmp: Qmp;
  #server: Server | null = null;
  #connections: JoinedConnections | null = null;
  /** As the source: the connections of QEMU. */
  #sockets: Socket[] = [];
  /** As the target: the nodes that the source writes. */
  #exported: readonly string[] = [];
  /** Whether copies of the disks are being made or kept equal, as the source. */
  isActive = false;

  constructor(dir: RunDir, qmp: Qmp) {
    this.#dir = dir;
    this.#qmp = qmp;
  }

  /** As the source: resolves when all of the disks was sent to `target`. They are then kept equal. */
  async begin(target: Duplex, signal: AbortSignal, onProgress: OnProgress): Promise<void> {
    this.isActive = true;
    try {
      await this.#removeJobs();
      await releaseFormerView(this.#dir, this.#qmp); // if QEMU has refused that before
      await this.#connect(target, signal);
      for (const [index, device] of (await this.#devices()).entries()) {
        signal.throwIfAborted();
        await this.#copy(device, index);
      }
      await this.#untilEqual(signal, onProgress);
    } catch (error) {
      await this.abandon();
      throw error;
    }
  }

  async #copy(device: string, index: number): Promise<void> {
    const target = `${targetPrefix}${index}`;
    const node = { driver: "nbd", "node-name": target, export: exportOf(device), discard: "unmap" };
    await this.#qmp
      .withLimit(connectMs)
      .must("blockdev-add", { ...node, server: { type: "unix", path: mirrorSocket } });
    await this.#qmp.must("blockdev-mirror", {
      "job-id": `${jobPrefix}${index}`,
      device,
      target,
      "filter-node-name": mirroredPrefix + exportOf(device),
      sync: "full",
      "copy-mode": "background",
      "auto-dismiss": false,
    });
  }

  /** Sends the last part, while the guest is suspended. Then the disks are equal. */
  async finish(): Promise<void> {
    let isLate = false;
    // QEMU may answer nothing while it waits for the target. Without the connections, its requests fail.
    const timer = setTimeout(() => {
      isLate = true;
      this.disconnect();
    }, lastPartMs);
    try {
      await this.#completeJobs();
    } catch (error) {
      throw isLate ? failed(`its last part was not sent within ${lastPartMs} ms`) : error;
    } finally {
      clearTimeout(timer);
    }
    this.disconnect();
    this.isActive = false;
  }

  async #completeJobs(): Promise<void> {
    const ids = (await jobsOf(this.#qmp)).map(({ id }) => id);
    // This completes jobs that have sent everything.
    for (const id of ids) await this.#qmp.must("block-job-cancel", { device: id });
    for (; ; await delay(pollMs.ending)) {
      const jobs = await jobsOf(this.#qmp);
      if (ids.length === 0 || jobs.length < ids.length) throw failed("a job is gone");
      for (const { error } of jobs) if (error !== undefined) throw failed(error);
      if (jobs.every(({ status }) => status === "concluded")) break;
    }
    for (const id of ids) await this.#qmp.must("job-dismiss", { id });
    for (const node of await targetsOf(this.#qmp)) await this.#qmp.must("blockdev-del", { "node-name": node });
  }

  /**
   * Cancels all mirror jobs, including those of an earlier daemon. The guest is not affected. Resolves when QEMU has
   * confirmed it, or has exited.
   */
  async abandon(): Promise<void> {
    await this.#removeJobs();
    this.isActive = false;
  }

  #removeJobs(): Promise<void> {
    this.disconnect(); // first: requests that wait for the target fail
    return this.#qmp.cleanUp(async (qmp) => {
      for (let jobs = await jobsOf(qmp); jobs.length > 0; jobs = await jobsOf(qmp)) {
        for (const { id, status } of jobs)
          if (status === "concluded") await qmp.attempt("job-dismiss", { id });
          else await qmp.attempt("block-job-cancel", { device: id, force: true });
        await delay(pollMs.ending);
      }
      for (const node of await targetsOf(qmp)) await qmp.attempt("blockdev-del", { "node-name": node });
    });
  }

  /** As the target: returns a connection over which the source can write the disks. */
  async accept(): Promise<Duplex> {
    await rm(join(this.#dir.path, mirrorSocket), { force: true });
    const path = ownPath(this.#dir, mirrorSocket);
    await this.#qmp.must("nbd-server-start", { addr: { type: "unix", data: { path } } });
    this.#exported = rangesIn(await blockNodes(this.#qmp)) ?? [volumeNode];
    for (const node of this.#exported) {
      const options = { id: node, name: exportOf(node), "node-name": node, writable: true };
      await this.#qmp.must("block-export-add", { type: "nbd", ...options });
    }
    return new JoinedConnections(() => connectIn(this.#dir, mirrorSocket));
  }

  /** As the target: stops the NBD server, so that the source cannot write any more. */
  async seal(): Promise<void> {
    for (const id of this.#exported) await this.#qmp.must("block-export-del", { id, mode: "hard" });
    await this.#qmp.must("nbd-server-stop", {});
    await rm(join(this.#dir.path, mirrorSocket), { force: true });
  }

  async #connect(target: Duplex, signal: AbortSignal): Promise<void> {
    await rm(join(this.#dir.path, mirrorSocket), { force: true });
    const connections = new JoinedConnections();
    this.#connections = connections;
    signal.addEventListener("abort", () => connections.destroy(), { once: true });
    this.#server = await listenIn(this.#dir, mirrorSocket);
    this.#server.on("connection", (socket: Socket) => {
      this.#sockets.push(socket);
      connections.add(socket);
    });
    connectBoth(connections, target);
  }

  /** Lets the requests to the target fail. */
  disconnect(): void {
    if (this.#server !== null) closeIn(this.#dir, mirrorSocket, this.#server);
    this.#connections?.destroy();
    this.#server = null;
    this.#connections = null;
    this.#sockets = [];
  }

  async #untilEqual(signal: AbortSignal, onProgress: OnProgress): Promise<void> {
    const count = (await jobsOf(this.#qmp)).length;
    let last = -1;
    let advancedMs = performance.now();
    for (;;) {
      signal.throwIfAborted();
      const jobs = await jobsOf(this.#qmp);
      const ended = jobs.find(({ status }) => status === "concluded");
      if (ended !== undefined || jobs.length < count) throw failed(ended?.error ?? "a job is gone");
      if (jobs.every(({ status }) => status === "ready")) return;
      const bytes = sum(jobs.map((job) => job["current-progress"]));
      // QEMU counts no progress while it zeroes the target, or while a request is on its way.
      const traffic = bytes + sum(this.#sockets.map(({ bytesRead, bytesWritten }) => bytesRead + bytesWritten));
      if (traffic !== last) advancedMs = performance.now();
      if (performance.now() - advancedMs > hangMs) throw failed(`the target has taken nothing for ${hangMs / 1_000} s`);
      last = traffic;
      onProgress({ bytes, total: sum(jobs.map((job) => job["total-progress"])) });
      await delay(pollMs.copying);
    }
  }

  /** Whether the VM has a disk. */
  async exists(): Promise<boolean> {
    return (await this.#devices()).length > 0;
  }

  /** Returns the names of the disks. That of a single one is not `volumeNode` if an older version has started QEMU. */
  async #devices(): Promise<readonly string[]> {
    const nodes = await blockNodes(this.#qmp);
    const ranges = rangesIn(nodes);
    if (ranges !== null) return ranges;
    if (nodes.has(volumeNode)) return [volumeNode];
    type Device = { readonly device: string; readonly inserted?: object };
    const devices = await this.#qmp.must<readonly Device[]>("query-block");
    const disk = devices.find(({ device, inserted }) => device !== "" && inserted !== undefined);
    return disk === undefined ? [] : [disk.device];
  }
}

async function jobsOf(qmp: Qmp): Promise<readonly Job[]> {
  return (await qmp.must<readonly Job[]>("query-jobs")).filter(({ id }) => id.startsWith(jobPrefix));
}

async function targetsOf(qmp: Qmp): Promise<readonly string[]> {
  return [...(await blockNodes(qmp)).keys()].filter((name) => name.startsWith(targetPrefix));
}

/** Returns the NBD export name. Ranges have the same node names on both sides, but a single disk may not. */
function exportOf(node: string): string {
  return node.startsWith(rangePrefix) ? node : volumeNode;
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
