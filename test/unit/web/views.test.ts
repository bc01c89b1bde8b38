/** What the pages say in states that are rare or large. */

import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { failoverWarnings } from "../../../src/client/monitoring/health-warnings.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import type { TraceCheck, VmView } from "../../../src/transport/messages.generated.ts";
import { bold, plainText, say } from "../../../src/web/sentence.ts";
import type { DaemonLink } from "../../../src/web/server/daemon-link.ts";
import { TraceReadings } from "../../../src/web/server/trace-readings.ts";
import { eventSentence } from "../../../src/web/timeline/event-rows.ts";
import { Landmarks } from "../../../src/web/timeline/landmarks.ts";
import { messageRows } from "../../../src/web/timeline/message-rows.ts";
import { checkState } from "../../../src/web/views/check-state.ts";
import { type ClusterState, pastOf } from "../../../src/web/views/cluster-state.ts";
import { frameOf } from "../../../src/web/views/frame.ts";
import { listPage } from "../../../src/web/views/lists.ts";
import { overviewPage } from "../../../src/web/views/overview.ts";
import { decisionsPage, eventsPage } from "../../../src/web/views/timeline-page.ts";
import { Workloads } from "../../../src/web/views/workloads.ts";
import { eventOf, nodes, settings, stateOf, vmOf } from "./sample-state.ts";
import { standardDetails } from "../../../src/client/vms/vm-words.ts";
import { noSnapshots, workloadPage } from "../../../src/web/views/workload-page.ts";
import { withNamedNodes } from "../../../src/web/views/named-nodes.ts";

const catchingUpDetail = "catching up with the lines from before its start";

test.each<[string, readonly VmView[], Partial<ClusterState>]>([
  ["a runs", [vmOf("a"), vmOf("b", { desired: "stopped", observed: "pending" })], {}],
  ["1 of 2 VMs has failed", [vmOf("a"), vmOf("b", { observed: "failed" })], {}],
  ["1 of 1 VM is unhealthy", [vmOf("a", {}, { health: "unhealthy" })], {}],
  // Its last report still says that it runs.
  ["1 of 1 VM waits for n1", [vmOf("a")], { silentSinceMs: new Map([["n1", 0]]) }],
  ["The cluster has no leader", [vmOf("a")], { lacksLeader: true }],
  ["The cluster does not answer", [vmOf("a")], { lost: { sinceMs: 0, reason: "" } }],
])("the first line says: %s", (headline, vms, more) => {
  expect(overviewPage(stateOf(vms, more)).headline).toBe(headline);
});

test("the overview promises capacity for a failover by the plan of the daemon, whatever the sums say", () => {
  expect(overviewPage(stateOf([vmOf("small")])).lead).toBe("");
  const big = [vmOf("big", { memoryMib: 9000 })];
  expect(overviewPage(stateOf(big)).lead).toBe("");
  expect(overviewPage(stateOf(big, { hasFailoverCapacity: true })).lead).toContain("the others have enough memory");
});

test.each([
  [{ waiting: "needs n1", waitingPhrase: '["waits-for","n1"]' }, "db needs n1"],
  [{ waiting: "waits for n1" }, "db waits for n1"],
  [{ waiting: "worker n1 has no pool fast" }, "db is waiting: worker n1 has no pool fast"],
])("the overview makes a sentence of %j", (details, sentence) => {
  const { needs } = overviewPage(stateOf([vmOf("db", { observed: "waiting" }, details)]));
  expect(needs.map(({ text }) => plainText(text))).toEqual([sentence]);
});

test("the overview names a replica that is behind", () => {
  const vms = [vmOf("db", { diskMib: 1 }, { secondCopy: { worker: "n2", state: "behind" } })];
  const { needs } = overviewPage(stateOf(vms));
  expect(needs.map(({ text }) => plainText(text))).toEqual(["db has no replica that could take over"]);
});

