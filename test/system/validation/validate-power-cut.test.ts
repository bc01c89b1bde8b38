/** The power-cut drill of `cluster validate`, with an honest disk, a lying disk, and a shutdown (row O13). */

import { readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { eventually } from "../support/eventually.ts";
import { expectRefusal, type Json } from "../support/program.ts";
import { story } from "../support/story.ts";
import {
  patience,
  reason,
  subjectsWith,
  type Validated,
  ValidatedMachines,
  waitMs,
} from "../support/validated-machines.ts";

const machines = new ValidatedMachines();
const { n1, n3 } = machines;
const ask = (...command: readonly string[]): Promise<Json> => n1.json(...command, ...patience);

/** `cut` ends the machine n3. */
async function drill(cut: () => Promise<void>): Promise<Validated> {
  const run = machines.validate("--power-cut", "n3");
  await run.prints("Cut the power of n3 now");
  await cut();
  await run.prints("Switch n3 on again");
  await machines.boot(n3);
  const validated = await run.ended;
  await machines.expectNothingLeft();
  return validated;
}

const step = story("an operator cuts the power of a machine", { skip: reason !== null });

step("the drill is refused for a voter, for a machine with a disk, and on the machine itself", async () => {
  await machines.form([], ["--learner"]);
  await ask("notify", "add", "chat", "--webhook", "http://127.0.0.1:1/");
  expectRefusal(
    await n1.cli("cluster", "validate", "--power-cut", "n2"),
    6,
    "WRONG_STATE",
    /votes in meta[^]*cluster voters/,
  );
  await ask("vm", "create", "db", "--node", "n3", "--driver", "process", "--disk", "1", "--wait");
  const refusal = /this command depends on it; it has 1 workload; it has disks or copies of db[^]*worker drain n3/;
  expectRefusal(await n3.cli("cluster", "validate", "--power-cut", "n3"), 6, "WRONG_STATE", refusal);
  await ask("vm", "delete", "db", "--yes", "--wait");
});

step("a daemon of Ceph that starts during the preparation prevents the prompt", async () => {
  const run = machines.validate("--power-cut", "n3");
  await eventually(() => machines.runDirectories(n3).length > 0, waitMs, "a guest is created");
  const pid = n3.do("cp /bin/sleep /run/ceph-osd; /run/ceph-osd 1000 >/dev/null 2>&1 & echo $!");
  const { status, output } = await run.ended;
  n3.do(`kill ${pid}`);
  expect(output).toContain("do not cut the power of n3: it runs ceph-osd");
  expect(output).not.toContain("Cut the power");
  expect(status).toBe(6);
});

step("a drained machine with an honest disk passes, and nobody is notified", async () => {
  await ask("worker", "drain", "n3", "--monitor");
  const validated = await drill(() => n3.switchOff());
  const passed = validated.json?.checks
    ?.filter(({ outcome }: Json) => outcome === "passed")
    .map(({ check }: Json) => check);
  expect(passed, validated.output).toEqual([
    "failover",
    "replica-data",
    "power-cut",
    "local-data",
    "traces",
    "single-instance",
  ]);
  expect(validated.json.checks[0].figures.failoverMs).toBeGreaterThan(10_000);
  expect(validated.status).toBe(0);
  expect(await ask("notify", "list")).toMatchObject({ incidents: [], targets: [{ unsent: 0 }] });
});

step("a disk that drops confirmed writes fails, although the replica has them", async () => {
  await ask("worker", "undrain", "n3");
  const validated = await drill(async () => {
    await n3.switchOff();
    // Each guest has flushed 16 blocks before the prompt. Two of them never left the cache of the disk.
    for (const path of machines.runDirectories(n3).map((directory) => join(directory, "disk.raw"))) {
      const { atime, mtime } = statSync(path);
      writeFileSync(path, readFileSync(path).fill(0, 14 * 4_096, 16 * 4_096), { flag: "r+" });
      utimesSync(path, atime, mtime);
    }
  });
  expect(subjectsWith(validated, "failed"), validated.output).toEqual(["local-data n3"]);
  expect(validated.checks["local-data n3"]?.text).toMatch(
    /confirms writes that it has not stored: 2 of \d+ .* number 14/,
  );
  expect(validated.status).toBe(1);
});

step("an orderly shutdown proves nothing", async () => {
  const { pid } = await n3.json("node", "status", ...patience);
  const validated = await drill(async () => {
    const guests = machines
      .runDirectories(n3)
      .map((directory) => readFileSync(join(directory, "guard"), "utf8").split(" ")[0]);
    // As an init system does.
    for (const one of [pid, ...guests]) n3.do(`kill ${one}; while [ -e /proc/${one}/fd/1 ]; do sleep 0.1; done`);
    await n3.switchOff();
  });
  expect(validated.checks, validated.output).toMatchObject({
    "power-cut n3": { outcome: "warning", text: expect.stringContaining("orderly shutdown") },
    "local-data n3": { outcome: "skipped" },
  });
});
