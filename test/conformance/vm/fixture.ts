/** The environment of the driver contract: directories, specifications, a daemon that can be killed, and cleanup. */

import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import type { DriverName, Name, VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import type { RunDir, VmDriver, VmHandle, VmIdentity } from "../../../src/drivers/driver.ts";
import { runDirectory } from "../../../src/drivers/run-directory.ts";
import { findVmProcess, recognize, signalVm } from "../../../src/drivers/vm-process.ts";
import { bundledScript } from "../../bundled-script.ts";
import { removeWithProcesses } from "../../system/support/own-processes.ts";
import { makeDriver } from "./make-driver.ts";
import { withRecords } from "./disk-records.ts";

let daemonScript: Promise<string> | undefined;

/** With emulation, a boot takes 2.5 to 30 s, depending on the load of the machine. */
export const bootMs = 90_000;

/** Wraps a driver so that a VM without a lease gets one. */
function leasing(driver: VmDriver, leaseMs: number): VmDriver {
  return {
    name: driver.name,
    probe: () => driver.probe(),
    start: (launch) => driver.start({ ...launch, leaseUntilMs: launch.leaseUntilMs ?? sinceBootMs() + leaseMs }),
    renewStart: (uuid, untilMs) => driver.renewStart(uuid, untilMs),
    makeVolume: (spec, dir) => driver.makeVolume(spec, dir),
    adopt: (dir) => driver.adopt(dir),
    remove: (dir) => driver.remove(dir),
  };
}

export interface TestVm {
  readonly uuid: string;
  readonly dir: RunDir;
  readonly spec: VmSpec;
}

export interface TestDaemon {
  /** The identity of its VM. */
  readonly identity: VmIdentity;
  readonly pid: number;
  kill(): Promise<void>;
}

export class Fixture {
  readonly #name: DriverName;
  readonly #leaseMs: number | null;
  readonly #root: string;
  readonly #uuids: string[] = [];
  /** The processes that were found last. Tests ask for them every few milliseconds, and a search reads all of /proc. */
  readonly #processes = new Map<string, VmIdentity>();
  readonly #children: ChildProcess[] = [];

  /** With `leaseMs`, every VM gets a lease of this duration, and with it a watchdog and a guard. */
  constructor(name: DriverName, leaseMs: number | null = null) {
    this.#name = name;
    this.#leaseMs = leaseMs;
    this.#root = mkdtempSync(join(tmpdir(), "blixard-vm-"));
  }

  /** Returns a driver without any state in memory, as after a restart of the daemon. */
  driver(...words: readonly string[]): VmDriver {
    const driver = makeDriver(this.#name, join(this.#root, "images"), words);
    return this.#leaseMs === null ? driver : leasing(driver, this.#leaseMs);
  }

  vm(change: Partial<VmSpec> = {}): TestVm {
    const uuid = randomUUID();
    this.#uuids.push(uuid);
    const spec = {
      name: "web" as Name,
      driver: this.#name,
      cpus: 1,
      memoryMib: 128,
      diskMib: 0,
      image: "default" as Name,
    };
    // Longer than the path of a Unix socket may be (107 bytes), because users may choose any data directory.
    const parent = join(this.#root, "a-deep-data-directory".repeat(5), "vms");
    return { uuid, dir: withRecords(runDirectory(parent, uuid)), spec: { ...spec, ...change } };
  }

  /** Starts the VM from a separate process, which then waits to be killed. */
  daemon(vm: TestVm, ...words: readonly string[]): Promise<TestDaemon> {
    return this.#daemon(vm, words, this.#leaseMs);
  }

  /** Does the same, and the process also renews the lease of the VM repeatedly by `leaseMs`. */
  leasingDaemon(vm: TestVm, leaseMs: number): Promise<TestDaemon> {
    return this.#daemon(vm, [], leaseMs);
  }

  async #daemon(vm: TestVm, words: readonly string[], leaseMs: number | null): Promise<TestDaemon> {
    const program = await (daemonScript ??= bundledScript(fileURLToPath(new URL("./daemon.ts", import.meta.url))));
    const order = JSON.stringify({ driver: this.#name, cache: join(this.#root, "images"), words, vm, leaseMs });
    const child = this.child(process.execPath, [program, order]);
    const lines = createInterface({ input: child.stdout ?? process.stdin });
    const [line] = (await once(lines, "line", { signal: AbortSignal.timeout(bootMs) })) as [string];
    return {
      identity: JSON.parse(line) as VmIdentity,
      pid: child.pid ?? 0,
      kill: async () => {
        child.kill("SIGKILL");
        await once(child, "exit");
      },
    };
  }

  /** Starts a child process, which the fixture ends if the test does not. */
  child(file: string, argv: readonly string[]): ChildProcess {
    const child = spawn(file, argv, { stdio: ["ignore", "pipe", "inherit"] });
    this.#children.push(child);
    return child;
  }

  /** Returns the pid of the process with the uuid of `vm`, or null. */
  running(vm: TestVm): number | null {
    const known = this.#processes.get(vm.uuid);
    if (known !== undefined && recognize(known) === "same") return known.pid;
    const found = findVmProcess(vm.uuid);
    if (found !== null) this.#processes.set(vm.uuid, { ...found, uuid: vm.uuid, generation: 0 });
    return found?.pid ?? null;
  }

  /** Ends the processes that tests have left, by their identities. */
  async end(): Promise<void> {
    for (const child of this.#children) if (child.exitCode === null && child.signalCode === null) child.kill("SIGKILL");
    for (const uuid of this.#uuids) {
      const found = findVmProcess(uuid);
      if (found !== null) signalVm({ ...found, uuid, generation: 0 }, "SIGKILL");
      await until(() => findVmProcess(uuid) === null, 10_000, `VM ${uuid} is gone`);
    }
    await removeWithProcesses(this.#root);
  }
}

/**
 * Sets the end of a VM's lease to `untilMs`. Tests can thus begin with a long lease, so that they do not depend on the
 * speed of the machine.
 */
export function endLease({ dir }: TestVm, untilMs: number): void {
  const text = String(Math.ceil(untilMs));
  writeFileSync(join(dir.path, "lease"), `${text} ${text}\n`);
}

/** Waits for a condition. Fails if it is not true before the deadline. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  deadlineMs: number,
  what: string,
): Promise<void> {
  const end = performance.now() + deadlineMs;
  while (!(await condition())) {
    if (performance.now() > end) throw new Error(`not within ${deadlineMs} ms: ${what}`);
    await delay(10);
  }
}

export const graceful = { graceMs: 30_000, force: false } as const;
export const forced = { graceMs: 0, force: true } as const;

export function start(driver: VmDriver, vm: TestVm): Promise<VmHandle> {
  return driver.start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir });
}

export async function adopt(driver: VmDriver, vm: TestVm): Promise<VmHandle> {
  const adoption = await driver.adopt(vm.dir);
  if (adoption.kind !== "running") throw new Error(`expected a running VM, found ${JSON.stringify(adoption)}`);
  return adoption.handle;
}

/** Kills processes, of which some may end by themselves because one before them was killed. */
export function killAll(pids: readonly number[]): void {
  for (const pid of pids) {
    try {
      process.kill(pid, "SIGKILL");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  }
}

/** Returns what the script prints. */
export async function runInGuest(handle: VmHandle, script: string): Promise<string> {
  let output = "";
  for await (const piece of handle.exec(["sh", "-c", script], AbortSignal.timeout(bootMs)))
    if (piece.kind !== "exit") output += String(piece.data);
  return output;
}
