import { expect, test } from "vitest";
import type { TraceLine } from "../../../../src/trace/event.ts";
import { OpenRequests } from "../../../../src/checker/verify/open-requests.ts";

const web = { vm: "web", uuid: "u", generation: 2 };
const wish = (toDesired: string, toObserved: string, more = {}) => ({
  event: "Apply",
  vmChanges: [{ ...web, owner: "a", toDesired, toObserved, ...more }],
});
const at = (seconds: number, more = {}) => ({ event: "AcknowledgeRound", localMs: seconds * 1000, ...more });
const stop = wish("stopped", "running");

function warnings(...lines: object[]): string[] {
  const requests = new OpenRequests();
  return lines.flatMap((line) => requests.add({ group: "meta", node: "a", ...line } as TraceLine, "n1"));
}

test.each([
  ["stop", stop],
  ["stop", wish("deleted", "paused")],
  ["pause", wish("paused", "running")],
  ["resume", wish("running", "paused")],
])("a request to %s gets one warning after a minute", (action, request) => {
  expect(warnings(request, at(5), at(64))).toEqual([]);
  expect(warnings(request, at(5), at(65), at(200))).toEqual([
    `n1 has applied the request to ${action} VM web (generation 2), and had neither carried it out nor reported why 60 s later`,
  ]);
});

test.each([
  ["the worker has asked the guest to shut down", { event: "StopVm", ...web }],
  ["the process has ended", { event: "VmEnded", ...web }],
  ["the worker has reported", { event: "ReportVm", ...web }],
  ["a newer request has taken it back", wish("running", "running", { generation: 3 })],
  ["the VM has another owner", wish("stopped", "running", { owner: "b" })],
  ["the worker has lost its lease", { event: "LoseLease" }],
])("there is no warning if %s", (_, line) => {
  expect(warnings(stop, at(0), line, at(1), at(100))).toEqual([]);
});

test("a report about an earlier generation, or a change of a setting, does not end the wait", () => {
  expect(warnings(stop, at(0), { event: "ReportVm", ...web, generation: 1 }, stop, at(60))).toHaveLength(1);
});

test("only the clock of the owner counts", () => {
  expect(warnings(stop, at(0), at(100, { node: "b" }))).toEqual([]);
  expect(warnings(stop, { event: "ReadIndex", sentMs: 0 }, at(60))).toHaveLength(1);
});

test("a learner shows its clock in the lines about deadlines, and two clocks are never compared", () => {
  const deadline = (seconds: number) => ({ event: "SetDeadline", askedMs: seconds * 1000 });
  expect(warnings(stop, at(0), deadline(500), deadline(559))).toEqual([]);
  expect(warnings(stop, deadline(500), deadline(560))).toHaveLength(1);
});

test("after a restart, the minute begins when the daemon holds its lease", () => {
  const rows = { event: "RestoreRows", vms: [{ ...web, owner: "a", desired: "stopped", observed: "running" }] };
  const restarted = [stop, at(0), { event: "Restart" }, rows, at(0), at(100), { event: "HoldLease" }, at(101)];
  expect(warnings(...restarted, at(160))).toEqual([]);
  expect(warnings(...restarted, at(161))).toHaveLength(1);
});
