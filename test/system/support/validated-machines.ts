/** Three machines in namespaces of the test, on which `cluster validate` runs with real guests. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect } from "vitest";
import { type CheckResult, subjectText } from "../../../src/client/validation/results.ts";
import { missingProgram } from "../../optional-programs.ts";
import { steadyLeader } from "./cluster.ts";
import { always, eventually } from "./eventually.ts";
import { addSecondBridge, makeNetwork } from "./machine-network.ts";
import { type Json, parseJson, programFile } from "./program.ts";
import { missingForQemu } from "./qemu-here.ts";
import { useRun } from "./run.ts";
import { missingForSmallMachines, SmallMachine } from "./small-machine.ts";

export const reason = missingForQemu("qemu-nbd") ?? missingProgram("ip", "nft") ?? missingForSmallMachines();
if (reason !== null) process.stdout.write(`no cluster is validated: ${reason}\n`);

export const waitMs = 900_000;
export const patience = ["--timeout", `${waitMs}ms`];

export class ValidatedMachines {
  readonly directory = useRun().directory;
  readonly #prefix = `blixard-validate-${process.pid}`;
  readonly n1 = this.#machine(1);
  readonly n2 = this.#machine(2);
  readonly n3 = this.#machine(3);
  readonly all = [this.n1, this.n2, this.n3];
  readonly #temporary = join(this.directory, "tmp");
  #removeNetwork: (() => void) | undefined;

  constructor() {
    afterAll(async () => {
      await Promise.all(this.all.map((one) => one.switchOff()));
      this.#removeNetwork?.();
    });
  }

  /** `lastJoin` has further flags with which n3 joins. */
  async form(flags: readonly string[] = [], lastJoin: readonly string[] = []): Promise<void> {
    const { n1, n2, n3, all } = this;
    mkdirSync(this.#temporary);
    this.#removeNetwork = makeNetwork(
      Object.fromEntries(all.map(({ name, host }) => [`${this.#prefix}-${name}`, host])),
    );
    await Promise.all(all.map((one) => this.boot(one, flags)));
    await n1.json("cluster", "init", ...patience);
    for (const node of [n2, n3]) {
      const { token } = await n1.json("cluster", "token", node.name, ...patience);
      await node.json("cluster", "join", n1.address, "--token", token, ...patience, ...(node === n3 ? lastJoin : []));
    }
    await Promise.all(
      all.map((node) => node.json("worker", "register", "--cpus", "2", "--memory", "1024", ...patience)),
    );
  }

  async boot(machine: SmallMachine, flags: readonly string[] = []): Promise<void> {
    await machine.switchOn();
    await machine.startDaemon([...(steadyLeader.flags ?? []), ...patience, ...flags]);
  }

  /** Gives n1 and n2 a data network of 19 MiB/s, which lets 256 KiB pass at once. */
  async addDataNetwork(): Promise<void> {
    addSecondBridge({ [`${this.#prefix}-n1`]: "198.51.100.1", [`${this.#prefix}-n2`]: "198.51.100.2" });
    for (const one of [this.n1, this.n2])
      one.do("tc qdisc add dev eth1 root tbf rate 160mbit burst 256kb latency 200ms");
    await this.n1.json("cluster", "readdress", "--data-network", "n1=198.51.100.1", "n2=198.51.100.2", ...patience);
  }

  /** Returns the directory of the new pool `fast`. */
  async addPool(machine: SmallMachine): Promise<string> {
    const path = join(this.directory, `pool-${machine.name}`);
    machine.do(`mkdir ${path}; mount --bind ${path} ${path}`);
    await machine.json("pool", "add", "fast", path, ...patience);
    return path;
  }

  /** Starts the command on n1. */
  validate(...flags: readonly string[]): Validation {
    return new Validation(this.n1, this.#temporary, flags);
  }

  /** Returns the directories of the VMs and copies on a machine. */
  runDirectories({ name }: SmallMachine): readonly string[] {
    const parent = join(this.directory, name, "vms");
    return (existsSync(parent) ? readdirSync(parent) : [])
      .filter((one) => /^[0-9a-f-]{36}$/.test(one))
      .map((uuid) => join(parent, uuid));
  }

  /** `others` are the names of the VMs of the test, which have no disks. */
  async expectNothingLeft(others: readonly string[] = [], hasTemporaryFiles = false): Promise<void> {
    const list = (topic: string): Promise<Json> => this.n1.json(topic, "list", "--consistent", ...patience);
    expect((await list("vm")).vms.map(({ name }: Json) => name)).toEqual(others);
    expect((await list("network")).networks).toEqual([]);
    expect((await list("volume")).volumes).toEqual([]);
    expect(this.all.flatMap((one) => this.runDirectories(one))).toHaveLength(others.length);
    if (!hasTemporaryFiles) expect(readdirSync(this.#temporary)).toEqual([]);
  }

  async events(): Promise<string> {
    return (await this.n1.cli("events", "--kind", "cluster", ...patience)).stdout;
  }

  #machine(number: number): SmallMachine {
    const name = `n${number}`;
    const machine = new SmallMachine(name, `192.0.2.${number}`, `${this.#prefix}-${name}`, this.directory, "127.0.0.1");
    machine.environment = { BLIXARD_ISOLATE_GUESTS: "1" };
    return machine;
  }
}

export interface Validated {
  readonly status: number | null;
  readonly json: Json;
  /** By subject, such as `replica n1 → n2`. */
  readonly checks: Readonly<Record<string, CheckResult>>;
  readonly output: string;
}

class Validation {
  readonly ended: Promise<Validated>;
  readonly #machine: SmallMachine;
  #stderr = "";
  #hasEnded = false;

  constructor(machine: SmallMachine, temporary: string, flags: readonly string[]) {
    this.#machine = machine;
    const command = [
      process.execPath,
      programFile,
      "cluster",
      "validate",
      "--json",
      "--addr",
      machine.address,
      ...flags,
    ];
    const [file = "", ...rest] = [...machine.under, "sh", "-c", 'echo $$ >&2; exec "$@"', "sh", ...command];
    const env = { PATH: process.env["PATH"], HOME: process.env["HOME"], TMPDIR: temporary };
    const child = spawn(file, rest, { env, stdio: ["ignore", "pipe", "pipe"] });
    let stdout = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
    child.stderr.setEncoding("utf8").on("data", (text: string) => (this.#stderr += text));
    if (process.env["BLIXARD_FIGURES"] === "1")
      for (const stream of [child.stdout, child.stderr])
        stream.on("data", (text: string) => process.stdout.write(text));
    this.ended = once(child, "close").then(([status]) => {
      this.#hasEnded = true;
      const json = parseJson(stdout);
      const checks = Object.fromEntries((json?.checks ?? []).map((check: CheckResult) => [subjectText(check), check]));
      return { status, json, checks, output: `${this.#stderr}\n${stdout}` };
    });
  }

  /** Waits for a text in the progress. */
  async prints(text: string): Promise<void> {
    const hasPrinted = (): boolean => {
      if (this.#stderr.includes(text)) return true;
      always(() => expect(this.#hasEnded, this.#stderr).toBe(false));
      return false;
    };
    await eventually(hasPrinted, waitMs, `the command prints "${text}"`);
  }

  signal(name: "INT" | "KILL"): void {
    this.#machine.do(`kill -${name} ${Number.parseInt(this.#stderr, 10)}`);
  }
}

export function subjectsWith({ checks }: Validated, outcome: CheckResult["outcome"]): readonly string[] {
  return Object.keys(checks)
    .filter((subject) => checks[subject]?.outcome === outcome)
    .sort();
}

const ofWorkers = ["n1", "n2", "n3"].flatMap((name) => [
  ...["boot", "confinement", "firewall", "freeze", "fence", "clock"].map((check) => `${check} ${name}`),
  `disk ${name}, pool default`,
]);
const ofPairs = ["n1 → n2", "n2 → n3", "n3 → n1"].flatMap((pair) =>
  ["network", "replica", "live-migration", "disk-migration"].map((check) => `${check} ${pair}`),
);

/** Expects that exactly these checks have failed, and all others have passed. KVM and `links` are left out. */
export function expectFailures(
  validated: Validated,
  failures: readonly string[],
  skipped: readonly string[] = [],
): void {
  const { status, output } = validated;
  const all = [...ofWorkers, ...ofPairs, "disk n2, pool fast", "snapshot n1", "backup n1", "traces"];
  expect(subjectsWith(validated, "failed"), output).toEqual([...failures].sort());
  const passed = subjectsWith(validated, "passed").filter((subject) => !/^(?:kvm|links)/.test(subject));
  expect(passed, output).toEqual(all.filter((subject) => ![...failures, ...skipped].includes(subject)).sort());
  expect(subjectsWith(validated, "skipped"), output).toEqual(expect.arrayContaining([...skipped]));
  expect(status).toBe(failures.length === 0 ? 0 : 1);
}
