/** Pages of packed rows from other nodes. */

import { expect, test } from "vitest";
import { rowChecksum } from "../../../../src/log-store/disk/checksum.ts";
import { receivedPage, RowPage } from "../../../../src/log-store/rows/row-page.ts";
import { packedPage } from "../packed-page.ts";

const rows = [
  { table: "kv", key: "/a", value: "1" },
  { table: "kv", key: "/b\0", value: "ü 2 3 4\n" },
  { table: "lease", key: "", value: "" },
];
const page = packedPage("g", rows);

test("a page contains its rows, and a part of the page some of them", () => {
  const received = receivedPage("g", page);
  expect(received.rows()).toEqual(rows);
  expect(received.rows(1, 2)).toEqual([rows[1]]);
  expect(received.part(0, 1e9)).toBe(received);
  expect(
    [received.part(0, 1), received.part(1, 1), received.part(1, 100), received.part(2, 0)].map((part) => part.rows()),
  ).toEqual([[rows[0]], [rows[1]], [rows[1], rows[2]], [rows[2]]]);
});

test("every flipped bit, every truncation and rows of another group are noticed", () => {
  for (let bit = 0; bit < page.length * 8; bit += 1) {
    const turned = Buffer.from(page);
    turned[bit >> 3] = (turned[bit >> 3] as number) ^ (1 << (bit & 7));
    expect(() => receivedPage("g", turned)).toThrow("the snapshot that was sent is damaged");
  }
  const ends = new Set(rows.map((_, at) => packedPage("g", rows.slice(0, at + 1)).length));
  for (let length = 0; length < page.length; length += 1)
    if (!ends.has(length)) expect(RowPage.of(page.subarray(0, length))).toBeUndefined();
  expect(() => receivedPage("other", page)).toThrow("row /a of table kv");
});

test("rows of any length are accepted, and two rows with exchanged checksums are refused", () => {
  const many = Array.from({ length: 300 }, (_, at) => ({
    table: "kv",
    key: String(1_000 + at),
    value: "é".repeat((at * at * 7) % 5_000),
  }));
  expect(receivedPage("g", packedPage("g", many)).rows()).toEqual(many);
  const one = { table: "kv", key: "a", value: "1" };
  const other = { table: "kv", key: "b", value: "1" };
  const sums = [one, other].map(({ table, key, value }) => rowChecksum("g", table, key, value));
  const swapped = packedPage("g", [one, other])
    .toString()
    .replace(/\d+\n/g, () => `${sums.pop()}\n`);
  expect(() => receivedPage("g", Buffer.from(swapped))).toThrow("row a of table kv");
});

test("a page with a wrong length is refused before memory is allocated for it", () => {
  for (const claim of [
    "2 2 99999999999999999999 1\nkv\0/a\x001",
    "4294967295 1 1 1\nx",
    "1 1 1 4294967296\na\0b\0c",
    "-1 1 1 1\na\0b\0c",
    "0 0 0 \n\0\0",
  ]) {
    expect(RowPage.of(Buffer.from(claim))).toBeUndefined();
  }
  expect(RowPage.of(Buffer.from("0 0 0 0\n\0\0".repeat(4_097)))).toBeUndefined();
});
