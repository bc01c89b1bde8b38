/** The marker of a stopped VM whose replica gets a successor (row D5). */

import { mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { markEqual, takeEqualMarker } from "../../../../../src/drivers/disks/copies/equal-marker.ts";

const replica = 5;
const successor = 9;

test.each([
  { since: replica, isChanged: false, isEqual: true },
  { since: successor, isChanged: false, isEqual: true },
  { since: replica, isChanged: true, isEqual: false },
  { since: successor, isChanged: true, isEqual: true },
])("it holds for the replica only if it did before: %j", async ({ since, isChanged, isEqual }) => {
  const dir = { path: mkdtempSync(join(tmpdir(), "blixard-marker-")) };
  onTestFinished(() => rmSync(dir.path, { recursive: true }));
  writeFileSync(join(dir.path, "disk.raw"), "data");
  await markEqual(dir, replica);
  if (isChanged) utimesSync(join(dir.path, "disk.raw"), 1, 1);
  await markEqual(dir, successor, undefined, replica);
  expect(await takeEqualMarker(dir, since)).toBe(isEqual);
});
