/** Tries the settings of a Ceph pool on this machine, before the cluster accepts them. */

import { randomBytes } from "node:crypto";
import { join } from "node:path";

import { ignore } from "../../base/os/expected-errors.ts";
import type { PoolSpace } from "../disks/pools/pool-directory.ts";
import { CephError, ifAbsent } from "./ceph-error.ts";
import { blocklist, locksOf } from "./ceph-operations.ts";
import { diagnose, fsidOf, fsidProblem, missingPackage, problemOf } from "./ceph-probe.ts";
import { probeTimeoutMs, spaceIn, tryWrite, usageOf } from "./ceph-probe.ts";
import type { CephRunner } from "./ceph-runner.ts";
import { findAddresses } from "./image-client.ts";
import { ImageServer, type ServerMode } from "./image-server.ts";
import { RbdImage } from "./rbd-image.ts";
import { ProtectedInTrash } from "./rbd-trash.ts";

export interface CephFacts {
  readonly fsid: string;
  /** True if writing was not allowed, so no trial image was created. */
  readonly isReadOnly: boolean;
  readonly space: PoolSpace | null;
}

const options = { timeoutMs: probeTimeoutMs };
/** Prefix of a trial's namespace. The start time follows, in seconds since the epoch. */
const trialPrefix = "blixard-trial-";
/** A younger image may be that of a trial which another cluster runs right now. */
const abandonedAfterMs = 3_600_000;
const trialBytes = 4_096;
/** No client has this address, because nonces are large random numbers. */
const nobody = "127.0.0.1:0/1";

/** Returns why this machine cannot use the pool, or null. */
export async function accessProblem(ceph: CephRunner): Promise<string | null> {
  const missing = await missingPackage();
  if (missing !== null) return missing;
  const failure = await tryWrite(ceph, options);
  return failure === null ? null : diagnose(ceph, failure, options);
}

/** Runs the checks that one machine can do for all. If `mayWrite` allows, tests VM I/O on a temporary image. */
export async function examineCeph(
  ceph: CephRunner,
  mayWrite: () => Promise<boolean>,
): Promise<CephFacts | { readonly problem: string }> {
  try {
    const fsid = await fsidOf(ceph, options);
    const foreign = fsidProblem(ceph, fsid);
    if (foreign !== null) return { problem: foreign };
    const isReadOnly = !(await mayWrite());
    const problem = isReadOnly ? null : await trialProblem(ceph);
    if (problem !== null) return { problem };
    return { fsid, isReadOnly, space: spaceIn(await usageOf(ceph, options), ceph.access.cephPool) };
  } catch (error) {
    return { problem: problemOf(ceph, error) };
  }
}

async function trialProblem(ceph: CephRunner): Promise<string | null> {
  await blocklist(ceph, nobody, 1, options);
  await removeAbandoned(ceph);
  const image = trialImage(ceph, `${trialPrefix}${Math.floor(Date.now() / 1_000)}-${randomBytes(6).toString("hex")}`);
  await image.key();
  for (const [what, act] of Object.entries({ "a disk": actAsVm, "a failover": actAsSuccessor })) {
    try {
      await act(image);
    } catch (error) {
      if (!(error instanceof CephError)) throw error;
      await image.remove().catch(ignore("POOL_UNAVAILABLE")); // a later trial removes it
      return (await dataPoolProblem(ceph)) ?? `fails the trial of ${what}: ${error.message}`;
    }
  }
  await image.remove().catch((error: unknown) => {
    if (!(error instanceof ProtectedInTrash)) throw error; // otherwise a later trial removes it
  });
  return null;
}

function trialImage(ceph: CephRunner, namespace: string): RbdImage {
  return new RbdImage(ceph, { namespace, image: "trial" }, "trial");
}

/** Removes the images of trials that a daemon did not finish. */
async function removeAbandoned(ceph: CephRunner): Promise<void> {
  const all = await ceph.rbdJson<readonly { name: string }[]>(["namespace", "ls", ceph.access.cephPool], options);
  for (const { name } of all) {
    const seconds = new RegExp(`^${trialPrefix}(\\d{10,})-`).exec(name)?.[1];
    if (seconds === undefined || Date.now() - Number(seconds) * 1_000 < abandonedAfterMs) continue;
    await trialImage(ceph, name).remove().catch(ignore("POOL_UNAVAILABLE")); // it takes little room, and says nothing about the settings
  }
}

/** Writes the image through QEMU's driver with the key of a VM, and reads that from a snapshot. */
async function actAsVm(image: RbdImage): Promise<void> {
  const written = randomBytes(trialBytes);
  await image.create();
  await image.grow(trialBytes);
  await withServer(image, "write", async (server) => {
    await findAddresses(server.dir, image, 1);
    await server.use((client) => client.write(written, 0).then(() => client.flush()));
  });
  await image.ceph.rbd(["snap", "create", `${image.spec}@trial`], options);
  const read = await withServer(image, { snapshot: "trial" }, (server) =>
    server.use((client) => client.read(Buffer.alloc(trialBytes), 0, trialBytes)),
  );
  if (!read.equals(written))
    throw new CephError("refused", null, "its snapshot lacks a flushed write", "See `ceph health detail`.");
}

/** Makes each call with which a worker takes an image from its former writer (`core/loops/ceph/ceph-port.ts`). */
async function actAsSuccessor(image: RbdImage): Promise<void> {
  const { ceph, name, pool } = image;
  await pool.add(name.namespace);
  await pool.list();
  await pool.remove(name.namespace);
  await ceph.rados(["--pool", ceph.access.cephPool, "rm", pool.name], options).catch(ifAbsent);
  await image.note("trial", "yes");
  await image.ownNotes();
  await image.forget("trial");
  await image.clients();
  await image.blocklist();
  await image.unblock(nobody);
  // The lock outlives the program that takes it, like that of a killed QEMU.
  await ceph.rbd(["lock", "add", image.spec, "trial"], options);
  await image.breakLocks((await locksOf(ceph, name, options)).map(({ address }) => address));
}

async function withServer<T>(image: RbdImage, mode: ServerMode, work: (server: ImageServer) => Promise<T>): Promise<T> {
  const serverOptions = { directory: join(image.ceph.directory, "servers"), timeoutMs: probeTimeoutMs };
  const server = await ImageServer.start(image, serverOptions, mode);
  return work(server).finally(() => server.end());
}

/** Reports a separate data pool, which the key of a VM could not access: it covers only a namespace of this pool. */
async function dataPoolProblem(ceph: CephRunner): Promise<string | null> {
  const { cephPool } = ceph.access;
  const setting = "rbd_default_data_pool";
  const all = await ceph.rbdJson<readonly { name: string; value: string }[]>(
    ["config", "pool", "list", cephPool],
    options,
  );
  const dataPool = all.find(({ name }) => name === setting)?.value ?? "";
  if (dataPool === "" || dataPool === cephPool) return null;
  const advice = `\`rbd config pool set ${cephPool} ${setting} ${cephPool}\` turns that off for new images of this pool`;
  return `would keep its data in the Ceph pool ${dataPool} (${setting}), which VMs cannot use; ${advice}`;
}
