/**
 * No log may contain an entry of a new level while older programs can still open its directory. The daemons run in one
 * process, and their writes are recorded.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { startDaemon, type Daemon } from "../../../../src/daemon/daemon.ts";
import { levelIn } from "../../../../src/core/member/entry-level.ts";
import { openSqliteStorage, type SqliteStorage } from "../../../../src/log-store/sqlite.ts";
import type { GroupWrite } from "../../../../src/log-store/storage.ts";
import { connectClient, type Connection } from "../../../../src/transport/client.ts";

/** `n3 11` is the format of the directory of n3 when it wrote an entry of level 10. */
const seen: string[] = [];

const root = mkdtempSync(join(tmpdir(), "blixard-fence-"));
const running = new Map<string, Daemon>();
const connections: Connection[] = [];

// The prototype is changed, because other test files in this process may already have loaded the module of the storage.
beforeEach(async () => {
  const storage = await openSqliteStorage({ directory: join(root, "sample") });
  const prototype = Object.getPrototypeOf(storage) as SqliteStorage;
  await storage.close();
  const { write } = prototype;
  vi.spyOn(prototype, "write").mockImplementation(function (this: SqliteStorage, writes: readonly GroupWrite[]) {
    const entries = writes.flatMap((one) => one.entries ?? []);
    if (entries.some((entry) => (levelIn(entry) ?? 1) > 9))
      seen.push(`${basename(String(Reflect.get(this, "directory")))} ${this.format}`);
    return write.call(this, writes);
  });
});

afterEach(async () => {
  for (const connection of connections) connection.close();
  await Promise.all([...running.values()].map((daemon) => daemon.stop()));
  vi.restoreAllMocks();
  rmSync(root, { recursive: true, force: true });
});

async function start(name: string, newestLevel: number): Promise<Connection> {
  const listen = running.get(name)?.address ?? "127.0.0.1:0";
  await running.get(name)?.stop();
  const daemon = await startDaemon({ name, listen, dataDir: join(root, name), logLevel: "error", newestLevel });
  running.set(name, daemon);
  const connection = connectClient(daemon.address, { timeoutMs: 20_000 });
  connections.push(connection);
  return connection;
}

test("a member that was left out fences its data before it appends the entry that raises the level", async () => {
  const n1 = await start("n1", 9);
  await n1.cluster.initialize({});
  const { token } = await n1.cluster.createToken({
    request: { client: "test", sequence: 1, acknowledged: 1 },
    name: "n2",
  });
  // A standby does not vote, so n1 can raise the level alone.
  await (await start("n2", 9)).cluster.joinCluster({ seedAddress: running.get("n1")!.address, token, standby: true });
  await start("n2", 10);
  const leader = await start("n1", 10);
  await vi.waitFor(
    async () =>
      expect((await leader.cluster.nodeStatus({})).groups[0]?.members.find(({ name }) => name === "n2")?.lostMs).toBe(
        0,
      ),
    { timeout: 20_000 },
  );
  await vi.waitFor(() => leader.cluster.raiseLevel({ without: ["n2"] }), { timeout: 20_000 });
  await vi.waitFor(() => expect(seen).toContainEqual(expect.stringMatching(/^n2 /)), { timeout: 20_000 });
  expect(new Set(seen)).toEqual(new Set(["n1 12", "n2 12"]));
});
