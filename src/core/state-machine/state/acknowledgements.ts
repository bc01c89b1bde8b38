/** Which violations in the traces are acknowledged. */

import type { AcknowledgementRecord, ViolatingLine } from "../model/cluster/violation-record.ts";
import type { ReplicatedState } from "./state.ts";

/** Returns the kept acknowledgements, the oldest first. */
export function listAcknowledgements({ acknowledgements }: ReplicatedState): readonly AcknowledgementRecord[] {
  return [...acknowledgements.keys()].sort().flatMap((key) => acknowledgements.get(key) ?? []);
}

export function isAcknowledged(state: ReplicatedState, line: ViolatingLine): boolean {
  return listAcknowledgements(state).some(({ lines }) => lines.some((one) => isSameLine(one, line)));
}

export function isSameLine(one: ViolatingLine, other: ViolatingLine): boolean {
  return one.node === other.node && one.seq === other.seq;
}

/** Returns the lines of the violations whose events come after that of the last acknowledgement. */
export function reportedLines({ events }: ReplicatedState): readonly ViolatingLine[] {
  const ofTraces = [...events.keys()].sort().flatMap((key) => {
    const event = events.peek(key);
    return event?.kind === "trace" ? [event] : [];
  });
  return ofTraces
    .slice(ofTraces.findLastIndex(({ what }) => what === "acknowledged") + 1)
    .flatMap(({ what, subject: invariant, node, text }) =>
      what === "violation" && node !== null && typeof text[1] === "number"
        ? [{ node, seq: text[1], law: invariant }]
        : [],
    );
}
