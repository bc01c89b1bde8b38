/**
 * `backup schedule --lock`: keeps the files of one VM, or of the state of the cluster, locked in their bucket.
 *
 * A default retention of the bucket counts from each upload, so it would unlock a base before its increments. Instead,
 * each run extends the lock of every file that the retention keeps, and reads it back. Pruning only hides a file
 * under a delete marker; a later run deletes the hidden version once its lock has ended. Nobody can shorten a lock, so
 * all times come from the clock of the server. Extending a lock twice is harmless, so no step needs the backup slot.
 */

import { basename } from "node:path";
import { UserError } from "../../../base/errors.ts";
import { groupBy } from "../../../base/lists.ts";
import { inParallel } from "../../../base/serial-queue.ts";
import type { S3Access } from "../../../core/state-machine/model/disks/schedule-record.ts";
import { chainOf, type KnownFile, unneededFiles } from "../../../core/retention/retention.ts";
import { dayMs } from "../../../core/retention/time-zone.ts";
import type { FileStore, StoreOptions } from "../file-store.ts";
import { logUnexpected } from "../../../base/os/expected-errors.ts";
import { parseFileName } from "../schedule-folder.ts";
import { firstVersionStore } from "./first-version-store.ts";
import { S3Store } from "./s3-store.ts";
import {
  deleteVersion,
  extendLock,
  firstVersion,
  type FirstVersion,
  hasObjectLock,
  listVersions,
  readLock,
} from "./s3-versions.ts";
import { type ScheduleFolder, type Subject, SubjectFiles } from "../subject-files.ts";

const requestsAtOnce = 8;

export interface RenewedLocks {
  /** The first end of a lock in the chain of the new backup. */
  readonly lockedUntilMs: number;
  readonly notes: readonly string[];
  /** The server has changed the time of a file with its lock, as Ceph's RGW before 18 does. */
  readonly redatesFiles: boolean;
}

/** The subjects beside the own one: those of which all files are hidden, as after `prune --deleted`, or all. */
type OtherSubjects = "orphans" | "all";

interface Listing {
  /** By name. */
  readonly versions: ReadonlyMap<string, FirstVersion>;
  readonly nowMs: number;
}

export class ScheduleLocks {
  readonly #store: S3Store;
  readonly #folder: Omit<ScheduleFolder, "store">;
  readonly #subject: Subject;

  constructor(folder: Omit<ScheduleFolder, "store">, subject: Subject, access: S3Access, options: StoreOptions) {
    this.#store = new S3Store(folder.path, access, options);
    this.#folder = folder;
    this.#subject = subject;
  }

