/** The program behind `npm run soak`. `soak.js` explains it. */

import { parseArgs } from "node:util";
import { Run } from "./run.js";
import { minutesOf, newSeed, playRounds, readSoak } from "./soak.js";

const usage = `usage: npm run soak -- --minutes N [--only NAME]...   runs in random order, with new seeds
       npm run soak -- --only NAME --seed N           repeats one run
       npm run soak -- --list                         prints the runs`;

function refuse(reason) {
  console.error(`error: ${reason}\n${usage}`);
  process.exit(2);
}

function readFlags() {
  const text = { type: "string" };
  const options = { minutes: text, seed: text, only: { ...text, multiple: true }, list: { type: "boolean" } };
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    return refuse(error.message);
  }
}

function choose(all, { only }) {
  const named = (name) =>
    all.find((run) => run.name === name) ?? refuse(`there is no run "${name}"; --list has the names`);
  return only?.map(named) ?? all;
}

function checkFlags({ minutes, seed, only }, runs) {
  if ((minutes === undefined) === (seed === undefined)) refuse("give either --minutes or --seed");
  if (seed !== undefined) {
    if (!/^\d{1,15}$/.test(seed)) refuse(`--seed needs a whole number, not "${seed}"`);
    if (only?.length !== 1) refuse("--seed repeats one run; name it with --only");
    return;
  }
  if (!Number.isFinite(Number(minutes))) refuse(`--minutes needs a number, not "${minutes}"`);
  const shortest = Math.min(...runs.map(minutesOf));
  if (Number(minutes) <= shortest) refuse(`no run fits into that time; give --minutes ${Math.floor(shortest) + 1}`);
}

function runList(runs) {
  const width = Math.max(...runs.map(({ name }) => name.length));
  const row = (name, minutes, command) => `${name.padEnd(width)}  ${minutes.padStart(7)}  ${command}`;
  const rows = runs.map((run) => row(run.name, `${Math.ceil(minutesOf(run))}`, run.command));
  return [row("run", "minutes", "command"), ...rows].join("\n");
}

const repetition = ({ name, seed }) => `Repeat it: npm run soak -- --only ${name} --seed ${seed}`;

function summary(runs, results) {
  const left = runs.map(({ name }) => name).filter((name) => !results.some((result) => result.name === name));
  const failures = results.filter(({ hasPassed }) => !hasPassed);
  const line = ({ name, seed, seconds, hasPassed }) =>
    `${`${Math.round(seconds)} s`.padStart(9)}  ${hasPassed ? "passed" : "FAILED"}  ${name}, seed ${seed}`;
  const advice = 'A seed that has failed becomes a test: see "The soak" in docs/internals/ci.md.';
  return [
    "== summary",
    ...results.map(line),
    ...(left.length === 0 ? [] : [`Not run: ${left.join(", ")}.`]),
    ...(failures.length === 0 ? [] : [...failures.map(repetition), advice]),
    `${results.length - failures.length} passed, ${failures.length} failed, ${left.length} skipped`,
  ].join("\n");
}

/** Runs the command as a part of CI, so it also fails if it skips a test without a reason. */
async function playOnce(ci, { name, command, cost }, seed) {
  console.log(`== ${name}, seed ${seed}`);
  process.env.BLIXARD_SEED = process.env.BLIXARD_NEW_SEEDS = String(seed);
  const failedBefore = ci.steps.failed;
  const began = performance.now();
  await ci.runPart({ name, setUp: {}, commands: { [command]: cost }, tests: {} });
  const hasPassed = ci.steps.failed === failedBefore;
  if (!hasPassed) console.log(`== ${name} has FAILED. ${repetition({ name, seed })}`);
  return { name, seed, hasPassed, seconds: (performance.now() - began) / 1_000 };
}

async function soak(runs, { minutes, seed }) {
  const ci = new Run(false);
  const results = [];
  process.once("SIGINT", () => {
    ci.cleanUp();
    console.log(summary(runs, results));
    process.exit(130);
  });
  const play = async (run) => {
    const result = await playOnce(ci, run, seed ?? newSeed());
    results.push(result);
    return result.hasPassed;
  };
  const began = performance.now();
  const minutesLeft = () => Number(minutes) - (performance.now() - began) / 60_000;
  await (seed === undefined ? playRounds(runs, minutesLeft, play) : play(runs[0])).finally(() => ci.cleanUp());
  console.log(summary(runs, results));
  process.exitCode = Number(results.some(({ hasPassed }) => !hasPassed));
}

const flags = readFlags();
const runs = choose(readSoak(), flags);
if (flags.list) {
  console.log(runList(runs));
} else {
  checkFlags(flags, runs);
  await soak(runs, flags);
}
