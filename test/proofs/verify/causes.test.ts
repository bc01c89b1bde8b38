/** The lines of level 7: terms of leases, reasons of kills, refusals (`Expiries.tla`, `Kills.tla`, `Effects.tla`). */

import { describe, expect, test } from "vitest";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import type { PlantedBug } from "../../../src/sim/planted/planted-bug.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { redaction } from "../../../src/trace/exports/redaction.ts";
import { readSchema } from "../../../src/trace/schema-file.ts";
import { lineProblem } from "../../../src/trace/schema.ts";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { append, type Files, find, isEvent, type Line, type NewLine } from "../../conformance/sample-files.ts";
import { play, stories } from "../simulation/stories.ts";
import { applied, invariantBrokenBy } from "./changed-run.ts";
import { again, RecordedRun } from "./recorded-run.ts";

type StoryName = keyof typeof stories;

const played = new Map(Object.entries(stories).map(([name, story]) => [name as StoryName, play(story)]));
const copyOf = (name: StoryName): Files => structuredClone(played.get(name)!);
const linesOf = (files: Files): Line[] => [...files.values()].flat().sort((one, other) => one.clock - other.clock);

test.each([...played.keys()])("the story %s is accepted", async (name) => {
  expect(linesOf(copyOf(name)).flatMap((line) => lineProblem(line) ?? [])).toEqual([]);
  expect(await invariantBrokenBy(copyOf(name))).toBe("accepted");
});

test.each(["refusals", "kills", "long-lease", "ceph-writers"] as const)(
  "the story %s is accepted after redaction",
  async (name) => {
    const redact = redaction();
    const redacted = (lines: Line[]) => (lines as unknown as TraceLine[]).map(redact) as unknown as Line[];
    expect(await invariantBrokenBy(new Map([...copyOf(name)].map(([node, lines]) => [node, redacted(lines)])))).toBe(
      "accepted",
    );
  },
);

describe("terms of leases", () => {
  test.each([
    ["the former lease", { leaseMs: 3_000, killBudgetMs: 500, failoverAfterMs: 4_250, silentMs: 4_300 }],
    ["no kill budget", { killBudgetMs: 0 }],
  ])("a leader that waits for %s is rejected", async (_what, terms) => {
    const files = copyOf("long-lease");
    const { line } = find(files, isEvent("ExpireLease"));
    expect(line["leaseMs"]).toBe(9_000);
    Object.assign(line, terms);
    expect(await invariantBrokenBy(files)).toBe("AtMostOneOwnerRunning");
  });

  test.each<[string, (line: Line, files: Files) => boolean]>([
    ["a follower ignores longer terms", (line, files) => line.node !== linesOf(files)[0]!.node && isLong(line)],
    ["all nodes leave out the terms when the level is raised", (line) => "causesSince" in line],
    ["all nodes leave out the terms of a new lease", (line) => "leaseChanges" in line],
  ])("%s", async (_what, isMeant) => {
    const files = copyOf("long-lease");
    for (const line of linesOf(files)) if (line.event === "Apply" && isMeant(line, files)) delete line["leaseTerms"];
    expect(await invariantBrokenBy(files)).toBe("VmsAgree");
  });

  const isLong = (line: Line): boolean => JSON.stringify(line["leaseTerms"] ?? []).includes('"leaseMs":9000');
});

