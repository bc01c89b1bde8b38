/** Changes of members: what is refused before the leader is asked, and leaders that fail during a change (row M8). */

import { describe, expect, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { emptyState } from "../../../../src/core/state-machine/state/state.ts";
import { MemberChanges } from "../../../../src/daemon/membership/member-changes.ts";
import type { Requests } from "../../../../src/daemon/requests/requests.ts";
import { RunningDaemon } from "../../../../src/daemon/running-daemon.ts";
import type { Configuration, Member, ConfigurationChange } from "../../../../src/core/raft/configuration.ts";
import { nextConfiguration } from "../../../../src/core/raft/next-configuration.ts";
import type { GroupMember } from "../../../../src/core/member/group-member.ts";
import { StateLog, create, worker } from "../../core/state-machine/state-log.ts";

const member = (id: string): Member => ({ id, name: id, address: `${id}:1` });
const before: Configuration = { voters: ["a", "b", "c"].map(member), learners: ["d", "e"].map(member) };
const after: Configuration = { voters: ["b", "d", "e"].map(member), learners: [] };

/** The state of the leader `b`, which keeps hearing all members but the silent ones. */
function leaderOf(configuration: Configuration, silent: readonly string[] = []) {
  const heardMs = (id: string): number => (silent.includes(id) ? 0 : Infinity);
  const progress = new Map([..."acde"].map((id) => [id, { matchIndex: 1, heardMs: heardMs(id), delayMs: 0 }]));
  return { role: "Leader", self: "b", progress, configurations: [{ index: 1, configuration }], commitIndex: 1 };
}

function changesAt(groupMember: GroupMember, requests: Requests, clock = () => performance.now()): MemberChanges {
  const timed = Object.assign(requests, { clock, execute: requests.execute ?? (async () => ({})) });
  return new MemberChanges({ self: "b", groupMember, requests: timed, clock, resolve: member, dialNode: () => null });
}

test("a replacement that the next leader continues is not requested again", async () => {
  const raft = leaderOf(before);
  let asked = 0;
  let pauses = 0;
  const requests = {
    linearize: () => Promise.resolve(),
    change() {
      asked += 1;
      if (asked > 1) return Promise.reject(new UserError("NOT_FOUND", "a is not a member"));
      // The leader has failed. Its successor has committed the joint configuration and appended the final one.
      raft.configurations.push(
        { index: 2, configuration: { ...after, outgoing: before.voters } },
        { index: 3, configuration: after },
      );
      raft.commitIndex = 2;
      return Promise.reject(new UserError("OUTCOME_UNKNOWN", "the stream broke"));
    },
    nextChange() {
      pauses += 1;
      if (pauses === 2) raft.commitIndex = 3;
      return Promise.resolve();
    },
  } as unknown as Requests;
  const groupMember = { raft, state: emptyState() } as unknown as GroupMember;
  const changes = changesAt(groupMember, requests);
  expect(await changes.replace(["a", "c"], ["d", "e"], 10_000)).toEqual({ index: 3, complete: true });
  expect(asked).toBe(1);
});

/**
 * Makes changes in a cluster whose leader stops when it is asked for a removal. With `isDone`, the removal is already
 * committed.
 */
function withStoppingLeader(isDone: boolean) {
  const without: Configuration = { voters: ["b", "c"].map(member), learners: [] };
  const raft = leaderOf(before);
  const commit = (): number => {
    raft.configurations.push({ index: 2, configuration: without });
    return (raft.commitIndex = 2);
  };
  let asked = 0;
  const requests = {
    linearize: () => Promise.resolve(),
    nextChange: () => Promise.resolve(),
    change() {
      asked += 1;
      if (asked > 1) return Promise.resolve(commit());
      if (isDone) commit();
      return Promise.reject(new UserError("OUTCOME_UNKNOWN", "the stream broke"));
    },
  } as unknown as Requests;
  const groupMember = { raft, state: emptyState() } as unknown as GroupMember;
  return {
    changes: changesAt(groupMember, requests),
    asked: () => asked,
  };
}

test.each([
  ["was committed is reported as done", true, 1],
  ["was lost is asked for again", false, 2],
])("a removal of the leader that %s, although the leader did not answer", async (_what, isDone, times) => {
  const { changes, asked } = withStoppingLeader(isDone);
  expect(await changes.remove("a", 10_000)).toEqual({ id: "a", index: 2, complete: true });
  expect(asked()).toBe(times);
});

test("a promotion succeeds if the leader has made it before this node knows that", async () => {
  const raft = leaderOf(before);
  const requests = {
    linearize: () => Promise.resolve(),
    change: () => Promise.reject(new UserError("ALREADY_EXISTS", "d is not a learner")),
    nextChange() {
      raft.configurations.push({ index: 2, configuration: after });
      raft.commitIndex = 2;
      return Promise.resolve();
    },
  } as unknown as Requests;
  const changes = changesAt({ raft, state: emptyState() } as unknown as GroupMember, requests);
  expect(await changes.promote("d", 10_000)).toEqual({ id: "d", index: 2, complete: true });
});

test("a refused removal is not requested again", async () => {
  const raft = leaderOf(before);
  const requests = {
    linearize: () => Promise.resolve(),
    change: () => Promise.reject(new UserError("CHANGE_PENDING", "another change is under way")),
  } as unknown as Requests;
  const changes = changesAt({ raft, state: emptyState() } as unknown as GroupMember, requests);
  await expect(changes.remove("a", 10_000)).rejects.toMatchObject({ code: "CHANGE_PENDING" });
});

describe("with a leader that commits each change at once", () => {
  /** Each pause takes its full time. The learners in `lagging` never catch up. */
  function cluster(configuration = before, lagging: readonly string[] = [], silent: readonly string[] = []) {
    const log = StateLog.started();
    const raft = leaderOf(configuration, silent);
    const asked: string[] = [];
    const time = { nowMs: 5_000 };
    const requests = {
      linearize: () => Promise.resolve(),
      nextChange: async (ms: number) => void (time.nowMs += ms),
      execute: async ({ command }: Parameters<Requests["execute"]>[0]) => void asked.push(command.kind),
      async change(change: ConfigurationChange) {
        asked.push(change.kind);
        const lagOf = (id: string): number => Number(lagging.includes(id));
        const next = nextConfiguration(raft.configurations.at(-1)!.configuration, change, lagOf, 0);
        if ("code" in next) throw new UserError(next.code, next.message);
        const { voters, learners } = next;
        raft.configurations.push({ index: (raft.commitIndex += 1), configuration: { voters, learners } });
        return raft.commitIndex;
      },
    } as unknown as Requests;
    const groupMember = { raft, state: log.state } as unknown as GroupMember;
    const changes = changesAt(groupMember, requests, () => time.nowMs);
    return { changes, log, asked, time };
  }

  test("the last voter keeps its worker, and a member with a VM neither leaves nor is replaced", async () => {
    const { changes, log, asked } = cluster({ voters: [member("a")], learners: ["b", "c"].map(member) });
    for (const node of ["a", "c"]) log.accept(worker(node));
    log.accept(create("web", { node: "c" }));
    await expect(changes.remove("a", 1_000)).rejects.toThrow("the last voter cannot be removed");
    await expect(changes.remove("c", 1_000)).rejects.toThrow("c holds");
    await expect(changes.replace(["c"], ["b"], 1_000)).rejects.toThrow("c holds");
    expect(asked).toEqual([]);
  });

  test("the worker of a member is removed before the member", async () => {
    const { changes, log, asked } = cluster();
    log.accept(worker("c"));
    for (const node of ["c", "d"]) await changes.remove(node, 1_000);
    expect(asked).toEqual(["worker-leave", "worker-remove", "remove", "worker-leave", "remove"]);
  });

  test("a wrong role or another joint change is refused at once", async () => {
    const { changes, asked } = cluster();
    await expect(changes.promote("a", 1_000)).rejects.toThrow("a is already a voter");
    await expect(changes.replace(["a"], ["c"], 1_000)).rejects.toThrow("c is already a voter");
    await expect(changes.replace(["a", "b", "c"], [], 1_000)).rejects.toThrow("the last voter cannot be removed");
    await expect(changes.prefer("d", 1_000)).rejects.toThrow("d is a learner");
    expect(asked).toEqual([]);
    const joint = cluster({ ...after, outgoing: before.voters });
    await expect(joint.changes.replace(["b"], [], 1_000)).rejects.toMatchObject({ code: "CHANGE_PENDING" });
  });

  test("each change is requested once, and a preference that holds already is not", async () => {
    const { changes, asked } = cluster();
    expect(await changes.promote("d", 1_000)).toEqual({ id: "d", index: 2, complete: true });
    for (const node of ["d", "d", null]) await changes.prefer(node, 1_000);
    expect(await changes.replace(["a"], ["e"], 1_000)).toEqual({ index: 5, complete: true });
    expect(asked).toEqual(["promote", "prefer", "prefer", "worker-leave", "replace"]);
  });

  test("a change that the members which answer could not commit waits, and is refused before its first step", async () => {
    const { changes, log, asked, time } = cluster(before, [], ["a", "d"]);
    log.accept(worker("c"));
    await expect(changes.remove("c", 1_000)).rejects.toMatchObject({
      code: "WRONG_STATE",
      message: expect.stringMatching(/1 of 2 voters answer, and 2 are needed; the leader gets no answer from a$/),
      place: { next: expect.stringMatching(/^Nothing was changed.*`blixard cluster remove a`/) },
    });
    expect(time.nowMs).toBe(6_000);
    await expect(changes.promote("d", 1_000)).rejects.toThrow("d cannot become a voter");
    await expect(changes.replace(["c"], ["d"], 1_000)).rejects.toThrow("d cannot become a voter");
    expect(asked).toEqual([]);
    await changes.remove("a", 1_000);
    expect(asked).toEqual(["worker-leave", "remove"]);
  });

  test("a learner that lags is awaited exactly until the timeout, and the error says why", async () => {
    const { changes, time } = cluster(before, ["d"]);
    await expect(changes.promote("d", 250)).rejects.toThrow("d still lacks 1 entries");
    expect(time.nowMs).toBe(5_250);
  });
});

test.each([
  ["removal", (changes: MemberChanges) => changes.remove("b", 10_000)],
  ["replacement", (changes: MemberChanges) => changes.replace(["b"], ["d"], 10_000)],
])("a node answers its own %s when Raft reports it, although the leader's reply is lost", async (_, leave) => {
  const never = () => new Promise<never>(() => {});
  const groupMember = { raft: leaderOf(before), state: emptyState() } as unknown as GroupMember;
  const change = () => (daemon.carryOut("meta", { kind: "removed", configurationIndex: 7 }), never());
  const changes = changesAt(groupMember, { linearize: () => Promise.resolve(), change } as unknown as Requests);
  const daemon = new RunningDaemon({
    network: { membership: { changes } },
    shards: { groups: { get: () => undefined, meta: { id: "meta" } } },
    identity: { stored: {} },
    config: { dataDir: "/nonexistent" },
    log: { warn() {} },
    leases: { stop() {} },
    networks: { stop: never },
  } as never);
  expect(await leave(changes)).toMatchObject({ index: 7, complete: true });
});
