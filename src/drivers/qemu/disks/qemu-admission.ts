/**
 * Keeps a QEMU from writing a volume in Ceph until the cluster knows its addresses, and so can fence it. QEMU starts
 * with its guest paused. All commands pass `guard`, so no part of the driver can resume the guest too early, or after
 * Ceph has fenced it. Files in the run directory tell a later daemon the state of the admission.
 */

import { existsSync } from "node:fs";
import { appendFile } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import type { PauseReasons } from "../../../core/state-machine/model/vms/pause-reasons.ts";
import type { RunDir, VmAdmission, VmIdentity } from "../../driver.ts";
import { fencedReason } from "../../end-reason.ts";
import { readTail } from "../../log-tail.ts";
import { readExit, readJson, uuidOf, writeJson } from "../../run-directory.ts";
import { findVmProcess, isRunning, signalKnown } from "../../vm-process.ts";
import type { QmpEvent } from "../qmp-client.ts";
import type { AskQemu } from "../qmp-commands.ts";

type ProcessId = Pick<VmIdentity, "pid" | "startTime">;

const files = { awaited: "admission.json", admitted: "admitted.json" } as const;

/** The commands with which QEMU writes the volume, or lets its guest do so. */
const writingCommands: ReadonlySet<string> = new Set(["cont", "block_resize", "human-monitor-command"]);

/** Ceph answers a client on its blocklist with ESHUTDOWN. QEMU records only the text of the error. */
const fencedEvent = /"BLOCK_IO_ERROR".*"reason": ?"Cannot send after [a-z ]+ shutdown"/;

/** Records that the next QEMU in this directory needs an admission, and opens the volume `connections` times. */
export function awaitAdmission(dir: RunDir, connections: number): Promise<void> {
  return writeJson(dir, files.awaited, { connections });
}

/** Whether the last QEMU of this directory was started on a volume in Ceph. */
export function usesCephVolume(dir: RunDir): boolean {
  return existsSync(join(dir.path, files.awaited));
}

/** Returns the addresses of the last QEMU if it has closed its volume in order. Throws if it may still run. */
export async function closedAddresses(dir: RunDir): Promise<readonly string[]> {
  const alive = findVmProcess(uuidOf(dir), dir.path);
  if (alive !== null) throw new UserError("WRONG_STATE", `the VM still runs as process ${alive.pid}`);
  // QEMU exits with 0 only after all its requests have ended.
  if ((await readExit(dir))?.code !== 0) return [];
  const { addresses } = (await readJson(dir, files.admitted)) ?? {};
  return Array.isArray(addresses) ? addresses.map(String) : [];
}

export class QemuAdmission implements VmAdmission {
  readonly #dir: RunDir;
  readonly #process: ProcessId;
  readonly #untilOpen: () => Promise<unknown>;
  readonly #pause: PauseReasons;
  #hasReadEvents = false;

  /** `untilOpen` resolves when QEMU answers, which it does only after it has opened the volume. */
  constructor(dir: RunDir, process: ProcessId, pause: PauseReasons, untilOpen: () => Promise<unknown>) {
    this.#dir = dir;
    this.#process = process;
    this.#untilOpen = untilOpen;
    this.#pause = pause;
    if (!existsSync(join(dir.path, files.admitted))) pause.add("awaits-admission");
  }

  get isAdmitted(): boolean {
    return !this.#pause.has("awaits-admission");
  }

  async connections(): Promise<number> {
    await this.#untilOpen();
    return Number((await readJson(this.#dir, files.awaited))?.["connections"]);
  }

  async admit(addresses: readonly string[]): Promise<void> {
    // If this QEMU has ended, the run directory may already belong to the next one.
    if (!isRunning(this.#process)) throw new UserError("WRONG_STATE", "its process has ended");
    await writeJson(this.#dir, files.admitted, { addresses });
    this.#pause.end("admit");
  }

  /** Wraps `ask` so that it refuses writing commands while QEMU is not admitted or may be fenced. */
  guard(ask: AskQemu): AskQemu {
    return async (command, ...rest) => {
      const refusal = writingCommands.has(command) ? this.#refusal() : null;
      return refusal === null ? ask(command, ...rest) : { kind: "refused", text: refusal };
    };
  }

  #refusal(): string | null {
    if (!this.isAdmitted) return "the cluster has not admitted it as the writer of its disk";
    return this.#hasReadEvents && !this.#pause.has("fenced") ? null : "Ceph may have put it on its blocklist";
  }

  /** Must be called with every event of QEMU. */
  noteEvent(event: QmpEvent): void {
    if (fencedEvent.test(JSON.stringify(event))) void this.#end();
  }

  /** Must be called when events may have been missed. Until the first call, the guest cannot continue. */
  async readEvents(): Promise<void> {
    if (fencedEvent.test((await readTail(this.#dir, "events.out")).text)) await this.#end();
    this.#hasReadEvents = true;
  }

  /** Kills a fenced QEMU, because its guest may already run elsewhere. */
  async #end(): Promise<void> {
    if (this.#pause.has("fenced")) return;
    this.#pause.add("fenced");
    await appendFile(join(this.#dir.path, "driver.log"), `${fencedReason}\n`).catch(ignore("disk-full"));
    signalKnown(this.#process, "SIGKILL");
  }
}
