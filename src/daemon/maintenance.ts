/** Connects live drains, rounds of maintenance and the shutdown of the machine to this daemon. */

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { drainOf } from "../core/state-machine/model/placement/drain-record.ts";
import { DepartureLoop } from "../core/loops/departure-loop.ts";
import { RoundLoop } from "../core/loops/round-loop.ts";
import { drainTimeMs, ShutdownDrain, wholeShutdownMs } from "../core/loops/shutdown-drain.ts";
import type { PeerTransport } from "../transport/peers/transport.ts";
import { presentBoot } from "../drivers/present-boot.ts";
import type { Ports } from "./host/daemon-ports.ts";
import { CommandDirectory } from "./host/machine-commands.ts";
import type { InForce } from "./host/reload.ts";
import { promiseOf } from "./host/task-promise.ts";
import type { Leases } from "./leases/leases.ts";
import { surveyMembers, type SurveyParts } from "./services/cluster/member-survey.ts";
import type { LocalExecutor } from "./worker/local-executor.ts";
import { briefMs } from "../base/time-limits.ts";
import { allVoters } from "../core/raft/configuration.ts";
import { configurationInForce } from "../core/raft/state.ts";
import { stayWhileNeeded } from "../core/loops/shutdown-stay.ts";
import { stackOf } from "./host/stack.ts";
import { BootReport } from "../core/loops/boot-report.ts";

export interface MaintenanceParts extends SurveyParts, Ports<"self" | "state" | "requests" | "clock" | "log"> {
  readonly inForce: InForce;
  readonly identity: { readonly epoch: number };
  readonly executor: LocalExecutor;
  readonly leases: Leases;
  readonly transport: () => PeerTransport;
}

/** Time for the guests that stay to shut down, unless they have a stop timeout. */
export const shutdownGraceMs = 120_000;

export class Maintenance {
  readonly #parts: MaintenanceParts;
  readonly #departures: DepartureLoop;
  readonly #round: RoundLoop;
  readonly #shutdown: ShutdownDrain;
  readonly #bootReport: BootReport;
  #phase: "running" | "draining" | "ending" | "staying" = "running";

  constructor(given: MaintenanceParts) {
    const parts = (this.#parts = { ...given, log: given.log.for("maintenance") });
    const { executor, leases, groupMember, inForce, identity } = parts;
    const hasLease = (): boolean => leases.worker.mayRun() && executor.leased.known();
    const departures = (this.#departures = new DepartureLoop({
      ...parts,
      sessionId: randomUUID(),
      mayRun: hasLease,
      guestOf: (vm) => executor.guestOf(vm),
      isReachable: (node) => parts.transport().connected(node),
    }));
    this.#round = new RoundLoop({
      ...parts,
      sessionId: randomUUID(),
      boot: presentBoot(),
      hasLease,
      departures,
      leadingTerm: () => (groupMember.raft.role === "Leader" ? groupMember.raft.currentTerm : null),
      settings: () => inForce.config,
      commands: new CommandDirectory(inForce.config.dataDir, inForce.config.name, () => identity.epoch),
      survey: () => surveyMembers(parts),
    });
    this.#bootReport = new BootReport({ ...parts, sessionId: randomUUID(), boot: presentBoot(), hasLease });
    const isServing = (): boolean => hasLease() && groupMember.raft.leader !== null;
    this.#shutdown = new ShutdownDrain({ ...parts, sessionId: randomUUID(), isServing, departures, sleep });
  }

  /** What other nodes must know before they stop, or begin a maintenance round. */
  get status() {
    const { maintenanceRun, rebootCommand } = this.#parts.inForce.config;
    const stopping = this.#phase !== "running" || this.#round.isRebooting;
    const isLeaving = this.#phase === "draining" || this.#phase === "ending";
    const endingGuests = isLeaving ? this.#parts.executor.shutdown.guests : [];
    return { stopping, endingGuests, boot: presentBoot(), mayRun: maintenanceRun, mayReboot: rebootCommand !== null };
  }

  /** Must be called periodically. */
  maintain(): void {
    if (this.#phase === "draining") this.#letGuestsLeave();
    if (this.#phase === "running" || this.#phase === "draining") this.#departures.passTime();
    if (this.#phase !== "running") return;
    this.#round.passTime();
    this.#shutdown.passTime();
    this.#bootReport.passTime();
  }

  /** Does nothing until the drain is applied, or a scheduled backup that this interrupts would count as failed. */
  #letGuestsLeave(): void {
    const { self, state, executor } = this.#parts;
    if (drainOf(state().workers.get(self)) !== undefined) executor.letGuestsLeave();
  }

  /** Returns whether the VMs must leave or end before the daemon stops. */
  mustLeave(isMachineStopping: boolean): boolean {
    return this.#round.isRebooting || (isMachineStopping && this.#parts.inForce.config.drainOnShutdown);
  }

  /** Delays the shutdown of this machine until neither its own guests nor those of other workers need it. */
  async prepareShutdown(): Promise<void> {
    const { groupMember, executor, transport, clock, log } = this.#parts;
    const endMs = clock() + wholeShutdownMs;
    if (this.mustLeave(true))
      await this.#leave(endMs).catch((error: unknown) =>
        log.error("the VMs did not end in order", { error: stackOf(error) }),
      );
    this.#phase = "staying";
    executor.shutdown.begin();
    const stay = stayWhileNeeded(endMs - clock(), {
      ...this.#parts,
      voters: () => allVoters(configurationInForce(groupMember.raft).configuration).map(({ id }) => id),
      survey: () => surveyMembers(this.#parts, briefMs),
      isReachable: (node) => transport().connected(node),
      sleep,
    });
    await promiseOf(stay);
  }

  /** Moves the VMs away live, and shuts the others down. They start again after the boot. */
  async #leave(endMs: number): Promise<void> {
    const { self, state, inForce, executor, clock, log } = this.#parts;
    this.#phase = "draining";
    log.info("the machine shuts down, so its VMs move away");
    const reason = await promiseOf(this.#shutdown.drain(drainTimeMs(state(), self, inForce.config.shutdownTimeoutMs)));
    this.#phase = "ending";
    log.info("the drain has ended, and the remaining VMs shut down", { reason });
    await executor.shutdown.endVms(shutdownGraceMs, {
      mostMs: endMs - clock(),
      onEnd: (uuid, killedAfterMs) => {
        if (killedAfterMs !== null)
          log.warn("a guest did not shut down in time, and was killed; see --stop-timeout", { uuid, killedAfterMs });
        return promiseOf(this.#shutdown.reportEnd(uuid, killedAfterMs));
      },
    });
  }
}
