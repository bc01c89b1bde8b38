/**
 * After a power cut, `verify`, the permanent check and the signed export name the same gap, and accuse nobody (row T4).
 */

import { appendFileSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { traceFiles, traceLines } from "../support/evidence.ts";
import { succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
run.isVerified = false;

/** Kills the node, changes the end of its trace, and starts it again. Returns the number of its first new line. */
async function cutPower(node: TestNode, damage: (path: string) => void): Promise<number> {
  await node.kill9();
  damage(traceFiles(node.traces).at(-1)!);
  const { incarnation } = traceLines(node.traces).at(-1)!;
  await node.start();
  return Number(traceLines(node.traces).find((line) => Number(line["incarnation"]) > Number(incarnation))!["seq"]);
}

test("the leader loses whole lines, and later a follower has NUL bytes at the end of its trace", async () => {
  const cluster = await run.cluster(3, steadyLeader);
  const leader = await cluster.leader();
  const [checker, follower] = (await cluster.followers()) as [TestNode, TestNode];
  checker.launchOptions = { ...steadyLeader, flags: [...(steadyLeader.flags ?? []), "--verify"] };
  await checker.restart();
  const { size } = statSync(traceFiles(leader.traces).at(-1)!);
  for (const value of ["1", "2"]) await leader.json(["kv", "put", "/a", value]);
  const first = await cutPower(leader, (path) => truncateSync(path, size));
  await leader.json(["kv", "put", "/a", "3", "--timeout", "90s"]);
  await cluster.converged();
  const second = await cutPower(follower, (path) => appendFileSync(path, "\0".repeat(700)));
  await follower.json(["kv", "put", "/a", "4", "--timeout", "90s"]);
  await cluster.converged();

  const gaps = [
    { node: leader.id, fromSeq: first },
    { node: follower.id, fromSeq: second },
  ];
  const ofFiles = await run.cli(["verify", "--json", leader.traces, checker.traces, follower.traces]);
  expect(succeeded(ofFiles).json).toMatchObject({ kind: "accepted", gaps });
  const { warnings } = ofFiles.json;
  expect(succeeded(await checker.process(["verify", "--json"])).json).toMatchObject({ gaps, warnings });

  const check = async () => (await checker.ask(({ cluster: asked }) => asked.nodeStatus({}))).traceCheck;
  await eventually(
    async () => (await check())?.detail.includes(warnings[1]) === true,
    120_000,
    "the check has both gaps",
  );
  expect(await check()).toMatchObject({ state: "following", detail: expect.stringContaining(warnings[0]) });

  const file = join(run.directory, "export.jsonl");
  const exported = succeeded(await checker.process(["trace", "export", "--audit", file]));
  expect(exported.stderr).toContain(`from ${first} on of ${leader.name}: the node has lost them, as after a power cut`);
  const page = succeeded(await run.cli(["trace", "check-export", file, "--html", `${file}.html`, "--json"])).json;
  expect(page).toMatchObject({ gaps: 2, check: { conclusion: expect.stringMatching(/^Only partly checked/) } });
});

test("a follower loses lines that have changed no disk: only a reboot explains that", async () => {
  const cluster = await run.cluster(3, steadyLeader);
  const leader = await cluster.leader();
  const [follower, third] = (await cluster.followers()) as [TestNode, TestNode];
  await leader.json(["kv", "put", "/a", "0"]);
  await cluster.converged();
  const path = traceFiles(follower.traces).at(-1)!;
  const { size } = statSync(path);
  // Without the third voter, the leader needs the acknowledgement of this follower.
  await third.stop();
  await leader.json(["kv", "get", "/a", "--consistent"]);
  const fromSeq = await cutPower(follower, () => truncateSync(path, size));
  await third.start();
  await leader.json(["kv", "put", "/a", "1", "--timeout", "90s"]);
  await cluster.converged();
  for (const node of [follower, third]) await node.stop();
  await leader.kill9();

  const bootId = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  const header = traceLines(follower.traces).find(({ seq }) => seq === fromSeq);
  expect(header).toMatchObject({ event: "Header", bootId, formerBootId: bootId });
  const verified = async () => (await run.cli(["verify", "--json", ...cluster.nodes.map(({ traces }) => traces)])).json;
  expect(await verified()).toMatchObject({ kind: "rejected", event: { event: "ServeRead" } });

  const file = traceFiles(follower.traces).find((one) => readFileSync(one, "latin1").includes("formerBootId"))!;
  writeFileSync(file, readFileSync(file, "utf8").replace(`"formerBootId":"${bootId}"`, '"formerBootId":"another"'));
  expect(await verified()).toMatchObject({ kind: "accepted", gaps: [{ node: follower.id, fromSeq }] });
});
