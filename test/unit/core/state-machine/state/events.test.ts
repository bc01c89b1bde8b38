import { expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import {
  eventFloor,
  eventLimit,
  eventsAfter,
  recordEvent,
} from "../../../../../src/core/state-machine/state/events.ts";
import {
  applyLeader,
  applyMembers,
  type PlacedMember,
} from "../../../../../src/core/state-machine/state/group-events.ts";
import {
  digest,
  emptyState,
  rowsOf,
  stateFromRows,
  type ReplicatedState,
} from "../../../../../src/core/state-machine/state/state.ts";
import { StateLog, create, name, report, uuidFor, worker } from "../state-log.ts";

const eventTexts = (state: ReplicatedState, since = 0): readonly string[] =>
  eventsAfter(state, since, 1_000).events.map(({ index, kind, what, subject, node, text }) =>
    [index, kind, what, subject, node, text].join(" ").trim(),
  );

test("the events of a VM show its whole life", () => {
  const log = StateLog.started();
  log.accept(worker("n1"));
  log.accept(create("web"));
  log.accept(report("web", "starting", 1));
  log.accept(report("web", "running", 1));
  log.accept({ kind: "vm-stop", name: name("web"), force: true });
  log.accept(report("web", "stopped", 2, { exit: { how: "host-stop", code: 0, signal: null } }));
  log.accept({ kind: "vm-delete", name: name("web") });
  log.accept(report("web", "gone", 3));
  expect(eventTexts(log.state)).toEqual([
    "1 cluster initialized cluster-1",
    "2 worker registered n1 n1 8 CPUs, 1024 MiB memory, 10240 MiB disk, drivers process",
    "3 vm created web n1 placed by most-available, wanted running",
    "4 vm starting web n1",
    "5 vm running web n1",
    "6 vm stop-asked web n1 by force",
    "7 vm stopped web n1 host-stop, code 0",
    "8 vm delete-asked web n1",
    "9 vm deleted web n1",
  ]);
});

test("refused and repeated commands and operations on keys create no event", () => {
  const log = StateLog.started();
  log.accept(worker("n1"));
  log.accept(worker("n1"));
  log.refuse(create("big", { memoryMib: 1_000_000 }));
  log.accept({ kind: "kv-put", key: "/a", value: "1" });
  expect(eventTexts(log.state, 2)).toEqual([]);
});

test("changes of members and leaders are events, too", () => {
  const log = StateLog.started();
  const [n1, n2] = ["n1", "n2"].map((id): PlacedMember => ({ id, name: id, address: `${id}:1`, role: "voter" })) as [
    PlacedMember,
    PlacedMember,
  ];
  const learner: PlacedMember = { ...n2, role: "learner" };
  const at = (index: number) => ({ index, timeMs: 2_000_000 });
  applyMembers(log.state, at(2), [], [n1]);
  applyLeader(log.state, at(3), 4, "n1");
  applyMembers(log.state, at(4), [n1], [n1, learner]);
  applyMembers(log.state, at(5), [n1, learner], [n1, n2]);
  applyMembers(log.state, at(6), [n1, n2], [n2]);
  expect(eventTexts(log.state, 1)).toEqual([
    "2 member joined n1 n1 voter at n1:1",
    "3 leader elected term 4 n1",
    "4 member joined n2 n2 learner at n2:1",
    "5 member promoted n2 n2 voter at n2:1",
    "6 member removed n1 n1",
  ]);
  expect(log.state.lastIndex).toBe(6);
  const rows = [...rowsOf(log.state)];
  expect(stateFromRows(rows.toReversed()).lastIndex).toBe(6);
  // Removed nodes are remembered forever, also in snapshots, because their ids must not be used again.
  expect(log.state.former.keys()).toEqual(["n1"]);
  expect(stateFromRows(rows).former.get("n1")).toEqual({ node: "n1", removedIndex: 6 });
});

test("a page contains all events of an entry, and the next page continues after it", () => {
  const log = StateLog.started();
  log.accept(worker("n1"));
  log.accept(worker("n2"));
  applyMembers(
    log.state,
    { index: 10, timeMs: 0 },
    [],
    ["a", "b", "c"].map((id) => ({ id, name: id, address: id, role: "voter" })),
  );
  const first = eventsAfter(log.state, 2, 2);
  expect(first.events.map(({ index, place }) => [index, place])).toEqual([
    [3, 0],
    [10, 0],
    [10, 1],
    [10, 2],
  ]);
  expect([first.reached, first.more]).toEqual([10, false]);
  const short = eventsAfter(log.state, 0, 1);
  expect([short.reached, short.more, short.events.length]).toEqual([1, true, 1]);
  expect(eventsAfter(log.state, 10, 5)).toEqual({ events: [], reached: 10, more: false });
});

test("the oldest events are deleted, their last index stays known, and a restart does not change this", () => {
  const log = StateLog.started();
  const many = eventLimit + 5;
  for (let index = 2; index <= many; index += 1) applyLeader(log.state, { index, timeMs: index }, index, "n1");
  expect([eventFloor(log.state), log.state.events.size]).toEqual([5, eventLimit]);
  expect(eventTexts(log.state)[0]).toBe("6 leader elected term 6 n1");
  const again = stateFromRows([...rowsOf(log.state)].toReversed());
  expect([digest(again), eventFloor(again)]).toEqual([digest(log.state), 5]);
  for (const state of [log.state, again]) {
    const changes = applyMembers(
      state,
      { index: many + 1, timeMs: 1 },
      [],
      ["a", "b"].map((id) => ({ id, name: id, address: id, role: "voter" })),
    );
    expect(changes.filter(({ table }) => table === "mark").length, "each row changes once").toBe(1);
  }
  expect(digest(again)).toBe(digest(log.state));
});

test("from level 2 on events name the worker that a workload left, show bridges, and name the preempted service", () => {
  const eventsAt = (level: number): readonly string[] => {
    const log = new StateLog(emptyState(), 2);
    log.accept({ kind: "cluster-init", clusterId: "c", level });
    const n1 = worker("n1", { name: "east", memoryMib: 512 });
    log.accept(n1);
    log.accept({ ...n1, bridges: ["br0"] } as Command);
    const low = { name: name("service/low"), uuid: uuidFor("service/low") };
    log.accept(create(low.name, { memoryMib: 512, run: { argv: ["sleep", "1"] } }));
    log.accept(create("urgent", { memoryMib: 512, priority: 1, preempt: true }));
    log.accept({ kind: "vm-preempt", ...low, generation: 1, by: name("urgent") });
    log.accept(worker("n2"));
    log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 1_000, killBudgetMs: 1_000 });
    log.accept({ kind: "lease-expire", node: "n1", epoch: log.index });
    log.accept({ kind: "vm-reassign", ...low, from: "n1", generation: 2 });
    return eventTexts(log.state, 2).filter((event) => /^\d+ \w+ (?:changed|preempted|moved) /.test(event));
  };
  expect(eventsAt(1)).toEqual([
    "6 vm preempted service/low n1 preempted by urgent (priority 1 over 0)",
    "10 service moved low n2 from n1",
  ]);
  expect(eventsAt(2)).toEqual([
    "3 worker changed east n1 8 CPUs, 512 MiB memory, 10240 MiB disk, drivers process, bridges br0",
    "6 service preempted low n1 preempted by urgent (priority 1 over 0)",
    "10 service moved low n2 from worker east (n1)",
  ]);
});

test("a decision may add details to an event, and long texts are shortened", () => {
  const write = recordEvent({ kind: "vm", what: "fenced", subject: "web", node: "n1", text: "x" });
  expect(write).toEqual({
    table: "event",
    key: "web",
    record: { kind: "vm", what: "fenced", subject: "web", node: "n1", text: "x" },
  });
  const log = StateLog.started();
  applyMembers(
    log.state,
    { index: 2, timeMs: 0 },
    [],
    [{ id: "a", name: "a", address: `${"a".repeat(389)}😀b`, role: "voter" }],
  );
  const text = eventsAfter(log.state, 1, 1).events[0]?.text ?? "";
  expect(text.length).toBeLessThanOrEqual(401);
  expect(/\p{Surrogate}/u.test(text)).toBe(false);
});
