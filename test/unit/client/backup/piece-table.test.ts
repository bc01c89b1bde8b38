/** The table of an archive keeps each entry, and holes cost nothing in it (row D10). */

import { expect, test } from "vitest";
import { type Entry, pieceBytes, sha256Of } from "../../../../src/client/backup/archive-format.ts";
import { PieceTable } from "../../../../src/client/backup/piece-table.ts";
import { Chance } from "../../../../src/sim/world/chance.ts";
import { seed } from "../../../seeds.ts";

const hole: Entry = { sha256: Buffer.alloc(32), offset: 0, length: 0, isCompressed: false };
const layoutOf = (format: 1 | 2, pieces: number) =>
  ({ format, files: [{ part: "disk", bytes: pieces * pieceBytes }] }) as const;

function randomEntries(chance: Chance): readonly Entry[] {
  let isData = false;
  const runLength = chance.pick([2, 30, 400]);
  return Array.from({ length: 1 + chance.below(1_100) }, (_, index) => {
    if (chance.below(runLength) === 0) isData = !isData;
    const sha256 = sha256Of(Buffer.from(String(index)));
    const data = { sha256, offset: index * 2 ** 33, length: chance.below(pieceBytes), isCompressed: index % 2 === 0 };
    return isData ? data : hole;
  });
}

/** Writes a table as former releases did. */
function formerTable(entries: readonly Entry[]): Buffer {
  const table = Buffer.alloc(42 * entries.length);
  for (const [index, { sha256, offset, length, isCompressed }] of entries.entries()) {
    table.set(sha256, 42 * index);
    table.writeUIntBE(offset, 42 * index + 32, 6);
    table.writeUInt32BE(length + (isCompressed ? 2 ** 31 : 0), 42 * index + 38);
  }
  return table;
}

function tableOf(format: 1 | 2, entries: readonly Entry[]): PieceTable {
  const table = new PieceTable(layoutOf(format, entries.length));
  for (const [index, entry] of entries.entries()) {
    table.set(index, { ...entry, sha256: Buffer.alloc(32, 1) }); // a piece of the base that has changed
    table.set(index, entry);
  }
  return table;
}

test.for([1, 2] as const)(`random tables of format %d are read as they were written (seed ${seed})`, (format) => {
  const chance = new Chance(seed);
  for (let round = 0; round < 30; round += 1) {
    const entries = randomEntries(chance);
    const stored = tableOf(format, entries).encode();
    if (format === 1) expect(stored.equals(formerTable(entries))).toBe(true);
    const table = PieceTable.decode(layoutOf(format, entries.length), stored)!;
    expect(formerTable(entries.map((_, index) => table.get(index))).equals(formerTable(entries))).toBe(true);
    const first = chance.below(entries.length);
    const part = entries.slice(first, first + 1 + chance.below(600));
    const indexes = part.flatMap((entry, slot) => (entry === hole ? [] : [first + slot]));
    expect([...table.dataIndexes(first, part.length)]).toEqual(indexes);
  }
});

test("the table of an empty disk of 2 TiB is empty, and a piece adds 50 bytes", () => {
  const table = new PieceTable(layoutOf(2, 2 ** 21));
  expect(table.encode()).toHaveLength(0);
  table.set(2 ** 21 - 1, { ...hole, sha256: Buffer.alloc(32, 1) });
  expect(table.encode()).toHaveLength(50);
});

test("runs that are cut off, out of order or behind the files are refused", () => {
  const run = (first: number, count: number): Buffer => {
    const bytes = Buffer.alloc(8 + 42 * count, 1);
    bytes.writeUInt32BE(first, 0);
    bytes.writeUInt32BE(count, 4);
    return bytes;
  };
  const decode = (...runs: Buffer[]) => PieceTable.decode(layoutOf(2, 300), Buffer.concat(runs));
  expect([...decode(run(1, 2), run(3, 297))!.dataIndexes(0, 300)]).toHaveLength(299);
  const wrong = [[run(1, 2).subarray(0, 7)], [run(1, 2).subarray(0, 91)], [run(1, 2), run(2, 1)], [run(299, 2)]];
  for (const runs of wrong) expect(decode(...runs)).toBeNull();
  expect(PieceTable.decode(layoutOf(1, 300), Buffer.alloc(42 * 299))).toBeNull();
});

test(`a damaged table is refused or read, without another error (seed ${seed})`, () => {
  const chance = new Chance(seed);
  const entries = randomEntries(chance);
  const stored = tableOf(2, entries).encode();
  for (let round = 0; round < 300; round += 1) {
    const damaged = Buffer.from(stored.subarray(0, chance.pick([stored.length, chance.below(stored.length + 1)])));
    damaged[chance.below(chance.pick([8, stored.length + 1]))] = chance.below(256);
    const table = PieceTable.decode(layoutOf(2, entries.length), damaged);
    expect([...(table?.dataIndexes(entries.length, 256) ?? [])]).toEqual([]);
  }
});
