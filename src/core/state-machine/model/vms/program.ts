/** Programs of services and tasks: their validation, and the form in which rows store them. */

import { kindOf } from "../../../../base/workload-name.ts";
import { type Check, inField, isListOf, isMessage, isShape, type Problem, shape } from "../check-value.ts";
import type { Program, VmSpec } from "../records.ts";

const wordsLimit = 256;

/** An argument or an environment variable. The kernel accepts no NUL in them. */
const isWord: Check = (value) => isMessage(value) ?? ((value as string).includes("\0") ? "must not hold NUL" : null);

const isArgv: Check = (value) => {
  const problem = isListOf(isWord, wordsLimit)(value);
  return problem === null && (value as readonly string[])[0] === "" ? "must name a program" : problem;
};

const isVariable: Check = (value) =>
  isWord(value) ??
  (/^[A-Za-z_][A-Za-z0-9_]*=/.test(value as string) ? null : "must be KEY=VALUE, the key of letters, digits and '_'");

const isDirectory: Check = (value) =>
  isWord(value) ?? ((value as string).startsWith("/") ? null : "must be an absolute path");

export const isProgram: Check = isShape(
  shape({ argv: isArgv }, { env: isListOf(isVariable, wordsLimit), cwd: isDirectory }),
);

/** Copies the program with its fields in a fixed order, because rows are compared byte by byte. */
export function programCopy({ argv, env, cwd }: Program): Program {
  return { argv: [...argv], ...(env === undefined ? {} : { env: [...env] }), ...(cwd === undefined ? {} : { cwd }) };
}

/** Returns which field does not fit the kind of the workload, or null. */
export function kindProblem({ name, run, driver, cpus, diskMib, health, timeoutMs, restart }: VmSpec): Problem | null {
  const kind = kindOf(name);
  if (kind === "task" && timeoutMs === undefined)
    return inField("spec.timeoutMs", "is missing: a task needs a timeout");
  if (kind !== "task" && timeoutMs !== undefined)
    return inField("spec.timeoutMs", `must not be there: a ${kind === "vm" ? "VM" : kind} has no timeout`);
  if (kind === "task" && health !== undefined)
    return inField("spec.health", "must not be there: a task runs to its end and has no health check");
  if (kind === "task" && restart?.when === "always")
    return inField("spec.restart", "cannot be always: a task runs to its end and is not started again after it");
  if (kind === "vm") {
    if (run !== undefined) return inField("spec.run", "must not be there: a VM runs an image, no program");
    return cpus === 0 ? inField("spec.cpus", "must be a whole number of at least 1: a VM needs a processor") : null;
  }
  if (run === undefined) return inField("spec.run", `is missing: a ${kind} needs a program`);
  if (driver !== "process")
    return inField("spec.driver", `must be process: a ${kind} is a process without a disk of its own`);
  if (diskMib !== 0) return inField("spec.diskMib", `must be 0: a ${kind} is a process without a disk of its own`);
  return health?.probe.kind === "exec"
    ? inField("spec.health", `must not run a command: a ${kind} has no agent that could run it`)
    : null;
}
