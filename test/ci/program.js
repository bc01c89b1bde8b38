/** The program behind `.ci/run`, which describes the arguments. */

import { parseArgs } from "node:util";
import { passedOn, recordPasses } from "./local-results.js";
import { readParts } from "./parts.js";
import { cleanCommit, oldestPart } from "./passes.js";
import { partList, summary } from "./report.js";
import { Run } from "./run.js";

function refuse(reason) {
  console.error(`error: ${reason}\nusage: .ci/run [--part NAME]... | --release | --list | --record`);
  process.exit(2);
}

function readFlags() {
  const flag = { type: "boolean" };
  const options = { part: { type: "string", multiple: true }, release: flag, list: flag, record: flag };
  try {
    const { values } = parseArgs({ options });
    return Object.keys(values).length > 1
      ? refuse("--part, --release, --list and --record exclude each other")
      : values;
  } catch (error) {
    return refuse(error.message);
  }
}

/** Returns the parts that have not yet passed here on this commit. */
function leftOfGate(parts) {
  const commit = cleanCommit() ?? refuse("a release is tested on one commit, but the tree has changes; commit them");
  const passed = passedOn(commit);
  if (passed.length > 0) console.log(`== passed on this commit before: ${passed.join(", ")}`);
  return parts.filter(({ name }) => !passed.includes(name));
}

function choose(parts, flags) {
  const named = (name) =>
    parts.find((part) => part.name === name) ?? refuse(`there is no part "${name}"; .ci/run --list has the names`);
  if (flags.release) return leftOfGate(parts);
  return flags.part === undefined ? [named("core"), oldestPart(parts)] : [...new Set(flags.part)].map(named);
}

/** Returns the parts whose tests have run. A failed set-up of the core, such as the type checker, ends the run. */
async function runParts(run, chosen) {
  const ran = [];
  if (!(await run.install())) return ran;
  for (const part of chosen) {
    if (await run.runPart(part)) ran.push(part.name);
    else if (part.kind === "core") break;
  }
  return ran;
}

const flags = readFlags();
if (flags.list) {
  console.log(partList(readParts()));
} else if (flags.record) {
  const names = recordPasses(readParts()).join(", ");
  console.log(names === "" ? "No new pass is noted." : `Recorded: ${names}. Commit .ci/passed and test/parts.json.`);
} else {
  const chosen = choose(readParts(), flags);
  const run = new Run(flags.release || flags.part !== undefined);
  process.once("SIGINT", () => {
    run.cleanUp();
    process.exit(130);
  });
  const ran = await runParts(run, chosen).finally(() => run.cleanUp());
  const parts = readParts();
  const left = parts.filter(({ name }) => !ran.includes(name));
  console.log(summary(parts, left, run.steps.results));
  process.exitCode = Number(run.steps.failed > 0);
}
