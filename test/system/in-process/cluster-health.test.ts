/** A cluster with more members than voters. Its daemons run in this process. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type Daemon, startDaemon } from "../../../src/daemon/daemon.ts";
import { blixard } from "../../unit/cli/captured.ts";

async function run({ address }: Daemon, ...argv: readonly string[]): Promise<string> {
  const { exit, stdout, stderr } = await blixard(...argv, "--addr", address, "--timeout", "60s");
  expect(exit, stdout + stderr).toBe(0);
  return stdout.trim();
}

test("six nodes, of which five vote, are formed and healthy", async () => {
  const root = mkdtempSync(join(tmpdir(), "blixard-six-"));
  const daemons: Daemon[] = [];
  onTestFinished(async () => {
    await Promise.all(daemons.map((daemon) => daemon.stop()));
    rmSync(root, { recursive: true });
  });
  const options = { listen: "127.0.0.1:0", logLevel: "error", heartbeatMs: 200, electionTimeoutMs: 3_000 } as const;
  for (const name of ["n1", "n2", "n3", "n4", "n5", "n6"]) {
    const daemon = await startDaemon({ ...options, name, dataDir: join(root, name) });
    daemons.push(daemon);
    const [seed = daemon] = daemons;
    if (daemon === seed) await run(seed, "cluster", "init");
    else await run(daemon, "cluster", "join", seed.address, "--token", await run(seed, "cluster", "token", name));
  }
  const last = daemons.at(-1)!;
  expect(await run(last, "cluster", "wait", "--formed", "6", "--caught-up")).toContain("6 of 6 members are ready");
  expect(JSON.parse(await run(last, "cluster", "health", "--json"))).toMatchObject({
    health: "healthy",
    groups: [{ voters: 5, answering: 5 }],
  });
});