describe("kills", () => {
  const web = { vm: "web", uuid: "uuid-of-web" };
  const ended = (more: object = {}): NewLine => ({ event: "VmEnded", ...web, how: "host-kill", ...more });
  const killed = (reason: string): NewLine[] => [{ event: "KillVm", ...web, reason }, ended({ reason })];
  const failed = { event: "ReportVm", ...web, generation: 1, observed: "failed", holdsLease: true };

  /** The owner writes these lines when it has applied that its VM has this state. */
  function invariantWith(lines: readonly NewLine[], observed = "running"): Promise<string> {
    const files = copyOf("requests");
    const { node } = find(files, isEvent("LaunchVm")).line;
    const isApplied = (line: Line) => JSON.stringify(line["vmChanges"] ?? []).includes(`"toObserved":"${observed}"`);
    append(
      files,
      find(files, (line) => line.node === node && isApplied(line)),
      lines,
    );
    return invariantBrokenBy(files);
  }

  test("each kill of the stories has its reason", () => {
    const kills = [...played.values()].flatMap(linesOf).filter(({ event }) => event === "KillVm");
    expect(new Set(kills.map((line) => line["reason"]))).toEqual(
      new Set([
        "requested",
        "unhealthy",
        "start-failed",
        "time-limit",
        "lease-ended",
        "move-over",
        "fence-test",
        "frozen",
      ]),
    );
  });

  test.each<[string, NewLine[]]>([
    ["without a reason", [ended(), failed]],
    ["gently, without a reason", [ended({ how: "host-stop" }), failed]],
    ["and names a reason only afterwards", [ended({ reason: "unhealthy" }), failed]],
    ["as unhealthy, although no health check has failed", [...killed("unhealthy"), failed]],
    [
      "as late, although it has no time limit",
      [{ event: "TimeOutTask", ...web, generation: 1, atMs: 1 }, ...killed("time-limit")],
    ],
    ["as if its lease had ended", [...killed("lease-ended"), failed]],
    ["as if its machine shut down", [ended({ reason: "outside" }), failed]],
    ...["requested", "start-failed", "time-limit", "move-over", "reported-ended", "not-owner", "fence-test"].map(
      (reason): [string, NewLine[]] => [`with the false reason ${reason}`, killed(reason)],
    ),
  ])("a worker with a lease ends a guest %s", async (_how, lines) => {
    expect(await invariantWith(lines)).toBe("NoVmChangeWithoutCommit");
  });

  test("a worker ends a guest that has a deadline as if it had survived an assertion", async () => {
    expect(await invariantWith(killed("survivor"))).toBe("NoVmChangeWithoutCommit");
  });

  test("a pause is no reason to stop a guest", async () => {
    expect(await invariantWith([{ event: "StopVm", ...web, generation: 2 }], "paused")).toBe("NoVmChangeWithoutCommit");
  });

  test.each<[string, NewLine[]]>([
    ["crashes", [ended({ how: "crash" }), failed]],
    ["is unhealthy", [{ event: "DriverDone", ...web, request: "failed-probe" }, ...killed("unhealthy"), failed]],
    ["ends with the shutdown of its machine", [ended({ how: "host-stop", reason: "outside" })]],
  ])("a guest that %s is accepted", async (_what, lines) => {
    expect(await invariantWith(lines)).toBe("accepted");
  });
});

describe("committed entries take effect", () => {
  const lists = ["vmChanges", "leaseChanges", "roomChanges", "diskChanges", "quotaChanges", "leaseTerms"];
  const schema = readSchema() as { $defs: { vmCommand: { properties: { op: { enum: string[] } } } } };

  /** Returns the indices of the entries with this command. */
  function entriesWith(files: Files, op: string): number[] {
    return linesOf(files).flatMap((line) => {
      const entries = line.event === "ClientRequest" ? (line["entries"] as { command?: { op: string } }[]) : [];
      const first = Number(line["lastLogIndex"]) - entries.length + 1;
      return entries.flatMap(({ command }, at) => (command?.op === op ? [first + at] : []));
    });
  }

  /** Returns a run that ends when the leader applies such a command without its effect. */
  function ignoring(op: string, refusal?: object): Files {
    for (const name of played.keys()) {
      const files = copyOf(name);
      const items = (line: Line, list: string) => (line[list] ?? []) as { index?: number; since?: number }[];
      const changed = lists.flatMap((list) => applied<{ index?: number }>(files, list).map(({ index }) => index));
      const index = entriesWith(files, op).find((one) => changed.includes(one));
      if (index === undefined || name === "long-lease") continue;
      const line = linesOf(files).find((one) => one.event === "Apply" && Number(one["index"]) >= index)!;
      for (const list of lists) {
        line[list] = items(line, list).filter((item) => (item.index ?? item.since) !== index);
        if (list !== "vmChanges" && items(line, list).length === 0) delete line[list];
      }
      if (refusal !== undefined) line["refusals"] = [{ index, ...refusal }];
      append(
        files,
        find(files, (one) => one === line),
        [],
      );
      return files;
    }
    throw new Error(`no story has a ${op} with an effect`);
  }

  test.each(schema.$defs.vmCommand.properties.op.enum)("%s may not be ignored", async (op) => {
    expect(await invariantBrokenBy(ignoring(op))).toBe("CommittedEntriesTakeEffect");
  });

  test.each<[string, object]>([
    ["vm-stop", { code: "WRONG_STATE" }],
    ["vm-stop", { code: "NOT_FOUND" }],
    ["vm-stop", { since: 15 }],
    ["vm-delete", { code: "NOT_FOUND" }],
    ["vm-delete", { code: "NOT_FOUND", uuid: "uuid-of-web" }],
    ["vm-restart", { code: "NO_CAPACITY" }],
    ["vm-report", { code: "CONFLICT" }],
    ["lease-expire", { code: "CONFLICT" }],
  ])("%s may not be refused with %j", async (op, refusal) => {
    expect(await invariantBrokenBy(ignoring(op, refusal))).toBe("CommittedEntriesTakeEffect");
  });

  test("each refusal and each repeated request has a line", () => {
    const refusals = applied<object>(new Map([["n1", copyOf("refusals").get("n1")!]]), "refusals");
    expect(refusals).toMatchObject([
      { code: "NOT_FOUND" },
      { since: expect.any(Number) },
      { code: "REQUEST_ID_REUSED" },
      { code: "WRONG_STATE" },
      { code: "NOT_FOUND", uuid: "uuid-of-a-former-web" },
    ]);
  });

  test("a follower may not have another reason than the leader", async () => {
    const files = copyOf("refusals");
    const line = linesOf(files).findLast((one) => "refusals" in one)!;
    (line["refusals"] as { code: string }[])[0]!.code = "SESSION_EXPIRED";
    expect(await invariantBrokenBy(files)).toBe("VmsAgree");
  });
});

