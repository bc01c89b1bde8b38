/**
 * Runs `verify --follow` beside the daemon, as a process of its own. The daemon continues whatever this process finds;
 * `node status` shows it.
 */

import { createInterface } from "node:readline";
import { nextBackoffMs } from "../../base/backoff.ts";
import { counted } from "../../base/counted.ts";
import { parseJson } from "../../base/json.ts";
import type { TraceCheck as TraceCheckStatus } from "../../transport/messages.generated.ts";
import { ChildProgram } from "./child-program.ts";
import type { Log } from "./log.ts";
import { phrase, textOf } from "../../core/state-machine/texts/wording.ts";
import { phraseField } from "../../base/phrase.ts";

/** After a failure the check starts again, for example when the cluster has a leader. Each pause is twice as long. */
const restartPause = { firstMs: 30_000, lastMs: 600_000 };
const latestGaps = 3;
/** The process reports every few seconds. After this time, its last report counts as stale. */
const freshMs = 10_000;
const violations = ["TRACE_REFUSED", "INVARIANT_VIOLATED"];

/** What `verify --follow --json` prints: states, and at last the verdict. */
interface Report {
  readonly kind?: string;
  readonly code?: string;
  readonly steps?: number;
  readonly behindMs?: number;
  readonly isCatchingUp?: boolean;
  readonly waitingFor?: readonly string[];
  readonly gaps?: readonly string[];
  readonly formerGaps?: readonly { readonly node: string; readonly text: string }[];
  readonly reservations?: readonly string[];
  readonly overdue?: readonly unknown[];
  readonly checked?: TraceCheckStatus["nodes"];
  readonly without?: readonly string[];
  readonly isFull?: boolean;
  readonly resuming?: readonly string[];
  readonly skipped?: TraceCheckStatus["skipped"];
  readonly violation?: NonNullable<TraceCheckStatus["violation"]>;
  readonly evidence?: string;
  readonly silent?: readonly { readonly name: string }[];
  readonly nodes?: readonly { readonly node: string; readonly name: string }[];
  readonly explanation?: { readonly sentence: string };
  readonly error?: { readonly message: string };
}

const starting: TraceCheckStatus = {
  state: "starting",
  lines: 0,
  behindMs: 0,
  detail: "",
  detailPhrase: "",
  nodes: [],
  hasGaps: false,
  without: [],
  violation: null,
  evidence: "",
  skipped: [],
  resuming: [],
  hasOverdueGuests: false,
};

export class TraceCheck {
  readonly #command: readonly string[];
  readonly #log: Log;
  #child: ChildProgram | undefined;
  #restart: NodeJS.Timeout | undefined;
  #isStopped = false;
  #pauseMs: number = restartPause.firstMs;
  /** Resolves when the process has ended. */
  #ended: Promise<void> = Promise.resolve();
  /** The error that the process has printed as its verdict. */
  #error = "";
  /** The arguments that `start` adds to the command. */
  #startArguments: readonly string[] = [];
  #status = starting;
  #reportedMs = 0;

  /** `command` is the program with its arguments, without those that `start` adds. */
  constructor(command: readonly string[], log: Log) {
    this.#command = command;
    this.#log = log;
  }

