import { once } from "node:events";
import { type AddressInfo, connect } from "node:net";
import { type TLSSocket, connect as connectTls, createServer } from "node:tls";
import { describe, expect, onTestFinished, test } from "vitest";
import { local, stranger } from "../../../../src/transport/access/caller.ts";
import { connectClient } from "../../../../src/transport/client.ts";
import { insecure } from "../../../../src/transport/access/credentials.ts";
import { hashOfKey } from "../../../../src/transport/tls/certificate.ts";
import { securityByPin } from "../../../../src/transport/tls/pin.ts";
import { type NodeOfTest, errorOf, handlersOf, heartbeat, startNode, startServer, until } from "../loopback.ts";
import { type KeysOfTest, createAuthority, keysOf } from "./test-keys.ts";

const authority = createAuthority();

async function pair(one: KeysOfTest, other: KeysOfTest): Promise<readonly [NodeOfTest, NodeOfTest]> {
  const nodes = [await startNode("n1", { security: one }), await startNode("n2", { security: other })] as const;
  nodes[0].peers.setMembers([nodes[1].member]);
  return nodes;
}

/** Sends a message from the first node to the second, and waits until it has arrived. */
async function exchange([from, to]: readonly [NodeOfTest, NodeOfTest]): Promise<void> {
  await until(() => {
    from.peers.send(heartbeat(from.id, to.id, 1), 1);
    expect(to.received.length).toBeGreaterThan(0);
  });
}

const refusals = (node: NodeOfTest): readonly string[] =>
  node.events.flatMap((event) => ("reason" in event ? [event.reason] : []));

describe("nodes with certificates", () => {
  test("exchange messages when the authority has certified both, although neither knows the other", async () => {
    await exchange(await pair(keysOf("n1", authority), keysOf("n2", authority)));
  });

  test("exchange messages with certificates that expired a year ago, if their keys are known", async () => {
    const [one, other] = ["n1", "n2"].map((id) => keysOf(id, authority, { ageDays: 730 })) as [KeysOfTest, KeysOfTest];
    one.known.set("n2", [other.hash]);
    other.known.set("n1", [one.hash]);
    await exchange(await pair(one, other));
  });

  test("refuse expired certificates with unknown keys, except for a node that may not know all members", async () => {
    const expired = keysOf("n2", authority, { ageDays: 730 });
    const [, refused] = await pair(keysOf("n1", authority), expired);
    const joining = await pair(keysOf("n1", authority, { isCurrent: false }), expired);
    expect(refused.received).toEqual([]);
    await exchange(joining);
  });

  test("refuse a node with another key than the known one, and a removed node", async () => {
    for (const [change, reason] of [
      [(keys: KeysOfTest) => keys.known.set("n1", ["0".repeat(64)]), "n1 does not know you"],
      [(keys: KeysOfTest) => keys.former.add("n1"), "node n1 was removed from the cluster"],
    ] as const) {
      const other = keysOf("n2", authority);
      change(other);
      const [from, to] = await pair(keysOf("n1", authority), other);
      await until(() => expect(refusals(from).join()).toContain(reason));
      expect(to.received).toEqual([]);
    }
  });

  test("end the stream of a node that is removed, which learns the reason", async () => {
    const other = keysOf("n2", authority);
    const [from, to] = await pair(keysOf("n1", authority), other);
    await exchange([from, to]);
    other.former.add("n1");
    await until(() => expect(to.changes).toEqual(["n1 up", "n1 down"]));
    await until(() => expect(refusals(from).join()).toContain("node n1 was removed from the cluster"));
  });

  test("refuse a node that greets with the name of another one", async () => {
    const [from, to] = await pair(keysOf("n3", authority), keysOf("n2", authority));
    await until(() => expect(refusals(from).join()).toContain("does not prove to come from node n1"));
    expect(to.received).toEqual([]);
  });

  test("send nothing to another node than the expected one", async () => {
    const [from, to] = await pair(keysOf("n1", authority), keysOf("n3", authority));
    await until(() => expect(refusals(from)).toContain("node n3 answers there, not n2"));
    expect(to.events).toEqual([]);
  });

  test("refuse nodes of another authority and plain connections", async () => {
    const foreign = await pair(keysOf("n1", createAuthority()), keysOf("n2", authority));
    await until(() => expect(refusals(foreign[0])).toContain("the server is not a node of this cluster"));
    const other = await startNode("n2", { security: keysOf("n2", authority) });
    const plain = await startNode("n1", { security: insecure });
    plain.peers.setMembers([other.member]);
    await until(() => expect(refusals(plain).join()).toContain("does not prove to come from node n1"));
  });

  test("accept plain connections from a member without a key, until it has one", async () => {
    const other = keysOf("n2", authority);
    other.plain.add("n1");
    const plain = await startNode("n1", { security: insecure });
    const to = await startNode("n2", { security: other });
    plain.peers.setMembers([to.member]);
    await exchange([plain, to]);
  });

  test("accept a member whose key they do not know yet only where they would accept its plain connection", async () => {
    const leader = keysOf("n1", createAuthority());
    const behind = (identify: KeysOfTest["identify"]): KeysOfTest => {
      const keys = { ...keysOf("n2", authority), identify };
      keys.plain.add("n1");
      leader.known.set("n2", [...(leader.known.get("n2") ?? []), keys.hash]);
      return keys;
    };
    await exchange(
      await pair(
        leader,
        behind(() => local),
      ),
    );

    const anotherIsPlain = behind(() => local);
    anotherIsPlain.plain.clear();
    anotherIsPlain.plain.add("n3");
    for (const keys of [behind(() => stranger), anotherIsPlain]) {
      const [from, to] = await pair(leader, keys);
      await until(() => expect(refusals(from).join()).toContain("does not know you"));
      expect(to.received).toEqual([]);
    }
  });

  test("connect while other connections begin a handshake and do not finish it", async () => {
    const [from, to] = await pair(keysOf("n1", authority), keysOf("n2", authority));
    await exchange([from, to]);
    const [host = "", port] = to.address.split(":");
    const silent = Array.from({ length: 200 }, () => connect(Number(port), host).on("error", () => {}));
    onTestFinished(() => silent.forEach((socket) => socket.destroy()));
    for (const socket of silent) socket.write(Buffer.from([0x16]));
    // All end that keep others waiting.
    await until(() => expect(silent.filter(({ destroyed }) => destroyed)).toHaveLength(200 - 16));
    const another = await startNode("n3", { security: keysOf("n3", authority) });
    another.peers.setMembers([to.member]);
    await exchange([another, to]);
  });

  test("send large snapshots", async () => {
    const rows = Array.from({ length: 30 }, (_, at) => ({ table: "kv", key: `/${at}`, value: "x".repeat(100_000) }));
    const configuration = { voters: [], learners: [] };
    const applied = { index: 1, term: 1, configuration, configurationIndex: 0 };
    const snapshot = async function* () {
      yield { applied, rows, last: true };
    };
    const to = await startNode("n2", { security: keysOf("n2", authority), handlers: { snapshot } });
    const from = await startNode("n1", { security: keysOf("n1", authority) });
    from.peers.setMembers([to.member]);
    const received: unknown[] = [];
    for await (const page of from.peers.pullSnapshot("n2", "meta", 0)) received.push(...page.rows);
    expect(received).toEqual(rows);
  });

  test("give a snapshot only to the node that asks in its own name", async () => {
    const from = keysOf("n3", authority);
    const to = keysOf("n2", authority);
    const [asking] = await pair(from, to);
    const pull = async (): Promise<void> => {
      for await (const _ of asking.peers.pullSnapshot("n2", "meta", 0));
    };
    expect((await errorOf(pull())).message).toContain("does not prove to come from node n1");
  });
});

