/** Which connections between nodes are encrypted while their cluster gets keys. */

import { expect, test } from "vitest";
import { makeEntry } from "../../../../src/base/entry.ts";
import { encodeEnvelope } from "../../../../src/core/state-machine/envelope.ts";
import type { Envelope } from "../../../../src/core/state-machine/model/commands.ts";
import { nodeSubject } from "../../../../src/core/state-machine/model/access/credential-record.ts";
import { nodeSecurity } from "../../../../src/daemon/host/node-security.ts";
import type { GroupMember } from "../../../../src/core/member/group-member.ts";
import type { NodeKeys } from "../../../../src/transport/tls/node-keys.ts";

/** Returns the members to which n1 connects without TLS. All members have restarted, so no entry is applied. */
function plainPeers(logged: readonly string[], isClosed = false): readonly string[] {
  const entries = logged.map((node, at) => {
    const command = { kind: "credential-set", subject: nodeSubject(node), publicKey: "0".repeat(64) };
    const envelope = { client: "c", sequence: 1, acknowledged: 1, command } as unknown as Envelope;
    return makeEntry(at + 1, 1, 0, "command", Buffer.from(encodeEnvelope(envelope)));
  });
  const voters = ["n1", "n2", "n3"].map((id) => ({ id, name: id, address: "127.0.0.1:7100" }));
  const log = { startIndex: 0, lastIndex: entries.length, lastTerm: 1, entryAt: (index: number) => entries[index - 1] };
  const raft = { configurations: [{ index: 0, configuration: { voters, learners: [] } }], log, leader: null };
  const state = { credentials: new Map(), authorities: new Map(), former: new Map() };
  const groupMember = { raft, state, appliedIndex: 0 } as unknown as GroupMember;
  const security = nodeSecurity("n1", { isClosed, authorities: [] } as unknown as NodeKeys, () => "c1", groupMember);
  return ["n2", "n3"].filter((node) => security.isPlain(node));
}

test("if all nodes were killed while they got keys, those without a known key connect without TLS", () => {
  expect(plainPeers([])).toEqual(["n2", "n3"]);
  expect(plainPeers(["n1", "n2"])).toEqual(["n3"]);
  expect(plainPeers(["n2", "n3"])).toEqual(["n2", "n3"]);
});

test("when all members have keys, every connection is encrypted", () => {
  expect(plainPeers(["n1", "n2", "n3"])).toEqual([]);
  expect(plainPeers([], true)).toEqual([]);
});