  /** Locks the own files among `kept` for `days` from now. `good` is the new backup. Throws if one lock is not set. */
  async renew(kept: readonly KnownFile[], good: string, days: number): Promise<RenewedLocks> {
    const { bucket } = this.#store;
    const { versions, nowMs } = await this.#list();
    const byName = new Map(kept.map((file) => [file.name, file]));
    const chainNames = (file: KnownFile): readonly string[] => chainOf(file, byName).map(({ name }) => name);
    const chain = kept.filter(({ name }) => name === good).flatMap(chainNames);
    const names = new Set([good, ...chain, ...kept.filter(({ isOwn }) => isOwn).flatMap(chainNames)]);
    const ends = new Map<string, number>();
    let extended: FirstVersion | undefined;
    await inParallel(names, requestsAtOnce, async (name) => {
      this.#folder.progress.show("locking", name);
      const version = versions.get(name);
      if (version === undefined) throw this.#vanished(name);
      const endMs = await readLock(bucket, version);
      // The extra day spares the further runs of this day all writes.
      const isLongEnough = endMs >= nowMs + days * dayMs;
      if (!isLongEnough && version.receivedMs < (extended?.receivedMs ?? Infinity)) extended = version;
      ends.set(name, isLongEnough ? endMs : await extendLock(bucket, version, nowMs + (days + 1) * dayMs));
    });
    const formerEndMs = await this.#lastEndOf(
      kept.filter(({ name }) => !names.has(name)),
      versions,
    );
    const until = new Date(formerEndMs).toISOString();
    const again = extended && (await firstVersion(bucket, extended.path));
    return {
      redatesFiles: again !== undefined && again.receivedMs !== extended?.receivedMs,
      lockedUntilMs: Math.min(...[good, ...chain].map((name) => ends.get(name) ?? 0)),
      notes:
        formerEndMs > nowMs ? [`nobody renews the locks of a former epoch or schedule, which end by ${until}`] : [],
    };
  }

  /** Deletes the own hidden files whose lock has ended. Returns their number. Files that never had a lock stay. */
  async deleteUnlocked(beforeEach: () => Promise<void>, others: OtherSubjects): Promise<number> {
    const listing = await this.#list();
    let count = await this.#deleteUnlockedOf(this.#subject, listing, beforeEach);
    const ofVms = [...listing.versions].filter(([name]) => Boolean(parseFileName(name)?.vm));
    for (const [tag, versions] of groupBy(ofVms, ([name]) => parseFileName(name)?.tag ?? "")) {
      const hidden = versions.flatMap(([, version]) => (version.state === "deleted" ? version : []));
      const isWanted = others === "all" ? hidden.length > 0 : hidden.length === versions.length;
      if (tag === this.#subject.tag || !isWanted) continue;
      const deletion = this.#deleteUnlockedOf({ tag, isVm: true }, listing, beforeEach);
      // The run of another VM may delete the same files at this moment.
      count += await (others === "all" ? deletion : deletion.catch((error: unknown) => (logUnexpected(error), 0)));
    }
    return count;
  }

  async #deleteUnlockedOf(of: Subject, { versions, nowMs }: Listing, beforeEach: () => Promise<void>): Promise<number> {
    const { bucket } = this.#store;
    const store: FileStore = {
      ...firstVersionStore(this.#store),
      remove: async (path) => deleteVersion(bucket, versions.get(basename(path)) as FirstVersion),
    };
    const subject = new SubjectFiles({ ...this.#folder, store }, of);
    const files = await subject.read();
    const unlocked: KnownFile[] = [];
    await inParallel(files, requestsAtOnce, async (file) => {
      const version = versions.get(file.name);
      const endMs = file.isOwn && version?.state === "deleted" ? await readLock(bucket, version) : 0;
      if (endMs > 0 && endMs < nowMs) unlocked.push(file);
    });
    const removals = await subject.remove(unneededFiles(files, unlocked, nowMs), files, beforeEach);
    return [...removals.values()].filter((removal) => removal === "deleted").length;
  }

  async #lastEndOf(files: readonly KnownFile[], versions: ReadonlyMap<string, FirstVersion>): Promise<number> {
    // The newest file was locked last.
    const newest = versions.get(files.toSorted((one, other) => other.takenMs - one.takenMs)[0]?.name ?? "");
    return newest === undefined ? 0 : readLock(this.#store.bucket, newest);
  }

  async #list(): Promise<Listing> {
    const { bucket } = this.#store;
    const where = `${bucket.root} at ${bucket.endpoint}`;
    const refuse = (why: string, next: string) =>
      new UserError("FAILED", `cannot lock files in ${where}: ${why}`, { next });
    if ((await hasObjectLock(bucket)) === false)
      throw refuse("the bucket has no Object Lock", "Give the schedule a bucket that was created with Object Lock.");
    const listing = await listVersions(bucket, `${this.#folder.path}/`);
    if (listing === null)
      throw refuse(
        "its versions cannot be listed",
        "Give the key the right s3:ListBucketVersions, or use another server.",
      );
    if (bucket.serverMs === undefined)
      throw refuse("the server does not say its time", "Let the server, or a proxy before it, send the header Date.");
    return { versions: new Map(listing.versions.map((one) => [basename(one.path), one])), nowMs: bucket.serverMs };
  }

  #vanished(name: string): UserError {
    return new UserError("FAILED", `cannot lock ${this.#folder.path}/${name}: it has vanished during the backup`, {
      next: "Find out what deletes files there, and run the schedule again.",
    });
  }
}
