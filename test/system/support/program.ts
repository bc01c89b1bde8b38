/** Runs the command line as users do: as a process with an exit status and two output streams. */

import { strict as assert } from "node:assert";
import { spawn } from "node:child_process";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";

/** The directory of the program: this checkout, or the installation to test. */
export const programUnderTest = resolve(
  process.env["BLIXARD_UNDER_TEST"] ?? fileURLToPath(new URL("../../..", import.meta.url)),
);

/** Returns the executable file of the program in `directory`, by default of the program under test. */
export function programFileIn(directory = programUnderTest): string {
  return `${directory}/bin/blixard.js`;
}

export const programFile = programFileIn();

/** The result of a command. */
export interface Outcome {
  readonly command: string;
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
  /** The JSON on stdout, or null if there is none. */
  readonly json: Json;
  readonly tookMs: number;
}

/** JSON whose format the test knows. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any
export type Json = any;

export interface ProgramOptions {
  /** Directory of the program, if it is not the one under test. */
  readonly program?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly directory?: string;
  /** A command prefix such as `ip netns exec NAME`. */
  readonly under?: readonly string[];
  /** Time limit for the command, independent of its own --timeout. */
  readonly deadlineMs?: number;
}

/** Default time limit for a command. */
export const deadlineMs = 240_000;

/** Runs `blixard ARGS…` until it exits. */
export function blixard(args: readonly string[], options: ProgramOptions = {}): Promise<Outcome> {
  const { environment = {}, directory = process.cwd(), under = [], program } = options;
  const { PATH, HOME, BLIXARD_DAEMON_UID } = process.env;
  const command = `blixard ${args.join(" ")}`.slice(0, 300);
  const start = performance.now();
  const [file = "", ...rest] = [...under, process.execPath, programFileIn(program), ...args];
  const child = spawn(file, rest, {
    cwd: directory,
    env: { PATH, HOME, BLIXARD_DAEMON_UID, NO_COLOR: "1", BLIXARD_FIND_DAEMON: "no", ...environment },
    stdio: ["ignore", "pipe", "pipe"],
  });
  let stdout = "";
  let stderr = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
  return new Promise((done, reject) => {
    const timer = setTimeout(() => child.kill("SIGKILL"), options.deadlineMs ?? deadlineMs);
    child.once("error", reject);
    child.once("close", (status, signal) => {
      clearTimeout(timer);
      if (status === null)
        reject(
          new Error(`${command} was ended by ${signal} after ${Math.round(performance.now() - start)} ms\n${stderr}`),
        );
      else done({ command, status, stdout, stderr, json: parseJson(stdout), tookMs: performance.now() - start });
    });
  });
}

/** Returns the JSON in `text`, or null if there is none. */
export function parseJson(text: string): Json {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** Returns the outcome if the command succeeded. Otherwise throws an error with its complete output. */
export function succeeded(outcome: Outcome): Outcome {
  const { command, status, stdout, stderr } = outcome;
  if (status !== 0) throw new Error(`${command} ended with ${status}\n${stderr}\n${stdout}`);
  return outcome;
}

const stack = /^\s+at .+[:(].*\d+/m;

/**
 * Checks the requirements for every error: the exit status, the stable code at the end of stderr, a message, and no
 * stack trace. With --json, stdout has the same error as an object; otherwise it is empty.
 */
export function expectRefusal(
  outcome: Outcome,
  exit: number,
  code: string | readonly string[],
  message?: RegExp,
): void {
  const { command, status, stdout, stderr, json } = outcome;
  const all = `${command}\n${stderr}\n${stdout}`;
  assert.equal(status, exit, all);
  assert.doesNotMatch(stderr, stack, all);
  assert.doesNotMatch(stderr, /this is a bug/i, all);
  const said = /^ {2}code {3}([A-Z_]+)/m.exec(stderr)?.[1] ?? "";
  assert.ok([code].flat().includes(said), `expected ${[code].flat().join(" or ")}, got ${said}\n${all}`);
  assert.match(stderr, /^error: \S/m, all);
  if (message !== undefined) assert.match(stderr, message, all);
  if (command.includes("--json")) {
    assert.equal(json?.error?.code, said, all);
    assert.equal(typeof json?.error?.message, "string", all);
  } else if (!command.startsWith("blixard verify")) assert.equal(stdout, "", all);
}
