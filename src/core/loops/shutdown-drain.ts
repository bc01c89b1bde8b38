/** Drains a worker whose machine shuts down, and ends that drain after the boot (row W15). */

import { arrivalsAt, isMigratingLive } from "../state-machine/decisions/migrations/live-migration.ts";
import type { Command } from "../state-machine/model/commands.ts";
import { drainOf } from "../state-machine/model/placement/drain-record.ts";
import type { NodeId, VmRecord } from "../state-machine/model/records.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { DepartureLoop } from "./departure-loop.ts";
import type { LogRequests } from "./log-requests.ts";
import { OwnSession } from "./own-session.ts";
import type { Clock, Pending } from "./ports.ts";
import { spawn, type Task, tried, wait } from "./task.ts";
import { briefMs } from "../../base/time-limits.ts";
import { stopReportOf } from "../state-machine/decisions/vms/stop-report.ts";
import { liveGuests } from "../state-machine/decisions/cluster/start-order.ts";
import { isShutDown } from "../state-machine/state/shutdown.ts";

export interface ShutdownDrainOptions {
  readonly self: NodeId;
  readonly state: () => ReplicatedState;
  readonly requests: Pick<LogRequests, "submit">;
  readonly sessionId: string;
  /** Whether the worker has a lease and knows a leader. */
  readonly isServing: () => boolean;
  readonly departures: Pick<DepartureLoop, "progressSince">;
  readonly clock: Clock;
  readonly sleep: (ms: number) => Pending<unknown>;
}

const pollMs = 100;
const leastDrainMs = 300_000;
const submitTimeoutMs = 2_000;
/** If all machines shut down, the quorum is gone, and the guests need the rest of the lease for their own shutdown. */
const withoutQuorumMs = 3_000;

/** systemd cuts the power 30 minutes after the shutdown has begun. The rest is for other services. */
export const wholeShutdownMs = 27 * 60_000;

/** Returns the time for live migrations that leaves the guests of a worker their stop timeouts. */
export function drainTimeMs(state: ReplicatedState, self: NodeId, wantedMs: number): number {
  const timeouts = [...(state.active.get(self) ?? [])].map((name) => state.vms.get(name)?.spec.stopTimeoutMs ?? 0);
  // A guest with a very long timeout does not prevent all migrations.
  const longestMs = Math.min(wholeShutdownMs - leastDrainMs, Math.max(0, ...timeouts));
  return Math.min(wantedMs, wholeShutdownMs - longestMs);
}

export class ShutdownDrain {
  readonly #options: ShutdownDrainOptions;
  readonly #session: OwnSession;
  /** No drain is ended before this time. */
  #nextMs = -Infinity;

  constructor(options: ShutdownDrainOptions) {
    this.#options = options;
    this.#session = new OwnSession(options.requests, options.sessionId);
  }

  /** Must be called periodically until the shutdown begins. Ends the drain that an earlier daemon has begun. */
  passTime(): void {
    const { self, state, isServing, clock } = this.#options;
    if (drainOf(state().workers.get(self))?.by !== "shutdown" || !isServing() || clock() < this.#nextMs) return;
    this.#nextMs = clock() + submitTimeoutMs;
    spawn(this.#submit({ kind: "worker-shutdown", node: self, isOver: true }));
  }

  /** Returns why the drain has ended: when no further VM can leave live, or after `withinMs`. */
  *drain(withinMs: number): Task<string> {
    const { self, state, isServing, departures, clock, sleep } = this.#options;
    if (!state().workers.has(self)) return "this node is not a worker";
    const endMs = clock() + withinMs;
    let servedMs = clock();
    let drainedIndex = Infinity;
    for (; clock() < endMs; yield* wait(sleep(pollMs))) {
      if (isServing()) servedMs = clock();
      if (clock() - servedMs >= withoutQuorumMs) return "the cluster has no quorum, or this worker no lease";
      if (isShutDown(state())) {
        // The leader stops the guests in their order.
        if (liveGuests(state()).some(({ owner }) => owner === self)) continue;
        return "the cluster is shut down";
      }
      if (state().workers.get(self)?.admin === "active") {
        drainedIndex = Infinity;
        yield* this.#submit({ kind: "worker-shutdown", node: self });
        continue;
      }
      drainedIndex = Math.min(drainedIndex, state().lastIndex);
      // These moves began before the others knew that this machine stops.
      const arrivals = arrivalsAt(state(), self);
      yield* this.#abort(arrivals, "the machine of its target shuts down");
      // A VM may have arrived before the abort, so ignore the drain progress that was computed earlier.
      if (arrivals.length > 0) drainedIndex = Infinity;
      if (departures.progressSince(drainedIndex).kind !== "moving") return "no further VM can leave live";
    }
    const moving = [...state().migrating].flatMap((name) => state().vms.get(name) ?? []);
    const leaving = moving.filter(({ owner }) => owner === self);
    yield* this.#abort(leaving, "its machine shuts down, and waits no longer");
    return "its time is over";
  }

  /** Records how a guest has ended, if the cluster still has a quorum. */
  *reportEnd(uuid: string, killedAfterMs: number | null): Task<void> {
    const { self, state } = this.#options;
    const report = stopReportOf(state(), { uuid, owner: self }, killedAfterMs);
    if (report !== null) yield* tried(this.#session.submit(report, briefMs));
  }

  *#abort(vms: readonly VmRecord[], reason: string): Task<void> {
    for (const { spec, uuid, migration } of vms.filter(isMigratingLive))
      yield* this.#submit({ kind: "vm-keep", name: spec.name, uuid, move: migration.sinceIndex, reason });
  }

  *#submit(command: Command): Task<void> {
    yield* tried(this.#session.submit(command, submitTimeoutMs));
  }
}
