/** A container that restarts keeps the uptime of the kernel. Its stamps must count from its own start (row D2). */

import { execFileSync } from "node:child_process";
import { utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { stampVerdict } from "../../../src/core/state-machine/model/disks/stamp-note.ts";
import { readStamped, writeStampNote } from "../../../src/drivers/disks/copies/stamp-file.ts";
import { missingForMachines } from "../support/power.ts";
import { programUnderTest } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const uuid = "3f0c1a52-8c1e-4c58-9d0b-2a6f0e7b9c11";
const stamp = { run: 1, tick: 0 };

function verdictInNewContainer(before = "true"): string {
  const script = `import(process.argv[1]).then((it) => it.readStamped({ path: "." })).then(JSON.stringify).then(console.log)`;
  const program = [process.execPath, "-e", script, join(programUnderTest, "dist/drivers/disks/copies/stamp-file.js")];
  const machine = ["--pid", "--fork", "--mount-proc", "sh", "-c", `${before} && exec "$@"`, "sh", ...program];
  const file = JSON.parse(execFileSync("unshare", machine, { cwd: run.directory }).toString());
  return stampVerdict(uuid, { ...stamp, node: "n1" }, { ...file, isOpen: false, isTimeUncertain: false });
}

test.skipIf(missingForMachines() !== null)("only a write after the restart of a container is in doubt", async () => {
  const dir = { path: run.directory };
  const disk = join(dir.path, "disk.raw");
  const dateAt = (ms: number): void => utimesSync(disk, new Date(ms), new Date(ms));
  writeFileSync(disk, "content");
  dateAt(Date.now() - 1_000);
  await writeStampNote(dir, { uuid, stamp, file: (await readStamped(dir))!.facts });
  dateAt(Date.now());
  expect(verdictInNewContainer()).toBe("matches");
  expect(verdictInNewContainer("sleep 0.3 && touch disk.raw")).toBe("written");
});
