import { TraceFault } from "../../../trace/fault.ts";
import { namedIn } from "../../../trace/reading/named-nodes.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";

/**
 * Returns an error if the traces of a node are missing: the error of the first of the `count` lines that belongs to
 * `group` and names a node that is not in `known`. Without these traces, a correct node seems to violate the
 * specification.
 */
export function missingNode(
  lines: Iterable<PlacedLine>,
  known: ReadonlySet<string>,
  group: string,
  count: number,
): TraceFault | undefined {
  let read = 0;
  for (const placed of lines) {
    read += 1;
    const missing = placed.line.group === group ? namedIn(placed.line).find((node) => !known.has(node)) : undefined;
    if (missing !== undefined) return missingTraces(missing, placed);
    // Do not read further, because the following lines may be damaged.
    if (read === count) return undefined;
  }
  return undefined;
}

/** Returns the error for a line that names a node without traces. */
export function missingTraces(node: string, { line, file, number }: PlacedLine): TraceFault {
  const what = `the traces of node ${node} are missing, which this ${line.event} names: without them no node can be checked`;
  return new TraceFault(
    "TRACE_GAP",
    file,
    number,
    what,
    "Give the traces of all present and former members, or --lost with this id if they do not exist any more.",
  );
}
