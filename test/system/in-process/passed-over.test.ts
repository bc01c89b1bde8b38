/** Below level 7, the worker of a copy that a start has passed over keeps its file as a snapshot (row D4). */

import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startDaemon } from "../../../src/node/daemon.ts";
import { answerOf } from "../command-here.ts";
import { connectClient } from "../../../src/transport/client.ts";
import { eventually } from "../eventually.ts";
import { endProcessesIn } from "../own-processes.ts";

test("the operator chooses among copies of unknown order, and a move keeps the one that it replaces", async (context) => {
  const root = mkdtempSync(join(tmpdir(), "blixard-passed-over-"));
  const times = { heartbeatMs: 200, electionTimeoutMs: 1_200 };
  const start = (name: string) =>
    startDaemon({
      name,
      listen: "127.0.0.1:0",
      dataDir: join(root, name),
      logLevel: "error",
      newestLevel: 6,
      ...times,
    });
  const daemons = [await start("n1"), await start("n2"), await start("n3")] as const;
  const client = connectClient(daemons[0].address, { timeoutMs: 60_000 });
  context.onTestFinished(async () => {
    client.close();
    await Promise.all(daemons.map((daemon) => daemon.stop()));
    await endProcessesIn(root);
    rmSync(root, { recursive: true });
  });
  const at = (index: number, line: string) =>
    answerOf([...line.split(" "), "--timeout", "2m"], daemons[index]!.address);
  await at(0, "cluster init");
  for (const index of [1, 2])
    await at(index, `cluster join ${daemons[0].address} --token ${(await at(0, `cluster token n${index + 1}`)).token}`);
  for (const index of [0, 1, 2]) await at(index, "worker register");
  const { uuid } = (await at(0, "vm create db --driver process --disk 1 --failover lease --node n1 --wait")).vm;
  for (const name of ["n1", "n2", "n3"]) {
    await at(0, `vm migrate db --to ${name} --wait`);
    writeFileSync(join(root, name, "vms", uuid, "disk.raw"), name, { flag: "r+" });
  }
  await at(0, "vm stop db --wait");
  await daemons[2].stop();
  await eventually(() => at(0, "worker drain n3 --dead --assert off --yes"), 120_000, "n3 is off");

  let sequence = 0;
  const startFrom = (from: string) =>
    client.vm.start({ request: { client: "ada", sequence: ++sequence }, name: "db", acceptDataLoss: true, from });
  await expect(startFrom("")).rejects.toThrow(/not known which copy .* there are copies on n1, n2/);
  await expect(startFrom("n1")).rejects.toThrow("below level 7, VM db can start only from the copy on n2");
  expect((await startFrom("n2")).dataNote).toMatch(/from the copy on n2/);
  await at(0, "vm wait db --for running");
  await at(0, "vm migrate db --to n1 --wait");

  const directory = join(root, "n1", "vms", uuid);
  const [kept = ""] = readdirSync(join(directory, "snapshots")).filter((name) => !name.endsWith(".json"));
  const contents = ["disk.raw", `snapshots/${kept}`].map((file) =>
    readFileSync(join(directory, file), "latin1").slice(0, 2),
  );
  expect(contents).toEqual(["n2", "n1"]);
  expect(JSON.stringify(await at(0, "snapshot list db"))).toMatch(/passed-over-\d+/);
});
