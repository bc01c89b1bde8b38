/**
 * Gives running guests the firewall rules that the state has for them, on bridges and on the user network. A launch
 * sets the rules itself, and `JoinedNetwork` those of private networks.
 *
 * A round follows each change of the state. Every few seconds, it also compares the kernel and QEMU with the rules, so
 * that they return after a reload of the host's firewall. That reload may also bring back rules from a saved ruleset,
 * so the guests without rules are compared, too. Until this daemon has caught up with the leader, it enforces the rules
 * in the run directory (`firewall-record.ts`), because an older state could open a port again.
 */

import { setTimeout as delay } from "node:timers/promises";

import { hangMs } from "../../../base/time-limits.ts";
import { type Allow, allowAll, isFiltered, opensPort } from "../../../core/state-machine/model/networks/firewall.ts";
import { userNetworkPorts } from "../../../core/state-machine/model/networks/nic.ts";
import { describesProcess } from "../../../core/state-machine/model/vms/vm-size.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { fallBack, logUnexpected } from "../../../base/os/expected-errors.ts";
import type { RunDir, VmHandle } from "../../../drivers/driver.ts";
import { devicesOfMachine } from "../../../drivers/network/joined-network.ts";
import { machineFirewall, unreadable, type WantedRules } from "../../../drivers/network/tap-firewall.ts";
import { type FirewallRecord, readFirewallRecord } from "../../../drivers/qemu/network/firewall-record.ts";
import { writeFirewallRecord } from "../../../drivers/qemu/network/firewall-record.ts";
import { tapsOf } from "../../../drivers/qemu/network/tap.ts";
import { monotonicClock } from "../../host/clocks.ts";
import type { Ports } from "../../host/daemon-ports.ts";

const checkMs = 5_000;
/** Changes of the state within this time share a round. */
const roundPauseMs = 50;

export interface FirewallWatchOptions extends Ports<"state" | "requests" | "log"> {
  readonly runs: { of(uuid: string): RunDir };
}

interface Guest {
  readonly handle: VmHandle;
  readonly dir: RunDir;
  /** The rules that it is to have. Null: this process has never had any. */
  record: FirewallRecord | null;
  /** The rules for which QEMU has last forwarded the published ports. */
  forwarded: Allow | undefined;
  /** Whether QEMU may listen although `record` has no port. */
  hadPorts: boolean;
  /** QEMU has not answered yet. Other guests do not wait for it. */
  isAskingQemu: boolean;
  /** Why its taps, and why QEMU, do not have the rules of `record`. Undefined: not tried yet. Null: they have them. */
  problems: { taps?: string | null; ports?: string | null };
}

function mayBeClosed({ record, problems }: Guest): boolean {
  if (record === null) return typeof problems.taps === "string";
  return isFiltered(record.allow) || problems.taps !== null || problems.ports !== null;
}

export class FirewallWatch {
  readonly #options: FirewallWatchOptions;
  readonly #handles: ReadonlyMap<string, VmHandle>;
  readonly #guests = new WeakMap<VmHandle, Guest>();
  #stateIs: "maybe-old" | "catching-up" | "current" = "maybe-old";
  #isWorking = false;
  #isWoken = false;
  #isStopped = false;
  #checkAtMs = 0;

  /** `handles` are the running processes, by the uuids of their VMs. */
  constructor(options: FirewallWatchOptions, handles: ReadonlyMap<string, VmHandle>) {
    this.#options = options;
    this.#handles = handles;
  }