test("a joining node sends nothing to a cluster that did not make its token", async () => {
  const own = keysOf("n1", authority);
  const { cert, key } = keysOf("n2", authority).keys()!;
  let received = "";
  const server = createServer({ cert, key, requestCert: true, rejectUnauthorized: false }, (socket) =>
    socket.on("error", () => {}).on("data", (bytes) => (received += bytes.toString("latin1"))),
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ask = async (pin: string): Promise<string> => {
    const client = connectClient(address, { timeoutMs: 2_000, security: securityByPin(own.keys()!, pin) });
    const error = await errorOf(client.cluster.addMember({ token: "SECRET" }));
    client.close();
    return error.message;
  };
  expect(await ask("0".repeat(64))).toContain("not the cluster that made the token");
  expect(received).toBe("");
  await ask(hashOfKey(authority.certificate.publicKey));
  expect(received).toContain("PRI * HTTP/2.0");
});

test("a client cannot resume an earlier TLS session, in which Node.js would not ask for its certificate", async () => {
  const { address } = await startServer(handlersOf({}), undefined, undefined, keysOf("n1", authority));
  const [host, port] = address.split(":");
  const open = (session?: Buffer): TLSSocket => {
    const options = { host, port: Number(port), rejectUnauthorized: false, ALPNProtocols: ["h2"] };
    const socket = connectTls({ ...options, ...(session === undefined ? {} : { session }) });
    onTestFinished(() => void socket.destroy());
    return socket.on("error", () => {}).resume();
  };
  const first = open();
  const [session] = (await once(first, "session")) as [Buffer];
  const second = open(session);
  await once(second, "secureConnect");
  expect(second.isSessionReused()).toBe(false);
});

describe("clients of grpc-js", () => {
  const identify = (): Promise<{ nodeId: string }> => Promise.resolve({ nodeId: "n2" });

  test("call a node by TLS, and refuse a server that is no node of the cluster", async () => {
    const callers: unknown[] = [];
    const cluster = {
      identify: (_: unknown, { caller }: { readonly caller: unknown }) => {
        callers.push(caller);
        return identify();
      },
    };
    const { address } = await startServer(handlersOf({ cluster }), undefined, undefined, keysOf("n2", authority));
    const ask = async (security: KeysOfTest, node?: string): Promise<string> => {
      const client = connectClient(address, { timeoutMs: 5_000, security, ...(node === undefined ? {} : { node }) });
      return client.cluster
        .identify({})
        .then(
          ({ nodeId }) => nodeId,
          ({ message }: Error) => message,
        )
        .finally(() => client.close());
    };
    expect(await ask(keysOf("n1", authority), "n2")).toBe("n2");
    expect(callers).toEqual([{ kind: "node", id: "n1" }]);
    expect(await ask(keysOf("n1", authority), "n3")).toContain("node n2 answers there, not n3");
    expect(await ask(keysOf("n1", createAuthority()))).toContain("is not a node of this cluster");
    expect(callers).toHaveLength(1);
  });
});
