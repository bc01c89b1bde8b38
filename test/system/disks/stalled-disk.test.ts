/**
 * A leader whose disk hangs must step down (rows R10, R4). Its processor and network still work, so only the disk shows
 * that it cannot complete any write. The test delays the system calls that make writes durable in the running daemon.
 */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeAll, describe, expect, test } from "vitest";
import type { Cluster } from "../support/cluster.ts";
import { eventually, within } from "../support/eventually.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

/** Tracing a process that is not a child of the tracer requires root, or a kernel without this restriction. */
const mayAttach = process.getuid?.() === 0 || readIfThere("/proc/sys/kernel/yama/ptrace_scope").trim() === "0";
const canTrace =
  mayAttach && spawnSync("strace", ["-f", "-o", "/dev/null", "-e", "inject=fsync:delay_enter=1", "true"]).status === 0;

const run = useRun();
let cluster: Cluster;
let tracer: ChildProcess | null = null;

function readIfThere(path: string): string {
  return existsSync(path) ? readFileSync(path, "utf8") : "0";
}

function linesOf({ traces }: TestNode): string {
  return readdirSync(traces)
    .map((file) => readFileSync(join(traces, file), "utf8"))
    .join("");
}

/** Delays every sync of the node's disk by a minute. */
async function stall(node: TestNode): Promise<void> {
  // `pwritev` is included because the log file is opened with O_DSYNC.
  const syncs = "fsync,fdatasync,pwritev";
  const args = ["-f", "-p", String(node.pid), "-e", `trace=${syncs}`, "-e", `inject=${syncs}:delay_enter=60000000`];
  const child = spawn("strace", args, { cwd: run.directory, stdio: ["ignore", "ignore", "pipe"] });
  tracer = child;
  let said = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => (said += text));
  await eventually(() => said.includes(`Process ${node.pid} attached`), 90_000, "strace is attached");
}

/** Ends the tracer, and with it the delays. */
async function unstall(): Promise<void> {
  const child = tracer;
  if (child === null) return;
  tracer = null;
  const ended = new Promise((resolve) => child.once("exit", resolve));
  child.kill("SIGKILL");
  await within(ended, 90_000, "strace ends");
}

describe.skipIf(!canTrace)(`a disk that hangs${canTrace ? "" : " (skipped: strace or ptrace is not there)"}`, () => {
  beforeAll(async () => {
    cluster = await run.cluster(3);
  });
  afterEach(unstall);

  test("ends the leadership of its node, which is a follower when the disk works again", async () => {
    const stalled = await cluster.leader();
    const others = cluster.nodes.filter((node) => node !== stalled);
    const [other] = others as [TestNode, TestNode];
    await other.json(["kv", "put", "/before", "1"]);
    await stall(stalled);
    // The write makes sure that the disk has work, which an idle leader does not need. It may or may not be applied.
    const started = performance.now();
    const write = other.cli(["kv", "put", "/during", "1", "--timeout", "30s"]);
    // This usually takes less than two seconds.
    const next = await cluster.leader(90_000, others);
    process.stdout.write(
      `another leads ${((performance.now() - started) / 1000).toFixed(1)} s after the disk began to hang\n`,
    );
    expect(next).not.toBe(stalled);
    // The former leader noticed the problem itself, before it could learn of the new leader.
    expect(linesOf(stalled)).toMatch(/"event":"StepDown",[^\n]*"reason":"the disk stalled"/);
    await other.json(["kv", "put", "/after", "1"]);
    await other.json(["kv", "get", "/after", "--consistent"]);
    await write;
    await unstall();
    await cluster.converged();
    expect((await stalled.json(["kv", "get", "/after", "--consistent"])).value).toBe("1");
  });
});
