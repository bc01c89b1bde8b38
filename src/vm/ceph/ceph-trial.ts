/** Tries the settings of a Ceph pool on this machine, before the cluster accepts them. */

import { blocklist, makeNamespace, removeNamespace, removeVmKey, vmKey } from "./ceph-operations.ts";
import { type CephSpace, diagnose, fsidOf, fsidProblem, missingPackage, problemOf } from "./ceph-probe.ts";
import { probeTimeoutMs, spaceIn, tryWrite, usageOf } from "./ceph-probe.ts";
import type { CephRunner } from "./ceph-runner.ts";

export interface CephFacts {
  readonly fsid: string;
  readonly space: CephSpace | null;
}

const options = { timeoutMs: probeTimeoutMs };

/** Returns why this machine cannot use the pool, or null. */
export async function accessProblem(ceph: CephRunner): Promise<string | null> {
  const missing = await missingPackage();
  if (missing !== null) return missing;
  const failure = await tryWrite(ceph, options);
  return failure === null ? null : diagnose(ceph, failure, options);
}

/**
 * Asks what is the same for all machines. With `trialName`, it also does once all that VMs will need, under this name,
 * and undoes it.
 */
export async function examineCeph(
  ceph: CephRunner,
  trialName: string | null,
): Promise<CephFacts | { readonly problem: string }> {
  try {
    const fsid = await fsidOf(ceph, options);
    const problem = fsidProblem(ceph, fsid);
    if (problem !== null) return { problem };
    if (trialName !== null) await tryRights(ceph, trialName);
    return { fsid, space: spaceIn(await usageOf(ceph, options), ceph.access.cephPool) };
  } catch (error) {
    return { problem: problemOf(ceph, error) };
  }
}

async function tryRights(ceph: CephRunner, name: string): Promise<void> {
  // No client has this address, because their numbers are random and large.
  await blocklist(ceph, "127.0.0.1:0/1", 1, options);
  await vmKey(ceph, name, options);
  await removeVmKey(ceph, name, options);
  await makeNamespace(ceph, name, options);
  await removeNamespace(ceph, name, options);
}
