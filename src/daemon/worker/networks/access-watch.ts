/**
 * Takes the links from the interfaces that running guests have lost, and confirms each change of their access
 * (`not-in-force.ts`). `FirewallWatch` and `LocalNetworks` set the rules and the ports; this reads them back.
 *
 * It acts only on a change that the state marks as unconfirmed, and only when the state is current. QEMU keeps its
 * links without a daemon, so a restart needs no record: a change is either confirmed, or is carried out again.
 */

import { setTimeout as delay } from "node:timers/promises";

import { nextBackoffMs } from "../../../base/backoff.ts";
import { hangMs, ownCommitMs } from "../../../base/time-limits.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { guestNics } from "../../../core/state-machine/model/vms/guest-identity.ts";
import { describesProcess } from "../../../core/state-machine/model/vms/vm-size.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import type { VmHandle } from "../../../drivers/driver.ts";
import type { Ports } from "../../host/daemon-ports.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";

const pause = { firstMs: 50, lastMs: 2_000 };

export interface AccessWatchOptions extends Ports<"self" | "state" | "requests"> {
  /** Reads the rules and the ports back. Returns why they are not those of the VM. */
  readonly readBack: (vm: VmRecord, handle: VmHandle) => Promise<string | undefined>;
}

export class AccessWatch {
  readonly #options: AccessWatchOptions;
  readonly #handles: ReadonlyMap<string, VmHandle>;
  /** The guests whose change is under way, each with the last obstacle. */
  readonly #open = new Map<VmHandle, string | undefined>();
  #isStopped = false;

  /** `handles` are the running processes, by the uuids of their VMs. */
  constructor(options: AccessWatchOptions, handles: ReadonlyMap<string, VmHandle>) {
    this.#options = options;
    this.#handles = handles;
  }

  /** Must be called when VMs have changed in the state, or a process was added. */
  wake(): void {
    for (const handle of this.#handles.values())
      if (!this.#open.has(handle) && this.#unconfirmed(handle) !== undefined) void this.#follow(handle);
  }

  stop(): void {
    this.#isStopped = true;
  }

  problemOf(uuid: string): string | undefined {
    const handle = this.#handles.get(uuid);
    return handle && this.#open.get(handle);
  }

  /** Returns the VM if this process must confirm a change. A new process waits until the state has its settings. */
  #unconfirmed(handle: VmHandle): VmRecord | undefined {
    const { uuid, generation } = handle.identity;
    const vm = getVmByUuid(this.#options.state(), uuid);
    if (vm?.unconfirmed === undefined || vm.owner !== this.#options.self) return undefined;
    return !this.#isStopped && this.#handles.get(uuid) === handle && describesProcess(vm, generation) ? vm : undefined;
  }

  async #follow(handle: VmHandle): Promise<void> {
    this.#open.set(handle, undefined);
    for (
      let pauseMs = pause.firstMs;
      this.#unconfirmed(handle) !== undefined;
      pauseMs = nextBackoffMs(pause, pauseMs)
    ) {
      this.#open.set(handle, await this.#confirm(handle).catch((error: Error) => error.message));
      await delay(pauseMs, undefined, { ref: false });
    }
    this.#open.delete(handle);
  }

  /** Returns the obstacle, if there is one. */
  async #confirm(handle: VmHandle): Promise<string | undefined> {
    const { self: node, requests, readBack } = this.#options;
    // An older state could give an interface its link back.
    await requests.linearize(hangMs);
    const vm = this.#unconfirmed(handle);
    if (vm?.unconfirmed === undefined) return undefined;
    if (handle.freezer?.isFrozen === true) return "its guest is frozen";
    const { uuid, spec, next, unconfirmed } = vm;
    if (unconfirmed.settings.some((setting) => setting === "network" || setting === "offline")) {
      const unplugged = guestNics(spec, uuid).filter((_, index) => next?.unplugged?.includes(index));
      await handle.links?.unplugOnly(unplugged.map(({ mac }) => mac));
    }
    const problem = await readBack(vm, handle);
    if (problem !== undefined) return problem;
    const report = { kind: "access-report", name: spec.name, uuid, node, index: unconfirmed.index } as const;
    await requests.execute(oneTimeEnvelope(report), ownCommitMs);
    return undefined;
  }
}
