/** The QEMU of this machine: keeps the record of the worker up to date, and gives each guest its processor. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import { briefMs } from "../../base/time-limits.ts";
import { commonModel, getsHostModel } from "../../core/state-machine/decisions/vms/processor.ts";
import {
  hostModel,
  isSameQemu,
  type MachineExtra,
  machineExtras,
  type WorkerQemu,
} from "../../core/state-machine/model/vms/qemu-record.ts";
import { wantsReplica } from "../../core/state-machine/model/disks/volume-record.ts";
import { levelOf, zeroTrimLevel } from "../../core/state-machine/model/level.ts";
import { GrowingPauses } from "../../base/backoff.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import { getVm } from "../../core/state-machine/state/query.ts";
import type { Ports } from "../host/daemon-ports.ts";
import { promiseOf } from "../host/task-promise.ts";
import { OwnSession } from "../../core/loops/own-session.ts";

export interface LocalQemuOptions extends Ports<"self" | "state" | "requests" | "clock" | "log"> {
  /** Quick unless QEMU has changed. Throws `UserError` if it does not answer. */
  readonly describe: () => Promise<WorkerQemu>;
  /** Returns why the kernel cannot enforce firewall rules, or null. */
  readonly firewallObstacle: () => Promise<string | null>;
}

/** Time between two comparisons of the record with this machine. */
const pauseMs = 5_000;

export class LocalQemu {
  readonly #options: LocalQemuOptions;
  readonly #session: OwnSession;
  readonly #refusals = new GrowingPauses(2 * pauseMs, 60 * pauseMs);
  #notBeforeMs = 0;
  /** The last failure of QEMU that was logged. It is asked again every few seconds. */
  #warned = "";

  constructor(options: LocalQemuOptions) {
    this.#options = options;
    this.#session = new OwnSession(options.requests, randomUUID());
  }

  /** Returns the record for a registration; undefined if QEMU does not answer. */
  async describe(): Promise<WorkerQemu | undefined> {
    return this.#record().catch((error: unknown) => void this.#warn(error));
  }

  async #record(): Promise<WorkerQemu> {
    const [described, problem] = await Promise.all([this.#options.describe(), this.#options.firewallObstacle()]);
    this.#warned = "";
    return { ...described, firewall: problem === null ? {} : { problem } };
  }

  /** Returns the extras that a process may have. The target of a live migration (`waits`) gets those of the source. */
  extrasFor(spec: VmSpec, isIncoming: boolean): readonly MachineExtra[] {
    const state = this.#options.state();
    if (isIncoming) return getVm(state, spec.name)?.migration?.extras ?? [];
    // Windows trims only with UNMAP, so a disk with one copy keeps that.
    const trimsByZeros = spec.diskBus === "scsi" && wantsReplica(spec) && levelOf(state) >= zeroTrimLevel;
    return machineExtras.filter((extra) => extra !== "zero-trim" || trimsByZeros);
  }

  /** Returns the processor model for a process. The target of a live migration (`waits`) gets that of the source. */
  async modelFor(spec: VmSpec, isIncoming: boolean): Promise<string> {
    const { state, self } = this.#options;
    if (isIncoming) return getVm(state(), spec.name)?.migration?.model ?? hostModel;
    if (getsHostModel(state(), spec)) return hostModel;
    // If QEMU cannot be queried, start the guest with the host model, even though it then cannot migrate live.
    const own = await this.#options.describe().catch((error: unknown) => void this.#warn(error));
    return own === undefined ? hostModel : commonModel(state(), self, own);
  }

  /** Must be called periodically. The record is missing after an upgrade, and wrong after a change of the machine. */
  maintain(): void {
    const { state, self, clock } = this.#options;
    if (clock() < this.#notBeforeMs) return;
    if (state().workers.get(self)?.drivers.includes("qemu") !== true) return;
    this.#notBeforeMs = Infinity;
    this.#report().then(
      () => (this.#notBeforeMs = clock() + pauseMs),
      (error: unknown) => {
        this.#options.log.debug("the QEMU of this worker is not recorded yet", { error: String(error) });
        this.#notBeforeMs = clock() + pauseMs;
      },
    );
  }

  async #report(): Promise<void> {
    const { state, self: node, clock } = this.#options;
    const qemu = await this.describe();
    if (qemu === undefined || isSameQemu(state().workers.get(node)?.qemu, qemu)) return;
    if (this.#refusals.isPaused(node, clock())) return;
    const reply = await promiseOf(this.#session.submit({ kind: "worker-report", node, qemu }, briefMs));
    if (!reply.ok) this.#refusals.begin(node, clock());
  }

  #warn(error: unknown): void {
    const reason = error instanceof UserError ? error.message : String(error);
    if (reason !== this.#warned)
      this.#options.log.warn("the processor models of QEMU are not known", { error: reason });
    this.#warned = reason;
  }
}
