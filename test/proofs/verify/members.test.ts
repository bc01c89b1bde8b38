/** The members that a node uses, and what only members and workers may do (`spec/Members.tla`). */

import { describe, expect, test } from "vitest";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import type { Files, Line, NewLine } from "../../conformance/sample-files.ts";
import { readCompressed } from "../../upgrade/golden-log.ts";
import { play, stories } from "../simulation/stories.ts";
import { applied, invariantBrokenBy } from "./changed-run.ts";
import { again, consensusOf, RecordedRun } from "./recorded-run.ts";

const invariant = "MembershipAgreedAfterRemove";
const web = { vm: "web", uuid: "uuid-of-web" };

interface Members {
  index: number;
  voters: string[];
  learners: string[];
}

describe.each([
  ["recovery", "Restart"],
  ["members", "BecomeLeader"],
  ["members", "LeaveJoint"],
  ["members", "HandleAppendEntriesRequest"],
  ["long-lease", "InstallSnapshot"],
])("in the story %s, %s is rejected", (story, event) => {
  test.each<[string, (line: Line, members: Members) => unknown]>([
    ["without the members", (line) => delete line["members"]],
    ["with an older configuration", (_, members) => (members.index -= 1)],
    ["with a former voter", (_, members) => members.voters.push("removed")],
    ["with a former learner", (_, members) => members.learners.push("removed")],
    ["with a joint configuration", (line, members) => (line["members"] = { ...members, outgoing: ["removed"] })],
  ])("%s", async (_what, change) => {
    const run = new RecordedRun(story);
    const line = run.last((one) => one.event === event && "members" in one);
    change(line, line["members"] as Members);
    expect(await run.outcome()).toEqual({ kind: "rejected", event, law: invariant });
  });
});

test.each<[string, string, (asked: { kind: string; nodes: string[] }) => unknown]>([
  ["ChangeConfiguration", "of another kind", (asked) => (asked.kind = asked.kind === "remove" ? "demote" : "remove")],
  ["ChangeConfiguration", "that changes nothing", (asked) => Object.assign(asked, { kind: "keep", nodes: [] })],
  ["EnterJoint", "that lets nobody leave", (asked) => (asked.nodes = [])],
])("%s is rejected after a request %s", async (event, _what, change) => {
  const files = play(stories.members);
  change([...files.values()].flat().findLast((line) => line.event === event && "asked" in line)!["asked"] as never);
  expect(await invariantBrokenBy(files)).toBe(invariant);
});

describe("a leader that has committed its own removal", () => {
  /** The leader writes the lines that `steps` makes of its state, in place of `StepDown`. */
  function outcomeOf(steps: (state: ReturnType<typeof consensusOf>, run: RecordedRun) => NewLine) {
    const run = new RecordedRun("members");
    const left = run.first("StepDown");
    const step = steps({ ...consensusOf(left), role: "Leader" }, run);
    run.drop(left);
    run.endWith(left, step);
    return run.outcome();
  }

  const membersOf = (run: RecordedRun): Members => run.first("LeaveJoint")["members"] as Members;

  test.each<[string, Parameters<typeof outcomeOf>[0]]>([
    [
      "ClientRequest",
      (state) => {
        const entries = [{ kind: "command", term: state.term, count: 1 }];
        return { event: "ClientRequest", entries, ...state, lastLogIndex: state.lastLogIndex + 1 };
      },
    ],
    [
      "ChangeConfiguration",
      (state, run) => {
        const { voters, learners } = membersOf(run);
        const change = { event: "ChangeConfiguration", voters, learners, asked: { kind: "keep", nodes: [] } };
        return { ...change, ...state, lastLogIndex: state.lastLogIndex + 1 };
      },
    ],
    ["TransferLeadership", (state, run) => ({ event: "TransferLeadership", to: membersOf(run).voters[0], ...state })],
    ["Removed", (state, run) => ({ event: "Removed", configurationIndex: membersOf(run).index, ...state })],
    [
      "ExpireLease",
      (_, run) => {
        const { node: worker, epoch } = run.first("HoldLease", run.first("LaunchVm").node);
        return { ...again(new RecordedRun("assertion").first("ExpireLease")), worker, epoch };
      },
    ],
  ])("may not write %s", async (event, steps) => {
    expect(await outcomeOf(steps)).toEqual({ kind: "rejected", event, law: invariant });
  });
});

