/** `npm run chaos -- --operator`: rounds with consecutive seeds, and the report of all of them. */

import { appendFileSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { missingProgram } from "../optional-programs.ts";
import { endProcessesIn, guardProcessesIn } from "../system/support/own-processes.ts";
import { BadDayRound } from "./bad-day-round.ts";
import { OperatorRound, type RoundReport } from "./operator-round.ts";
import { canHaveOwnNetwork, runInOwnNetwork } from "./own-network.ts";

export interface OperatorFlags {
  /** The seed of the first round. */
  readonly seed: number;
  /** No round begins after this time. The first one always does. */
  readonly minutes: number;
  /** The number of random commands in a round. */
  readonly commands: number;
  /** By default, VMs have both drivers if this machine has QEMU. */
  readonly onlyProcesses: boolean;
  /** By default, every fourth round has random commands. */
  readonly onlyBadDays: boolean;
  readonly json: boolean;
  /** Whether this process has a network namespace of its own. */
  readonly isInside: boolean;
}

export interface OperatorReport {
  readonly seconds: number;
  readonly rounds: readonly RoundReport[];
  readonly problems: readonly string[];
}

/** Returns the exit status. */
export async function runOperator(flags: OperatorFlags): Promise<number> {
  if (!flags.isInside && canHaveOwnNetwork()) return runInOwnNetwork();
  const began = performance.now();
  const rounds: RoundReport[] = [];
  do rounds.push(await runRound(flags.seed + rounds.length, flags));
  while (performance.now() - began < flags.minutes * 60_000);
  const problems = rounds.flatMap((round) => round.problems.map((problem) => `seed ${round.seed}: ${problem}`));
  const report = { seconds: Math.round((performance.now() - began) / 1_000), rounds, problems };
  process.stdout.write(flags.json ? `${JSON.stringify(report)}\n` : textOf(report));
  return problems.length === 0 ? 0 : 1;
}

/** The data and the list of commands are kept if a check has failed. */
async function runRound(seed: number, flags: OperatorFlags): Promise<RoundReport> {
  const { commands, onlyProcesses, onlyBadDays, isInside } = flags;
  const directory = realpathSync(mkdtempSync(join(tmpdir(), `blixard-operator-${seed}-`)));
  const lastWill = guardProcessesIn(directory);
  const began = performance.now();
  const log = (text: string): void => {
    const seconds = ((performance.now() - began) / 1_000).toFixed(1).padStart(6);
    const line = `seed ${seed} ${seconds} s  ${text.replaceAll(`${directory}/`, "")}\n`;
    appendFileSync(join(directory, "commands.txt"), line);
    process.stderr.write(line);
  };
  log(`begins at ${new Date().toISOString()}`);
  const hasQemu = !onlyProcesses && missingProgram("qemu-system-x86_64", "qemu-nbd") === null;
  // A bad day takes a quarter of the time of a round with random commands.
  const Round = hasQemu && (onlyBadDays || seed % 4 !== 1) ? BadDayRound : OperatorRound;
  const report = await new Round({ seed, commands, directory, log, hasQemu, hasNetworks: isInside }).run();
  await endProcessesIn(directory);
  lastWill();
  log(report.traces);
  if (report.problems.length === 0) rmSync(directory, { recursive: true, force: true });
  else process.stderr.write(`chaos: seed ${seed} has failed; its data and commands.txt are kept in ${directory}\n`);
  return report;
}

function textOf({ seconds, rounds, problems }: OperatorReport): string {
  const lines = rounds.map(({ seed, commands, faults, traces }) => {
    const sum = (field: "done" | "given"): number => Object.values(commands).reduce((all, it) => all + it[field], 0);
    return `seed ${seed}: ${sum("given")} commands, ${sum("done")} succeeded, ${faults} faults; traces: ${traces}`;
  });
  const verdict = problems.length === 0 ? "all checks have passed" : `BROKEN:\n${problems.join("\n")}`;
  return [...lines, `${rounds.length} rounds in ${seconds} s`, verdict, ""].join("\n");
}
