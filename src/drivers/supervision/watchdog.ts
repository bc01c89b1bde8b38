/**
 * Starts the watchdog of a VM, gives it the lease, and replaces it if it has ended (row W6). The watchdog runs in its
 * own session, so it outlives the daemon, and kills the VM when the lease has expired.
 */

import { spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { assert } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { SerialQueue } from "../../base/serial-queue.ts";
import type { RunDir } from "../driver.ts";
import { keeperTools } from "./guard.ts";
import { writeDeadline } from "./lease-file.ts";
import { readJson, uuidOf, writeJson } from "../run-directory.ts";
import { commandLine, optionValue, processState } from "../vm-process.ts";

/**
 * Longest time from the end of a lease to the end of the VM's process on an idle machine. A keeper may wait 100 ms for
 * the lease, and the timer of the guard expires after 300 ms. A kill budget must allow for more, depending on the load
 * of the machine.
 */
export const fenceMs = 400;

interface WatchdogProcess {
  readonly pid: number;
  readonly startTime: string;
}

/** The watchdog of the VM with the run directory `dir`. It is started by the first `renew`. */
export class Watchdog {
  readonly #dir: RunDir;
  #untilMs = 0;
  #process: WatchdogProcess | null = null;
  readonly #queue = new SerialQueue();
  #dismissed = false;
  /** Whether the run directory is ready for the lease. */
  #isWriting = false;

  constructor(dir: RunDir) {
    this.#dir = dir;
  }

  /**
   * Extends the lease to `untilMs`, by `sinceBootMs`. Resolves when a running watchdog enforces it. A lease is never
   * shortened: if two renewals overlap, the longer one counts.
   */
  renew(untilMs: number): Promise<void> {
    this.#extend(untilMs);
    return this.#withLock(() => this.#renew());
  }

  /** Writes the lease before a guard starts the VM. The watchdog may be started later. */
  writeLease(untilMs: number): Promise<void> {
    this.#extend(untilMs);
    return this.#withLock(() => this.#write());
  }

  /** Extends the lease of a VM that is being started. Before the first `writeLease` or `renew`, nothing is written. */
  async extend(untilMs: number): Promise<void> {
    if (this.#isWriting) await this.writeLease(untilMs);
    else this.#extend(untilMs);
  }

  /** Ends the watchdog, because the VM could not be started. */
  async end(): Promise<void> {
    this.#dismissed = true;
    await this.#queue.settled();
    if (this.#process !== null && isAlive(this.#process, uuidOf(this.#dir))) process.kill(this.#process.pid, "SIGKILL");
  }

  /** Runs `work` after the earlier work, so that no older lease overwrites a newer one. */
  #withLock(work: () => Promise<void>): Promise<void> {
    this.#isWriting = true;
    return this.#queue.run(() => (this.#dismissed ? undefined : work()));
  }

  async #renew(): Promise<void> {
    await this.#write();
    const uuid = uuidOf(this.#dir);
    this.#process ??= await readWatchdog(this.#dir);
    if (this.#process !== null && isAlive(this.#process, uuid)) return;
    this.#process = this.#launch(uuid);
    await writeJson(this.#dir, "watchdog.json", this.#process);
  }

  #extend(untilMs: number): void {
    assert(Number.isFinite(untilMs) && untilMs >= 0, "a lease ends at some time");
    this.#untilMs = Math.max(this.#untilMs, Math.floor(untilMs));
  }

  #write(): Promise<void> {
    return writeDeadline(this.#dir, this.#untilMs);
  }

  #launch(uuid: string): WatchdogProcess {
    const { perl } = keeperTools();
    const program = openSync(new URL("./watchdog.pl", import.meta.url), "r");
    const keeper = fileURLToPath(new URL("./keeper.pl", import.meta.url));
    const log = openSync(join(this.#dir.path, "watchdog.log"), "a", 0o600);
    const daemon = processState(process.pid)?.startTime ?? "";
    const order = ["--watches", uuid, "--until", String(this.#untilMs), "--for", String(process.pid), daemon];
    try {
      const child = spawn(perl, ["-", ...order, "--with", keeper], {
        cwd: this.#dir.path,
        detached: true,
        shell: false,
        stdio: [program, log, log],
        env: { LANG: "C" },
      });
      child.on("error", () => undefined);
      child.unref();
      const startTime = child.pid === undefined ? undefined : processState(child.pid)?.startTime;
      if (child.pid !== undefined && startTime !== undefined) return { pid: child.pid, startTime };
      throw new UserError(
        "DRIVER_FAILED",
        `the watchdog of VM ${uuid} cannot be started; a VM does not run without it`,
      );
    } finally {
      closeSync(program);
      closeSync(log);
    }
  }
}

/** Returns the pid of the process that a keeper has killed; null if there is no such note. */
export async function readFenced(dir: RunDir): Promise<number | null> {
  const pid = (await readJson(dir, "fenced.json"))?.["pid"];
  return typeof pid === "number" ? pid : null;
}

/** Returns the recorded watchdog, whether it is alive or not. */
export async function readWatchdog(dir: RunDir): Promise<WatchdogProcess | null> {
  const { pid, startTime } = (await readJson(dir, "watchdog.json")) ?? {};
  return typeof pid === "number" && pid > 1 && typeof startTime === "string" ? { pid, startTime } : null;
}

function isAlive({ pid, startTime }: WatchdogProcess, uuid: string): boolean {
  const now = processState(pid);
  if (now === null || now.state === "Z" || now.startTime !== startTime) return false;
  return optionValue(commandLine(pid), "--watches") === uuid;
}
