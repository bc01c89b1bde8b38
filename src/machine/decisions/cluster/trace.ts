/** Decisions about the traces of nodes: whether and how far they are checked, and how full the budget of a node is. */

import type { TraceCommand } from "../../model/commands.ts";
import { checkpointKey, keptCheckpoints } from "../../model/cluster/checkpoint-record.ts";
import { accept, type Decision, type Write } from "../../model/decision.ts";
import { recordEvent } from "../../state/events.ts";
import { isCheckOn } from "../../state/query.ts";
import type { MachineState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";

export function decideTrace(state: MachineState, command: TraceCommand, index: number): Decision {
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

function decideCheck(state: MachineState, isOn: boolean): Decision {
  if (isOn === isCheckOn(state)) return accept({ changed: false });
  const what = isOn ? "switched-on" : "switched-off";
  const event = recordEvent({ kind: "cluster", what, subject: "check of traces", node: null, text: "" });
  return accept({ changed: true }, { table: "mark", key: "checkOff", record: isOn ? 0 : 1 }, event);
}
