/** Daemons in one process form a cluster whose nodes know each other by their keys. */

import { execFileSync } from "node:child_process";
import { X509Certificate, createPrivateKey, createPublicKey } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import { startDaemon, type Daemon } from "../../../src/daemon/daemon.ts";
import { connectClient, type Connection } from "../../../src/transport/client.ts";
import { uriOf } from "../../../src/transport/tls/certificate.ts";
import { certifyOwnKey } from "../../../src/transport/tls/certificate-writer.ts";
import { skipWithout } from "../../optional-programs.ts";
import { formWithoutKeys } from "../support/cluster-level.ts";
import { Cluster } from "../support/cluster.ts";

let root = "";
const running = new Map<string, Daemon>();
const formerAddresses = new Map<string, string>();
const connections: Connection[] = [];

beforeEach(() => (root = mkdtempSync(join(tmpdir(), "blixard-keys-"))));
afterEach(async () => {
  for (const connection of connections.splice(0)) connection.close();
  await Promise.all([...running.values()].map((daemon) => daemon.stop()));
  running.clear();
  formerAddresses.clear();
  rmSync(root, { recursive: true, force: true });
});

async function start(name: string): Promise<Connection> {
  const listen = running.get(name)?.address ?? formerAddresses.get(name) ?? "127.0.0.1:0";
  await running.get(name)?.stop();
  const daemon = await startDaemon({ name, listen, dataDir: join(root, name), logLevel: "error" });
  running.set(name, daemon);
  const connection = connectClient(daemon.address, { timeoutMs: 20_000 });
  connections.push(connection);
  return connection;
}

let sequence = 0;
async function tokenFor(name: string, at: Connection): Promise<string> {
  const request = { client: "test", sequence: ++sequence, acknowledged: 1 };
  return (await at.cluster.createToken({ request, name })).token;
}

const addressOf = (name: string): string => running.get(name)!.address;

async function cluster(): Promise<readonly Connection[]> {
  const n1 = await start("n1");
  await n1.cluster.initialize({});
  const others: Connection[] = [];
  for (const name of ["n2", "n3"]) {
    const joining = await start(name);
    await joining.cluster.joinCluster({ seedAddress: addressOf("n1"), token: await tokenFor(name, n1) });
    others.push(joining);
  }
  return [n1, ...others];
}

async function clusterWithoutKeys(): Promise<void> {
  for (const { name, address } of (await formWithoutKeys(new Cluster(root), 3)).nodes)
    formerAddresses.set(name, address);
}

async function errorCodeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "none",
    (error: unknown) => (error instanceof UserError ? error.code : String(error)),
  );
}

const fileOf = (name: string, file: string): string => join(root, name, "tls", file);

/** Replaces the certificate of a stopped node by one that expired a year ago. */
function expire(name: string): void {
  const privateKey = createPrivateKey(readFileSync(fileOf(name, "node.key")));
  const pair = { privateKey, publicKey: createPublicKey(privateKey) };
  const uri = uriOf("", { kind: "node", id: running.get(name)!.nodeId });
  const twoYearsAgo = Date.now() - 2 * 365 * 86_400_000;
  writeFileSync(fileOf(name, "node.pem"), certifyOwnKey(uri, pair, twoYearsAgo).toString());
}

const isExpired = (name: string): boolean =>
  Date.parse(new X509Certificate(readFileSync(fileOf(name, "node.pem"))).validTo) < Date.now();

test("OpenSSL accepts the certificate of each node", async (context) => {
  skipWithout(context, "openssl");
  await cluster();
  expect(running.size).toBe(3);
  for (const name of running.keys()) {
    const options = { cwd: join(root, name, "tls"), encoding: "utf8" } as const;
    const verify = () => execFileSync("openssl", ["verify", "-CAfile", "ca.pem", "node.pem"], options);
    expect(await vi.waitFor(verify, { timeout: 60_000 })).toBe("node.pem: OK\n");
  }
});

test("nodes have keys that only they can read, and certificates that they renew after a year off", async () => {
  const [n1] = await cluster();
  expect(await tokenFor("n4", n1!)).toMatch(/^[0-9a-f]{12}\.[\w-]{32}\.[\w-]{43}\.[\w-]+$/);
  const names = [...running.keys()];
  for (const name of names) {
    const directory = join(root, name, "tls");
    await vi.waitFor(
      () => expect(readFileSync(fileOf(name, "seal.key"))).toEqual(readFileSync(fileOf("n1", "seal.key"))),
      { timeout: 60_000 },
    );
    expect(statSync(directory).mode & 0o777).toBe(0o700);
    const files = readdirSync(directory).sort();
    expect(files).toEqual(["ca.pem", "node.key", "node.pem", "seal.key"]);
    for (const file of files) expect(statSync(join(directory, file)).mode & 0o777).toBe(0o600);
    const [own, authority] = ["node.pem", "ca.pem"].map(
      (file) => new X509Certificate(readFileSync(fileOf(name, file))),
    );
    expect(own!.checkIssued(authority!) && own!.verify(authority!.publicKey)).toBe(true);
  }

  expect((await n1!.cluster.nodeStatus({})).canSign).toBe(true);

  await Promise.all([...running.values()].map((daemon) => daemon.stop()));
  for (const name of names) expire(name);
  expect(names.filter(isExpired)).toEqual(names);
  const [first] = await Promise.all(names.map((name) => start(name)));
  const put = { request: { client: "test", sequence: ++sequence, acknowledged: 1 }, key: "/a", value: "b" };
  await vi.waitFor(() => first!.kv.put(put), { timeout: 60_000 });
  await vi.waitFor(() => expect(names.filter(isExpired)).toEqual([]), { timeout: 60_000 });

  // A removed node can sign no certificates.
  await vi.waitFor(() => first!.cluster.removeMember({ node: "n3" }), { timeout: 60_000 });
  await vi.waitFor(() => expect(existsSync(fileOf("n3", "seal.key"))).toBe(false), { timeout: 60_000 });
  expect(existsSync(fileOf("n2", "seal.key"))).toBe(true);
});

