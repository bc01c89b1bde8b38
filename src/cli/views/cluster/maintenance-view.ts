/** Rounds of maintenance as answers. */

import type { MaintainedMachine, MaintenancePlan, MaintenanceStatus } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { Paint } from "../../terminal/paint.ts";
import { printable } from "../../../client/values/printable.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { renderMoves } from "../vms/move-plan-view.ts";
import { type Column, renderFields, renderTable } from "../table.ts";
import { leftDrained } from "../../../client/workers/maintenance-round.ts";

export function renderPlan({ turns, moves, problems }: MaintenancePlan, paint: Paint): string {
  const unprotected = turns.flatMap(({ name, unprotected: vms, unprotectedCount }) => {
    const more = unprotectedCount > vms.length ? ` and ${unprotectedCount - vms.length} more` : "";
    return vms.length === 0 ? [] : [`without a replica while ${name} reboots: ${vms.join(", ")}${more}`];
  });
  return [
    `order: ${turns.map(({ name }) => name).join(", ")}`,
    moves === null || moves.moves.length === 0 ? "no VM needs to move" : renderMoves(moves, paint),
    ...unprotected,
    ...problems.map((problem) => printable(`refused: ${problem}`)),
  ].join("\n");
}

export function planAnswer(plan: MaintenancePlan): Answer {
  const { turns, moves, problems } = plan;
  return {
    json: { turns, ...moves, problems },
    notes: ["nothing was changed"],
    text: (paint) => renderPlan(plan, paint),
  };
}

const columns: readonly Column<MaintainedMachine>[] = [
  { heading: "MACHINE", cell: ({ name }) => name },
  { heading: "STEP", cell: ({ step }) => step },
];

export function statusAnswer(status: MaintenanceStatus): Answer {
  const { freshness, ...round } = status;
  const { state, reason, run, reboot, ifNotLive, machines, waits } = round;
  const fields = [
    ["state", state],
    ["reason", reason || null],
    ["waits", waits || null],
    ["run", run || null],
    ["reboot", reboot ? "yes" : "no"],
    ["if not live", ifNotLive],
  ] as const;
  return {
    json: { ...round, freshness: freshnessJson(freshness) },
    notes: [...freshnessNotes(freshness), ...leftDrained(status)],
    text: (paint) =>
      state === "none"
        ? "there has been no round of maintenance"
        : `${renderFields(fields, paint)}\n\n${renderTable(columns, machines, paint)}`,
  };
}
