/** Finds the daemons of this machine by their Unix sockets. */

import { basename, dirname } from "node:path";
import { readOptionalText } from "../base/os/open-file.ts";
import { socketDirectories } from "./admin-socket.ts";

/** In `/proc/net/unix`, a listening socket has this flag (`__SO_ACCEPTCON`). */
const listening = /^\S+ \S+ \S+ 00010000 \S+ \S+ +\d+ (\/.*\.sock)$/gm;

/**
 * Returns the addresses of the daemons of this user and of root that run in this network namespace. The kernel's list
 * lacks the files that killed daemons have left.
 */
export function localDaemons(): readonly string[] {
  const directories = socketDirectories();
  const paths = [...readOptionalText("/proc/net/unix").matchAll(listening)].map(([, path = ""]) => path);
  const names = paths.filter((path) => directories.includes(dirname(path))).map((path) => basename(path));
  return [...new Set(names.map((name) => name.replace(/(@\d+)?\.sock$/, "")))].sort();
}

/** Returns the address of the daemon of this machine; undefined if it has none or several. */
export function onlyLocalDaemon(): string | undefined {
  // A user who sets `BLIXARD_DAEMON_UID` means a daemon that has no socket here.
  if (process.env["BLIXARD_FIND_DAEMON"] === "no" || process.env["BLIXARD_DAEMON_UID"]) return undefined;
  const [address, other] = localDaemons();
  return other === undefined ? address : undefined;
}
