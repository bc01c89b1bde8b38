/** The events that a change of the pools of a worker causes. */

import { addedPools, defaultPool, poolOn } from "../model/pool-record.ts";
import type { Happening, WorkerRecord } from "../model/records.ts";
import { phrase } from "../texts/wording.ts";

export function poolEvents(before: WorkerRecord, after: WorkerRecord): readonly Pick<Happening, "what" | "text">[] {
  const events: Pick<Happening, "what" | "text">[] = [];
  for (const { name, kind, path, sizeMib, problem } of after.pools ?? []) {
    if (name === defaultPool) continue;
    const was = poolOn(before, name);
    if (kind === "directory" && (was?.path !== path || was.sizeMib !== sizeMib))
      events.push({ what: "pool-added", text: phrase("pool-added", name, path, sizeMib) });
    if (problem === was?.problem) continue;
    if (problem === undefined) events.push({ what: "pool-available", text: phrase("pool-named", name) });
    else events.push({ what: "pool-unavailable", text: phrase("pool-problem", name, problem) });
  }
  for (const { name } of addedPools(before))
    if (poolOn(after, name) === undefined) events.push({ what: "pool-removed", text: phrase("pool-named", name) });
  return events;
}
