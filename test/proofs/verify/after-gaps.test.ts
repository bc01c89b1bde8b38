/**
 * A gap excuses only what lies in it (row T4). For each thing that the specification tolerates after `Resume`, a step
 * that the missing lines cannot explain is rejected, and one that they can explain is not.
 */

import { describe, expect, test } from "vitest";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import type { Line, NewLine } from "../../conformance/sample-files.ts";
import { stories } from "../simulation/stories.ts";
import { again } from "./recorded-run.ts";
import { RunWithGap, type Story } from "./run-with-gap.ts";

/** n1 leads in term 2, and VMs begin on n2. */
const [n1 = "", n2 = "", n3 = ""] = [1, 2, 3].map((number) => `00000000-0000-4000-8000-00000000000${number}`);
const web = { vm: "web", uuid: "uuid-of-web" };
const clocks = { localMs: 1_000_000, heardMs: 1_000_000 };
const { requests, refusals, recovery, "live-migrations": moves, "ceph-writers": ceph } = stories;

const failover: Story = {
  *steps(it) {
    yield* it.start();
    yield 500;
    const repair = it.isolate(it.owner);
    yield* it.untilVm(({ owner, observed }) => owner !== it.owner.id && observed === "running");
    repair();
    yield* it.until(() => it.state.leases.get(it.owner.id)?.held === true);
    yield 500;
  },
  options: { raft: { keepEntries: 2 } },
};

type Edit = (run: RunWithGap) => unknown;
type Lie = readonly [what: string, rejected: string, story: Story, edit: Edit];

/** Returns a test of a line `Resume`: its first VM has this state. */
const hasVm = (observed: string) => (state: Line) => (state["vms"] as Line[])[0]?.["observed"] === observed;

async function rejects(...[, event, story, edit]: Lie): Promise<void> {
  const run = new RunWithGap(story);
  edit(run);
  const { rejected, report } = await run.outcome();
  expect(rejected, report).toBe(event);
}

