/**
 * The versions of objects in a bucket, and their locks.
 *
 * In a bucket with Object Lock, anybody with the key can still delete or overwrite an object. That only adds a delete
 * marker or a newer version. A schedule never uses a name twice, so the first version of a name is the file that the
 * schedule has written, and all later ones are not.
 */

import type { ListObject } from "s3mini";
import { UserError } from "../../base/errors.ts";
import { groupBy } from "../../base/lists.ts";
import { dayMs } from "../../schedule/time-zone.ts";
import { recover } from "../../system/expected-errors.ts";
import type { Removal } from "../file-store.ts";
import type { S3Bucket } from "./s3-bucket.ts";
import { s3FailureOf } from "./s3-failure.ts";

export interface FirstVersion {
  readonly path: string;
  readonly id: string;
  readonly bytes: number;
  /** By the clock of the server. */
  readonly receivedMs: number;
  /** What an ordinary request finds under this name: this version, a later one, or nothing. */
  readonly state: "current" | "overwritten" | "deleted";
  /** The delete markers that hide this version, if the name has no other one. */
  readonly ownMarkers: readonly string[];
}

export interface VersionListing {
  readonly versions: readonly FirstVersion[];
  /** The paths of the folders, without a slash at their end. */
  readonly folders: readonly string[];
}

const pageEntries = 1_000;

/** Lists the paths that begin with `prefix`. Returns null if the server or the key cannot list versions. */
export async function listVersions(bucket: S3Bucket, prefix: string): Promise<VersionListing | null> {
  const entries: ListObject[] = [];
  const options = { versions: true, delimiter: "/" };
  for (let isFirst = true, token: string | undefined; isFirst || token !== undefined; isFirst = false) {
    const after = token;
    const listing = bucket.ask("list the versions of", prefix, (key) =>
      bucket.client.listObjectsPaged("/", key, pageEntries, after, options),
    );
    const page = await (isFirst ? listing.catch(recover(null, "FAILED")) : listing);
    // A server without versions may answer with an ordinary list.
    if (!page?.objects?.every(({ Key, VersionId }) => Key.endsWith("/") || VersionId !== undefined)) return null;
    entries.push(...page.objects);
    token = page.nextContinuationToken;
  }
  const histories = [...groupBy(entries, ({ Key }) => `${bucket.root}${Key}`)];
  return {
    versions: histories.flatMap(([path, history]) => (path.endsWith("/") ? [] : firstOf(path, history))),
    folders: histories.flatMap(([path]) => (path.endsWith("/") && path !== prefix ? [path.slice(0, -1)] : [])),
  };
}

/** A server lists the newest version of a name first. */
function firstOf(path: string, history: readonly ListObject[]): readonly FirstVersion[] {
  const contents = history.filter(({ IsDeleteMarker }) => IsDeleteMarker !== true);
  const markers = history.filter(({ IsDeleteMarker }) => IsDeleteMarker === true);
  const first = contents.at(-1);
  if (first === undefined) return [];
  const isDeleted = markers.some(({ IsLatest }) => IsLatest === true);
  return [
    {
      path,
      id: first.VersionId ?? "",
      bytes: first.Size,
      receivedMs: first.LastModified.getTime(),
      state: isDeleted ? "deleted" : contents.length > 1 ? "overwritten" : "current",
      ownMarkers: contents.length > 1 ? [] : markers.map(({ VersionId = "" }) => VersionId),
    },
  ];
}

export async function firstVersion(bucket: S3Bucket, path: string): Promise<FirstVersion | undefined> {
  return (await listVersions(bucket, path))?.versions.find((version) => version.path === path);
}

/** Frees the space of a version. Its markers go last, so that an interruption does not make it visible again. */
export async function deleteVersion(bucket: S3Bucket, { path, id, ownMarkers }: FirstVersion): Promise<Removal> {
  for (const versionId of [id, ...ownMarkers]) {
    const isLocked = await bucket.ask("delete", path, (key) =>
      bucket.client.deleteObject({ key, versionId }).then(
        () => false,
        (error: unknown) => s3FailureOf(error, "").isLocked || Promise.reject(error),
      ),
    );
    if (isLocked) return "locked";
  }
  return "deleted";
}

function lockSettings(bucket: S3Bucket): Promise<string> {
  return bucket.ask("read the lock settings of", bucket.root, () => bucket.send("GET", "", { "object-lock": "" }));
}

/**
 * Returns the headers with which an upload replaces the default retention of the bucket, if it has one. No request can
 * change the mode of that lock or shorten it, and it would keep a file that fails its verification for its whole time.
 */
export async function uploadLock(bucket: S3Bucket): Promise<Record<string, string>> {
  const xml = await lockSettings(bucket).catch(recover("", "NOT_FOUND", "FAILED"));
  if (elementIn(xml, "Mode") === "") return {};
  const until = new Date((bucket.serverMs ?? Date.now()) + dayMs).toISOString();
  return { "x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": until };
}

/** Returns whether the bucket has Object Lock; null if the server or the key does not say. */
export function hasObjectLock(bucket: S3Bucket): Promise<boolean | null> {
  return lockSettings(bucket)
    .then((xml) => elementIn(xml, "ObjectLockEnabled") === "Enabled", recover(false, "NOT_FOUND"))
    .catch(recover(null, "FAILED"));
}

/** Returns the end of the lock, or 0. A lock in the mode `GOVERNANCE` does not count, because some keys can lift it. */
export async function readLock(bucket: S3Bucket, { path, id }: FirstVersion): Promise<number> {
  const xml = await bucket
    .ask("read the lock of", path, (key) => bucket.send("GET", key, { retention: "", versionId: id }))
    .catch(recover("", "NOT_FOUND"));
  return (elementIn(xml, "Mode") === "COMPLIANCE" && Date.parse(elementIn(xml, "RetainUntilDate"))) || 0;
}

/** Locks a version until `untilMs`, and returns the end of the lock as the server then reports it. */
export async function extendLock(bucket: S3Bucket, version: FirstVersion, untilMs: number): Promise<number> {
  const { path, id } = version;
  const until = new Date(untilMs).toISOString();
  const body = `<Retention xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Mode>COMPLIANCE</Mode><RetainUntilDate>${until}</RetainUntilDate></Retention>`;
  const refusal = await bucket
    .ask("lock", path, (key) => bucket.send("PUT", key, { retention: "", versionId: id }, body))
    .then(
      () => undefined,
      (error: unknown) => error,
    );
  // Another worker may have set a longer lock meanwhile, which the server refuses to shorten.
  const storedMs = await readLock(bucket, version);
  if (storedMs >= untilMs) return storedMs;
  throw (
    refusal ??
    new UserError("FAILED", `${bucket.endpoint} has accepted the lock of ${path}, but does not report it`, {
      next: "Use a server that supports Object Lock in the mode COMPLIANCE.",
    })
  );
}

function elementIn(xml: string, name: string): string {
  return new RegExp(`<${name}>([^<]*)</${name}>`).exec(xml)?.[1] ?? "";
}
