/** Troubles of VMs and nodes in tables and in statuses. */

import { reasonOf } from "../../client/vms/vm-condition.ts";
import type { Trouble } from "../../core/state-machine/model/troubles/trouble.ts";
import type { Tone } from "../terminal/paint.ts";
import type { Cell } from "./table.ts";

export function toneOf({ severity }: Trouble): Tone {
  return severity === "down" ? "bad" : "warning";
}

/** Shows the labels of all troubles; null if there is none. */
export function troublesCell(troubles: readonly Trouble[]): Cell {
  const [first] = troubles;
  return first === undefined ? null : { text: troubles.map(({ label }) => label).join(", "), tone: toneOf(first) };
}

/** Returns a line of a status for each trouble. It omits a reason that one of the `shown` texts has. */
function troubleFields(troubles: readonly Trouble[], shown: readonly string[]) {
  return troubles.map((trouble): readonly [string, Cell] => {
    const reason = reasonOf(trouble);
    const isKnown = reason === "" || shown.some((text) => text.includes(reason));
    return ["trouble", { text: isKnown ? trouble.label : `${trouble.label}: ${reason}`, tone: toneOf(trouble) }];
  });
}

/** Adds the troubles to the lines of a status, after the line `after`. */
export function withTroubles(
  fields: readonly (readonly [string, Cell])[],
  after: string,
  troubles: readonly Trouble[],
): readonly (readonly [string, Cell])[] {
  const shown = fields.map(([, cell]) => (typeof cell === "object" ? (cell?.text ?? "") : String(cell)));
  return fields.toSpliced(fields.findIndex(([word]) => word === after) + 1, 0, ...troubleFields(troubles, shown));
}

/** Returns troubles for programs. */
export function troublesJson(troubles: readonly Trouble[]): readonly object[] {
  return troubles.map(({ kind, label, severity, reason }) => ({ kind, label, severity, reason }));
}
