/**
 * Reads and writes of the tree through every node: no consistent read misses an acknowledged write, and only one of
 * several conditional writes succeeds (rows P3, S1, O3, R6). It is the same before, while and after keys move to
 * shards. Each shard has two voters, so one daemon lacks it.
 */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { connectClient } from "../../../src/transport/client.ts";
import { putAndHalfClose } from "../../unit/transport/half-closed.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { newId } from "../support/every-call.ts";
import { setShards, settledShards } from "../support/sharded-cluster.ts";

const run = useRun();

describe.each(["without shards", "while shards are founded", "with one shard", "with four shards"])("%s", (when) => {
  let cluster: Cluster;
  let count = 0;

  beforeAll(async () => {
    cluster = await run.cluster(3, steadyLeader);
    if (when.startsWith("with ")) await setShards(cluster, (count = when.includes("one") ? 1 : 4), 2);
  });
  beforeEach(async () => {
    if (!when.startsWith("while")) return;
    await settledShards(cluster, count);
    await cluster.any.ask((client) => client.cluster.setShards({ ...newId(), count: ++count, voters: 2 }));
  });
  afterAll(() => Promise.all(cluster.live.map((node) => node.stop())));

  test("a consistent read at any node returns every acknowledged write", async () => {
    for (const [at, writer] of cluster.nodes.entries()) {
      const value = `written through ${writer.name}`;
      const { version, index } = await writer.json(["kv", "put", "/shared", value]);
      expect(version).toBe(at + 1);
      for (const reader of cluster.nodes) {
        const read = await reader.json(["kv", "get", "/shared", "--consistent"]);
        expect(read).toMatchObject({
          key: "/shared",
          value,
          version,
          changedIndex: index,
          freshness: { stale: false },
        });
      }
    }
  });

  test("a stale read at a node returns every write that this node has acknowledged", async () => {
    for (const node of cluster.nodes) {
      const client = connectClient(node.address, { timeoutMs: 60_000 });
      try {
        for (let at = 1; at <= 40; at++) {
          const request = { client: `own-${node.name}-${at}`, sequence: 1, acknowledged: 1 };
          const { version } = await client.kv.put({ request, key: `/own/${node.name}`, value: String(at) });
          const { item } = await client.kv.get({ key: `/own/${node.name}`, read: { consistent: false } });
          expect(item).toMatchObject({ version, value: String(at) });
        }
      } finally {
        client.close();
      }
    }
  });

  test("cas succeeds only if the version or the value matches", async () => {
    const [n1, n2, n3] = cluster.nodes;
    const { version } = await n1!.json(["kv", "put", "/swap", "one"]);
    expect(await n2!.json(["kv", "cas", "/swap", "two", "--if-version", String(version)])).toMatchObject({
      version: version + 1,
    });
    expectRefusal(
      await n3!.cli(["kv", "cas", "/swap", "three", "--if-version", String(version)]),
      6,
      "CONFLICT",
      /version/,
    );
    succeeded(await n3!.cli(["kv", "cas", "/swap", "three", "--if-value", "two"]));
    expectRefusal(await n1!.cli(["kv", "cas", "/swap", "four", "--if-value", "two", "--json"]), 6, "CONFLICT");
    expectRefusal(await n1!.cli(["kv", "cas", "/swap-absent", "x", "--if-value", "y"]), 6, "CONFLICT");
    succeeded(await n1!.cli(["kv", "cas", "/swap-new", "x", "--if-version", "0"]));
    expectRefusal(await n1!.cli(["kv", "cas", "/swap-new", "x", "--if-version", "0"]), 6, "CONFLICT");
    expect((await n2!.json(["kv", "get", "/swap", "--consistent"])).value).toBe("three");
  });

  test("put-if-absent and conditional delete succeed only under their condition, and missing keys are NOT_FOUND", async () => {
    const [n1, n2, n3] = cluster.nodes;
    succeeded(await n1!.cli(["kv", "put-if-absent", "/once", "first"]));
    expectRefusal(await n2!.cli(["kv", "put-if-absent", "/once", "second"]), 6, "ALREADY_EXISTS");
    const { value, version } = await n3!.json(["kv", "get", "/once", "--consistent"]);
    expect(value).toBe("first");
    expectRefusal(await n3!.cli(["kv", "delete", "/once", "--if-version", String(version + 1)]), 6, "CONFLICT");
    succeeded(await n3!.cli(["kv", "delete", "/once", "--if-version", String(version)]));
    expectRefusal(await n1!.cli(["kv", "get", "/once", "--consistent"]), 3, "NOT_FOUND");
    expectRefusal(await n1!.cli(["kv", "delete", "/once", "--json"]), 3, "NOT_FOUND");
    succeeded(await n2!.cli(["kv", "put-if-absent", "/once", "again"]));
  });

  test("ls returns the keys with a prefix in order, up to the limit", async () => {
    for (const key of ["/list/b", "/list/a", "/list/c", "/listen"]) await cluster.any.json(["kv", "put", key, key]);
    const { items, truncated } = await cluster.node("n3").json(["kv", "ls", "/list/", "--consistent"]);
    expect(items.map(({ key }: Json) => key)).toEqual(["/list/a", "/list/b", "/list/c"]);
    expect(truncated).toBe(false);
    const few = await cluster.any.json(["kv", "ls", "/list", "--limit", "2", "--consistent"]);
    expect(few.items.map(({ key }: Json) => key)).toEqual(["/list/a", "/list/b"]);
    expect(few.truncated).toBe(true);
  });

  test("of 30 concurrent cas requests through all nodes exactly one succeeds", async () => {
    const { version } = await cluster.any.json(["kv", "put", "/race", "start"]);
    const clients = cluster.nodes.map(({ address }) => connectClient(address, { timeoutMs: 60_000 }));
    try {
      const tries = Array.from({ length: 30 }, (_, at) => {
        const request = { client: `racer-${at}`, sequence: 1, acknowledged: 1 };
        return clients[at % 3]!.kv.compareAndSwap({ request, key: "/race", value: `racer ${at}`, ifVersion: version });
      });
      const results = await Promise.allSettled(tries);
      const won = results.flatMap(({ status }, at) => (status === "fulfilled" ? [at] : []));
      expect(won).toHaveLength(1);
      for (const result of results)
        if (result.status === "rejected") expect(result.reason).toMatchObject({ code: "CONFLICT" });
      const { value } = await cluster.node("n2").json(["kv", "get", "/race", "--consistent"]);
      expect(value).toBe(`racer ${won[0]}`);
    } finally {
      for (const client of clients) client.close();
    }
  });

  test("a request that is repeated at other nodes is applied once and gets the same answer", async () => {
    const clients = cluster.nodes.map(({ address }) => connectClient(address, { timeoutMs: 60_000 }));
    const request = { client: "repeater", sequence: 1, acknowledged: 1 };
    try {
      const answers = [];
      for (const client of clients) answers.push(await client.kv.put({ request, key: "/repeated", value: "once" }));
      expect(answers[1]).toEqual(answers[0]);
      expect(answers[2]).toEqual(answers[0]);
      expect((await cluster.any.json(["kv", "get", "/repeated", "--consistent"])).version).toBe(1);
    } finally {
      for (const client of clients) client.close();
    }
  });

  test("a client that half-closes a session after 300 writes gets 300 answers, at every node", async () => {
    for (const { name, address } of cluster.nodes) {
      const { answers, code } = await putAndHalfClose(address, `/half/${name}`, 300);
      expect([answers.filter(({ result }) => result?.kind === "write").length, code]).toEqual([300, 0]);
      expect((await cluster.any.json(["kv", "ls", `/half/${name}/`, "--consistent"])).items).toHaveLength(300);
    }
  });

  test("all nodes have the same state afterwards", async () => {
    await cluster.converged();
  });
});