describe("messages", () => {
  /** n2 has only followed. At the end of the run, n3 takes a step that leaves its state as it is. */
  const fromFollower =
    (content: NewLine): Edit =>
    (run) => {
      run.gap(n2);
      run.add(n3, { ...run.stateOf(n3), ...content });
    };
  const sent = { from: n2, messageTerm: 2 };
  const heartbeat = { prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0, success: true, matchIndex: 0 };
  const ballot = { lastLogIndexAsked: 0, lastLogTermAsked: 0, transfer: false, granted: false, ...clocks };

  /** The leader resumes with an entry that no other node has got. */
  function leadsAlone(run: RunWithGap): number {
    const state = run.gap(n1, (line) => hasVm("running")(line) && line["lastLogIndex"] !== line["commitIndex"]);
    const commitIndex = Number(state["commitIndex"]);
    run.endAt(state);
    for (const node of [n2, n3]) run.silence(node, (line) => Number(line["lastLogIndex"]) > commitIndex);
    return commitIndex;
  }

  /** Ends the run at a state of the leader, and returns that and the state of n2 before it. */
  function calmEnd(run: RunWithGap): readonly [Line, Line] {
    const state = run.all(n1, "Resume").findLast((line) => line["lastLogIndex"] === line["commitIndex"])!;
    run.endAt(state);
    return [state, run.all(n2, "Resume").at(-1)!];
  }

  test.each<Lie>([
    ...[
      { event: "HandleAppendEntriesRequest", ...sent, ...heartbeat },
      { event: "HandleRequestVoteRequest", ...sent, ...ballot },
      { event: "HandleTimeoutNowRequest", ...sent, term: 3, role: "Candidate" },
      { event: "AcknowledgeRound", from: n2, round: 999, promiseMs: 0, localMs: clocks.localMs },
      { event: "AskReadIndex", to: n2 },
    ].map((line): Lie => [`${line.event} that makes a follower the leader`, line.event, requests, fromFollower(line)]),
    [
      "a commit of the entries that a leader has resumed with, without a quorum",
      "AdvanceCommitIndex",
      requests,
      (run) => {
        const commitIndex = leadsAlone(run) + 1;
        run.add(n1, { event: "AdvanceCommitIndex", ...run.stateOf(n1), commitIndex });
      },
    ],
    [
      "another entry than the leader has resumed with",
      "HandleAppendEntriesRequest",
      requests,
      (run) => {
        const prevLogIndex = leadsAlone(run);
        const entries = [{ kind: "noop", term: 2, count: 1 }];
        const message = { ...heartbeat, from: n1, messageTerm: 2, prevLogIndex, prevLogTerm: 2, entries };
        const after = { ...run.stateOf(n2), matchIndex: prevLogIndex + 1, lastLogIndex: prevLogIndex + 1 };
        run.add(n2, { event: "HandleAppendEntriesRequest", ...message, ...after });
      },
    ],
    [
      "an acknowledgement of an entry in whose place the follower has another",
      "HandleAppendEntriesResponse",
      requests,
      (run) => {
        const [, state] = calmEnd(run);
        const matchIndex = Number(state["commitIndex"]) + 1;
        const entries = [{ kind: "command", term: 1, count: 1 }];
        run.gapBefore(run.add(n2, { ...again(state), entries, lastLogIndex: matchIndex }));
        const leader = { ...run.stateOf(n1), lastLogIndex: run.stateOf(n1).lastLogIndex + 1 };
        run.add(n1, { event: "ClientRequest", entries: [{ kind: "command", term: 2, count: 1 }], ...leader });
        run.add(n1, { event: "HandleAppendEntriesResponse", ...sent, success: true, matchIndex, ...leader });
      },
    ],
    [
      "a read with the index of a round that the leader has not begun",
      "ServeForwardedRead",
      requests,
      (run) => {
        const index = run.gapBefore(calmEnd(run)[0])["commitIndex"];
        const state = run.stateOf(n3);
        run.add(n3, { event: "AskReadIndex", to: n1, ...state });
        const grant = { from: n1, messageTerm: 2, round: 999, index: Math.min(Number(index), state.commitIndex) };
        run.add(n3, { event: "ServeForwardedRead", ...grant, ...state });
      },
    ],
    [
      "a read whose round only a node of an earlier term can have confirmed",
      "ServeRead",
      requests,
      (run) => {
        const [leader, follower] = calmEnd(run);
        const round = Number(leader["round"]) + 1;
        run.add(n1, { event: "ReadIndex", round, sentMs: clocks.localMs, ...run.stateOf(n1) });
        run.gapBefore(run.add(n2, { ...again(follower), term: 1, leader: "" }));
        run.add(n1, { event: "ServeRead", round, index: leader["commitIndex"], ...run.stateOf(n1) });
      },
    ],
    [
      "a snapshot of entries that nobody has committed",
      "InstallSnapshot",
      requests,
      fromFollower({ event: "InstallSnapshot", index: 999, snapshotTerm: 2, leader: n1, commitIndex: 999 }),
    ],
    [
      "members from an entry that no line has shown, after the node has caught up",
      "HandleAppendEntriesRequest",
      requests,
      (run) => {
        for (const node of [n1, n2, n3]) run.gap(node, hasVm("running"));
        run.all(n3, "HandleAppendEntriesRequest").at(-1)!["members"] = { index: 12, voters: [n3], learners: [] };
      },
    ],
  ])("%s is rejected", rejects);
});

