/** `cluster readdress --data-dir`: gives a stopped node new addresses of members, by which it finds them again. */

import { present } from "../../base/assert.ts";
import { openKeys } from "../host/connections.ts";
import { type WantedAddress, addressChanges, requireVacated } from "./addresses.ts";
import { readRecoveryState, withStorage } from "../host/offline.ts";

export interface ChangedAddress {
  readonly nodeId: string;
  readonly name: string;
  readonly formerAddress: string;
  readonly address: string;
}

/** Stores the changes beside the log, which only a leader may extend. They replace those of an earlier call. */
export function readdressIn(dataDir: string, wanted: readonly WantedAddress[]): Promise<readonly ChangedAddress[]> {
  return withStorage(dataDir, async (storage) => {
    const { identity, recoverable } = await readRecoveryState(dataDir, storage);
    const { members } = recoverable;
    const keys = await openKeys(dataDir, identity.nodeId);
    const nameOf = (id: string): string =>
      present(
        members.find((one) => one.id === id),
        "a member has changed",
      ).name;
    const changes = addressChanges(members, wanted, keys.own !== null);
    await Promise.all(changes.map((change) => requireVacated(change, nameOf(change.id), keys)));
    await storage.setIdentity({ ...identity, addressChanges: changes.length === 0 ? undefined : changes });
    return changes.map(({ id, from, to }) => ({ nodeId: id, name: nameOf(id), formerAddress: from, address: to }));
  });
}
