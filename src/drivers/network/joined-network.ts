/** One network on this machine: its namespace with the devices and rules, and its process. */

import { readFileSync } from "node:fs";

import { isOwnAddress } from "../../base/loopback-address.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import type { NetworkPlan } from "../../core/state-machine/model/networks/network-plan.ts";
import { networkRules, networkTable } from "./filter-rules.ts";
import { firewallTable } from "./firewall-scripts.ts";
import { KeptTable } from "./kept-table.ts";
import { Namespace } from "./namespace.ts";
import { changesFor, type Device, type Forwarding } from "./namespace-changes.ts";
import { NetworkProcess, type ProcessOptions } from "./network-process.ts";
import { TapFirewall } from "./tap-firewall.ts";
import { runTool, ToolError } from "./tools.ts";

const examination = `set -e; ip -json -details address; bridge -json fdb
  echo $(nft list tables); nft list table ${networkTable} 2>/dev/null || true`;

export class JoinedNetwork {
  readonly #namespace: Namespace;
  readonly process: NetworkProcess;
  readonly firewall: TapFirewall;
  readonly #table = new KeptTable(networkTable);
  #devices: ReadonlySet<string> = new Set();
  /** By tap: why it does not have the firewall rules of its guest. */
  #firewallProblems: ReadonlyMap<string, string> = new Map();

  private constructor(namespace: Namespace, process: NetworkProcess) {
    this.#namespace = namespace;
    this.process = process;
    this.firewall = new TapFirewall(namespace.run.bind(namespace));
  }

  static async open(directory: string, options: ProcessOptions): Promise<JoinedNetwork> {
    const namespace = await Namespace.open(directory);
    return new JoinedNetwork(namespace, new NetworkProcess(namespace, options));
  }

  /** A process in the namespace, by which operators can enter it. */
  get pid(): number {
    return this.#namespace.holder;
  }

  /** Whether the namespace had this device at the last `apply`. */
  has(device: string): boolean {
    return this.#devices.has(device);
  }

  firewallProblemOf(tap: string): string | undefined {
    return this.#firewallProblems.get(tap);
  }

  /** Changes what differs from the plan, and nothing else. The rules for a tap exist before it is connected. */
  async apply(plan: NetworkPlan): Promise<void> {
    const namespace = this.#namespace;
    await namespace.keep();
    const outside = devicesOfMachine();
    const [first = "", second = "", tables = "", ...table] = (await namespace.run(["sh", "-c", examination])).split(
      "\n",
    );
    const devices = JSON.parse(first) as Device[];
    const forwardings = JSON.parse(second) as Forwarding[];
    const target = { namespace: namespace.path, ownsHost: isOwnAddress(plan.self.host) };
    const { prepare, bring, connect, flood, forget } = changesFor(plan, { devices, forwardings, outside }, target);
    const inside = namespace.run.bind(namespace);
    await this.#table.keep(networkRules(plan), table.join("\n"), inside);
    await batch(inside, "ip", prepare);
    // A guest may end at any moment, and its tap with it. That must not keep the others from being connected.
    const failures: Error[] = [];
    const note = (error: Error): void => void failures.push(error);
    await batch(runTool, "ip", bring).catch(note);
    // A tap loses its filter of `tc` when it changes the namespace. So it gets its rules there, while it is still down.
    const present = plan.guests.filter(({ tap }) => outside.has(tap) || devices.some(({ ifname }) => ifname === tap));
    const problems = await this.#keepFirewall(plan, present, tables.includes(firewallTable));
    const isSafe = (line: string): boolean => !line.split(" ").some((word) => problems.has(word));
    await batch(inside, "ip", connect.filter(isSafe)).catch(note);
    await batch(inside, "bridge", flood).catch(note);
    await batch(inside, "bridge", forget).catch(ignore(ToolError));
    const brought = plan.guests.map(({ tap }) => tap).filter((tap) => outside.has(tap) && failures.length === 0);
    this.#devices = new Set([...devices.map(({ ifname }) => ifname), ...brought]);
    if (failures[0] !== undefined) throw explained(failures[0], plan);
  }

  async #keepFirewall(
    plan: NetworkPlan,
    guests: NetworkPlan["guests"],
    hasTable: boolean,
  ): Promise<ReadonlyMap<string, string>> {
    if (!hasTable && this.#firewallProblems.size === 0 && guests.every(({ allow }) => allow === undefined))
      return this.#firewallProblems;
    const daemonAddress = plan.serviceAddress;
    const wanted = new Map(
      guests.map(({ tap, allow }) => [tap, allow === undefined ? null : { allow, daemonAddress }]),
    );
    this.#firewallProblems = await this.firewall.keep(
      () => wanted,
      () => true,
    );
    return this.#firewallProblems;
  }

  /** Releases only this daemon's handles. The namespace and its process keep working. */
  async close(): Promise<void> {
    await this.process.settled();
    this.#namespace.close();
  }
}

function explained(error: Error, { number, port }: NetworkPlan): Error {
  if (error.message.includes("Address already in use")) return new Error(`another program has UDP port ${port}`);
  if (!/VNI already exists|File exists/.test(error.message)) return error;
  const advice = "if another data directory has made it, run `blixard node end-vms` for that one";
  return new Error(`this machine has VXLAN ${number} already; ${advice}`);
}

/** `/sys/class/net` may show another namespace than that of this process. */
export function devicesOfMachine(): ReadonlySet<string> {
  const lines = readFileSync("/proc/self/net/dev", "utf8").matchAll(/^\s*([^\s:]+):/gm);
  return new Set([...lines].map(([, name = ""]) => name));
}

async function batch(run: typeof runTool, program: string, lines: readonly string[]): Promise<void> {
  if (lines.length === 0) return;
  await run([program, "-force", "-batch", "-"], `${lines.join("\n")}\n`).catch((error: Error) => {
    throw new ToolError(`${program} ${lines.length === 1 ? lines.join() : `${lines[0]} …`}: ${error.message}`);
  });
}
