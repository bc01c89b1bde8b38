/** Derives from the events which workers failed, and when their workloads ran again on other workers. */

import type { ExportEvent } from "../../../audit/records.ts";
import { isWorkloadKind } from "../../../core/state-machine/model/vms/life-index.ts";
import { Latest } from "./latest.ts";
import { matchText } from "../../../core/state-machine/texts/former-texts.ts";

const mostFailovers = 500;
const mostNamedWorkloads = 10;

export interface Failover {
  /** The event with which the cluster declared the worker failed. */
  readonly failure: ExportEvent;
  /** The fencing confirmation. Pinned VMs have no deadline, so they may run until this event. */
  assertion?: ExportEvent;
  /** The number of workloads that were to run again on other workers. */
  moved: number;
  /** The event `running` of each moved workload that has started again. */
  readonly restarts: Latest<ExportEvent>;
}

/** Events that show that a failed worker is back, because they need a lease. Its return has no event of its own. */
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

  /** Returns the event after which a failed worker runs no VM, or undefined if the worker has not failed or is back. */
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
      // A stopped workload moves without `pending`, and is not counted. After two failures in a row, the first counts.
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
