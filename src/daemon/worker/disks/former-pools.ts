/**
 * `pool add --keep-disks`: adopts the disks that former members have left in a pool, as `brought-disks.ts` does for a
 * data directory. `former-pools.json` lists the work, so that it continues after a crash.
 *
 *     list ─► record each file as a copy ─► take it ─► wait until the former worker is declared dead ─► report the join
 */

import { join } from "node:path";

import { UserError, withAdvice } from "../../../base/errors.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import { ownCommitMs } from "../../../base/time-limits.ts";
import { awaitsDeath, isKnownFile, viewsWithoutLog } from "../../../core/state-machine/decisions/disks/left-disks.ts";
import type { Command } from "../../../core/state-machine/model/commands.ts";
import {
  type DiskReport,
  mostDiskReports,
  type UnknownDisk,
} from "../../../core/state-machine/model/disks/former-record.ts";
import { isName } from "../../../core/state-machine/model/names.ts";
import type { Name, NodeId } from "../../../core/state-machine/model/records.ts";
import { usedMib } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { copyKey } from "../../../core/state-machine/model/disks/volume-record.ts";
import { getVmByUuid, workerName } from "../../../core/state-machine/state/query.ts";
import { exists, takeDisk } from "../../../drivers/disks/pools/disk-takeover.ts";
import type { MachinePool } from "../../../drivers/disks/pools/machine-pools.ts";
import { readJson, writeJson } from "../../../drivers/run-directory.ts";
import { inspectVolume } from "../../../drivers/disks/volumes/volume-integrity.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { LeftDisk } from "./left-disks.ts";
import { isMismatchOf } from "../replicas/local-stamps.ts";

type Options = Pick<ExecutorOptions, "self" | "runs" | "state" | "requests" | "log">;

const listFile = "former-pools.json";
const retryMs = 5_000;

/** The disks of one former member in one pool. */
interface FormerPool {
  readonly former: NodeId;
  readonly name: Name;
  /** The present epoch. */
  readonly epoch: number;
  /** The directory of this node. */
  readonly pool: string;
  /** The uuids of all its disks, also of those that stay where they are. */
  readonly seen: readonly string[];
  /** `isKnown`: its VM may start from it without an operator. */
  readonly disks: readonly { readonly uuid: string; readonly from: string; readonly isKnown: boolean }[];
  readonly unknown: readonly UnknownDisk[];
  readonly isTaken?: true;
}

export class FormerPools {
  readonly #options: Options;
  readonly #onTaken: (uuid: string) => Promise<unknown>;
  readonly #queue = new SerialQueue();
  #pending: readonly FormerPool[] = [];
  #isBusy = false;

  /** `onTaken` resolves when the cluster knows the snapshots of a disk. */
  constructor(options: Options, onTaken: (uuid: string) => Promise<unknown>) {
    this.#options = options;
    this.#onTaken = onTaken;
  }

