/** The limits of handshakes, with sockets that are not connected and a clock that the test moves. */

import { Socket } from "node:net";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type Limits, defaultLimits } from "../../../../src/transport/serving/limits.ts";
import { HandshakeQueue } from "../../../../src/transport/tls/handshake-queue.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

/** Makes a queue whose connections have names. Those that begin with `m` come from members. */
function queueWith(limits: Partial<Limits>) {
  const sockets = new Map<Socket, string>();
  const begun: string[] = [];
  const queue = new HandshakeQueue({ ...defaultLimits, ...limits }, (socket) => begun.push(sockets.get(socket) ?? ""));
  const add = (name: string): Socket => {
    const socket = new Socket();
    sockets.set(socket, name);
    queue.add(socket, name.startsWith("m"));
    return socket;
  };
  const closed = () => [...sockets].flatMap(([socket, name]) => (socket.destroyed ? [name] : []));
  return { queue, add, begun, closed };
}

test("one connection too many closes the oldest that waits, and that of a member only if no other waits", () => {
  const { add, closed } = queueWith({ handshakes: 1, waitingHandshakes: 2 });
  for (const name of ["first", "m1", "other"]) add(name);
  expect(closed()).toEqual([]);
  add("m2");
  expect(closed()).toEqual(["other"]);
  add("m3");
  expect(closed()).toEqual(["m1", "other"]);
});

test("a free place goes to a member first, and never to a connection that has closed", () => {
  const { queue, add, begun } = queueWith({ handshakes: 1 });
  const first = add("first");
  add("other");
  add("m1").destroy();
  add("m2");
  queue.end(first);
  expect(begun).toEqual(["first", "m2"]);
});

test("a handshake has half a second while another connection waits", () => {
  vi.advanceTimersByTime(1_000);
  const { add, begun, closed } = queueWith({ handshakes: 1 });
  for (const name of ["slow", "next"]) add(name);
  vi.advanceTimersByTime(499);
  expect(closed()).toEqual([]);
  vi.advanceTimersByTime(1);
  expect([closed(), begun]).toEqual([["slow"], ["slow", "next"]]);
});

test("members neither use the allowance of a second nor wait for it", () => {
  const { add, begun } = queueWith({ handshakes: 10, handshakesPerSecond: 1 });
  for (const name of ["m1", "one", "two", "m2"]) add(name);
  expect(begun).toEqual(["m1", "one", "m2"]);
  vi.advanceTimersByTime(1_050);
  expect(begun.at(-1)).toBe("two");
});
