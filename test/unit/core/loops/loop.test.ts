/** The order in which the daemon's loop carries out the outputs of a replica (row T4). */

import { setTimeout as pause } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { timers } from "../../../../src/daemon/host/timers.ts";
import { Loop, type LoopOptions } from "../../../../src/core/loops/loop.ts";
import type { RaftEvent } from "../../../../src/core/raft/event.ts";
import type { RaftMessage } from "../../../../src/core/raft/message.ts";
import type { Output, GroupMember } from "../../../../src/core/member/group-member.ts";

/** Runs a loop with a replica that returns these outputs for any event. Returns the actions of the loop in order. */
async function actionsAfter(outputs: readonly Output[]): Promise<readonly string[]> {
  const actions: string[] = [];
  const options: LoopOptions = {
    trace: { flush: () => actions.push("lines") },
    storage: {} as LoopOptions["storage"],
    clock: () => 0,
    timers,
    tickMs: 1000,
    diskStallMs: 1000,
    send: () => actions.push("message"),
    output: (_group, { kind }) => actions.push(kind),
    gather: () => {},
    fatal: (error) => actions.push(String(error)),
  };
  const loop = new Loop(options);
  const groupMember = {
    raft: { group: "meta" },
    handle: () => outputs,
    hasWork: false,
    startWrite: () => undefined,
    startRows: () => undefined,
  };
  loop.add(groupMember as unknown as GroupMember);
  loop.handle("meta", { kind: "tick" });
  await pause(5);
  return actions;
}

test("a message is sent after the trace lines that it depends on are written", async () => {
  const message = { kind: "TimeoutNow" } as unknown as RaftMessage;
  expect(await actionsAfter([{ kind: "send", message, clock: 1 }])).toEqual(["lines", "message"]);
});

test("an answer is sent after the trace lines that it depends on are written", async () => {
  expect(
    await actionsAfter([
      { kind: "applied", index: 1, vmsChanged: false, usersChanged: false },
      { kind: "lost", id: 1, replaced: true },
    ]),
  ).toEqual(["lines", "applied", "lost"]);
});

test("trace lines on which nothing depends yet are written later", async () => {
  expect(await actionsAfter([{ kind: "applied", index: 1, vmsChanged: false, usersChanged: false }])).toEqual([
    "applied",
  ]);
});

/** Runs a loop whose replica needs its next tick at the returned time. Counts the ticks. */
function idleLoop(): { loop: Loop; needs: { nextTickMs: number; ticks: number } } {
  const needs = { nextTickMs: Infinity, ticks: 0 };
  const groupMember = {
    raft: { group: "meta" },
    get nextTickMs() {
      return needs.nextTickMs;
    },
    handle({ kind }: RaftEvent) {
      if (kind === "tick") needs.ticks += 1;
      return [];
    },
    hasWork: false,
    startWrite: () => undefined,
    startRows: () => undefined,
  };
  const loop = new Loop({
    trace: { flush: () => {} },
    storage: {} as LoopOptions["storage"],
    clock: () => performance.now(),
    timers,
    tickMs: 10,
    diskStallMs: 1000,
    send: () => {},
    output: () => {},
    gather: () => {},
    fatal: (error) => expect.unreachable(String(error)),
  });
  loop.add(groupMember as unknown as GroupMember);
  loop.start();
  return { loop, needs };
}

test("ticks that no replica needs are left out", async () => {
  const { loop, needs } = idleLoop();
  await pause(300);
  expect(needs.ticks).toBeLessThan(5);
  loop.stop();
});

test("ticks continue as soon as an event makes them necessary", async () => {
  const { loop, needs } = idleLoop();
  await pause(50);
  needs.nextTickMs = -Infinity;
  loop.handle("meta", { kind: "disconnected", peer: "b" });
  await vi.waitFor(() => expect(needs.ticks).toBeGreaterThan(5), { timeout: 900, interval: 5 });
  loop.stop();
});