describe("after a committed restart", () => {
  /** Returns the story without the end of the first process and the launch of the second one. */
  function withoutNewProcess(): RecordedRun {
    const run = new RecordedRun("requests");
    const stop = run.first("StopVm");
    const launch = run.first((line) => line["request"] === "launch" && line.clock > stop.clock);
    const skipped = run.all((line) => line.clock >= stop.clock && line.clock <= launch.clock, stop.node);
    run.drop(...skipped.filter((line) => "vm" in line));
    return run;
  }

  test("the former process may not be reported as the new one", async () => {
    const rejection = { kind: "rejected", event: "ReportVm", law: "CommittedEntriesTakeEffect" };
    expect(await withoutNewProcess().outcome()).toEqual(rejection);
  });

  test("the former process may not count as ready", async () => {
    const run = withoutNewProcess();
    const { generation } = run.all("VmReady")[2]!;
    const report = run.first((line) => line.event === "ReportVm" && line["generation"] === generation);
    run.drop(report);
    run.endWith(report, again(run.all("VmReady")[2]!));
    expect(await run.outcome()).toEqual({ kind: "rejected", event: "VmReady", law: "CommittedEntriesTakeEffect" });
  });
});

test.each([
  ["carries out", false, []],
  [
    "ignores",
    true,
    [expect.stringMatching(/^n\d has applied the request to pause VM web \(generation 2\), and had neither/)],
  ],
])("the verdict has a warning only for an ignored pause: the owner %s one", async (_, isIgnored, warnings) => {
  const vmEffects: PlantedBug["vmEffects"] = (_node, effects) =>
    effects.filter(({ kind }) => !isIgnored || kind !== "pause");
  const files = play({
    options: { seconds: 90, planted: { name: "pause-ignored", caughtBy: [], vmEffects } },
    *steps(it) {
      yield* it.start();
      yield* it.order({ kind: "vm-pause", name: "web" as Name });
      yield 65_000;
    },
  });
  const traces = [...files.values()] as unknown as TraceLine[][];
  expect(await verifyLines(traces, { specDirectory: ownSpecDirectory() })).toMatchObject({
    kind: "accepted",
    warnings,
  });
});

