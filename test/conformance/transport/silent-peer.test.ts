/** A peer that is stopped (SIGSTOP, or an unplugged cable) neither closes its connections nor answers. */

import { expect, test } from "vitest";
import { heartbeat, startNode, startRelay, until } from "../../unit/transport/loopback.ts";

test("a silent peer is noticed soon, and connected again soon after it answers", async () => {
  const b = await startNode("b");
  const relay = await startRelay(b.address);
  const a = await startNode("a");
  a.peers.setMembers([{ ...b.member, address: relay.address }]);
  await until(() => expect(a.changes).toEqual(["b up"]));
  relay.freeze();
  const frozen = performance.now();
  await until(() => expect(a.changes).toEqual(["b up", "b down"]));
  // It takes 2 s on an idle machine.
  expect(performance.now() - frozen).toBeLessThan(15_000);
  await until(() => expect(b.changes).toEqual(["a up", "a down"]));
  relay.thaw();
  const thawed = performance.now();
  await until(() => {
    a.peers.send(heartbeat("a", "b", 1), 1);
    expect(b.received.length).toBeGreaterThan(0);
  });
  // A dial that began during the silence may need 2 s to end, so this takes 3 s on an idle machine.
  expect(performance.now() - thawed).toBeLessThan(15_000);
});

test("a connection attempt without an answer ends, and the next one succeeds", async () => {
  const b = await startNode("b");
  const relay = await startRelay(b.address);
  relay.freeze();
  const a = await startNode("a", { limits: { connectTimeoutMs: 100 } });
  a.peers.setMembers([{ ...b.member, address: relay.address }]);
  await until(() =>
    expect(a.events).toMatchObject([{ kind: "unreachable", peer: "b", reason: "no greeting within 100 ms" }]),
  );
  relay.thaw();
  await until(() => expect(a.changes).toEqual(["b up"]));
});

test("a peer that always answers later than the first attempt waits is connected by a later one", async () => {
  const b = await startNode("b");
  const relay = await startRelay(b.address, { firstAnswerMs: 900 });
  const a = await startNode("a", { limits: { connectTimeoutMs: 300 } });
  a.peers.setMembers([{ ...b.member, address: relay.address }]);
  await until(() => expect(a.changes[0]).toBe("b up"));
});

test("requests to a silent peer do not wait for the end of a long attempt", async () => {
  const b = await startNode("b");
  const relay = await startRelay(b.address);
  relay.freeze();
  const a = await startNode("a", { limits: { connectTimeoutMs: 100 } });
  a.peers.setMembers([{ ...b.member, address: relay.address }]);
  // The attempts end after 100, 200, 400 and 800 ms, and so on.
  await until(() =>
    expect(a.peers.forward("b", "meta", new Uint8Array(1), 60_000)).rejects.toMatchObject({
      code: "UNREACHABLE",
      message: expect.stringMatching(/no greeting within ([3579]|\d+[13579])00 ms/),
    }),
  );
});

test("the queue of messages to a silent peer is limited", async () => {
  const b = await startNode("b");
  const relay = await startRelay(b.address);
  const a = await startNode("a", { limits: { queueCount: 100 } });
  a.peers.setMembers([{ ...b.member, address: relay.address }]);
  await until(() => expect(a.changes).toEqual(["b up"]));
  relay.freeze();
  let round = 0;
  await until(() => {
    for (let i = 0; i < 1000; i++) a.peers.send(heartbeat("a", "b", round, []), round++);
    expect(a.changes).toEqual(["b up", "b down"]);
  });
  expect(a.peers.statistics().dropped).toBeGreaterThan(round / 2);
});
