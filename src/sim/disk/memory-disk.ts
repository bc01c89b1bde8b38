/** A simulated disk in memory. As in the real storage, transactions are atomic, and checksums detect flipped bits. */

import { present } from "../../base/assert.ts";
import type { LoadedRows } from "../../log-store/load.ts";
import type { GroupWrite, Row } from "../../log-store/storage.ts";
import { Disk } from "./disk.ts";
import type { FoundOnDisk, NodeDisk, WriteFate } from "./node-disk.ts";
import type { PlantedBug } from "../planted/planted-bug.ts";

export class MemoryDisk implements NodeDisk {
  #disk = new Disk();
  readonly #planted: PlantedBug | null;
  /** The damage that a checksum would detect. */
  #damage: string | null = null;
  /** For a planted bug: transactions that were acknowledged but are not on the disk. */
  #unsynced: GroupWrite[] = [];
  /** For a planted bug: the content of the disk before a failed sync. The page cache has more. */
  #beforeFailure: Disk | null = null;
  /** The same content after a restart that trusted the page cache. The next power failure restores it. */
  #beneath: Disk | null = null;

  constructor(planted: PlantedBug | null) {
    this.#planted = planted;
  }

  load(then: (found: FoundOnDisk) => void): void {
    if (this.#damage !== null && this.#planted?.trustsDamage !== true)
      return then({ kind: "damaged", what: this.#damage });
    this.#beneath ??= this.#beforeFailure;
    this.#beforeFailure = null;
    then({ kind: "found", stored: this.#disk.load() });
  }

  commit(write: GroupWrite, then: () => void): void {
    if (this.#planted?.unsyncedWrites === undefined) this.#commit(write);
    else {
      this.#unsynced.push(write);
      while (this.#unsynced.length > this.#planted.unsyncedWrites)
        this.#commit(present(this.#unsynced.shift(), "the oldest write"));
    }
    then();
  }

  /** Ignores writes to a damaged disk, as after a lost write. The chain of checksums shows it at the next start. */
  #commit(write: GroupWrite): void {
    if (this.#damage !== null) return;
    this.#disk.commit(write);
  }

  crash(writes: readonly GroupWrite[], fate: WriteFate): void {
    this.#loseUnsynced(fate);
    if (fate !== "kept" && this.#beneath !== null) {
      this.#disk = this.#beneath;
      this.#beneath = null;
    }
    for (const write of writes) this.#endWrite(write, fate);
    this.#disk.forgetStaged();
  }

  #loseUnsynced(fate: WriteFate): void {
    const kept = fate === "kept" ? this.#unsynced.length : fate === "torn" ? Math.floor(this.#unsynced.length / 2) : 0;
    for (const write of this.#unsynced.slice(0, kept)) this.#commit(write);
    this.#unsynced = [];
  }

  /** Keeps all or nothing of a write, unless a planted bug splits it into several transactions. */
  #endWrite(write: GroupWrite, fate: WriteFate): void {
    if (fate === "kept") this.#commit(write);
    else if (fate === "torn")
      for (const part of this.#planted?.transactions?.(write).slice(0, 1) ?? []) this.#commit(part);
  }

  /**
   * A write that is kept is only in the page cache. The next start writes it again, as the real storage does, unless a
   * planted bug trusts the cache.
   */
  fail(write: GroupWrite, fate: WriteFate): void {
    if (this.#planted?.trustsFailedSync === true && fate === "kept") this.#beforeFailure = this.#disk.copy();
    this.#endWrite(write, fate);
    if (this.#planted?.ignoresDiskErrors !== true || fate === "kept") return;
    if ((write.entries?.length ?? 0) > 0 || write.replace === true)
      this.#damage = "an entry of the log does not follow the one before it";
  }

  readSnapshot(then: (snapshot: LoadedRows | undefined) => void): void {
    for (const write of this.#unsynced.splice(0)) this.#commit(write);
    const damaged = this.#damage !== null && this.#planted?.trustsDamage !== true;
    then(damaged ? undefined : this.#disk.snapshot());
  }

  stage(token: string, rows: readonly Row[], then: () => void): void {
    this.#disk.stage(token, rows);
    then();
  }

  flipBit(lot: number): void {
    this.#damage = this.#disk.flipBit(lot) ?? this.#damage;
  }

  /** Returns a function that puts the present content back while the node is down, as a rollback of its disk does. */
  save(): () => void {
    const saved = this.#disk.copy();
    return () => void (this.#disk = saved.copy());
  }

  wipe(): void {
    this.#disk = new Disk();
    this.#beforeFailure = null;
    this.#beneath = null;
    this.#damage = null;
  }
}
