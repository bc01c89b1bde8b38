/**
 * Runs commands within the test process. Tests run more than a thousand commands, and the start of a process takes a
 * fifth of a second of processor time. output.test.ts runs every command as a process.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import type { Config } from "@oclif/core";
import { DaemonCommand } from "../../../src/cli/session/command.ts";
import type { Answer } from "../../../src/cli/terminal/answer.ts";
import { findCommand, prepare, runProgram } from "../../../src/cli/program/program.ts";
import { failureOf } from "../../../src/cli/session/failure.ts";
import { within } from "./eventually.ts";
import { type Json, type Outcome, deadlineMs, parseJson, programUnderTest } from "./program.ts";

/** The part of a command class that this file uses. */
interface PrintingCommand {
  new (): { print(flags: unknown, answer: Answer): Promise<void>; notify(line: string): void };
  run(argv: readonly string[], config: Config): Promise<unknown>;
}

/** Returns the output of `blixard ARGS… --json`. If the command fails, throws its error message. */
export async function answerOf(args: readonly string[], address: string): Promise<Json> {
  const command = `blixard ${args.join(" ")}`.slice(0, 300);
  const { id, rest } = findCommand(args);
  if (id === null) throw new Error(`there is no command ${command}`);
  const prepared = await prepare(id, programUnderTest);
  const answers: Answer[] = [];
  const Here = class extends (prepared.command as unknown as PrintingCommand) {
    override async print(_flags: unknown, answer: Answer): Promise<void> {
      answers.push(answer);
    }
    // Progress messages are not shown.
    override notify(): void {}
  };
  const status = await Here.run(["--addr", address, ...rest], prepared.config).catch((error: unknown) => {
    const { exit, text } = failureOf(error, command);
    throw new Error(`${command} ended with ${exit}\n${text}`);
  });
  const [answer] = answers;
  if (answer === undefined) throw new Error(`${command} printed no JSON`);
  if (typeof status === "number" && status !== 0)
    throw new Error(`${command} ended with ${status}\n${JSON.stringify(answer.json)}`);
  return JSON.parse(JSON.stringify(answer.json));
}

/** What a command in this process has written. */
interface Written {
  readonly stdout: Buffer[];
  readonly stderr: Buffer[];
}

/** The output of the command that writes. It is undefined for everything else, such as Vitest. */
const writing = new AsyncLocalStorage<Written>();

function captureOutput(name: keyof Written): void {
  const stream = process[name];
  const write = stream.write.bind(stream) as (...given: readonly unknown[]) => boolean;
  stream.write = (data: string | Uint8Array, ...rest: readonly unknown[]): boolean => {
    const written = writing.getStore();
    if (written === undefined) return write(data, ...rest);
    written[name].push(Buffer.from(data as string));
    const done = rest.at(-1);
    if (typeof done === "function") queueMicrotask(() => done());
    return true;
  };
}

captureOutput("stdout");
captureOutput("stderr");

/**
 * Whether a command needs a process of its own: it reads stdin, prints the help of oclif, or works without a daemon.
 * Other installations (BLIXARD_UNDER_TEST) have other commands.
 */
async function needsProcess(args: readonly string[]): Promise<boolean> {
  const { id } = findCommand(args);
  if (id === null || id === "vm:console" || process.env["BLIXARD_UNDER_TEST"] !== undefined) return true;
  const end = args.indexOf("--");
  const own = end < 0 ? args : args.slice(0, end);
  if (own.some((word) => ["--help", "--stdin", "-i", "-"].includes(word))) return true;
  const { command } = await prepare(id, programUnderTest);
  return !(command.prototype instanceof DaemonCommand);
}

/** Returns the outcome of `blixard ARGS…` for the daemon at `address`, or null if the command needs a process. */
export async function outcomeHere(args: readonly string[], address: string): Promise<Outcome | null> {
  if (await needsProcess(args)) return null;
  const words = args.length - findCommand(args).rest.length;
  const given = args.includes("--addr") ? args : [...args.slice(0, words), "--addr", address, ...args.slice(words)];
  return outcomeOf(args, given);
}

/** Returns the outcome of a command that needs no daemon, such as `verify`. */
export function localOutcome(args: readonly string[]): Promise<Outcome> {
  return outcomeOf(args, args);
}

/** Runs `blixard GIVEN…` in this process. The outcome names the command `args`. */
async function outcomeOf(args: readonly string[], given: readonly string[]): Promise<Outcome> {
  const command = `blixard ${args.join(" ")}`.slice(0, 300);
  const written: Written = { stdout: [], stderr: [] };
  const start = performance.now();
  const status = await within(
    writing.run(written, () => runProgram(given, programUnderTest)),
    deadlineMs,
    command,
  );
  const tookMs = performance.now() - start;
  const stdout = Buffer.concat(written.stdout).toString();
  const stderr = Buffer.concat(written.stderr).toString();
  return { command, status, stdout, stderr, json: parseJson(stdout), tookMs };
}
