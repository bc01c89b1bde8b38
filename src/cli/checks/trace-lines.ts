/** Runs `trace show`. It reads and prints one line at a time, so a trace may have any length. */

import { UserError } from "../../base/errors.ts";
import { notify, writeLine } from "../terminal/output.ts";
import { runsByCluster } from "../../trace/reading/cluster-runs.ts";
import type { TraceLine } from "../../trace/event.ts";
import { isSelected } from "../../trace/group-names.ts";
import { openRun } from "../../trace/reading/merge.ts";
import { lineTitles, namesById, renderLine } from "../../trace/render.ts";

export interface TraceFilter {
  readonly event?: readonly string[] | undefined;
  readonly node?: string | undefined;
  readonly group?: string | undefined;
  readonly limit?: number | undefined;
  readonly json: boolean;
}

/** Prints the lines that pass the filter. */
export async function showTrace(paths: readonly string[], filter: TraceFilter): Promise<void> {
  const runs = runsByCluster(paths);
  let found = false;
  let left = filter.limit ?? Number.POSITIVE_INFINITY;
  for (const { fault, ...run } of runs) {
    // The lines help to find the cause, so they are printed nevertheless.
    if (fault !== undefined) notify(`${fault.file}: ${fault.what}`);
    const { nodes, lines } = openRun(run, {
      schema: true,
      allowTorn: true,
      allowRemoved: true,
      allowLoss: true,
      warn: notify,
    });
    const names = namesById(nodes);
    const shown = nodes.filter(({ node, name }) => [node, name].includes(filter.node ?? node));
    const ids = new Set(shown.map(({ node }) => node));
    const title = runs.length > 1 ? `${run.root}\n${lineTitles}` : lineTitles;
    if (!filter.json && nodes.length > 0) await writeLine(title);
    for (const { line } of lines) {
      found = true;
      if (left <= 0) return;
      if (!ids.has(line.node) || !passes(line, filter)) continue;
      left -= 1;
      await writeLine(filter.json ? JSON.stringify(line) : renderLine(line, names));
    }
  }
  if (!found)
    throw new UserError("TRACE_EMPTY", `there is no line of a trace in ${paths.join(", ")}`, {
      next: "Name the directory `traces` of a node.",
    });
}

function passes(line: TraceLine, { event, group }: TraceFilter): boolean {
  if (event !== undefined && !event.includes(line.event)) return false;
  return isSelected(line.group, group);
}