describe("a request to a driver", () => {
  const isAsked = (request: string) => (line: Line) => line.event === "AskDriver" && line["request"] === request;
  const isRunning = (line: Line): boolean => line.event === "ReportVm" && line["observed"] === "running";
  const unasked = "NoVmChangeWithoutCommit";
  const twice = "AtMostOneOwnerRunning";

  test.each<[string, string, string, (line: Line) => boolean, string]>([
    ["pause", "for a guest that should run", "requests", isRunning, unasked],
    ["stop", "without a reason", "requests", isRunning, unasked],
    ["launch", "for a second process", "requests", isRunning, twice],
    ["remove-deadline", "for a VM that is not pinned", "requests", isRunning, twice],
    ["send-memory", "without a migration", "requests", isRunning, twice],
    ["fetch-memory", "into a guest that runs", "requests", isRunning, twice],
    ["resume", "for a guest that should be paused", "requests", ({ event }) => event === "PauseVm", unasked],
    ["resume", "at the source of a migration", "live-migrations", ({ event }) => event === "SuspendVm", twice],
    ["resume", "at the target before the hand-over", "live-migrations", ({ event }) => event === "ReceiveVm", unasked],
  ])("%s is rejected %s", async (request, _, story, after, law) => {
    const run = new RecordedRun(story);
    const generation = request === "launch" ? { generation: 1 } : {};
    run.endWith(run.first(after), { event: "AskDriver", vm: "web", uuid: "uuid-of-web", request, ...generation });
    expect(await run.outcome()).toEqual({ kind: "rejected", event: "AskDriver", law });
  });

  test("to stop the source of a live migration is rejected without force, which would let its guest run", async () => {
    const files = play(stories["live-migrations"]);
    const isDiscard = (line: Line, at: number, all: Line[]): boolean =>
      isAsked("stop")(line) && all[at - 1]?.["reason"] === "move-over";
    const stops = [...files.values()].flatMap((lines) => lines.filter(isDiscard));
    expect(new Set(stops.map((line) => line["force"]))).toEqual(new Set([true]));
    for (const stop of stops) stop["force"] = false;
    expect(await invariantBrokenBy(files)).toBe(twice);
  });

  test.each([
    ["launch", "ReportVm"],
    ["pause", "PauseVm"],
    ["resume", "ObserveGuest"],
  ])("without the request to %s, its result is rejected", async (request, event) => {
    const run = new RecordedRun("requests");
    run.drop(run.first(isAsked(request)));
    expect(await run.outcome()).toEqual({ kind: "rejected", event, law: unasked });
  });
});

describe("results of drivers", () => {
  test.each([
    ["live-migrations", "send-memory", "SuspendVm", "AtMostOneOwnerRunning"],
    ["live-migrations", "fetch-memory-and-disk", "ReceiveVm", "AtMostOneOwnerRunning"],
    ["copies", "link-copy", "SyncCopy", "InSyncHasFlushed"],
    ["ceph-writers", "fence-writers", "WritersFenced", "OneWriter"],
  ])("in %s, a worker claims the result of %s without the answer of its driver", async (story, request, event, law) => {
    const run = new RecordedRun(story);
    run.drop(run.first((line) => line.event === "DriverDone" && line["request"] === request));
    expect(await run.outcome()).toEqual({ kind: "rejected", event, law });
  });
});

describe("requests about disks", () => {
  test.each([
    ["make-volume", "NoStaleStart"],
    ["copy-volume", "InSyncMeansAll"],
    ["sync-replica", "InSyncMeansAll"],
    ["mirror-volume", "InSyncMeansAll"],
    ["unlink-copy", "InSyncHasFlushed"],
    ["delete-copy", "NeverDeleteLast"],
    ["remove-directory", "NeverDeleteLast"],
  ])("the home of a disk that is being resynced sends %s, and says nothing else", async (request, law) => {
    const run = new RecordedRun("copies");
    const synced = run.first((line) => line.event === "SyncCopy");
    run.endWith(synced, { event: "AskDriver", vm: synced["vm"], uuid: synced["uuid"], request });
    expect(await run.outcome()).toEqual({ kind: "rejected", event: "AskDriver", law });
  });

  test.each(["make-volume", "delete-image"])("a worker sends %s for an image that is in use", async (request) => {
    const run = new RecordedRun("ceph-writers");
    const admitted = run.first((line) => line["request"] === "let-write");
    const { vm, uuid, image } = admitted as Line & Record<string, string>;
    run.endWith(admitted, { event: "AskDriver", vm, uuid, image, request });
    expect(await run.outcome()).toEqual({ kind: "rejected", event: "AskDriver", law: "ImageHasEntry" });
  });
});
