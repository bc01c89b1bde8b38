/** Decides reports of violations in the traces of nodes, and their acknowledgements. */

import { checkpointKey } from "../../model/cluster/checkpoint-record.ts";
import { accept, type Decision, refuse, type Write } from "../../model/decision.ts";
import type { Moment } from "../../model/moment.ts";
import type { Happening } from "../../model/records.ts";
import {
  type AcknowledgementRecord,
  keptAcknowledgements,
  mostAcknowledgedLines,
  type TraceAcknowledge,
  type TraceViolation,
  type ViolationAnswered,
} from "../../model/cluster/violation-record.ts";
import { isAcknowledged, isSameLine, reportedLines } from "../../state/acknowledgements.ts";
import { isRecorded, recordEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";

/** The report becomes an event. Several checks may find the same violation, which is recorded once. */
export function decideViolation(state: ReplicatedState, violation: TraceViolation): Decision {
  const { node, seq, law, detail } = violation;
  const text = phrase("trace-violation", seq, detail);
  const happening: Happening = { kind: "trace", what: "violation", subject: law, node, text };
  if (isRecorded(state, happening) || isAcknowledged(state, violation))
    return accept({ changed: false } satisfies ViolationAnswered);
  return accept({ changed: true } satisfies ViolationAnswered, recordEvent(happening));
}

export function decideAcknowledge(state: ReplicatedState, command: TraceAcknowledge, moment: Moment): Decision {
  const { by, text } = command;
  const lines = [...(command.lines ?? []), ...reportedLines(state)]
    .filter((line, at, all) => all.findIndex((other) => isSameLine(line, other)) === at && !isAcknowledged(state, line))
    .slice(0, mostAcknowledgedLines);
  if (lines.length === 0) return refuse("WRONG_STATE", "no-violation");
  const record: AcknowledgementRecord = { lines, by, text, timeMs: moment.dateMs };
  const old = [...state.acknowledgements.keys()].sort().slice(0, 1 - keptAcknowledgements);
  return accept(
    record,
    ...old.map((key): Write => ({ table: "acknowledgement", key, record: null })),
    { table: "acknowledgement", key: checkpointKey(moment.index), record },
    ...lines.map(({ node, seq, law: subject }) =>
      recordEvent({ kind: "trace", what: "acknowledged", subject, node, text: phrase("trace-violation", seq, text) }),
    ),
  );
}
