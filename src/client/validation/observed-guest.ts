/** A VM with the built-in image, which `cluster validate` and `demo` give commands and wait for. */

import { present } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { settlesWithin } from "../../base/time-limits.ts";
import type { VmRecord } from "../../core/state-machine/model/records.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import { realClock } from "../session/clock.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { pollUntil } from "../session/poll.ts";

/** Guards against a hang. An emulated guest on a busy machine needs far less for any step. */
export const stepMs = 600_000;

/** A single attempt can fail because a machine is busy. */
const replicaAttempts = 3;

/** A worker lets a guest try again soon after an error of its disk. A longer pause does not pass by itself. */
const diskPauseMs = 10_000;
const watchEveryMs = 2_000;

export interface Inspection {
  readonly trial: NonNullable<VmRecord["trial"]>;
  /** Whether the watchdog of its last process is alive; undefined if its worker does not answer. */
  readonly hasWatchdog: boolean | undefined;
}

export class ObservedGuest {
  readonly name: string;
  readonly uuid: string;
  /** Its disk has stopped it, so it is of no use for further checks. */
  isStuck = false;
  readonly #daemon: DaemonSession;
  #pausedSinceMs: number | undefined;

  constructor(daemon: DaemonSession, { name, uuid }: Pick<VmView, "name" | "uuid">) {
    this.#daemon = daemon;
    this.name = name;
    this.uuid = uuid;
  }

  /** Throws if another VM has taken the name. Call it before each change, because requests identify VMs by name. */
  async view(): Promise<VmView> {
    const request = { name: this.name, read: { consistent: true } };
    const { vm } = await this.#daemon.read((client, options) => client.vm.get(request, options));
    if (vm?.uuid === this.uuid) return vm;
    throw new UserError("NOT_FOUND", `VM ${this.name} was deleted, and another VM has its name`);
  }

