/** Reads what a running VM has used so far. A QEMU or a guest that does not answer delays a reading only briefly. */

import { readFileSync } from "node:fs";

import { fallBack, tryOr } from "../../base/os/expected-errors.ts";
import type { DeviceCount } from "../../monitoring/usage/meter.ts";
import type { VmCounts, VmIdentity } from "../driver.ts";
import type { Agent } from "./guest-agent.ts";
import type { VmControl } from "../mechanism.ts";
import { commandLine } from "../vm-process.ts";

/** The unit of times in /proc, which is the same on all processors that Node.js runs on. */
const ticksPerSecond = 100;
const pageBytes = 4_096;
const answerMs = 1_000;

export class VmCounters {
  readonly #identity: VmIdentity;
  readonly #disks: Question | null;
  readonly #traffic: Question;
  #taps: readonly string[] = [];

  constructor(identity: VmIdentity, control: VmControl, agent: Agent) {
    this.#identity = identity;
    const diskCounts = control.diskCounts?.bind(control);
    this.#disks = diskCounts === undefined ? null : new Question(diskCounts);
    this.#traffic = new Question(() => agent.traffic());
  }

  /** See `VmHandle.counts`. */
  async read(macs: readonly string[]): Promise<VmCounts | null> {
    const { pid } = this.#identity;
    const [disks, reported] = await Promise.all([
      this.#disks?.ask() ?? [processIo(pid)],
      macs.length === 0 ? [] : this.#traffic.ask(),
    ]);
    const used = processUse(this.#identity);
    if (used === null) return null;
    if (this.#taps.length === 0 && this.#disks !== null) this.#taps = tapsOf(pid);
    // Bridges and VLANs in the guest have the address of their interface, which comes first.
    const interfaces = reported
      .flatMap((answer) => macs.flatMap((mac) => answer.find(({ device }) => device === mac) ?? []))
      .filter(isPlausible);
    return { timeMs: performance.now(), ...used, disks: disks.flat(), interfaces, taps: this.#taps };
  }
}

/** A query with at most one request in flight. A late answer is returned by the next call. */
class Question {
  readonly #ask: () => Promise<readonly DeviceCount[]>;
  #isOpen = false;
  readonly #answers: (readonly DeviceCount[])[] = [];

  constructor(ask: () => Promise<readonly DeviceCount[]>) {
    this.#ask = ask;
  }

  async ask(): Promise<readonly (readonly DeviceCount[])[]> {
    if (!this.#isOpen) {
      this.#isOpen = true;
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, answerMs).unref();
        void this.#ask()
          .catch(fallBack([], "DRIVER_FAILED", "WRONG_STATE", "TIMEOUT"))
          .then((answer) => {
            this.#isOpen = false;
            this.#answers.push(answer);
            clearTimeout(timer);
            resolve();
          });
      });
    }
    return this.#answers.splice(0);
  }
}

/** A guest may report anything. */
function isPlausible({ input, output }: DeviceCount): boolean {
  return [input, output].every((count) => Number.isSafeInteger(count) && count >= 0);
}

/** Includes the children that have ended: see fields 14 to 17 of /proc/PID/stat in proc(5). */
function processUse({ pid, startTime }: VmIdentity): Pick<VmCounts, "cpuSeconds" | "memoryBytes"> | null {
  const stat = readProc(pid, "stat");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  if (fields[22 - 3] !== startTime) return null;
  const field = (number: number): number => Number(fields[number - 3]);
  const ticks = field(14) + field(15) + field(16) + field(17);
  return { cpuSeconds: ticks / ticksPerSecond, memoryBytes: field(24) * pageBytes };
}

function processIo(pid: number): readonly DeviceCount[] {
  const [, read, written] = /^read_bytes: (\d+)\nwrite_bytes: (\d+)/m.exec(readProc(pid, "io")) ?? [];
  if (read === undefined) return [];
  return [{ device: "process", timeMs: performance.now(), input: Number(read), output: Number(written) }];
}

/** A confined QEMU has inherited its taps, so only the kernel knows their names. */
function tapsOf(pid: number): readonly string[] {
  return commandLine(pid).flatMap((word) => {
    const [, name, descriptor] = /^tap,.*\b(?:ifname=(\w+)|fd=(\d+))/.exec(word) ?? [];
    if (descriptor === undefined) return name ?? [];
    return /^iff:\s*(\w+)/m.exec(readProc(pid, `fdinfo/${descriptor}`))?.[1] ?? [];
  });
}

function readProc(pid: number, file: string): string {
  return tryOr(() => readFileSync(`/proc/${pid}/${file}`, "latin1"), fallBack("", "process-ended", "denied"));
}
