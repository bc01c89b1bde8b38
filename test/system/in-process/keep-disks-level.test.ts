/** A former member can bring its disks once the cluster has the level for it (row O7). */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { withAdvice } from "../../../src/base/errors.ts";
import { startDaemon } from "../../../src/node/daemon.ts";
import { standingOf } from "../../../src/node/host/standing.ts";
import { answerOf } from "../command-here.ts";
import { eventually } from "../eventually.ts";

test("--keep-disks is refused at level 6, and accepted after the upgrade that the error advises", async (context) => {
  const dataDir = mkdtempSync(join(tmpdir(), "blixard-keep-level-"));
  const settings = { name: "n1", dataDir: join(dataDir, "n1"), logLevel: "error" } as const;
  let daemon = await startDaemon({ ...settings, listen: "127.0.0.1:0", newestLevel: 6 });
  context.onTestFinished(async () => {
    await daemon.stop();
    rmSync(dataDir, { recursive: true });
  });
  const { address } = daemon;
  const must = (line: string) => answerOf([...line.split(" "), "--timeout", "2m"], address);
  const { clusterId } = await must("cluster init");
  const request = { seeds: [address], token: (await must("cluster token n2")).token, keepDisks: true };
  const former = { nodeId: "former", name: "n2", dataDir, clusterId, epoch: 0, retired: null };
  expect(await standingOf(former, request).catch(withAdvice)).toMatch(/needs level 7.*`blixard cluster upgrade` on n1/);

  await daemon.stop();
  daemon = await startDaemon({ ...settings, listen: address });
  await eventually(() => must("cluster upgrade --finish"), 60_000, "the level is raised");
  await eventually(async () => (await standingOf(former, request)) === "former", 60_000, "the node may join");
});