  async load(): Promise<void> {
    const stored = await readJson({ path: this.#options.runs.dataDir }, listFile);
    this.#pending = (stored?.["pending"] as readonly FormerPool[] | undefined) ?? [];
  }

  /** Must be called periodically. */
  maintain(): void {
    const { state, runs, log } = this.#options;
    if (this.#isBusy || this.#pending.every(({ isTaken, former }) => isTaken && awaitsDeath(state(), former))) return;
    this.#isBusy = true;
    void this.#queue
      .run(() => this.#continue())
      .catch((error: unknown) =>
        log.warn(`the disks in ${join(runs.dataDir, listFile)} are not adopted yet`, { error: withAdvice(error) }),
      )
      .finally(() => setTimeout(() => (this.#isBusy = false), retryMs).unref());
  }

  /** The former workers whose disks are here, and whose VMs wait until an operator declares them dead. */
  get awaited(): readonly NodeId[] {
    return [...new Set(this.#pending.map(({ former }) => former))];
  }

  /** Adopts disks. `left` must have all disks that former members have left in the path of the pool. */
  bring(pool: MachinePool, left: readonly LeftDisk[], epoch: number): Promise<void> {
    return this.#queue.run(async () => {
      const { state } = this.#options;
      // A worker has one file for each VM. Prefer the file that the VM's owner left, then the newest.
      const isOfOwner = ({ uuid, node }: LeftDisk): number => Number(getVmByUuid(state(), uuid)?.owner === node);
      const ranked = left
        .filter(({ state }) => state === "former")
        .sort((one, other) => isOfOwner(one) - isOfOwner(other) || one.modifiedMs - other.modifiedMs);
      const chosen = new Set(new Map(ranked.map((disk) => [disk.uuid, disk])).values());
      const formers = [...new Set(left.flatMap(({ node }) => node ?? []))];
      const added = formers.map((former) => {
        const own = left.filter(({ node }) => node === former);
        return { former, epoch, pool: pool.directory, ...this.#plan(former, own, chosen) };
      });
      await this.#store([...this.#pending, ...added]);
      await this.#continue();
    });
  }

  /** Takes an imported disk off the list of `volume list`. */
  async noteImported({ node, uuid }: LeftDisk): Promise<void> {
    const record = node === null ? undefined : this.#options.state().formerWorkers.get(node);
    if (record?.successor !== this.#options.self || record.unknown === undefined) return;
    const unknown = record.unknown.filter((disk) => disk.uuid !== uuid);
    await this.#reportJoin(record.node, record.name, unknown);
  }

  #plan(former: NodeId, own: readonly LeftDisk[], chosen: ReadonlySet<LeftDisk>) {
    const state = this.#options.state();
    const seen = own.map(({ uuid }) => uuid);
    const disks = own
      .filter((disk) => chosen.has(disk))
      .map((disk) => {
        const isAlone = seen.indexOf(disk.uuid) === seen.lastIndexOf(disk.uuid);
        const isKnown = isAlone && isKnownFile(state, disk, former, disk.parent.pool);
        return { uuid: disk.uuid, from: disk.directory, isKnown };
      });
    const unknown = own.flatMap(({ uuid, state: left, description }) =>
      left === "importable" && description !== null && isName(description.spec.name)
        ? [{ uuid, name: description.spec.name, diskMib: usedMib(description.spec) }]
        : [],
    );
    const names = [state.workers.get(former)?.name, state.formerWorkers.get(former)?.name, own[0]?.description?.worker];
    return { name: names.find(isName) ?? ("unknown" as Name), seen, disks, unknown };
  }

  async #continue(): Promise<void> {
    const { requests, state, self } = this.#options;
    await requests.linearize(ownCommitMs);
    for (const pool of this.#pending.filter(({ isTaken }) => isTaken !== true)) {
      await this.#take(pool);
      await this.#store(this.#pending.map((other) => (other === pool ? { ...pool, isTaken: true } : other)));
    }
    for (const pool of this.#pending.filter(({ former }) => !awaitsDeath(state(), former))) {
      // Another node may have joined in its place meanwhile. Then the files stay ordinary copies.
      if ((state().formerWorkers.get(pool.former)?.successor ?? self) === self) await this.#report(pool);
      await this.#store(this.#pending.filter((other) => other !== pool));
    }
  }

  async #take({ former, epoch, pool, seen, disks }: FormerPool): Promise<void> {
    const { state, runs, self: node } = this.#options;
    if ((state().formerWorkers.get(former)?.successor ?? node) === node)
      await this.#reportDisks(former, viewsWithoutLog(state(), seen, former), { epoch });
    for (const { uuid, from } of disks) {
      const hasOtherFiles = (await exists(runs.of(uuid).path)) && (await exists(from));
      if (hasOtherFiles || !(await this.#recordCopy(uuid))) continue;
      await takeDisk(runs.of(uuid), from, pool);
      await this.#onTaken(uuid);
    }
  }

  /** Returns false if the VM is gone, or has got other files here. No resync or move overwrites a recorded copy. */
  async #recordCopy(uuid: string): Promise<boolean> {
    const { state, self: node } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    if (vm === undefined) return false;
    await this.#execute({ kind: "volume-found", name: vm.spec.name, uuid, node }).catch((error: unknown) => {
      if (!(error instanceof UserError) || !["CONFLICT", "NOT_FOUND"].includes(error.code)) throw error;
    });
    return this.#isRecorded(uuid);
  }

  #isRecorded(uuid: string): boolean {
    const { state, self } = this.#options;
    const copy = state().copies.get(copyKey(uuid, self));
    return copy?.isOnly === true && copy.isForgotten !== true;
  }

  async #report({ former, name, disks, unknown }: FormerPool): Promise<void> {
    const { state, runs } = this.#options;
    const intact: DiskReport[] = [];
    for (const { uuid, from, isKnown } of disks) {
      if (!isKnown || !this.#isRecorded(uuid) || (await exists(from))) continue;
      const vm = getVmByUuid(state(), uuid);
      if (vm === undefined || (await inspectVolume(runs.of(uuid), false)) !== null) continue;
      // Check the stamp, because the pool may have been rolled back.
      if (!(await isMismatchOf(runs.of(uuid), vm, former))) intact.push({ uuid, isBrought: true });
    }
    await this.#reportDisks(former, intact);
    const before = state().formerWorkers.get(former)?.unknown ?? [];
    await this.#reportJoin(former, name, [...new Map([...before, ...unknown].map((one) => [one.uuid, one])).values()]);
  }

  async #reportDisks(former: NodeId, reports: readonly DiskReport[], more: { readonly epoch?: number } = {}) {
    const { self: node } = this.#options;
    for (let at = 0; at < reports.length; at += mostDiskReports)
      await this.#execute({
        kind: "former-disks",
        node,
        former,
        ...more,
        disks: reports.slice(at, at + mostDiskReports),
      });
  }

  #reportJoin(former: NodeId, name: Name, unknown: readonly UnknownDisk[]): Promise<void> {
    const { state, self: node } = this.#options;
    return this.#execute({
      kind: "former-joined",
      node,
      name: workerName(state(), node) as Name,
      former: { node: former, name },
      ...(unknown.length > 0 && { unknown: unknown.slice(0, mostDiskReports) }),
    });
  }

  async #store(pending: readonly FormerPool[]): Promise<void> {
    await writeJson({ path: this.#options.runs.dataDir }, listFile, { pending }, "durable");
    this.#pending = pending;
  }

  async #execute(command: Command): Promise<void> {
    await this.#options.requests.execute(oneTimeEnvelope(command), ownCommitMs);
  }
}
