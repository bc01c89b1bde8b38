/** A backup leaves out parts of a disk only if the worker knows the writes since exactly its base (row D10). */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sectionsOf } from "../../../../src/client/backup/disk-sections.ts";
import { spec } from "../../core/state-machine/state-log.ts";
import { seed } from "../../../seeds.ts";

const pieces = 603;
const bytes = 603 * 2 ** 20;
const settings = spec("db", { diskMib: pieces });
const base = { id: "a", uuid: "u", spec: settings, files: [{ part: "disk", bytes }] } as const;
const view = { uuid: "u", spec: JSON.stringify(settings), bytes, since: "a", changed: Buffer.alloc(76) };

function readPieces(...given: Parameters<typeof sectionsOf>): readonly number[] {
  const chunkIndexes = [...sectionsOf(...given)].flatMap(({ first, count, isRead }) =>
    Array.from({ length: count }, (_, slot) => ({ place: first + slot, isRead })),
  );
  expect(chunkIndexes.map(({ place }) => place)).toEqual([...Array(pieces).keys()]);
  return chunkIndexes.flatMap(({ place, isRead }) => (isRead ? [place] : []));
}

test(`exactly the marked pieces are read (seed ${seed})`, async () => {
  const property = fc.property(fc.uniqueArray(fc.nat(pieces - 1), { size: "large" }), (marked) => {
    const changed = Buffer.alloc(76);
    for (const chunkIndex of marked) changed[Math.floor(chunkIndex / 8)]! += 2 ** (chunkIndex % 8);
    expect(readPieces({ ...view, changed }, base)).toEqual(marked.toSorted((one, other) => one - other));
  });
  await fc.assert(property, { seed, numRuns: 30 });
});

test.each([
  ["there is no base", view, null],
  ["the worker knows nothing", { ...view, since: "", changed: Buffer.alloc(0) }, base],
  ["the marks are since another backup", { ...view, since: "b" }, base],
  ["the marks are incomplete", { ...view, changed: Buffer.alloc(75) }, base],
  ["the base is of another VM", view, { ...base, uuid: "v" }],
  ["the volume has grown", view, { ...base, files: [{ part: "disk", bytes: bytes - 2 ** 20 }] }],
  ["the volume had other disks", view, { ...base, spec: { ...settings, disks: [] } }],
] as const)("all is read if %s", (_what, now, former) => {
  expect(readPieces(now, former)).toHaveLength(pieces);
});
