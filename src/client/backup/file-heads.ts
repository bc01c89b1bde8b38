/** Reads from the heads of backups who has written them, and what proves their order. */

import { inParallel } from "../../base/serial-queue.ts";
import type { DatedFile } from "../../core/retention/backup-order.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import type { FileStore } from "./file-store.ts";
import { headOf, type Origin, originIn, positionIn } from "./schedule-folder.ts";

export interface HeadFacts extends Pick<DatedFile, "base" | "position"> {
  /** Null: the head cannot be read. */
  readonly origin: Origin | null;
}

const readsAtOnce = 16;

export async function withHeads<File extends { readonly store: FileStore; readonly file: string }>(
  files: readonly File[],
): Promise<readonly (File & HeadFacts)[]> {
  const read: (File & HeadFacts)[] = [];
  await inParallel(files.entries(), readsAtOnce, async ([at, file]) => {
    read[at] = { ...file, ...(await factsOf(file.store, file.file)) };
  });
  return read;
}

/** Ignores unreadable heads; the restore reports them. */
async function factsOf(store: FileStore, path: string): Promise<HeadFacts> {
  const head = await headOf(store, path).catch(fallBack(null, "UserError", "absent"));
  if (head?.blixard === undefined) return { origin: null, base: null };
  return { origin: originIn(head), base: head.base?.file ?? null, position: positionIn(head) };
}
