/**
 * The disks of simulated VMs. A running guest writes a numbered record every few milliseconds and flushes regularly. A
 * power cut loses what is not durable. Only the simulator knows how many records a disk must have.
 */

import {
  type FileFacts,
  type StampedFile,
  type StampNote,
  unsealed,
} from "../../core/state-machine/model/disks/stamp-note.ts";
import type { DiskFault } from "../../core/state-machine/model/disks/volume-record.ts";
import { recordProblem, type World } from "../world/world.ts";
import type { SimulatedPause } from "./simulated-pause.ts";

const recordEveryMs = 10;
const recordsPerFlush = 8;

interface SimulatedLink {
  readonly file: GuestVolume;
  readonly since: number;
  isBroken: boolean;
  /** The guest waits for its first connection to this replica. */
  isAwaited?: boolean;
  /** The guest waits since the successor of this replica was completed. */
  isHeld?: boolean;
}

export interface GuestVolume {
  records: number;
  /** The number of records that survive a power cut. */
  durable: number;
  /** Set if the records are not those that the guest has written, as in the disk of another VM. */
  origin?: string | undefined;
  /** When the file was last written. */
  modifiedMs?: number;
  /** Since when the guest writes, or null if it does not. */
  sinceMs: number | null;
  /** The replica, which gets every record until the link is broken. */
  link?: SimulatedLink | undefined;
  /** Why the guest stands still until its process ends. */
  fault?: DiskFault | undefined;
  /** The `since` of the replica that was equal to this file when the guest's process ended. */
  equalSince?: number | undefined;
  /** The same for the replica whose successor has that `since`. */
  formerEqualSince?: number | undefined;
  /** The dirty bitmap in the guest's process: the replica `file` lacks at most the records after number `after`. */
  marked?: { readonly file: GuestVolume; after: number } | undefined;
}

export class GuestVolumes {
  readonly #world: World;
  readonly #host: string;
  readonly #pauseOf: (uuid: string) => SimulatedPause | undefined;
  /** By uuid of the VM. */
  readonly #volumes = new Map<string, GuestVolume>();
  readonly #inodes = new WeakMap<GuestVolume, string>();
  #files = 0;
  #boot = { count: 0, atMs: 0 };
  /** Whether the file system may give a file a new time after a power cut. */
  replays = false;
  /** The stamps that are stored beside the files. */
  readonly notes = new Map<string, StampNote>();
  /** The file to which the owner's dirty bitmap refers. This record is in the data directory, not in the pool. */
  readonly bases = new Map<string, GuestVolume>();
  /** The files that have become snapshots. */
  readonly kept: (Pick<GuestVolume, "records" | "origin"> & { readonly uuid: string })[] = [];

  constructor(world: World, host: string, pauseOf: (uuid: string) => SimulatedPause | undefined) {
    this.#world = world;
    this.#host = host;
    this.#pauseOf = pauseOf;
  }

  uuids(): Iterable<string> {
    return this.#volumes.keys();
  }

  has(uuid: string): boolean {
    return this.#volumes.has(uuid);
  }

