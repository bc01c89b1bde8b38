/** The traces of a member outlive it, and the traces of a period can be verified from a checkpoint (row T4). */

import { cpSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { type PeriodOptions, type PeriodTraces, withPeriodTraces } from "../../../src/cli/checks/period-traces.ts";
import { DaemonSession } from "../../../src/client/session/daemon-session.ts";
import { latestCheckpoint } from "../../../src/checker/verify/checkpoints/checkpoint.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { traceLines } from "../support/evidence.ts";
import { type Json, succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();
const checkMs = 300_000;
let directories = 0;

/** Returns the traces of a period, with the verdict of `verify` on them. */
function gathered(node: TestNode, period: Partial<PeriodOptions> = {}): Promise<PeriodTraces & { verdict: Json }> {
  const connect = (): DaemonSession => new DaemonSession({ address: node.address, timeoutMs: null, notify: () => {} });
  return withPeriodTraces({ connect, timeoutMs: undefined, ...period }, async (traces) => {
    const directory = join(run.directory, `period-${++directories}`);
    cpSync(traces.paths[0]!, directory, { recursive: true });
    return { ...traces, verdict: JSON.parse((await run.cli(["verify", directory, "--json"])).stdout) };
  });
}

const lastSeq = ({ traces }: TestNode): number => Number(traceLines(traces).at(-1)!["seq"]);
const linesOf = ({ nodes }: Json, { id }: TestNode): number => nodes.find(({ node }: Json) => node === id)?.lines ?? 0;
const archiveOf = ({ dataDir }: TestNode, ...below: string[]): string => join(dataDir, "trace-archive", ...below);

{
  const step = story("without the permanent check, the voters keep the traces of members that were removed");
  let cluster: Cluster;
  /** The number of lines that each former member had written before its removal began. */
  const written = new Map<TestNode, number>();

  step("a living member is removed", async () => {
    cluster = await run.cluster(2, steadyLeader);
    const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
    written.set(n2, lastSeq(n2));
    await n1.json(["cluster", "remove", "n2"]);
    await n2.ended;
    const { verdict, gaps, nodes } = await gathered(n1);
    expect(verdict).toMatchObject({ kind: "accepted", warnings: [] });
    expect(linesOf(verdict, n2)).toBe(lastSeq(n2));
    expect(gaps).toEqual([]);
    expect(nodes).toContainEqual({ node: n2.id, name: "n2", isMember: false });
  });

  step("the last voter is replaced, and passes on what it has kept", async () => {
    const n1 = cluster.node("n1");
    const n3 = await cluster.make("n3");
    n3.launchOptions = steadyLeader;
    await n3.start();
    const { token } = await n1.json(["cluster", "token", "n3"]);
    await n3.json(["cluster", "join", n1.address, "--token", token, "--learner"]);
    written.set(n1, lastSeq(n1));
    await n3.json(["cluster", "replace", "n1", "--with", "n3", "--timeout", "60s"]);
    await n1.ended;
    const { verdict } = await gathered(n3);
    expect(verdict.kind).toBe("accepted");
    for (const [node, seq] of written) expect(linesOf(verdict, node)).toBeGreaterThanOrEqual(seq);
  });

  step("verify, trace show and trace export --tla get the lines of the former members", async () => {
    const n3 = cluster.node("n3");
    const verdict = JSON.parse((await n3.process(["verify", "--json"])).stdout);
    expect(verdict.ok).toBe(true);
    for (const [node, seq] of written) expect(linesOf(verdict, node)).toBeGreaterThanOrEqual(seq);
    const shown = await n3.process(["trace", "show", "--node", "n1", "--event", "Bootstrap"]);
    expect(shown.stdout).toContain("Bootstrap");
    expect(shown.stderr).toBe("");
    const directory = join(run.directory, "for-tlc");
    succeeded(await n3.cli(["trace", "export", "--tla", directory]));
    expect(readFileSync(join(directory, "meta", "trace.ndjson"), "utf8")).toContain(
      `"node":"${cluster.node("n2").id}"`,
    );
    expect(readFileSync(join(directory, "meta", "BlixardTraceFile.cfg"), "utf8")).not.toContain("Lost <- LostNodes");
  });

  step("lines that no voter has any more are named", async () => {
    const [n1, n2, n3] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
    rmSync(archiveOf(n3, "traces", n2.id), { recursive: true });
    const [oldest = ""] = readdirSync(archiveOf(n3, "traces", n1.id)).sort();
    rmSync(archiveOf(n3, "traces", n1.id, oldest));
    const { verdict, gaps } = await gathered(n3);
    expect(gaps).toContainEqual(expect.objectContaining({ node: n2.id, fromSeq: 1, toSeq: null }));
    expect(gaps).toContainEqual(expect.objectContaining({ node: n1.id, fromSeq: 1, toSeq: expect.any(Number) }));
    const shown = await n3.process(["trace", "show", "--event", "Restart"]);
    expect(shown.stderr).toMatch(/the lines from 1 on of \S+ are missing: the node has left the cluster/);
    const directory = join(run.directory, "for-tlc-with-gaps");
    succeeded(await n3.cli(["trace", "export", "--tla", directory]));
    expect(readFileSync(join(directory, "meta", "BlixardTraceFile.cfg"), "utf8")).toContain("Lost <- LostNodes");
    expect(verdict).toMatchObject({ kind: "undecided", what: expect.stringMatching(/^lines 1 to \d+ of n1/) });
  });
}

{
  const step = story("the cluster keeps checkpoints, and what its check has read of a dead member");
  let cluster: Cluster;
  let leader: TestNode;
  let checker: TestNode;
  let dying: TestNode;
  let fromMs: number;
  let written: number;

  const checkOf = async (node: TestNode) => (await node.ask(({ cluster: asked }) => asked.nodeStatus({}))).traceCheck;

  step("the voters archive a checkpoint", async () => {
    cluster = await run.cluster(3, { ...steadyLeader, environment: { BLIXARD_CHECK_AFTER: "200ms" } });
    leader = await cluster.leader();
    [checker, dying] = (await cluster.followers()).toSorted((a, b) => (a.id < b.id ? -1 : 1)) as [TestNode, TestNode];
    const isArchived = async (): Promise<boolean> => {
      await leader.json(["kv", "put", "/a", "1"]);
      return readdirSync(archiveOf(leader, "checkpoints")).length > 0;
    };
    await eventually(isArchived, checkMs, "the leader has a checkpoint in its archive");
  });

  step("a member dies, and is removed", async () => {
    await leader.json(["kv", "put", "/a", "2"]);
    written = lastSeq(dying);
    // A period ends at a logical clock of the living members, so theirs must pass that of this line.
    await dying.json(["kv", "put", "/a", "3"]);
    await checker.json(["kv", "get", "/a", "--consistent"]);
    const isRead = async (): Promise<boolean> =>
      (await checkOf(checker))?.nodes.some(({ node, seq }) => node === dying.id && seq >= written) === true;
    await eventually(isRead, checkMs, "the check has read the lines of the member");
    // Only the last three checkpoints of a day are kept, and the check writes none while the member is dead.
    fromMs = Date.now();
    await dying.kill9();
    const { verdict, gaps, warnings } = await gathered(leader);
    expect(verdict.kind).toBe("accepted");
    expect(linesOf(verdict, dying)).toBeGreaterThanOrEqual(written);
    expect(gaps).toMatchObject([{ node: dying.id, toSeq: null, reason: "the node does not answer" }]);
    expect(warnings.join()).toContain(`the last lines of ${dying.name} are missing`);
    await leader.json(["cluster", "remove", dying.name]);
  });

  step("a period begins at a checkpoint, or without one with gaps", async () => {
    const { verdict, checkpoint } = await gathered(leader, { fromMs });
    expect(checkpoint!.timeMs).toBeLessThanOrEqual(fromMs);
    expect(verdict).toMatchObject({ kind: "accepted", from: { hash: checkpoint!.hash } });
    const without = await gathered(leader, { fromMs, withoutCheckpoint: true });
    expect(without).toMatchObject({ checkpoint: undefined, verdict: { kind: "undecided" } });
  });

  step("a period after the removal needs no lines of the dead member, with a checkpoint or without", async () => {
    const beginsAfterRemoval = async (): Promise<boolean> => {
      await leader.json(["kv", "put", "/a", "2"]);
      const { members } = latestCheckpoint(join(checker.dataDir, "checkpoints"))!;
      return !members.includes(dying.id);
    };
    await eventually(beginsAfterRemoval, checkMs, "a checkpoint covers the removal");
    const later = { fromMs: Date.now() + 1 };
    expect(await gathered(leader, later)).toMatchObject({ gaps: [], verdict: { kind: "accepted" } });
    expect((await gathered(leader, { ...later, withoutCheckpoint: true })).verdict.kind).toBe("undecided");
  });

  step("the lines of the dead member outlive the member that has read them", async () => {
    await checker.json(["cluster", "leave"]);
    await checker.ended;
    const { verdict } = await gathered(leader);
    expect(verdict.kind).toBe("accepted");
    expect(linesOf(verdict, dying)).toBeGreaterThanOrEqual(written);
  });

  step("a period ends with the file that was open at its end", async () => {
    const toMs = Date.now();
    await leader.json(["kv", "put", "/a", "3"]);
    const before = lastSeq(leader);
    await leader.restart();
    await leader.json(["kv", "put", "/a", "4"]);
    const { verdict } = await gathered(leader, { toMs });
    const restartSeq = Number(traceLines(leader.traces).findLast(({ event }) => event === "Header")!["seq"]);
    expect(verdict.kind).toBe("accepted");
    expect(linesOf(verdict, leader)).toBeGreaterThanOrEqual(before);
    expect(linesOf(verdict, leader)).toBeLessThan(restartSeq);
  });
}
