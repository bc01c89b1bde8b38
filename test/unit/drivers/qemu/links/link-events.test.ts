/** After an orderly end, only failures that no resync has repaired make the two copies differ (row D5). */

import { expect, test } from "vitest";
import { mayDiffer } from "../../../../../src/drivers/qemu/links/link-events.ts";

const line = (seconds: number, event: string, data: object = {}): string =>
  `${JSON.stringify({ timestamp: { seconds, microseconds: 0 }, event, data })}\n`;
const failure = (seconds: number, node = "copy"): string =>
  line(seconds, "QUORUM_REPORT_BAD", { "node-name": node }) + line(seconds, "BLOCK_IO_ERROR");
const end = line(100, "SHUTDOWN");
const linked = { since: 7, formerLines: 2, linkedMs: 50_000 };

test.for([
  ["nothing has failed", end, { since: 7 }, false],
  ["the copy failed before its resync", failure(10) + end, linked, false],
  ["the copy failed before a resync below level 7", failure(10) + end, { since: 7 }, true],
  ["the copy failed after its resync", failure(10) + failure(60) + end, linked, true],
  ["the copy failed after its resync, and the clock was set back", failure(10) + failure(5) + end, linked, true],
  ["QEMU held an event back until after the resync", failure(49) + failure(49) + end, linked, false],
  ["the copy failed right after such an event", failure(49) + failure(49) + failure(50) + end, linked, true],
  ["such an event is about the own file", failure(49) + failure(49, "mine") + end, linked, true],
  ["the last flush failed", failure(10) + end + failure(100), linked, true],
  ["the own file failed before the resync", failure(10, "mine") + end, linked, true],
  ["QEMU may have held an event back", failure(98) + end, { ...linked, linkedMs: 98_500 }, true],
] as const)("%s", ([, events, marker, differs]) => {
  expect(mayDiffer(events, marker)).toBe(differs);
});
