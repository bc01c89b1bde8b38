import { expect, onTestFinished, test, vi } from "vitest";
import { makeLog } from "../../../../src/daemon/host/log.ts";
import { TraceCheck } from "../../../../src/daemon/host/trace-check.ts";
import { eventually } from "../../../system/support/eventually.ts";

/** Starts a check whose process prints these lines and ends with `exit`. */
function checkThatPrints(lines: readonly object[], exit: number): TraceCheck {
  const script = `console.log(${JSON.stringify(lines.map((line) => JSON.stringify(line)).join("\n"))});
    console.error("error: it failed\\nmore");
    ${exit === 0 ? "setInterval(() => {}, 1000)" : `process.exitCode = ${exit}`}`;
  const check = new TraceCheck(
    [process.execPath, "-e", script, "--"],
    makeLog("n1", "error", () => {}),
  );
  onTestFinished(() => check.stop());
  check.start("127.0.0.1:1", "/nowhere");
  return check;
}

const following = { kind: "following", steps: 7, behindMs: 90 };

test.each([
  ["following", [following], 0, { state: "following", lines: 7, behindMs: 90 }],
  [
    "a guest beyond its kill budget",
    [{ ...following, overdue: [{ vm: "web" }], reservations: ["VM web was still alive"], gaps: ["a gap"] }],
    0,
    { state: "following", hasOverdueGuests: true, detail: "VM web was still alive; a gap" },
  ],
  [
    "how far each node is checked",
    [{ ...following, checked: [{ node: "a", seq: 5 }], gaps: ["a gap"] }],
    0,
    { state: "following", nodes: [{ node: "a", seq: 5 }], hasGaps: true },
  ],
  [
    "waiting",
    [{ ...following, waitingFor: ["n3"], silent: [{ name: "n3" }], gaps: ["a gap"] }],
    0,
    { state: "following", detail: "waiting for n3; no answer from n3; a gap" },
  ],
  [
    "a backlog",
    [{ ...following, isCatchingUp: true }],
    0,
    { state: "following", detail: "catching up with the lines from before its start" },
  ],
  [
    "lost lines of a former member, whose name a new one may have",
    [
      {
        ...following,
        gaps: ["the trace of n1 is lost", "a gap"],
        formerGaps: [{ node: "a", text: "the trace of n1 is lost" }],
      },
    ],
    0,
    { state: "following", hasGaps: true, detail: "a gap; some lines of 1 former member were never checked" },
  ],
  [
    "the law of a violation",
    [
      {
        kind: "rejected",
        code: "TRACE_REFUSED",
        error: { message: "refused" },
        explanation: { sentence: "Law: n1 lies." },
      },
    ],
    8,
    { state: "violation", detail: "refused. Law: n1 lies" },
  ],
  [
    "a provisional verdict",
    [{ ...following, without: ["n3"], isFull: true }],
    0,
    {
      state: "following",
      without: ["n3"],
      hasGaps: false,
      detail: expect.stringMatching(
        /^provisionally checked, without the last lines of n3; no free space for more copies/,
      ),
    },
  ],
  [
    "a member that is not checked yet after a violation",
    [{ ...following, resuming: ["n2"] }],
    0,
    { state: "following", resuming: ["n2"], detail: "waiting for the state of n2 after an acknowledged violation" },
  ],
  [
    "a violation",
    [following, { kind: "rejected", code: "TRACE_REFUSED", steps: 9, error: { message: "n1 leads" } }],
    8,
    { state: "violation", lines: 9, detail: "n1 leads" },
  ],
  [
    "a failure",
    [following, { kind: "rejected", code: "TRACE_GAP" }],
    8,
    { state: "failed", detail: "error: it failed" },
  ],
] as const)("the status says: %s", async (_name, lines, exit, status) => {
  const check = checkThatPrints(lines, exit);
  await eventually(() => check.status.state === status.state, 30_000, `the state is ${status.state}`);
  expect(check.status).toMatchObject(status);
});

test("a check that reports nothing any more falls behind", async () => {
  const check = checkThatPrints([following], 0);
  await eventually(() => check.status.state === "following", 30_000, "the state is following");
  const clock = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 3_600_000);
  onTestFinished(() => clock.mockRestore());
  expect(check.status.behindMs).toBeGreaterThan(3_600_000);
});

test.each([
  ["does not exist", "/does/not/exist", "spawn /does/not/exist ENOENT"],
  ["cannot be started at all", "\0", "must be a string without null bytes"],
  ["ends without a word", "/bin/false", "it ended with status 1"],
])("a program that %s is a failure with a reason, and nothing else ends", async (_name, program, reason) => {
  const check = new TraceCheck(
    [program],
    makeLog("n1", "error", () => {}),
  );
  onTestFinished(() => check.stop());
  check.start("127.0.0.1:1", "/nowhere");
  await eventually(() => check.status.state === "failed", 30_000, "the state is failed");
  expect(check.status.detail).toContain(reason);
});
