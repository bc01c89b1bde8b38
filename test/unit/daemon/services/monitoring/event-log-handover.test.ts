/** A removal waits for a copy of the history that is under way, and for nothing else. */

import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import { withHandover } from "../../../../../src/daemon/services/monitoring/event-log-handover.ts";

const voters = ["a", "b", "c"].map((id) => ({ id, name: id, address: `${id}:1` }));
const silent = () => Promise.reject(new UserError("UNREACHABLE", "no answer"));
const copying = async () => ({ isDone: false, isCopying: true });
const done = async () => ({ isDone: true, isCopying: false });
const full = async () => ({ isDone: false, isCopying: false });

/** Node `a` removes itself, and the others give these answers. */
function remove(answers: Record<string, () => Promise<object>>) {
  const state = { scalars: new Map([["eventFloor", 10]]) };
  const parts = {
    groupMember: {
      state,
      raft: { self: "a", configurations: [{ index: 1, configuration: { voters, learners: [] } }] },
    },
    requests: { clock: () => 0 },
    dialNode: (node: string) => ({ cluster: { copyHistory: answers[node] }, close() {} }),
  };
  const handlers = withHandover(parts as never, { removeMember: async () => "removed" } as never);
  return handlers.removeMember({ node: "a" } as never, { deadlineMs: 10_000 } as never);
}

test("a removal is refused while the remaining voters still copy the history", async () => {
  await expect(remove({ b: copying, c: silent })).rejects.toMatchObject({ code: "CHANGE_PENDING" });
});

test("one complete copy is enough", async () => {
  expect(await remove({ b: copying, c: done })).toBe("removed");
});

test("dead voters and full disks do not block a removal", async () => {
  expect(await remove({ b: silent, c: full })).toBe("removed");
});