test("the overview names the VMs that could not fail over, although the sums of the workers would suffice", () => {
  const blockedFailovers = {
    first: [{ worker: "n1", count: 2, vms: ["db", "service/web"] }],
    hasMore: false,
    isPending: false,
  };
  const warnings = failoverWarnings({ blockedFailovers }).map((text) => ({ topic: "failover", text }) as const);
  const { lead, needs } = overviewPage(stateOf([vmOf("db")], { warnings }));
  expect(lead).not.toContain("the others have enough memory");
  expect(needs.map(({ text }) => plainText(text))).toEqual([
    "If n1 fails, no other worker can take over VM db, service web",
  ]);
  expect(needs[0]?.advice).toContain("--what-if n1");
});

test("VMs that wait for the same reason get their advice once", () => {
  const waiting = (name: string, worker: string): VmView =>
    vmOf(name, { observed: "waiting", advice: `start the daemon on ${worker}, and ${name} starts there` });
  const { needs } = overviewPage(stateOf([waiting("a", "n1"), waiting("b-2", "n1"), waiting("c", "n2")]));
  expect(needs.map(({ advice }) => advice)).toEqual([
    "Start the daemon on n1, and a starts there.",
    "",
    "Start the daemon on n2, and c starts there.",
  ]);
});

test("a worker with pinned VMs cannot be called off while it holds its lease", () => {
  const state = stateOf([vmOf("a", {}, { failover: "never" })], {
    silentSinceMs: new Map([
      ["n1", 0],
      ["n2", 0],
    ]),
  });
  const refusals = (health: string) =>
    overviewPage({ ...state, workers: state.workers.map((one) => ({ ...one, health })) }).workers.map(
      ({ offRefusal }) => offRefusal !== "",
    );
  expect([refusals("degraded"), refusals("failed")]).toEqual([
    [true, false, false],
    [false, false, false],
  ]);
});

const stamp = { group: "meta", node: "n1", incarnation: 1, vm: "a", uuid: "u", generation: 1 };
const launch = { ...stamp, seq: 5, clock: 5, event: "LaunchVm" } as const;
const checked = { nodes: [{ node: "n1", seq: 9 }] };
const claim = "a never ran on two nodes at once";
const noClaim = "What was decided about a";

function decisions(
  check: Partial<TraceCheck> | null,
  lines: readonly TraceLine[],
  more: Partial<ClusterState> = {},
  missing = new Map(),
) {
  const landmarks = new Landmarks({ uuid: null, name: "a" });
  for (const line of lines) landmarks.add(line);
  const state = stateOf([], more, check);
  return decisionsPage(state, checkState(state), "a", { items: landmarks.all, missing });
}

test("the timeline claims that a VM never ran twice only if the check has shown it", () => {
  expect(decisions(checked, [launch])).toMatchObject({ headline: claim, verdict: { word: "Verified" } });
  expect(decisions(null, [launch])).toMatchObject({
    headline: noClaim,
    verdict: { text: expect.stringContaining("cluster verify --on") },
  });
  const behind = decisions(checked, [launch, { ...stamp, seq: 10, clock: 10, event: "VmReady" }]);
  expect([behind.headline, behind.timeline.rows.map((row) => row.beginsUnchecked)]).toEqual([
    noClaim,
    [undefined, true],
  ]);
  expect(decisions({ ...checked, hasGaps: true }, [launch])).toMatchObject({
    headline: noClaim,
    verdict: { word: "Partly checked" },
  });
  expect(decisions(checked, [launch], {}, new Map([["n2", "it is off"]])).headline).toBe(noClaim);
  expect(decisions(checked, []).headline).toBe(noClaim);
  expect(decisions({ ...checked, state: "violation" }, [launch])).toMatchObject({
    headline: noClaim,
    verdict: { tone: "bad" },
  });
  const events = [
    eventOf({ kind: "trace", what: "violation", subject: "Law", nodeId: "n2", text: "line 7 of its trace: x" }),
  ];
  expect(decisions(checked, [launch], { events })).toMatchObject({ headline: noClaim, verdict: { tone: "bad" } });
});

