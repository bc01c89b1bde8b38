/**
 * The check of a running cluster: the permanent one, `node start --verify`, and `verify --follow`, which records what
 * it finds.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { checkpointFiles } from "../../../src/trace/checkpoint-files.ts";
import { steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { type Json, programFile, programUnderTest, succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();
/** The daemon's check has a low priority: beside ten busy processes it gets a fiftieth of a processor. */
const lowPriorityMs = 300_000;

interface Line {
  readonly event: string;
  readonly matchIndex?: number;
}

/** Copies a trace, with one field changed. */
function copyWithMistake(from: string, to: string): void {
  cpSync(from, to, { recursive: true });
  const [file = ""] = readdirSync(to).filter((name) => name.endsWith(".jsonl"));
  const lines = readFileSync(join(to, file), "utf8").trimEnd().split("\n");
  const at = lines.findLastIndex((line) => (JSON.parse(line) as Line).event === "HandleAppendEntriesRequest");
  const line = JSON.parse(lines[at] ?? "") as Line;
  lines[at] = JSON.stringify({ ...line, matchIndex: (line.matchIndex ?? 0) + 1 });
  writeFileSync(join(to, file), `${lines.join("\n")}\n`);
}

/** Follows traces with a violation until the metrics show it, then stops the command. */
async function followWithMetrics(daemon: string, traces: string): Promise<{ status: number; stderr: string }> {
  const address = await freeAddress();
  const follow = ["verify", "--follow", join(programUnderTest, traces), "--metrics", address];
  const child = spawn(process.execPath, [programFile, ...follow], {
    cwd: run.directory,
    env: { ...process.env, BLIXARD_ADDR: daemon },
    stdio: ["ignore", "ignore", "pipe"],
  });
  const stderr = text(child.stderr);
  const metrics = async (): Promise<string> => (await fetch(`http://${address}/metrics`)).text();
  await eventually(
    async () => (await metrics()).includes('blixard_verify_state{state="violation"} 1'),
    60_000,
    "the metrics show the violation",
  );
  child.kill("SIGTERM");
  const [status] = (await once(child, "exit")) as [number];
  return { status, stderr: await stderr };
}

test("a daemon shows the state of its trace check, and a violation becomes an event", async () => {
  const cluster = await run.cluster(3);
  const [first, follower] = await cluster.followers();
  if (first === undefined || follower === undefined) throw new Error("a cluster of three has two followers");
  await first.stop();
  first.launchOptions = { flags: ["--verify"] };
  await first.start();
  const check = async () => (await first.json(["node", "status"])).traceCheck;
  const checked = await eventually(
    async () => {
      const { state, lines, behindMs } = await check();
      return state === "following" && lines > 50 && behindMs < 1_000 && lines;
    },
    lowPriorityMs,
    "the daemon checks the traces of all nodes",
  );
  await first.json(["kv", "put", "/a", "1"]);
  await eventually(async () => (await check()).lines > checked, lowPriorityMs, "new lines are checked, too");

  const copies = cluster.nodes.map(({ name }) => join(run.directory, "copies", name));
  for (const [at, { traces }] of cluster.nodes.entries())
    if (cluster.nodes[at] === follower) copyWithMistake(traces, copies[at] ?? "");
    else cpSync(traces, copies[at] ?? "", { recursive: true });
  const found = await first.cli(["verify", "--follow", ...copies, "--timeout", "60s"]);
  expect(found).toMatchObject({ status: 8, stdout: expect.stringContaining("Rejected (TRACE_REFUSED)") });
  expect(found.stderr).toContain("reported to the cluster");
  const foreign = await followWithMetrics(first.address, "test/samples/rejected/leader-without-votes");
  expect(foreign).toEqual({ status: 8, stderr: expect.stringContaining("belongs to another cluster") });
  const { stdout: events } = succeeded(await first.cli(["events", "--kind", "trace"]));
  expect(events.trim().split("\n")).toHaveLength(1);
  expect(events).toMatch(new RegExp(`trace HandleAppendEntriesRequest violation  node ${follower.name}  line \\d+ of`));
  expect((await check()).state).toBe("following");
  expect(await (await fetch(`http://${first.address}/metrics`)).text()).toContain(
    'blixard_verify_state{state="following"} 1',
  );
});

/** Returns the content of the checkpoints of a node, the oldest first. */
function checkpointsOf({ dataDir }: TestNode): readonly Json[] {
  const directory = join(dataDir, "checkpoints");
  return checkpointFiles(directory).map((name) => JSON.parse(readFileSync(join(directory, name), "utf8")) as Json);
}

/** Returns the ids of the processes that check for a node. */
function checksOf({ dataDir }: TestNode): readonly string[] {
  return readdirSync("/proc").filter((pid) => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(join(dataDir, "checkpoints"));
    } catch {
      return false;
    }
  });
}

test(
  "one member checks without a flag, and another one continues at its checkpoint",
  { timeout: 900_000 },
  async () => {
    const cluster = await run.cluster(3, { ...steadyLeader, environment: { BLIXARD_CHECK_AFTER: "500ms" } });
    const leader = await cluster.leader();
    const [checker, next] = (await cluster.followers()).toSorted((a, b) => (a.id < b.id ? -1 : 1)) as [
      TestNode,
      TestNode,
    ];
    const checking = async (): Promise<string> =>
      (await leader.json(["cluster", "verify"])).checks.map(({ member, state }: Json) => `${member} ${state}`).join();
    await eventually(
      async () => (await checking()) === `${checker.name} following`,
      lowPriorityMs,
      "one member checks",
    );
    // This causes enough lines for a checkpoint.
    const write = async (): Promise<void> => {
      for (let at = 0; at < 30; at++) await leader.json(["kv", "put", "/a", String(at)]);
    };
    await write();
    const isShared = (): boolean => [next, leader].every((node) => checkpointsOf(node).length > 0);
    await eventually(isShared, lowPriorityMs, "the others have the checkpoint");

    await checker.kill9();
    await eventually(() => checksOf(checker).length === 0, lowPriorityMs, "the check ends with its daemon");
    await eventually(async () => (await checking()) === `${next.name} following`, lowPriorityMs, "the next one checks");
    // Its last lines are needed. It does not take its turn again within this test.
    checker.launchOptions = steadyLeader;
    await checker.start();
    const ofChecker = checkpointsOf(checker).map(({ hash }) => hash);
    await write();
    const own = await eventually(
      () => checkpointsOf(next).find(({ hash }) => !ofChecker.includes(hash)),
      lowPriorityMs,
      "the next one writes a checkpoint",
    );
    expect(ofChecker).toContain(own.body.previous);

    expect(await leader.json(["cluster", "verify", "--off"])).toEqual({ on: false, changed: true });
    await eventually(() => checksOf(next).length === 0, lowPriorityMs, "the check ends");
    expect(await leader.json(["cluster", "verify"])).toEqual({ on: false, checks: [] });
    await leader.json(["cluster", "verify", "--on"]);
    await eventually(() => checksOf(next).length > 0, lowPriorityMs, "the check begins again");
    await next.stop();
    expect(checksOf(next)).toEqual([]);
  },
);
