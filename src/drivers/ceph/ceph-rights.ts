/** The rights, in Ceph's word "caps", of the key of a pool and of the keys of its VMs. */

import { assert } from "../../base/assert.ts";

/** The name of a VM's namespace is also that of its Ceph user. The key of the pool manages only such users. */
const vmNamePattern = "blixard-[0-9a-z-]+";

/** Lets a VM read the cluster maps. Unlike `profile rbd`, it does not let the VM blocklist other clients. */
const vmMonitorCap = "profile simple-rados-client";
/** These allow nothing. Ceph refuses an empty cap. */
const vmManagerCap = "allow command none";
const vmMetadataCap = "allow r path=/blixard-none";

/** Returns the arguments of `ceph auth` for the key of one VM. */
export function vmCaps(cephPool: string, namespace: string): readonly string[] {
  assert(new RegExp(`^${vmNamePattern}$`).test(namespace), "the namespace of a VM begins with blixard-");
  const osd = `profile rbd pool=${cephPool} namespace=${namespace}`;
  return ["mon", vmMonitorCap, "osd", osd, "mgr", vmManagerCap, "mds", vmMetadataCap];
}

/**
 * Returns the arguments of `ceph auth` for the key of a pool. Ceph checks only the arguments that a cap names, so the
 * cap names those for managers and metadata servers, too. Otherwise this key could create a stronger one.
 */
export function poolCaps(cephPool: string): readonly string[] {
  const entity = "entity prefix client.blixard-";
  const osd = `profile rbd pool=${cephPool.replaceAll(".", "[.]")} namespace=${vmNamePattern}`;
  const caps = `caps_mon="${vmMonitorCap}" caps_osd regex "${osd}" caps_mgr="${vmManagerCap}" caps_mds="${vmMetadataCap}"`;
  const monitor = [
    "profile rbd",
    `allow command "auth get-or-create-key" with ${entity} ${caps}`,
    `allow command "auth rm" with ${entity}`,
  ];
  return ["mon", monitor.join(", "), "osd", `profile rbd pool=${cephPool}`];
}

/**
 * Returns how to get a key with the rights for a pool, in place of that of `user`. It is the key of a new user:
 * `ceph auth caps` replaces all rights of a user, and a key cannot read which other rights it has. If that user exists
 * with other rights, Ceph refuses the command and changes nothing.
 */
export function rightsAdvice(user: string, cephPool: string): string {
  const name = newUserName(user, cephPool);
  const words = poolCaps(cephPool).map((word) => (word.includes(" ") ? `'${word}'` : word));
  const command = `ceph auth get-or-create client.${name} ${words.join(" ")} -o ${name}.keyring`;
  return `create a user for this pool with \`${command}\`, and give that keyring to \`blixard pool add\``;
}

/** The name must not begin like those of VMs, which the key of any pool can delete. */
function newUserName(user: string, cephPool: string): string {
  const first = `blixard.${cephPool.slice(0, 80)}`;
  if (user === first) return `${first}.2`;
  const number = user.startsWith(`${first}.`) ? user.slice(first.length + 1) : "";
  return /^\d{1,9}$/.test(number) ? `${first}.${Number(number) + 1}` : first;
}
