import { expect, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { openRows } from "../../../../src/daemon/host/rows-on-disk.ts";

/** A storage whose rows reach `index` after this number of requests to write them. */
function storageThatNeeds(hurries: number, index: number) {
  let asked = 0;
  const reader = { applied: { index }, close: async () => undefined };
  const openSnapshot = async () => {
    if (asked < hurries) throw new UserError("NOT_FOUND", "There is no group meta.");
    return reader;
  };
  return { reader, rows: { storage: { openSnapshot }, writeRowsNow: () => (asked += 1) } as never };
}

test("the daemon waits for a group that has nothing on disk yet", async () => {
  const { reader, rows } = storageThatNeeds(2, 7);
  expect(await openRows(rows, "meta" as never, 7, 5_000)).toBe(reader);
});

test("rows that are not written in time are reported, with their progress", async () => {
  const { rows } = storageThatNeeds(Infinity, 7);
  await expect(openRows(rows, "meta" as never, 7, 30)).rejects.toMatchObject({
    code: "TIMEOUT",
    message: "the rows on disk reach index 0, not 7",
  });
});
