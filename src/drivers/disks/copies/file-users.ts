/**
 * Notes the time that a volume has when a guest, or the server of a replica, closes it. A later time then shows that
 * another program has written the file, although no daemon has sealed its stamp
 * (`core/state-machine/model/disks/stamp-note.ts`).
 *
 *     users/NAME     line 1: the boot; then, once the user has ended: the time of the file, and its stamp note
 *
 * A closing time counts only for the stamp note that it repeats, and only if no other user has the file open. So none
 * of these files needs to be durable: a lost or outdated one is no evidence, and never raises an alarm.
 */

import { spawn } from "node:child_process";
import { mkdir, open, readdir, stat, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Writable } from "node:stream";

import type { Closing } from "../../../core/state-machine/model/disks/stamp-note.ts";
import { fallBack, ignore } from "../../../base/os/expected-errors.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import type { RunDir } from "../../driver.ts";
import { forTemporary, removeTemporary, removeTree } from "../permits/destructive-calls.ts";
import { presentBoot } from "../../present-boot.ts";
import { readText, volumePath } from "../../run-directory.ts";
import { stampFile, volumeDirectory } from "../volumes/volume-directory.ts";

/** `daemon` stands for the users of a former boot. Only a server has a witness that outlives the daemon. */
export type FileUser = "guest" | "daemon" | `server-${number}`;

/** ext2 to ext4, XFS, Btrfs, F2FS and tmpfs, by statfs(2). */
const keepingTimes: ReadonlySet<number> = new Set([0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0x01021994]);

/** Waits for the end of its input, and then completes the entry. */
const witnessScript = `
while read -r line; do :; done
note=$(cat -- "$2") && time=$(stat -L -c %.3Y -- "$1") && printf '%s\\n%s\\n' "$time" "$note"`;

interface Entry {
  readonly name: string;
  readonly boot: string;
  /** Absent while the user has the file open. */
  readonly end?: { readonly modifiedMs: number; readonly note: string };
}

const folderOf = (dir: RunDir): string => join(dir.path, "users");

/** Returns whether the file system may give a file a time by itself, as ZFS does in a replay, or by another clock. */
export async function maySetTimes(dir: RunDir): Promise<boolean> {
  return !keepingTimes.has((await statfs(volumePath(dir))).type);
}

/** Must precede the first write of a guest. With `isAlone`, no server runs. */
export async function noteGuest(dir: RunDir, isAlone: boolean): Promise<void> {
  if (isAlone) await removeTree(forTemporary, folderOf(dir));
  await writeEntry(dir, "guest", "");
}

/** Notes the time of the file after its guest has ended, once. It was not written after `endedMs`, if that is known. */
export async function noteGuestEnd(dir: RunDir, endedMs = Infinity): Promise<void> {
  const { boot, end } = await readEntry(dir, "guest");
  if (boot === presentBoot() && end === undefined) await noteEnd(dir, "guest", endedMs);
}

/** Notes the time of a file that has had no user since the machine has booted. `note` is the text of its stamp note. */
export async function noteUnused(dir: RunDir, note: string): Promise<void> {
  if ((await readEntry(dir, "daemon")).boot !== presentBoot()) await noteEnd(dir, "daemon", Infinity, note);
}

async function noteEnd(dir: RunDir, user: FileUser, endedMs: number, known?: string): Promise<void> {
  const note = known ?? (await readText({ path: volumeDirectory(dir) }, stampFile));
  const file = await stat(volumePath(dir), { bigint: true }).catch(ignore("absent", "EIO", "ELOOP"));
  if (file === undefined) return;
  const modifiedMs = Math.min(Number(file.mtimeMs), (await maySetTimes(dir)) ? Infinity : Math.ceil(endedMs));
  await writeEntry(dir, user, `${(modifiedMs / 1_000).toFixed(3)}\n${note.trim()}\n`);
}

/**
 * Must precede the start of a server. Starts a process that notes the time of the file when the returned stream is
 * closed everywhere, however the server ends. The server must inherit it, and the caller then destroys it.
 */
export async function startWitness(dir: RunDir, user: FileUser): Promise<Writable | null> {
  await writeEntry(dir, user, "");
  const entry = await open(join(folderOf(dir), user), "a", 0o600).catch(fallBack(null, "disk-full", "absent"));
  if (entry === null) return null;
  try {
    const words = ["-c", witnessScript, "sh", volumePath(dir), join(volumeDirectory(dir), stampFile)];
    const env = { PATH: "/usr/bin:/bin", LC_ALL: "C" };
    const child = spawn("/bin/sh", words, { cwd: dir.path, detached: true, stdio: ["pipe", entry.fd, "ignore"], env });
    child.on("error", () => undefined); // the entry then stays open
    child.unref();
    return child.stdin;
  } finally {
    await entry.close();
  }
}

/** Returns the time that the last user has left, if all have ended. `note` and `boot` are those of the stamp note. */
export async function readClosing(dir: RunDir, note: string, boot: string): Promise<Closing | undefined> {
  const entries = await readEntries(dir);
  const isOpen = entries.some((entry) => entry.end === undefined && entry.boot === boot);
  const closings = entries.flatMap(({ name, boot: of, end }) =>
    end?.note === note.trim() && (!isOpen || of !== boot)
      ? [{ modifiedMs: end.modifiedMs, boot: of, isWitnessed: name.startsWith("server") }]
      : [],
  );
  // On a tie, one that is witnessed says more.
  const rank = ({ modifiedMs, isWitnessed }: Closing): number => 2 * modifiedMs + Number(isWitnessed);
  return closings.sort((one, other) => rank(one) - rank(other)).at(-1);
}

/** Must precede each write of this worker itself. */
export async function forgetClosings(dir: RunDir): Promise<void> {
  const ended = (await readEntries(dir)).filter(({ end }) => end !== undefined);
  for (const { name } of ended) await removeTemporary(join(folderOf(dir), name));
  if (ended.length > 0) await syncDirectory(folderOf(dir));
}

/** Makes a new file, so that a late witness of the former user cannot complete it. A full disk stops no guest. */
async function writeEntry(dir: RunDir, user: FileUser, end: string): Promise<void> {
  const path = join(folderOf(dir), user);
  await removeTemporary(path);
  await mkdir(folderOf(dir), { mode: 0o700 }).catch(ignore("EEXIST", "disk-full", "absent"));
  await writeFile(path, `${presentBoot()}\n${end}`, { mode: 0o600 }).catch(ignore("disk-full", "absent"));
}

async function readEntries(dir: RunDir): Promise<readonly Entry[]> {
  const names = await readdir(folderOf(dir)).catch(fallBack([], "absent"));
  return Promise.all(names.map((name) => readEntry(dir, name)));
}

async function readEntry(dir: RunDir, name: string): Promise<Entry> {
  const [boot = "", seconds = "", note = ""] = (await readText({ path: folderOf(dir) }, name)).split("\n");
  if (!/^\d+\.\d{3}$/.test(seconds)) return { name, boot };
  return { name, boot, end: { modifiedMs: Number(seconds.replace(".", "")), note: note.trim() } };
}
