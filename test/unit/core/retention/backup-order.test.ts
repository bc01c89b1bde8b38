/** The order of backups whose dates may be wrong (row D10). */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type DatedFile, newestFirst } from "../../../../src/core/retention/backup-order.ts";
import { dayMs } from "../../../../src/core/retention/time-zone.ts";
import { seed } from "../../../seeds.ts";

/** Reads `NAME DAY`, which `EPOCH/INDEX` and `<BASE` may follow. */
function fileOf(line: string): DatedFile {
  const [, name = "", day, epoch, index, base = null] = /^(\w+) (\d+)(?: (\d+)\/(\d+))?(?: <(\w+))?$/.exec(line) ?? [];
  const position = epoch === undefined ? undefined : { clusterId: "c", epoch: Number(epoch), index: Number(index) };
  return { name, takenMs: Number(day) * dayMs, base, position };
}

test.for([
  ["a clock was ahead", 500, ["a 498 1/1", "b 900 1/2", "c 500 1/3"]],
  ["a clock was ahead, and that date has passed", 999, ["a 498 1/1", "b 900 1/2", "c 500 1/3"]],
  ["a clock was behind", 500, ["a 498 1/1", "b 499 1/2", "c 100 1/3"]],
  ["the reader is far behind", 1, ["a 498 1/1", "b 900 1/2", "c 500 1/3"]],
  ["the reader is behind the last epoch", 499, ["a 498 1/7", "b 500 2/1", "c 501 2/2"]],
  ["the last night of an epoch was ahead", 500, ["a 900 1/7", "b 499 2/1", "c 500 2/2"]],
  ["the original has run on beside its copy", 500, ["a 498 1/7", "b 499 2/1", "c 500 1/8"]],
  ["a former release was ahead", 500, ["a 900", "b 499 1/1", "c 500 1/2"]],
  ["a former release has written the last one", 500, ["a 498 1/1", "b 499 1/2", "c 500"]],
  ["a former release has built on a file from the future", 500, ["a 900", "b 499 <a", "c 500 <a"]],
  ["a former release was behind", 500, ["a 498", "b 499 <a", "c 100 <b"]],
  ["the reader is behind a former release", 498, ["a 498", "b 499", "c 500"]],
] as const)("%s", ([, today, lines]) => {
  for (const files of [lines.map(fileOf), lines.map(fileOf).reverse()])
    expect(newestFirst(files, today * dayMs).map(({ name }) => name)).toEqual(["c", "b", "a"]);
});

test(`no date and no clock overrules the log (seed ${seed})`, async () => {
  const property = fc.property(fc.array(fc.nat(900), { minLength: 2 }), fc.nat(900), (days, today) => {
    const files = days.map((day, at) => fileOf(`f${at} ${day} 1/${at + 1}`));
    expect(newestFirst(files, today * dayMs)).toEqual(files.toReversed());
  });
  await fc.assert(property, { seed });
});

test("the files of ten years of hourly backups are ordered", () => {
  const files = Array.from({ length: 87_600 }, (_, at) => fileOf(`f${at} 1 1/${at + 1}`));
  expect(newestFirst(files, dayMs)[0]).toBe(files.at(-1));
});
