/** Finds the backups of a list that cannot be restored, because a file on which they build is not in that list. */

import { basename } from "node:path";
import { beside } from "./file-store.ts";

export interface BrokenChain {
  /** The name of the missing file. Absent: the chain is whole, or a head cannot be read. */
  readonly lacks?: string;
}

/** `base` is a name in the same folder. */
export function withBrokenChains<File extends { readonly file: string; readonly base?: string | null }>(
  files: readonly File[],
): readonly (File & BrokenChain)[] {
  const bases = new Map(files.map(({ file, base }) => [file, base ? beside(file, base) : file]));
  return files.map((one) => {
    const chain = new Set([one.file]);
    for (const link of chain) chain.add(bases.get(link) ?? link);
    const missing = [...chain].find((link) => !bases.has(link));
    return missing === undefined ? one : { ...one, lacks: basename(missing) };
  });
}
