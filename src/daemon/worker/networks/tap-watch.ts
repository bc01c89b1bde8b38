/** Keeps the tap devices of running guests on their bridges (`tap-check.ts`), and remembers what it has found. */

import { nicsOf } from "../../../core/state-machine/model/networks/nic.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import type { RunDir, VmHandle } from "../../../drivers/driver.ts";
import { type Bridges, readBridges } from "../../../drivers/network/bridge-warnings.ts";
import { tapNeed } from "../../../drivers/qemu/network/tap-check.ts";
import { attachTap, type TapPort, tapPortsOf } from "../../../drivers/qemu/network/tap.ts";
import { logUnexpected } from "../../../base/os/expected-errors.ts";
import { monotonicClock } from "../../host/clocks.ts";
import type { Ports } from "../../host/daemon-ports.ts";

const pauseMs = 5_000;

export interface TapWatchOptions extends Ports<"state" | "log"> {
  readonly runs: { of(uuid: string): RunDir };
}

interface Watched {
  readonly ports: readonly TapPort[];
  /** By tap device: why the guest is cut off. */
  readonly problems: Map<string, string>;
  /** By tap device: its last repair. */
  readonly repairs: Map<string, string>;
}

export class TapWatch {
  readonly #options: TapWatchOptions;
  readonly #handles: ReadonlyMap<string, VmHandle>;
  readonly #watched = new WeakMap<VmHandle, Watched>();
  #notBeforeMs = 0;

  /** `handles` are the running processes, by the uuids of their VMs. */
  constructor(options: TapWatchOptions, handles: ReadonlyMap<string, VmHandle>) {
    this.#options = options;
    this.#handles = handles;
  }

  warningsOf(uuid: string): readonly string[] {
    const handle = this.#handles.get(uuid);
    const watched = handle && this.#watched.get(handle);
    return watched === undefined ? [] : [...watched.problems.values(), ...watched.repairs.values()];
  }

  /** Returns why the guest is cut off, if only the operator can mend that. */
  problemOf(uuid: string): string | undefined {
    const handle = this.#handles.get(uuid);
    return (handle && this.#watched.get(handle))?.problems.values().next().value;
  }

  /** Must be called periodically. */
  maintain(): void {
    if (monotonicClock() < this.#notBeforeMs) return;
    this.#notBeforeMs = Infinity;
    void this.#checkAll()
      .catch(logUnexpected)
      .finally(() => (this.#notBeforeMs = monotonicClock() + pauseMs));
  }

  async #checkAll(): Promise<void> {
    // A process that starts later is left out, because the bridges may be read before it has its taps.
    const handles = [...this.#handles.values()];
    let bridges: Bridges | undefined;
    for (const handle of handles) {
      const watched = await this.#watch(handle);
      if (watched === undefined) continue;
      for (const port of watched.ports) {
        bridges ??= await readBridges();
        const isRunning = this.#handles.get(handle.identity.uuid) === handle;
        if (isRunning) await this.#check(handle.identity.name, watched, port, bridges);
      }
    }
  }

  async #watch(handle: VmHandle): Promise<Watched | undefined> {
    const { state, runs } = this.#options;
    const { uuid } = handle.identity;
    const spec = getVmByUuid(state(), uuid)?.spec;
    if (spec !== undefined && !this.#watched.has(handle)) {
      const ports = await tapPortsOf(runs.of(uuid), nicsOf(spec));
      this.#watched.set(handle, { ports, problems: new Map(), repairs: new Map() });
    }
    return this.#watched.get(handle);
  }

  async #check(vm: string, { problems, repairs }: Watched, port: TapPort, bridges: Bridges): Promise<void> {
    const { log } = this.#options;
    const { tap, bridge } = port;
    const need = tapNeed(bridges, port);
    let problem = need.kind === "operator" ? need.problem : undefined;
    if (need.kind === "attach") {
      try {
        await attachTap(port);
        repairs.set(tap, `${tap} ${need.found}, and was attached again at ${new Date().toISOString().slice(0, 19)}Z`);
        log.warn("a guest was cut off from its bridge, and is attached again", { vm, bridge, tap, found: need.found });
      } catch (error) {
        problem = `${tap} ${need.found}, and cannot be attached again: ${(error as Error).message}`;
      }
    }
    if (problem === undefined) return void problems.delete(tap);
    const text = `the guest is not connected as configured: ${problem}`;
    if (problems.get(tap) !== text) log.warn("a guest is not connected to its bridge", { vm, bridge, reason: problem });
    problems.set(tap, text);
  }
}
