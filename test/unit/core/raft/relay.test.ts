/** Voters relay entries to learners that take turns. */

import { describe, expect, test } from "vitest";
import type { Effect } from "../../../../src/core/raft/event.ts";
import type { AppendEntriesRequest, RelayRequest } from "../../../../src/core/raft/message.ts";
import type { Configuration } from "../../../../src/core/raft/configuration.ts";
import { configurationEntry, entry, group, kinds, logOf, member, sent, TestMember, voters } from "./member.ts";

const learners = ["l1", "l2", "l3"];
const configuration = { voters: voters("a", "b", "c").voters, learners: learners.map(member) };

/** Makes a leader that sends to one learner at one tick. All members have its whole log, and `b` is its quorum. */
function leader(relaysEntries = true): TestMember {
  const a = new TestMember("a", { currentTerm: 1, entries: logOf(configuration) }, { learnersPerTick: 1 });
  a.lead("b", "c");
  for (const other of ["b", "c", ...learners]) a.acknowledge(other, 2);
  a.wait(16);
  a.raft.relaysEntries = relaysEntries;
  return a;
}

function write(a: TestMember): void {
  a.propose(1);
  a.persist();
  a.acknowledge("b", a.raft.log.lastIndex);
}

const asked = (effects: readonly Effect[]) =>
  sent(effects, "RelayRequest").map(({ to, learner }) => `${to} ${learner}`);
const direct = (effects: readonly Effect[]) =>
  sent(effects, "AppendEntriesRequest").flatMap(({ to, entries }) =>
    learners.includes(to) ? [`${to} ${entries.length}`] : [],
  );

describe("a leader", () => {
  test("asks a voter outside its quorum, after it has sent it the same entries", () => {
    const a = leader();
    write(a);
    const effects = a.wait(16);
    expect(asked(effects)).toEqual(["c l2"]);
    expect(direct(effects)).toEqual([]);
    const order = effects.flatMap((effect) =>
      effect.kind === "send" ? [`${effect.message.kind} ${effect.message.to}`] : [],
    );
    expect(order.indexOf("RelayRequest c")).toBeGreaterThan(order.indexOf("AppendEntriesRequest c"));
    expect(order.indexOf("AppendEntriesRequest c")).toBeGreaterThanOrEqual(0);
  });

  test("traces the message as its own", () => {
    const a = leader();
    write(a);
    const lines = a.wait(16).flatMap((effect) => (effect.kind === "trace" ? [effect.event] : []));
    expect(lines).toContainEqual(
      expect.objectContaining({ event: "AppendEntries", to: "l2", prevLogIndex: 2, prevLogTerm: 2, leaderCommit: 3 }),
    );
  });

  test("sends the entries itself if the learner has not acknowledged those of its latest turn", () => {
    const a = leader();
    write(a);
    expect(asked(a.wait(16))).toEqual(["c l2"]);
    a.wait(16);
    a.wait(16);
    a.acknowledge("c", 3);
    write(a);
    const effects = a.wait(16);
    expect([asked(effects), direct(effects)]).toEqual([[], ["l2 1"]]);
    const refused = a.receive({
      kind: "AppendEntriesResponse",
      from: "l2",
      term: 2,
      success: false,
      matchIndex: 2,
      round: 0,
    });
    expect(direct(refused)).toEqual(["l2 2"]);
  });

  test("sends heartbeats itself", () => {
    const effects = leader().wait(16);
    expect([asked(effects), direct(effects)]).toEqual([[], ["l2 0"]]);
  });

  test.each<[string, (a: TestMember) => void]>([
    ["not all members understand the request", (a) => void (a.raft.relaysEntries = false)],
    [
      "no voter answers",
      (a) => {
        for (const id of ["b", "c"]) a.raft.progress.get(id)!.heardMs = a.nowMs - 1000;
      },
    ],
    [
      "the logs of the voters may differ",
      (a) => {
        for (const id of ["b", "c"]) a.raft.progress.get(id)!.mode = "probe";
      },
    ],
  ])("sends the entries itself if %s", (_, change) => {
    const a = leader();
    write(a);
    change(a);
    const effects = a.wait(16);
    expect([asked(effects), direct(effects)]).toEqual([[], ["l2 1"]]);
  });
});

