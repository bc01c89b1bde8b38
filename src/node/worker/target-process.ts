/** The process that reads the target of a schedule beside the daemon, which so never waits for a share that hangs. */

import { spawn } from "node:child_process";
import { on } from "node:events";
import { createInterface } from "node:readline";
import { UserError } from "../../base/errors.ts";
import type { TargetLine, TargetTask } from "../../schedule/target-task.ts";

export interface TargetProcess {
  /** Returns the next line. Throws if the process fails, or is silent for too long. */
  next(): Promise<Exclude<TargetLine, { readonly kind: "failed" }>>;
  /** Answers the line `asks`. */
  permit(): void;
  kill(): void;
  /** A process that hangs in a share ends only when the share answers, also after `kill`. */
  readonly ended: Promise<void>;
}

export function startTargetProcess(command: readonly string[], task: TargetTask, silenceMs: number): TargetProcess {
  const [program = "", ...args] = command;
  // The process ends when its stdin is closed, so also if the daemon is killed.
  const child = spawn(program, args, { stdio: "pipe" });
  const input = createInterface(child.stdout);
  const lines = on(input, "line");
  const fail = (code: "FAILED" | "UNREACHABLE", message: string, next: string): void =>
    void input.emit("line", JSON.stringify({ kind: "failed", code, message, next } satisfies TargetLine));
  const failWith = (how: string): void =>
    fail("FAILED", `the process that reads the target ${how}`, "See the memory and the log of the worker.");
  const late = `the target ${task.settings.to} has not answered for ${Math.round(silenceMs / 1_000)} s`;
  const silence = setTimeout(() => fail("UNREACHABLE", late, "Check the target."), silenceMs).unref();
  child.once("error", ({ message }) => failWith(`did not start: ${message}`));
  const ended = new Promise<void>((resolve) =>
    child.once("close", (status, signal) => {
      clearTimeout(silence);
      failWith(`ended with ${signal ?? `status ${status}`}`);
      resolve();
    }),
  );
  for (const output of [child.stdout, child.stderr]) output.on("data", () => silence.refresh());
  child.stdin.on("error", () => undefined).write(`${JSON.stringify(task)}\n`);
  return {
    async next() {
      const [text] = (await lines.next()).value as [string];
      const line = JSON.parse(text) as TargetLine;
      if (line.kind !== "failed") return line;
      throw new UserError(line.code, line.message, line.next === undefined ? {} : { next: line.next });
    },
    permit: () => void child.stdin.write("\n"),
    kill: () => void child.kill("SIGKILL"),
    ended,
  };
}