test("a check is not current while it catches up, and is if nothing has happened since its checkpoint", () => {
  expect(decisions({ ...checked, detail: catchingUpDetail }, [launch]).verdict.word).toBe("Partly checked");
  expect(decisions({ ...checked, lines: 0 }, [launch]).verdict.word).toBe("Verified");
  expect(decisions({ ...checked, lines: 0, nodes: [] }, [launch]).verdict.word).toBe("Partly checked");
});

test("a provisional verdict proves nothing about a VM, also if the failed member sends its lines to the page", () => {
  const detail = "provisionally checked, without the last lines of n3";
  expect(decisions({ ...checked, without: ["n3"], detail }, [launch])).toMatchObject({
    headline: noClaim,
    verdict: { word: "Partly checked", text: expect.stringContaining(detail) },
  });
});

test("after an acknowledged violation, the timeline claims nothing about a VM with skipped lines", () => {
  const violation = { kind: "trace", what: "violation", subject: "Law", nodeId: "n1", text: "line 4 of its trace: x" };
  const events = [eventOf(violation), eventOf({ ...violation, what: "acknowledged" })];
  const skipping = (lastSeq: number) => ({ ...checked, skipped: [{ node: "n1", firstSeq: 3, lastSeq, count: 2 }] });
  const text = "9 steps of 1 node are checked; 2 lines skipped after an acknowledged violation.";
  const verdict = { tone: "good", word: "Verified again", text };
  expect(decisions(skipping(4), [launch], { events })).toMatchObject({ headline: claim, verdict });
  const inside = decisions(skipping(5), [launch], { events });
  expect(inside).toMatchObject({ headline: noClaim, timeline: { rows: [{ beginsUnchecked: undefined }] } });
  expect(inside.timeline.rows[0]?.why).toContainEqual(["What the check says", expect.stringMatching(/^Not checked: /)]);
  expect(decisions({ ...skipping(4), resuming: ["n2"] }, [launch], { events })).toMatchObject({
    headline: noClaim,
    verdict: { word: "Partly checked" },
  });
  const again = { events: [...events, eventOf(violation)] };
  expect(decisions(skipping(4), [launch], again).verdict.word).toBe("Violation");
});

test("a wrong assertion is no violation, but the timeline says that the VM may have run twice", () => {
  const survivor = { ...stamp, seq: 6, clock: 6, event: "EndSurvivor", asserted: "anna" } as const;
  expect(decisions(checked, [launch, survivor]).headline).toBe("a may have run on two nodes at once");
});

test("after a guest has outlived its kill budget, nothing says that it never ran twice", () => {
  const found = { ...stamp, seq: 6, clock: 6, event: "FindOverdueVm", killBudgetMs: 5_000, runs: false } as const;
  const headline = (overdueMs: number) => decisions(checked, [launch, { ...found, overdueMs } as TraceLine]).headline;
  expect(headline(5_000)).toBe("a never ran on two nodes at once");
  expect(headline(5_001)).toBe("a may have run on two nodes at once");
  expect(decisions({ ...checked, hasOverdueGuests: true }, [launch])).toMatchObject({
    headline: noClaim,
    verdict: { tone: "none", word: "Not confirmed" },
  });
});

