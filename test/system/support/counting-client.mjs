/**
 * Writes one number after the other to a key, each by `kv put` as a user would type it, until a write fails. One
 * process runs all these commands, because a process for each would take more processor time than the cluster.
 *
 *     node counting-client.mjs PROGRAM CONTEXT FILE
 */

import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const [program, context, written] = process.argv.slice(2);
const { runProgram } = await import(`${program}/dist/cli/program/program.js`);
for (let number = 1; ; number += 1) {
  const status = await runProgram(["kv", "put", "/count", `${number}`, "--context", context], program);
  if (status !== 0) process.exit(status);
  appendFileSync(written, `${number}\n`);
  await sleep(200);
}
