/** Each rule of level 10 about the arguments of requests, and about what was read back, rejects a lie. */

import { describe, expect, test } from "vitest";
import type { Line, NewLine } from "../../conformance/sample-files.ts";
import { RecordedRun } from "./recorded-run.ts";

type Wanted = (line: Line) => boolean;

const is =
  (event: string, request?: string): Wanted =>
  (line) =>
    line.event === event && line["request"] === request;
const asked = (request: string): Wanted => is("AskDriver", request);
const having =
  (wanted: Wanted, field: string): Wanted =>
  (line) =>
    wanted(line) && field in line;
const endsResync = having(is("ObserveLink"), "unsentBytes");

const about = ({ vm, uuid }: Line) => ({ vm, uuid });
const runs = (line: Line, cause = "RESUME"): NewLine => ({
  event: "ObserveGuest",
  ...about(line),
  cause,
  status: "running",
});

const unasked = "NoVmChangeWithoutCommit";
const twice = "AtMostOneOwnerRunning";
const unflushed = "InSyncHasFlushed";

describe.each(["RESUME", "connection"])("a guest that runs by QEMU's %s", (cause) => {
  test.each<[string, string, Wanted, string]>([
    ["while a user has it paused", "requests", is("PauseVm"), unasked],
    ["at the source of a live migration", "live-migrations", is("SuspendVm"), twice],
    ["at the target before the hand-over", "live-migrations", is("ReceiveVm"), twice],
    ["before Ceph admits it", "ceph-writers", asked("launch"), "OneWriter"],
    ["before it is linked with its replica", "copies", having(asked("launch"), "linkedSince"), unflushed],
    ["while it is held for the successor of its replica", "successor", is("SyncCopy"), unflushed],
    ["with the link to the replica that is replaced", "successor", asked("swap-link"), unflushed],
  ])("is rejected %s", async (_when, story, after, law) => {
    const run = new RecordedRun(story);
    const line = run.last(after);
    run.endWith(line, runs(line, cause));
    expect(await run.outcome()).toEqual({ kind: "rejected", event: "ObserveGuest", law });
  });
});

describe("a pause that the driver has made by itself", () => {
  async function outcomeOf(pause: string, resume: object) {
    const run = new RecordedRun("requests");
    const line = run.first(is("VmReady"));
    const stop = { ...runs(line, "STOP"), status: "paused", pauses: [pause] };
    run.endWith(line, stop, { ...runs(line), ...resume });
    return run.outcome();
  }

  test.each([
    ["disk-error", unflushed],
    ["link-work", unflushed],
    ["lease-end", twice],
  ])("for %s needs its end as the reason of the RESUME", async (pause, law) => {
    expect(await outcomeOf(pause, { ended: [pause] })).toEqual({ kind: "accepted" });
    expect(await outcomeOf(pause, {})).toEqual({ kind: "rejected", event: "ObserveGuest", law });
  });

  test.each([
    ["lost-writes", unflushed],
    ["fenced", "OneWriter"],
  ])("for %s never ends", async (pause, law) => {
    expect(await outcomeOf(pause, { ended: [pause] })).toEqual({ kind: "rejected", event: "ObserveGuest", law });
  });
});

test("a guest that continues alone after a failed write is rejected until its replica is excluded", async () => {
  const run = new RecordedRun("stamps");
  const stop = run.first((line) => line.event === "ObserveGuest" && line["status"] === "io-error");
  run.endWith(stop, runs(stop));
  expect(await run.outcome()).toEqual({ kind: "accepted" });
  run.endWith(stop, { event: "ObserveLink", ...about(stop), files: ["own"], threshold: 1 }, runs(stop));
  expect(await run.outcome()).toEqual({ kind: "rejected", event: "ObserveGuest", law: unflushed });
});

test("a suspended guest that shuts down is rejected, because it has run", async () => {
  const run = new RecordedRun("live-migrations");
  const end = run.last((line) => line.event === "VmEnded" && line["reason"] === "move-over");
  end["how"] = "host-stop";
  expect(await run.outcome()).toEqual({ kind: "rejected", event: "VmEnded", law: twice });
});

