import { expect, test } from "vitest";
import { encodeEnvelope } from "../../../../src/core/state-machine/envelope.ts";
import { makeEntry } from "../../../../src/base/entry.ts";
import { levelOfMessage } from "../../../../src/core/member/entry-level.ts";
import { heartbeat } from "../../transport/loopback.ts";

test("a message needs the level to which its entries raise the cluster, and relayed entries need level 4", () => {
  const raise = { client: "t", sequence: 1, acknowledged: 1, command: { kind: "cluster-level", level: 3 } };
  const entries = [
    makeEntry(1, 1, 0, "noop", new Uint8Array()),
    makeEntry(2, 1, 0, "command", encodeEnvelope(raise as never)),
  ];
  expect(levelOfMessage(heartbeat("a", "b", 1, entries.slice(0, 1)))).toBe(1);
  expect(levelOfMessage(heartbeat("a", "b", 1, entries))).toBe(3);
  expect(levelOfMessage({ ...heartbeat("a", "b", 1, entries), relay: "c" } as never)).toBe(4);
});

test("other commands, broken entries and other messages need no level", () => {
  const levelOf = (payload: Uint8Array) =>
    levelOfMessage(heartbeat("a", "b", 1, [makeEntry(1, 1, 0, "command", payload)]));
  const encoded = (command: object) => encodeEnvelope({ client: "t", sequence: 1, acknowledged: 1, command } as never);
  expect(levelOf(encoded({ kind: "worker-remove", node: "n1" }))).toBe(1);
  expect(levelOf(Buffer.from("{ broken"))).toBe(1);
  expect(levelOfMessage({ kind: "ReadIndexRequest", group: "meta", from: "a", to: "b", term: 1, question: 1 })).toBe(1);
});
