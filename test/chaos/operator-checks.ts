/** What a round of `npm run chaos -- --operator` demands of commands, logs and VMs. Each returns a problem or null. */

import { isErrorCode } from "../../src/base/errors.ts";
import type { GroupStatus } from "../../src/transport/messages.generated.ts";
import type { Json, Outcome } from "../system/support/program.ts";

type Result = Pick<Outcome, "status" | "stdout" | "stderr">;

/** Commands that give a verdict by their exit status, without an error. */
const verdicts = /^(cluster (health|verify)|vm (plan|exec|backup --all)|network status|backup run)\b/;
const internalError = /^\s+at .+[:(].*\d+|is a bug|\bundefined\b|\bNaN\b|\[object \w+\]|\b(Type|Range)Error\b/m;

export function codeOf({ stderr }: Result): string | null {
  return /^ {2}code {3}(\S+)/m.exec(stderr)?.[1] ?? null;
}

/** `mustSucceed`: the command is a read, and the cluster had a quorum all the time. */
export function commandProblem(words: readonly string[], result: Result, mustSucceed: boolean): string | null {
  const internal = internalError.exec(`${result.stderr}\n${result.stdout}`);
  if (internal !== null) return `shows an internal error (${internal[0].trim()})`;
  if (result.status === 0) return null;
  const code = codeOf(result);
  if (code === null) return verdicts.test(words.join(" ")) ? null : `ends with ${result.status} and no code`;
  if (!isErrorCode(code)) return `ends with the unknown code ${code}`;
  return mustSucceed && code !== "NOT_FOUND" ? "fails although the cluster has a quorum" : null;
}

/** Returns the lines of a daemon's log that show an error or a stack trace. */
export function loggedErrors(log: string): readonly string[] {
  return log.split("\n").filter((line) => /"level":"error"|^\s+at .+[:(].*\d+|\\n\s+at /.test(line));
}

/** `vm` is the JSON of `vm status`, and `guests` the number of processes in which its guest runs. */
export function vmProblem(vm: Json, guests: number): string | null {
  const { name, desired, failure, exit, waiting, advice, move, secondCopy } = vm;
  // A VM that was never started has no report.
  const observed = vm.observed === "pending" && desired === "stopped" ? "stopped" : vm.observed;
  const state = `VM ${name} is ${observed}, wanted ${desired}`;
  if (guests > 1) return `${state}, and has ${guests} guests`;
  if (["running", "stopped", "failed"].includes(observed) && guests !== Number(observed === "running"))
    return `${state}, and has ${guests} guests`;
  const hasEnded = ["stopped", "failed"].includes(observed) && (failure !== null || exit !== null);
  const saysWhy = waiting !== undefined || advice !== "" || (hasEnded && desired !== "deleted");
  if (saysWhy) return null;
  if (observed !== desired) return `${state}, and does not say why`;
  if (move !== undefined) return `${state}, and its move does not end`;
  const lacksCopy = observed === "running" && secondCopy !== undefined && secondCopy.state !== "in-sync";
  return lacksCopy && secondCopy.reason === undefined ? `${state}, and its replica is ${secondCopy.state}` : null;
}

/** `groups` are those of all members. A node keeps the files of a shard that it has left, but does not list it. */
export function digestProblem(groups: readonly GroupStatus[]): string | null {
  for (const name of new Set(groups.map(({ group }) => group))) {
    const states = groups.filter(({ group }) => group === name).map((it) => `${it.digest} at ${it.appliedIndex}`);
    if (new Set(states).size > 1) return `the members of ${name} differ: ${states.join(", ")}`;
  }
  return null;
}