test("among all messages, a VM has a bar as far as the lines of its node show its process", () => {
  const other = (node: string, seq: number) =>
    ({ ...stamp, node, vm: "b", seq, clock: seq, event: "VmReady" }) as const;
  const moved = { ...launch, node: "n2", seq: 13, clock: 13 };
  const section = [other("n2", 10), other("n1", 11), other("n2", 12), moved, other("n2", 14)];
  const bars = (...earlier: readonly TraceLine[]) => {
    const landmarks = new Landmarks({ uuid: null, name: "a" });
    for (const line of [...earlier, ...section]) landmarks.add(line);
    return messageRows(section, checkState(stateOf([])), landmarks.all).stretches;
  };
  const second = { lane: 1, kind: "runs", from: 3, to: 4.5 };
  expect(bars(launch)).toEqual([second, { lane: 0, kind: "runs", from: -0.5, to: 1.5 }]);
  expect(bars(launch, { ...stamp, seq: 6, clock: 6, event: "VmEnded", how: "crash" } as TraceLine)).toEqual([second]);
});

test.each([
  ["host-stop, code 0", "it was asked to stop"],
  ["signal, signal SIGKILL", "a signal has ended it, signal SIGKILL"],
  ["exited, code 3, it exited with code 3: no", "it exited with code 3: no"],
  ["no room, try again", "no room, try again"],
])("the end %s is said in words", (text, words) => {
  const sentence = eventSentence(eventOf({ kind: "vm", subject: "a", what: "stopped", text }), String);
  expect(plainText(sentence)).toBe(`a has stopped: ${words}`);
});

test("the past of a VM goes through its renames, and has nothing of another VM with its name", () => {
  const events = [
    { what: "created", subject: "a", vmUuid: "first" },
    { what: "renamed", subject: "b", vmUuid: "first", text: "former name a" },
    { what: "created", subject: "a", vmUuid: "second" },
    { what: "deleted", subject: "a", vmUuid: "second" },
    { what: "created", subject: "c" },
    { what: "deleted", subject: "c" },
    { what: "created", subject: "c" },
  ].map((fields, index) => eventOf({ kind: "vm", index, ...fields }));
  const state = stateOf([vmOf("b", { uuid: "first" }), vmOf("c", { uuid: "older than level 7" })], { events });
  const indexes = (about: string) => pastOf(state, about).events.map(({ index }) => index);
  expect(["b", "first", "a", "c", "d"].map(indexes)).toEqual([[0, 1], [0, 1], [2, 3], [6], []]);
  expect(pastOf(state, "a")).toMatchObject({ uuid: "second", name: "a" });
});

test("the browser gets 2,000 events, without times for elections, and a link to the earlier ones", () => {
  const events = Array.from({ length: 4_096 }, (_, index) =>
    eventOf({ index, timeMs: 1, kind: index === 4_095 ? "leader" : "vm", nodeId: "n2" }),
  );
  const state = stateOf([], { events });
  const { timeline, earlier = "" } = eventsPage(state, checkState(state), new URLSearchParams());
  expect([timeline.rows.length, timeline.lanes, timeline.rows.slice(-2).map(({ timeMs }) => timeMs)]).toEqual([
    2_000,
    ["n2"],
    [1, undefined],
  ]);
  expect(
    eventsPage(state, checkState(state), new URLSearchParams(earlier.split("?")[1])).timeline.rows.at(-1)?.id,
  ).toBe("2096.0");
});

test("a sentence does not interpret its values", () => {
  expect(say`${bold("*a*")} is ${"<b>$&"} ${2}`).toEqual([{ bold: "*a*" }, " is <b>$& 2"]);
});

