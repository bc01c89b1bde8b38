import { expect, test } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import type { PeerHandlers } from "../../../src/transport/peers/transport.ts";
import { type NodeOfTest, errorOf, startNode, until } from "./loopback.ts";

type Forward = PeerHandlers["forward"];

async function pair(forward: Forward, limits = {}): Promise<readonly [NodeOfTest, NodeOfTest]> {
  const leader = await startNode("b", { handlers: { forward }, limits });
  const follower = await startNode("a", { limits });
  follower.peers.setMembers([leader.member]);
  return [follower, leader];
}

const body = Buffer.from("{}");
const never: Forward = () => new Promise(() => {});

test("each of many concurrent forwarded requests gets its own answer, in any order", async () => {
  const [follower] = await pair(async (group, request, from, timeoutMs) => {
    const turns = Number(request.toString()) % 3;
    for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve));
    return Buffer.from(`${group} ${request.toString()} ${from} ${timeoutMs}`);
  });
  const answers = await Promise.all(
    Array.from({ length: 100 }, (_, i) => follower.peers.forward("b", "meta", Buffer.from(String(i)), 5000)),
  );
  expect(answers.map((answer) => answer.toString())).toEqual(Array.from({ length: 100 }, (_, i) => `meta ${i} a 5000`));
});

test("an error of the leader reaches the follower unchanged", async () => {
  const error = new UserError("NOT_LEADER", "ask another", { leader: "127.0.0.1:1", group: "meta" });
  const [follower] = await pair(() => Promise.reject(error));
  const got = await errorOf(follower.peers.forward("b", "meta", body, 5000));
  expect([got.code, got.message, got.place]).toEqual([
    "NOT_LEADER",
    "ask another",
    { leader: "127.0.0.1:1", group: "meta" },
  ]);
});

test("a bug in the leader's handler is reported by the leader, and the follower gets FAILED", async () => {
  const [follower, leader] = await pair(() => Promise.reject(new Error("oops")));
  expect((await errorOf(follower.peers.forward("b", "meta", body, 5000))).code).toBe("FAILED");
  expect(leader.events).toMatchObject([{ kind: "failed", peer: "a" }]);
});

test("a request without an answer in time has an unknown outcome", async () => {
  const [follower, leader] = await pair(never);
  await until(() => expect(follower.peers.connected(leader.id)).toBe(true));
  expect((await errorOf(follower.peers.forward("b", "meta", body, 20))).code).toBe("OUTCOME_UNKNOWN");
});

test("a request whose stream breaks has an unknown outcome", async () => {
  let begun = 0;
  const [follower, leader] = await pair(() => {
    begun += 1;
    return new Promise(() => {});
  });
  const answer = errorOf(follower.peers.forward("b", "meta", body, 60_000));
  await until(() => expect(begun).toBe(1));
  await leader.close();
  expect((await answer).code).toBe("OUTCOME_UNKNOWN");
});

test("a request that cannot be sent fails with UNREACHABLE: unknown peer, stopped peer, closed transport", async () => {
  const [follower, leader] = await pair(never);
  expect((await errorOf(follower.peers.forward("z", "meta", body, 5000))).code).toBe("UNREACHABLE");
  await leader.close();
  await until(() => expect(follower.peers.connected("b")).toBe(false));
  expect((await errorOf(follower.peers.forward("b", "meta", body, 60_000))).code).toBe("UNREACHABLE");
  await follower.peers.close();
  expect((await errorOf(follower.peers.forward("b", "meta", body, 60_000))).code).toBe("UNREACHABLE");
});

test("the follower and the leader each limit the number of concurrent requests", async () => {
  const [follower, leader] = await pair(never, { forwardsInFlight: 3 });
  await until(() => expect(follower.peers.connected(leader.id)).toBe(true));
  const answers = Array.from({ length: 4 }, () => errorOf(follower.peers.forward("b", "meta", body, 50)));
  expect((await Promise.all(answers)).map(({ code }) => code).sort()).toEqual([
    "OUTCOME_UNKNOWN",
    "OUTCOME_UNKNOWN",
    "OUTCOME_UNKNOWN",
    "OVERLOADED",
  ]);
  // The leader is still processing the three requests that timed out here.
  const late = await errorOf(follower.peers.forward("b", "meta", body, 5000));
  expect([late.code, late.message]).toEqual(["OVERLOADED", "the leader has too many forwarded requests"]);
});

test("a request or answer that is too large is refused, and the stream stays open", async () => {
  const [follower] = await pair((_group, request) => Promise.resolve(Buffer.alloc(Number(request.toString()))));
  expect((await errorOf(follower.peers.forward("b", "meta", Buffer.alloc(5e6), 5000))).code).toBe("MESSAGE_TOO_LARGE");
  expect((await errorOf(follower.peers.forward("b", "meta", Buffer.from("5000000"), 5000))).code).toBe(
    "MESSAGE_TOO_LARGE",
  );
  expect(await follower.peers.forward("b", "meta", Buffer.from("3"), 5000)).toHaveLength(3);
  expect(follower.changes).toEqual(["b up"]);
});
