/**
 * Freezes and thaws the process of one VM, together with its watchdog and its guard (`spec/Freeze.tla`).
 *
 * At the deadline, these two keepers freeze the cgroup of the guest if the file `freezer` permits it. If it does not,
 * or the kernel does not confirm the freeze in time, they kill the guest. They then hold it: they kill it if anybody
 * thaws it, or after `longestFreezeMs`. A new deadline in `lease` ends the hold.
 *
 * Only the daemon thaws, and it may stand still between its look at the clock and the thaw. So a thaw first replaces
 * the permission, and waits until both keepers have confirmed a deadline that lies ahead. If that deadline passes, they
 * or the timer of the guard kill the guest, and a late thaw finds nothing. A daemon that dies during a thaw leaves the
 * same behind.
 *
 *     cgroup                        the directory of the cgroup, from the start of the process on
 *     freezer                       `EPOCH CONFIRM_MS HOLD_MS CGROUP`, or `thawing`; absent: no permission
 *     watchdog.until, guard.until   the deadline that each keeper has confirmed
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../base/errors.ts";
import { SerialQueue } from "../../base/serial-queue.ts";
import { longestFreezeMs } from "../../base/time-limits.ts";
import { titleOf } from "../../base/workload-name.ts";
import type { FreezePermit } from "../../core/state-machine/model/records.ts";
import { fallBack, ignore, tryOr } from "../../base/os/expected-errors.ts";
import { writeWhole } from "../../base/os/whole-file.ts";
import { sinceBootMs } from "../boot-clock.ts";
import type { RunDir, VmFreezer, VmIdentity } from "../driver.ts";
import { GuestCgroup } from "../guest-cgroup.ts";
import type { VmControl } from "../mechanism.ts";
import { forTemporary, removeTree } from "../disks/permits/destructive-calls.ts";
import { readText, writeJson } from "../run-directory.ts";
import { isRunning, signalKnown } from "../vm-process.ts";
import { readDeadline } from "./lease-file.ts";
import { removeGuestCgroup } from "../../base/os/cgroups.ts";

const pollMs = 10;
/** A keeper that is silent for so long is stopped, or frozen with its unit of systemd. */
const confirmThawMs = 10_000;
/** The guest is paused at most so long before its deadline. QEMU then has time to flush its disks. */
const longestLeadMs = 1_000;

/** Gives a process that has just started a cgroup, if this machine has a freezer. */
export async function prepareFreezer(identity: VmIdentity, dir: RunDir): Promise<void> {
  const cgroup = await GuestCgroup.make(identity);
  if (cgroup !== null) await writeLine(dir, "cgroup", cgroup.path);
}

export function hasFreezer(dir: RunDir): boolean {
  return readLine(dir, "cgroup") !== "";
}

/** Removes the cgroup of a process that has ended. */
export function removeFreezer(dir: RunDir): void {
  removeGuestCgroup(readLine(dir, "cgroup"));
}

interface Parts {
  readonly identity: VmIdentity;
  readonly dir: RunDir;
  readonly control: Pick<VmControl, "pauseForLease" | "endLeasePause">;
  /** Gives both keepers a deadline. */
  readonly renew: (untilMs: number) => Promise<void>;
}

export class Freezer implements VmFreezer {
  onFrozen: () => void = () => undefined;
  readonly #parts: Parts;
  readonly #cgroup: GuestCgroup;
  readonly #queue = new SerialQueue();
  #permit: FreezePermit | null;
  #isFrozen: boolean;
  #isThawing = false;
  #untilMs = 0;
  #pauseTimer: NodeJS.Timeout | undefined;

  private constructor(parts: Parts, path: string) {
    this.#parts = parts;
    this.#cgroup = new GuestCgroup(path, parts.identity.pid);
    const [, epoch, confirmMs] = /^(\d+) (\d+) /.exec(readLine(parts.dir, "freezer")) ?? [];
    this.#permit = epoch === undefined ? null : { epoch: Number(epoch), confirmMs: Number(confirmMs) };
    this.#isFrozen = this.#cgroup.isFrozen;
  }

  /** Returns undefined if the process has no cgroup of its own. */
  static of(parts: Parts): Freezer | undefined {
    const path = readLine(parts.dir, "cgroup");
    return path === "" ? undefined : new Freezer(parts, path);
  }

  get permit(): FreezePermit | null {
    return this.#permit;
  }

  get isFrozen(): boolean {
    return this.#isFrozen;
  }

