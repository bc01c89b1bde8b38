/** Decisions about rounds of maintenance (`round-record.ts`), and about machines that shut down (rows W14, W15). */

import { type Decision, refuse, type Write, written } from "../../model/decision.ts";
import { drainOf, isDrainedBriefly } from "../../model/placement/drain-record.ts";
import type { NodeId, WorkerRecord } from "../../model/records.ts";
import { machineName, roundKey, runningRound } from "../../model/cluster/round-record.ts";
import type { MaintenanceCommand, RoundRecord, RoundSettings, RoundStep } from "../../model/cluster/round-record.ts";
import { recordEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Text } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { decideReturnRefusal, withDrain, withReturn } from "../migrations/origin.ts";
import { decideClusterShutdown } from "./cluster-shutdown.ts";

type Of<Kind extends MaintenanceCommand["kind"]> = Extract<MaintenanceCommand, { kind: Kind }>;

export function decideMaintenance(state: ReplicatedState, command: MaintenanceCommand, index: number): Decision {
  const round = runningRound(state);
  switch (command.kind) {
    case "return-give-up":
      return decideReturnRefusal(state, command);
    case "worker-shutdown":
      return decideShutdown(state, command, index);
    case "maintenance-begin":
      return round === undefined ? decideBegin(command, index) : refuse("CONFLICT", "round-running");
    case "maintenance-step":
      if (round?.sinceIndex !== command.round) return refuse("CONFLICT", "round-changed", command.round);
      return decideStep(state, round, command, index);
    case "maintenance-fail":
      if (round?.sinceIndex !== command.round || (round.turn?.sinceIndex ?? 0) !== command.at)
        return refuse("CONFLICT", "round-changed", command.round);
      return decideEnd(state, round, { outcome: "failed", reason: command.reason });
    case "maintenance-stop":
      if (round === undefined) return refuse("WRONG_STATE", "round-missing");
      return decideEnd(state, round, { outcome: "stopped", reason: "" });
    case "cluster-shutdown":
      return withoutRound(state, decideClusterShutdown(state, command, index));
    default:
      return decideClusterShutdown(state, command, index);
  }
}

/** Ends a running maintenance round, because a shutdown during a power failure cannot wait for it. */
function withoutRound(state: ReplicatedState, decision: Decision): Decision {
  const round = runningRound(state);
  const ended = round && decideEnd(state, round, { outcome: "stopped", reason: "the cluster shuts down" });
  return decision.accepted && ended?.accepted === true ? written(...ended.writes, ...decision.writes) : decision;
}

/** Drains a worker whose machine shuts down, and undrains it after the boot. An existing drain is not changed. */
function decideShutdown(state: ReplicatedState, { node, isOver }: Of<"worker-shutdown">, index: number): Decision {
  const worker = state.workers.get(node);
  if (worker === undefined) return refuse("NOT_FOUND", "worker-missing", node);
  if (isOver === true)
    return drainOf(worker)?.by === "shutdown" ? written(rowOf(withReturn(worker, index))) : written();
  const drained = withDrain(worker, { by: "shutdown", fallback: "shutdown" }, index);
  return worker.admin === "active" ? written(rowOf(drained)) : written();
}

function decideBegin({ settings: asked, machines }: Of<"maintenance-begin">, index: number): Decision {
  const { run, reboot, fallback, stepTimeoutMs } = asked;
  const record: RoundRecord = {
    sinceIndex: index,
    settings: { ...(run === undefined ? {} : { run }), reboot, fallback, stepTimeoutMs },
    machines: machines.map(({ node, name }) => ({ node, name })),
    done: [],
  };
  const text = phrase("round-begun", machines.map(({ name }) => name).join(", "), run ?? null, reboot ? 1 : 0);
  return written({ table: "round", key: roundKey, record }, eventOf(record, "begun", null, text));
}

function stepAfter(step: RoundStep, { run, reboot }: RoundSettings): RoundStep | undefined {
  const order: readonly RoundStep[] = [
    "drain",
    "drained",
    ...(run === undefined ? [] : (["run", "running"] as const)),
    ...(run !== undefined && reboot ? (["ran"] as const) : []),
    ...(reboot ? (["reboot", "rebooting"] as const) : []),
    "resync",
    "return",
  ];
  return order[order.indexOf(step) + 1];
}

const stepEvents: Partial<Record<RoundStep, string>> = { drain: "turn", running: "run", rebooting: "reboot" };

function decideStep(
  state: ReplicatedState,
  round: RoundRecord,
  command: Of<"maintenance-step">,
  index: number,
): Decision {
  const { node, from, claim } = command;
  const { turn, ...rest } = round;
  const isDue = round.machines.some((machine) => machine.node === node) && !round.done.includes(node);
  if (!isDue || turn?.step !== from || (turn?.node ?? node) !== node)
    return refuse("CONFLICT", "round-changed", command.round);
  const step = from === undefined ? "drain" : stepAfter(from, round.settings);
  if (step === undefined) return endSlot(state, { ...rest, done: [...round.done, node] }, node);
  const claimed = claim === undefined ? {} : { claim: { process: claim.process, boot: claim.boot } };
  const record: RoundRecord = { ...rest, turn: { node, step, sinceIndex: index, ...claimed } };
  const what = stepEvents[step];
  const events = what === undefined ? [] : [eventOf(round, what, node)];
  return written({ table: "round", key: roundKey, record }, ...events, ...workerWrites(state, record, index));
}

/** A worker that an operator has drained stays so. */
function workerWrites(state: ReplicatedState, { turn, settings }: RoundRecord, index: number): readonly Write[] {
  const worker = state.workers.get(turn?.node ?? "");
  if (worker === undefined) return [];
  if (turn?.step === "drain" && (worker.admin === "active" || isDrainedBriefly(worker)))
    return [rowOf(withDrain(worker, { by: "maintenance", fallback: settings.fallback }, index))];
  return turn?.step === "return" && drainOf(worker)?.by === "maintenance" ? [rowOf(withReturn(worker, index))] : [];
}

function endSlot(state: ReplicatedState, round: RoundRecord, node: NodeId): Decision {
  const event = eventOf(round, "machine-done", node);
  if (round.machines.some((one) => !round.done.includes(one.node) && !state.former.has(one.node)))
    return written({ table: "round", key: roundKey, record: round }, event);
  const record: RoundRecord = { ...round, end: { outcome: "done", reason: "" } };
  return written({ table: "round", key: roundKey, record }, event, eventOf(round, "done", null));
}

/** A machine on which a command has begun stays drained, until an operator has looked at it. */
function decideEnd(state: ReplicatedState, round: RoundRecord, end: NonNullable<RoundRecord["end"]>): Decision {
  const { node = null, step = "drain" } = round.turn ?? {};
  const worker = state.workers.get(node ?? "");
  const first = stepAfter("drained", round.settings);
  const isUntouched = step === "drain" || step === "drained" || step === first;
  const isReleased = worker !== undefined && isUntouched && drainOf(worker)?.by === "maintenance";
  return written(
    { table: "round", key: roundKey, record: { ...round, end } },
    eventOf(round, end.outcome, node, end.reason),
    ...(isReleased ? [rowOf({ ...worker, admin: "active" })] : []),
  );
}

function eventOf(round: RoundRecord, what: string, node: NodeId | null, text: Text = ""): Write {
  const subject = node === null ? "round" : machineName(round, node);
  return recordEvent({ kind: "cluster", what: `maintenance-${what}`, subject, node, text });
}

function rowOf(record: WorkerRecord): Write {
  return { table: "worker", key: record.node, record };
}