describe("a removed node", () => {
  /** The owner of a running VM learns of its removal, and writes these lines. */
  function outcomeOf(...steps: readonly NewLine[]) {
    const run = new RecordedRun("members");
    const { node } = run.first("LaunchVm");
    run.endWith(run.first("Removed", node), ...steps);
    return run.outcome();
  }

  test("may not let a guest continue", async () => {
    const step = { event: "ContinueVm", ...web, generation: 1 };
    expect(await outcomeOf(step)).toEqual({ kind: "rejected", event: "ContinueVm", law: invariant });
  });

  test("may see its guest end", async () => {
    expect(await outcomeOf({ event: "VmEnded", ...web, how: "lease-expired" })).toEqual({ kind: "accepted" });
  });
});

test.each<[string, string, (launch: Line) => unknown]>([
  ["no node has a lease", "without-leases", (launch) => delete launch["withoutLeases"]],
  ["a cluster with leases claims to have none", "requests", (launch) => (launch["withoutLeases"] = true)],
])("a VM may not start if %s", async (_what, story, change) => {
  const run = new RecordedRun(story);
  change(run.first("LaunchVm"));
  expect(await run.outcome()).toEqual({ kind: "rejected", event: "LaunchVm", law: "AtMostOneOwnerRunning" });
});

describe("the writer of a guest in Ceph has not closed its image", () => {
  const orderlyEnd = (run: RecordedRun, admission: Line): NewLine => {
    const { address } = admission;
    return { ...again(run.first("WriterEnded")), address, orderly: true };
  };
  const rejected = { kind: "rejected", event: "WriterEnded", law: "OneWriter" };

  test("if the end of its lease has killed it", async () => {
    const run = new RecordedRun("ceph-writers");
    // Whether the watchdog or the daemon kills the guest depends on the timing of the story.
    const killed = run.first(
      (line) => line["how"] === "lease-expired" || (line["reason"] === "lease-ended" && line.event === "VmEnded"),
    );
    killed["how"] = "lease-expired";
    delete killed["reason"];
    run.endWith(killed, orderlyEnd(run, run.first("AdmitWriter", killed.node)));
    expect(await run.outcome()).toEqual(rejected);
  });

  test("while it runs", async () => {
    const run = new RecordedRun("ceph-writers");
    const ready = run.first("VmReady");
    run.endWith(
      ready,
      orderlyEnd(
        run,
        run.last((line) => line.event === "AdmitWriter" && line.clock < ready.clock),
      ),
    );
    expect(await run.outcome()).toEqual(rejected);
  });
});

describe("a VM for a worker that was removed, and still has its record and its lease", () => {
  function runAt(level: number, place: "there" | "anywhere" = "there"): Files {
    return play({
      options: { level },
      *steps(it) {
        yield* it.start();
        it.parts.operator.enqueueRemoval(it.owner.id);
        yield* it.until(() => it.parts.operator.idle);
        const spec = { ...it.vm("web")!.spec, name: "late" as Name };
        const node = place === "there" ? { node: it.owner.id } : {};
        yield* it.order({ kind: "vm-create", spec, uuid: "uuid-of-late", start: true, ...node });
      },
    });
  }

  const verdictOf = (files: Files) =>
    verifyLines([...files.values()] as unknown as TraceLine[][], { specDirectory: ownSpecDirectory() });

  test("is refused by the scheduler from level 9 on", async () => {
    const files = runAt(9);
    expect(applied(files, "refusals")).toContainEqual(expect.objectContaining({ code: "NO_CAPACITY" }));
    expect(await verdictOf(files)).toMatchObject({ kind: "accepted", warnings: [] });
  });

  test("is placed there below level 9, with a warning", async () => {
    const warning = /^entry \d+ places VM late on n\d, which entry \d+ has removed$/;
    // The same story, as workers of level 8 have played it.
    const files: Files = new Map(JSON.parse(readCompressed(new URL("placed-at-level-8.json.br", import.meta.url))));
    expect(await verdictOf(files)).toMatchObject({ kind: "accepted", warnings: [expect.stringMatching(warning)] });
  });

  test("is rejected if it is placed there at level 9", async () => {
    const files = runAt(9, "anywhere");
    const changes = applied<{ vm: string; owner: string }>(files, "vmChanges");
    const removed = changes.find(({ vm }) => vm === "web")!.owner;
    for (const change of changes) if (change.vm === "late") change.owner = removed;
    for (const room of applied<{ vm: string; node: string }>(files, "roomChanges"))
      if (room.vm === "late") room.node = removed;
    const sentence = /^MembershipAgreedAfterRemove: n\d applies entry \d+, and places `late` on n\d, which was removed/;
    expect(await verdictOf(files)).toMatchObject({ explanation: { sentence: expect.stringMatching(sentence) } });
  });
});