  /** Adds the age of a stale report to `behindMs`, because a starved or hung process cannot report its own lag. */
  get status(): TraceCheckStatus {
    const status = this.#status;
    const silentMs = Math.round(performance.now() - this.#reportedMs);
    if (status.state !== "following" || silentMs <= freshMs) return status;
    return { ...status, behindMs: status.behindMs + silentMs };
  }

  /** Starts the check of the cluster of the daemon at `address`. It continues at its checkpoints in `directory`. */
  start(address: string, directory: string): void {
    this.#startArguments = ["--addr", address, "--checkpoint", directory];
    this.#begin();
  }

  /** Starts the check again, after the violation at which it has stopped was acknowledged. */
  goOn(): void {
    const child = this.#child;
    this.#log.info("the violation is acknowledged; the check of traces continues");
    this.#child = undefined;
    this.#status = starting;
    // The old process may still be trying to report the violation.
    child?.kill();
    void this.#ended.then(() => this.#begin());
  }

  #begin(): void {
    if (this.#isStopped) return;
    const child = (this.#child = new ChildProgram([...this.#command, ...this.#startArguments], {
      hasLowPriority: true,
    }));
    this.#error = "";
    let said = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => (said = (said + text).slice(-1_000)));
    createInterface(child.stdout).on("line", (line) => this.#receive(line));
    this.#ended = child.ended.then(({ how }) => {
      if (child !== this.#child || this.#isStopped || this.status.state === "violation") return;
      this.#fail(this.#error || said.trim().split("\n")[0] || `it ${how}`);
      clearTimeout(this.#restart);
      this.#restart = setTimeout(() => this.#begin(), this.#pauseMs).unref();
      this.#pauseMs = nextBackoffMs(restartPause, this.#pauseMs);
    });
  }

  /** Kills the process. Its files are crash-safe, and a graceful exit could take long at its low priority. */
  stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#restart);
    this.#child?.kill();
    return this.#ended;
  }

  #receive(line: string): void {
    const report = parseJson<Report>(line);
    if (report?.kind === "following") {
      const { steps: lines = 0, behindMs = 0, checked: nodes = [], gaps = [] } = report;
      const { without = [], skipped = [], resuming = [] } = report;
      this.#reportedMs = performance.now();
      this.#status = {
        ...starting,
        state: "following",
        lines,
        behindMs,
        nodes,
        without,
        skipped,
        resuming,
        ...detailOf(report),
        hasGaps: gaps.length > 0,
        hasOverdueGuests: report.overdue !== undefined,
      };
    } else if (report?.kind === "rejected" && violations.includes(report.code ?? "")) {
      const detail = violationOf(report);
      const { steps: lines = 0, violation = null, evidence = "", without = [] } = report;
      this.#status = {
        ...this.#status,
        state: "violation",
        lines,
        behindMs: 0,
        detail,
        detailPhrase: "",
        violation,
        evidence,
        without,
      };
      this.#log.error("a trace violates the specification", { detail });
    } else this.#error = report?.error?.message ?? this.#error;
  }

  #fail(detail: string): void {
    this.#status = { ...this.status, state: "failed", detail, detailPhrase: "" };
    this.#log.warn("the check of traces has ended; it starts again soon", { detail });
  }
}

function detailOf(report: Report): Pick<TraceCheckStatus, "detail" | "detailPhrase"> {
  const { waitingFor = [], without = [], resuming = [], silent = [], isFull = false } = report;
  const full = isFull ? ["no free space for more copies of traces until the failed member returns or is removed"] : [];
  const provisional =
    without.length === 0 ? [] : [`provisionally checked, without the last lines of ${without.join(" and ")}`];
  const unknown =
    resuming.length === 0
      ? []
      : [phrase("check-waits", `the state of ${resuming.join(" and ")} after an acknowledged violation`)];
  const waiting = waitingFor.length === 0 ? [] : [phrase("check-waits", waitingFor.join(" and "))];
  const absent = silent.length === 0 ? [] : [`no answer from ${silent.map(({ name }) => name).join(", ")}`];
  const backlog = report.isCatchingUp === true && waitingFor.length === 0 ? [phrase("check-catches-up")] : [];
  const obstacles = [...backlog, ...provisional, ...full, ...unknown, ...waiting, ...absent, ...gapsOf(report)];
  const said = phrase("clauses", ...(report.reservations ?? []), ...obstacles);
  return { detail: textOf(said), detailPhrase: phraseField(said) };
}

/** Former members are only counted: their gaps stay for ever, and new members may have their names. */
function gapsOf({ gaps = [], formerGaps = [] }: Report): readonly string[] {
  const present = gaps.filter((gap) => !formerGaps.some(({ text }) => text === gap)).slice(-latestGaps);
  const former = new Set(formerGaps.map(({ node }) => node)).size;
  return former === 0 ? present : [...present, `some lines of ${counted(former, "former member")} were never checked`];
}

function violationOf({ error, explanation, nodes = [] }: Report): string {
  const text = `${error?.message ?? ""}${explanation === undefined ? "" : `. ${explanation.sentence.slice(0, -1)}`}`;
  return nodes.reduce((named, { node, name }) => named.replaceAll(node, name), text);
}
