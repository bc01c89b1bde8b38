/**
 * Runs the commands of rounds of maintenance. A command may restart the daemon, so it has a session of its own, and a
 * shell around it writes its process id and its exit status to files.
 */

import { spawn } from "node:child_process";
import { fstatSync, mkdirSync, readdirSync, readSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import type { MachineCommands } from "../../core/loops/round-loop.ts";
import { fallBack, isError, logUnexpected, tryOr } from "../../base/os/expected-errors.ts";
import { readOptionalText, withFileSync } from "../../base/os/open-file.ts";
import type { CommandState } from "../../core/worker/maintenance-slot.ts";
import { withOrdinaryOomScore } from "../../base/os/oom-score.ts";

/** The text of the operator is an argument, and no part of this script. */
const wrapper = 'echo $$ >"$1/pid"; /bin/sh -c "$2" >"$1/output" 2>&1; echo $? >"$1/part"; mv "$1/part" "$1/status"';
const keptCommands = 20;
const outputBytes = 300;

export class CommandDirectory implements MachineCommands {
  readonly #path: string;
  readonly #node: string;
  readonly #epoch: () => number;
  /** The commands that this process has started: null while one runs, or why it could not start. */
  readonly #own = new Map<string, string | null>();

  /** A recovered cluster uses indexes again, so the epoch is a part of each name. */
  constructor(dataDir: string, node: string, epoch: () => number) {
    this.#path = join(dataDir, "maintenance");
    this.#node = node;
    this.#epoch = epoch;
  }

  start(step: number, script: string): void {
    const directory = this.#directoryOf(step);
    const failed = (error: unknown): void => void this.#own.set(directory, String(error));
    const env = {
      PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
      LANG: "C.UTF-8",
      DEBIAN_FRONTEND: "noninteractive",
      BLIXARD_NODE: this.#node,
    };
    try {
      for (const old of this.#directories().slice(0, -keptCommands)) rmSync(old, { recursive: true, force: true });
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      const options = { cwd: "/", detached: true, stdio: "ignore", env: { ...env, HOME: homedir() } } as const;
      const [shell = "", ...args] = withOrdinaryOomScore([
        "/bin/sh",
        "-c",
        wrapper,
        "blixard-maintenance",
        directory,
        script,
      ]);
      const child = spawn(shell, args, options);
      this.#own.set(directory, null);
      child.on("error", failed).on("exit", () => this.#own.delete(directory));
      child.unref();
    } catch (error) {
      failed(error);
    }
  }

  stateOf(step: number): CommandState {
    const directory = this.#directoryOf(step);
    const error = this.#own.get(directory);
    if (typeof error === "string") return { kind: "ended", status: 126, output: `it could not be started: ${error}` };
    // In this order, because the shell writes the status before it ends.
    if (this.#isRunning(directory)) return { kind: "running" };
    const status = readOptionalText(join(directory, "status")).trim();
    if (!/^\d+$/.test(status)) return { kind: "lost" };
    const file = join(directory, "output");
    return { kind: "ended", status: Number(status), output: `${JSON.stringify(endOf(file))}; see ${file} there` };
  }

  isBusy(): boolean {
    return this.#directories().some((directory) => this.#isRunning(directory));
  }

  #directoryOf(step: number): string {
    return join(this.#path, `${this.#epoch()}-${step}`);
  }

  /** Returns the oldest first. */
  #directories(): readonly string[] {
    const names = tryOr(() => readdirSync(this.#path), fallBack<string[]>([], "absent"));
    names.sort((one, other) => one.localeCompare(other, "en", { numeric: true }));
    return names.map((name) => join(this.#path, name));
  }

  /** Also checks the command line, because the pid may have been reused. */
  #isRunning(directory: string): boolean {
    if (this.#own.get(directory) === null) return true;
    const pid = Number(readOptionalText(join(directory, "pid")));
    return pid > 0 && readOptionalText(`/proc/${pid}/cmdline`).includes(`\0${directory}\0`);
  }
}

/** Returns the last line of a file of any size. */
function endOf(path: string): string {
  try {
    return withFileSync(path, "r", (descriptor) => {
      const end = Buffer.alloc(outputBytes);
      const length = readSync(descriptor, end, 0, outputBytes, Math.max(0, fstatSync(descriptor).size - outputBytes));
      return end.toString("utf8", 0, length).trim().split("\n").at(-1) ?? "";
    });
  } catch (error) {
    if (!isError(error, "absent")) logUnexpected(error);
    return "";
  }
}
