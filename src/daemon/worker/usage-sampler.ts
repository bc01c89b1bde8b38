/** Takes the samples of this worker and of its VMs. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { kindOf } from "../../base/workload-name.ts";
import { guestNics } from "../../core/state-machine/model/vms/guest-identity.ts";
import { isOnUserNetwork } from "../../core/state-machine/model/networks/nic.ts";
import type { NodeId, VmRecord } from "../../core/state-machine/model/records.ts";
import { getVmByUuid } from "../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import type { TimeSeriesFiles } from "../../monitoring/usage/time-series-files.ts";
import { readInterfaces, readMachine } from "../../monitoring/usage/machine-counters.ts";
import { type DeviceCount, Meter, type Reading } from "../../monitoring/usage/meter.ts";
import type { WatchedVm } from "./local-vms.ts";

/** The id under which the worker's own samples are stored. VMs use their uuids. */
export const workerId = "worker";

export interface SamplerParts {
  readonly self: NodeId;
  readonly state: () => ReplicatedState;
  readonly executor: { handles(): ReadonlyMap<string, WatchedVm> };
  /** Returns a process in the network namespace of each private network. */
  readonly networks: { pids(): readonly number[] };
}

export interface Measured {
  readonly meter: Meter;
  /** When the last reading began, by `performance.now`. */
  readMs: number;
  reading: Promise<void>;
  /** When the guest was last asked for its traffic. */
  askedMs: number;
  /** Whether the guest has an interface on QEMU's user network, and has never reported its traffic. */
  lacksNat?: boolean;
}

/** Those who watch a graph get a new sample at most this often. */
const shortestMs = 1_000;
const vmsAtOnce = 20;
/** Maximum number of guests queried per round, because a query costs several times the rest of a sample. */
export const guestsInRound = 10;

export class UsageSampler {
  readonly #parts: SamplerParts;
  readonly #files: TimeSeriesFiles;
  readonly #vms = new WeakMap<WatchedVm, Measured>();
  readonly worker = newMeasured();
  size = { cpus: 0, memoryBytes: 0 };

  constructor(parts: SamplerParts, files: TimeSeriesFiles) {
    this.#parts = parts;
    this.#files = files;
  }

  /** Returns the VMs of this worker that have a process. */
  running(): readonly { readonly vm: VmRecord; readonly measured: Measured }[] {
    return [...this.#parts.executor.handles().keys()].flatMap((uuid) => {
      const vm = getVmByUuid(this.#parts.state(), uuid);
      const measured = this.measuredOf(uuid);
      return vm?.owner === this.#parts.self && measured !== undefined ? [{ vm, measured }] : [];
    });
  }

  measuredOf(id: string): Measured | undefined {
    if (id === workerId) return this.worker;
    const handle = this.#parts.executor.handles().get(id);
    return handle && this.#vms.get(handle);
  }

  /** Samples the worker and all its VMs. */
  async sampleAll(): Promise<void> {
    const waiting = this.running()
      .filter(({ vm }) => natMacsOf(vm).length > 0)
      .map(({ measured }) => measured)
      .sort((a, b) => a.askedMs - b.askedMs)
      .slice(guestsInRound);
    const handles = [...this.#parts.executor.handles().values()];
    await Promise.all([this.sample(workerId), this.#sampleVms(handles, new Set(waiting))]);
  }

  /** Takes the first reading of new processes, so that their curves begin at their start. */
  sampleNew(): Promise<void> {
    return this.#sampleVms([...this.#parts.executor.handles().values()].filter((handle) => !this.#vms.has(handle)));
  }

  /** Samples the worker, or a VM if it runs here. */
  sample(id: string): Promise<void> {
    if (id === workerId) return unlessRecent(this.worker, () => this.#sampleWorker());
    const handle = this.#parts.executor.handles().get(id);
    return this.#sampleVms(handle === undefined ? [] : [handle]);
  }

  async #sampleWorker(): Promise<void> {
    const reading = readMachine();
    this.size = { cpus: reading.cpus, memoryBytes: reading.totalMemoryBytes };
    await this.#record(workerId, this.worker.meter, reading);
  }

  async #sampleVms(handles: readonly WatchedVm[], waiting: ReadonlySet<Measured> = new Set()): Promise<void> {
    let taps: ReadonlyMap<string, DeviceCount> | undefined;
    const allTaps = () =>
      (taps ??= new Map(
        (["self", ...this.#parts.networks.pids()] as const).flatMap((pid) => [...readInterfaces(pid)]),
      ));
    const readings: Promise<unknown>[] = [];
    for (const [at, handle] of handles.entries()) {
      // Yield regularly, so that sampling many VMs does not delay heartbeats.
      if (at > 0 && at % vmsAtOnce === 0) await nextTurn();
      const vm = getVmByUuid(this.#parts.state(), handle.identity.uuid);
      if (vm === undefined || kindOf(vm.spec.name) !== "vm") continue;
      const measured = this.#vms.get(handle) ?? newMeasured();
      this.#vms.set(handle, measured);
      const reading = unlessRecent(measured, () =>
        this.#sampleVm(vm, handle, measured, allTaps, !waiting.has(measured)),
      );
      readings.push(reading);
      reading.catch(reportedElsewhere); // thrown below
    }
    await Promise.all(readings);
  }

  async #sampleVm(
    vm: VmRecord,
    handle: WatchedVm,
    measured: Measured,
    taps: () => ReadonlyMap<string, DeviceCount>,
    asksGuest: boolean,
  ) {
    const { spec, uuid, owner } = vm;
    const [macs, notAsked] = asksGuest ? [natMacsOf(vm), []] : [[], natMacsOf(vm)];
    if (asksGuest) measured.askedMs = performance.now();
    const counts = await handle.counts(macs);
    if (counts === null) return;
    // What a tap device receives, the guest has sent.
    const onTaps = counts.taps
      .flatMap((name) => taps().get(name) ?? [])
      .map((tap) => ({ ...tap, input: tap.output, output: tap.input }));
    const reading = { ...counts, cpus: spec.cpus, notAsked, interfaces: [...counts.interfaces, ...onTaps] };
    if (asksGuest) measured.lacksNat = measured.lacksNat !== false && counts.interfaces.length < macs.length;
    // The target of a live migration has a process before it has the VM.
    if (owner === this.#parts.self) await this.#record(uuid, measured.meter, reading);
    else measured.meter.take(reading, Date.now());
  }

  async #record(id: string, meter: Meter, reading: Reading): Promise<void> {
    const sample = meter.take(reading, Date.now());
    if (sample !== null) await this.#files.use(id, (timeSeries) => timeSeries.add(sample));
  }
}

function natMacsOf({ spec, uuid }: VmRecord): readonly string[] {
  return guestNics(spec, uuid).flatMap((nic) => (isOnUserNetwork(nic) ? nic.mac : []));
}

function newMeasured(): Measured {
  return { meter: new Meter(), readMs: -Infinity, askedMs: 0, reading: Promise.resolve() };
}

function unlessRecent(measured: Measured, read: () => Promise<void>): Promise<void> {
  if (performance.now() - measured.readMs < shortestMs) return measured.reading;
  measured.readMs = performance.now();
  return (measured.reading = read());
}
