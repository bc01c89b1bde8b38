/** The check rejects a start or a resync that ignores the stamps of its files (row D2). */

import { expect, test } from "vitest";
import type { Files, Line } from "../../conformance/sample-files.ts";
import { type Cell, playCell } from "../simulation/stamp-table.ts";
import { applied, filesOf, invariantBrokenBy } from "./changed-run.ts";

const cellOf = (change: Cell["change"], moment: Cell["moment"]): Cell => ({
  change,
  place: "copy",
  moment,
  operation: "start",
});

const runs = {
  older: playCell(cellOf("pool went back in time", "in a long outage")).result,
  foreign: playCell(cellOf("pool is another one, without stamps", "in a long outage")).result,
};

type Fields = Record<string, unknown>;
const linesOf = (files: Files, event: string): Line[] => [...files.values()].flat().filter((it) => it.event === event);
const found = (files: Files): Fields => linesOf(files, "SyncCopy").find((it) => "found" in it)!["found"] as Fields;
const lastStart = (files: Files): Line => linesOf(files, "OpenDisk").at(-1)!;

const lies: Record<string, readonly [run: keyof typeof runs, law: string, lie: (files: Files) => unknown]> = {
  "nothing is changed": ["older", "accepted", () => undefined],
  "a copy that went back gets only the latest changes": [
    "older",
    "InSyncHasFlushed",
    (it) => (found(it)["whole"] = false),
  ],
  "a copy without a stamp is not kept": ["foreign", "NoFillOfNewer", (it) => (found(it)["kept"] = false)],
  "a newer copy is not kept": ["older", "NoFillOfNewer", (it) => (found(it)["tick"] = 1_000)],
  "a recorded stamp goes back": [
    "older",
    "InSyncHasFlushed",
    (files) => {
      const changes = applied<{ op: string; after: { stamps: Fields[] } }>(files, "diskChanges");
      const exclusions = changes.filter(({ op, after }) => op === "volume-exclude" && after.stamps.length === 2);
      for (const { after } of exclusions) after.stamps[0]!["run"] = 1;
    },
  ],
};

test.each(Object.entries(lies))("%s", async (_title, [run, invariant, lie]) => {
  const files = filesOf(runs[run]);
  lie(files);
  expect(await invariantBrokenBy(files)).toBe(invariant);
});

test("a start that does not say which stamp it has found is rejected", async () => {
  const files = filesOf(runs.older);
  delete lastStart(files)["runs"];
  expect(await invariantBrokenBy(files)).toBe("NoStaleStart");
});

test("a worker that starts from a file which went back in time is rejected", async () => {
  const files = filesOf(playCell(cellOf("file was only copied", "while the VM is stopped")).result);
  const start = linesOf(files, "OpenDisk").find((it) => (it["runs"] as Fields | undefined)?.["found"] !== 0)!;
  (start["runs"] as Fields)["found"] = 1;
  expect(await invariantBrokenBy(files)).toBe("NoStaleStart");
});
