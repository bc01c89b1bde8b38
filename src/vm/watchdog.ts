/**
 * Starts the watchdog of a VM, gives it the lease, and replaces it if it has ended (row W6). The watchdog runs in its
 * own session, so it outlives the daemon, and kills the VM when the lease has expired.
 */

import { spawn } from "node:child_process";
import { closeSync, constants, existsSync, openSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { assert } from "../base/assert.ts";
import { noDeadlineMs } from "../base/time-limits.ts";
import type { Sighting } from "../machine/model/records.ts";
import { fallBack, logUnexpected, recover } from "../system/expected-errors.ts";
import { UserError } from "../base/errors.ts";
import { SerialQueue } from "../base/serial-queue.ts";
import { sinceBootMs } from "./boot-clock.ts";
import type { RunDir } from "./driver.ts";
import { vmEnvironment } from "./guard.ts";
import { readJson, uuidOf, writeJson } from "./run-directory.ts";
import { commandLine, optionValue, processState } from "./vm-process.ts";

/**
 * Longest time from the end of a lease to the end of the VM's process on an idle machine. The watchdog checks every 100
 * ms, may wait that long for each of its two files, and then kills the VM. A kill budget must allow for more, depending
 * on the load of the machine.
 */
export const fenceMs = 400;

/** The latest deadline and when it was set. Older releases would take a file with another suffix for runner data. */
const renewalFile = "lease.new";

interface WatchdogProcess {
  readonly pid: number;
  readonly startTime: string;
}

/** A program that runs a watchdog. It reads `script` on stdin, so an upgrade may replace that file. */
export interface WatchdogProgram {
  readonly file: string;
  readonly argv: readonly string[];
  readonly script: string;
}

/** Returns the watchdog in Perl if `searchPath` has Perl, else the one in Node.js, which needs far more memory. */
export function watchdogProgram(searchPath = `${vmEnvironment.PATH}:${process.env["PATH"] ?? ""}`): WatchdogProgram {
  const directories = searchPath.split(":").filter((directory) => directory.startsWith("/"));
  const perl = directories.map((directory) => join(directory, "perl")).find((path) => existsSync(path));
  const beside = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
  if (perl !== undefined) return { file: perl, argv: ["-"], script: beside("./watchdog.pl") };
  const extension = import.meta.url.endsWith(".ts") ? ".ts" : ".js";
  const script = beside(`./watchdog-program${extension}`);
  return { file: process.execPath, argv: ["--input-type=module", "-"], script };
}

/** The watchdog of the VM with the run directory `dir`. It is started by the first `renew`. */
export class Watchdog {
  readonly #dir: RunDir;
  readonly #findProgram: () => WatchdogProgram;
  #untilMs = 0;
  #process: WatchdogProcess | null = null;
  readonly #queue = new SerialQueue();
  #dismissed = false;
  /** Whether the run directory is ready for the lease. */
  #isWriting = false;

  constructor(dir: RunDir, findProgram: () => WatchdogProgram = watchdogProgram) {
    this.#dir = dir;
    this.#findProgram = findProgram;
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

  /**
   * Records the time of the renewal first, so that a killed daemon leaves no deadline without it. The time has a file
   * of its own, because the watchdogs of former releases allow no further field in `lease`.
   */
  async #write(): Promise<void> {
    const untilMs = this.#untilMs;
    const renewedMs = Math.ceil(sinceBootMs() / 1000) * 1000;
    await writeNumbers(this.#dir, renewalFile, [untilMs, renewedMs]).catch(logUnexpected);
    await writeNumbers(this.#dir, "lease", [untilMs]);
  }

  #launch(uuid: string): WatchdogProcess {
    const { file, argv, script } = this.#findProgram();
    const program = openSync(script, "r");
    const log = openSync(join(this.#dir.path, "watchdog.log"), "a", 0o600);
    const daemon = processState(process.pid)?.startTime ?? "";
    const order = ["--watches", uuid, "--until", String(this.#untilMs), "--for", String(process.pid), daemon];
    try {
      const child = spawn(file, [...argv, ...order], {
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

/** Returns whether the latest process runs without a deadline. It must never get one: its guard sleeps forever. */
export async function hasNoDeadline(dir: RunDir): Promise<boolean> {
  const text = await readFile(join(dir.path, "lease"), "latin1").catch(recover("", "ENOENT"));
  return text.startsWith(`${noDeadlineMs} `);
}

/** Returns the deadline of the latest process, and when it was written. Null if it has none, or that is unknown. */
export async function readDeadline(dir: RunDir): Promise<Pick<Sighting, "untilMs" | "renewedMs"> | null> {
  const [untilMs] = await readNumbers(dir, "lease");
  if (untilMs === undefined || untilMs >= noDeadlineMs) return null;
  // Ignore the renewal time of an earlier deadline, which could suggest a false violation. That of a later deadline
  // only weakens the check.
  const [recordedUntilMs = 0, renewedMs] = await readNumbers(dir, renewalFile);
  return renewedMs === undefined || recordedUntilMs < untilMs ? { untilMs } : { untilMs, renewedMs };
}

/**
 * Writes the numbers twice, in place and always with the same length: a reader gets the old ones, the new ones, or a
 * text that it recognises as incomplete.
 */
async function writeNumbers(dir: RunDir, name: string, numbers: readonly number[]): Promise<void> {
  const text = numbers.map((number) => String(number).padStart(15, "0")).join(",");
  const flag = constants.O_RDWR | constants.O_CREAT;
  await writeFile(join(dir.path, name), `${text} ${text}\n`, { flag, mode: 0o600 });
}

/** Returns no numbers if the file is unreadable or incomplete. */
async function readNumbers(dir: RunDir, name: string): Promise<readonly number[]> {
  const text = await readFile(join(dir.path, name), "latin1").catch(fallBack("", "absent"));
  return /^([\d,]+) \1\n/.exec(text)?.[1]?.split(",").map(Number) ?? [];
}

/** Returns the pid of the process that the watchdog killed; null if it killed none. */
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
