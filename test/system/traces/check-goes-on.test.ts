/** The permanent check of three daemons goes on while a machine is dead, and after an acknowledged violation. */

import { closeSync, openSync, readdirSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { ClusterCopies } from "../../../src/cli/checks/cluster-copies.ts";
import { DaemonSession } from "../../../src/client/session/daemon-session.ts";
import { checkpointFiles } from "../../../src/trace/checkpoint-files.ts";
import { becomes, create, said, waitMs } from "../support/pinned-vms.ts";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { atThisPace, eventually } from "../support/eventually.ts";
import { guestsIn, traceLines } from "../support/evidence.ts";
import { blixard, expectRefusal, type Json, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
// Its traces have violations.
run.isVerified = false;
const step = story("the permanent check goes on");
/** The check has a low priority: beside ten busy processes it gets a fiftieth of a processor. */
const checkMs = 300_000;
const stepMs = 900_000;

let cluster: Cluster;
let leader: TestNode;
/** The member that checks, and the one whose machine dies. */
let checker: TestNode;
let dying: TestNode;

const shown = async (): Promise<Json> => (await leader.cli(["cluster", "verify", "--json"])).json;
const metrics = async (): Promise<string> => (await fetch(`http://${checker.address}/metrics`)).text();
const recorded = async (): Promise<readonly Json[]> => (await leader.json(["trace", "checkpoint"])).checkpoints;

/** Waits until the status of the check is as wanted. Any violation that is not wanted ends the wait, and fails. */
async function until(what: string, isWanted: (check: Json) => boolean, deadlineMs = checkMs): Promise<Json> {
  const status = async (): Promise<Json> => {
    const { traceCheck } = await checker.ask((client) => client.cluster.nodeStatus({}));
    if (traceCheck !== null && (isWanted(traceCheck) || traceCheck.state === "violation")) return traceCheck;
    throw new Error(JSON.stringify(traceCheck));
  };
  const check = await eventually(status, deadlineMs, what);
  expect(isWanted(check), check.detail).toBe(true);
  return check;
}

/** Waits until the check has accepted all lines that the running nodes have written so far. */
function caughtUp(without: readonly TestNode[], deadlineMs?: number): Promise<Json> {
  const written = cluster.live.map(({ id, traces }) => ({ id, seq: Number(traceLines(traces).at(-1)!["seq"]) }));
  const isWanted = (check: Json): boolean =>
    check.state === "following" &&
    check.resuming.length === 0 &&
    check.without.join() === without.map(({ name }) => name).join() &&
    written.every(({ id, seq }) => check.nodes.some((one: Json) => one.node === id && one.seq >= seq));
  return until("all lines are checked", isWanted, deadlineMs);
}

/** Causes enough lines for a checkpoint. */
async function write(): Promise<void> {
  for (let at = 0; at < 40; at++) await leader.json(["kv", "put", "/a", String(at)]);
}

async function nextCheckpoint(): Promise<void> {
  const before = (await recorded()).at(-1)?.hash;
  await write();
  await eventually(async () => (await recorded()).at(-1)?.hash !== before, checkMs, "a checkpoint is recorded");
}

/**
 * Makes the leader seem to lie about its log in a new line. Returns the number of this line. The checking member is
 * paused meanwhile, so that it copies the changed line.
 */
async function lieOfLeader(): Promise<number> {
  const file = readdirSync(leader.traces).filter((name) => name.endsWith(".jsonl"));
  const path = join(leader.traces, file.sort().at(-1)!);
  const [pid] = readFileSync(`/proc/${checker.pid}/task/${checker.pid}/children`, "utf8")
    .split(" ")
    .filter((child) => child !== "" && readFileSync(`/proc/${child}/cmdline`, "utf8").includes("--of-daemon"));
  process.kill(Number(pid), "SIGSTOP");
  try {
    await leader.json(["kv", "put", "/a", "before"]);
    const offset = readFileSync(path).length;
    await leader.json(["kv", "put", "/a", "lie"]);
    const pattern = /"seq":(\d+),.*"ClientRequest".*"lastLogIndex":\d*(\d)\D/d;
    const found = pattern.exec(readFileSync(path, "latin1").slice(offset))!;
    const descriptor = openSync(path, "r+");
    writeSync(descriptor, String(Number(found[2]) ^ 1), offset + found.indices![2]![0]);
    closeSync(descriptor);
    return Number(found[1]);
  } finally {
    process.kill(Number(pid), "SIGCONT");
  }
}

/** While a member has failed, copies that are too large do not grow. */
async function expectLimitOfCopies(): Promise<void> {
  const connect = () => new DaemonSession({ address: leader.address, timeoutMs: null, notify: () => {} });
  const copies = await ClusterCopies.open({ connect, findsFailed: true, mostBytes: () => 1 });
  const round = async () => (await copies.fetch(() => true, new AbortController().signal)).map(({ state }) => state);
  try {
    expect((await round()).sort()).toEqual(["complete", "complete", "silent"]);
    await eventually(async () => (await round()).length > 0 && copies.isFull, waitMs, "the copies are full");
    expect((await round()).sort()).toEqual(["partial", "partial", "silent"]);
  } finally {
    copies.close();
  }
}

async function acknowledge(text: string): Promise<Json> {
  const answer = await leader.json(["cluster", "verify", "--acknowledge", text]);
  expect((await leader.cli(["cluster", "verify"])).status).toBe(0);
  return answer;
}

step(
  "a failover is checked within a minute while the machine stays dead, and the verdict is provisional",
  async () => {
    cluster = await run.cluster(3, { ...shortLeases(), environment: { BLIXARD_CHECK_AFTER: "200ms" } });
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
    leader = await cluster.leader();
    await leader.json(["cluster", "prefer", leader.name]);
    [checker, dying] = (await cluster.followers()).toSorted((a, b) => (a.id < b.id ? -1 : 1)) as [TestNode, TestNode];
    await create(cluster, "web", dying, "--driver", "process");
    await nextCheckpoint();
    // The leader has answers of this node whose lines were not copied.
    await leader.json(["kv", "put", "/a", "last"]);
    await dying.kill9();
    await eventually(async () => (await cluster.vm("web", leader)).ownerId !== dying.id, waitMs, "web has left");
    await becomes(cluster, "web", "running");
    expect(await caughtUp([dying], atThisPace(60_000))).toMatchObject({ hasGaps: false });

    const provisional = `checked, without the last lines of ${dying.name}`;
    expect(succeeded(await leader.cli(["cluster", "verify"])).stdout).toContain(provisional);
    expect(succeeded(await checker.cli(["node", "status"])).stdout).toContain(provisional);
    expect((await leader.cli(["cluster", "health"])).stderr).toContain(provisional);
    expect(await metrics()).toContain('blixard_verify_unchecked_members{reason="failed"} 1');

    const kept = async () => [await recorded(), checkpointFiles(join(checker.dataDir, "checkpoints"))];
    const before = await kept();
    await write();
    const plain = await leader.process(["verify", "--addr", leader.address, "--json"]);
    expect(plain).toMatchObject({ status: 7, json: { waitingFor: [dying.name], without: [] } });
    await caughtUp([dying]);
    expect(await kept()).toEqual(before);
    await expectLimitOfCopies();
  },
  stepMs,
);

step(
  "its return accuses nobody, and checkpoints follow",
  async () => {
    await dying.start();
    await cluster.workersAreHealthy();
    await caughtUp([]);
    // The check has started again, and may report the last line while it still says that it catches up.
    const settled = await until("the check has nothing to report", ({ detail, hasGaps }) => detail === "" || hasGaps);
    expect(settled).toMatchObject({ hasGaps: false, detail: "" });
    await nextCheckpoint();
    expect(await metrics()).toContain('blixard_verify_unchecked_members{reason="failed"} 0');
    expectRefusal(
      await leader.cli(["cluster", "verify", "--acknowledge", "x"]),
      6,
      "WRONG_STATE",
      /no check has found/,
    );
  },
  stepMs,
);

step(
  "a member that was said to be off and has kept its VM running is found out when it returns",
  async () => {
    const { uuid } = await create(cluster, "db", dying, "--driver", "process", "--failover", "never");
    // Without its daemon the machine is cut off from the cluster, and the pinned VM runs on.
    await dying.kill9();
    await becomes(cluster, "db", "unreachable");
    await leader.json(["worker", "drain", dying.name, ...said, "--confirm", dying.name]);
    await eventually(() => guestsIn(run.directory, uuid).length === 2, waitMs, "two copies run");
    await caughtUp([dying]);
    await dying.start();
    const { detail, violation } = await until("the violation is found", ({ state }) => state === "violation");
    expect(detail).toContain(`AssertionsWereTrue: ${dying.name} still ran \`db\``);
    expect(violation).toMatchObject({ node: dying.id, law: "AssertionsWereTrue" });
    expect(await leader.cli(["cluster", "verify"])).toMatchObject({
      status: 8,
      stdout: expect.stringContaining("--acknowledge TEXT"),
    });
  },
  stepMs,
);

step(
  "an acknowledgement records who said it, keeps the evidence, and lets the check continue",
  async () => {
    expectRefusal(await leader.cli(["cluster", "verify", "--acknowledge", " "]), 2, "INVALID_ARGUMENT", /no text/);
    const text = "it was only cut off";
    const { lines, evidence } = await acknowledge(text);
    expect(lines).toMatchObject([{ node: dying.id, law: "AssertionsWereTrue" }]);
    await cluster.workersAreHealthy();
    expect((await caughtUp([])).skipped).toContainEqual(
      expect.objectContaining({ node: dying.id, firstSeq: lines[0].seq }),
    );
    await leader.json(["vm", "restart", "db", "--wait"]);
    await nextCheckpoint();
    await caughtUp([]);

    expect((await shown()).acknowledgements).toMatchObject([{ lines, by: "@local", text }]);
    const { stdout: events } = succeeded(await leader.cli(["events", "--kind", "trace"]));
    expect(events).toMatch(new RegExp(`AssertionsWereTrue acknowledged.*${text}`));
    expect(succeeded(await leader.cli(["cluster", "health"])).stderr).toMatch(/\d+ lines skipped after an ack/);
    expect(await metrics()).toMatch(/^blixard_verify_skipped_lines [1-9]/m);

    const { directory } = evidence[0];
    const [, command = ""] = /again here: blixard (.*)/.exec(readFileSync(join(directory, "report.txt"), "utf8")) ?? [];
    const again = await blixard([...command.split(" "), "--json"], { directory });
    expect(again).toMatchObject({ status: 8, json: { law: "AssertionsWereTrue", event: { seq: lines[0].seq } } });
    // Only the permanent check gets past it.
    expect((await leader.process(["verify", "--addr", leader.address, "--copies", "copies"])).status).toBe(8);
  },
  stepMs,
);

step(
  "a lie is named while a machine is dead, and after its acknowledgement the return accuses nobody",
  async () => {
    await dying.kill9();
    await caughtUp([dying]);
    const seq = await lieOfLeader();
    const check = await until("the lie is found", ({ state }) => state === "violation");
    expect(check).toMatchObject({ violation: { node: leader.id, seq }, without: [dying.name] });

    await acknowledge("a changed file");
    await caughtUp([dying]);
    await dying.start();
    await cluster.workersAreHealthy();
    await nextCheckpoint();
    expect((await caughtUp([])).skipped).toContainEqual(expect.objectContaining({ node: leader.id, firstSeq: seq }));
  },
  stepMs,
);
