/** The machines of the week, the switch between them, and the workstation of their operator. */

import { type ChildProcess, execFileSync } from "node:child_process";
import { join } from "node:path";
import { findCommand } from "../../../src/cli/program/program.ts";
import type { CephLocation, TestCeph } from "../../system/support/ceph.ts";
import { makeNetwork } from "../../system/support/machine-network.ts";
import { type Json, type Outcome, blixard, succeeded } from "../../system/support/program.ts";
import { SmallMachine } from "../../system/support/small-machine.ts";
import { Conditions, stretched } from "./conditions.ts";
import { LivingDaemons } from "./living-daemons.ts";
import { Workstation } from "./workstation.ts";

/** The time limit of each command and each wait. It only ends a test that hangs. */
export const waitMs = (): number => stretched(200_000);

/** Errors of a command that has met an election, or a machine that is off. It had no effect. */
const passing = ["NO_LEADER", "UNREACHABLE"];
const mayRepeat = ({ json }: Outcome): boolean => passing.includes(json?.error?.code) && json.error.retrySafe;

/** The first three form the cluster. The others join it at the end of the week. */
const names = ["n1", "n2", "n3", "n4", "n5", "n6"];

export class Site {
  readonly directory: string;
  readonly machines: readonly SmallMachine[];
  readonly workstation: Workstation;
  /** The network namespace and the address of the workstation. */
  readonly desk: CephLocation;
  readonly living: LivingDaemons;
  /** The ids of the commands that have succeeded. */
  readonly given = new Set<string>();
  /** The machines that belong to the cluster. */
  members: readonly SmallMachine[];
  /** The member that is off or cut off. */
  absent: SmallMachine | null = null;
  /** It runs on the workstation, which never fails. */
  ceph: TestCeph | null = null;
  readonly conditions: Conditions;
  readonly #prefix = `blixard-week-${process.pid}`;
  readonly #removeNetwork: () => void;

  constructor(directory: string) {
    this.directory = directory;
    const desk = `${this.#prefix}-desk`;
    const deskHost = "192.0.2.9";
    this.machines = names.map(
      (name, at) => new SmallMachine(name, `192.0.2.${at + 1}`, `${this.#prefix}-${name}`, directory, deskHost),
    );
    const hosts = Object.fromEntries(this.machines.map(({ name, host }) => [`${this.#prefix}-${name}`, host]));
    this.#removeNetwork = makeNetwork({ ...hosts, [desk]: deskHost });
    this.members = this.machines.slice(0, 3);
    this.workstation = new Workstation(desk, directory);
    this.desk = { network: desk, host: deskHost };
    this.living = new LivingDaemons(directory);
    this.conditions = new Conditions(directory);
  }

  /** From now on, the present members must answer and keep their VMs, until a step stops one or cuts it off. */
  relyOnMembers(): void {
    for (const { name } of this.present) this.living.add(name);
  }

  /** The members that the operator can reach. */
  get present(): readonly SmallMachine[] {
    return this.members.filter((one) => one !== this.absent);
  }

  machine(name: string): SmallMachine {
    const found = this.machines.find((one) => one.name === name);
    if (found === undefined) throw new Error(`there is no machine ${name}`);
    return found;
  }

  path(...parts: readonly string[]): string {
    return join(this.directory, ...parts);
  }

  /** The volume or the copy of a VM in the pool `fast` of a machine. */
  diskOn(machine: string, uuid: string): string {
    return this.path(machine, "vms", uuid, "pool", "disk.raw");
  }

  /** Gives a command at the workstation, or as root `on` a machine. Spaces separate its words. */
  async outcome(line: string, on?: SmallMachine): Promise<Outcome> {
    const timeoutMs = waitMs();
    const patience = line.includes("--timeout") ? [] : ["--timeout", `${timeoutMs}ms`];
    const { id, args } = this.#wordsOf(line, ["--json", ...patience], on);
    const deadlineMs = timeoutMs * 1.2;
    const outcome = await (on === undefined
      ? this.workstation.cli(args, deadlineMs)
      : blixard(args, { under: on.under, environment: { BLIXARD_ADDR: on.address }, deadlineMs }));
    this.living.expectNoKills();
    // A machine that is cut off gets no answer from living daemons. A history has the failures of earlier steps.
    const present = id === "vm:history" ? { ...outcome, stdout: "" } : outcome;
    if (on !== this.absent) this.living.expectNoneCalledSilent(present);
    if (outcome.status === 0) this.given.add(id);
    return outcome;
  }

  /** Gives a command that must succeed. Returns its JSON; for a stream, a list with that of each line. */
  async give(line: string, on?: SmallMachine): Promise<Json> {
    const start = performance.now();
    let outcome = await this.outcome(line, on);
    while (mayRepeat(outcome) && performance.now() - start < waitMs()) outcome = await this.outcome(line, on);
    const { json, stdout } = succeeded(outcome);
    return json ?? stdout.match(/.+/g)?.map((text) => JSON.parse(text) as Json) ?? [];
  }

  /** Starts a command that reads input or goes on, and ends it after `use`. */
  async during(line: string, use: (command: ChildProcess, output: () => string) => Promise<unknown>): Promise<void> {
    const { id, args } = this.#wordsOf(line, []);
    const command = this.workstation.start(args);
    let output = "";
    for (const stream of [command.stdout!, command.stderr!]) stream.on("data", (text: Buffer) => (output += text));
    try {
      await use(command, () => output);
      this.given.add(id);
    } catch (error) {
      throw new Error(`${line} has printed: ${output}`, { cause: error });
    } finally {
      command.kill("SIGKILL");
    }
    this.living.expectNoneCalledSilent({ command: line, stdout: "", stderr: output });
  }

  #wordsOf(line: string, flags: readonly string[], on?: SmallMachine): { id: string; args: readonly string[] } {
    const words = line.split(" ");
    const { id, rest } = findCommand(words);
    if (id === null) throw new Error(`there is no command ${line}`);
    // An operator knows which machine is off, and does not wait for it.
    const asked = on !== undefined || line.includes("--addr") ? [] : ["--addr", this.present[0]!.address];
    const context = asked.length === 0 || id === "login" ? [] : ["--context", "site"];
    return { id, args: [...id.split(":"), ...flags, ...asked, ...context, ...rest] };
  }

  /** Boots a machine, and starts its daemon with default settings. */
  async switchOn(machine: SmallMachine): Promise<void> {
    await machine.switchOn();
    // The network namespace has outlived the last boot.
    machine.do("nft flush ruleset");
    this.setCable(machine, "up");
    machine.checkAfter = "3s";
    machine.environment = this.conditions.environment;
    // This flag limits the wait of the command, and is no setting of the daemon.
    await machine.startDaemon(["--timeout", "200s"]);
    this.given.add("node:start");
  }

  /** The cable is cut first, because a machine without power closes no connection and refuses none. */
  async switchOff(machine: SmallMachine): Promise<void> {
    this.setCable(machine, "down");
    await machine.switchOff();
  }

  setCable(machine: SmallMachine, state: "up" | "down"): void {
    if (state === "down") this.living.remove(machine.name);
    const port = `port${this.machines.indexOf(machine)}`;
    execFileSync("ip", ["-n", `${this.#prefix}-n1-bridge`, "link", "set", port, state]);
  }

  async end(): Promise<void> {
    this.conditions.end();
    this.workstation.end();
    await Promise.all(this.machines.map((machine) => machine.switchOff()));
    await this.ceph?.end();
    this.#removeNetwork();
  }
}
