/** The ports that a project may publish, as text: `8000-8099,9000`. */

import { UserError } from "../../../../base/errors.ts";

export interface PortRange {
  readonly first: number;
  readonly last: number;
}

const mostPortRanges = 64;
const lastPort = 65_535;

/** Returns the ranges in order, with those that touch each other joined. Returns null if the text is not valid. */
export function portRangesIn(text: string): readonly PortRange[] | null {
  const items = text.split(",");
  if (items.length > mostPortRanges) return null;
  const ranges: PortRange[] = [];
  for (const item of items) {
    const [, first, last = first] = /^([1-9]\d{0,4})(?:-([1-9]\d{0,4}))?$/.exec(item) ?? [];
    if (first === undefined || Number(first) > Number(last) || Number(last) > lastPort) return null;
    ranges.push({ first: Number(first), last: Number(last) });
  }
  return joined(ranges.sort((one, other) => one.first - other.first));
}

function joined(sorted: readonly PortRange[]): readonly PortRange[] {
  const ranges: PortRange[] = [];
  for (const range of sorted) {
    const before = ranges.at(-1);
    if (before === undefined || range.first > before.last + 1) ranges.push(range);
    else ranges[ranges.length - 1] = { first: before.first, last: Math.max(before.last, range.last) };
  }
  return ranges;
}

/** Returns the text in the form that the cluster stores. Throws if it is not valid. */
export function parsePortRanges(text: string): string {
  const ranges = portRangesIn(text.replaceAll(" ", ""));
  if (ranges === null)
    throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 60))} is not a list of ports`, {
      next: `Give up to ${mostPortRanges} ports or ranges from 1 to ${lastPort}, such as 8000-8099,9000.`,
    });
  return ranges.map(({ first, last }) => (first === last ? String(first) : `${first}-${last}`)).join(",");
}

export function includesPort(text: string, port: number): boolean {
  return portRangesIn(text)?.some(({ first, last }) => port >= first && port <= last) === true;
}
