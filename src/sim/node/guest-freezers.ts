/**
 * The freezers of simulated guests, with the steps of `drivers/supervision/freezer.ts`. Their state outlives the
 * daemon.
 */

import { longestFreezeMs } from "../../base/time-limits.ts";
import type { FreezePermit } from "../../core/state-machine/model/records.ts";
import type { FreezerRequest, Request } from "../../core/worker/vms/event.ts";
import type { Process } from "./host.ts";
import type { SimulatedNode } from "./node.ts";
import type { Waiting } from "./virtual-vms.ts";

export interface SimulatedFreezer {
  permit: FreezePermit | null;
  /** Since when the guest is frozen, by the clock of its machine; null if it is not. */
  frozenMs: number | null;
}

/** The time until a daemon notices a freeze, until the keepers confirm a deadline, and from the check to the thaw. */
const noticeMs = { least: 1, most: 500 };
const confirmMs = { least: 5, most: 200 };
const thawMs = { least: 1, most: 50 };

export function isAboutFreezer(request: Request): request is FreezerRequest {
  return ["permit-freeze", "forbid-freeze", "freeze", "thaw"].includes(request.kind);
}

export function isFrozen(process: Process | undefined): boolean {
  return process?.freezer?.frozenMs != null;
}

export class GuestFreezers {
  /** While set, the kernel confirms no freeze. */
  isStuck = false;
  readonly #node: SimulatedNode;
  /** The daemon that knows of the present freeze of a process. */
  readonly #reportedTo = new WeakMap<Process, number>();

  constructor(node: SimulatedNode) {
    this.#node = node;
  }

  perform(request: FreezerRequest, waiting: Waiting): void {
    const { host } = this.#node;
    const process = host.processes.get(request.uuid);
    if (process?.exit !== null || process.freezer === null) return waiting.failed("it is gone");
    switch (request.kind) {
      case "permit-freeze":
      case "forbid-freeze":
        process.freezer.permit = request.kind === "permit-freeze" ? request.permit : null;
        return waiting.done();
      case "freeze":
        if (!isFrozen(process) && !this.freeze(process)) return this.#kill(process, waiting);
        this.#report(process);
        return waiting.done();
      case "thaw":
        return this.#beginThaw(process, process.freezer, request.untilMs, waiting);
    }
  }

  /** Returns false if the guest must be killed instead. */
  freeze(process: Process): boolean {
    const { host, clock, world, chance } = this.#node;
    const { freezer, uuid } = process;
    if (freezer?.permit == null) return false;
    if (freezer.frozenMs !== null) return true;
    const isLate = clock.localMs() > (process.untilMs ?? 0) + freezer.permit.confirmMs;
    if (isLate || process.isOverdue || host.hangsInKernel || this.isStuck) return false;
    const frozenMs = clock.localMs();
    freezer.frozenMs = frozenMs;
    host.volumes.advance(uuid);
    host.images.rest(uuid);
    process.pause.stop("lease-end");
    this.#reportedTo.delete(process);
    world.scheduler.after(chance.between(noticeMs.least, noticeMs.most), () =>
      this.#node.enter(() => this.#report(process)),
    );
    world.scheduler.after(longestFreezeMs, () => {
      if (process.exit === null && freezer.frozenMs === frozenMs) host.end(uuid, "lease-expired");
    });
    return true;
  }

  /** What `cluster recover` does to the guests of its machine (`daemon/host/end-vms.ts`). */
  endOutdated(): void {
    const { host, clock } = this.#node;
    for (const process of host.alive()) {
      if (process.freezer === null) continue;
      process.freezer.permit = null;
      if (isFrozen(process) || clock.localMs() >= (process.untilMs ?? Infinity))
        host.end(process.uuid, "lease-expired");
    }
  }

  /** Called when a daemon adopts the process, and so learns whether it is frozen. */
  noteAdoption(process: Process): void {
    if (isFrozen(process)) this.#reportedTo.set(process, this.#node.incarnation);
  }

  #report(process: Process): void {
    const { incarnation, parts } = this.#node;
    if (process.exit !== null || !isFrozen(process) || this.#reportedTo.get(process) === incarnation) return;
    this.#reportedTo.set(process, incarnation);
    parts?.executor.handle({ kind: "frozen", uuid: process.uuid });
  }

  /** The daemon may stand still or die between any two of these steps. */
  #beginThaw(process: Process, freezer: SimulatedFreezer, untilMs: number, waiting: Waiting): void {
    const node = this.#node;
    node.host.renew(process.uuid, untilMs);
    freezer.permit = null;
    node.later(node.chance.between(confirmMs.least, confirmMs.most), () => {
      if (node.clock.localMs() >= (process.untilMs ?? 0)) return this.#kill(process, waiting);
      node.later(node.chance.between(thawMs.least, thawMs.most), () => {
        if (process.exit !== null) return waiting.failed("it is gone");
        this.thaw(process);
        waiting.done();
      });
    });
  }

  thaw(process: Process): void {
    const { host } = this.#node;
    const { uuid, freezer, pause } = process;
    if (freezer !== null) freezer.frozenMs = null;
    host.checkRunsOnce(uuid, process.name);
    host.volumes.advance(uuid);
    pause.resumeAfter("renewal");
    if (!pause.has("user")) host.images.begin(uuid);
  }

  #kill(process: Process, waiting: Waiting): void {
    const { host } = this.#node;
    if (process.exit === null && !host.hangsInKernel) host.end(process.uuid, "lease-expired");
    waiting.failed("it was not done in time");
  }
}
