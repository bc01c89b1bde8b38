/**
 * Decides whether QEMU bypasses the page cache for a volume, with io_uring. The two only come together: with io_uring,
 * QEMU forgets that a flush has failed, so its retry would acknowledge writes that the page cache has dropped.
 */

import { execFile } from "node:child_process";
import { constants, readFile, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";

import { hangMs } from "../../../base/time-limits.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";
import type { Incoming, VmSpec } from "../../../core/state-machine/model/records.ts";
import type { RunDir } from "../../driver.ts";
import { volumeDirectory, volumeName, volumePath } from "../../run-directory.ts";
import { volumeBlockdev } from "../qemu-arguments.ts";
import { isOnSoftwareRaid } from "./software-raid.ts";
import { launched, type Rights, withRights } from "../../confinement/confined-command.ts";
import { confinedUser, grant } from "../../confinement/confined-directory.ts";
import { inheritedVolume } from "../../disks/volumes/volume-directory.ts";
import { removeTemporary, forTemporary, openToChange } from "../../disks/permits/destructive-calls.ts";

/** Btrfs and ZFS compute checksums of buffers that a guest may change during a direct write. */
const fileSystems = { ext4: 0xef53, xfs: 0x58465342 };
const probeFile = "direct-io.probe";

/**
 * Returns whether the VM gets direct I/O, after waiting for the writes of a former QEMU. `link-nodes.ts` explains why a
 * VM with a replica gets none. `blockDevices` lists the block devices by their numbers.
 */
export async function prepareDirectIo(
  qemu: string,
  spec: VmSpec,
  dir: RunDir,
  incoming: Incoming,
  blockDevices = "/sys/dev/block",
): Promise<boolean> {
  if (spec.diskMib === 0 || (spec.replicas ?? 1) > 1) return false;
  const { dev } = await stat(volumeDirectory(dir), { bigint: true });
  if (await isOnSoftwareRaid(join(blockDevices, deviceNumbers(dev).join(":")))) return false;
  if (!(await supportsDirectIo(qemu, dir))) return false;
  if (incoming === "none") await awaitFormerWrites(dir);
  return true;
}

/** Tries it at each start, because an administrator can switch io_uring off at any time. */
async function supportsDirectIo(qemu: string, dir: RunDir): Promise<boolean> {
  if (!Object.values(fileSystems).includes((await statfs(volumeDirectory(dir))).type)) return false;
  const path = join(volumeDirectory(dir), probeFile);
  try {
    if (!(await bypassesCache(path))) return false;
    await grant(dir, path, "write");
    await openInQemu(qemu, dir);
    return true;
  } catch {
    // The file system or QEMU refuses direct I/O, which is what this probe asks.
    return false;
  } finally {
    await removeTemporary(path);
  }
}

/** With `data=journal` or encryption, ext4 may ignore O_DIRECT. Only real direct I/O refuses a part of a sector. */
async function bypassesCache(path: string): Promise<boolean> {
  const file = await openToChange(forTemporary, path, constants.O_WRONLY | constants.O_CREAT | constants.O_DIRECT);
  try {
    await file.write("x");
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EINVAL";
  } finally {
    await file.close();
  }
}

async function openInQemu(qemu: string, dir: RunDir): Promise<void> {
  // prettier-ignore
  const args = [
    "-M", "none", "-nodefaults", "-no-user-config", "-display", "none", "-monitor", "stdio",
    "-blockdev", JSON.stringify(volumeBlockdev("probe", volumeName(dir, probeFile), true)),
  ];
  // An administrator can allow io_uring only to root.
  const user = confinedUser(dir);
  const inherited = inheritedVolume(dir);
  const confined = (rights: Rights): readonly string[] =>
    inherited.length === 0 ? withRights(rights, [qemu, ...args]) : launched(rights, inherited, [qemu, ...args]);
  const [file = qemu, ...words] = user === null ? [qemu, ...args] : confined({ user });
  const ended = promisify(execFile)(file, words, { cwd: dir.path, timeout: hangMs, killSignal: "SIGKILL" });
  ended.child.stdin?.on("error", () => undefined).end("quit\n");
  // The launcher writes this file, which must name the process of the VM.
  await ended.finally(() => removeTemporary(join(dir.path, "pid")));
}

/**
 * The writes of a killed QEMU go on in io_uring, and keep its lock on the volume. A new QEMU refuses to start until
 * they have ended, so this waits for them, for a limited time.
 */
async function awaitFormerWrites(dir: RunDir): Promise<void> {
  const found = await stat(volumePath(dir), { bigint: true }).catch(fallBack(null, "absent"));
  if (found === null) return;
  // See proc_locks(5).
  const numbers = deviceNumbers(found.dev);
  const file = ` ${numbers.map((it) => it.toString(16).padStart(2, "0")).join(":")}:${found.ino} `;
  for (const end = performance.now() + hangMs; performance.now() < end; await delay(50))
    if (!(await readFile("/proc/locks", "utf8").catch(fallBack("", "absent"))).includes(file)) return;
}

/** Returns the major and the minor number; see makedev(3). */
function deviceNumbers(dev: bigint): readonly bigint[] {
  return [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)];
}