const follower = (id: string, known: Configuration = configuration): TestMember => {
  const log = [configurationEntry(1, 1, known), entry(2, 1), entry(3, 2), entry(4, 2)];
  const b = new TestMember(id, { currentTerm: 2, entries: log });
  b.receive({
    kind: "AppendEntriesRequest",
    from: "a",
    term: 2,
    prevLogIndex: 4,
    prevLogTerm: 2,
    entries: [],
    leaderCommit: 2,
    round: 0,
  });
  return b;
};

const request: Omit<RelayRequest, "group" | "to"> = {
  kind: "RelayRequest",
  from: "a",
  term: 2,
  learner: "l1",
  prevLogIndex: 2,
  lastLogIndex: 4,
  lastLogTerm: 2,
  leaderCommit: 3,
  round: 7,
};

describe("a voter", () => {
  test("sends the learner the message of the leader", () => {
    const [message, ...others] = sent(follower("b").receive(request), "AppendEntriesRequest");
    expect(others).toEqual([]);
    expect(message).toMatchObject({
      group,
      from: "a",
      to: "l1",
      relay: "b",
      term: 2,
      prevLogIndex: 2,
      prevLogTerm: 1,
      entries: [
        { index: 3, term: 2 },
        { index: 4, term: 2 },
      ],
      leaderCommit: 3,
      round: 7,
    });
  });

  test.each<[string, Partial<RelayRequest>]>([
    ["of a node that does not lead", { from: "c" }],
    ["of an earlier term", { term: 1 }],
    ["of a later term", { term: 3 }],
    ["for entries that it does not have", { lastLogIndex: 5 }],
    ["for entries of another term", { lastLogTerm: 1 }],
  ])("ignores a request %s", (_, change) => {
    expect(follower("b").receive({ ...request, ...change })).toEqual([]);
  });

  test("ignores a request for entries that have left its memory", () => {
    const b = follower("b");
    b.raft.log.trimTo(3);
    expect(b.receive(request)).toEqual([]);
  });
});

describe("a learner", () => {
  const relayed = (relay: string): Omit<AppendEntriesRequest, "group" | "to"> => ({
    kind: "AppendEntriesRequest",
    from: "a",
    relay,
    term: 2,
    prevLogIndex: 4,
    prevLogTerm: 2,
    entries: [entry(5, 2)],
    leaderCommit: 4,
    round: 0,
  });

  test("accepts entries that a voter relays, and answers the leader", () => {
    const l1 = follower("l1");
    expect(kinds(l1.receive(relayed("b")))).toContain("persist");
    expect(sent(l1.persist(), "AppendEntriesResponse")).toMatchObject([{ to: "a", success: true, matchIndex: 5 }]);
  });

  test.each([
    ["another learner", "l2"],
    ["a node that is no member", "z"],
  ])("ignores entries that %s relays, also of a later term", (_, relay) => {
    const l1 = follower("l1");
    expect(l1.receive(relayed(relay))).toEqual([]);
    expect(l1.receive({ ...relayed(relay), term: 9 })).toEqual([]);
    expect([l1.raft.log.lastIndex, l1.raft.currentTerm]).toEqual([4, 2]);
  });

  test("ignores entries that a voter relays after its removal", () => {
    const l1 = follower("l1", { ...configuration, voters: voters("a", "c").voters });
    expect(l1.receive(relayed("b"))).toEqual([]);
  });

  test("accepts them only from the leader once it votes", () => {
    const l1 = follower("l1", voters("a", "b", "l1"));
    expect(l1.receive(relayed("b"))).toEqual([]);
  });
});
