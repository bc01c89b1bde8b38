/** Ends the VMs and the servers of second copies in order, before the machine shuts down (row W15). */

import { briefMs, within } from "../../base/time-limits.ts";
import { isMigratingLive } from "../../machine/decisions/live-migration.ts";
import { getVmByUuid } from "../../machine/state/query.ts";
import type { VmHandle } from "../../vm/driver.ts";
import type { ExecutorOptions } from "./executor-options.ts";
import type { LocalVms } from "./local-vms.ts";
import { noteStopTimeout } from "../host/concrete.ts";

type Options = Pick<ExecutorOptions, "self" | "machine" | "runs" | "log">;

interface EndOptions {
  /** No guest gets more time. */
  readonly mostMs?: number;
  /** Called for each guest that was asked to shut down. `killedAfterMs` is null if it has done so in time. */
  readonly onEnd?: (uuid: string, killedAfterMs: number | null) => Promise<void>;
}

export class VmShutdown {
  readonly #options: Options;
  readonly #vms: LocalVms;
  #hasBegun = false;
  readonly #ending = new Set<string>();
  /** The stop timeouts that are in the run directories, and the end of their writes. */
  readonly #noted = new WeakMap<VmHandle, number | undefined>();
  #noting = Promise.resolve();

  constructor(options: Options, vms: LocalVms) {
    this.#options = options;
    this.#vms = vms;
  }

  /** From then on the executor starts nothing, and reports no end, so the VMs start again after the boot. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** Must be called when the applied state has changed. `node end-vms` and a retired node read these notes. */
  noteStopTimeouts(): void {
    const { machine, runs, log } = this.#options;
    for (const [uuid, handle] of this.#vms.handles()) {
      const stopTimeoutMs = getVmByUuid(machine(), uuid)?.spec.stopTimeoutMs;
      if (this.#noted.has(handle) && this.#noted.get(handle) === stopTimeoutMs) continue;
      this.#noted.set(handle, stopTimeoutMs);
      this.#noting = this.#noting
        .then(() => noteStopTimeout(runs.of(uuid), stopTimeoutMs))
        .catch((error: unknown) => log.warn("a stop timeout could not be stored", { uuid, error: String(error) }));
    }
  }

  /** Returns the uuids of the guests that run here, or whose end is being reported. */
  get guests(): readonly string[] {
    return [...new Set([...this.#vms.handles().keys(), ...this.#ending])];
  }

  /** For a machine that shuts down without ending its guests. */
  begin(): void {
    this.#hasBegun = true;
  }

  /** Gives each guest its stop timeout, or else `usualMs`. */
  async endVms(usualMs: number, { mostMs = Infinity, onEnd }: EndOptions = {}): Promise<void> {
    this.begin();
    const { self, machine } = this.#options;
    const uuids = await this.#vms.directories();
    const own = uuids.filter((uuid) => getVmByUuid(machine(), uuid)?.owner === self);
    await Promise.allSettled(own.map((uuid) => this.#vms.adoptions.wait(uuid)));
    const handles = uuids.flatMap((uuid) => this.#vms.handleOf(uuid) ?? []);
    const end = async (handle: VmHandle): Promise<void> => {
      const { uuid } = handle.identity;
      const graceMs = Math.min(mostMs, getVmByUuid(machine(), uuid)?.spec.stopTimeoutMs ?? usualMs);
      const force = !(await within(Math.min(mostMs, usualMs) + 2 * briefMs, this.#mayContinue(handle), false));
      const exit = await handle.stop({ graceMs, force });
      if (!force) await onEnd?.(uuid, exit.how === "host-kill" ? graceMs : null);
    };
    const failed = ({ identity }: VmHandle, error: unknown): void =>
      this.#options.log.warn("a VM could not be shut down", { vm: identity.name, error: String(error) });
    await Promise.all(
      handles.map(async (handle) => {
        this.#ending.add(handle.identity.uuid);
        await end(handle).catch((error: unknown) => failed(handle, error));
        this.#ending.delete(handle.identity.uuid);
      }),
    );
  }

  /** A graceful stop resumes the guest. One that is suspended for a live migration may continue on another worker. */
  async #mayContinue(handle: VmHandle): Promise<boolean> {
    const isOwn = (): boolean => {
      const vm = getVmByUuid(this.#options.machine(), handle.identity.uuid);
      return vm?.owner === this.#options.self && !isMigratingLive(vm);
    };
    if (!isOwn()) return false;
    const { desired } = getVmByUuid(this.#options.machine(), handle.identity.uuid) ?? {};
    const isSent = (await handle.memory?.sent()) != null;
    return !isSent && (desired === "paused" || (await handle.status(briefMs)) !== "paused") && isOwn();
  }

  /** Otherwise the guests on other workers would wait for seconds when the network of this machine goes down. */
  async breakCopyLinks(): Promise<void> {
    const { self, machine, runs } = this.#options;
    if (!this.#hasBegun) return;
    const own = [...machine().secondCopies].filter(([, node]) => node === self);
    await Promise.allSettled(own.map(([uuid]) => runs.copyServer(runs.of(uuid)).breakLink()));
  }
}
