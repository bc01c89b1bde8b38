/**
 * A note outside of a data directory, which says that the directory holds a node. While its disk is not mounted, the
 * directory looks like that of a new node, and only the note shows the difference.
 */

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { syncDirectorySync } from "./own-directory.ts";
import { findHomeDirectory } from "./user-account.ts";
import { writeWholeSync } from "./whole-file.ts";

export interface NodeNote {
  readonly path: string;
  /** Of the file system that held the directory. */
  readonly mountPoint: string;
}

/** The notes of the service. The scripts of the Debian package read their line `data-dir`. */
export const serviceNotes = "/etc/blixard/nodes";

/** Returns where the notes of daemons without systemd are; undefined if the user has no home. */
export function userNotes(): string | undefined {
  const home = findHomeDirectory();
  const config = process.env["XDG_CONFIG_HOME"] || (home && join(home, ".config"));
  return config && join(config, "blixard", "nodes");
}

const nameOf = (dataDir: string): string => createHash("sha256").update(dataDir).digest("hex").slice(0, 16);

/** Writes the note about `dataDir` into the directory `notes`, unless it is there already. */
export function writeNote(notes: string, dataDir: string): void {
  const path = join(notes, nameOf(dataDir));
  const text = [
    "# This directory holds a node. While it is empty, blixard waits for its disk, and starts no new node in it.",
    `data-dir: ${dataDir}`,
    `mount-point: ${mountPointOf(dataDir)}`,
    "",
  ].join("\n");
  if (existsSync(path) && readFileSync(path, "utf8") === text) return;
  // The service may run as another user than root.
  mkdirSync(notes, { recursive: true, mode: notes === serviceNotes ? 0o755 : 0o700 });
  writeWholeSync(path, text, 0o666);
  syncDirectorySync(dirname(notes));
}

/** Returns the notes about a directory in which the data of a node is missing; none if it is there. */
export function notesOfMissingNode(dataDir: string): readonly NodeNote[] {
  const paths = [serviceNotes, userNotes() ?? []].flat().map((notes) => join(notes, nameOf(dataDir)));
  const present = paths.filter((path) => existsSync(path));
  if (present.length === 0 || containsNode(dataDir)) return [];
  return present.map((path) => ({
    path,
    mountPoint: /^mount-point: (.+)$/m.exec(readFileSync(path, "utf8"))?.[1] ?? "/",
  }));
}

/** After `join --keep-disks`, a directory has only `former` for a moment. */
export function containsNode(dataDir: string): boolean {
  try {
    return ["blixard.db", "log", "former"].some((name) => statSync(join(dataDir, name), { throwIfNoEntry: false }));
  } catch {
    return true; // the daemon reports a directory that it cannot read
  }
}

/** Returns whether the directory is on another file system than when it was noted. */
export function isUnmounted(dataDir: string, { mountPoint }: NodeNote): boolean {
  return mountPoint !== "/" && mountPointOf(dataDir) !== mountPoint;
}

/** For a path that does not exist, returns the mount point of its nearest parent that does. */
function mountPointOf(path: string): string {
  if (!existsSync(path)) return mountPointOf(dirname(path));
  // See proc_pid_mountinfo(5): the fifth field, in which spaces are escaped as octal numbers.
  const mounted = readFileSync("/proc/self/mountinfo", "utf8")
    .split("\n")
    .map((line) => line.split(" ")[4]?.replaceAll(/\\(\d{3})/g, (_, code) => String.fromCharCode(parseInt(code, 8))));
  let found = realpathSync(path);
  while (found !== "/" && !mounted.includes(found)) found = dirname(found);
  return found;
}
