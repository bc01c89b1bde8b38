/** `verify --follow --addr` with a daemon in this process: where the traces are, and what the daemon records. */

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startDaemon } from "../../../src/daemon/daemon.ts";
import { connectClient } from "../../../src/transport/client.ts";
import { latestCheckpoint } from "../../../src/checker/verify/checkpoints/checkpoint.ts";
import { atThisPace, eventually } from "../support/eventually.ts";
import { blixard } from "../../unit/cli/captured.ts";

test("the daemon shows its check, names the traces, and records a violation in them", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-cluster-traces-"));
  const state = JSON.stringify({ kind: "following", steps: 7, behindMs: 1 });
  const daemon = await startDaemon({
    name: "n1",
    listen: "127.0.0.1:0",
    dataDir: join(directory, "n1"),
    logLevel: "error",
    traceCheck: [process.execPath, "-e", `console.log('${state}'); setInterval(() => {}, 1000)`, "--"],
  });
  const client = connectClient(daemon.address, { timeoutMs: 30_000 });
  onTestFinished(async () => {
    client.close();
    await daemon.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  await client.cluster.initialize({});
  await eventually(
    async () => (await client.cluster.nodeStatus({})).traceCheck?.lines === 7,
    30_000,
    "the status contains the state of the check",
  );
  const checkpoints = ["--checkpoint", join(directory, "checked"), "--checkpoint-every", "500ms"];
  // The check runs until its time is over, and must load the specification in it.
  const time = ["--timeout", `${Math.ceil(Math.min(60_000, 2 * atThisPace(4_000)))}ms`];
  const checked = await blixard("verify", "--follow", "--addr", daemon.address, ...time, ...checkpoints);
  expect(checked).toMatchObject({ exit: 0, stdout: expect.stringContaining("steps of 1 node and 1 group") });
  const { hash } = latestCheckpoint(join(directory, "checked"))!;
  const recorded = await blixard("trace", "checkpoint", "--addr", daemon.address);
  expect(recorded.stdout).toContain(`sha256 ${hash}`);

  // The closed file with the lines so far may be compressed already.
  await blixard("kv", "put", "/a", "1", "--addr", daemon.address);
  const copy = join(directory, "copy");
  cpSync(join(directory, "n1/traces"), copy, { recursive: true });
  for (const file of readdirSync(copy).filter((name) => name.endsWith(".jsonl"))) {
    const text = readFileSync(join(copy, file), "utf8");
    writeFileSync(join(copy, file), text.replace(/"commitIndex":\d+/, '"commitIndex":9999'));
  }
  const found = await blixard("verify", "--follow", copy, "--addr", daemon.address, "--timeout", "2m");
  expect(found).toMatchObject({ exit: 8, stderr: expect.stringContaining("reported to the cluster") });
  const events = await blixard("events", "--kind", "trace", "--addr", daemon.address);
  expect(events.stdout).toMatch(/trace \w+ violation {2}node /);
});
