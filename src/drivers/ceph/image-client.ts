/** Lets a process of QEMU open the image of one VM, with that VM's key, and finds its addresses. */

import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { backoffMs } from "../../base/backoff.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { grant, ownPath, readOwn } from "../confinement/confined-directory.ts";
import type { RunDir } from "../driver.ts";
import { markSettings } from "../qemu/network/ceph-connections.ts";
import { CephError } from "./ceph-error.ts";
import { configText, keyringText } from "./ceph-files.ts";
import { isClientAddress } from "./ceph-operations.ts";
import { addressesIn, numberLogging } from "./client-address.ts";
import type { RbdImage } from "./rbd-image.ts";

const clientFiles = { config: "ceph.conf", keyring: "ceph.keyring", log: "ceph.log" } as const;
const mostLogBytes = 16 * 1024 * 1024;
/** The log of a client lags by a moment. */
const search = { attempts: 8, firstMs: 20, lastMs: Infinity } as const;

/**
 * Breaking a lock must not blocklist: a VM's key lacks that right, so its client could never take the lock of a dead
 * one. Fencing does not rely on the lock. The cache is off, so that an acknowledged write is durable.
 */
const settings = ["rbd blocklist on break lock = false", "rbd cache = false"];

/** Prepares `dir` for a new process, which reaches it as `base`. Default: it is its working directory. */
export async function writeClientFiles(dir: RunDir, image: RbdImage, base = "."): Promise<void> {
  const { user, key } = await image.key();
  const log = ownPath(dir, clientFiles.log);
  const own = ["[client]", ...numberLogging(join(base, log)), ...settings, ...markSettings(dir)].join("\n");
  const config = `${configText(image.ceph.access.config, join(base, clientFiles.keyring))}${own}\n`;
  await rm(join(dir.path, log), { force: true });
  for (const [name, text] of [
    [clientFiles.config, config],
    [clientFiles.keyring, keyringText(user, key)],
  ] as const) {
    await writeFile(join(dir.path, name), text, { mode: 0o600 });
    await grant(dir, join(dir.path, name), "read");
  }
}

/** Returns QEMU's options for the image or one of its snapshots. The user of a VM has the name of its namespace. */
export function rbdNode({ ceph, name }: RbdImage, base = ".", snapshot?: string) {
  return {
    driver: "rbd",
    pool: ceph.access.cephPool,
    namespace: name.namespace,
    image: name.image,
    ...(snapshot !== undefined && { snapshot }),
    user: name.namespace,
    conf: join(base, clientFiles.config),
    discard: "unmap",
  };
}

/** Returns the addresses of the process of `dir`, which has the image open `count` times. Throws if in doubt. */
export async function findAddresses(dir: RunDir, image: RbdImage, count: number): Promise<readonly string[]> {
  for (let attempt = 0; attempt < search.attempts; attempt += 1) {
    if (attempt > 0) await delay(backoffMs(search, attempt));
    const watchers = await image.watchers();
    const log = await readOwn(dir, clientFiles.log, mostLogBytes).catch(fallBack("", "absent"));
    const addresses = addressesIn(String(log), watchers, count);
    if (addresses?.every(isClientAddress) === true) return addresses;
  }
  const message = `Ceph does not name the address of the process that has opened ${image.spec}, so it may not write`;
  throw new CephError("no-answer", null, message, "It is tried again. See `ceph health detail` on a Ceph node.");
}
