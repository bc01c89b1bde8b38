import { expect, test } from "vitest";
import { confirmedTransfer } from "../../../../../src/daemon/services/cluster/leader-transfer.ts";
import type { ServiceParts } from "../../../../../src/daemon/services/service-parts.ts";

/** n1 steps down for n2. This node then learns of these leaders, each in a later term. */
function transfer(to: string | null, ...leaders: readonly (string | null)[]): Promise<string> {
  const raft = { leader: "n1" as string | null, currentTerm: 1 };
  const later = [...leaders];
  const nextChange = async () => {
    if (later.length > 0) Object.assign(raft, { leader: later.shift(), currentTerm: raft.currentTerm + 1 });
  };
  const parts = { groupMember: { raft }, requests: { transfer: async () => "n2", nextChange } };
  return confirmedTransfer(parts as unknown as ServiceParts, to, 200);
}

test("a transfer succeeds when the wanted node leads, or any other one if the leader has chosen", async () => {
  expect([await transfer("n2", null, "n2"), await transfer(null, null, "n3")]).toEqual(["n2", "n3"]);
});

test.each([
  ["n2", [null, "n3"], "FAILED"],
  ["n2", [null, "n1"], "FAILED"],
  [null, [null, "n1"], "FAILED"],
  ["n2", [], "FAILED"],
  ["n2", [null], "NO_LEADER"],
])("a transfer to %s fails if the leaders are %j", async (to, leaders, code) => {
  await expect(transfer(to, ...leaders)).rejects.toMatchObject({ code });
});
