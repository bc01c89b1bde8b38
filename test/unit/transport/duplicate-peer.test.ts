/** Two daemons connect as the same node. The one that answers at the recorded address counts (row M7). */

import { expect, test } from "vitest";
import { heartbeat, startNode, until } from "./loopback.ts";

async function withNewcomer(answering: string | null) {
  const a = await startNode("a", { instanceAt: async () => answering });
  const first = await startNode("b", { instance: "first" });
  first.peers.setMembers([a.member]);
  await until(() => expect(a.peers.connected("b")).toBe(true));
  const second = await startNode("b", { instance: "second", incarnation: 2 });
  second.peers.setMembers([a.member]);
  return { a, first, second };
}

test("a second daemon is refused and reported while the first one answers", async () => {
  const { a, first, second } = await withNewcomer("first");
  await until(() => expect(JSON.stringify(second.events)).toContain("has a copy of its data"));
  expect(a.events.filter(({ kind }) => kind === "duplicate-peer")).toMatchObject([{ peer: "b" }]);
  expect(second.peers.refusing()).toEqual(["a"]);
  a.peers.send(heartbeat("a", "b", 1), 1);
  await until(() => expect(first.received).toHaveLength(1));
  expect([second.received, a.changes]).toEqual([[], ["b up"]]);
});

test("a restarted daemon replaces a connection that is still open, without waiting for its end", async () => {
  const { a, first, second } = await withNewcomer("second");
  await until(() => expect(a.changes).toContain("b down"));
  await first.close();
  await until(() => expect(second.peers.connected("a")).toBe(true));
  expect(second.peers.refusing()).toEqual([]);
});

test("without an answer, nobody is accused, and the newcomer is accepted when the first connection ends", async () => {
  const { a, first, second } = await withNewcomer(null);
  await until(() => expect(second.peers.refusing()).toEqual(["a"]));
  await first.close();
  await until(() => expect(second.peers.connected("a")).toBe(true));
  expect(a.events.filter(({ kind }) => kind === "duplicate-peer")).toEqual([]);
});
