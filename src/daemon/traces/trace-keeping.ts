/**
 * Connects the upkeep of this node's trace files with the cluster: learns from the recorded checkpoints which lines
 * were checked, and reports how full the trace budget is. After an acknowledged violation it begins a new file, because
 * the check resumes from the node state at the start of a file.
 */

import { randomUUID } from "node:crypto";
import { ownCommitMs } from "../../base/time-limits.ts";
import type { Name } from "../../core/state-machine/model/records.ts";
import { keptCheckpoints } from "../../core/state-machine/model/cluster/checkpoint-record.ts";
import { listCheckpoints } from "../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import type { EpochTrace } from "../../trace/writing/epoch-trace.ts";
import type { Ports } from "../host/daemon-ports.ts";
import type { TraceNotices } from "../host/trace-notices.ts";
import { promiseOf } from "../host/task-promise.ts";
import { OwnSession } from "../../core/loops/own-session.ts";

export interface TraceKeepingOptions extends Ports<"self" | "state" | "requests" | "clock"> {
  readonly name: Name;
  readonly notices: TraceNotices;
  readonly trace: Pick<EpochTrace, "rotate">;
}

/** Pause after a failed report, for example without a leader. */
const pauseMs = 30_000;

export class TraceKeeping {
  readonly #options: TraceKeepingOptions;
  readonly #session: OwnSession;
  #isReporting = false;
  #notBeforeMs = 0;
  /** The key of the last acknowledgement before the present file. */
  #acknowledged: string | undefined;

  constructor(options: TraceKeepingOptions) {
    this.#options = options;
    this.#session = new OwnSession(options.requests, randomUUID());
    this.#acknowledged = lastAcknowledgement(options.state());
  }

  /** Must be called periodically. */
  maintain(): void {
    const { self, state: replicated, notices, trace, clock } = this.#options;
    const state = replicated();
    if (state.cluster.size === 0) return;
    const acknowledged = lastAcknowledgement(state);
    if (acknowledged !== this.#acknowledged) trace.rotate();
    this.#acknowledged = acknowledged;
    const checkpoints = listCheckpoints(state);
    // Keep the lines after the second-to-last checkpoint, so that the last section can be checked again.
    const [former] = checkpoints.length < keptCheckpoints ? [] : checkpoints;
    notices.checkedSeq = former?.nodes.find(({ node }) => node === self)?.seq ?? 0;
    if (notices.unreported !== null && !this.#isReporting && clock() >= this.#notBeforeMs)
      void this.#report(notices.unreported);
  }

  async #report(percent: number): Promise<void> {
    const { self: node, name, notices, clock } = this.#options;
    this.#isReporting = true;
    try {
      await promiseOf(this.#session.submit({ kind: "trace-use", node, name, percent }, ownCommitMs));
      if (notices.unreported === percent) notices.unreported = null;
    } catch {
      // The log of the daemon has the same warning, and the next attempt follows.
      this.#notBeforeMs = clock() + pauseMs;
    } finally {
      this.#isReporting = false;
    }
  }
}

function lastAcknowledgement({ acknowledgements }: ReplicatedState): string | undefined {
  return [...acknowledgements.keys()].sort().at(-1);
}
