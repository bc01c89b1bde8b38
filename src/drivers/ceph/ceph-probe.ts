/** Checks whether this machine can use a Ceph pool. In messages, each problem text follows the pool's name. */

import { existsSync } from "node:fs";
import { join } from "node:path";

import { toolPath } from "../network/tools.ts";
import type { PoolSpace } from "../disks/pools/pool-directory.ts";
import { CephError } from "./ceph-error.ts";
import { rightsAdvice } from "./ceph-rights.ts";
import type { CephRunner, RunOptions } from "./ceph-runner.ts";
import { lacksRbdDriver } from "./rbd-driver.ts";

const mebibyte = 2 ** 20;
/** A healthy Ceph answers in milliseconds, and elects a new monitor in about five seconds. */
export const probeTimeoutMs = 10_000;
/** The checks of `ceph health` that can explain why OSDs do not answer. */
const outageChecks = ["OSD_DOWN", "PG_AVAILABILITY", "OSDMAP_FLAGS"];

/** The part of `ceph health detail` that matters here. */
export interface CephHealth {
  readonly checks: Readonly<Record<string, { readonly detail?: readonly { readonly message: string }[] } | undefined>>;
}

/** The part of `ceph df detail` that matters here. */
export interface CephUsage {
  readonly pools: readonly {
    readonly name: string;
    readonly id: number;
    readonly stats: { readonly stored: number; readonly max_avail: number; readonly quota_bytes?: number };
  }[];
}

/** `path` says where to look. */
export async function missingPackage(path = toolPath): Promise<string | null> {
  const isInstalled = (program: string): boolean =>
    path.split(":").some((directory) => existsSync(join(directory, program)));
  const missing = [
    ...(["rbd", "rados", "ceph"].every(isInstalled) ? [] : ["ceph-common"]),
    ...((await lacksRbdDriver(path)) ? ["qemu-block-extra"] : []),
  ];
  return missing.length === 0 ? null : `lacks software: run \`apt install ${missing.join(" ")}\``;
}

/**
 * Returns why a write has failed, or null. It removes an attribute of an object that does not exist. That changes
 * nothing and costs little, but needs all that a write needs: monitors, key, rights, an OSD, and free space.
 */
export async function tryWrite(ceph: CephRunner, options: RunOptions): Promise<CephError | null> {
  try {
    await ceph.rados(["--pool", ceph.access.cephPool, "rmxattr", "blixard-absent", "absent"], options);
    return null;
  } catch (error) {
    if (!(error instanceof CephError)) throw error;
    return error.errno === "ENOENT" && !lacksPool(error) ? null : error;
  }
}

function lacksPool({ message }: CephError): boolean {
  return message.includes("error opening pool");
}

/** Returns the problem behind a failure of `tryWrite`. */
export async function diagnose(ceph: CephRunner, failure: CephError, options: RunOptions): Promise<string> {
  const { cephPool } = ceph.access;
  if (lacksPool(failure)) return `is missing: Ceph has no pool ${cephPool}; see \`ceph osd pool ls\``;
  let health: CephHealth;
  try {
    health = await ceph.cephJson<CephHealth>(["health", "detail"], options);
  } catch (error) {
    return problemOf(ceph, error);
  }
  if (isFull(health, cephPool)) return "is full: Ceph takes no writes until it has free space";
  if (failure.failure !== "no-answer") return problemOf(ceph, failure);
  const reported = outageChecks.filter((check) => health.checks[check] !== undefined);
  return `gets no answer from the OSDs of Ceph${reported.length === 0 ? "" : ` (${reported.join(", ")})`}`;
}

/** Returns the problem behind a request to the monitors that has failed. */
export function problemOf({ access }: CephRunner, error: unknown): string {
  if (!(error instanceof CephError)) throw error;
  const { user, cephPool, config } = access;
  if (error.failure === "no-answer") return `gets no answer from the monitors of Ceph at ${config["mon_host"]}`;
  if (error.errno !== "EACCES" && error.errno !== "EPERM") return `cannot be used: ${error.message}`;
  return /connecting to the cluster/.test(error.message)
    ? `has a key that Ceph does not accept for client.${user}; compare it with \`ceph auth get client.${user}\``
    : `has a key that lacks rights; ${rightsAdvice(user, cephPool)}`;
}

function detailsOf(health: CephHealth, check: string): readonly string[] {
  return health.checks[check]?.detail?.map(({ message }) => message) ?? [];
}

function isFull(health: CephHealth, cephPool: string): boolean {
  return detailsOf(health, "POOL_FULL").some((line) => line.includes(`'${cephPool}'`));
}

/** An inactive placement group stalls only the guests that have data in it. */
export function hasInactiveGroups(health: CephHealth, usage: CephUsage, cephPool: string): boolean {
  const id = usage.pools.find(({ name }) => name === cephPool)?.id;
  return detailsOf(health, "PG_AVAILABILITY").some((line) => line.startsWith(`pg ${id}.`));
}

/** Returns the pool's space after replication and within the quota. Without a manager, Ceph does not know it. */
export function spaceIn(usage: CephUsage, cephPool: string): PoolSpace | null {
  const stats = usage.pools.find(({ name }) => name === cephPool)?.stats;
  if (stats === undefined) return null;
  const { stored, max_avail: available, quota_bytes: quota = 0 } = stats;
  const free = quota === 0 ? available : Math.max(0, Math.min(available, quota - stored));
  const totalMib = Math.floor((stored + free) / mebibyte);
  return totalMib === 0 ? null : { totalMib, freeMib: Math.floor(free / mebibyte) };
}

export function usageOf(ceph: CephRunner, options: RunOptions): Promise<CephUsage> {
  return ceph.cephJson<CephUsage>(["df", "detail"], options);
}

export async function fsidOf(ceph: CephRunner, options: RunOptions): Promise<string> {
  return (await ceph.cephJson<{ fsid: string }>(["fsid"], options)).fsid;
}

/** Ceph's clients do not compare the fsid of their configuration with that of the monitors. */
export function fsidProblem({ access }: CephRunner, found: string): string | null {
  const expected = access.config["fsid"] ?? found;
  return found === expected ? null : `has monitors of another Ceph: their fsid is ${found}, not ${expected}`;
}
