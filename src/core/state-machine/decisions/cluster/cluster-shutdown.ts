/** Decisions about the shutdown and the startup of the whole cluster (`shutdown-record.ts`). */

import { present, unreachable } from "../../../../base/assert.ts";
import type { Command, WorkerAnswered } from "../../model/commands.ts";
import { accept, type Decision, refuse, type Refused } from "../../model/decision.ts";
import type { ClusterShutdownCommand, ShutdownMachine, ShutdownPhase } from "../../model/cluster/shutdown-record.ts";
import type { ShutdownRecord, ShutdownStep } from "../../model/cluster/shutdown-record.ts";
import { recordEvent } from "../../state/events.ts";
import { awaitedMachines, isShutDown, shutdownOf } from "../../state/shutdown.ts";
import { clusterKey, type ReplicatedState } from "../../state/state.ts";
import { dueStops, liveGuests, unstartedVms } from "./start-order.ts";

export function decideClusterShutdown(
  state: ReplicatedState,
  command: ClusterShutdownCommand,
  index: number,
): Decision {
  const shutdown = shutdownOf(state);
  switch (command.kind) {
    case "cluster-shutdown":
      return decideBegin(state, command.machines, index);
    case "cluster-startup": {
      const isNeeded = shutdown === undefined ? unstartedVms(state).length > 0 : shutdown.phase !== "starting";
      return isNeeded ? beginStartup(state, index) : unchanged;
    }
    case "boot-report": {
      const awaited =
        shutdown?.awaited.filter(({ node, boot }) => node !== command.node || boot === command.boot) ?? [];
      if (shutdown === undefined || awaited.length === shutdown.awaited.length) return unchanged;
      return written(state, { ...shutdown, awaited });
    }
    case "shutdown-step":
      return decideStep(state, command, index);
    default:
      return unreachable(command);
  }
}

/**
 * A shutdown may be requested repeatedly: by each machine, or after another power failure. Machines that are off
 * already stay in `awaited`.
 */
function decideBegin(state: ReplicatedState, machines: readonly ShutdownMachine[], index: number): Decision {
  const shutdown = shutdownOf(state);
  const answering = machines.map(({ node, name, boot }) => ({ node, name, boot }));
  if (shutdown === undefined || shutdown.phase === "starting")
    return written(state, { phase: "stopping", sinceIndex: index, awaited: answering }, "shutdown-begun");
  const silent = shutdown.awaited.filter(({ node }) => machines.every((machine) => machine.node !== node));
  return written(state, { ...shutdown, awaited: [...answering, ...silent] });
}

function beginStartup(state: ReplicatedState, index: number): Decision {
  return written(state, { phase: "starting", sinceIndex: index, awaited: [] }, "startup-begun");
}

function decideStep(state: ReplicatedState, { since, from }: ShutdownStep, index: number): Decision {
  const shutdown = shutdownOf(state);
  if (shutdown === undefined || !isInPhase(state, from, since) || !mayEndPhase(state))
    return refuse("CONFLICT", "shutdown-changed", since);
  if (from === "stopping") return written(state, { ...shutdown, phase: "stopped" }, "shutdown-done");
  return from === "stopped" ? beginStartup(state, index) : written(state, undefined, "startup-done");
}

/** Only the leader knows when a startup has waited long enough. */
export function mayEndPhase(state: ReplicatedState): boolean {
  if (shutdownOf(state)?.phase === "stopping") return liveGuests(state).length === 0 && dueStops(state).length === 0;
  return awaitedMachines(state).length === 0;
}

function isInPhase(state: ReplicatedState, phase: ShutdownPhase, since: number): boolean {
  const shutdown = shutdownOf(state);
  return shutdown?.phase === phase && shutdown.sinceIndex === since;
}

/** Returns the refusal of a command that would start or move a guest during a shutdown, or that comes too late. */
export function shutdownRefusal(state: ReplicatedState, command: Command): Refused | null {
  switch (command.kind) {
    case "vm-stop": {
      const { shutdown: since } = command;
      if (since === undefined || isInPhase(state, "stopping", since)) return null;
      return refuse("CONFLICT", "shutdown-changed", since);
    }
    case "vm-start": {
      const { startup: since, name } = command;
      if (since === undefined) return whileShutDown(state);
      const isDue = isInPhase(state, "starting", since) && state.vms.get(name)?.startsWithCluster === true;
      return isDue ? null : refuse("CONFLICT", "shutdown-changed", since);
    }
    case "vm-create":
      return command.start ? whileShutDown(state) : null;
    case "vm-restart":
    case "vm-migrate":
    case "vm-carry":
    case "vm-reassign":
    case "maintenance-begin":
      return whileShutDown(state);
    // A VM that waits for capacity must not take the capacity of the VMs that ran before the shutdown.
    case "vm-admit":
    case "vm-preempt":
      return shutdownOf(state) === undefined ? null : refuse("WRONG_STATE", "cluster-shut-down");
    default:
      return null;
  }
}

function whileShutDown(state: ReplicatedState): Refused | null {
  return isShutDown(state) ? refuse("WRONG_STATE", "cluster-shut-down") : null;
}

const unchanged = accept({ changed: false } satisfies WorkerAnswered);

function written(state: ReplicatedState, shutdown: ShutdownRecord | undefined, what?: string): Decision {
  const { shutdown: _, ...cluster } = present(state.cluster.get(clusterKey), "the cluster is initialized");
  return accept(
    { changed: true } satisfies WorkerAnswered,
    { table: "cluster", key: clusterKey, record: shutdown === undefined ? cluster : { ...cluster, shutdown } },
    ...(what === undefined ? [] : [recordEvent({ kind: "cluster", what, subject: "guests", node: null, text: "" })]),
  );
}
