/** Runs the steps of CI one by one, and keeps what the summary needs. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { stripVTControlCharacters } from "node:util";
import { sum } from "./parts.js";

/** Runs a command of the shell, and passes its output on. */
async function runShell(command, variables) {
  const env = { ...process.env, ...variables };
  const child = spawn("bash", ["-o", "pipefail", "-c", command], { env, stdio: ["ignore", "pipe", "pipe"] });
  const chunks = [];
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk) => {
      chunks.push(chunk);
      process.stdout.write(chunk);
    });
  const closed = once(child, "close");
  const [status] = await once(child, "exit");
  // A process that the command has left behind may keep the pipes open.
  await Promise.race([closed, sleep(5_000, undefined, { ref: false })]);
  for (const stream of [child.stdout, child.stderr]) stream.destroy();
  return { hasPassed: status === 0, output: stripVTControlCharacters(Buffer.concat(chunks).toString()) };
}

function readLog(path) {
  const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n") : [];
  return lines.filter(Boolean).map((line) => JSON.parse(line));
}

/** Returns why a run of Vitest proves less than its exit status says. */
function omissions(files, expectedFiles, output) {
  const ran = files.map(({ file }) => file);
  const found = expectedFiles.filter((file) => !ran.includes(file)).map((file) => `${file} did not run`);
  const hasClusters = ran.some((file) => /^test\/(?:clusters|system)\//.test(file));
  if (hasClusters && !/^Accepted: /m.test(output)) found.push("the traces of the test clusters were not accepted");
  return found;
}

export class Steps {
  /** For each step: its title, duration, counts of tests, and the lines that report its failures. */
  results = [];
  #scratch;
  #started = 0;

  constructor(scratch) {
    this.#scratch = scratch;
  }

  get failed() {
    return sum(this.results.map(({ failed }) => failed));
  }

  /** Runs a command. If it runs Vitest, its tests are counted; otherwise it counts as one test. */
  async run(command, { title = command, expectedFiles = [], variables = {} } = {}) {
    console.log(`== ${title}`);
    const began = performance.now();
    const log = join(this.#scratch, `files-${++this.#started}.jsonl`);
    const { hasPassed, output } = await runShell(command, { ...variables, BLIXARD_FILE_LOG: log });
    const files = readLog(log);
    const omitted = omissions(files, expectedFiles, output);
    const count = (state) => sum(files.map((file) => file[state]));
    const isGood = hasPassed && omitted.length === 0;
    const result = {
      title,
      seconds: (performance.now() - began) / 1_000,
      files,
      passed: files.length === 0 ? Number(isGood) : count("passed"),
      // An error outside of any test is a failure, too.
      failed: Math.max(count("failed"), Number(!isGood)),
      skipped: count("skipped"),
      failures: [
        ...(output.match(/^(?: FAIL |.* (?:Unhandled (?:Rejection|Error)|Uncaught Exception) ).*(?:\n.*){0,2}/gm) ??
          []),
        ...omitted.map((reason) => ` FAIL  ${reason}`),
      ],
    };
    this.results.push(result);
    return result;
  }

  /** Records a check that is no command. */
  check(title, holds) {
    const counts = { passed: Number(holds), failed: Number(!holds), skipped: 0 };
    this.results.push({ title, seconds: 0, files: [], failures: [], ...counts });
  }
}
