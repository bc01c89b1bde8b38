/** Reservations as answers. */

import type { ReservationListResponse, ReservationView } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "../listing.ts";
import type { Paint } from "../../terminal/paint.ts";
import { formatMebibytes } from "../../../client/values/size.ts";

/** The columns of `reservation list`. */
export const reservationListing: Listing<ReservationView> = {
  what: "reservation",
  columns: {
    vm: { cell: ({ vm }) => vm },
    node: { cell: ({ nodeName, nodeId }) => nodeName || nodeId },
    state: { cell: ({ state }) => state },
    generation: { cell: ({ generation }) => generation, right: true },
    cpus: { cell: ({ cpus }) => cpus, right: true },
    memory: { cell: ({ memoryMib }) => formatMebibytes(memoryMib), sortBy: ({ memoryMib }) => memoryMib, right: true },
    within: { cell: ({ ttlMs }) => (ttlMs === 0 ? null : `${ttlMs / 1000} s`), right: true },
    until: { cell: ({ deadlineMs }) => (deadlineMs === 0 ? null : new Date(deadlineMs).toISOString()) },
    since: { cell: ({ sinceIndex }) => sinceIndex, right: true },
    uuid: { cell: ({ uuid }) => uuid },
  },
  usual: () => ["vm", "node", "state", "generation", "cpus", "memory", "until"],
  filters: ["vm", "node", "state"],
};

/** JSON contains all fields, whatever columns were chosen. */
export function reservationList({ reservations, freshness }: ReservationListResponse, choice: Choice = {}): Answer {
  const shown = chosenRows(reservationListing, reservations, choice);
  const none = reservations.length === 0 ? "no VM has a reservation" : "no reservation matches the filters";
  return {
    json: { reservations: shown, freshness: freshnessJson(freshness) },
    notes: [...freshnessNotes(freshness), ...(shown.length === 0 ? [none] : [])],
    text: (paint) => renderListing(reservationListing, shown, choice, paint),
  };
}

/** Returns the reservations on worker `node` as text with a heading. Empty if there are none. */
export function renderCapacityTaken(
  node: string,
  reservations: readonly ReservationView[],
  paint: Paint,
): readonly string[] {
  const here = {
    ...reservationListing.columns,
    state: { cell: ({ state, toId }: ReservationView) => (toId === node ? `${state}, comes here` : state) },
  };
  const table = renderListing(
    { ...reservationListing, columns: here },
    reservations,
    { columns: ["vm", "state", "cpus", "memory", "until"] },
    paint,
  );
  return table === null ? [] : [paint("quiet", "reserved"), ...table.split("\n").map((line) => `  ${line}`)];
}
