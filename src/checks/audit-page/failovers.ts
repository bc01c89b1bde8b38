/** Derives from the events which workers failed, and when their workloads ran again on other workers. */

import type { ExportEvent } from "../../audit/records.ts";
import { isWorkloadKind } from "../../machine/model/vms/life-index.ts";
import { Latest } from "./latest.ts";
import { matchText } from "../../machine/texts/former-texts.ts";

const mostFailovers = 500;
const mostNamedWorkloads = 10;

export interface Failover {
  /** The event with which the cluster declared the worker failed. */
  readonly failure: ExportEvent;
  /** Bound VMs have no deadline, so they may run until an operator asserts that the machine is off. */
  assertion?: ExportEvent;
  /** The number of workloads that were to run again on other workers. */
  moved: number;
  /** For each of them that did, its event `running`. */
  readonly restarts: Latest<ExportEvent>;
}

/** The return of a worker has no event of its own. A worker without a lease causes none of these. */
const signsOfLife = new Set(["returned", "starting", "running", "stopping", "interrupted"]);

export class Failovers {
  readonly all = new Latest<Failover>(mostFailovers);
  /** The longest time from a failure to the restart of a workload, also among the failovers that are left out. */
  longestMs: number | undefined;
  /** By the id of the worker, until it shows that it is back. */
  readonly #failed = new Map<string, Failover>();
  /** By workload, until it runs again. */
  readonly #waiting = new Map<string, Failover>();
  #lastMove: { readonly key: string; readonly index: number; readonly failover: Failover } | undefined;

  /** Returns the event from which on a worker runs no VM, unless it has shown since then that it is back. */
  failureOf(node: string | undefined): ExportEvent | undefined {
    const failover = this.#failed.get(node ?? "");
    return failover?.assertion ?? failover?.failure;
  }

  /** `formerNode` is the worker that had the workload before this event, if that is known. */
  add(event: ExportEvent, formerNode: string | undefined): void {
    const { kind, what, node } = event;
    if (signsOfLife.has(what) || (kind === "worker" && what === "removed")) this.#failed.delete(node);
    if (kind === "worker" && what === "failed") {
      const failover: Failover = { failure: event, moved: 0, restarts: new Latest(mostNamedWorkloads) };
      this.#failed.set(node, failover);
      this.all.add(failover);
    } else if (what === "asserted-off") {
      const failover = this.#failed.get(node);
      if (failover !== undefined) failover.assertion = event;
    } else if (isWorkloadKind(kind)) this.#followWorkload(event, formerNode);
  }

  #followWorkload(event: ExportEvent, formerNode: string | undefined): void {
    const { what, index, text, timeMs } = event;
    const key = event.vm || `${event.kind} ${event.subject}`;
    const waiting = this.#waiting.get(key);
    if (what === "moved") {
      const from = formerNode ?? matchText(text, "vm-moved")?.[1];
      const failover = this.#failed.get(from ?? "");
      this.#lastMove = failover && { key, index, failover };
    } else if (what === "pending" && this.#lastMove?.key === key && this.#lastMove.index === index) {
      // A stopped workload moves, too, but without this event. After two failures in a row, the first one counts.
      if (waiting !== undefined) return;
      this.#lastMove.failover.moved++;
      this.#waiting.set(key, this.#lastMove.failover);
    } else if (what === "running" && waiting !== undefined) {
      this.#waiting.delete(key);
      waiting.restarts.add(event);
      if (timeMs > 0) this.longestMs = Math.max(this.longestMs ?? 0, timeMs - waiting.failure.timeMs);
    } else if (what === "stop-asked" || what === "deleted") this.#waiting.delete(key);
  }
}
