/** An outage ends no lease, and delays no failover for ever (`spec/MCOutages.tla`). Each condition is needed. */

import { expect, test } from "vitest";
import { exploreInstance, violationOf } from "./seeded-raft.ts";

test.each([
  { Workers: "{a, b, c}", Restarting: "{c}" },
  { Workers: "{a, b, c}", Restarting: "{}" },
  { Workers: "{a, b}", Restarting: "{}" },
])("the laws hold for the workers $Workers, with long leases for $Restarting", (constants) => {
  const { violation, complete, distinct } = exploreInstance("MCOutages", undefined, constants);
  expect({ violation, complete }).toEqual({ violation: undefined, complete: true });
  expect(distinct).toBeGreaterThan(50);
});

test.each([
  {
    what: "only workers past their failover time count",
    from: "~Suspends",
    to: "~IsMajority({v \\in held : silence[v] >= FailoverOf(v)})",
    law: "OutageKeepsLeases",
  },
  {
    what: "the first workers that return end the wait for the others",
    from: "/\\ grace[w] \\in {0, NoGrace} /\\ ~Suspends",
    to: "/\\ ~Suspends",
    law: "OthersGetWholeTime",
  },
  {
    what: "the grace runs during an outage",
    from: "THEN FailoverAfter ELSE grace[w])",
    to: "THEN FailoverAfter ELSE IF grace[w] \\in {0, NoGrace} THEN grace[w] ELSE grace[w] - 1)",
    law: "OthersGetWholeTime",
  },
  {
    what: "each outage gives a new grace",
    from: "IsSilent(w) /\\ grace[w] = NoGrace THEN",
    to: "IsSilent(w) THEN",
    law: "DeadWorkerFailsOver",
  },
  {
    what: "a worker within a long lease counts as overdue",
    from: "Suspends == IsOutage",
    to: "Suspends == IsMajority({w \\in held : IsSilent(w)})",
    law: "SingleFailureIsFast",
  },
  {
    what: "half of the workers are an outage",
    from: "Suspends == IsOutage",
    to: "Suspends == 2 * Cardinality({w \\in held : IsOverdue(w)}) >= Cardinality(held)",
    law: "SingleFailureIsFast",
  },
])("the model finds that $what", ({ from, to, law }) => {
  expect(violationOf(exploreInstance("MCOutages", { file: "MCOutages", from, to }))).toBe(law);
});
