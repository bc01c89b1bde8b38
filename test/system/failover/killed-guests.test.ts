/** Every command that moves a VM with a restart says so if the guest had to be killed. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { steadyVms } from "../support/cluster.ts";
import { succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const wait = ["--timeout", "2m"];
const killed = /warning: VM db: its guest did not shut down within 0.5 s, and was killed; .*--stop-timeout/;

test("a cold move, a drain and a round of maintenance name the guest that they have killed", async () => {
  const cluster = await run.cluster(3, { flags: [...steadyVms.flags!, "--maintenance-run"] });
  for (const one of cluster.nodes) {
    const bin = join(one.dataDir, "runners/deaf/bin");
    mkdirSync(bin, { recursive: true, mode: 0o700 });
    writeFileSync(join(bin, "microvm-run"), "#!/bin/sh\ntrap '' TERM\nexec sleep 300\n", { mode: 0o755 });
    await one.restart();
  }
  await cluster.leader();
  await cluster.work("--cpus", "8", "--memory", "1024");
  const node = await cluster.leader();
  const warningsOf = async (...words: readonly string[]): Promise<string> => {
    await node.json(["vm", "wait", "db", ...wait]);
    return succeeded(await node.cli([...words, ...wait])).stderr;
  };
  const deaf = ["--driver", "runner", "--image", "deaf", "--stop-timeout", "500ms"];
  await node.json(["vm", "create", "db", ...deaf, "--node", "n1"]);

  expect(await warningsOf("vm", "migrate", "db", "--to", "n2", "--wait")).toMatch(killed);
  expect(await warningsOf("worker", "drain", "n2", "--monitor")).toMatch(killed);
  await node.json(["worker", "undrain", "n2"]);

  const round = ["cluster", "maintain", "--run", "true", "--if-not-live", "restart", "--only"];
  expect(await warningsOf(...round, "n2")).not.toContain("killed");
  expect(await warningsOf(...round, (await cluster.vm("db")).ownerName)).toMatch(killed);
});