test("with 10,000 VMs a list has 100 rows, and a change takes less than 16 ms of processor time", () => {
  const names = Array.from({ length: 10_000 }, (_, at) => `vm-${at}`);
  const state = stateOf(
    names.map((name, at) =>
      vmOf(name, { memoryMib: 1 + (at % 977), ownerId: nodes[at % 3]! }, { labels: [`shard=${at % 50}`] }),
    ),
  );
  const list = (query: string) => listPage(state.workloads.vm, new URLSearchParams(query));
  expect(list("q=shard=49&from=150")).toMatchObject({
    paging: { from: 100, total: 200 },
    rows: { length: 100 },
    counts: { all: 10_000 },
  });
  expect(list("sort=memory&from=-1").rows[0]?.memory).toBe("977 MiB");
  expect(overviewPage(state).workers[0]?.blocks.length).toBeLessThan(30);
  for (const page of [() => list("q=vm&sort=state"), () => overviewPage(state)]) {
    const times = Array.from({ length: 30 }, (_, at) => {
      const before = process.cpuUsage();
      state.workloads.vm.set(
        vmOf("vm-7", { changedIndex: Date.now() + at, observed: at % 2 === 0 ? "failed" : "running" }),
      );
      JSON.stringify([frameOf(state, checkState(state), settings), page()]);
      const { user, system } = process.cpuUsage(before);
      return (user + system) / 1000;
    });
    // The others include the compiler and the collection of garbage.
    expect(times.sort((a, b) => a - b)[5]).toBeLessThan(16);
  }
});

test("the overview names a shard without a majority first, and says what to do", () => {
  const ids = { voterIds: nodes, learnerIds: [], leavingIds: [], founderId: "", preferredId: "" };
  const shards = [{ group: "shard-1", id: "shard-1-9", state: "open", ...ids }];
  const early = stateOf([vmOf("a")], { shards });
  expect(overviewPage(early).needs, "before all members were asked").toEqual([]);
  const own = { ...early.own, groups: [{ ...early.own.groups[0]!, group: "shard-1", id: "shard-1-9" }] };
  const state = { ...early, statuses: new Map(nodes.map((id) => [id, id === "n1" ? own : null])) };
  const [need] = overviewPage(state).needs;
  expect(plainText(need?.text ?? [])).toBe("Group shard-1 has no quorum: 1 of 3 voters answer, leader none");
  expect(need).toMatchObject({ tone: "bad", advice: expect.stringContaining("cluster recover --group shard-1") });
  expect(frameOf(state, checkState(state), settings).summary).toBe("No leader in shard-1");
});

test("events about shards are sentences", () => {
  const textOf = (subject: string, what: string): string =>
    plainText(eventSentence(eventOf({ kind: "cluster", subject, what, nodeId: "n2" }), String));
  expect([textOf("2 shards", "wanted"), textOf("shard-2", "planned"), textOf("shard-2", "opened")]).toEqual([
    "The keys will be in 2 shards",
    "shard-2 will be founded by n2",
    "shard-2 is open",
  ]);
});

test.each([
  ["user", "anna", "web-login", "", "anna logs in to the console"],
  ["user", "anna", "password-set", "", "anna sets a password"],
  ["user", "anna", "role-changed", "admin", "anna gets another role: admin"],
  ["backup", "nightly", "run-begun", "", "The backup of nightly begins"],
  ["backup", "db", "failed", "schedule nightly: no room", "The backup of db has failed: schedule nightly: no room"],
  ["cluster", "ops", "notify-added", "", "Notifications go to ops"],
  ["cluster", "n2", "maintenance-reboot", "", "n2 is rebooted"],
  ["cluster", "round", "maintenance-done", "", "The round of maintenance is complete"],
  ["cluster", "level 6", "level-raised", "", "The cluster reaches level 6"],
  ["cluster", "5 voters", "wanted", "", "The cluster is set to 5 voters"],
  ["cluster", "failover after 10 s", "wanted", "", "The cluster is set to failover after 10 s"],
  ["cluster", "1 shard", "wanted", "", "The keys will be in 1 shard"],
  ["vm", "db", "disk-detached", "disk data", "db has a disk detached: disk data"],
  ["access", "cluster", "web-set", "", "The settings of the web console change"],
])("the event %s %s %s is a sentence", (kind, subject, what, text, words) => {
  expect(plainText(eventSentence(eventOf({ kind, subject, what, text }), String))).toBe(words);
});

