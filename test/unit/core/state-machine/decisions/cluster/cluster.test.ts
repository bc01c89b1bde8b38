import { describe, expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { clusterOf } from "../../../../../../src/core/state-machine/state/query.ts";
import { StateLog, name } from "../../state-log.ts";

const hash = "a".repeat(64);
const createToken = (tokenId: string, ttlMs = 60_000): Command => ({
  kind: "token-create",
  tokenId,
  sha256: hash,
  name: name("two"),
  ttlMs,
});
const useToken = (tokenId: string, more: object = {}): Command => ({
  kind: "token-use",
  tokenId,
  sha256: hash,
  name: name("two"),
  node: "n2",
  ...more,
});

test("the first command names the cluster, once (row P2)", () => {
  const log = new StateLog();
  expect(log.refuse({ kind: "kv-put", key: "/a", value: "" })).toContain("NOT_INITIALIZED");
  expect(clusterOf(log.state)).toBeUndefined();
  expect(log.accept({ kind: "cluster-init", clusterId: "one" })).toEqual({ clusterId: "one" });
  expect(log.refuse({ kind: "cluster-init", clusterId: "two" })).toContain("ALREADY_EXISTS");
  expect(clusterOf(log.state)).toEqual({ clusterId: "one", createdIndex: 2 });
});

describe("join tokens", () => {
  test("can be used once, by one node, which may repeat its request", () => {
    const log = StateLog.started();
    expect(log.accept(createToken("t"))).toEqual({ tokenId: "t", expiresAtMs: 1_060_000 });
    expect(log.refuse(createToken("t"))).toContain("ALREADY_EXISTS");
    expect(log.accept(useToken("t"))).toEqual({ clusterId: "cluster-1" });
    log.timeMs += 3_600_000;
    expect(log.accept(useToken("t"))).toEqual({ clusterId: "cluster-1" });
    expect(log.refuse(useToken("t", { node: "n3" }))).toContain(
      "WRONG_STATE join token t was used already, by node n2",
    );
  });

  test("are refused when unknown, with a wrong secret, or for another name", () => {
    const log = StateLog.started();
    log.accept(createToken("t"));
    expect(log.refuse(useToken("u"))).toContain("NOT_FOUND");
    expect(log.refuse(useToken("t", { sha256: "b".repeat(64) }))).toContain("CONFLICT the secret");
    expect(log.refuse(useToken("t", { name: "three" }))).toContain("CONFLICT join token t is for a node named two");
    expect(log.state.tokens.keys().map((id) => log.state.tokens.get(id)!)).toMatchObject([{ usedBy: null }]);
  });

  test("expire by the time of the leader, which never decreases", () => {
    const log = StateLog.started();
    log.accept(createToken("t", 60_000));
    log.timeMs += 59_999;
    log.accept(createToken("unused", 1));
    log.timeMs += 1;
    expect(log.refuse(useToken("t"))).toContain("WRONG_STATE join token t has expired");
    log.timeMs -= 30_000;
    expect(log.refuse(useToken("t"))).toContain("has expired");
    expect(StateLog.restarted(log).refuse(useToken("t"))).toContain("has expired");
    log.timeMs = Number.NaN;
    expect(log.refuse(useToken("t"))).toContain("has expired");
  });

  test("are valid for an hour at most, are stored as a hash, and are limited in number", () => {
    const log = StateLog.started();
    expect(log.refuse(createToken("t", 3_600_001))).toContain("field command.ttlMs must be");
    expect(log.refuse({ ...createToken("t"), sha256: "secret" } as Command)).toContain(
      "field command.sha256 must be 64",
    );
    for (let at = 0; at < 1_024; at += 1) log.accept(createToken(`t${at}`, 1));
    expect(log.refuse(createToken("more"))).toContain("OVERLOADED");
    log.timeMs += 3_600_001;
    log.accept(createToken("more"));
    expect(
      log.state.tokens
        .keys()
        .map((id) => log.state.tokens.get(id)!)
        .map(({ tokenId }) => tokenId),
    ).toEqual(["more"]);
  });
});
