/** Checks small edits of the honest runs, and collects those that the check accepts. */

import { Chance } from "../../../../src/sim/world/chance.ts";
import type { TraceLine } from "../../../../src/trace/event.ts";
import { lineProblem } from "../../../../src/trace/schema.ts";
import { shardEvents } from "../../../../src/trace/lines/traced-shard.ts";
import { verifyLines } from "../../../../src/checker/verify/check.ts";
import { Replay, type ReplayVerdict } from "../../../unit/checker/verify/replay.ts";
import { type Files, numbered } from "../../../unit/checker/verify/run-files.ts";
import { type Edit, editedFiles, nameOf, type Location, locationsOf, SmallEdits, valueAt } from "./small-edits.ts";

export interface SearchOptions {
  readonly runs: ReadonlyMap<string, Files>;
  readonly specDirectory: string;
  /** Draws so many `places` for each event and each field, and one edit of each kind there. By default, all. */
  readonly sample?: { readonly seed: number; readonly places: number };
  /** Only these kinds of edits. */
  readonly only?: RegExp;
}

export interface Result extends ReplayVerdict {
  /** The kind of the edit. */
  readonly name: string;
  readonly what: string;
}

interface LocationInRun extends Location {
  readonly run: string;
}

/** Fields with one of a few words. Such a field is changed to each of the others. */
const wordFields = new Set([
  "event",
  "kind",
  "op",
  "how",
  "reason",
  "code",
  "state",
  "room",
  "bond",
  "failover",
  "desired",
  "observed",
  "fromDesired",
  "fromObserved",
  "toDesired",
  "toObserved",
]);

/** Yields the verdict of each edit. */
export async function* search({ runs, specDirectory, sample, only }: SearchOptions): AsyncGenerator<Result> {
  const locations = [...runs].flatMap(([run, files]) =>
    [...locationsOf(files)].map((location) => ({ ...location, run })),
  );
  const words = wordsIn(locations);
  const chosen = sample === undefined ? locations : drawLocations(locations, sample.seed, sample.places);
  for (const [run, files] of runs) {
    const edits = new SmallEdits(files, words);
    const made = new Set<string>();
    let replay: Replay | undefined;
    for (const location of chosen.filter((one) => one.run === run)) {
      const all = edits.at(location).filter(({ kind }) => only?.test(kind) ?? true);
      for (const edit of sample === undefined ? all : drawEdits(all, sample.seed)) {
        const what = `${run}: ${edit.kind} ${edit.what}`.trimEnd();
        if (made.has(what)) continue;
        if (edit.what === "") made.add(what);
        replay ??= await Replay.of(files, { specDirectory });
        yield { ...(await verdictOf(edit, files, replay, specDirectory)), name: edit.kind, what };
      }
    }
  }
}

function wordsIn(locations: readonly Location[]): ReadonlyMap<string, ReadonlySet<string>> {
  const words = new Map([...wordFields].map((field) => [field, new Set<string>()]));
  for (const location of locations) words.get(String(location.path.at(-1)))?.add(String(valueAt(location)));
  return words;
}

/** Each name has its own random numbers, so a new field does not change the sample of the others. */
function drawLocations(locations: readonly LocationInRun[], seed: number, count: number): readonly LocationInRun[] {
  return [...Map.groupBy(locations, nameOf)].flatMap(([name, all]) => {
    const chance = new Chance(seed).stream(name);
    return [...new Set(Array.from({ length: count }, () => chance.pick(all)))];
  });
}

function drawEdits(edits: readonly Edit[], seed: number): readonly Edit[] {
  const kinds = Map.groupBy(edits, ({ kind }) => kind);
  return [...kinds].map(([kind, all]) => new Chance(seed).stream(`${kind} ${all[0]!.what}`).pick(all));
}

async function verdictOf(edit: Edit, files: Files, replay: Replay, specDirectory: string): Promise<ReplayVerdict> {
  const replacements = edit.replacements();
  if ([...replacements.values()].flat().some((line) => lineProblem(line) !== null))
    return { kind: "rejected", same: false };
  const edited = editedFiles(files, replacements);
  const verdict = replay.verdictOf(edited);
  // A replay checks each group, but not the steps between groups.
  const isOfShards = [...replacements.keys()].some((line) => shardEvents.has(line.event) || "share" in line);
  if (verdict.kind !== "accepted" || !isOfShards) return verdict;
  const byNode = Map.groupBy(edited.flatMap(numbered), ({ node }) => node);
  const { kind } = await verifyLines([...byNode.values()] as unknown as TraceLine[][], { specDirectory });
  return { kind, same: kind === "accepted" && verdict.same };
}
