/**
 * Keeps the usage samples of this worker and its VMs, outside of the log. The samples follow their VM: a worker that
 * has samples of a VM that it does not own sends them to the owner, and deletes them when the owner has stored them. So
 * a failed worker fills the gap when it returns.
 */

import { join } from "node:path";
import { briefMs } from "../../base/time-limits.ts";
import type { VmRecord } from "../../core/state-machine/model/records.ts";
import { eventsAfter } from "../../core/state-machine/state/events.ts";
import { getVm, getVmByUuid } from "../../core/state-machine/state/query.ts";
import { succeeds } from "../../base/os/expected-errors.ts";
import { TimeSeriesFiles } from "../../monitoring/usage/time-series-files.ts";
import { type Move, MoveFinder } from "../../monitoring/usage/moves.ts";
import { isUuid } from "../../drivers/vm-name.ts";
import type { DaemonConfig } from "../host/config.ts";
import type { DialNode } from "../host/connections.ts";
import type { Log } from "../host/log.ts";
import { callAndClose, requireConnection } from "../host/member-call.ts";
import type { Requests } from "../requests/requests.ts";
import { type SamplerParts, UsageSampler, workerId } from "./usage-sampler.ts";

export interface KeeperParts extends SamplerParts {
  readonly config: Pick<DaemonConfig, "dataDir">;
  readonly requests: Pick<Requests, "linearize">;
  readonly dialNode: DialNode;
  readonly log: Log;
}

/** `sample` is shorter than one step of the one-hour graph, so a live migration leaves no step empty. */
export const usageEveryMs = { news: 1_000, sample: 20_000, save: 60_000, tidy: 10_000 } as const;
type Duty = keyof typeof usageEveryMs;

export class UsageKeeper {
  readonly #parts: KeeperParts;
  readonly files: TimeSeriesFiles;
  readonly sampler: UsageSampler;
  readonly #moves = new MoveFinder();
  readonly #dueMs: Record<Duty, number> = { news: 0, sample: 0, save: performance.now() + usageEveryMs.save, tidy: 0 };
  readonly #busy = new Set<Duty>();
  /** What was logged last, by duty. */
  readonly #failures = new Map<Duty, string>();
  /** Index of the last event that was examined; null before the first time. */
  #seenIndex: number | null = null;
  #isStopped = false;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
    this.files = new TimeSeriesFiles(join(parts.config.dataDir, "samples"));
    this.sampler = new UsageSampler(parts, this.files);
  }

  /** Why the latest samples are only in memory, or null. */
  get saveFailure(): string | null {
    return this.#failures.get("save") ?? null;
  }

  /** Must be called several times a second. */
  maintain(): void {
    const { state, self } = this.#parts;
    if (this.#isStopped) return;
    // A node that was a worker may still have samples.
    this.#whenDue("tidy", () => this.#tidy());
    this.#whenDue("save", () => this.#save());
    if (!state().workers.has(self)) return;
    this.#whenDue("news", () => Promise.all([this.sampler.sampleNew(), this.#annotateMoves()]));
    this.#whenDue("sample", () => this.sampler.sampleAll());
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.files.save();
  }

  /** No failure here may end the daemon: VMs matter more than their graphs. */
  #whenDue(duty: Duty, work: () => Promise<unknown>): void {
    const nowMs = performance.now();
    if (nowMs < this.#dueMs[duty] || this.#busy.has(duty)) return;
    this.#dueMs[duty] = nowMs + usageEveryMs[duty];
    this.#busy.add(duty);
    const report = ({ code, message }: NodeJS.ErrnoException): void => {
      if (!this.#failures.has(duty))
        this.#parts.log.warn("samples for graphs cannot be kept", { duty, error: message });
      this.#failures.set(duty, code === "ENOSPC" || code === "EDQUOT" ? "its disk is full" : (code ?? message));
    };
    void work()
      .then(() => this.#failures.delete(duty), report)
      .finally(() => this.#busy.delete(duty));
  }

  async #save(): Promise<void> {
    const failure = await this.files.save();
    if (failure !== null) throw failure;
  }

  async #annotateMoves(): Promise<void> {
    const { state: replicated, self } = this.#parts;
    // After a restart, skip the migrations that the former daemon has already marked in the worker's graphs.
    const sinceMs =
      this.#seenIndex === null ? await this.files.use(workerId, ({ marks }) => marks.at(-1)?.timeMs ?? 0) : 0;
    const state = replicated();
    const { events, reached } = eventsAfter(state, this.#seenIndex ?? 0, Infinity);
    this.#seenIndex = reached;
    const moves = this.#moves
      .find(events, (node) => state.leases.get(node))
      .filter(({ from, to, timeMs }) => (from === self || to === self) && timeMs >= sinceMs)
      .map((move) => ({ move, vm: move.nameNow === null ? undefined : getVm(state, move.nameNow) }));
    for (const { move, vm } of moves) await this.#annotate(move, vm);
    if (moves.length > 0) this.#dueMs.tidy = 0;
  }

  async #annotate({ index, timeMs, kind, vm: name, from, to }: Move, vm: VmRecord | undefined): Promise<void> {
    const { state, self } = this.#parts;
    const nameOf = (node: string): string => state().workers.get(node)?.name ?? node;
    const annotation = { index, timeMs, kind, vm: name, from: nameOf(from), to: nameOf(to), isComplete: true };
    if (vm !== undefined)
      await this.files.use(vm.uuid, (timeSeries) =>
        timeSeries.addAnnotation({ ...annotation, isComplete: from === self }),
      );
    await this.files.use(workerId, (timeSeries) => timeSeries.addAnnotation(annotation));
  }

  /** Sends the samples of VMs that have left to their owners, and deletes those of deleted VMs. */
  async #tidy(): Promise<void> {
    const { state, self, requests } = this.#parts;
    const ownerOf = (uuid: string) => getVmByUuid(state(), uuid)?.owner;
    const foreign = (await this.files.list()).filter((id) => isUuid(id) && ownerOf(id) !== self);
    if (foreign.length === 0) return;
    // After a restart, the state of this node may lack a VM that exists.
    const isCurrent = await succeeds(requests.linearize(briefMs), "no-quorum");
    if (!isCurrent) return;
    await this.#annotateMoves();
    await this.#passOn(foreign);
  }

  async #passOn(uuids: readonly string[]): Promise<void> {
    const { state, self } = this.#parts;
    const silent = new Set<string>();
    for (const uuid of uuids) {
      const owner = getVmByUuid(state(), uuid)?.owner;
      if (this.#isStopped) return;
      if (owner === undefined) await this.files.remove(uuid);
      else if (owner !== self && !silent.has(owner)) {
        // The owner may be down. The samples then wait here.
        const sent = this.files.remove(uuid, (bytes) => this.#send(owner, uuid, bytes));
        if (!(await succeeds(sent, "UserError"))) silent.add(owner);
      }
    }
  }

  async #send(owner: string, uuid: string, samples: Buffer): Promise<void> {
    const connection = requireConnection(this.#parts.dialNode(owner, briefMs), owner);
    await callAndClose(connection, ({ worker }) => worker.handOverSamples({ uuid, samples }));
  }
}
