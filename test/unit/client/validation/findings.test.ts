/** How `cluster validate` gets from its observations to an outcome. */

import { describe, expect, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { traceFinding } from "../../../../src/cli/checks/validation-traces.ts";
import { validationAnswer } from "../../../../src/cli/views/cluster/validation-view.ts";
import { type ClockReading, clockResults } from "../../../../src/client/validation/clock-check.ts";
import { fenceFinding } from "../../../../src/client/validation/fence-check.ts";
import { blocksOnDisk, missingBlocks } from "../../../../src/client/validation/numbered-blocks.ts";
import { countsIn, withLoss } from "../../../../src/client/validation/packet-loss.ts";
import { networkFinding } from "../../../../src/client/validation/pair-checks.ts";
import { type MachineFacts, powerCutRefusal } from "../../../../src/client/validation/power-cut-guard.ts";
import { cutFinding, singleInstanceFinding } from "../../../../src/client/validation/power-cut.ts";
import {
  type CheckResult,
  failed,
  type Finding,
  findingOf,
  passed,
  skipped,
  warning,
} from "../../../../src/client/validation/results.ts";
import type { Verdict } from "../../../../src/checker/verify/verdict.ts";

test.each([
  ["TIMEOUT", "warning"],
  ["NO_LEADER", "warning"],
  ["NO_CAPACITY", "skipped"],
  ["DRIVER_FAILED", "failed"],
] as const)("a check that ends with %s is %s", (code, outcome) => {
  expect(findingOf(new UserError(code, "why"), { check: "boot", nodes: ["n1"] }).outcome).toBe(outcome);
});

const boot = (finding: Finding): CheckResult => ({ check: "boot", nodes: ["n1"], ...finding });
const other = (finding: Finding): CheckResult => ({ check: "worker", nodes: ["n2"], ...finding });
const timedOut = other(findingOf(new UserError("TIMEOUT", "why"), { check: "worker", nodes: [] }));

test.each<[string, readonly CheckResult[], string, boolean]>([
  ["all checks have passed", [boot(passed("")), other(passed(""))], "passed", true],
  ["one is skipped", [boot(passed("")), other(skipped(""))], "warning", true],
  ["another worker is drained", [boot(passed("")), other(warning("", ""))], "warning", true],
  ["there is no result", [], "incomplete", false],
  ["no guest was tried", [other(passed(""))], "incomplete", false],
  ["no guest had capacity", [boot(skipped(""))], "incomplete", false],
  ["a check has timed out", [boot(passed("")), timedOut], "incomplete", false],
  ["one has failed, too", [boot(failed("", "")), timedOut], "failed", false],
  ["one has failed, and no guest was tried", [other(failed("", ""))], "failed", false],
])("the outcome of a run if %s", (_title, checks, outcome, ok) => {
  expect(validationAnswer(checks, 0).json).toMatchObject({ outcome, ok });
});

test("one cause is printed once, and the conclusion says why a run is incomplete", () => {
  const checks = ["n1", "n2"].map((node, at): CheckResult => {
    const error = new UserError("TIMEOUT", `validate-0123abcd-${at} is slow`);
    return { check: "boot", nodes: [node], ...findingOf(error, { check: "boot", nodes: [node] }) };
  });
  const text = validationAnswer(checks, 0).text((_, plain) => plain) ?? "";
  expect([text.match(/is slow/g), text.match(/next:/g)]).toEqual([["is slow"], ["next:"]]);
  expect(text).toMatch(/boot n2 +for the same reason\n[^]*is incomplete after .*, because 2 checks did not finish/);
});

test("pings that arrive only in parts show a reduced MTU", () => {
  const counters = (parts: number, pings: number): string =>
    `Ip: ReasmReqds FragOKs\nIp: 0 ${parts}\nIcmp: InEchoReps OutEchos\nIcmp: ${pings} ${pings}\n`;
  const fragmented = [0, 9].map((parts) => countsIn(counters(0, 0) + counters(parts, 9)).isFragmented);
  expect(fragmented).toEqual([false, true]);
});

test.each([
  [500, "passed", 0],
  [499, "warning", 0.2],
  [450, "failed", 10],
])("%i replies to 500 pings are %s", (replies, outcome, lossPercent) => {
  const counters = (received: number, sent: number): string =>
    `Ip: Forwarding\nIp: 2\nIcmp: InEchoReps OutEchos\nIcmp: ${received} ${sent}\nIcmpMsg: InType0\nIcmpMsg: 9\n`;
  const counts = countsIn(counters(7, 9) + counters(7 + replies, 509));
  expect(withLoss(passed(""), counts)).toMatchObject({ outcome, figures: { lossPercent } });
  expect(() => countsIn(counters(7, 9).repeat(2))).toThrow("was not measured");
});

test("the text ends with the failures, their machines and the next step", () => {
  const checks = [
    { check: "replica", nodes: ["n1", "n2"], ...failed("no connection", "Open the ports.") },
    { check: "boot", nodes: ["n1"], ...passed("up") },
  ] as const;
  expect(
    validationAnswer(checks, 2_000)
      .text((_, text) => text)
      ?.split("\n"),
  ).toEqual([
    "passed   boot n1          up",
    "failed   replica n1 → n2  no connection",
    "                          next: Open the ports.",
    "",
    expect.stringMatching(/has failed after 2.*: 1 passed, 0 with a warning, 0 skipped, 1 failed \(replica n1 → n2\)/),
  ]);
});

describe("clocks", () => {
  /** The last readings follow after 100 s by the clock of the command. `change` applies to that of the first node. */
  function outcomes(speeds: readonly number[], change: Partial<ClockReading> = {}): string {
    const at = (ms: number, more: Partial<ClockReading>) =>
      new Map(
        speeds.map((speed, node) => {
          const clocks = { leaseClockMs: ms * speed, monotonicMs: ms * speed, timeMs: ms };
          return [
            `n${node}`,
            { boot: "a", driftPermille: 50, askedMs: ms - 2, answeredMs: ms + 2, ...clocks, ...(node === 0 && more) },
          ];
        }),
      );
    return clockResults(at(0, {}), at(100_000, change))
      .map(({ outcome }) => outcome)
      .join(" ");
  }

  test.each<[string, number[], Partial<ClockReading>, string]>([
    ["a small drift passes", [1, 1.02, 0.99], {}, "passed passed passed"],
    ["a fast clock fails alone", [1, 1.5, 1], {}, "passed failed passed"],
    ["a slow clock of leases fails", [1, 1, 1], { leaseClockMs: 90_000 }, "failed passed passed"],
    ["the command on the wrong machine blames that machine", [1, 0.67, 0.67], {}, "failed passed passed"],
    ["a wrong clock of the command does not matter", [2, 2, 2], {}, "passed passed passed"],
    ["the command decides between two nodes", [1, 1.5], {}, "skipped failed"],
    ["the strictest setting counts", [1, 1.01, 1], { driftPermille: 1 }, "passed failed passed"],
    ["a very late answer is no failure", [1, 1, 1], { answeredMs: 150_000 }, "warning warning warning"],
    ["a reboot is no drift", [1, 1, 1], { boot: "b", leaseClockMs: 5 }, "skipped passed passed"],
    ["one clock proves nothing", [1], {}, "skipped"],
  ])("%s", (_title, speeds, change, expected) => expect(outcomes(speeds, change)).toBe(expected));
});

test.each([
  ["killed", 5_000, true, "passed"],
  ["killed", 5_001, true, "warning"],
  ["killed", 0, false, "failed"],
  ["survived", 21_000, true, "failed"],
  ["disturbed", 0, false, "warning"],
] as const)("a fenced guest: %s, %i ms late, watchdog %s, is %s", (outcome, lateMs, works, expected) => {
  expect(fenceFinding({ outcome, lateMs, killBudgetMs: 5_000 }, works).outcome).toBe(expected);
});

test.each([
  ["full", "blocked", "passed", undefined],
  ["full", "checksums", "warning", "advice"],
  ["full", "reduced-mtu", "failed", "advice"],
  ["small", "small-mtu", "failed", "advice"],
  ["none", "blocked", "failed", "advice"],
  ["none", "absent", "failed", "Open UDP port 7100 between the nodes."],
] as const)("pings of size %s beside the finding %s are %s", (answered, kind, outcome, next) => {
  const finding = networkFinding({ mtu: 1380, answered }, [{ kind, text: "cause", next: "advice" }]);
  expect([finding.outcome, finding.next]).toEqual([outcome, next]);
});

test("a block is missing unless the disk has it, or the one that has replaced it", () => {
  expect(missingBlocks("m 0\nother 1\nm 2\nm 30", { mark: "m", count: 4 })).toEqual([1, 3]);
  const wrapped = Array.from({ length: blocksOnDisk }, (_, at) => `m ${at < 5 ? at + blocksOnDisk : at}`).join("\n");
  expect(missingBlocks(wrapped, { mark: "m", count: blocksOnDisk + 3 })).toEqual([]);
  expect(missingBlocks(wrapped, { mark: "m", count: blocksOnDisk + 6 })).toEqual([blocksOnDisk + 5]);
});

describe("the power-cut drill", () => {
  const empty = {
    name: "n4",
    hostsCommand: false,
    votesIn: [],
    cephDaemons: [],
    workloads: 0,
    snapshots: 0,
    disks: [],
  };

  test.each<[Partial<MachineFacts>, string]>([
    [{ hostsCommand: true }, "this command depends on it"],
    [{ votesIn: ["shard-1"] }, "it votes in shard-1"],
    [{ cephDaemons: ["ceph-mon"] }, "it runs ceph-mon"],
    [{ workloads: 2 }, "it has 2 workloads"],
    [{ snapshots: 1 }, "it has 1 snapshot"],
    [{ disks: ["db"] }, "it has disks or copies of db"],
  ])("is refused for %o", (facts, reason) => {
    expect(powerCutRefusal(empty)).toBeNull();
    expect(powerCutRefusal({ ...empty, ...facts })?.message).toBe(`do not cut the power of n4: ${reason}`);
  });

  test("counts neither a shutdown nor a pulled network cable as a cut", () => {
    expect(cutFinding(true, "unknown").outcome).toBe("passed");
    expect(cutFinding(false, "lease-expired").outcome).toBe("warning");
    for (const how of ["host-stop", "host-kill", "signal"]) expect(cutFinding(true, how).outcome).toBe("warning");
  });

  test("fails if the former guest writes after the failover", () => {
    expect(singleInstanceFinding(9, 5, passed("", { overdueGuests: 0 })).outcome).toBe("failed");
  });

  const overdue = [{ node: "n1", name: "n1", vm: "db", uuid: "u", overdueMs: 9_000, killBudgetMs: 5_000 }];

  test.each([
    [{ kind: "accepted" }, "passed", "passed"],
    [{ kind: "accepted", gaps: [{}] }, "warning", "passed"],
    [{ kind: "accepted", overdue }, "warning", "warning"],
    [{ kind: "undecided" }, "warning", "warning"],
    [{ kind: "rejected", code: "TRACE_GAP" }, "warning", "warning"],
    [{ kind: "rejected", code: "INVARIANT_VIOLATED" }, "failed", "warning"],
  ])("the verdict %j is %s, and %s for the single instance", (verdict, ofTraces, ofInstance) => {
    const traces = traceFinding({ steps: 9, what: "why", ...verdict } as unknown as Verdict, []);
    expect([traces.outcome, singleInstanceFinding(1, 5, traces).outcome]).toEqual([ofTraces, ofInstance]);
  });
});