  /** Notices what others have done: reports a freeze, and kills a guest that was thawed by force. */
  check(): void {
    if (this.#isThawing) return;
    if (!this.#isFrozen) {
      this.#isFrozen = this.#cgroup.isFrozen;
      if (this.#isFrozen) this.onFrozen();
    } else if (!this.#cgroup.isHeld && isRunning(this.#parts.identity)) {
      this.#isFrozen = false;
      void this.kill(sinceBootMs());
    }
  }

  allow(permit: FreezePermit): Promise<void> {
    return this.#queue.run(async () => {
      if (!this.#cgroup.hasGuest) await this.#cgroup.enter();
      if (!this.#cgroup.hasGuest) throw this.#failure("is not in its cgroup");
      const { epoch, confirmMs } = permit;
      await writeLine(this.#parts.dir, "freezer", `${epoch} ${confirmMs} ${longestFreezeMs} ${this.#cgroup.path}`);
      this.#permit = permit;
      this.#planPause();
    });
  }

  forbid(): Promise<void> {
    return this.#queue.run(async () => {
      this.#permit = null;
      this.#planPause();
      await removeTree(forTemporary, join(this.#parts.dir.path, "freezer"));
    });
  }

  async freeze(): Promise<void> {
    this.check();
    if (this.#isFrozen) return;
    const untilMs = (await readDeadline(this.#parts.dir))?.untilMs ?? 0;
    const endMs = Math.min(untilMs, sinceBootMs()) + (this.#permit?.confirmMs ?? -Infinity);
    if (sinceBootMs() < endMs) {
      this.#parts.control.pauseForLease?.();
      this.#cgroup.setFrozen(true);
    }
    for (this.check(); !this.#isFrozen; this.check()) {
      if (sinceBootMs() >= endMs) throw await this.#giveUp("was not frozen in time");
      await delay(pollMs);
    }
  }

  thaw(untilMs: number): Promise<void> {
    return this.#queue.run(async () => {
      const frozenSinceMs = (await readDeadline(this.#parts.dir))?.untilMs ?? 0;
      this.#permit = null;
      try {
        await this.#parts.renew(untilMs);
        await writeLine(this.#parts.dir, "freezer", "thawing");
        this.#isThawing = true;
        if (!(await this.#awaitKeepers(Math.min(untilMs, sinceBootMs() + confirmThawMs))))
          throw this.#failure("was not thawed: its watchdog or its guard has not confirmed the new deadline");
        this.#cgroup.setFrozen(false);
        this.#isFrozen = false;
      } catch (error) {
        await this.kill();
        throw error;
      } finally {
        this.#isThawing = false;
      }
      this.#parts.control.endLeasePause?.(sinceBootMs() - frozenSinceMs);
    });
  }

  /** Returns true when the deadlines of both keepers lie ahead. Neither can then act on an earlier one. */
  async #awaitKeepers(endMs: number): Promise<boolean> {
    const { dir, identity } = this.#parts;
    while (isRunning(identity) && sinceBootMs() < endMs) {
      const confirmed = await Promise.all(["watchdog.until", "guard.until"].map((file) => readText(dir, file)));
      if (confirmed.every((untilMs) => Number(untilMs) > sinceBootMs())) return true;
      await delay(2 * pollMs);
    }
    return false;
  }

  /** Must be called when the keepers have got a deadline. */
  noteDeadline(untilMs: number): void {
    this.#untilMs = Math.max(this.#untilMs, untilMs);
    this.#planPause();
    const isAhead = this.#untilMs - sinceBootMs() > this.#leadMs;
    if (isAhead && !this.#isFrozen && !this.#cgroup.isHeld) this.#parts.control.endLeasePause?.(0);
  }

  get #leadMs(): number {
    return Math.min(longestLeadMs, this.#permit?.confirmMs ?? 0);
  }

  #planPause(): void {
    clearTimeout(this.#pauseTimer);
    if (this.#permit === null || this.#untilMs === 0 || this.#isFrozen) return;
    const leftMs = Math.min(this.#untilMs - this.#leadMs - sinceBootMs(), 2 ** 31 - 1);
    this.#pauseTimer = setTimeout(() => this.#parts.control.pauseForLease?.(), Math.max(0, leftMs)).unref();
  }

  /** Kills the guest as a keeper does, so its end counts as that of its lease. `ranMs`: it has run until then. */
  async kill(ranMs?: number): Promise<void> {
    const { dir, identity } = this.#parts;
    if (!isRunning(identity)) return;
    const record = writeJson(dir, "fenced.json", { pid: identity.pid, atMs: ranMs }).catch(
      ignore("absent", "disk-full"),
    );
    // A guest that may run is killed first. A frozen one may have a new deadline: only the note then explains its end.
    const recorded = Promise.race([record, delay(10 * pollMs)]);
    if (this.#isFrozen) await recorded;
    signalKnown(identity, "SIGKILL");
    await recorded;
  }

  close(): void {
    this.#permit = null;
    clearTimeout(this.#pauseTimer);
  }

  async #giveUp(what: string): Promise<UserError> {
    await this.kill();
    return this.#failure(what);
  }

  #failure(what: string): UserError {
    return new UserError("DRIVER_FAILED", `${titleOf(this.#parts.identity.name)} ${what}`, {
      next: "Test the freezer of this worker with `blixard cluster validate`.",
    });
  }
}

function readLine(dir: RunDir, file: string): string {
  return tryOr(() => readFileSync(join(dir.path, file), "utf8").trim(), fallBack("", "absent"));
}

function writeLine(dir: RunDir, file: string, line: string): Promise<void> {
  return writeWhole(join(dir.path, file), `${line}\n`, "volatile", join(dir.path, `${file}.new`));
}
