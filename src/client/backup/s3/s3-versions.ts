/**
 * The versions of objects in a bucket, and their locks.
 *
 * In a bucket with Object Lock, anybody with the key can still delete or overwrite an object. That only adds a delete
 * marker or a newer version. A schedule never uses a name twice, so the first version of a name is the file that the
 * schedule has written, and all later ones are not.
 */

import {
  DeleteObjectCommand,
  GetObjectLockConfigurationCommand,
  GetObjectRetentionCommand,
  ListObjectVersionsCommand,
  type ObjectLockConfiguration,
  type ObjectVersion,
  PutObjectRetentionCommand,
} from "@aws-sdk/client-s3";
import { UserError } from "../../../base/errors.ts";
import { groupBy } from "../../../base/lists.ts";
import { dayMs } from "../../../core/retention/time-zone.ts";
import { recover } from "../../../base/os/expected-errors.ts";
import type { Removal } from "../file-store.ts";
import type { S3Bucket } from "./s3-bucket.ts";
import { hasMorePages, required, s3FailureOf } from "./s3-failure.ts";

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

type Entry = ObjectVersion & { readonly isMarker?: true };

/** Lists the paths that begin with `prefix`. Returns null if the server or the key cannot list versions. */
export async function listVersions(bucket: S3Bucket, prefix: string): Promise<VersionListing | null> {
  const entries: Entry[] = [];
  let after: { readonly KeyMarker: string; readonly VersionIdMarker: string | undefined } | undefined;
  do {
    const start = after;
    const listing = bucket.ask("list the versions of", prefix, async ({ Bucket, Key: Prefix }) => {
      const page = await bucket.client.send(
        new ListObjectVersionsCommand({ Bucket, Prefix, Delimiter: "/", ...start }),
      );
      const { NextKeyMarker, NextVersionIdMarker } = page;
      if (!hasMorePages(page)) return { ...page, next: undefined };
      return {
        ...page,
        next: { KeyMarker: required(NextKeyMarker), VersionIdMarker: NextVersionIdMarker || undefined },
      };
    });
    const page = await (start === undefined ? listing.catch(recover(null, "FAILED")) : listing);
    if (page === null || page.Versions?.some(({ VersionId }) => VersionId === undefined) === true) return null;
    entries.push(
      ...(page.Versions ?? []),
      ...(page.DeleteMarkers ?? []).map((marker) => ({ ...marker, isMarker: true as const })),
      ...(page.CommonPrefixes ?? []).map(({ Prefix }) => ({ Key: Prefix })),
    );
    after = page.next;
  } while (after !== undefined);
  const histories = [...groupBy(entries, ({ Key }) => `${bucket.root}${Key}`)];
  return {
    versions: histories.flatMap(([path, history]) => (path.endsWith("/") ? [] : firstOf(path, history))),
    folders: histories.flatMap(([path]) => (path.endsWith("/") && path !== prefix ? [path.slice(0, -1)] : [])),
  };
}

/** A server lists the newest version of a name first. */
function firstOf(path: string, history: readonly Entry[]): readonly FirstVersion[] {
  const contents = history.filter(({ isMarker }) => isMarker !== true);
  const markers = history.filter(({ isMarker }) => isMarker === true);
  const first = contents.at(-1);
  if (first === undefined) return [];
  const isDeleted = markers.some(({ IsLatest }) => IsLatest === true);
  return [
    {
      path,
      id: required(first.VersionId),
      bytes: required(first.Size),
      receivedMs: required(first.LastModified).getTime(),
      state: isDeleted ? "deleted" : contents.length > 1 ? "overwritten" : "current",
      ownMarkers: contents.length > 1 ? [] : markers.map(({ VersionId }) => required(VersionId)),
    },
  ];
}

export async function firstVersion(bucket: S3Bucket, path: string): Promise<FirstVersion | undefined> {
  return (await listVersions(bucket, path))?.versions.find((version) => version.path === path);
}

/** Frees the space of a version. Its markers go last, so that an interruption does not make it visible again. */
export async function deleteVersion(bucket: S3Bucket, { path, id, ownMarkers }: FirstVersion): Promise<Removal> {
  for (const VersionId of [id, ...ownMarkers]) {
    const isLocked = await bucket.ask("delete", path, (object) =>
      bucket.client.send(new DeleteObjectCommand({ ...object, VersionId })).then(
        () => false,
        (error: unknown) => s3FailureOf(error, "").isLocked || Promise.reject(error),
      ),
    );
    if (isLocked) return "locked";
  }
  return "deleted";
}

async function lockSettings(bucket: S3Bucket): Promise<ObjectLockConfiguration> {
  const answer = await bucket.ask("read the lock settings of", bucket.root, ({ Bucket }) =>
    bucket.client.send(new GetObjectLockConfigurationCommand({ Bucket })),
  );
  return answer.ObjectLockConfiguration ?? {};
}

/**
 * Returns the fields with which an upload replaces the default retention of the bucket, if it has one. No request can
 * change the mode of that lock or shorten it, and it would keep a file that fails its verification for its whole time.
 */
export async function uploadLock(bucket: S3Bucket) {
  const settings = await lockSettings(bucket).catch(recover(null, "NOT_FOUND", "FAILED"));
  if (settings?.Rule?.DefaultRetention?.Mode === undefined) return {};
  const until = new Date((bucket.serverMs ?? Date.now()) + dayMs);
  return { ObjectLockMode: "COMPLIANCE", ObjectLockRetainUntilDate: until } as const;
}

/** Returns whether the bucket has Object Lock; null if the server or the key does not say. */
export function hasObjectLock(bucket: S3Bucket): Promise<boolean | null> {
  return lockSettings(bucket)
    .then(({ ObjectLockEnabled }) => ObjectLockEnabled === "Enabled", recover(false, "NOT_FOUND"))
    .catch(recover(null, "FAILED"));
}

/** Returns the end of the lock, or 0. A lock in the mode `GOVERNANCE` does not count, because some keys can lift it. */
export async function readLock(bucket: S3Bucket, { path, id }: FirstVersion): Promise<number> {
  const answer = await bucket
    .ask("read the lock of", path, (object) =>
      bucket.client.send(new GetObjectRetentionCommand({ ...object, VersionId: id })),
    )
    .catch(recover(null, "NOT_FOUND"));
  return (answer?.Retention?.Mode === "COMPLIANCE" && answer.Retention.RetainUntilDate?.getTime()) || 0;
}

/** Locks a version until `untilMs`, and returns the end of the lock as the server then reports it. */
export async function extendLock(bucket: S3Bucket, version: FirstVersion, untilMs: number): Promise<number> {
  const { path, id } = version;
  const lock = { VersionId: id, Retention: { Mode: "COMPLIANCE", RetainUntilDate: new Date(untilMs) } } as const;
  const refusal = await bucket
    .ask("lock", path, (object) => bucket.client.send(new PutObjectRetentionCommand({ ...object, ...lock })))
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
