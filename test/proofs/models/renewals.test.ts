/** One round confirms many renewals (`spec/MCRenewals.tla`), and each condition of it is needed. */

import { expect, test } from "vitest";
import { exploreRenewals, violationOf } from "./seeded-raft.ts";

test("no lease counts from a later time than its leader assumes", () => {
  const { violation, complete, distinct } = exploreRenewals();
  expect({ violation, complete }).toEqual({ violation: undefined, complete: true });
  expect(distinct).toBeGreaterThan(1_000);
});

test.each([
  {
    what: "a round confirms a renewal that has arrived after its beginning",
    from: '![w].at = "waiting"',
    to: '![w].at = IF At("round") = {} THEN "waiting" ELSE "round"',
  },
  { what: "a learner counts for a round", from: "acks \\cap Followers", to: "acks" },
  { what: "a lease counts from its answer", from: "![w] = renewal[w].sent]", to: "![w] = now]" },
  { what: "acknowledgements also count for the next round", from: "acks'    = {}", to: "acks' = acks" },
])("the model finds that $what", ({ from, to }) => {
  expect(violationOf(exploreRenewals({ file: "MCRenewals", from, to }))).toBe("LeaderCountsLater");
});