test("nodes that stop right after they have joined work together when their certificates have expired", async () => {
  const names = ["n1", "n2"];
  const first = await start("n1");
  await first.cluster.initialize({});
  const joining = await start("n2");
  await joining.cluster.joinCluster({ seedAddress: addressOf("n1"), token: await tokenFor("n2", first) });
  await Promise.all([...running.values()].map((daemon) => daemon.stop()));
  for (const name of names) expire(name);
  const [again] = await Promise.all(names.map((name) => start(name)));
  const put = { request: { client: "test", sequence: ++sequence, acknowledged: 1 }, key: "/a", value: "b" };
  await vi.waitFor(() => again!.kv.put(put), { timeout: 20_000 });
});

test("an older cluster gets keys and another authority, also while one of its nodes is off", async () => {
  await clusterWithoutKeys();
  const n1 = await start("n1");
  await start("n2");
  const until = <T>(work: () => Promise<T>): Promise<T> => vi.waitFor(work, { timeout: 60_000, interval: 100 });
  await until(async () => expect(await errorCodeOf(n1.cluster.secure({}))).toBe("WRONG_STATE"));
  await until(() => n1.cluster.raiseLevel({ without: ["n3"] }));
  expect(await until(() => n1.cluster.secure({}))).toEqual({ without: ["n3"] });
  expect(readdirSync(join(root, "n2", "tls")).sort()).toContain("node.key");

  // Plain connections to n3 still work, and end when it has a key.
  await start("n3");
  await until(async () => expect(await n1.cluster.secure({})).toEqual({ without: [] }));
  const closed = (name: string): boolean => readFileSync(fileOf(name, "ca.pem"), "utf8").startsWith("-----BEGIN");
  await vi.waitFor(() => expect([...running.keys()].filter(closed)).toEqual(["n1", "n2", "n3"]), { timeout: 60_000 });

  // The authority is replaced while n3 is off.
  const authorities = (name: string): readonly string[] =>
    readFileSync(fileOf(name, "ca.pem"), "utf8").match(/-----BEGIN [^-]+-----[^-]+/g) ?? [];
  const [former] = authorities("n1");
  await running.get("n3")!.stop();
  await until(() => n1.cluster.rotateCa({}));
  await vi.waitFor(() => expect(authorities("n2")).toHaveLength(2), { timeout: 60_000 });
  expect(await errorCodeOf(n1.cluster.rotateCa({}))).toBe("WRONG_STATE");
  await until(() => n1.cluster.rotateCa({ finish: true }));
  await start("n3");
  const latest = (): readonly (readonly string[])[] => ["n1", "n2", "n3"].map(authorities);
  await vi.waitFor(
    () => {
      expect(latest()).toEqual([authorities("n1"), authorities("n1"), authorities("n1")]);
      expect(authorities("n1")).toHaveLength(1);
      expect(authorities("n1")).not.toContain(former);
    },
    { timeout: 60_000 },
  );
  const put = { request: { client: "test", sequence: ++sequence, acknowledged: 1 }, key: "/a", value: "b" };
  await until(() => n1.kv.put(put));
});

test("the only node that can sign returns after the others have got keys, and does not know that of the leader", async () => {
  await clusterWithoutKeys();
  const until = <T>(work: () => T | Promise<T>): Promise<T> => vi.waitFor(work, { timeout: 60_000, interval: 100 });
  const n1 = await start("n1");
  const n2 = await start("n2");
  await until(() => n1.cluster.raiseLevel({ without: ["n3"] }));
  await until(async () => expect(await n1.cluster.secure({})).toEqual({ without: ["n3"] }));
  const [signer, other] = (await n1.cluster.nodeStatus({})).canSign ? (["n1", n2] as const) : (["n2", n1] as const);
  await running.get(signer)!.stop();

  // Nobody can certify n3, so only its key proves who it is.
  const n3 = await start("n3");
  const closed = (name: string): boolean => readFileSync(fileOf(name, "ca.pem"), "utf8").startsWith("-----BEGIN");
  await until(() => expect([...running.keys()].filter((name) => !closed(name))).toEqual([signer]));
  await until(() => other.cluster.transferLeadership({ node: "n3" }));
  expect(existsSync(fileOf("n3", "node.pem"))).toBe(false);

  await start(signer);
  await until(async () => expect((await n3.cluster.nodeStatus({})).canSign).toBe(true));
  await until(() => expect([...running.keys()].filter(closed)).toEqual(["n1", "n2", "n3"]));
  await until(() => expect(existsSync(fileOf("n3", "node.pem"))).toBe(true));
});

test("a cluster whose seal key is lost, as after a restored backup, gets another authority", async () => {
  await (await start("n1")).cluster.initialize({});
  const former = readFileSync(fileOf("n1", "ca.pem"), "utf8");
  await running.get("n1")!.stop();
  rmSync(fileOf("n1", "seal.key"));
  const n1 = await start("n1");
  await vi.waitFor(() => expect(readFileSync(fileOf("n1", "ca.pem"), "utf8")).not.toContain(former.slice(0, 200)), {
    timeout: 60_000,
  });
  const joining = await start("n2");
  await joining.cluster.joinCluster({ seedAddress: addressOf("n1"), token: await tokenFor("n2", n1) });
});