  /** Creates a disk unless there is one. */
  make(uuid: string): void {
    if (!this.#volumes.has(uuid)) this.#volumes.set(uuid, { records: 0, durable: 0, sinceMs: null });
  }

  /** Makes all written records durable, and returns their number. */
  sync(uuid: string): number {
    const disk = this.#volumes.get(uuid);
    if (disk === undefined) return 0;
    disk.durable = disk.records;
    return disk.records;
  }

  /** Stores a complete copy. */
  receive(uuid: string, records: number, origin?: string): void {
    const { planted } = this.#world;
    const come = planted?.disks === "reported-too-early" ? Math.floor(records / 2) : records;
    this.install(uuid, { records: come, durable: come, sinceMs: null, origin });
  }

  /** Deletes a copy. Unless the VM was deleted, another host must have all that its guest has flushed. */
  drop(uuid: string): void {
    const { nodes, written } = this.#world;
    const flushed = written.get(uuid)?.flushed;
    this.notes.delete(uuid);
    if (!this.#volumes.delete(uuid) || flushed === undefined) return;
    const isElsewhere = [...nodes.values()].some(({ host }) => host.volumes.#hasDurable(uuid, flushed));
    if (!isElsewhere) recordProblem(this.#world, `VM ${uuid} has lost data: ${this.#host} has deleted its last copy`);
  }

  #hasDurable(uuid: string, records: number): boolean {
    return (this.#volumes.get(uuid)?.durable ?? -1) >= records;
  }

  remove(uuid: string): void {
    this.notes.delete(uuid);
    if (this.#volumes.delete(uuid)) this.#world.written.delete(uuid);
  }

  /** Called when the guest begins to run. A VM without a disk gets an empty one. */
  begin(uuid: string, name: string): void {
    const disk = this.#volumes.get(uuid) ?? { records: 0, durable: 0, sinceMs: null };
    this.#volumes.set(uuid, disk);
    disk.sinceMs = this.#world.scheduler.nowMs;
    disk.equalSince = disk.formerEqualSince = disk.fault = undefined;
    const expected = this.#world.written.get(uuid)?.records ?? 0;
    if (disk.records < expected)
      recordProblem(this.#world, `VM ${name} has lost data on ${this.#host}: ${disk.records} of ${expected} records`);
  }

  /**
   * Called when the guest is suspended or has ended. Its records stay in the memory of the host until they are flushed.
   */
  end(uuid: string): void {
    const disk = this.#volumes.get(uuid);
    if (disk === undefined) return;
    this.advance(uuid);
    disk.sinceMs = null;
  }

  /** Adds what the guest has written until now. */
  advance(uuid: string): void {
    const disk = this.#volumes.get(uuid);
    if (disk?.sinceMs == null) return;
    const more = Math.floor((this.#world.scheduler.nowMs - disk.sinceMs) / recordEveryMs);
    disk.sinceMs += more * recordEveryMs;
    const { link } = disk;
    if (this.#pauseOf(uuid)?.isStopped === true || disk.fault !== undefined) return;
    const before = disk.records;
    disk.records += more;
    if (more > 0) disk.modifiedMs = disk.sinceMs;
    const flushed = disk.records - (disk.records % recordsPerFlush);
    disk.durable = Math.max(disk.durable, flushed);
    this.#world.written.set(uuid, { records: disk.records, flushed });
    // A replica that has lost records does not advance, because it would have a gap.
    if (link === undefined || link.isBroken || link.file.records !== before) return;
    link.file.records = disk.records;
    if (more > 0) link.file.modifiedMs = Math.max(link.file.modifiedMs ?? 0, disk.sinceMs);
    if (flushed > before) link.file.durable = flushed;
  }

  /** Lets the disk of a running guest fail. It loses what the guest has not flushed. */
  fail(uuid: string, fault: DiskFault): void {
    const disk = this.#volumes.get(uuid);
    if (disk?.sinceMs == null) return;
    this.advance(uuid);
    disk.fault = fault;
    this.#pauseOf(uuid)?.stop(fault === "failed" ? "lost-writes" : "disk-error");
    this.#loseUnflushed(uuid, disk);
  }

  /** Returns the file of a volume or of a copy. */
  fileOf(uuid: string): GuestVolume | undefined {
    return this.#volumes.get(uuid);
  }

  /** Replaces the file of a replica after a resync. The new file inherits the stamp. */
  install(uuid: string, file: GuestVolume): void {
    this.#volumes.set(uuid, file);
    this.bases.delete(uuid);
    const note = this.notes.get(uuid);
    if (note !== undefined) this.notes.set(uuid, unsealed(note, this.#factsOf(file)));
  }

  /** Replaces the volume file, as another program or a rollback of the storage would. */
  swap(uuid: string, file: GuestVolume, inode?: string): void {
    this.#volumes.set(uuid, file);
    if (inode !== undefined) this.#inodes.set(file, inode);
  }

  stamped(uuid: string, isOpen: boolean): StampedFile | null {
    const file = this.#volumes.get(uuid);
    this.advance(uuid);
    if (file === undefined) return null;
    const times = { bootedMs: this.#boot.atMs, readMs: this.#world.scheduler.nowMs, isTimeUncertain: this.replays };
    return { note: this.notes.get(uuid) ?? null, facts: this.#factsOf(file), ...times, isOpen };
  }

  #factsOf(file: GuestVolume): FileFacts {
    const inode = this.#inodes.get(file) ?? String(++this.#files);
    this.#inodes.set(file, inode);
    // Add 0.5 ms, because a time in whole seconds would look rounded.
    return {
      inode,
      birth: "",
      modifiedMs: Math.floor(file.modifiedMs ?? 0) + 0.5,
      bytes: 0,
      boot: String(this.#boot.count),
    };
  }

  /** Makes the file a snapshot. */
  keep(uuid: string): void {
    const file = this.#volumes.get(uuid);
    if (file !== undefined) this.kept.push({ uuid, records: file.records, origin: file.origin });
  }

  /** Simulates a power cut. Even the latest copy may lose the records that the guest has not flushed. */
  losePower(): void {
    for (const [uuid, disk] of this.#volumes) {
      this.end(uuid);
      this.#loseUnflushed(uuid, disk);
    }
    this.#boot = { count: this.#boot.count + 1, atMs: this.#world.scheduler.nowMs + 1 };
  }

  #loseUnflushed(uuid: string, disk: GuestVolume): void {
    const { written } = this.#world;
    const latest = written.get(uuid);
    if (latest?.records === disk.records) written.set(uuid, { ...latest, records: latest.flushed });
    disk.records = disk.durable;
  }

  /** Records a problem if the disk of this VM, which belongs here, lacks records. */
  check(uuid: string, name: string): void {
    const expected = this.#world.written.get(uuid)?.records ?? 0;
    const records = this.#volumes.get(uuid)?.records ?? 0;
    if (records < expected)
      recordProblem(this.#world, `VM ${name} has lost data: ${records} of ${expected} records are on ${this.#host}`);
  }
}
