/** A node that was removed from the cluster may still have a worker and a lease, but never starts a VM again. */

import { expect, test } from "vitest";
import { memberPlacementLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { applyMembers } from "../../../../../../src/core/state-machine/state/group-events.ts";
import { create, StateLog, worker } from "../../state-log.ts";

test.each([
  [memberPlacementLevel - 1, "n2"],
  [memberPlacementLevel, "n1"],
])("at level %i, with the larger worker removed, a VM goes to %s", (level, owner) => {
  const log = StateLog.started(level);
  log.accept(worker("n1"));
  log.accept(worker("n2", { cpus: 16, memoryMib: 4_096 }));
  const members = ["n1", "n2"].map((id) => ({ id, name: id, address: `${id}:7100`, role: "voter" }) as const);
  applyMembers(log.state, { index: ++log.index, timeMs: log.timeMs }, members, members.slice(0, 1));
  log.accept(create("db"));
  expect(log.state.vms.get("db")?.owner).toBe(owner);
});
