/** The information that peers exchange about their programs. The first release sends none. */

import { expect, test } from "vitest";
import { type NodeOptions, type NodeOfTest, errorOf, startNode, until } from "./loopback.ts";

const program = { least: 1, most: 2, version: "0.3.0 (8c1f2ab)", level: 1, sinceMs: 1_700_000_000_000, held: 0 };

async function pair(one: NodeOptions, other: NodeOptions): Promise<readonly [NodeOfTest, NodeOfTest]> {
  const a = await startNode("a", one);
  const b = await startNode("b", other);
  for (const node of [a, b]) node.peers.setMembers([a.member, b.member]);
  await until(() => expect([a.peers.connected("b"), b.peers.connected("a")]).toEqual([true, true]));
  return [a, b];
}

test("a program of the first release and a later one can connect, and only the later one sends its version", async () => {
  const [a, b] = await pair({ program }, {});
  expect(a.peers.contact("b")).toEqual({ program: null, lostMs: 0 });
  expect(b.peers.contact("a")).toEqual({ program, lostMs: 0 });
});

test("the version of a peer stays known after it disconnects, and a node that never connected has none", async () => {
  const [a, b] = await pair({ program }, { program: { ...program, version: "0.4.0" } });
  await b.close();
  await until(() => expect(a.peers.connected("b")).toBe(false));
  const { program: known, lostMs } = a.peers.contact("b");
  expect(known?.version).toBe("0.4.0");
  expect(lostMs).toBeGreaterThanOrEqual(0);
  expect(a.peers.contact("c")).toEqual({ program: null, lostMs: null });
});

test("when the level is raised, the stream of a peer with an older program is closed, and its snapshot request is refused", async () => {
  let level = 1;
  const words = "the cluster is at level 2; this node knows 1";
  const [a, b] = await pair({ program, refusalOf: (most) => (most < level ? words : null) }, {});
  level = 2;
  a.peers.refuseAgain();
  await until(() => expect([a.peers.connected("b"), b.peers.connected("a")]).toEqual([false, false]));
  await until(() => expect(b.events).toContainEqual({ kind: "refused-by-peer", peer: "a", reason: words }));
  const pages = b.peers.pullSnapshot("a", "meta", 1)[Symbol.asyncIterator]();
  expect(await errorOf(pages.next())).toMatchObject({ code: "CONFLICT", message: expect.stringContaining(words) });
});

test("a refused node does not connect more often because the other node connects, too", async () => {
  let refusals = 0;
  const refusalOf = (): string => `refused ${(refusals += 1)} times`;
  const a = await startNode("a", { program, refusalOf });
  const b = await startNode("b");
  // Only a refuses: b accepts each connection, and loses it at once.
  for (const node of [a, b]) node.peers.setMembers([a.member, b.member]);
  await until(() => expect(b.changes.length).toBeGreaterThan(10));
  const before = refusals;
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  // Each node tries every 500 ms.
  expect(refusals - before).toBeGreaterThan(2);
  expect(refusals - before).toBeLessThan(16);
});