test("the timeline takes neither the leader nor the indexes of a shard for those of the cluster", async () => {
  const steps = [
    { group: "meta", event: "AdvanceCommitIndex", role: "Leader", commitIndex: 4 },
    { group: "shard-1-3", event: "AdvanceCommitIndex", role: "Leader", commitIndex: 900 },
    { group: "meta", event: "AdvanceCommitIndex", role: "Leader", commitIndex: 5 },
    { group: "meta", event: "StartVm", vm: "a", uuid: "u" },
  ];
  const text = steps.map((step, seq) => `${JSON.stringify({ node: "n1", seq, clock: seq, ...step })}\n`).join("");
  const ended = new AbortController();
  onTestFinished(() => ended.abort());
  const link = {
    status: { groups: [{ members: [{ id: "n1", role: "voter" }] }] },
    signal: ended.signal,
    session: { stream: () => Readable.from([{ file: "f", offset: 0, data: gzipSync(text) }]) },
  } as unknown as DaemonLink;
  const readings = new TraceReadings(link, () => {}, ended.signal);
  const soon = { timeout: 60_000 };
  const seqsAround = (at: string) => () =>
    readings
      .section(at)
      ?.items.slice(0, 3)
      .map(({ seq }) => seq);
  await expect.poll(seqsAround("5"), soon).toEqual([0, 2, 3]);
  expect(readings.section("5")?.anchor).toBe("n1:2");
  await expect.poll(() => seqsAround("n1:1")()?.[0], soon).toBe(1);
  await expect
    .poll(() => readings.story({ uuid: "u", name: "a" }, 1, [])?.items[0]?.commits.map(({ upTo }) => upTo), soon)
    .toEqual([4, 5]);
});

test.each([
  [3, "3 VMs run"],
  [2, "2 VMs run"],
])("beside a stopped VM, the overview does not say that all of %i run", (count, headline) => {
  const running = Array.from({ length: count }, (_, at) => vmOf(`vm-${at}`));
  const page = overviewPage(stateOf([...running, vmOf("off", { desired: "stopped", observed: "stopped" })]));
  expect([page.headline, page.lead]).toEqual([headline, expect.stringMatching(/^1 VM is stopped\./)]);
});

test("the overview has each warning of `cluster health`, and its first line names failed backups", () => {
  const warnings = [
    { topic: "certificates", text: "the certificate of n2 expires in 3 days; see its log" },
    { topic: "backups", text: "the backup of VM a by schedule nightly has failed: the target is full" },
    { topic: "redundancy", text: "VM db cannot fail over to a replica: it is behind" },
  ] as const;
  const db = vmOf("db", { diskMib: 1 }, { secondCopy: { worker: "n2", state: "behind" } });
  const { headline, needs } = overviewPage(stateOf([vmOf("a"), db], { warnings }));
  expect(headline).toBe("Both VMs run, but a backup needs attention");
  expect(needs.map(({ tone, text, advice }) => [tone, plainText(text), advice])).toEqual([
    ["wait", "db has no replica that could take over", "Its replica on n2 is behind."],
    ["bad", "The backup of VM a by schedule nightly has failed: the target is full", ""],
    ["wait", "The certificate of n2 expires in 3 days", "See its log."],
  ]);
});

test.each([
  [
    "vm-stop",
    "git",
    "refused: there is no VM git (NOT_FOUND)",
    "The request “vm stop” about git is refused: there is no VM git",
  ],
  [
    "cluster-backup",
    "",
    "refused 9 times: no admin (FORBIDDEN)",
    "The request to back up the state of the cluster is refused 9 times: no admin",
  ],
  ["several", "", "refused 70 times: too many (FORBIDDEN)", "Requests are refused 70 times: too many"],
  ["vm-carry", "git", "", "git is asked to migrate live"],
  ["worker-admin", "id-2", "", "A request about n2 is carried out (worker admin)"],
])("the access %s is a sentence", (what, subject, text, words) => {
  const nameOf = (node: string): string => (node === "id-2" ? "n2" : node);
  expect(plainText(eventSentence(eventOf({ kind: "access", what, subject, text, nodeId: "" }), nameOf))).toBe(words);
});

