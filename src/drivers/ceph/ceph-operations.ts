/** The requests to Ceph that fence writers and keep VMs apart. Each may be repeated. */

import { assert } from "../../base/assert.ts";
import { CephError, ifRefused } from "./ceph-error.ts";
import { vmCaps } from "./ceph-rights.ts";
import type { CephRunner, RunOptions } from "./ceph-runner.ts";

export interface ImageName {
  readonly namespace: string;
  readonly image: string;
}

export interface Watcher {
  /** Such as `10.0.0.1:0/3141592653`. */
  readonly address: string;
  /** Ceph's number for the client. */
  readonly client: number;
}

export interface ImageLock {
  readonly id: string;
  readonly locker: string;
  readonly address: string;
}

/** The Ceph user of one VM. */
export interface VmKey {
  /** Without `client.`. */
  readonly user: string;
  readonly key: string;
}

export function imageSpec({ access }: CephRunner, { namespace, image }: ImageName): string {
  return `${access.cephPool}/${namespace}/${image}`;
}

/** Returns whether the address names one client. If its nonce is 0 or missing, it names a whole machine. */
export function isClientAddress(address: string): boolean {
  return /^(?:[\d.]+|\[[\da-f:.]+\]):\d+\/[1-9]\d*$/.test(address);
}

/** Makes the OSDs refuse this client for `seconds` from now. Does nothing if the client is already blocklisted. */
export async function blocklist(ceph: CephRunner, address: string, seconds: number, options?: RunOptions) {
  assert(isClientAddress(address), "only the address of a single client is blocklisted");
  await ceph.ceph(["osd", "blocklist", "add", address, String(seconds)], options);
}

/** Returns false if the key lacks this right, which `profile rbd` does not include. */
export async function unblock(ceph: CephRunner, address: string): Promise<boolean> {
  assert(isClientAddress(address), "only the entry of a single client is removed");
  return (await ceph.ceph(["osd", "blocklist", "rm", address]).catch(ifRefused("EACCES", "EPERM"))) !== undefined;
}

/** Unlike `osd blocklist ls`, the map of the OSDs has the time of the monitors, and is one JSON value. */
export async function readBlocklist(ceph: CephRunner) {
  const map = await ceph.cephJson<{ modified: string; blocklist: Record<string, string> }>(["osd", "dump"]);
  if (typeof map.blocklist !== "object" || Number.isNaN(Date.parse(map.modified))) {
    const message = `\`ceph osd dump\` has printed no blocklist for the pool ${ceph.access.name}`;
    throw new CephError("no-answer", null, message, "Check that the monitors are of Ceph 16 or newer.");
  }
  const entries = Object.entries(map.blocklist).map(([address, until]) => [address, Date.parse(until)] as const);
  return { changedMs: Date.parse(map.modified), untilMs: new Map(entries) };
}

/** A frozen client leaves this list after 30 s, although it can write again later. */
export async function watchersOf(
  ceph: CephRunner,
  image: ImageName,
  options?: RunOptions,
): Promise<readonly Watcher[]> {
  const { watchers } = await ceph.rbdJson<{ watchers: Watcher[] }>(["status", imageSpec(ceph, image)], options);
  return watchers.map(({ address, client }) => ({ address, client }));
}

export function locksOf(ceph: CephRunner, image: ImageName, options?: RunOptions): Promise<readonly ImageLock[]> {
  return ceph.rbdJson<ImageLock[]>(["lock", "ls", imageSpec(ceph, image)], options);
}

/** Does not blocklist the lock holder: the caller must have done that, with a duration of its choice. */
export async function breakLock(ceph: CephRunner, image: ImageName, lock: ImageLock, options?: RunOptions) {
  const words = ["lock", "rm", "--rbd_blocklist_on_break_lock=false", imageSpec(ceph, image), lock.id, lock.locker];
  await ceph.rbd(words, options).catch(ifRefused("ENOENT"));
}

export async function makeNamespace(ceph: CephRunner, namespace: string, options?: RunOptions): Promise<void> {
  await ceph.rbd(["namespace", "create", `${ceph.access.cephPool}/${namespace}`], options).catch(ifRefused("EEXIST"));
}

/** Ceph refuses with EBUSY while the namespace has an image. */
export async function removeNamespace(ceph: CephRunner, namespace: string, options?: RunOptions): Promise<void> {
  await ceph.rbd(["namespace", "remove", `${ceph.access.cephPool}/${namespace}`], options).catch(ifRefused("ENOENT"));
}

export async function metadataOf(ceph: CephRunner, image: ImageName, options?: RunOptions) {
  // For an image without metadata, some releases print nothing.
  const output = await ceph.rbd(["image-meta", "list", "--format", "json", imageSpec(ceph, image)], options);
  return JSON.parse(output.trim() || "{}") as Readonly<Record<string, string>>;
}

/** The value is on a command line, so it must be no secret. */
export async function setMetadata(
  ceph: CephRunner,
  image: ImageName,
  key: string,
  value: string,
  options?: RunOptions,
) {
  await ceph.rbd(["image-meta", "set", "--", imageSpec(ceph, image), key, value], options);
}

export async function removeMetadata(ceph: CephRunner, image: ImageName, key: string, options?: RunOptions) {
  await ceph.rbd(["image-meta", "remove", imageSpec(ceph, image), key], options).catch(ifRefused("ENOENT"));
}

/** Returns the key that opens only this namespace. The first call creates it, and each worker gets the same. */
export async function vmKey(ceph: CephRunner, namespace: string, options?: RunOptions): Promise<VmKey> {
  const words = ["auth", "get-or-create-key", `client.${namespace}`, ...vmCaps(ceph.access.cephPool, namespace)];
  const { key } = await ceph.cephJson<{ key: string }>(words, options);
  return { user: namespace, key };
}

export async function removeVmKey(ceph: CephRunner, namespace: string, options?: RunOptions): Promise<void> {
  await ceph.ceph(["auth", "rm", `client.${namespace}`], options).catch(ifRefused("ENOENT"));
}
