/** The history of events in real clusters: who did what and from where, long after the state has forgotten it. */

import { randomUUID } from "node:crypto";
import { readdirSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, test } from "vitest";
import type { ClusterEvent, HistoryGap } from "../../../src/transport/messages.generated.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { type ConsoleSite, type Login, useConsole } from "../support/console-cluster.ts";
import { eventually } from "../support/eventually.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();
const { start } = useConsole(run);

const words = (line: string): readonly string[] => line.split(" ");
const linesOf = (text: string): readonly Json[] =>
  text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));

/** Causes more events than the state keeps. */
async function displaceEvents(node: TestNode): Promise<void> {
  await node.ask(({ cluster }) => {
    const changeLimit = async (client: string): Promise<void> => {
      for (let sequence = 1; sequence <= 90; sequence++)
        await cluster.setTreeLimit({ request: { client, sequence, acknowledged: sequence }, limitMib: ++limitMib });
    };
    let limitMib = 100;
    return Promise.all(Array.from({ length: 60 }, () => changeLimit(randomUUID())));
  });
  expectRefusal(await node.cli(words("events --since 1")), 6, "COMPACTED");
}

function historyAt(node: TestNode): Promise<{ events: ClusterEvent[]; gaps: HistoryGap[]; epochs: number[] }> {
  return node.ask(async ({ cluster }) => {
    const messages = [];
    for await (const message of cluster.history({})) messages.push(message);
    return {
      events: messages.flatMap(({ events }) => events),
      gaps: messages.flatMap(({ gap }) => gap ?? []),
      epochs: [...new Set(messages.filter(({ events }) => events.length > 0).map(({ epoch }) => epoch))],
    };
  });
}

async function addLearner(cluster: Cluster, name: string, seed: TestNode): Promise<TestNode> {
  const node = await cluster.make(name);
  node.launchOptions = steadyLeader;
  await node.start();
  const { token } = await seed.json(["cluster", "token", name]);
  await node.json(["cluster", "join", seed.address, "--token", token, "--learner"]);
  return node;
}

test("the history survives the replacement of each voter, a damaged file and a recovery", async () => {
  const cluster = await run.cluster(1, steadyLeader);
  const n1 = cluster.any;
  await cluster.work("--cpus", "4", "--memory", "4GiB");
  const steps = ["create db --driver process --no-start", "rename db db-old", "delete db-old --wait"];
  for (const step of [...steps, "create db --driver process --no-start", "delete db --wait"])
    await n1.json(words(`vm ${step}`));
  await displaceEvents(n1);
  const { events } = await historyAt(n1);
  expect(events.length).toBeGreaterThan(5_400);
  const expectAll = async (node: TestNode, gaps: readonly string[] = []): Promise<void> => {
    const found = await historyAt(node);
    expect(found.gaps.map(({ reason }) => reason)).toEqual(gaps);
    expect(found.events.slice(0, events.length)).toEqual(events);
  };

  // A learner has no files, and asks the voter.
  const n2 = await addLearner(cluster, "n2", n1);
  await expectAll(n2);
  expect(readdirSync(n2.dataDir)).not.toContain("history");
  // The only voter stops as soon as it is replaced.
  const replacedMs = Date.now();
  await n2.json(words("cluster replace n1 --with n2 --timeout 60s"));
  await n1.ended;
  await expectAll(n2);
  const changes = (await historyAt(n2)).events.filter(({ index }) => index > events.at(-1)!.index);
  const timeOf = (what: string): number =>
    changes.findLast((event) => event.kind !== "worker" && event.what === what)!.timeMs;
  expect(timeOf("removed")).toBeGreaterThanOrEqual(timeOf("promoted"));
  expect(timeOf("elected")).toBeGreaterThan(Math.max(replacedMs, timeOf("removed")));

  // A new voter copies the history by itself, and repairs the other one.
  const n3 = await addLearner(cluster, "n3", n2);
  await n2.json(words("cluster promote n3"));
  const filesOf = ({ dataDir, id }: TestNode): readonly string[] => {
    const directory = join(dataDir, "history", id);
    return readdirSync(directory)
      .sort()
      .map((file) => join(directory, file));
  };
  await eventually(() => /\/0{16}-/.test(filesOf(n3)[0]!), 60_000, "n3 has the first file");
  truncateSync(filesOf(n2)[0]!, 100);
  await expectAll(n2);

  await Promise.all([n2.kill9(), n3.kill9()]);
  const { epoch } = succeeded(await run.cli(["cluster", "recover", "--data-dir", n3.dataDir, "--yes", "--json"])).json
    .recovered;
  await n3.start();
  await cluster.leader();
  await expectAll(n3, ["recovered"]);
  expect((await historyAt(n3)).epochs).toEqual([1, epoch]);

  const old = await n3.json(words("vm history db-old"));
  expect(old).toMatchObject({ vm: { names: ["db", "db-old"] }, others: [], gaps: [{ reason: "recovered" }] });
  expect(old.events[0]).toMatchObject({ what: "created", node: "n1", by: "@local", source: "local:n1" });
  expect(old.events.at(-1)).toMatchObject({ what: "deleted", subject: "db-old" });
  expect(await n3.json(["vm", "history", old.vm.uuid])).toEqual(old);
  const { stdout: text } = succeeded(await n3.cli(words("vm history db")));
  expect(text).toMatch(/delete-asked +n1 +@local +local:n1 /);
  expect(text).toContain(`VM db-old: uuid ${old.vm.uuid}; formerly db; created `);
  expectRefusal(await n3.cli(words("vm history nobody")), 3, "NOT_FOUND");

  const period = ["--from", old.vm.created, "--to", old.vm.deleted];
  const entries = linesOf(succeeded(await n3.cli(["events", "--kind", "vm", "--json", ...period])).stdout);
  const within = old.events.filter(({ time }: Json) => time < old.vm.deleted);
  expect(entries.flatMap((entry) => entry.events.map(({ what }: Json) => what))).toEqual(
    within.map(({ what }: Json) => what),
  );
  expect(succeeded(await n3.cli(words("events --kind cluster --from 1h"))).stdout).toMatch(
    /\nGAP from .*\(recovered\).*\n.* recovered /,
  );
  expectRefusal(await n3.cli(words("events --from 1/7/2026")), 2, "INVALID_ARGUMENT");
  expectRefusal(await n3.cli(words("events --from today --follow")), 2, "INVALID_ARGUMENT");
});

