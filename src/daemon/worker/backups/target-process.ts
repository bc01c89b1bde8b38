/** Reads the target of a schedule in a child process, so that the daemon never blocks on a hung network share. */

import { on } from "node:events";
import { createInterface } from "node:readline";
import { UserError } from "../../../base/errors.ts";
import type { TargetLine, TargetTask } from "../../../core/retention/target-task.ts";
import { ChildProgram } from "../../host/child-program.ts";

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
  const late = `the target ${task.settings.to} has not answered for ${Math.round(silenceMs / 1_000)} s`;
  const silence = { ms: silenceMs, act: () => fail("UNREACHABLE", late, "Check the target.") };
  const child = new ChildProgram(command, { silence });
  const input = createInterface(child.stdout);
  const lines = on(input, "line");
  const fail = (code: "FAILED" | "UNREACHABLE", message: string, next: string): void =>
    void input.emit(
      "line",
      JSON.stringify({ kind: "failed", code, message, next, phrase: undefined } satisfies TargetLine),
    );
  const ended = child.ended.then(({ how }) =>
    fail("FAILED", `the process that reads the target ${how}`, "See the memory and the log of the worker."),
  );
  child.forwardLog();
  child.send(task);
  return {
    async next() {
      const [text] = (await lines.next()).value as [string];
      const line = JSON.parse(text) as TargetLine;
      if (line.kind !== "failed") return line;
      throw new UserError(line.code, line.message, line.next === undefined ? {} : { next: line.next }, line.phrase);
    },
    permit: () => child.send("permitted"),
    kill: () => child.kill(),
    ended,
  };
}
