/** What `blixard init` and `blixard join` find out about a machine before they start its daemon. */

import { hasDatabase } from "../../log-store/sqlite.ts";
import { recover } from "../../base/os/expected-errors.ts";
import { missingSoftware, pcObstacles } from "../../drivers/qemu/missing-software.ts";
import { readRecoveryState, withStorage } from "./offline.ts";
import { retirementError } from "./retirement.ts";
import { finishSettingAside, setFormerNodeAside } from "./set-aside.ts";
import { type JoiningNode, seedIsSilent, standingOf } from "./standing.ts";

/** `clusterId` is empty if the node is in none. */
export interface StoredNode extends JoiningNode {
  /** The address at which the cluster looks for the node; null if it is in none. */
  readonly address: string | null;
}

export const machineCheck = { missingSoftware, pcObstacles, storedNode, standingOf, setFormerNodeAside, seedIsSilent };
export type MachineCheck = typeof machineCheck;

/** Returns the node of a data directory on which no daemon runs; null if there is none. */
async function storedNode(dataDir: string): Promise<StoredNode | null> {
  await finishSettingAside(dataDir);
  if (!(await hasDatabase(dataDir))) return null;
  return withStorage(dataDir, async (storage) => {
    const identity = await storage.identity();
    if (identity === undefined) return null;
    const { name, nodeId, addressChanges = [] } = identity;
    const stored = await readRecoveryState(dataDir, storage).catch(recover(null, "NOT_INITIALIZED"));
    const recorded = stored?.recoverable.members.find(({ id }) => id === nodeId)?.address;
    return {
      name,
      nodeId,
      dataDir,
      clusterId: identity.clusterId ?? "",
      epoch: identity.epoch ?? 1,
      retired: identity.retired === undefined ? null : retirementError(identity, identity.retired),
      address: addressChanges.find(({ id }) => id === nodeId)?.to ?? recorded ?? null,
    };
  });
}
