/** Reads from the server until when backups can be restored: until the first lock in their chain ends. */

import { inParallel } from "../../base/serial-queue.ts";
import { timeIn } from "../backups/schedule-values.ts";
import type { FoundBackup } from "./backup-search.ts";
import type { HeadFacts } from "./file-heads.ts";
import { beside } from "./file-store.ts";

export interface ChainLock {
  /** 0: a file of the chain is missing, or has no lock. Null: unknown. Absent: the target has no locks. */
  readonly lockedUntilMs?: number | null;
}

const readsAtOnce = 16;

export async function withChainLocks<File extends FoundBackup & HeadFacts>(
  files: readonly File[],
): Promise<readonly (File & ChainLock)[]> {
  const links = new Map<string, { readonly endMs: number | null; readonly base: string | null }>();
  const inLockedBuckets = files.filter(({ lock }) => lock !== undefined);
  await inParallel(inLockedBuckets, readsAtOnce, async ({ file, lock, base, origin }) => {
    const endMs = origin === null ? null : ((await lock?.readEndMs()) ?? null);
    links.set(file, { endMs, base: base && beside(file, base) });
  });
  const endOfChain = (file: string): number | null => {
    const chain = new Set([file]);
    for (const link of chain) chain.add(links.get(link)?.base ?? link);
    const ends = [...chain].map((link) => (links.has(link) ? links.get(link)?.endMs : 0));
    return ends.every((endMs) => typeof endMs === "number") ? Math.min(...ends) : null;
  };
  return files.map((one) => (one.lock === undefined ? one : { ...one, lockedUntilMs: endOfChain(one.file) }));
}

/** A restored cluster is a new epoch, whose schedules leave the files of the former one alone. */
export async function unrenewedLockNotes(state: FoundBackup | undefined): Promise<readonly string[]> {
  const endMs = await state?.lock?.readEndMs();
  if (state === undefined || !endMs) return [];
  const until = `that of this backup lasts until ${timeIn(state.zone, endMs)} in ${state.zone}`;
  return [
    `the restored cluster does not renew the locks of former backups; ${until}. See \`blixard backup list --from\``,
  ];
}
