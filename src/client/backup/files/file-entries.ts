/** Reads the entries of a directory as the guest lists them (`reader-init.ts`). */

import { isUtf8 } from "node:buffer";

export interface FileEntry {
  /** If it is not UTF-8, each byte beyond ASCII is written as `\xNN`. It may contain control characters. */
  readonly name: string;
  readonly type: string;
  /** The permissions, in octal digits. */
  readonly mode: string;
  readonly uid: number;
  readonly gid: number;
  readonly bytes: number;
  readonly modifiedMs: number;
}

/** By the highest bits of the mode (inode(7)). */
const types = new Map([
  [0o01, "fifo"],
  [0o02, "device"],
  [0o04, "directory"],
  [0o06, "device"],
  [0o10, "file"],
  [0o12, "link"],
  [0o14, "socket"],
]);

/** Returns null if the listing is malformed. */
export function entriesIn(listing: Buffer): readonly FileEntry[] | null {
  const text = listing.toString("latin1");
  const entry = /([\da-f]{1,4}) (\d{1,10}) (\d{1,10}) (\d{1,19}) (-?\d{1,20}) \.\/([^/]{1,1024})\/\n/y;
  const entries: FileEntry[] = [];
  while (entry.lastIndex < text.length) {
    const [, bits, uid, gid, bytes, seconds, name = ""] = entry.exec(text) ?? [];
    if (bits === undefined) return null;
    const mode = Number.parseInt(bits, 16);
    entries.push({
      name: nameOf(name),
      type: types.get(mode >> 12) ?? "unknown",
      mode: (mode & 0o7777).toString(8).padStart(4, "0"),
      uid: Number(uid),
      gid: Number(gid),
      bytes: Number(bytes),
      modifiedMs: Number(seconds) * 1_000,
    });
  }
  return entries.sort((one, other) => (one.name < other.name ? -1 : 1));
}

function nameOf(latin1: string): string {
  const bytes = Buffer.from(latin1, "latin1");
  if (isUtf8(bytes)) return bytes.toString();
  return latin1.replaceAll(/[\u0080-\u00ff]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16)}`);
}