/** Returns the timeline as the page gets it, once its text contains `awaited`. */
async function timeline(site: ConsoleSite, as: Login, query: string, awaited: string): Promise<string> {
  const response = await site.send(`/live?page=${encodeURIComponent(`/timeline?${query}`)}`, { as });
  try {
    for await (const line of createInterface(response)) if (line.includes(awaited)) return line;
    return expect.unreachable("the stream of the page has ended");
  } finally {
    response.destroy();
  }
}

test("events name the credential and the address of each front end, and only admins see the address", async () => {
  const site = await start({ nodes: 2 });
  const { cluster } = site;
  const [node] = (await cluster.followers()) as [TestNode];
  const learner = await addLearner(cluster, "n3", node);
  const olga = await site.addUser("olga", "operator");
  const api = await node.json(words("user token olga --api"));
  const adminApi = await node.json(words("user token root-admin --api"));
  const environment = { XDG_CONFIG_HOME: join(run.directory, "olga") };
  const { token } = await node.json(words("user token olga"));
  succeeded(await run.cli(["login", learner.address, "--token", token, "--context", "olga"], { environment }));
  const asOlga = async (line: string) =>
    succeeded(await run.cli([...words(line), "--context", "olga"], { environment }));
  const byApi = async (secret: string, path: string, body?: object, localAddress = "127.0.0.1"): Promise<string> => {
    const asked = { as: null, node, headers: { authorization: `Bearer ${secret}` }, options: { localAddress } };
    const { status, text } = await site.ask(`/api/v1/${path}`, { ...asked, ...(body && { body }) });
    expect(status, text).toBe(200);
    return text;
  };

  // None of these requests goes to the leader directly.
  await node.json(words("vm create db0 --driver process --no-start"));
  await asOlga("vm rename db0 db");
  await byApi(api.token, "vm/rename", { name: "db", newName: "db1" }, "127.0.0.71");
  await byApi(api.token, "vm/rename", { name: "db1", newName: "db2" }, "127.0.0.72");
  const inBrowser = {
    as: olga,
    node,
    options: { localAddress: "127.0.0.73" },
    headers: { "x-forwarded-for": "192.0.2.9" },
  };
  expect((await site.ask("/call/Vm.Start", { ...inBrowser, body: { id: randomUUID(), name: "db2" } })).status).toBe(
    200,
  );
  const { events } = await learner.json(words("vm history db"));
  const origins = events
    .filter(({ by }: Json) => by === "olga")
    .map(({ what, source, credential }: Json) => [what, source, credential]);
  expect(origins).toEqual([
    ["renamed", "127.0.0.1", expect.stringMatching(/^key:[0-9a-f]{12}$/)],
    ["renamed", "127.0.0.71", `token:${api.id}`],
    ["renamed", "127.0.0.72", `token:${api.id}`],
    ["start-asked", "127.0.0.73", expect.stringMatching(/^login:[0-9a-f]{12}$/)],
  ]);

  const { history } = await learner.json(words("vm inspect db2"));
  expect(history[0], "inspect follows the renames").toMatchObject({ what: "created", subject: "db0" });

  const address = /127\.0\.0\.7\d\b/;
  for (const line of ["events --json", "events --from 1h --json", "vm history db --json", "vm inspect db2 --json"]) {
    expect(succeeded(await learner.cli(words(line))).stdout, line).toMatch(address);
    const { stdout } = await asOlga(line);
    expect(stdout, line).toContain(`token:${api.id}`);
    expect(stdout, line).not.toMatch(address);
  }
  expect((await asOlga("vm history db")).stderr).toContain("source addresses are omitted");
  for (const path of ["cluster/events", "cluster/history?vm=db", "vm/inspect?name=db2"]) {
    expect(await byApi(adminApi.token, path), path).toMatch(address);
    expect(await byApi(api.token, path), path).not.toMatch(address);
  }

  // The page reaches events that the state has deleted.
  await node.json(words("vm delete db2 --wait"));
  await displaceEvents(await cluster.leader());
  expect(await timeline(site, site.admin, "level=events&about=db2", "is created on")).toMatch(address);
  expect(await timeline(site, olga, "level=events&about=db2", "is created on")).not.toMatch(address);
  await timeline(site, olga, `level=events&before=${events[0].index + 1}`, "is created on");
});
