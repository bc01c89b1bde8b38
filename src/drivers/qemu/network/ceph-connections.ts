/**
 * Lets the filter of the user network tell QEMU's connections to Ceph from those that it opens for its guest. Both come
 * from one process, and may go to the same port of this machine.
 *
 * Ceph's library gets a fixed receive buffer, and QEMU's user network never sets one. The kernel derives the window
 * scale of a SYN from the largest buffer that the socket can get (RFC 7323, 2.3), so only Ceph's sockets have a small
 * scale. The guest has no influence on it: QEMU ends the guest's TCP connection, and opens another one.
 */

import { existsSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { fallBack } from "../../../base/os/expected-errors.ts";
import type { RunDir } from "../../driver.ts";

const largestScale = 5;
/** A socket whose buffer can grow to this size announces a larger scale. */
const leastOrdinaryBytes = 2 ** (16 + largestScale);
/** The kernel doubles this, and the result must stay below `leastOrdinaryBytes`. */
const bufferBytes = 1_000_000;

export const cephMark = "0x626c7872";
export const cephOpening = `tcp flags & (syn | ack) == syn tcp option window count <= ${largestScale}`;
const markedFile = "marks-ceph";

/** Records whether the QEMU that starts next in this directory marks its connections to Ceph. */
export async function setMarksCeph(dir: RunDir, marks: boolean): Promise<void> {
  const path = join(dir.path, markedFile);
  await (marks ? writeFile(path, "", { mode: 0o600 }) : rm(path, { force: true }));
}

export function marksCeph(dir: RunDir): boolean {
  return existsSync(join(dir.path, markedFile));
}

/** Returns the lines for the `ceph.conf` of the process of `dir`. */
export function markSettings(dir: RunDir): readonly string[] {
  return marksCeph(dir) ? [`ms tcp rcvbuf = ${bufferBytes}`] : [];
}

/** `existing`: only the connections that are open pass. */
export type CephPassage = "none" | "existing" | "all";

/** Each SYN is examined, because a connection of the guest may get the ports and the mark of a closed one. */
export function cephRules(passage: CephPassage): readonly string[] {
  const existing = `tcp flags & syn == 0 ct mark ${cephMark} accept`;
  const opening = `${cephOpening} ct mark set ${cephMark} accept`;
  return { none: [], existing: [existing], all: [existing, opening] }[passage];
}

/** Returns why the sockets of Ceph do not differ from others with the settings of this kernel, or null. */
export async function markObstacle(): Promise<string | null> {
  const read = (name: string): Promise<string> =>
    readFile(`/proc/sys/net/ipv4/${name}`, "latin1").catch(fallBack("", "absent"));
  if ((await read("tcp_window_scaling")).trim() !== "1") return "net.ipv4.tcp_window_scaling is off";
  const largestBytes = Number((await read("tcp_rmem")).trim().split(/\s+/)[2]);
  return largestBytes >= leastOrdinaryBytes ? null : `net.ipv4.tcp_rmem ends below ${leastOrdinaryBytes}`;
}
