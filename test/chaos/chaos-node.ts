/** A daemon on its own simulated host with a small disk, and the faults that can be injected into it. */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, existsSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";

import { eventually } from "../system/support/eventually.ts";
import { guestsIn } from "../system/support/evidence.ts";
import { killIfThere } from "../system/support/own-processes.ts";
import { type LaunchOptions, TestNode } from "../system/support/test-node.ts";
import type { Hosts } from "./hosts.ts";
import type { NodeFaultKind } from "./schedule.ts";

const fakeTime = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1";

/** Clock faults: an offset in seconds, and the rate of the clock. */
const skews = ["+3600 x1.02", "-86400 x0.98", "+0 x1.05", "-5 x0.95"];

export const canSkewClocks = existsSync(fakeTime);

/** System calls that make data durable. `pwritev` is included because the log file is opened with O_DSYNC. */
const syncs = "fsync,fdatasync,pwritev";

export class ChaosNode extends TestNode {
  readonly host: number;
  readonly #under: readonly string[];
  readonly #disk: string;
  /** True while a fault affects the node. */
  hasFault = false;
  /** True if the disk has failed since the last start. The daemon may then stop at any time. */
  hasDiskFault = false;
  /** True if the node was removed from the cluster. */
  removed = false;

  /** `disk` is a directory on a small file system. */
  constructor(host: number, hosts: Hosts, directory: string, disk: string) {
    super(`n${host}`, hosts.address(host), directory, join(disk, "data"));
    this.host = host;
    this.#under = hosts.under(host);
    this.#disk = disk;
    this.launchOptions = this.#normalLaunch;
  }

  /** The owner of a connection from another host cannot be determined. */
  get #normalLaunch(): LaunchOptions {
    return { under: this.#under, flags: ["--open"] };
  }

  /** Whether the daemon has ended because it was removed. Its log may also tell of the removal of other nodes. */
  get hasEndedRemoved(): boolean {
    return /^stopped: removed from the cluster|^ *code +REMOVED/m.test(this.log);
  }

  get #hasEndedByDisk(): boolean {
    return this.hasDiskFault && /DISK_(FULL|FAILED)/.test(this.log);
  }

  /** Injects a fault for `forMs`, then makes sure that the node runs. Returns null, or why that was not possible. */
  async injectFault(kind: NodeFaultKind, forMs: number, lot: number): Promise<string | null> {
    this.hasFault = true;
    try {
      await this.#applyFault(kind, forMs, lot);
      return null;
    } catch (error) {
      // A daemon ends some time after a fault of its disk or its removal, so the next fault may be too late.
      if (this.isUp || !(this.#hasEndedByDisk || this.hasEndedRemoved)) throw error;
      return "it had ended";
    } finally {
      await this.recover();
      this.hasFault = false;
    }
  }

  async #applyFault(kind: NodeFaultKind, forMs: number, lot: number): Promise<void> {
    switch (kind) {
      case "kill":
        await this.kill9();
        return pass(forMs);
      case "stop":
        await this.stop();
        return pass(forMs);
      case "pause":
        this.pause();
        await pass(forMs);
        return this.resume();
      case "pause-vms": {
        // Stops the processes of its VMs and, in half of the cases, also the daemon that should end them.
        const guests = guestsIn(this.#disk).map(({ pid }) => pid);
        if (lot < 0.5) this.pause();
        for (const pid of guests) killIfThere(pid, "SIGSTOP");
        await pass(forMs);
        for (const pid of guests) killIfThere(pid, "SIGCONT");
        return lot < 0.5 ? this.resume() : undefined;
      }
      case "clock-skew":
        await this.kill9();
        this.launchOptions = {
          ...this.#normalLaunch,
          environment: { LD_PRELOAD: fakeTime, FAKETIME: skews[Math.floor(lot * skews.length)] ?? "" },
        };
        return;
      case "full-disk":
        this.hasDiskFault = true;
        return this.#fillDisk(forMs);
      case "fsync-error":
        this.hasDiskFault = true;
        return this.#inject(`inject=${syncs}:error=EIO`, forMs);
      case "slow-disk":
        return this.#inject(`inject=${syncs}:delay_enter=150000`, forMs);
    }
  }

  /** Starts the node if it is not running. A wrong clock stays wrong until the next start. */
  async recover(): Promise<void> {
    rmSync(join(this.#disk, "filler"), { force: true });
    if (this.removed || this.isUp) return;
    this.hasDiskFault = false;
    try {
      await this.start();
    } catch (error) {
      // A node that was removed in the meantime reports this and exits.
      if (!this.isUp && this.hasEndedRemoved) this.removed = true;
      else throw error;
    }
    this.launchOptions = this.#normalLaunch;
  }

  /** Restarts a node that stopped because of its disk, as it must. Returns false if there was another reason. */
  async heal(): Promise<boolean> {
    if (!this.#hasEndedByDisk) return false;
    this.hasFault = true;
    await this.recover().finally(() => (this.hasFault = false));
    return true;
  }

  async #fillDisk(forMs: number): Promise<void> {
    const file = openSync(join(this.#disk, "filler"), "w");
    const block = Buffer.alloc(1 << 20);
    try {
      for (;;) writeSync(file, block);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
    } finally {
      closeSync(file);
    }
    await pass(forMs);
  }

  /** Attaches strace for a time, which changes the results of system calls. */
  async #inject(what: string, forMs: number): Promise<void> {
    const args = ["-f", "-q", "-o", "/dev/null", "-e", `trace=${syncs}`, "-e", what, "-p", String(this.pid)];
    const tracer = spawn("strace", args, { stdio: "ignore", cwd: this.#disk });
    await pass(forMs);
    await detached(tracer);
  }
}

/** strace may hang when the daemon exits meanwhile. It then keeps the daemon a zombie, whose end nobody learns. */
async function detached(tracer: ChildProcess): Promise<void> {
  const hasEnded = (): boolean => tracer.exitCode !== null || tracer.signalCode !== null;
  tracer.kill("SIGINT");
  await eventually(hasEnded, 10_000, "the tracer lets go").catch(() => tracer.kill("SIGKILL"));
  await eventually(hasEnded, 60_000, "the tracer has ended");
}

/** Waits for a fixed time, because a fault has a duration. */
export function pass(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
