/**
 * What the leader does in the shutdown and the startup of the cluster (row W15). Everything follows from the replicated
 * state, except how long a VM has delayed the next ones. A new leader gives each VM that time again.
 */

import { validateCommand } from "../../state-machine/apply.ts";
import { mayEndPhase } from "../../state-machine/decisions/cluster/cluster-shutdown.ts";
import { bootingVms, dueStops, orderOf, unstartedVms } from "../../state-machine/decisions/cluster/start-order.ts";
import type { Command } from "../../state-machine/model/commands.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { startWithinMs } from "../../state-machine/model/placement/reservation.ts";
import { shutdownOf } from "../../state-machine/state/shutdown.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";

type ShutdownDutyCommand = Extract<Command, { kind: "vm-stop" | "vm-start" | "shutdown-step" }>;

/** Thousands of commands at once would keep the leader from sending heartbeats. */
const commandsAtOnce = 100;

export class ShutdownDuty {
  /** By uuid: when this leader first saw the VM on its way up in the startup that began at `#startup`. */
  readonly #bootingSinceMs = new Map<string, number>();
  #startup = 0;

  /** Returns the commands to submit. Each may be repeated. */
  step(state: ReplicatedState, nowMs: number): readonly ShutdownDutyCommand[] {
    const shutdown = shutdownOf(state);
    if (shutdown === undefined) return [];
    const { phase, sinceIndex: since } = shutdown;
    const end = { kind: "shutdown-step", since, from: phase } as const;
    if (phase === "starting") return this.#starts(state, since, nowMs) ?? [end];
    if (mayEndPhase(state)) return [end];
    const due = phase === "stopping" ? dueStops(state).slice(0, commandsAtOnce) : [];
    return due.map(({ spec: { name } }) => ({ kind: "vm-stop", name, force: false, shutdown: since }));
  }

  /** Returns null when the startup is complete. A VM whose start would be refused does not delay the others. */
  #starts(state: ReplicatedState, startup: number, nowMs: number): readonly ShutdownDutyCommand[] | null {
    if (startup !== this.#startup) this.#bootingSinceMs.clear();
    this.#startup = startup;
    const awaited = bootingVms(state).filter((vm) => !this.#isOverdue(vm, nowMs));
    let order = awaited.reduce((least, vm) => Math.min(least, orderOf(vm)), Infinity);
    const commands: ShutdownDutyCommand[] = [];
    for (const vm of unstartedVms(state)) {
      if (orderOf(vm) > order || commands.length === commandsAtOnce) break;
      const command = { kind: "vm-start", name: vm.spec.name, startup } as const;
      if (validateCommand(state, command, 0) !== undefined) continue;
      commands.push(command);
      order = orderOf(vm);
    }
    return commands.length === 0 && awaited.length === 0 ? null : commands;
  }

  #isOverdue({ uuid, spec }: VmRecord, nowMs: number): boolean {
    const sinceMs = this.#bootingSinceMs.get(uuid) ?? nowMs;
    this.#bootingSinceMs.set(uuid, sinceMs);
    return nowMs - sinceMs >= startWithinMs(spec);
  }
}
