/** Reads what the guest reports about a path beside its files (`reader-init.ts`). All of it is untrusted text. */

import { shortened } from "../../values/printable.ts";

export interface LeftOut {
  readonly path: string;
  readonly why: string;
}

export interface Holes {
  /** What the holes of all files would add to a plain archive. */
  readonly bytes: number;
  /** The file with the largest ones. */
  readonly path: string;
}

/** The guest puts these before a complaint: find quotes the path, and the others end it with a colon. */
const complaint = /^(?:\S*find: '(.*)'|stat: can't stat '(.*)'|(?:\S*tar|reparse): (.*?)): (.+)$/;
const summary = /Exiting with failure status due to previous errors$/;

/** Returns each path once. A line that is not understood counts, too. */
export function leftOutIn(problems: string): readonly LeftOut[] {
  const found = new Map<string, string>();
  for (const line of problems.split("\n").filter((text) => text !== "" && !summary.test(text))) {
    const [, byFind, byStat, other, why = line] = complaint.exec(line) ?? [];
    const path = shortened((byFind ?? byStat ?? other ?? "(unknown)").replace(/^\.\//, ""), 300);
    if (!found.has(path)) found.set(path, shortened(why, 200));
  }
  return [...found].map(([path, why]) => ({ path, why }));
}

/** Returns null for a report that is not understood. */
export function holesIn(report: string): Holes | null {
  const [, bytes, path = ""] = /^(\d{1,20}) (.*)/.exec(report) ?? [];
  return bytes === undefined ? null : { bytes: Number(bytes), path: shortened(path, 300) };
}
