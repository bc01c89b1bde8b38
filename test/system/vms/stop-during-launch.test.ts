/** A daemon that stops in order completes the launches that it has begun (row P5). */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { keeperTools } from "../../../src/drivers/supervision/guard.ts";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { useRun } from "../support/run.ts";

const run = useRun();

test("a task that is being launched runs once, and completes", async () => {
  const [bin, launching, ran] = ["bin", "launching", "ran"].map((name) => join(run.directory, name)) as [
    string,
    string,
    string,
  ];
  // The guard of the task is run by this program. It goes on a second after the daemon has begun to stop.
  const slowPerl = `#!/bin/sh
case $1 in */guard.pl)
  : > ${launching}
  until grep -q '"stopping"' ${join(run.directory, "n1.log")}; do sleep 0.05; done
  sleep 1
esac
exec ${keeperTools().perl} "$@"
`;
  mkdirSync(bin);
  writeFileSync(join(bin, "perl"), slowPerl, { mode: 0o755 });
  const cluster = await run.cluster(1, { ...steadyVms, environment: { PATH: `${bin}:${process.env["PATH"]}` } });
  await cluster.work();
  const node = cluster.any;

  await node.json(["task", "submit", "--name", "once", "--attempts", "1", "--", "sh", "-c", `echo ran >> ${ran}`]);
  await eventually(() => existsSync(launching), 60_000, "the task is being launched");
  expect(await node.stop()).toBe(0);
  await node.start();

  const { status, stdout } = await node.cli(["task", "wait", "once"]);
  expect({ status, stdout }).toEqual({ status: 0, stdout: expect.stringContaining("completed") });
  expect(readFileSync(ran, "utf8")).toBe("ran\n");
});
