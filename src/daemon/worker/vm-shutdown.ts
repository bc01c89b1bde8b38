/** Ends the VMs and the servers of replicas in order, before the machine shuts down (row W15). */

import { SerialQueue } from "../../base/serial-queue.ts";
import { briefMs, within } from "../../base/time-limits.ts";
import { isMigratingLive } from "../../core/state-machine/decisions/migrations/live-migration.ts";
import { getVmByUuid } from "../../core/state-machine/state/query.ts";
import type { Executor } from "../../core/loops/executor.ts";
import { CopyServer } from "../../drivers/qemu/links/copy-server.ts";
import { noteStopTimeout } from "../../drivers/run-directory.ts";
import type { ExecutorOptions } from "./executor-options.ts";
import type { LocalVms, VmGrant, WatchedVm } from "./local-vms.ts";

type Options = Pick<ExecutorOptions, "self" | "state" | "runs" | "log">;

/** How long the shutdown waits for the start of a VM. */
const startWaitMs = 60_000;

interface EndOptions {
  /** No guest gets more time. */
  readonly mostMs?: number;
  /** Called for each guest that was asked to shut down. `killedAfterMs` is null if it has done so in time. */
  readonly onEnd?: (uuid: string, killedAfterMs: number | null) => Promise<void>;
}

export class VmShutdown {
  readonly #options: Options;
  readonly #vms: LocalVms;
  readonly #worker: () => Pick<Executor, "handle" | "isEnding">;
  readonly #ending = new Set<string>();
  /** The stop timeouts that are stored in the run directories, and the queue that writes them. */
  readonly #noted = new WeakMap<WatchedVm, number | undefined>();
  readonly #notes = new SerialQueue();

  constructor(options: Options, vms: LocalVms, worker: () => Pick<Executor, "handle" | "isEnding">) {
    this.#options = options;
    this.#vms = vms;
    this.#worker = worker;
  }

  /** Must be called when the applied state has changed. `node end-vms` and a retired node read these notes. */
  noteStopTimeouts(): void {
    const { state, runs, log } = this.#options;
    for (const [uuid, handle] of this.#vms.handles()) {
      const stopTimeoutMs = getVmByUuid(state(), uuid)?.spec.stopTimeoutMs;
      if (this.#noted.has(handle) && this.#noted.get(handle) === stopTimeoutMs) continue;
      this.#noted.set(handle, stopTimeoutMs);
      this.#notes
        .run(() => noteStopTimeout(runs.of(uuid), stopTimeoutMs))
        .catch((error: unknown) => log.warn("a stop timeout could not be stored", { uuid, error: String(error) }));
    }
  }

  /** Returns the uuids of the guests that run here, or whose end is being reported. */
  get guests(): readonly string[] {
    return [...new Set([...this.#vms.handles().keys(), ...this.#ending])];
  }

  /** For a machine that shuts down without ending its guests. */
  begin(): void {
    this.#worker().handle({ kind: "ending" });
  }

  /** Gives each guest its stop timeout, or else `usualMs`. */
  async endVms(usualMs: number, { mostMs = Infinity, onEnd }: EndOptions = {}): Promise<void> {
    this.begin();
    const { self, state } = this.#options;
    const own = (await this.#vms.directories()).filter((uuid) => getVmByUuid(state(), uuid)?.owner === self);
    const uuids = new Set([...own.filter((uuid) => this.#vms.hasJob(uuid, "adopt")), ...this.#vms.launched()]);
    const end = async (uuid: string, grant: VmGrant<"shutdown">): Promise<void> => {
      const { handle } = grant;
      if (handle === undefined) return;
      const graceMs = Math.min(mostMs, getVmByUuid(state(), uuid)?.spec.stopTimeoutMs ?? usualMs);
      const force = !(await within(Math.min(mostMs, usualMs) + 2 * briefMs, this.#mayContinue(handle), false));
      const exit = await this.#vms.shutDown(grant, { graceMs, force });
      if (!force) await onEnd?.(uuid, exit.how === "host-kill" ? graceMs : null);
    };
    const client = { user: "", signal: AbortSignal.timeout(Math.ceil(Math.max(1, Math.min(mostMs, startWaitMs)))) };
    await Promise.all(
      [...uuids].map(async (uuid) => {
        this.#ending.add(uuid);
        await this.#vms
          .asJob(uuid, "shutdown", (grant) => end(uuid, grant), client)
          .catch((error: unknown) =>
            this.#options.log.warn("a VM could not be shut down", { uuid, error: String(error) }),
          );
        this.#ending.delete(uuid);
      }),
    );
  }

  /** Returns whether a graceful stop may resume the guest. One suspended for a live migration may run elsewhere. */
  async #mayContinue(handle: WatchedVm): Promise<boolean> {
    const isOwn = (): boolean => {
      const vm = getVmByUuid(this.#options.state(), handle.identity.uuid);
      return vm?.owner === this.#options.self && !isMigratingLive(vm);
    };
    if (!isOwn() || handle.freezer?.isFrozen === true) return false;
    const { desired } = getVmByUuid(this.#options.state(), handle.identity.uuid) ?? {};
    const isSent = (await handle.memory?.sent()) != null;
    return !isSent && (desired === "paused" || (await handle.status(briefMs)) !== "paused") && isOwn();
  }

  /** Breaks the links to local replicas, or their guests would hang for seconds when this machine goes offline. */
  async breakCopyLinks(): Promise<void> {
    const { self, state, runs } = this.#options;
    if (!this.#worker().isEnding) return;
    const own = [...state().replicaHolders].filter(([, node]) => node === self);
    await Promise.allSettled(own.map(([uuid]) => new CopyServer(runs.of(uuid)).breakLink()));
  }
}
