/** Derives from the events of one VM when it did not run, although no user had stopped or paused it. */

import { causeIn, matchText } from "../core/state-machine/texts/former-texts.ts";
import type { ExportEvent, ExportOutage } from "./records.ts";

type Cause = ExportOutage["cause"];

const mostOutages = 100;
/** A worker that has returned reports within this time which of its VMs have ended. */
const reportMs = 300_000;

/** By the word of the event: the guest does not run, for this cause. */
const stops = new Map<string, Cause>([
  ["interrupted", "interrupted"],
  ["failed", "failed"],
  ["stopped", "stopped"],
  ["paused", "paused"],
  ["stopping", "restarted"],
  ["pending", "restarted"],
  ["starting", "restarted"],
]);

export class OutageLog {
  /** The latest ones that reach into the period. */
  readonly outages: ExportOutage[] = [];
  count = 0;
  readonly #fromMs: number;
  /** `starting`: a user has asked for a start, which is no outage unless it fails. */
  #state: "unknown" | "unwanted" | "starting" | "up" | "down";
  #open: Omit<ExportOutage, "toMs"> | undefined;
  /** The lost worker has returned at this time. The outage ends there, unless the worker reports an end of the VM. */
  #returnedMs: number | undefined;

  /** `fromMs` is the beginning of the period. `isNew`: the VM has just been created. */
  constructor(fromMs: number, isNew: boolean) {
    this.#fromMs = fromMs;
    this.#state = isNew ? "starting" : "unknown";
  }

  get isKnown(): boolean {
    return this.#state !== "unknown";
  }

  get isUnwanted(): boolean {
    return this.#state === "unwanted";
  }

  addEvent({ what, text, timeMs }: Pick<ExportEvent, "what" | "text" | "timeMs">): void {
    if (this.#returnedMs !== undefined && timeMs - this.#returnedMs > reportMs) this.#end(this.#returnedMs, "up");
    const cause = stops.get(what);
    if (what === "running") this.#end(timeMs, "up");
    else if (what === "frozen")
      this.#addFreeze(timeMs - Number(matchText(text, "vm-frozen")?.[1] ?? 0) * 1_000, timeMs);
    else if (what === "stop-asked" && causeIn(text) !== undefined) this.#begin(timeMs, "moved");
    else if (["stop-asked", "paused-asked", "delete-asked", "deleted"].includes(what))
      this.#end(this.#returnedMs ?? timeMs, "unwanted");
    else if (what === "start-asked" && this.#state === "unwanted") this.#state = "starting";
    else if (cause !== undefined) this.#begin(timeMs, cause);
  }

  /** The cluster has declared the worker of the VM lost. */
  addLoss(timeMs: number): void {
    if (this.#returnedMs !== undefined) this.#end(this.#returnedMs, "up");
    this.#begin(timeMs, "node-failed");
  }

  addReturn(timeMs: number): void {
    if (this.#open?.cause === "node-failed" && this.#state === "up") this.#returnedMs ??= timeMs;
  }

  /** Call it at a gap, and after the last event. */
  breakOff(): void {
    this.#end(this.#returnedMs ?? null, "unknown");
  }

  /** The event comes with the thaw. An outage that is open covers that time already. */
  #addFreeze(fromMs: number, toMs: number): void {
    const state = this.#state;
    if (this.#open !== undefined || state === "unwanted" || state === "down") return;
    this.#open = { fromMs, cause: "frozen" };
    this.#end(toMs, state === "starting" ? "up" : state);
  }

  #begin(fromMs: number, cause: Cause): void {
    this.#returnedMs = undefined;
    if (this.#state === "unwanted" || (this.#state === "starting" && cause !== "failed")) return;
    this.#open ??= { fromMs, cause };
    // A VM may outlive the loss of contact with its worker.
    if (cause !== "node-failed") this.#state = "down";
  }

  #end(toMs: number | null, state: "unknown" | "unwanted" | "up"): void {
    if (this.#open !== undefined && (toMs ?? Infinity) >= this.#fromMs) {
      this.count += 1;
      if (this.outages.push({ ...this.#open, toMs }) > mostOutages) this.outages.shift();
    }
    this.#open = undefined;
    this.#returnedMs = undefined;
    this.#state = state;
  }
}