  /** Must be called when VMs have changed in the state, or a process was added. */
  wake(): void {
    this.#isWoken = true;
    if (!this.#isWorking && this.#handles.size > 0) void this.#work();
  }

  /** Must be called periodically. */
  maintain(): void {
    if (monotonicClock() >= this.#checkAtMs) this.wake();
  }

  /** The rules stay in force. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Returns why the rules of a running guest could not be set. */
  problemOf(uuid: string): string | undefined {
    const { taps, ports } = this.#guestOf(uuid)?.problems ?? {};
    return taps ?? ports ?? undefined;
  }

  /** Returns whether anything of the guest may be closed. */
  mayBeClosed(uuid: string): boolean {
    const guest = this.#guestOf(uuid);
    return guest !== undefined && mayBeClosed(guest);
  }

  /** Returns whether the published port that leads to this TCP port of the guest is open, and is to stay so. */
  isForwarded(uuid: string, guestPort: number): boolean {
    const wanted = getVmByUuid(this.#options.state(), uuid)?.spec.allow;
    return [wanted, this.#guestOf(uuid)?.forwarded].every((allow) => opensPort(allow, { protocol: "tcp", guestPort }));
  }

  #guestOf(uuid: string): Guest | undefined {
    const handle = this.#handles.get(uuid);
    return handle && this.#guests.get(handle);
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    while (this.#isWoken && !this.#isStopped) {
      this.#isWoken = false;
      await this.#round().catch(logUnexpected);
      await delay(roundPauseMs, undefined, { ref: false });
    }
    this.#isWorking = false;
  }

  async #round(): Promise<void> {
    const checksAll = monotonicClock() >= this.#checkAtMs;
    if (checksAll) this.#checkAtMs = monotonicClock() + checkMs;
    const due: Guest[] = [];
    // Only guests of QEMU have rules.
    for (const handle of [...this.#handles.values()].filter(({ forwards }) => forwards !== undefined)) {
      const guest = this.#guests.get(handle) ?? (await this.#add(handle));
      await this.#follow(guest).catch(logUnexpected);
      if (this.#hasKnownRules(guest) && (checksAll || guest.problems.taps === undefined)) due.push(guest);
      if (mayBeClosed(guest) && (checksAll || guest.problems.ports === undefined)) this.#keepPorts(guest);
    }
    await this.#keepTaps(due);
  }

  /** A guest without a record is opened only if the state, too, gives it no rules. Its record may have been lost. */
  #hasKnownRules({ handle, record }: Guest): boolean {
    const spec = getVmByUuid(this.#options.state(), handle.identity.uuid)?.spec;
    return record !== null || (spec !== undefined && !isFiltered(spec.allow));
  }

  async #add(handle: VmHandle): Promise<Guest> {
    const dir = this.#options.runs.of(handle.identity.uuid);
    const record = await readFirewallRecord(dir);
    const guest = { handle, dir, record, forwarded: record?.allow, hadPorts: false, isAskingQemu: false, problems: {} };
    this.#guests.set(handle, guest);
    return guest;
  }

  /** Brings the record up to date. It is written before the rules change. */
  async #follow(guest: Guest): Promise<void> {
    const { handle, dir, record } = guest;
    const vm = getVmByUuid(this.#options.state(), handle.identity.uuid);
    if (vm === undefined || !this.#isRunning(guest)) return;
    const allow = vm.spec.allow ?? [allowAll];
    const changesPorts =
      vm.unconfirmed?.settings.includes("publish") && describesProcess(vm, handle.identity.generation);
    guest.hadPorts ||= changesPorts === true;
    const isSameAllow = allow.join() === (record?.allow.join() ?? allowAll);
    if (isSameAllow && changesPorts !== true) return;
    // A process without a record has begun without rules, and so with all of its ports.
    const had = record?.published ?? handle.forwards?.atLaunch() ?? [];
    const published = changesPorts === true ? userNetworkPorts(vm.spec) : had;
    if (isSameAllow && JSON.stringify(published) === JSON.stringify(had)) return;
    if (this.#stateIs !== "current") return this.#catchUp();
    const changed = { allow, published };
    await writeFirewallRecord(dir, changed);
    guest.record = changed;
    guest.problems = {};
  }

  #catchUp(): void {
    if (this.#stateIs !== "maybe-old") return;
    this.#stateIs = "catching-up";
    this.#options.requests
      .linearize(hangMs)
      .then(() => true, fallBack(false, "UserError"))
      .then((isCurrent) => {
        this.#stateIs = isCurrent ? "current" : "maybe-old";
        if (isCurrent) this.wake();
      }, logUnexpected);
  }

  async #keepTaps(guests: readonly Guest[]): Promise<void> {
    const withTaps = await Promise.all(guests.map(async (guest) => ({ guest, taps: await tapsOf(guest.dir) })));
    // A guest may end before it is the turn of this call. Its taps must then get no rules again.
    const wanted = (): WantedRules => {
      const devices = devicesOfMachine();
      const entries = withTaps.flatMap(({ guest, taps }) => {
        const allow = guest.record?.allow;
        const own = this.#isRunning(guest) ? taps.filter((tap) => devices.has(tap)) : [];
        return own.map((tap) => [tap, isFiltered(allow) ? { allow } : null] as const);
      });
      return new Map(entries);
    };
    const hasTaps = withTaps.some(({ taps }) => taps.length > 0);
    const problems = hasTaps ? await machineFirewall.keep(wanted, (tap) => !devicesOfMachine().has(tap)) : undefined;
    for (const { guest, taps } of withTaps) {
      const problem = taps.map((tap) => problems?.get(tap)).find((one) => one !== undefined) ?? null;
      // A guest that has never had rules needs neither program.
      this.#note(guest, "taps", problem === unreadable && guest.record === null ? null : problem);
    }
  }

  #keepPorts(guest: Guest): void {
    const { record, handle } = guest;
    // A frozen QEMU cannot answer, and forwards nothing.
    if (record === null || guest.isAskingQemu || handle.freezer?.isFrozen === true) return;
    const { allow, published } = record;
    const open = published.filter((port) => opensPort(allow, port));
    guest.isAskingQemu = true;
    void (
      published.length === 0 && !guest.hadPorts ? Promise.resolve() : (handle.forwards?.set(open) ?? Promise.resolve())
    )
      .then(
        () => null,
        (error: Error) => error.message,
      )
      .then((problem) => {
        guest.isAskingQemu = false;
        if (problem === null) guest.forwarded = allow;
        if (guest.record === record) this.#note(guest, "ports", problem);
        else this.wake();
      });
  }

  #note(guest: Guest, part: keyof Guest["problems"], problem: string | null): void {
    const isNew = problem !== null && problem !== guest.problems[part] && this.#isRunning(guest);
    if (isNew) this.#options.log.warn("firewall rules cannot be set", { vm: guest.handle.identity.name, problem });
    guest.problems[part] = problem;
  }

  #isRunning({ handle }: Guest): boolean {
    return !this.#isStopped && this.#handles.get(handle.identity.uuid) === handle;
  }
}
