/** A worker renews its lease in time despite elections and lost answers (row W6). */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Attempt, Attempts } from "../../../../src/core/loops/attempts.ts";
import { parseConfig } from "../../../../src/daemon/host/config.ts";
import { makeLog } from "../../../../src/daemon/host/log.ts";
import { timers } from "../../../../src/daemon/host/timers.ts";
import { Requests } from "../../../../src/daemon/requests/requests.ts";
import { LeaseLoop } from "../../../../src/core/loops/lease-loop.ts";
import type { GroupMember } from "../../../../src/core/member/group-member.ts";
import { StateLog, worker } from "../state-machine/state-log.ts";

const { lease: terms, failover } = parseConfig({ name: "a", listen: "127.0.0.1:0", dataDir: "a" });
const granted: Attempt = { kind: "renewed", granted: true };
let time: number;
let leader: string | null;
let answer: () => Promise<Attempt>;
let sent: number[];
let ended: number;
let keeper: LeaseLoop;

/** Starts a worker with default times, a running VM and a lease. */
beforeEach(async () => {
  vi.useFakeTimers();
  time = 0;
  leader = "b";
  sent = [];
  ended = 0;
  answer = () => Promise.resolve(granted);
  const log = StateLog.started();
  log.accept(worker("a"));
  log.accept({ kind: "lease-acquire", node: "a", epoch: 0, ...terms });
  const neighbours = {
    self: "a",
    ask: () => (sent.push(time), answer()),
    addressOf: () => null,
    renew: () => Promise.reject(new Error("this node does not lead")),
    assertOff: () => Promise.reject(new Error("this node does not lead")),
    levelRaise: () => ({ refusalOfChange: null, answer: () => expect.unreachable("no level is raised here") }),
  };
  const groupMember = {
    raft: {
      role: "Follower",
      get leader() {
        return leader;
      },
    },
  } as unknown as GroupMember;
  const vms = {
    known: () => true,
    running: () => 1,
    noteGrant: () => undefined,
    renew: () => undefined,
    endAll: () => void (ended += 1),
    frozen: () => 0,
    endFrozen: () => undefined,
    wake: () => undefined,
    whenRenewed: (done: () => void) => done(),
  };
  keeper = new LeaseLoop({
    self: "a",
    terms,
    state: () => log.state,
    requests: new Requests("meta", groupMember, {} as Attempts, () => time, neighbours),
    sessionId: "lease",
    timers,
    vms,
    trace: () => undefined,
    log: makeLog("a", "error", () => undefined),
    clock: () => time,
  });
  keeper.start();
  await pass(1_000);
});
afterEach(() => {
  keeper.stop();
  vi.useRealTimers();
});

async function pass(ms: number): Promise<void> {
  for (let at = 0; at < ms; at += 50) {
    time += 50;
    await vi.advanceTimersByTimeAsync(50);
  }
}

test("renews so often that a healthy worker is never shown as degraded", async () => {
  sent.length = 0;
  await pass(60_000);
  const gaps = sent.slice(1).map((ms, at) => ms - sent[at]!);
  expect(Math.max(...gaps)).toBeLessThanOrEqual(failover.degradedAfterMs / 2);
  expect(Math.max(...gaps)).toBeLessThanOrEqual(terms.leaseMs / 8);
  expect(sent.length).toBeLessThan(40);
});

test("renews the lease as soon as there is a leader, also just before its end", async () => {
  leader = null;
  await pass(terms.leaseMs - 3_000);
  leader = "b";
  await pass(600);
  leader = null;
  await pass(terms.leaseMs - 3_000);
  expect([keeper.mayRun(), ended]).toEqual([true, 0]);
});

test("repeats a renewal at once if its answer was lost", async () => {
  answer = () => Promise.reject(new Error("the connection broke"));
  await pass(terms.leaseMs - 3_000);
  answer = () => Promise.resolve(granted);
  await pass(600);
  answer = () => Promise.reject(new Error("the connection broke"));
  await pass(terms.leaseMs - 3_000);
  expect([keeper.mayRun(), ended]).toEqual([true, 0]);
});

test("ends the VMs and the lease if it was not renewed in time", async () => {
  leader = null;
  await pass(terms.leaseMs + 1_000);
  expect(keeper.mayRun()).toBe(false);
  expect(ended).toBeGreaterThan(0);
});
