/** Gives `trace show` and `trace export` the traces of a running cluster as files. */

import { nameAmong } from "../../trace/render.ts";
import { notify } from "../terminal/output.ts";
import { type PeriodOptions, type PeriodTraces, withPeriodTraces } from "./period-traces.ts";

export interface FetchedTraces {
  readonly paths: readonly string[];
  /** The lines after this clock may depend on lines that were not copied. */
  readonly lastClock?: number;
}

/** Calls `use` with `paths`, or without any, with copies of the traces of all members and former members. */
export async function withTraces<T>(
  paths: readonly string[],
  options: Pick<PeriodOptions, "connect" | "timeoutMs">,
  use: (traces: FetchedTraces) => T | Promise<T>,
): Promise<T> {
  if (paths.length > 0) return use({ paths });
  return withPeriodTraces({ ...options, withLastLines: true }, (traces) => {
    for (const warning of [...traces.warnings, ...gapTexts(traces)]) notify(`warning: ${warning}`);
    return use({ paths: traces.paths, lastClock: traces.lastClock });
  });
}

/** The warnings already name the members that do not answer. */
function gapTexts({ gaps, nodes }: PeriodTraces): readonly string[] {
  return gaps.flatMap(({ node: id, fromSeq, toSeq, reason }) => {
    const { isMember = false } = nodes.find(({ node }) => node === id) ?? {};
    if (toSeq === null && isMember) return [];
    const lines = toSeq === null ? `the lines from ${fromSeq} on` : `lines ${fromSeq} to ${toSeq}`;
    return `${lines} of ${nameAmong(nodes, id)} are missing: ${reason}`;
  });
}
