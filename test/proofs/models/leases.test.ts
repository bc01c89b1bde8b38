import { expect, test } from "vitest";
import { exploreLease, type Planted, violationOf } from "./seeded-raft.ts";

/** Invariants. */
const never = ["NeverTwo", "LapsedRunNothing"];

/** Planted mistakes that let a VM run twice, or on a worker whose lease has ended. */
const mistakes: readonly (Planted & { readonly what: string; readonly time?: number })[] = [
  {
    what: "a worker is declared failed before its lease has certainly ended",
    file: "MCLease",
    from: "now - heard[w] >= FailoverAfter",
    to: "now - heard[w] >= LeaseTime",
  },
  {
    what: "the drift of clocks is ignored",
    file: "MCLease",
    from: "now - heard[w] >= FailoverAfter",
    to: "now - heard[w] >= LeaseTime + KillBudget",
  },
  {
    what: "the time to end a VM is ignored",
    file: "MCLease",
    from: "now - heard[w] >= FailoverAfter",
    to: "now - heard[w] >= LeaseTime + Drift",
  },
  {
    what: "a lease begins when the answer arrives",
    file: "MCLease",
    from: "![w] = renewal.sent + LeaseTime + Drift]",
    to: "![w] = now + LeaseTime + Drift]",
    time: 5,
  },
  {
    what: "a worker renews a lease that it knows to be expired",
    file: "MCLease",
    from: "/\\ IsHeld(Known, w) /\\ Known[w].epoch = renewal.epoch",
    to: "",
    time: 5,
  },
  {
    what: "the leader renews a lease that it has declared expired",
    file: "MCLease",
    from: "    /\\ w \\notin deciding\n",
    to: "",
    time: 5,
  },
  {
    what: "a new leader does not wait for leases of its predecessor",
    file: "MCLease",
    from: "/\\ heard'    = [w \\in Server |-> now]",
    to: "/\\ heard'    = [w \\in Server |-> 0]",
    time: 5,
  },
  {
    what: "a VM moves before the lease of its owner has expired",
    file: "Cluster",
    from: "/\\ IsExpired(held, vm.owner)\n",
    to: "/\\ TRUE\n",
  },
  {
    what: "a VM is started after the end of the lease",
    file: "MCLease",
    from: "holding[w] # 0 /\\ now < until[w]",
    to: "holding[w] # 0",
  },
];

test("with correct lease times no VM runs twice, also if the leader changes at any time", () => {
  const result = exploreLease();
  expect(result.violation).toBeUndefined();
  expect(result.complete).toBe(true);
  expect(result.distinct).toBeGreaterThan(5_000);
}, 900_000);

test("in the instance the other worker eventually runs the VM", () => {
  expect(
    violationOf(
      exploreLease({ file: "MCLease", from: "LapsedRunNothing ==", to: "LapsedRunNothing == ~(Runs(b)) /\\" }),
    ),
  ).toBe("LapsedRunNothing");
}, 900_000);

test("lease times that violate the inequality are refused", () => {
  const { violation } = exploreLease({
    file: "MCLease",
    from: "ASSUME FailoverAfter >=",
    to: "ASSUME FailoverAfter >= 1 +",
  });
  expect(violation?.kind).not.toBeUndefined();
}, 300_000);

test.each(mistakes)(
  "$what",
  ({ time = 4, ...mistake }) => {
    expect(never).toContain(violationOf(exploreLease(mistake, time)));
  },
  900_000,
);
