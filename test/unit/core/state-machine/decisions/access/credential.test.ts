import { expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { credentialLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { listAuthorities, signingPin } from "../../../../../../src/core/state-machine/state/query.ts";
import { applyMembers, type PlacedMember } from "../../../../../../src/core/state-machine/state/group-events.ts";
import { StateLog, name } from "../../state-log.ts";

const [one, two, three] = ["1", "2", "3"].map((digit) => digit.repeat(64)) as [string, string, string];
const authority = (pin: string, after: string | null): Command => ({
  kind: "authority-add",
  pin,
  after,
  certificate: "AA==",
  sealedKey: "AA==",
});
const use = (node: string, publicKey: string, tokenId = "t"): Command => ({
  kind: "token-use",
  tokenId,
  sha256: one,
  name: name("two"),
  node,
  publicKey,
});
const keysOf = (log: StateLog, node: string) => log.state.credentials.get(`node/${node}`)?.keys;

test("the first use of a token binds the key of the node, and nobody can take the id of another node", () => {
  const log = StateLog.started(credentialLevel);
  for (const tokenId of ["t", "u"])
    log.accept({ kind: "token-create", tokenId, sha256: one, name: name("two"), ttlMs: 60_000 });
  log.accept(use("n2", two));
  log.accept(use("n2", two));
  expect(log.refuse(use("n2", three))).toContain("CONFLICT node n2 is known with another key");
  expect(log.refuse(use("n2", three, "u"))).toContain("CONFLICT node n2 is known with another key");
  expect(log.refuse(use("n3", three))).toContain("WRONG_STATE join token t was used already");
  expect(keysOf(log, "n2")).toEqual([two]);
  expect(keysOf(log, "n3")).toBeUndefined();
});

test("the removal of a node revokes its key for ever", () => {
  const log = StateLog.started(credentialLevel);
  const [n1, n2] = ["n1", "n2"].map((id): PlacedMember => ({ id, name: id, address: "a:1", role: "voter" })) as [
    PlacedMember,
    PlacedMember,
  ];
  log.accept({ kind: "credential-set", subject: "node/n2", publicKey: two });
  log.index += 1;
  applyMembers(log.state, { index: log.index, timeMs: log.timeMs }, [n1, n2], [n1]);
  expect(keysOf(log, "n2")).toBeUndefined();
  expect(log.refuse({ kind: "credential-set", subject: "node/n2", publicKey: two })).toContain("REMOVED");
});

test("an authority follows the one that its creator knew, and the one that signs stays", () => {
  const log = StateLog.started(credentialLevel);
  log.accept(authority(one, null));
  expect(log.refuse(authority(two, null))).toContain("CONFLICT");
  log.accept(authority(two, one));
  expect(signingPin(log.state)).toBe(two);
  expect(log.refuse({ kind: "authority-remove", pin: two })).toContain("CONFLICT");
  log.accept({ kind: "authority-remove", pin: one });
  expect(listAuthorities(StateLog.restarted(log).state).map(({ pin }) => pin)).toEqual([two]);
});

test("before this level, the log has no keys", () => {
  const log = StateLog.started(credentialLevel - 1);
  expect(log.refuse(authority(one, null))).toContain("unknown kind");
  expect(log.refuse(use("n2", two))).toContain('field command."publicKey" is unknown');
});

test("a new key of a node replaces the former, and a repeated key or authority changes nothing", () => {
  const log = StateLog.started(credentialLevel);
  const set = (publicKey: string) => log.accept({ kind: "credential-set", subject: "node/n2", publicKey });
  expect([set(one), set(two), set(two)]).toEqual([true, true, false].map((changed) => ({ changed })));
  expect(keysOf(log, "n2")).toEqual([two]);
  log.accept(authority(one, null));
  expect(log.accept(authority(one, null))).toEqual({ changed: false });
});
