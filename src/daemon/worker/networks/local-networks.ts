/**
 * Gives this machine the networks that the state asks of it. Each round compares the kernel and the network processes
 * with the plans, and changes only differences. So a restart of the daemon touches nothing.
 */

import type { Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { UserError } from "../../../base/errors.ts";
import { hangMs } from "../../../base/time-limits.ts";
import { isFiltered } from "../../../core/state-machine/model/networks/firewall.ts";
import type { ClosedPort, NetworkPlan, PeerProbe } from "../../../core/state-machine/model/networks/network-plan.ts";
import type { VmSpec } from "../../../core/state-machine/model/records.ts";
import {
  isOverlay,
  macOf,
  nicsOf,
  overlayAddress,
  portNic,
  tapOf,
} from "../../../core/state-machine/model/networks/nic.ts";
import { succeeds } from "../../../base/os/expected-errors.ts";
import type { FoundFilter } from "../../../drivers/network/firewall-listing.ts";
import { devicesOfMachine, type JoinedNetwork } from "../../../drivers/network/joined-network.ts";
import type { MachineNetworks } from "../../../drivers/network/machine-networks.ts";
import { networkPlans, withoutDaemonPorts } from "../../../core/worker/networks.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { Ports } from "../../host/daemon-ports.ts";
import type { Requests } from "../../requests/requests.ts";
import type { TunnelKeys } from "./tunnel-keys.ts";
import { parseAddress } from "../../../transport/address.ts";
import type { DaemonConfig } from "../../host/config.ts";

export interface LocalNetworksOptions extends Ports<"self" | "state" | "clock" | "log"> {
  readonly requests: Pick<Requests, "linearize">;
  readonly config: Pick<DaemonConfig, "listen" | "metrics">;
  readonly networks: MachineNetworks;
  readonly keys: Pick<TunnelKeys, "follow" | "maintain" | "stop">;
}

/** What a worker knows about its part of a network. */
export interface NetworkHere {
  /** A process in the namespace. */
  readonly pid: number;
  readonly closed: readonly ClosedPort[];
  readonly probes: readonly PeerProbe[];
  /** The guests of the plan that are not connected, whether they run or not. */
  readonly unconnected: NetworkPlan["guests"];
}

interface Applied {
  readonly plan: NetworkPlan;
  readonly text: string;
  /** The published ports that the plan lacks, because the daemon needs them. */
  readonly withheld: readonly ClosedPort[];
  /** Null if the namespace could not be made, or is not as planned; then `problem` says why. */
  readonly joined: JoinedNetwork | null;
  readonly problem: string;
}

/** Time after which a round looks at everything, although no plan has changed. */
const checkMs = 5_000;
/** How long QEMU may take to make its taps. After that, the next check finds them. */
const tapMs = 10_000;
const tapPauseMs = 20;

export class LocalNetworks {
  readonly #options: LocalNetworksOptions;
  /** By name. */
  #applied: ReadonlyMap<string, Applied> = new Map();
  #round: Promise<void> = Promise.resolve();
  /** The round that has not begun yet. */
  #next: Promise<void> | null = null;
  #checksAll = true;
  #checkAtMs = 0;
  /** Making plans takes at most a tenth of the time of the daemon. */
  #planAtMs = 0;
  #isCaughtUp = false;
  /** Whether this machine is known to have no network. */
  #isClean = false;
  #isStopped = false;
  /** The taps that a QEMU is about to make, each with the time until which it is watched for. */
  readonly #awaited = new Map<string, number>();
  /** The ports that the process of each network could not open. */
  readonly #closed = new Map<string, readonly ClosedPort[]>();
  /** What was logged last, by subject. */
  readonly #logged = new Map<string, string>();

  constructor(options: LocalNetworksOptions) {
    this.#options = options;
  }

  /** Must be called when VMs have changed in the state. */
  wake(): void {
    if (!this.#isClean || this.#options.state().networkVms.size > 0) void this.#refresh(false);
  }

  /** Must be called periodically. */
  maintain(): void {
    const { clock, keys } = this.#options;
    void keys.maintain();
    if (clock() < this.#checkAtMs) return;
    this.#checkAtMs = clock() + checkMs;
    this.#checksAll = true;
    this.wake();
  }

  /** Resolves when nothing is being changed any more. The networks continue to work. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    if (this.#isCaughtUp) await this.#round;
    await this.#options.keys.stop();
  }

  /** Resolves when the networks of a VM have their rules for it. Throws `UserError` if one does not work here. */
  async prepare(spec: VmSpec, uuid: string): Promise<void> {
    const missing = (): string | undefined =>
      nicsOf(spec).find((nic, index) => {
        if (!isOverlay(nic)) return false;
        const { plan, joined = null } = this.#applied.get(nic.network ?? "") ?? {};
        const isIt = ({ tap, mac }: NetworkPlan["guests"][number]): boolean =>
          tap === tapOf(nic, uuid) && mac === macOf(nic, index, uuid);
        return joined === null || plan?.guests.some(isIt) !== true;
      })?.network;
    for (const checksAll of [false, true]) if (missing() !== undefined) await this.#refresh(checksAll);
    const network = missing();
    if (network === undefined) return;
    const what = `${titleOf(spec.name)} cannot join the network ${network}: ${this.#problemOf(network)}`;
    throw new UserError("DRIVER_UNAVAILABLE", what, { next: `See \`blixard network status ${network}\`.` });
  }

  /** Connects the taps of a VM as soon as its QEMU has made them. They end with it. */
  connect(spec: VmSpec, uuid: string): void {
    const isWatching = this.#awaited.size > 0;
    const endMs = this.#options.clock() + tapMs;
    for (const nic of nicsOf(spec).filter(isOverlay)) this.#awaited.set(tapOf(nic, uuid), endMs);
    if (!isWatching) this.#watchTaps();
  }

  /** Polls for new taps, with a timeout: an unrelated round may move a tap into its namespace before this sees it. */
  #watchTaps(): void {
    const devices = devicesOfMachine();
    const nowMs = this.#options.clock();
    for (const [tap, endMs] of this.#awaited) {
      if (devices.has(tap)) void this.#refresh(false);
      if (devices.has(tap) || nowMs >= endMs) this.#awaited.delete(tap);
    }
    if (this.#awaited.size > 0 && !this.#isStopped) setTimeout(() => this.#watchTaps(), tapPauseMs).unref();
  }

  /** Connects to a port of a guest, without a published port in between, and past its firewall rules. */
  async reach(spec: VmSpec, port: number, signal: AbortSignal): Promise<Socket> {
    const nic = portNic(spec) ?? {};
    const { network = "" } = nic;
    const { plan, joined = null } = this.#applied.get(network) ?? {};
    if (joined === null) throw new Error(`the network ${network} does not work: ${this.#problemOf(network)}`);
    const address = overlayAddress(nic);
    const hasRules = isFiltered(spec.allow) || plan?.guests.some((guest) => guest.address === address && guest.allow);
    return joined.process.connect(address, port, signal, hasRules ? plan?.serviceAddress : undefined);
  }

  /** Gives the network its present plan. Returns why this worker does not have exactly the ports of the VM. */
  async portProblemOf(spec: VmSpec): Promise<string | undefined> {
    const { network = "" } = portNic(spec) ?? {};
    await this.#refresh(false);
    const { plan, joined = null, withheld = [] } = this.#applied.get(network) ?? {};
    if (plan === undefined || joined === null)
      return `the network ${network} does not work: ${this.#problemOf(network)}`;
    const { closed } = await joined.process.update(plan);
    const own = [...closed, ...withheld].find(({ protocol, port }) =>
      spec.publish?.some((other) => other.protocol === protocol && other.port === port),
    );
    return own && `${own.protocol} port ${own.port}: ${own.error}`;
  }

  /** Returns whether a network here has firewall rules for the VM. */
  hasRulesFor(uuid: string): boolean {
    return this.#placesOf(uuid).some(({ allow }) => allow !== undefined);
  }

  /** Returns why a network here could not set the firewall rules of the VM. */
  firewallProblemOf(uuid: string): string | undefined {
    const problems = this.#placesOf(uuid).map(({ tap, allow, joined, problem }) =>
      joined === null && allow !== undefined ? problem : joined?.firewallProblemOf(tap),
    );
    return problems.find((problem) => problem !== undefined);
  }

  /** Reads the firewall of a tap back from the kernel. Undefined if it is not in the network. */
  async readFilter(network: string, tap: string): Promise<FoundFilter | undefined> {
    const joined = this.#applied.get(network)?.joined;
    return joined?.has(tap) === true ? (await joined.firewall.read([tap])).get(tap) : undefined;
  }

  #placesOf(uuid: string) {
    return [...this.#applied.values()].flatMap(({ plan, joined, problem }) =>
      plan.guests.flatMap((guest) => (guest.uuid === uuid ? [{ ...guest, joined, problem }] : [])),
    );
  }

  /** Checks a network now, and probes the ways to its other workers. Throws if it does not work here. */
  async examine(network: string): Promise<NetworkHere> {
    await this.#refresh(true);
    const { plan, joined = null, withheld = [] } = this.#applied.get(network) ?? {};
    if (plan === undefined || joined === null) throw new Error(this.#problemOf(network));
    const closed = [...(await joined.process.update(plan)).closed, ...withheld];
    const unconnected = plan.guests.filter(({ tap }) => !joined.has(tap));
    return { pid: joined.pid, closed, unconnected, probes: await joined.process.probe(plan) };
  }

  /** Returns the published ports that lead to no guest here, such as `tcp 22`. */
  takenPorts(): readonly string[] {
    const ports = [...this.#applied].flatMap(([name, { plan, joined, withheld }]) => [
      ...withheld,
      ...(joined === null ? plan.ports : (this.#closed.get(name) ?? [])),
    ]);
    return [...new Set(ports.map(({ protocol, port }) => `${protocol} ${port}`))].sort();
  }

  /** Returns a process in the namespace of each network. */
  pids(): readonly number[] {
    return [...this.#applied.values()].flatMap(({ joined }) => joined?.pid || []);
  }

  #problemOf(network: string): string {
    const { state, self } = this.#options;
    const general = state().workers.get(self)?.overlay?.problem ?? this.#logged.get("");
    return this.#applied.get(network)?.problem || general || "this worker is not in it";
  }

  /** Resolves after a round that begins later than this call. */
  #refresh(checksAll: boolean): Promise<void> {
    this.#checksAll ||= checksAll;
    return (this.#next ??= this.#round.then(async () => {
      const pauseMs = this.#planAtMs - this.#options.clock();
      if (pauseMs >= 1) await delay(pauseMs);
      this.#next = null;
      this.#round = this.#work().then(
        () => this.#log("", ""),
        (error: unknown) => this.#log("", messageOf(error)),
      );
      return this.#round;
    }));
  }

  async #work(): Promise<void> {
    const { state, self, networks, requests, clock } = this.#options;
    if (!this.#isCaughtUp) {
      this.#isClean = !(await networks.hasAny());
      if (this.#isClean && networkPlans(state(), self).length === 0) return;
      // The state on disk may be older than what the former daemon has applied to the machine.
      await requests.linearize(hangMs);
      this.#isCaughtUp = true;
    }
    if (this.#isStopped) return;
    const checksAll = this.#checksAll;
    const beganMs = clock();
    this.#checksAll = false;
    const plans = this.#plans();
    this.#planAtMs = clock() + 9 * Math.min(50, Math.max(0, clock() - beganMs - 2));
    const outside = plans.length === 0 ? new Set() : devicesOfMachine();
    const changed = plans.filter(
      ({ plan, text }) =>
        checksAll || this.#applied.get(plan.name)?.text !== text || plan.guests.some(({ tap }) => outside.has(tap)),
    );
    if (changed.length === 0 && plans.length === this.#applied.size && (this.#isClean || !checksAll)) return;
    this.#isClean = false;
    const all = plans.map(({ plan }) => plan);
    const applied = new Map([...this.#applied].filter(([name]) => all.some((plan) => plan.name === name)));
    this.#applied = applied;
    await networks.protect(all);
    await networks.keepOnly(all);
    // Without this table, UDP ports still work at the first address of the machine.
    this.#log(" replies", await networks.keepReplyTable(all).then(() => "", messageOf));
    await this.#options.keys.follow(all);
    for (const one of changed) applied.set(one.plan.name, { ...one, ...(await this.#apply(one.plan)) });
    this.#isClean = all.length === 0 && !(await networks.hasAny());
    if (this.#isClean) await networks.unprotect();
  }

  #plans(): readonly Pick<Applied, "plan" | "text" | "withheld">[] {
    const { state, self, config } = this.#options;
    const daemon = [config.listen, config.metrics ?? []].flat().map((address) => parseAddress(address, 0));
    return networkPlans(state(), self).map((whole) => ({
      ...withoutDaemonPorts(whole, daemon),
      text: JSON.stringify(whole),
    }));
  }

  async #apply(plan: NetworkPlan): Promise<Pick<Applied, "joined" | "problem">> {
    try {
      const joined = await this.#options.networks.join(plan, () => void this.#refresh(true));
      // Retry once, because a tap may have disappeared during the first attempt.
      if (!(await succeeds(joined.apply(plan)))) await joined.apply(plan);
      this.#log(plan.name, "");
      // Guests and other networks need not wait for the process.
      void this.#updateProcess(joined, plan);
      return { joined, problem: "" };
    } catch (error) {
      this.#log(plan.name, messageOf(error));
      return { joined: null, problem: messageOf(error) };
    }
  }

  async #updateProcess(joined: JoinedNetwork, plan: NetworkPlan): Promise<void> {
    const problem = await joined.process.update(plan).then(({ closed }) => {
      this.#closed.set(plan.name, closed);
      return closed.map(({ protocol, port, error }) => `${protocol} port ${port}: ${error}`).join(", ");
    }, messageOf);
    this.#log(`${plan.name} process`, problem);
  }

  /** Logs a problem once. The subject begins with the name of the network, if it concerns only one. */
  #log(subject: string, problem: string): void {
    if ((this.#logged.get(subject) ?? "") === problem || this.#isStopped) return;
    const [name = ""] = subject.split(" ");
    const network = name === "" ? {} : { network: name };
    if (problem === "") this.#logged.delete(subject);
    else this.#logged.set(subject, problem);
    if (problem !== "") this.#options.log.warn("a network does not work as it should", { ...network, error: problem });
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