describe("processes and leases", () => {
  const report = (observed: string, generation: number) => ({ event: "ReportVm", ...web, generation, observed });
  const ready = (generation: number) => ({ event: "VmReady", ...web, generation });
  const killed = (reason: string) => ({ event: "VmEnded", ...web, how: "host-kill", reason });

  /** n2 resumes while the VM has this state, and later writes `content` in the place of its first such line. */
  const instead =
    (observed: string | undefined, [event, fields]: readonly [string, object?], content: NewLine): Edit =>
    (run) => {
      run.gap(n2, observed === undefined ? undefined : hasVm(observed));
      run.replace(run.first(n2, event, fields), content);
    };

  const afterRestart =
    (content: NewLine): Edit =>
    (run) => {
      run.gapBefore(run.first(n2, "Restart", { incarnation: 2 }));
      run.replace(run.first(n2, "HoldLease", { incarnation: 2 }), content);
    };

  const withoutExpiry = (run: RunWithGap): void => run.drop(run.first(n1, "ExpireLease"));

  const bondEnds: Story = {
    *steps(it) {
      const name = "web" as Name;
      yield* it.start({ failover: "never" });
      yield* it.order({ kind: "vm-set", name, settings: { failover: "lease" } });
      yield* it.order({ kind: "vm-pause", name }, "paused");
    },
  };

  test.each<Lie>([
    ...[
      ...["VmReady", "AdoptVm", "ContinueVm", "StopVm"].map((event) => ({ ...ready(1), event })),
      { event: "KillVm", ...web, reason: "start-failed" },
      killed("start-failed"),
      report("starting", 1),
      report("running", 1),
      { ...report("failed", 1), timedOut: true },
    ].map((line): Lie => {
      const what = `${Object.values(line).join(" ")} of a VM from after the gap that was never launched`;
      return [what, line.event, requests, instead(undefined, ["LaunchVm"], line)];
    }),
    [
      "a guest whose process from the gap has ended since",
      "VmReady",
      requests,
      instead("running", ["LaunchVm", { generation: 4 }], ready(4)),
    ],
    [
      "a guest that was stopped at the end of the gap",
      "VmReady",
      refusals,
      instead("stopped", ["LaunchVm", { generation: 3 }], ready(3)),
    ],
    [
      "the reported end of a process that lives",
      "ReportVm",
      requests,
      instead("running", ["VmEnded"], report("failed", 4)),
    ],
    [
      "a second process beside one that lives",
      "LaunchVm",
      requests,
      instead("running", ["VmEnded"], { event: "LaunchVm", ...web, generation: 4, once: true }),
    ],
    [
      "the end of a lease while a process lives",
      "LoseLease",
      requests,
      instead("running", ["VmEnded"], { event: "LoseLease", epoch: 9 }),
    ],
    [
      "a stop that no entry has asked for",
      "VmEnded",
      requests,
      (run) => {
        run.endAt(run.gap(n2, hasVm("running")));
        run.add(n2, killed("requested"));
      },
    ],
    ["a kill that the former daemon has asked for", "VmEnded", recovery, afterRestart(killed("unhealthy"))],
    ["a lease that the new daemon has not renewed", "ReportVm", recovery, afterRestart(report("running", 1))],
    ...["AskLease", "LoseLease"].map((event): Lie => {
      const line = { event, epoch: event === "AskLease" ? 9 : 1 };
      return [`${event} against a later HoldLease`, event, requests, instead(undefined, ["LaunchVm"], line)];
    }),
    [
      "an entry that reports the end of a process that lives",
      "ClientRequest",
      requests,
      (run) => {
        run.gap(n2, hasVm("starting"));
        run.endAt(run.first(n2, "VmReady"));
        const command = { op: "vm-report", ...web, node: n2, start: false, generation: 1, observed: "failed" };
        const entries = [{ kind: "vm", term: 2, count: 1, command }];
        const lastLogIndex = run.stateOf(n1).lastLogIndex + 1;
        run.add(n1, { event: "ClientRequest", entries, ...run.stateOf(n1), lastLogIndex });
      },
    ],
    ...Object.entries<Edit>({
      "the worker has a gap": (run) => run.gap(n2, hasVm("running")),
      "the leader has a gap": (run) => run.gap(n1, hasVm("running")),
      "the last lines of the worker are lost": (run) => {
        run.silence(n2, ({ event }) => event === "KillVm");
        run.lost.push(n2);
      },
    }).map(([what, edit]): Lie => {
      const lie: Edit = (run) => [edit(run), withoutExpiry(run)];
      return [`an expiry that no leader has waited for, if ${what}`, "ClientRequest", failover, lie];
    }),
    ...[n1, n2].map((node): Lie => {
      const lie: Edit = (run) => {
        run.gap(node);
        run.endAt(run.first(n1, "ReceiveVm"));
        run.drop(run.all(n2, "SuspendVm").at(-1)!);
      };
      return [`memory that nobody has sent, if n${node.at(-1)} has a gap`, "ReceiveVm", moves, lie];
    }),
    [
      "an entry that ends the bond of a process without a deadline",
      "Apply",
      bondEnds,
      (run) => {
        run.gap(n3);
        run.endAt(run.all(n1, "Apply").find((line) => JSON.stringify(line).includes('"toObserved":"paused"'))!);
        for (const change of run.applied("vmChanges")) if (change["toObserved"] === "paused") delete change["bond"];
      },
    ],
  ])("%s is rejected", rejects);
});