  async inspect(): Promise<Inspection> {
    const { record, run } = await this.#daemon.read((client, options) =>
      client.vm.inspect({ name: this.name }, options),
    );
    const { watchdog } = JSON.parse(run || "{}") as { watchdog?: { alive: boolean } | null };
    return {
      trial: (JSON.parse(record) as VmRecord).trial ?? {},
      hasWatchdog: run === "" ? undefined : watchdog?.alive === true,
    };
  }

  /** Runs a shell script in the guest, and yields what it prints. Throws if it fails. */
  async *stream(script: string, timeoutMs: number, signal?: AbortSignal): AsyncIterable<string> {
    await this.view();
    const request = { name: this.name, argv: ["sh", "-c", script], timeoutMs };
    let errors = "";
    for await (const chunk of this.#daemon.stream((client) => client.vm.exec(request, signal ? { signal } : {}))) {
      errors += chunk.stderr.toString();
      yield chunk.stdout.toString();
      if (chunk.ended && chunk.code === 0) return;
      if (chunk.ended)
        throw new UserError(
          "FAILED",
          `a command in the guest has ended with ${chunk.code}: ${errors.trim().slice(-300)}`,
        );
    }
    throw new UserError("OUTCOME_UNKNOWN", "the daemon has not reported how a command in the guest ended");
  }

  /** Returns what the script prints. A guest that its disk has stopped would never answer, so this watches it. */
  async run(script: string): Promise<string> {
    const abandoned = new AbortController();
    const collect = async (): Promise<string> => {
      let output = "";
      for await (const text of this.stream(script, stepMs, abandoned.signal)) output += text;
      return output.trim();
    };
    const output = collect();
    try {
      while (!(await settlesWithin(watchEveryMs, output))) await this.#checkDisk();
      return await output;
    } catch (error) {
      // The error of a command in a paused guest does not name the cause.
      while (!this.isStuck && (await this.#checkDisk())) await realClock.sleep(watchEveryMs);
      throw error;
    } finally {
      abandoned.abort();
    }
  }

  /** Returns whether the disk has paused the guest for now. A busy cluster must not fail the command in the guest. */
  async #checkDisk(): Promise<boolean> {
    const vm = await this.view().catch(fallBack(null, "UserError"));
    if (vm !== null) this.#requireWorkingDisk(vm);
    return vm !== null && this.#pausedSinceMs !== undefined;
  }

  /** Throws the cause that `vm status` shows. */
  #requireWorkingDisk({ observed, ownerName, status, settings }: VmView): void {
    const { waiting = "", diskStall = "" } = status ?? {};
    const nowMs = realClock.now();
    this.#pausedSinceMs = observed === "paused" && waiting !== "" ? (this.#pausedSinceMs ?? nowMs) : undefined;
    const isPaused = nowMs - (this.#pausedSinceMs ?? nowMs) >= diskPauseMs;
    if (!isPaused && diskStall === "") return;
    this.isStuck = true;
    const where = `in pool ${settings?.storage || "default"} of ${ownerName}`;
    if (!isPaused) throw new UserError("TIMEOUT", `the guest ${where} hangs: ${diskStall}`);
    throw new UserError("DISK_FAILED", `the guest ${where} is paused: ${waiting}`, {
      next: `See the free space with \`blixard pool list\`, and the kernel log of ${ownerName}.`,
    });
  }

  /** Polls until `check` returns a value. */
  until<T>(
    goal: string,
    check: (vm: VmView) => Promise<T | undefined> | T | undefined,
    timeoutMs = stepMs,
  ): Promise<T> {
    const poll = async () => {
      const vm = await this.view();
      const value = await check(vm);
      if (value === undefined && vm.desired === "running") this.#requireWorkingDisk(vm);
      const state = [`${vm.observed} on ${vm.ownerName}`, vm.doing || vm.status?.waiting].filter(Boolean).join(", ");
      return value === undefined ? ({ done: false, state } as const) : ({ done: true, value } as const);
    };
    return pollUntil<T>(poll, {
      goal,
      timeoutMs,
      clock: realClock,
      onState() {},
      next: "See `blixard cluster health`.",
    });
  }

  awaitRunning(): Promise<VmView> {
    return this.until("the guest to run", (vm) => (isRunning(vm) ? vm : undefined));
  }

  /** Returns the name of the worker that has the replica. */
  awaitReplica(): Promise<string> {
    return this.until("the replica to be in sync", async (vm) => {
      const { worker, state } = present(vm.status?.secondCopy ?? undefined, "the VM was created with a replica");
      if (isRunning(vm) && state === "in-sync") return worker;
      const { failures = 0, error } = (await this.inspect()).trial.replica ?? {};
      if (failures < replicaAttempts) return undefined;
      throw new UserError("FAILED", `the replica does not get in sync: ${error}`, {
        next: `${worker} needs qemu-nbd, a writable pool, and disk ports (by default TCP 7200-7299) that ${vm.ownerName} can reach.`,
      });
    });
  }

  awaitFailover(from: string): Promise<VmView> {
    return this.until("the guest to run on another worker", (vm) =>
      vm.ownerName !== from && isRunning(vm) ? vm : undefined,
    );
  }

  async start(): Promise<void> {
    const { name } = await this.view();
    await this.#daemon.write((client, request, options) => client.vm.start({ request, name }, options));
    await this.awaitRunning();
  }

  async stop(): Promise<void> {
    const { name } = await this.view();
    await this.#daemon.write((client, request, options) => client.vm.stop({ request, name, force: true }, options));
    await this.until("the guest to stop", (vm) => hasEnded(vm) || undefined);
  }
}

export function hasEnded({ observed, generation, status }: VmView): boolean {
  return (observed === "failed" || observed === "stopped") && status?.observedGeneration === generation;
}

/** Throws if the guest has ended, because nothing restarts it. */
export function isRunning(vm: VmView): boolean {
  if (!hasEnded(vm)) return vm.observed === "running";
  throw new UserError("DRIVER_FAILED", `the guest does not run on ${vm.ownerName}: ${vm.failure || vm.ended?.how}`);
}