describe("a resync", () => {
  test.each<[string, string, object, string]>([
    ["copies", "a quorum of one", { threshold: 1 }, "ObserveLink"],
    ["copies", "another file in the place of the volume", { files: ["other", "replica"] }, "ObserveLink"],
    ["copies", "the link of another row", { since: 1 }, "DriverDone"],
    ["copies", "unsent data", { unsentBytes: 65_536 }, "DriverDone"],
    ["successor", "unsent data", { unsentBytes: 65_536 }, "DriverDone"],
  ])("in the story %s is rejected with %s", async (story, _what, fields, event) => {
    const run = new RecordedRun(story);
    Object.assign(run.last(endsResync), fields);
    expect(await run.outcome()).toEqual({ kind: "rejected", event, law: unflushed });
  });

  test.each(["copies", "successor"])("in the story %s is rejected without the block graph", async (story) => {
    const run = new RecordedRun(story);
    run.drop(run.last(endsResync));
    expect(await run.outcome()).toEqual({ kind: "rejected", event: "DriverDone", law: unflushed });
  });

  test("is rejected if the guest runs during the last round", async () => {
    const run = new RecordedRun("copies");
    const link = run.first(endsResync);
    const stop = run.last((line) => line["cause"] === "STOP" && line.clock < link.clock);
    Object.assign(stop, { status: "running", pauses: [] });
    expect(await run.outcome()).toEqual({ kind: "rejected", event: "DriverDone", law: unflushed });
  });
});

describe("a step that destroys data", () => {
  const lost = "NeverDeleteLast";

  test.each([
    { run: 1, tick: 0 },
    { run: 0, tick: 0 },
  ])("is rejected if the file that stays has the stamp %j", async (stays) => {
    const run = new RecordedRun("stamps");
    run.last("DestroyData")["stays"] = stays;
    expect(await run.outcome()).toEqual({ kind: "rejected", event: "DestroyData", law: lost });
  });

  const leavesPool = { event: "DestroyData", step: "leave-pool", ground: "superseded", leaves: { run: 3, tick: 5 } };

  test.each<[object, boolean]>([
    [{ ...leavesPool, stays: { run: 3, tick: 5 } }, true],
    [{ ...leavesPool, stays: { run: 3, tick: 4 } }, false],
    [{ event: "DestroyFile", step: "delete-snapshot", file: "snapshot" }, true],
    [{ event: "DestroyFile", step: "delete-snapshot", file: "volume" }, false],
    [{ event: "DestroyFile", step: "free", file: "volume" }, true],
    [{ event: "DestroyFile", step: "free", file: "snapshot" }, false],
  ])("%j is accepted: %s", async (fields, isAccepted) => {
    const run = new RecordedRun("stamps");
    const last = run.first("SyncCopy");
    const line = { ...about(last), ...fields } as unknown as NewLine;
    run.endWith(last, line);
    expect(await run.outcome()).toEqual(
      isAccepted ? { kind: "accepted" } : { kind: "rejected", event: line.event, law: lost },
    );
  });
});

describe("an argument", () => {
  const stranger = ["192.0.2.1:0/1"];

  test.each<[string, object, string, string]>([
    ["launch", { linkedSince: 1 }, "copies", unflushed],
    ["launch", { image: "another" }, "ceph-writers", "OneWriter"],
    ["permit-freeze", { epoch: 1 }, "freezes", twice],
    ["check-volume", { hasRun: false }, "copies", "NoStaleStart"],
    ["take-equal-mark", { since: 1 }, "copies", unflushed],
    ["link-copy", { since: 1 }, "copies", unflushed],
    ["complete-successor", { since: 1 }, "successor", unflushed],
    ["fence-writers", { addresses: stranger }, "ceph-writers", "OwnerIsNotFenced"],
    ["let-write", { addresses: stranger }, "ceph-writers", "OneWriter"],
  ])("of %s is rejected if it is %j", async (request, fields, story, law) => {
    const run = new RecordedRun(story);
    Object.assign(run.last(asked(request)), fields);
    expect(await run.outcome()).toEqual({ kind: "rejected", event: "AskDriver", law });
  });

  test.each<[string, object, string, string, string]>([
    ["link-copy", { since: 1 }, "copies", "DriverDone", unflushed],
    ["complete-successor", { since: 1 }, "successor", "SyncCopy", unflushed],
    ["fence-writers", { addresses: stranger }, "ceph-writers", "WritersFenced", "OneWriter"],
  ])("of a successful %s that is %j does not support the claim", async (request, fields, story, event, law) => {
    const run = new RecordedRun(story);
    Object.assign(run.first(is("DriverDone", request)), fields);
    expect(await run.outcome()).toEqual({ kind: "rejected", event, law });
  });
});
