/** `vm list`: a table of VMs. The user can choose its columns and rows. */

import { waitingWords } from "../../../client/vms/vm-words.ts";
import type { VmListResponse, VmView } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "../listing.ts";
import { userAddress } from "../../../core/state-machine/model/networks/nic.ts";
import { formatMebibytes } from "../../../client/values/size.ts";
import { type Paint, plain } from "../../terminal/paint.ts";
import { printable } from "../../../client/values/printable.ts";
import type { Cell } from "../table.ts";
import { addressesCell, healthCell, observedCell, vmJson, waitingCell } from "./vm-view.ts";
import { detailsIn, exitText } from "../../../client/vms/vm-details.ts";
import { troublesOf } from "../../../client/vms/vm-condition.ts";
import { restingState } from "../../../core/state-machine/texts/state-text.ts";
import { toneOf, troublesCell } from "../trouble-cells.ts";

const usual = ["name", "state", "owner", "cpus", "memory", "image"];
/** The columns that are left out, in this order, while the table is too wide. */
const dispensable = ["image", "cpus", "memory", "owner"];
/** The width of the table if stdout is no terminal. */
const defaultWidth = 80;
const mostNames = 5;

/** The columns of `vm list`. */
export const vmListing: Listing<VmView> = {
  what: "VM",
  columns: {
    name: { cell: ({ name }) => name, isWhole: true },
    state: { cell: stateCell, filterBy: restingState, isWhole: true },
    observed: { cell: (vm) => observedCell(vm) },
    health: { cell: (vm) => healthCell(vm, true) },
    trouble: { cell: (vm) => troublesCell(troublesOf(vm)) },
    desired: { cell: ({ desired }) => desired },
    owner: { cell: ({ ownerName, ownerId }) => ownerName || ownerId },
    driver: { cell: ({ driver }) => driver },
    cpus: { cell: ({ cpus }) => cpus, right: true },
    memory: { cell: ({ memoryMib }) => formatMebibytes(memoryMib), sortBy: ({ memoryMib }) => memoryMib, right: true },
    disk: {
      cell: ({ diskMib }) => (diskMib === 0 ? null : formatMebibytes(diskMib)),
      sortBy: ({ diskMib }) => diskMib || null,
      right: true,
    },
    image: { cell: ({ image }) => image },
    addresses: { cell: addressesCell, isWhole: true },
    pid: { cell: ({ pid }) => pid || null, right: true },
    ended: { cell: ({ exit }) => exitText(exit) },
    reason: { cell: waitingCell },
    failure: { cell: ({ failure }) => failure || null },
    generation: { cell: ({ generation }) => generation, right: true },
    uuid: { cell: ({ uuid }) => uuid },
  },
  usual: (vms) =>
    vms.some((vm) => ![null, userAddress].includes(addressesCell(vm))) ? [...usual, "addresses"] : usual,
  filters: ["name", "state", "observed", "health", "desired", "owner", "driver", "image"],
};

/** Rows must match every filter. JSON contains all fields, whatever columns were chosen. */
export function vmList({ vms, freshness }: VmListResponse, choice: Choice = {}): Answer {
  const shown = chosenRows(vmListing, vms, choice);
  const none = vms.length === 0 ? "there is no VM yet: `blixard vm create NAME`" : "no VM matches the filters";
  return {
    json: { vms: shown.map(vmJson), freshness: freshnessJson(freshness) },
    notes: [...freshnessNotes(freshness), ...(shown.length === 0 ? [none] : [])],
    text: (paint) =>
      choice.columns === undefined && shown.length > 0
        ? [usualTable(shown, paint), ...reasonLines(shown, paint)].join("\n")
        : renderListing(vmListing, shown, choice, paint),
  };
}

const changes: Readonly<Record<string, string>> = { stopped: "stopping", paused: "pausing", deleted: "deleting" };

/** The observed state, with a change that is requested and has not begun, or else with its most urgent trouble. */
function stateCell(vm: VmView): Cell {
  const observed = restingState(vm);
  const { desired } = vm;
  const [trouble] = troublesOf(vm);
  const isOver = observed === "failed" && desired === "stopped";
  const change = observed === "paused" && desired === "running" ? "resuming" : changes[desired];
  const troubled =
    trouble === undefined || trouble.label === observed
      ? null
      : { text: `${observed} (${trouble.label})`, tone: toneOf(trouble) };
  // A guest that its disk has paused is not being resumed.
  if (troubled !== null && trouble?.severity === "down") return troubled;
  if (change !== undefined && observed !== desired && observed !== change && !isOver)
    return { text: `${observed} (${change})`, tone: "warning" };
  if (troubled !== null) return troubled;
  const isHealthy = observed === "running" && detailsIn<{ readonly health?: string }>(vm)?.health === "healthy";
  return isHealthy ? { text: "running (healthy)", tone: "good" } : observedCell(vm, observed);
}

/** Shows only the first address of a VM, and counts the others. */
const shortListing: Listing<VmView> = {
  ...vmListing,
  columns: { ...vmListing.columns, addresses: { cell: firstAddressCell, isWhole: true } },
};

function firstAddressCell(vm: VmView): Cell {
  const [first = null, ...others] = addressesCell(vm)?.split(", ") ?? [];
  return others.length === 0 ? first : `${first} +${others.length}`;
}

/** Returns the table with as many default columns as fit. Further addresses are dropped before the owner column is. */
function usualTable(vms: readonly VmView[], paint: Paint): string {
  const all = vmListing.usual(vms);
  const without = (count: number) => all.filter((column) => !dispensable.slice(0, count).includes(column));
  const layouts = [
    ...dispensable.map((_, count) => ({ listing: vmListing, columns: without(count) })),
    { listing: shortListing, columns: without(dispensable.length - 1) },
  ];
  const fitting = layouts.find(({ listing, columns }) => {
    const lines = renderListing(listing, vms, { columns }, plain)?.split("\n") ?? [];
    return lines.every((line) => line.length <= (paint.columns ?? defaultWidth));
  });
  const { listing, columns } = fitting ?? { listing: shortListing, columns: without(dispensable.length) };
  return renderListing(listing, vms, { columns }, paint) ?? "";
}

/** Says below the table why VMs wait, once for each reason. */
function reasonLines(vms: readonly VmView[], paint: Paint): readonly string[] {
  const waiting = new Map<string, string[]>();
  for (const vm of vms) {
    const reason = waitingWords(detailsIn(vm));
    if (reason === undefined) continue;
    const names = waiting.get(reason) ?? [];
    names.push(vm.name);
    waiting.set(reason, names);
  }
  const lines = [...waiting].map(([reason, names]) => {
    const more = names.length > mostNames ? ` and ${names.length - mostNames} more` : "";
    return paint("warning", printable(`${names.slice(0, mostNames).join(", ")}${more}: ${reason}`));
  });
  return lines.length === 0 ? [] : ["", ...lines];
}
