import { expect, test } from "vitest";
import { DeadlineLines } from "../../../../src/core/loops/deadline-lines.ts";

const lease = { leaseMs: 20_000 };

function renew(lines: DeadlineLines, askedMs: number, forMs = 20_000, terms = lease) {
  lines.noteGrant(askedMs);
  return lines.lineFor(askedMs + forMs, terms);
}

test("an idle worker writes a line a minute, whatever the number of its VMs", () => {
  const lines = new DeadlineLines();
  const times = Array.from({ length: 300 }, (_, at) => at * 2_000);
  const written = times.flatMap((ms) => [renew(lines, ms), renew(lines, ms), renew(lines, ms)]).filter(Boolean);
  expect(written).toHaveLength(10);
  expect(written[1]).toEqual({ event: "SetDeadline", askedMs: 60_000, untilMs: 80_000 });
});

test("a deadline that lies further than all earlier ones has a line at once", () => {
  const lines = new DeadlineLines();
  renew(lines, 0);
  expect(renew(lines, 2_000, 19_000)).toBeUndefined();
  expect(renew(lines, 4_000, 20_001)).toMatchObject({ askedMs: 4_000, untilMs: 24_001 });
});

test("so has a deadline that moves without a granted renewal", () => {
  const lines = new DeadlineLines();
  renew(lines, 0);
  expect(lines.lineFor(22_000, lease)).toMatchObject({ askedMs: 0, untilMs: 22_000 });
});

test("a line covers no deadline under shorter terms", () => {
  const lines = new DeadlineLines();
  renew(lines, 0);
  expect(renew(lines, 2_000, 20_000, { leaseMs: 5_000 })).toBeDefined();
});
