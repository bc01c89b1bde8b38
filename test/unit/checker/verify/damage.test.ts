import { afterEach, beforeEach, expect, test } from "vitest";
import { damageReport, damageText } from "./damage.ts";
import { RingTrace, specDirectory } from "./ring-trace.ts";

let trace: RingTrace;
beforeEach(() => (trace = new RingTrace()));
afterEach(() => trace.remove());

test("damages of a line are made, checked and counted", async () => {
  const run = trace
    .create("n1")
    .pass("n1", "n2")
    .receiveToken("n2", "n1")
    .pass("n2", "n1")
    .receiveToken("n1", "n2")
    .writeCount("n1", 2)
    .done();
  const report = await damageReport({ run, specDirectory, module: "TokenTrace" });
  const rows = report.byKind;
  // The last line may be missing, because the run may have ended before it.
  expect(rows["drop"]).toEqual({ made: 6, rejected: 5 });
  expect(rows["duplicate"]).toEqual({ made: 6, rejected: 6 });
  expect(rows["swap"]).toEqual({ made: 4, rejected: 4 });
  // With hidden damage, the specification of the ring must detect steps in the wrong order, repeated steps and missing
  // ones.
  expect(rows["hidden swap"]).toEqual({ made: 4, rejected: 4 });
  expect(
    new Set(report.accepted.filter(({ kind, hidden }) => kind === "duplicate" && hidden).map(({ name }) => name)),
  ).toEqual(new Set(["hidden duplicate AdvanceCommitIndex"]));
  const noticed = ["to", "from", "node", "event", "seq", "group", "incarnation"];
  const accepted = new Set(
    report.accepted.filter(({ kind }) => kind === "field").map(({ name }) => name.split(".").at(-1)!),
  );
  for (const field of noticed) expect(accepted, field).not.toContain(field);
  expect(damageText(report)).toContain(`${report.rejected} of ${report.total} damages rejected`);
  expect(report.rejected + report.accepted.length).toBe(report.total);
});

test("a sample is spread over all damages", async () => {
  const run = trace.create("n1").pass("n1", "n2").receiveToken("n2", "n1").done();
  const report = await damageReport({ run, specDirectory, module: "TokenTrace", most: 20 });
  expect(report.total).toBe(20);
  expect(Object.keys(report.byKind).length).toBeGreaterThan(2);
});
