/** Changes the lines of a simulated run in memory, and checks them. */

import type { SimulationResult } from "../../../src/sim/simulation.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { type Files, type Line, renumber } from "../../conformance/sample-files.ts";

/** Returns a copy of the lines, as one file for each node. */
export function filesOf({ lines }: SimulationResult): Files {
  return new Map(lines.map((node) => [node.name, JSON.parse(JSON.stringify(node.lines)) as Line[]]));
}

/** Returns the law that the verdict names. If it names none, the text says what it has instead. */
export async function invariantBrokenBy(files: Files): Promise<string> {
  renumber(files);
  const verdict = await verifyLines([...files.values()] as unknown as TraceLine[][], {
    specDirectory: ownSpecDirectory(),
  });
  if (verdict.kind !== "rejected") return verdict.kind;
  return verdict.law ?? verdict.breaks?.law ?? `no law: ${verdict.what}: ${verdict.differences[0]?.conjunct}`;
}

/** Returns the items of a list in the lines `Apply` of all nodes, such as `diskChanges`. */
export function applied<Item>(files: Files, list: string): Item[] {
  return [...files.values()].flat().flatMap((line) => (line.event === "Apply" ? ((line[list] ?? []) as Item[]) : []));
}
