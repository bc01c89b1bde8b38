/**
 * Runs `verify --follow` beside the daemon, as a process of its own. The daemon continues whatever this process finds;
 * `node status` shows it.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { getPriority, setPriority } from "node:os";
import { createInterface } from "node:readline";
import type { TraceCheck as TraceCheckStatus } from "../../transport/messages.generated.ts";
import type { Log } from "./log.ts";

/** After a failure the check starts again, for example when the cluster has a leader. Each pause is twice as long. */
const restartMs = { first: 30_000, longest: 600_000 };
/** Lower than the priority of the daemon. */
const niceness = 10;
const latestGaps = 3;
const violations = ["TRACE_REFUSED", "INVARIANT_VIOLATED"];

/** What `verify --follow --json` prints: states, and at last the verdict. */
interface Report {
  readonly kind?: string;
  readonly code?: string;
  readonly steps?: number;
  readonly behindMs?: number;
  readonly waitingFor?: readonly string[];
  readonly gaps?: readonly string[];
  readonly checked?: TraceCheckStatus["nodes"];
  readonly silent?: readonly { readonly name: string }[];
  readonly nodes?: readonly { readonly node: string; readonly name: string }[];
  readonly breaks?: { readonly law: string; readonly facts: string };
  readonly error?: { readonly message: string };
}

export class TraceCheck {
  readonly #command: readonly string[];
  readonly #log: Log;
  #child: ChildProcess | undefined;
  #restart: NodeJS.Timeout | undefined;
  #isStopped = false;
  #pauseMs: number = restartMs.first;
  /** Resolves when the process has ended. */
  #ended: Promise<void> = Promise.resolve();
  /** The error that the process has printed as its verdict. */
  #error = "";
  status: TraceCheckStatus = { state: "starting", lines: 0, behindMs: 0, detail: "", nodes: [], hasGaps: false };

  /** `command` is the program with its arguments, without those that `start` adds. */
  constructor(command: readonly string[], log: Log) {
    this.#command = command;
    this.#log = log;
  }

  /** Starts the check of the cluster of the daemon at `address`. It continues at its checkpoints in `directory`. */
  start(address: string, directory: string): void {
    const again = (reason: string): void => {
      if (this.#isStopped || this.status.state === "violation") return;
      this.#fail(reason);
      clearTimeout(this.#restart);
      this.#restart = setTimeout(() => this.start(address, directory), this.#pauseMs).unref();
      this.#pauseMs = Math.min(restartMs.longest, 2 * this.#pauseMs);
    };
    try {
      this.#run(["--addr", address, "--checkpoint", directory], again);
    } catch (error) {
      again((error as Error).message); // the machine may have no memory for another process
    }
  }

  #run(args: readonly string[], onEnd: (reason: string) => void): void {
    const [program = "", ...rest] = [...this.#command, ...args];
    // The process ends when its stdin is closed, so also if the daemon is killed.
    const child = spawn(program, rest, { stdio: "pipe" });
    this.#child = child;
    this.#error = "";
    this.#ended = new Promise((resolve) => child.once("close", () => resolve()));
    let said = "";
    child.once("error", (error) => (said = error.message));
    child.once("close", (status) =>
      onEnd(this.#error || said.trim().split("\n")[0] || `it ended with status ${status}`),
    );
    child.stderr.setEncoding("utf8").on("data", (text: string) => (said = (said + text).slice(-1_000)));
    createInterface(child.stdout).on("line", (line) => this.#receive(line));
    if (child.pid !== undefined) setPriority(child.pid, Math.max(niceness, getPriority()));
  }

  /** The files of the check survive its sudden end, and the daemon need not wait for a process of low priority. */
  stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#restart);
    this.#child?.kill("SIGKILL");
    return this.#ended;
  }

  #receive(line: string): void {
    const report = parsed(line);
    if (report?.kind === "following") {
      const { steps: lines = 0, behindMs = 0, checked: nodes = [], gaps = [] } = report;
      this.status = {
        state: "following",
        lines,
        behindMs,
        detail: obstaclesOf(report),
        nodes,
        hasGaps: gaps.length > 0,
      };
    } else if (report?.kind === "rejected" && violations.includes(report.code ?? "")) {
      const detail = violationOf(report);
      this.status = { ...this.status, state: "violation", lines: report.steps ?? 0, behindMs: 0, detail };
      this.#log.error("a trace violates the specification", { detail });
    } else this.#error = report?.error?.message ?? this.#error;
  }

  #fail(detail: string): void {
    this.status = { ...this.status, state: "failed", detail };
    this.#log.warn("the check of traces has ended; it starts again soon", { detail });
  }
}

function obstaclesOf({ waitingFor = [], silent = [], gaps = [] }: Report): string {
  const waiting = waitingFor.length === 0 ? [] : [`waiting for ${waitingFor.join(" and ")}`];
  const absent = silent.length === 0 ? [] : [`no answer from ${silent.map(({ name }) => name).join(", ")}`];
  return [...waiting, ...absent, ...gaps.slice(-latestGaps)].join("; ");
}

function violationOf({ error, breaks, nodes = [] }: Report): string {
  const text = `${error?.message ?? ""}${breaks === undefined ? "" : `. ${breaks.law}: ${breaks.facts}`}`;
  return nodes.reduce((named, { node, name }) => named.replaceAll(node, name), text);
}

/** Returns undefined for a line of an answer over several lines. */
function parsed(line: string): Report | undefined {
  try {
    return JSON.parse(line) as Report;
  } catch {
    return undefined;
  }
}
