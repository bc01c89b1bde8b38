/** Two nodes are asked at the same time to stop safely. The daemons run in one process. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { DaemonSession } from "../../../src/client/session/daemon-session.ts";
import { prepareStop } from "../../../src/client/cluster/safe-stop.ts";
import { startDaemon, type Daemon } from "../../../src/daemon/daemon.ts";
import { connectClient } from "../../../src/transport/client.ts";

const root = mkdtempSync(join(tmpdir(), "blixard-stops-"));
const daemons: Daemon[] = [];
const request = { client: "test", sequence: 1, acknowledged: 1 };

beforeAll(async () => {
  // The daemons share one thread. During an election, the refusal of all three would be correct.
  const options = { listen: "127.0.0.1:0", logLevel: "error", heartbeatMs: 200, electionTimeoutMs: 1_200 } as const;
  for (const name of ["n1", "n2", "n3"])
    daemons.push(await startDaemon({ ...options, name, dataDir: join(root, name) }));
  const [seed, ...others] = daemons.map(({ address }) => connectClient(address, { timeoutMs: 20_000 }));
  await seed!.cluster.initialize({});
  for (const [at, other] of others.entries()) {
    const { token } = await seed!.cluster.createToken({
      request: { ...request, sequence: at + 1 },
      name: `n${at + 2}`,
    });
    await other.cluster.joinCluster({ seedAddress: daemons[0]!.address, token });
  }
  for (const connection of [seed!, ...others]) connection.close();
});
afterAll(async () => {
  await Promise.all(daemons.map((daemon) => daemon.stop()));
  rmSync(root, { recursive: true, force: true });
});

/** The reasons of the latest refusals. */
let refusals = "";

/** Returns the names of the nodes that may stop. */
async function stopping(nodes: readonly Daemon[]): Promise<readonly string[]> {
  const sessions = nodes.map(
    ({ address }) => new DaemonSession({ address, timeoutMs: 20_000, notify: () => undefined }),
  );
  const answers = await Promise.allSettled(sessions.map((session, at) => prepareStop(session, nodes[at]!.nodeId)));
  for (const session of sessions) session.close();
  refusals = answers.flatMap((answer) => (answer.status === "rejected" ? [String(answer.reason)] : [])).join("\n");
  return nodes.flatMap(({ address }, at) => (answers[at]?.status === "fulfilled" ? [address] : []));
}

test("if three nodes ask to stop at the same time, only one may, and the others must wait until it has stopped", async () => {
  const [first, ...others] = await stopping(daemons);
  expect([first, others], refusals).toEqual([expect.any(String), []]);
  expect(await stopping(daemons.filter(({ address }) => address !== first))).toEqual([]);
});
