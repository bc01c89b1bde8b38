/**
 * Makes test/samples/accepted/shards with three real daemons, and damaged versions of it. Run it when the format of
 * trace lines changes: `node bin/build/build.js && npx tsx test/conformance/shard-samples.ts`; with `damage` as
 * argument, it keeps the run. It prints all verdicts; check them before you commit.
 */

import { damage } from "./make-samples.ts";
import { record, runs } from "./recorded-runs.ts";
import { append, type Files, type Line, type NewLine, renumber } from "./sample-files.ts";
import { samplePath } from "../samples/sample-path.ts";

const sample = samplePath("accepted", "shards");

const all = (files: Files): Line[] => [...files.values()].flat().sort((one, other) => one.clock - other.clock);

/** Returns the lines of all members about the first such step. */
function step(
  files: Files,
  event: string,
  group: string,
  isWanted = (_line: Line) => true,
): readonly [Line, ...Line[]] {
  const alike = all(files).filter((line) => line.event === event && String(line["group"]).startsWith(group));
  const first = alike.find(isWanted)!;
  return [
    first,
    ...alike.filter((one) => one !== first && one["group"] === first["group"] && one["index"] === first["index"]),
  ];
}

/** Gives these lines another event and other fields. */
function replace(lines: readonly Line[], fields: object): void {
  const kept = ["group", "node", "incarnation", "seq", "clock", "index"];
  for (const line of lines) {
    for (const field of Object.keys(line)) if (!kept.includes(field)) delete line[field];
    Object.assign(line, fields);
  }
}

function remove(files: Files, gone: readonly Line[]): void {
  for (const [path, lines] of files)
    files.set(
      path,
      lines.filter((line) => !gone.includes(line)),
    );
  renumber(files);
}

/** Inserts a line before each of these, on its node. All clocks are doubled to make room. */
function insertBefore(files: Files, places: readonly Line[], fields: NewLine): void {
  for (const line of all(files)) line.clock *= 2;
  for (const next of places) {
    const lines = [...files.values()].find((one) => one.includes(next))!;
    const { group, node, incarnation, clock } = next;
    lines.splice(lines.indexOf(next), 0, { group, node, incarnation, ...fields, seq: 0, clock: clock - 1 } as Line);
  }
  renumber(files);
}

/** Returns the lines with which the members of a group apply this entry. */
function applying(files: Files, group: unknown, index: number): readonly Line[] {
  const reached = new Map<string, number>();
  return all(files).filter((line) => {
    if (line["group"] !== group || !["Apply", "ApplySnapshot", "RestoreRows"].includes(line.event)) return false;
    const before = reached.get(line.node) ?? 0;
    reached.set(line.node, Number(line["index"]));
    return line.event === "Apply" && before < index && index <= Number(line["index"]);
  });
}

/** Makes the entry of `meta` before this claim, which plans the shard, another step. */
function inPlaceOfPlan(files: Files, claim: Line, fields: NewLine): number {
  const index = Number(claim["index"]) - 1;
  insertBefore(files, applying(files, "meta", index), { index, ...fields });
  return index;
}

/** Ends the run when all members have told this step. */
function endAfter(files: Files, lines: readonly Line[]): void {
  const line = lines.filter(({ incarnation }) => incarnation === 1).at(-1)!;
  const [path, inFile] = [...files].find(([, one]) => one.includes(line))!;
  append(files, { path, lines: inFile, at: 0, line }, []);
  for (const [other, left] of files) if (left.length === 0) files.delete(other);
}

const ofSecond = (line: Line): boolean => line["shard"] === 2 || String(line["child"]).startsWith("shard-2");
const endAfterSplit = (files: Files): void => endAfter(files, step(files, "DropKeys", "shard-1"));

const founding = (wrong: object) => (files: Files) => {
  Object.assign(step(files, "Recover", "shard-1")[0]["share"] as object, wrong);
  endAfter(files, step(files, "OpenShard", "meta"));
};

function openSecondFounder(files: Files): void {
  const [claim] = step(files, "ClaimShard", "meta");
  const child = `shard-1-${Number(claim["index"]) - 1}`;
  inPlaceOfPlan(files, claim, { event: "ClaimShard", shard: 1, child });
  const [founded] = step(files, "Recover", "shard-1");
  insertBefore(files, [founded], { ...founded, group: child });
  const opened = step(files, "OpenShard", "meta");
  for (const line of opened) line["child"] = child;
  endAfter(files, opened);
}

function dropEarly(files: Files): void {
  const [parted] = step(files, "PartKeys", "shard-1");
  const index = Number(parted["index"]) - 1;
  const { event, shard, sessions } = parted;
  const [founded] = step(files, "Recover", "shard-2");
  Object.assign(founded["share"] as object, { parted: index });
  const written = step(files, "WriteKeys", "shard-1");
  remove(files, written);
  replace(step(files, "PartKeys", "shard-1"), { event: "DropKeys", shard });
  insertBefore(files, applying(files, parted["group"], index), { event, index, shard, sessions });
  endAfter(files, step(files, "OpenShard", "meta", ofSecond));
}

function partWhileLocked(files: Files): void {
  const [claim] = step(files, "ClaimShard", "meta", ofSecond);
  const batch = inPlaceOfPlan(files, claim, { event: "BeginBatch", slots: [2] });
  replace(step(files, "WriteKeys", "shard-1"), { event: "LockKeys", batch, slots: [2] });
  endAfterSplit(files);
}

if (process.argv[2] !== "damage") await record(runs.shards, sample);
await damage(sample, [
  {
    name: "shard-without-sessions",
    about: "a shard is founded without the sessions of its parent",
    change: founding({ sessions: 0 }),
  },
  {
    name: "shard-founded-too-early",
    about: "a shard is founded from a parent that has not given the keys away",
    change: founding({ parted: 0 }),
  },
  {
    name: "shard-of-a-former-founder",
    about: "the group of a founder is opened although another one has replaced it",
    change: openSecondFounder,
  },
  {
    name: "keys-dropped-too-early",
    about: "a parent deletes keys before their shard is open",
    change: dropEarly,
  },
  {
    name: "locked-keys-leave",
    about: "a parent gives keys away that a batch has locked",
    change: partWhileLocked,
  },
  {
    name: "keys-written-after-they-left",
    about: "a parent writes a key that it has given away",
    change: (files) => {
      const [parted] = step(files, "PartKeys", "shard-1");
      const written = step(files, "WriteKeys", "shard-1", ({ clock }) => clock > parted.clock + 20);
      for (const line of written) line["slots"] = [2];
      endAfter(files, written);
    },
  },
  {
    name: "keys-written-before-the-opening",
    about: "a shard writes a key before the entry after which it takes requests",
    change: (files) => {
      const written = step(files, "WriteKeys", "shard-1");
      for (const line of step(files, "OpenShard", "meta")) line["opened"] = written[0]["index"];
      endAfter(files, written);
    },
  },
  {
    name: "batch-committed-without-a-lock",
    about: "a batch is committed although one of its shards has not locked its keys",
    change: (files) => {
      remove(files, step(files, "LockKeys", "shard-2"));
      endAfter(files, step(files, "CommitBatch", "meta"));
    },
  },
  {
    name: "batch-ended-too-early",
    about: "the shard that has locked nothing does not get the outcome of an aborted batch",
    change: (files) => {
      const isAborted = (line: Line): boolean => line["batch"] === step(files, "AbortBatch", "meta")[0]["batch"];
      remove(files, step(files, "FinishBatch", "shard-2", isAborted));
      endAfter(files, step(files, "EndBatch", "meta", isAborted));
    },
  },
]);