describe("disks and images", () => {
  const without =
    (node: string, observed: string | undefined, ...events: readonly string[]): Edit =>
    (run) => {
      run.gap(node, observed === undefined ? undefined : hasVm(observed));
      run.drop(...events.flatMap((event) => run.all(node, event)));
    };

  test.each<Lie>([
    [
      "a disk that arrives before the memory",
      "ReceiveDisk",
      moves,
      (run) => {
        run.endAt(run.first(n1, "ReceiveDisk"));
        without(n1, undefined, "ReceiveVm")(run);
      },
    ],
    [
      "a disk from after the gap that nobody has made",
      "Apply",
      moves,
      (run) => {
        without(n2, undefined, "MakeDisk")(run);
        for (const change of run.applied("diskChanges")) if (change["op"] === "volume-made") change["since"] = 0;
      },
    ],
    [
      "the deletion of a disk in use, after the gap of another node",
      "DeleteDisk",
      moves,
      (run) => {
        run.endAt(run.gap(n3, hasVm("running")));
        run.add(n2, { event: "DeleteDisk", ...web });
      },
    ],
    ["a failover without a fence", "Apply", ceph, without(n1, "running", "FenceWriters", "WritersFenced")],
    [
      "the admission of a process that has not started after the fence",
      "Apply",
      ceph,
      without(n1, "running", "OpenImage"),
    ],
    ["a writer from after the gap that leaves without an end", "Apply", ceph, without(n1, "running", "WriterEnded")],
    [
      "a writer from the gap that is killed after it, and leaves without a fence",
      "Apply",
      ceph,
      (run) => {
        run.gap(n2, hasVm("running"));
        expect(run.all(n2, "WriterEnded").at(-1)).toMatchObject({ orderly: false });
        run.drop(...run.all(n2, "FenceWriters"), ...run.all(n2, "WritersFenced"));
      },
    ],
  ])("%s is rejected", rejects);
});

test.each<readonly [string, string, Story]>([
  [n2, "LaunchVm", requests],
  [n2, "VmReady", requests],
  [n2, "StopVm", requests],
  [n2, "AskLease", requests],
  [n2, "LoseLease", failover],
  [n1, "ExpireLease", failover],
  [n2, "MakeDisk", moves],
  [n2, "SuspendVm", moves],
  [n1, "AwaitVm", moves],
  [n1, "ReceiveVm", moves],
  [n2, "KillVm", moves],
  [n1, "FenceWriters", ceph],
  [n1, "WritersFenced", ceph],
  [n3, "OpenImage", ceph],
  [n3, "FenceWriters", ceph],
  [n2, "WriterEnded", ceph],
])("nobody is accused if the gap of %s ends after %s", async (node, event, story) => {
  const run = new RunWithGap(story);
  const { clock } = run.first(node, event);
  run.gap(node, (state) => state.clock > clock);
  const { rejected, report } = await run.outcome();
  expect(rejected, report).toBeUndefined();
});
