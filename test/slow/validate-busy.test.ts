/** A healthy cluster passes `cluster validate` five times in a row beside busy loops (row O13). */

import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { story } from "../system/support/story.ts";
import { expectFailures, reason, ValidatedMachines } from "../system/support/validated-machines.ts";

const rounds = 5;
const machines = new ValidatedMachines();
const step = story(`a healthy cluster passes ${rounds} validations beside busy loops`, {
  skip: reason !== null,
  stepMs: 3_600_000,
});

/** Each loop has its own session, as a guest has, so that the scheduler gives it the same share. */
const startLoop = () =>
  spawn("sh", ["-c", "while :; do :; done"], { cwd: machines.directory, detached: true, stdio: "ignore" });

step("three machines become a cluster", async () => {
  await machines.form();
  await machines.addPool(machines.n2);
});

for (let round = 1; round <= rounds; round += 1) {
  step(`round ${round}`, async () => {
    const loops = Array.from({ length: availableParallelism() }, startLoop);
    try {
      expectFailures(await machines.validate().ended, []);
    } finally {
      for (const loop of loops) loop.kill("SIGKILL");
    }
    await machines.expectNothingLeft();
  });
}
