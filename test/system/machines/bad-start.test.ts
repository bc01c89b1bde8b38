/** Daemons that must refuse to start, and damaged disks that must be detected (rows R10, O3). */

import { chmodSync, copyFileSync, mkdirSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { beforeAll, beforeEach, expect, test } from "vitest";
import type { Cluster } from "../support/cluster.ts";
import { freeAddress } from "../support/free-port.ts";
import { type Outcome, expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
let cluster: Cluster;
let n1: TestNode;

const needle = "needle-in-the-database";
const written = 20;

beforeAll(async () => {
  cluster = await run.cluster(1);
  n1 = cluster.node("n1");
  for (let at = 0; at < written; at++) await n1.json(["kv", "put", `/needle/${at}`, `${needle}-${at}`]);
});

beforeEach(async () => {
  if (!n1.isUp) await cluster.leader(90_000, [await n1.start()]);
});

/** Starts a daemon that should fail. It runs in the foreground, so that the exit status is that of the daemon. */
async function start(
  dataDir: string,
  options: { readonly id?: string; readonly listen?: string; readonly daemon?: boolean } = {},
): Promise<Outcome> {
  const { id = "n1", listen = await freeAddress(), daemon = false } = options;
  const args = ["node", "start", "--id", id, "--listen", listen, "--data-dir", dataDir];
  return run.cli(daemon ? [...args, "--daemon", "--timeout", "60s"] : args, { deadlineMs: 120_000 });
}

test("a second daemon on the same directory, in the foreground and in the background", async () => {
  for (const daemon of [false, true]) {
    expectRefusal(await start(n1.dataDir, { daemon }), 6, "DATA_DIR_LOCKED", new RegExp(`pid ${n1.pid}`));
  }
  expect((await n1.json(["kv", "get", "/needle/3", "--consistent"])).value).toBe(`${needle}-3`);
});

test("a port that is in use", async () => {
  const directory = join(run.directory, "no-port");
  expectRefusal(await start(directory, { id: "n2", listen: n1.address }), 6, "PORT_IN_USE", new RegExp(n1.address));
  const server = createServer();
  await new Promise<void>((done) => server.listen(0, "127.0.0.1", done));
  const { port } = server.address() as { port: number };
  expectRefusal(await start(directory, { id: "n2", listen: `127.0.0.1:${port}`, daemon: true }), 6, "PORT_IN_USE");
  server.close();
});

test("invalid names, addresses and directories", async () => {
  const file = join(run.directory, "a-file");
  writeFileSync(file, "no directory");
  const anywhere = join(run.directory, "anywhere");
  expectRefusal(await start(anywhere, { id: "No Name" }), 2, "INVALID_ARGUMENT");
  expectRefusal(await start(anywhere, { listen: "0.0.0.0:7100" }), 2, "INVALID_CONFIG", /listen/);
  expectRefusal(await start(anywhere, { listen: "nowhere" }), 2, "INVALID_ARGUMENT");
  expectRefusal(await start(file), 2, "INVALID_CONFIG", /a-file cannot be used/);
  expectRefusal(await start(join(file, "below")), 2, "INVALID_CONFIG", /cannot be used/);
  // Not even root can create a directory there.
  expectRefusal(await start("/sys/blixard"), 2, "INVALID_CONFIG", /cannot be used/);
  expectRefusal(await run.cli(["node", "start", "--id", "n1"]), 2, "INVALID_ARGUMENT", /data-dir/);
  for (const daemon of [false, true])
    expectRefusal(await start("/proc/none", { daemon }), 2, "INVALID_CONFIG", /cannot be used/);
});

test("the directory of another node, and one that others can read", async () => {
  const other = await (await cluster.make("other")).start();
  await other.stop();
  expectRefusal(await start(other.dataDir, { id: "n7" }), 6, "DATA_DIR_FOREIGN", /belongs to node other/);
  chmodSync(other.dataDir, 0o755);
  expectRefusal(await start(other.dataDir, { id: "other" }), 2, "INVALID_CONFIG", /chmod 700/);
  chmodSync(other.dataDir, 0o700);
  await other.start();
  expect(statSync(other.dataDir).mode & 0o777).toBe(0o700);
  expect(statSync(join(other.dataDir, "blixard.db")).mode & 0o777).toBe(0o600);
  await other.stop();
});

test("a member of a cluster can neither join another one nor create one", async () => {
  const elsewhere = await run.cluster(1);
  const stranger = elsewhere.any;
  const { token } = await n1.json(["cluster", "token", "n1"]);
  expectRefusal(await stranger.cli(["cluster", "join", n1.address, "--token", token]), 6, [
    "ALREADY_EXISTS",
    "DATA_DIR_FOREIGN",
  ]);
  expectRefusal(await stranger.cli(["cluster", "init"]), 6, "ALREADY_EXISTS");
  const { members } = await n1.json(["cluster", "members"]);
  expect(members).toHaveLength(1);
});

/** Makes a damaged copy of the database of n1, which is stopped. */
function damaged(name: string, damage: (path: string, bytes: Buffer) => void): string {
  const directory = join(run.directory, `damaged-${name}`);
  mkdirSync(directory, { mode: 0o700 });
  const path = join(directory, "blixard.db");
  copyFileSync(join(n1.dataDir, "blixard.db"), path);
  damage(path, readFileSync(path));
  return directory;
}

function flip(path: string, bytes: Buffer, at: number): void {
  bytes[at]! ^= 0x10;
  writeFileSync(path, bytes);
}

/** Returns the positions of the values in the database. */
function offsets(bytes: Buffer): readonly number[] {
  const found: number[] = [];
  for (let at = bytes.indexOf(needle); at >= 0; at = bytes.indexOf(needle, at + 1)) found.push(at);
  return found;
}

test("a damaged database is refused and not changed", async () => {
  await n1.stop();
  const damages: Record<string, (path: string, bytes: Buffer) => void> = {
    header: (path, content) => flip(path, content, 3),
    shorter: (path, content) => truncateSync(path, Math.floor(content.length / 2)),
    "no-database": (path) => writeFileSync(path, "this is no database\n".repeat(500)),
  };
  for (const [name, damage] of Object.entries(damages)) {
    const directory = damaged(name, damage);
    const before = readFileSync(join(directory, "blixard.db"));
    expectRefusal(await start(directory), 1, "DATABASE_DAMAGED", /damaged-/);
    expect(readFileSync(join(directory, "blixard.db")).equals(before), name).toBe(true);
  }
});

/** Returns true if the daemon refuses to start, and false if it starts with all values intact. */
async function isRefused(directory: string): Promise<boolean> {
  const listen = await freeAddress();
  const outcome = await start(directory, { listen, daemon: true });
  if (outcome.status !== 0) {
    expectRefusal(outcome, 1, "DATABASE_DAMAGED");
    return true;
  }
  const { json } = succeeded(await run.cli(["kv", "ls", "/needle/", "--consistent", "--json", "--addr", listen]));
  for (const { key, value } of json.items) expect(value).toBe(`${needle}-${key.slice("/needle/".length)}`);
  expect(json.items).toHaveLength(written);
  succeeded(await run.cli(["node", "stop", "--addr", listen]));
  return false;
}

test("a flipped bit of a value is never returned: it is noticed, or is in unused data", async () => {
  await n1.stop();
  const bytes = readFileSync(join(n1.dataDir, "blixard.db"));
  const all = offsets(bytes);
  expect(all.length).toBeGreaterThan(0);
  const chosen = all.filter((_, at) => at % Math.ceil(all.length / 6) === 0);
  const refused: boolean[] = [];
  for (const at of chosen)
    refused.push(await isRefused(damaged(`value-${at}`, (path, content) => flip(path, content, at + 3))));
  expect(refused).toContain(true);
  await n1.start();
  await cluster.leader(90_000, [n1]);
  for (let at = 0; at < written; at += 5)
    expect((await n1.json(["kv", "get", `/needle/${at}`, "--consistent"])).value).toBe(`${needle}-${at}`);
});

test("a daemon in the background prints its address, outlives the command and ends with stop", async () => {
  const address = await freeAddress();
  const dataDir = join(run.directory, "background");
  const started = succeeded(
    await run.cli(["node", "start", "--id", "bg", "--listen", address, "--data-dir", dataDir, "--daemon", "--json"]),
  );
  expect(started.json).toMatchObject({ name: "bg", address, clusterId: null });
  const at = ["--addr", address];
  expect(succeeded(await run.cli(["node", "identity", ...at, "--json"])).json).toMatchObject({
    nodeId: started.json.nodeId,
    name: "bg",
  });
  succeeded(await run.cli(["cluster", "init", ...at]));
  succeeded(await run.cli(["node", "stop", ...at]));
  expectRefusal(await run.cli(["node", "status", ...at]), 7, "UNREACHABLE");
  expectRefusal(
    await run.cli(["node", "start", "--id", "bg", "--listen", "127.0.0.1:0", "--data-dir", dataDir, "--daemon"]),
    2,
    "INVALID_ARGUMENT",
  );
});
