import { expect, test } from "vitest";
import { regionWarnings } from "../../../../src/client/cluster/region-warnings.ts";

/** The first member leads. Each has a region and a round trip. */
function warningsFor(...voters: readonly (readonly [string, number])[]): string {
  const members = voters.map(([region, roundTripMs], at) => ({
    id: `${at}`,
    name: `n${at}`,
    role: "voter",
    region,
    roundTripMs,
  }));
  const learner = { id: "x", name: "x", role: "learner", region: "moon", roundTripMs: 3_000 };
  return regionWarnings({ leaderId: "0", electionTimeoutMs: 1_000, members: [...members, learner] } as never).join(
    "\n",
  );
}

test("voters in exactly two regions are a risk", () => {
  expect(warningsFor(["eu", 0], ["us", 1], ["eu", 1])).toContain("in two regions, eu and us");
  expect([warningsFor(["eu", 0], ["us", 1], ["ap", 1]), warningsFor(["eu", 0], ["", 1], ["", 1])]).toEqual(["", ""]);
});

test("the election timeout must last ten round trips to another region", () => {
  expect(warningsFor(["eu", 0], ["us", 100], ["ap", 200])).toMatch(
    /^n2 answers the leader after 200 ?ms.* 2(\.0)? ?s or more$/,
  );
  expect([warningsFor(["eu", 0], ["us", 100], ["ap", 1]), warningsFor(["", 0], ["", 500])]).toEqual(["", ""]);
});
