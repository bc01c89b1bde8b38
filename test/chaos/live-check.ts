/** Runs `verify --follow` beside a cluster. */

import { type ChildProcess, spawn } from "node:child_process";
import { setPriority } from "node:os";
import { eventually } from "../system/support/eventually.ts";
import { programFile } from "../system/support/program.ts";

interface State {
  readonly kind: string;
  readonly steps: number;
  readonly behindMs: number;
}

/** The check prints its state once a second. */
const mostBehindMs = 1_000;

export class LiveCheck {
  readonly #child: ChildProcess;
  readonly #ended: Promise<number | null>;
  #output = "";
  #errors = "";

  /** `paths` are the trace directories of all nodes, including those that start later. */
  constructor(paths: readonly string[], directory: string) {
    const args = [programFile, "verify", "--follow", "--json", ...paths];
    const child = spawn(process.execPath, args, { cwd: directory, stdio: ["ignore", "pipe", "pipe"] });
    // The daemons come first. The check catches up when they have less work.
    setPriority(child.pid ?? 0, 10);
    child.stdout.setEncoding("utf8").on("data", (text: string) => (this.#output += text));
    child.stderr.setEncoding("utf8").on("data", (text: string) => (this.#errors += text));
    this.#ended = new Promise((resolve) => child.once("close", resolve));
    this.#child = child;
  }

  /** Call it when the daemons have ended. Waits until every line is checked, and returns the problems of the check. */
  async end(): Promise<readonly string[]> {
    // The third state from now on is a second younger than the last line, even if the first is already in the pipe.
    const least = this.#states.length + 3;
    const isDone = (): boolean => this.#states.length >= least && this.#last.behindMs < mostBehindMs;
    await eventually(() => this.#hasEnded || isDone(), 300_000, "the live check has checked all lines");
    this.#child.kill("SIGINT");
    const status = await this.#ended;
    return status === 0 ? [] : [`verify --follow ended with ${status}: ${JSON.stringify(this.#last)}\n${this.#errors}`];
  }

  get #hasEnded(): boolean {
    return this.#child.exitCode !== null;
  }

  get #states(): readonly string[] {
    return this.#output.split("\n").slice(0, -1);
  }

  get #last(): State {
    return JSON.parse(this.#states.at(-1) ?? "{}") as State;
  }
}
