/** Thursday: the operator works on everything but the VMs, which must not notice it. */

import { expect } from "vitest";
import type { Json } from "../../system/support/program.ts";
import { until } from "./inspection.ts";
import type { Site } from "./site.ts";
import type { Step } from "./step.ts";

async function runPrograms(site: Site): Promise<void> {
  await site.give("task submit --name sum --project shop -- echo said");
  expect(await site.give("task wait sum")).toMatchObject({ task: { state: "completed" } });
  expect(await site.give("task status sum")).toMatchObject({ output: "said\n" });
  expect(JSON.stringify(await site.give("task logs sum"))).toContain("said");
  await site.give("task submit --name long --project shop -- sleep 1000");
  await site.give("task cancel long --force --wait");
  const tasks = [{ state: "cancelled" }, { state: "completed" }];
  expect(await site.give("task list --consistent --sort name")).toMatchObject({ tasks });
  await site.give("task remove sum long --yes --wait");
  await site.give("service stop api --wait");
  await site.give("service restart api --wait");
  expect(JSON.stringify(await site.give("service logs api"))).toContain(":/");
}

async function writeKeys(site: Site): Promise<void> {
  await site.give("kv limit 64MiB");
  const { index } = await site.give("kv put /week/a 1");
  await site.give("kv cas /week/a 2 --if-value 1");
  await site.give("kv put-if-absent /week/b 1");
  await site.give("kv batch batch.jsonl");
  await site.give("kv delete /week/c");
  const changes = (await site.give(`kv watch /week/ --since ${index}`)).flatMap((line: Json) => line.changes ?? []);
  expect(changes.map(({ key }: Json) => key.at(-1)).join("")).toBe("abcbc");
  await site.give("cluster shards 1 --yes --wait");
  await expectKeys(site);
}

export async function expectKeys(site: Site): Promise<void> {
  expect(await site.give("kv get /week/a --consistent")).toMatchObject({ value: "2" });
  expect(await site.give("kv ls /week/ --consistent")).toMatchObject({ items: [{ key: "/week/a" }] });
}

async function changeAccess(site: Site): Promise<void> {
  await site.give("user add ben --role viewer");
  await site.give("user set ben --role operator");
  const { token } = await site.give("user token ben");
  expect(await site.give(`login ${site.present[1]!.address} --token ${token} --context ben`)).toMatchObject({
    role: "operator",
  });
  await site.give("context remove ben");
  const { id } = await site.give("user token ben --api --role viewer");
  expect(await site.give("user tokens --consistent")).toMatchObject({ tokens: [{ name: "ben", id, role: "viewer" }] });
  await site.give(`user revoke ben ${id}`);
  await site.give("user remove ben --yes");
  expect(await site.give("cluster secure")).toMatchObject({ without: [] });
  await site.give("cluster rotate-ca");
  await until("all nodes have new certificates", () => site.give("cluster rotate-ca --finish"));
  await site.give("node reload");
}

async function changeLeader(site: Site): Promise<void> {
  await site.give("cluster voters 3");
  await until("another node leads", () => site.give("cluster transfer"));
  await site.give("cluster prefer n2");
  await site.give("cluster prefer --none");
}

export const clusterWork: readonly Step[] = [
  { name: "tasks run, and the service is stopped and started", run: runPrograms },
  { name: "keys are written, and move to a shard", run: writeKeys },
  { name: "users come and go, and the certificate authority is replaced", run: changeAccess },
  { name: "another node leads", run: changeLeader },
];
