/** The time of the log after the clock of a leader was wrong. */

import { expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { eventsAfter } from "../../../../../src/core/state-machine/state/events.ts";
import { applyLeader } from "../../../../../src/core/state-machine/state/group-events.ts";
import { digest } from "../../../../../src/core/state-machine/state/state.ts";
import { StateLog, name } from "../state-log.ts";

const minute = 60_000;
const day = 86_400_000;
const sha256 = "a".repeat(64);
const createToken = (tokenId: string): Command => ({
  kind: "token-create",
  tokenId,
  sha256,
  ttlMs: 10 * minute,
  name: name("two"),
});
const useToken = (tokenId: string): Command => ({
  kind: "token-use",
  tokenId,
  sha256,
  node: `node-${tokenId}`,
  name: name("two"),
});
const lastDate = (log: StateLog): number | undefined => eventsAfter(log.state, 0, Infinity).events.at(-1)?.timeMs;

/** Returns a log whose leader's clock was 10 days ahead for a moment, in which the token `early` was created. */
function afterWrongClock(level: number): StateLog {
  const log = StateLog.started(level);
  log.accept(createToken("before"));
  log.timeMs += 10 * day;
  log.accept(createToken("early"));
  log.timeMs -= 10 * day;
  return log;
}

test("at level 3 events have the right date as soon as the clock is right again", () => {
  const log = afterWrongClock(3);
  const correctedMs = log.timeMs;
  for (const laterMs of [0, 500, 5 * minute]) {
    log.timeMs = correctedMs + laterMs;
    expect(log.accept(createToken(`after-${laterMs}`))).toMatchObject({ expiresAtMs: log.timeMs + 10 * minute });
    expect(lastDate(log)).toBe(log.timeMs);
  }
});

test("at level 3 a token is valid for the right time, whenever it was created", () => {
  const log = afterWrongClock(3);
  log.accept(createToken("after"));
  log.timeMs += 10 * minute - 1;
  const restarted = StateLog.restarted(log);
  for (const each of [log, restarted]) {
    // The token expired while the clock was ahead, and stays expired.
    expect(each.refuse(useToken("before"))).toMatch(/has expired|there is no join token/);
    each.accept(useToken("after"));
    each.timeMs += 1;
    expect(each.refuse(useToken("early"))).toContain("has expired");
  }
  expect(digest(restarted.state)).toBe(digest(log.state));
});

test("at level 3 a clock that was wrong before the raise is corrected by the next entry", () => {
  const log = afterWrongClock(2);
  log.accept(createToken("after"));
  expect(lastDate(log)).toBe(log.timeMs + 10 * day);
  log.accept({ kind: "cluster-level", level: 3 });
  log.accept(createToken("raised"));
  expect(lastDate(log)).toBe(log.timeMs);
});

test("at level 3 dates are right again after a clock was behind, or jumped several times", () => {
  const log = StateLog.started(3);
  const jumps = [-3 * day, 5 * day, 0, -2 * minute, 400 * day, 0, -minute, 0];
  const startMs = (log.timeMs = 100 * day);
  for (const [at, jump] of jumps.entries()) {
    log.timeMs = startMs + at * minute + jump;
    log.accept(createToken(`t${at}`));
    expect(lastDate(log)).toBe(log.timeMs);
  }
});

test("small differences between the clocks of leaders do not turn time back", () => {
  const log = StateLog.started(3);
  log.accept(createToken("one"));
  const first = lastDate(log);
  const startMs = log.timeMs;
  log.timeMs = startMs - 9_000;
  log.accept(createToken("two"));
  expect(lastDate(log)).toBe(first);
  log.timeMs = startMs + 1;
  log.accept(createToken("three"));
  expect(lastDate(log)).toBe(startMs + 1);
  expect(log.rows.has("mark aheadMs")).toBe(false);
});

test("the first entry of a leader's term, which has no time, has that of the entry before it", () => {
  const log = afterWrongClock(3);
  log.accept(createToken("after"));
  applyLeader(log.state, { index: ++log.index, timeMs: 0 }, 2, "n1");
  expect(lastDate(log)).toBe(log.timeMs);
  log.accept(createToken("later"));
  expect([lastDate(log), log.state.scalars.get("aheadMs")]).toEqual([log.timeMs, 10 * day]);
});

test("before level 3 time stands still until the clocks catch up", () => {
  const log = afterWrongClock(2);
  log.timeMs += 5 * day;
  log.accept(useToken("early"));
});
