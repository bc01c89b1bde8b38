/**
 * Makes the data directory of a former member that of a new node, for `join --keep-disks`. Its identity, log, keys and
 * traces move to `former/ID`. Disks, snapshots and images stay where they are, and nothing is deleted.
 */

import { existsSync } from "node:fs";
import { readFile, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { UserError } from "../../base/errors.ts";
import { parseName } from "../../core/state-machine/model/names.ts";
import { viewOf } from "../../core/state-machine/state/former-disks.ts";
import { getVmByUuid, listImages, listVms, listWorkers } from "../../core/state-machine/state/query.ts";
import { lockDirectory } from "../../log-store/disk/directory.ts";
import { makeOwnDirectory, syncDirectory } from "../../base/os/own-directory.ts";
import { writeWhole } from "../../base/os/whole-file.ts";
import { uuidOf, volumePath } from "../../drivers/run-directory.ts";
import { poolOf } from "../../drivers/disks/volumes/volume-directory.ts";
import { type Brought, broughtName, readBrought, writeBrought } from "./brought-file.ts";
import { type EndedVm, endLocalVms } from "./end-vms.ts";
import { type OwnDirectory, readRecoveryState, withStorage } from "./offline.ts";
import { openRunDirectories } from "./run-directories.ts";

/** A real guest may need minutes to shut down. */
const graceMs = 180_000;
const ofFormerNode = /^(?:blixard\.db.*|staging\.db.*|rows|log|mark|tls|traces|trace-archive|checkpoints|maintenance)$/;

const markerOf = (dataDir: string): string => join(dataDir, "former", "unfinished");

/** Shuts down the VMs that still run, because the new node could not account for them. Returns them. */
export async function setFormerNodeAside(dataDir: string): Promise<readonly EndedVm[]> {
  const ended = await withStorage(dataDir, async (storage) => {
    const own = await readRecoveryState(dataDir, storage);
    const vms = await endLocalVms(dataDir, { graceMs, force: false });
    const target = join(dataDir, "former", own.nodeId);
    makeOwnDirectory(target);
    await writeBrought(target, await describe(own));
    await writeWhole(markerOf(dataDir), own.nodeId, "durable");
    return vms;
  });
  await finishSettingAside(dataDir);
  return ended;
}

/** Completes the change, also after a crash. It must precede every use of the database. */
export async function finishSettingAside(dataDir: string): Promise<void> {
  if (!existsSync(markerOf(dataDir))) return;
  const lock = await lockDirectory(dataDir);
  try {
    const target = join(dataDir, "former", await readFile(markerOf(dataDir), "utf8"));
    const runs = openRunDirectories({ dataDir });
    for (const dir of await runs.list()) await runs.forgetRuns(dir);
    for (const name of await readdir(dataDir))
      if (ofFormerNode.test(name)) await rename(join(dataDir, name), join(target, name));
    if (existsSync(join(target, broughtName))) await rename(join(target, broughtName), join(dataDir, broughtName));
    for (const directory of [target, dataDir]) await syncDirectory(directory);
    await rm(markerOf(dataDir));
    await syncDirectory(join(dataDir, "former"));
  } catch (error) {
    const message = `the data of the former node in ${dataDir} cannot be moved to \`former\`: ${(error as Error).message}`;
    throw new UserError("DISK_FAILED", message, { next: "Correct that, and repeat the command. Nothing is lost." });
  } finally {
    await lock.release();
  }
}

async function describe({ dataDir, identity, recoverable }: OwnDirectory): Promise<Brought> {
  const { state } = recoverable;
  const runs = openRunDirectories({ dataDir });
  const earlier = (await readBrought(dataDir))?.vms ?? [];
  const vms = (await runs.list()).flatMap((dir) => {
    const uuid = uuidOf(dir);
    const vm = getVmByUuid(state, uuid) ?? earlier.find((one) => one.uuid === uuid);
    return vm !== undefined && (poolOf(dir) !== null || existsSync(volumePath(dir)))
      ? [{ uuid, spec: vm.spec, generation: vm.generation }]
      : [];
  });
  const withDisk = listVms(state).filter(({ disk }) => disk !== undefined);
  const { cause = "superseded" } = identity.retired ?? {};
  return {
    former: { node: identity.nodeId, name: parseName(identity.name, "node name") },
    clusterId: identity.clusterId ?? "",
    epoch: identity.formerEpoch ?? identity.epoch ?? 1,
    isOld: cause !== "superseded",
    worker: state.workers.get(identity.nodeId) ?? null,
    workers: listWorkers(state).map(({ worker: { node, name } }) => ({ node, name })),
    views: Object.fromEntries(withDisk.map((vm) => [vm.uuid, viewOf(state, vm, recoverable)])),
    vms,
    images: listImages(state),
  };
}
