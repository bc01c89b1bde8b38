import { expect, test } from "vitest";
import { OwnIdentity } from "../../../../src/daemon/host/own-identity.ts";
import type { FencedStorage, StoredIdentity } from "../../../../src/log-store/storage.ts";
import type { EpochTrace } from "../../../../src/trace/writing/epoch-trace.ts";

test("simultaneous changes of the identity are all kept, in memory and on disk", async () => {
  let onDisk: Partial<StoredIdentity> = {};
  const storage = {
    async setIdentity(identity: StoredIdentity) {
      await new Promise((resolve) => setImmediate(resolve));
      onDisk = identity;
    },
  } as FencedStorage;
  const stored: StoredIdentity = { nodeId: "n1", name: "n1", clusterId: null, incarnation: 1 };
  const identity = new OwnIdentity(storage, { enter: () => undefined } as unknown as EpochTrace, stored);
  await Promise.all([identity.change({ heldLevel: 4 }), identity.enterCluster("c", 2), identity.markRemoved(9)]);
  const expected = { ...stored, heldLevel: 4, clusterId: "c", epoch: 2, removedAt: 9 };
  expect([identity.stored, onDisk]).toEqual([expected, expected]);
});
