/** Decisions about the traces of nodes: whether and how far they are checked, and how full the budget of a node is. */

import type { TraceCommand } from "../../model/commands.ts";
import { checkpointKey, keptCheckpoints } from "../../model/cluster/checkpoint-record.ts";
import { accept, type Decision, type Write } from "../../model/decision.ts";
import { isRecorded, recordEvent } from "../../state/events.ts";
import { checkChoiceLevel, levelOf } from "../../model/level.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";

export function decideTrace(state: ReplicatedState, command: TraceCommand, index: number): Decision {
  if (command.kind === "check-set") return decideCheck(state, command.isOn);
  if (command.kind === "trace-use") {
    const { node, name, percent } = command;
    const what = percent < 100 ? "traces-filling" : "traces-removed";
    return accept({}, recordEvent({ kind: "member", what, subject: name, node, text: phrase(what, percent) }));
  }
  const { hash, nodes } = command;
  const old = [...state.checkpoints.keys()].sort().slice(0, 1 - keptCheckpoints);
  const writes = old.map((key): Write => ({ table: "checkpoint", key, record: null }));
  return accept({}, ...writes, { table: "checkpoint", key: checkpointKey(index), record: { hash, nodes } });
}

/** The values of the mark `checkOff`. Below `checkChoiceLevel`, the choice of an admin is stored as `byUpgrade`. */
const checkOff = { no: 0, byUpgrade: 1, byAdmin: 2 } as const;

const checkEvent = (what: string) =>
  ({ kind: "cluster", what, subject: "check of traces", node: null, text: "" }) as const;

/** Whether the check is off only because an upgrade has left it so. */
export function isCheckUnchosen(state: ReplicatedState): boolean {
  if (levelOf(state) < checkChoiceLevel || state.scalars.peek("checkOff") !== checkOff.byUpgrade) return false;
  return !isRecorded(state, checkEvent("switched-off"));
}

function decideCheck(state: ReplicatedState, isOn: boolean): Decision {
  const off = levelOf(state) < checkChoiceLevel ? checkOff.byUpgrade : checkOff.byAdmin;
  const record = isOn ? checkOff.no : off;
  if (record === (state.scalars.peek("checkOff") ?? checkOff.no)) return accept({ changed: false });
  const event = recordEvent(checkEvent(isOn ? "switched-on" : "switched-off"));
  return accept({ changed: true }, { table: "mark", key: "checkOff", record }, event);
}
