/** A trace has the requests of users, and the check compares each with its entry (row T2; `spec/Calls.tla`). */

import { expect } from "vitest";
import type { TraceLine } from "../../../src/trace/event.ts";
import { redaction } from "../../../src/trace/exports/redaction.ts";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { traceLines, type WrittenLine } from "../support/evidence.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";

const run = useRun();
const step = story("users give each command that the specification models");
let cluster: Cluster;
let traces: readonly (readonly WrittenLine[])[];

const give = (line: string, node = "n2") => cluster.node(node).json(line.split(" "));
const callLines = () => traces.flat().filter(({ event }) => event === "ServeCall");

function verdictOf(change: (line: WrittenLine) => object) {
  const lines = traces.map((trace) => trace.map(change));
  return verifyLines(lines as unknown as TraceLine[][], { specDirectory: ownSpecDirectory() });
}

step("a follower takes them", async () => {
  cluster = await run.cluster(3, {
    flags: [...(steadyLeader.flags ?? []), "--worker-lease", "6s", "--failover-after", "5m"],
  });
  await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "64");
  const lines = [
    "vm create web --driver process --node n1 --cpus 2 --memory 32 --wait",
    "vm pause web --wait",
    "vm resume web --wait",
    "vm restart web --wait",
    "vm stop web --wait",
    "vm set web --cpus 3 --memory 48",
    "vm rename web shop",
    "vm start shop --wait",
    "vm delete shop --yes --wait",
    "vm create db --driver process --node n1 --disk 1 --failover lease --wait",
    "vm migrate db --to n3 --wait",
    "volume forget db n1 --yes",
  ];
  for (const line of lines) await give(line);
  await cluster.node("n2").json(["service", "start", "cache", "--node", "n1", "--wait", "--", "sleep", "600"]);
  await give("service stop cache --wait");
  await cluster.node("n3").kill9();
  const declared = () => give("worker drain n3 --dead --assert off --confirm n3");
  await eventually(declared, 60_000, "n3 counts as off");
  // The lease has ended, so no entry ends it again.
  await declared();
  await give("vm start db --accept-data-loss --wait");
  await give("vm delete db --yes --wait");
  await cluster.node("n3").start();
  await eventually(() => give("worker remove n3"), 60_000, "n3 has no copy left");
  await run.stopClusters();
  traces = cluster.nodes.map((node) => traceLines(node.traces));
});

step("each call has a line on the node that took it, and the run is accepted", async () => {
  const own = callLines().filter(({ node }) => node === cluster.node("n2").id);
  expect([...new Set(own.map(({ call }) => call))].sort().join(" ")).toBe(
    "create declare-dead delete forget-copy migrate pause register remove-worker rename restart resume " +
      "run set start start-with-loss stop",
  );
  expect(own.find(({ call }) => call === "create")).toMatchObject({
    workload: "web",
    workers: [cluster.node("n1").id],
    cpus: 2,
    memoryMib: 32,
    start: true,
  });
  expect((await verdictOf((line) => line)).kind).toBe("accepted");
});

step("a redacted run has no name of a request, and is accepted too", async () => {
  const redact = redaction();
  expect(JSON.stringify(callLines().map((line) => redact(line as unknown as TraceLine)))).not.toMatch(/web|shop|cache/);
  expect((await verdictOf((line) => redact(line as unknown as TraceLine))).kind).toBe("accepted");
});

const otherRequests: readonly (readonly [call: string, other: object])[] = [
  ["stop", { call: "delete" }],
  ["stop", { workload: "db" }],
  ["stop", { index: 1 }],
  ["stop", { index: 100_000 }],
  ["create", { workers: undefined }],
  ["create", { start: false }],
  ["create", { cpus: 1 }],
  ["set", { memoryMib: 64 }],
  ["rename", { newName: "store" }],
  ["migrate", { workers: ["another"] }],
  ["migrate", { call: "migrate-live" }],
  ["forget-copy", { workers: ["another"] }],
  ["forget-copy", { workload: "web" }],
  ["forget-copy", { call: "stop" }],
  ["start-with-loss", { call: "start" }],
  ["start-with-loss", { workload: "web" }],
  ["register", { cpus: 7 }],
  ["declare-dead", { workers: ["another"] }],
  ["remove-worker", { workers: ["another"] }],
];

step("an entry that differs from its request in one argument is rejected at that line", async () => {
  for (const [call, other] of otherRequests) {
    const changed = callLines().find((line) => line["call"] === call);
    const verdict = await verdictOf((line) =>
      line === changed ? JSON.parse(JSON.stringify({ ...line, ...other })) : line,
    );
    expect(verdict, `${call} with ${JSON.stringify(other)}`).toMatchObject({
      kind: "rejected",
      event: { event: "ServeCall", seq: changed?.["seq"] },
    });
  }
});
