/** Most links of a large cluster carry no messages. They must cost little, also if their peers are dead or busy. */

import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { heartbeat, startNode, startRelay, until } from "../../unit/transport/loopback.ts";

/** With these, the only link of a node is as slow as one among thousands. */
const limits = { idleAfterMs: 20, idleLinksAtFullPace: 0.001 };

test("an idle link outlasts a silence, and each side notices that silence when it sends", async () => {
  const slow = { limits: { ...limits, idleAfterMs: 500 } };
  const b = await startNode("b", slow);
  const relay = await startRelay(b.address);
  const a = await startNode("a", slow);
  a.peers.setMembers([{ ...b.member, address: relay.address }]);
  await until(() => expect([a.changes, b.changes]).toEqual([["b up"], ["a up"]]));
  relay.freeze();
  await delay(6_500);
  expect([a.changes, b.changes]).toEqual([["b up"], ["a up"]]);
  await until(() => {
    a.peers.send(heartbeat("a", "b", 1), 1);
    b.peers.send(heartbeat("b", "a", 1), 1);
    expect([a.changes.at(-1), b.changes.at(-1)]).toEqual(["b down", "a down"]);
  });
});

test("a dead peer is rarely dialled, but at once for a message", async () => {
  const dead = await startNode("b");
  await dead.close();
  const a = await startNode("a", { limits });
  a.peers.setMembers([dead.member]);
  await delay(2_000);
  // At the full pace, there would be nine attempts.
  expect(a.gone.length).toBeLessThanOrEqual(4);
  const b = await startNode("b", { address: dead.address });
  a.peers.send(heartbeat("a", "b", 1), 1);
  await until(() => expect(b.received).toHaveLength(1));
});

test("a link is not idle while a request waits for its answer", async () => {
  const b = await startNode("b");
  const relay = await startRelay(b.address);
  const a = await startNode("a", { limits });
  a.peers.setMembers([{ ...b.member, address: relay.address }]);
  await until(() => expect(a.changes).toEqual(["b up"]));
  relay.freeze();
  await expect(a.peers.forward("b", "meta", new Uint8Array(1), 60_000)).rejects.toThrow();
  await until(() => expect(a.changes).toEqual(["b up", "b down"]));
});