test.each([
  ["snapshot-restore", "", "A request to restore a snapshot of git is received"],
  ["backup-restore", "", "A request to restore git from a backup is received"],
  ["later-call", "", "A request “later call” about git is received"],
  ["snapshot-create", "snapshot a@n2: done", "The request to take snapshot a@n2 of git has succeeded"],
  ["vm-exec", "failed: (no) agent (FAILED)", "The request to run a command in git has failed: (no) agent"],
  ["vm-ssh", "postponed", "The outcome of the request to open an SSH connection to git is unknown: postponed"],
])("a request %s with the text %j is never worded as done without its outcome", (what, text, words) => {
  const event = eventOf({ kind: "access", what, subject: "git", text, nodeId: "id-2" });
  expect(plainText(eventSentence(event, (node) => node))).toBe(words);
  expect(standardDetails(event)).toBe(text || "requested");
});

test("the page of a VM says that its firewall rules are not in force yet", () => {
  const notInForce = [{ setting: "allow", why: "unconfirmed", reason: "its worker has not confirmed it" }];
  const list = new Workloads("vm");
  list.set(vmOf("a", { driver: "qemu", notInForce, placement: '{"node":""}' }, { allow: ["tcp:22"] }));
  const { settings: shown } = workloadPage(stateOf([]), list.get("a")!, { story: null, snapshots: noSnapshots });
  expect(new Map(shown).get("Firewall")).toBe(
    "allows TCP 22\nThis is not in force yet: its worker has not confirmed it.",
  );
});

test("the page of a VM says that a change of its disks waits", () => {
  const warningsWith = (details: object) => {
    const list = new Workloads("vm");
    list.set(vmOf("a", { driver: "qemu", placement: '{"node":""}' }, details));
    return workloadPage(stateOf([]), list.get("a")!, { story: null, snapshots: noSnapshots }).diskWarnings;
  };
  expect(warningsWith({})).toEqual([]);
  expect(warningsWith({ diskWaitsFor: "the guest has no free slot" })).toEqual([
    "A change of the disks waits for the next start: the guest has no free slot.",
  ]);
});

test("reasons name nodes by their names, and other fields keep their ids", () => {
  const id = "a9b6f433-183c-44af-9b4f-1bc98670002c";
  const state = { ...stateOf([]), events: [eventOf({ kind: "member", nodeId: id, subject: "n9" })] };
  const page = { id, description: id, rows: [{ reason: `node ${id} is silent`, text: [`worker n9 (${id})`] }] };
  expect(withNamedNodes(page, state)).toEqual({
    ...page,
    rows: [{ reason: "node n9 is silent", text: ["worker n9"] }],
  });
});

test("the name of a job does not stand as a sentence", () => {
  const list = new Workloads("vm");
  list.set({ ...vmOf("a", { observed: "starting" }), jobs: [{ summary: "start" }] as never });
  expect(list.get("a")?.row.state.reason).toBe("its worker is busy with the start");
});

test("a published port is shown with an address at which it can be reached", () => {
  const port = (address: string, protocol = "tcp") => ({ protocol, address, port: 27880, guestPort: 80 });
  const publish = [port("0.0.0.0"), port("0.0.0.0", "udp"), port("127.0.0.1"), port("10.0.0.9")];
  const list = new Workloads("vm", (node) => (node === "n1" ? "10.0.0.1" : undefined));
  list.set(vmOf("a", {}, { publish }));
  list.set(vmOf("b", { ownerId: "gone", ownerName: "n7" }, { publish: [port("0.0.0.0")] }));
  expect(list.all.map(({ row }) => row.reachedAt)).toEqual([
    "10.0.0.1:27880, 10.0.0.1:27880/udp, port 27880 only on n1, 10.0.0.9:27880",
    "n7:27880",
  ]);
});
