/** Determines the identity of this node (row M7). */

import { randomUUID } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import type { Storage, StoredIdentity } from "../../log-store/storage.ts";
import type { DaemonConfig } from "./config.ts";
import { isRemovalDoubtful, removedError } from "./false-removal.ts";
import { loadGroup } from "./load-group.ts";

/**
 * Returns the identity stored in the data directory, with a new incarnation. A new directory gets a random id, which is
 * never used again. If the identity has `removedAt`, the caller must call `revokeRemoval`.
 */
export async function identify(storage: Storage, config: DaemonConfig): Promise<StoredIdentity> {
  const stored = await storage.identity();
  if (stored !== undefined && stored.name !== config.name) {
    throw new UserError(
      "DATA_DIR_FOREIGN",
      `${config.dataDir} belongs to node ${stored.name} (${stored.nodeId}), not to ${config.name}`,
      {
        next: `Start with --id ${stored.name}, or with another --data-dir.`,
      },
    );
  }
  if (stored?.unfinished === true) {
    throw new UserError("WRONG_STATE", `a recovery of ${config.dataDir} was interrupted`, {
      node: stored.nodeId,
      next: "Run `blixard cluster recover` on it again; after an interrupted `cluster restore`, restore into another directory.",
    });
  }
  if (stored?.removedAt !== undefined) {
    const meta = await loadGroup(storage, "meta");
    if (!isRemovalDoubtful(stored, meta.stored)) throw removedError(stored);
  }
  const before = stored ?? { nodeId: randomUUID(), name: config.name, clusterId: null, incarnation: 0 };
  const incarnation = before.incarnation + 1;
  const identity = { ...before, incarnation, ...programSince(before, incarnation, config.newestLevel) };
  await storage.setIdentity(identity);
  return identity;
}

/**
 * Returns the time since which only programs that support the newest level have run here. An older program does not
 * update `program.incarnation`, so a difference from the former incarnation shows that one has run.
 */
function programSince(
  { program, incarnation: former }: StoredIdentity,
  incarnation: number,
  most: number,
): Pick<StoredIdentity, "program"> {
  if (!(most > 1)) return {};
  const sinceMs = program?.most === most && program.incarnation === former ? program.sinceMs : Date.now();
  return { program: { most, sinceMs, incarnation } };
}
