/**
 * Puts the firewall rules of running guests into the trace, as the kernel and QEMU have them. `verify` warns if they
 * stay different from those of the log. This class shares no state with the code that sets the rules, so a bug there
 * cannot hide the difference. `core/loops/firewall-lines.ts` decides when it reads and writes.
 */

import { argumentTraceLevel, levelOf } from "../../../core/state-machine/model/level.ts";
import { isFiltered } from "../../../core/state-machine/model/networks/firewall.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { describesProcess } from "../../../core/state-machine/model/vms/vm-size.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { FirewallLines } from "../../../core/loops/firewall-lines.ts";
import { logUnexpected } from "../../../base/os/expected-errors.ts";
import type { TracedFirewall } from "../../../trace/lines/traced-observation.ts";
import type { VmHandle } from "../../../drivers/driver.ts";
import { monotonicClock } from "../../host/clocks.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import { rulesHere } from "./firewall-status.ts";

const roundEveryMs = 1_000;

interface Options extends Pick<ExecutorOptions, "self" | "state" | "runs" | "networks" | "mayRun"> {
  readonly trace: (uuid: string, observation: TracedFirewall) => void;
}

export class FirewallReadback {
  readonly #options: Options;
  readonly #handles: ReadonlyMap<string, VmHandle>;
  /** The guests that have had rules since this daemon knows them. The others cost nothing. */
  readonly #lines = new WeakMap<VmHandle, FirewallLines>();
  #nextRoundMs = 0;
  #isStopped = false;

  /** `handles` are the running processes, by the uuids of their VMs. */
  constructor(options: Options, handles: ReadonlyMap<string, VmHandle>) {
    this.#options = options;
    this.#handles = handles;
  }

  /** Must be called periodically. */
  maintain(): void {
    if (monotonicClock() < this.#nextRoundMs || levelOf(this.#options.state()) < argumentTraceLevel) return;
    this.#nextRoundMs = Infinity;
    void this.#round().finally(() => (this.#nextRoundMs = monotonicClock() + roundEveryMs));
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Reads one guest at a time, so that a change of rules waits for at most one reading. */
  async #round(): Promise<void> {
    for (const handle of this.#handles.values().toArray()) await this.#read(handle).catch(logUnexpected);
  }

  async #read(handle: VmHandle): Promise<void> {
    const { runs, networks, trace } = this.#options;
    const vm = this.#vmOf(handle);
    if (vm === undefined || !(isFiltered(vm.spec.allow) || this.#lines.has(handle))) return;
    const lines = this.#lines.get(handle) ?? new FirewallLines();
    this.#lines.set(handle, lines);
    const settings = JSON.stringify([vm.spec.allow, vm.spec.publish]);
    if (!lines.isDue(settings, monotonicClock())) return;
    const rules = await rulesHere(vm.spec, { handle, dir: runs.of(vm.uuid), networks, problem: undefined });
    if (this.#vmOf(handle) === undefined) return;
    const line = lines.lineFor(settings, rules, monotonicClock());
    if (line !== undefined) trace(vm.uuid, line);
  }

  /** Returns the VM if its rules must be in force for this process. Without a lease, the state may be outdated. */
  #vmOf(handle: VmHandle): VmRecord | undefined {
    const { self, state, mayRun } = this.#options;
    const { uuid, generation } = handle.identity;
    if (this.#isStopped || this.#handles.get(uuid) !== handle || handle.freezer?.isFrozen === true) return undefined;
    const vm = getVmByUuid(state(), uuid);
    return vm?.owner === self && describesProcess(vm, generation) && mayRun() ? vm : undefined;
  }
}
