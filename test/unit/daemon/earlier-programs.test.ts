/** Requests as programs for earlier releases send them, to a daemon in this process. */

import { randomUUID } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import { connectCommand } from "../../../src/transport/admin-socket.ts";
import { blixard } from "../cli/captured.ts";
import { startedDaemon } from "./started-daemon.ts";

async function startedCluster() {
  const { address } = await startedDaemon();
  const run = async (line: string) => {
    const outcome = await blixard(...line.split(" "), "--addr", address, "--timeout", "60s");
    expect(outcome.exit, outcome.stderr).toBe(0);
    return outcome;
  };
  await run("cluster init");
  const daemon = connectCommand(address, { timeoutMs: 60_000 });
  onTestFinished(() => daemon.close());
  return { run, daemon };
}

test("a registration with zeros gives the sizes of the machine, and one without sizes keeps the present ones", async () => {
  const { run, daemon } = await startedCluster();
  const register = async (sizes: object) => {
    const request = { client: randomUUID(), sequence: 1, acknowledged: 1 };
    return (await daemon.worker.register({ request, ...sizes })).worker!;
  };
  const small = { cpus: 1, memoryMib: 256, diskMib: 0 };
  await run("worker register --cpus 1 --memory 256 --disk 1");
  expect(await register({ diskMib: 0 })).toMatchObject(small);
  expect(await register({})).toMatchObject(small);
  const large = await register({ cpus: 0, memoryMib: 0, diskMib: 0 });
  for (const size of ["cpus", "memoryMib", "diskMib"] as const) expect(large[size]).toBeGreaterThan(small[size]);
  expect(await register({ cpus: 1, memoryMib: 0, diskMib: 0 })).toMatchObject({
    cpus: 1,
    diskMib: expect.toSatisfy(Boolean),
  });
});

test("a watch of all keys continues by its index after the keys were divided", async () => {
  const { run, daemon } = await startedCluster();
  const { index } = JSON.parse((await run("kv put /a/colour blue --json")).stdout);
  await run("kv put /a/colour red");
  await run("cluster shards 2");
  const keys = [..."abcdef"].map((directory) => `/${directory}/colour`);
  for (const key of keys) await run(`kv put ${key} green`);
  const seen: string[] = [];
  let position = "";
  for await (const message of daemon.kv.watch({ prefix: "/", since: index })) {
    seen.push(...message.changes.map(({ key }) => key));
    position = message.position;
  }
  expect([seen.sort(), position]).toEqual([["/a/colour", ...keys], expect.stringMatching(/^1:\d+,2:\d+$/)]);
});

test("`cluster upgrade` says that the permanent check is off", async () => {
  const { run } = await startedCluster();
  expect((await run("cluster upgrade")).stderr).not.toContain("continuous verification");
  await run("cluster verify --off");
  for (const line of ["cluster upgrade", "cluster upgrade --finish"])
    expect((await run(line)).stderr).toMatch(/continuous verification is off.*cluster verify --on/);
});
