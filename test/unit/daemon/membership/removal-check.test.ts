import { expect, test } from "vitest";
import { askingTimes, membersToAsk } from "../../../../src/daemon/membership/removal-check.ts";
import type { Configuration } from "../../../../src/core/raft/configuration.ts";

const member = (id: string) => ({ id, name: id, address: `${id}:7001` });
const configuration = (voters: string[], learners: string[] = []) => ({
  voters: voters.map(member),
  learners: learners.map(member),
});
const asked = (leader: string | null, ...known: Configuration[]) =>
  membersToAsk(known, "n1", leader).map(({ id }) => id);

test("a node also asks the members that only its log names, because its committed state can be older", () => {
  expect(asked(null, configuration(["n1"]), configuration(["n1", "n2"], ["n3"]))).toEqual(["n2", "n3"]);
});

test("a node asks each member once", () => {
  expect(asked(null, configuration(["n1", "n2"]), configuration(["n2", "n3"]))).toEqual(["n2", "n3"]);
});

test("a member that still has its leader asks only voters", () => {
  expect(asked("n2", configuration(["n2"], ["n1", "n3"]))).toEqual(["n2"]);
  expect(asked("n2", configuration(["n2"], ["n3"]))).toEqual(["n2", "n3"]);
});

test.each([3, 7, 40, 100])("without a leader, at most seven of %i members ask in any second", (size) => {
  const ids = Array.from({ length: size }, (_, at) => `n${at + 1}`);
  const times = ids.map((id) => askingTimes(configuration(ids.slice(0, 5), ids.slice(5)), id));
  for (let nowMs = 1_000; nowMs <= 60_000; nowMs += 1_000) {
    const asking = times.filter(({ firstMs, againMs }) => nowMs >= firstMs && (nowMs - firstMs) % againMs === 0);
    expect(asking.length).toBeGreaterThan(0);
    expect(asking.length).toBeLessThanOrEqual(7);
  }
});
