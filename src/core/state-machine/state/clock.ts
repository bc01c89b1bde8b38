/**
 * The time of the log. Each entry contains the wall clock of the leader that appended it, and this clock may be wrong.
 *
 * `nowMs` decides what has expired, so it never goes back. `dateMs` is shown to people and follows the leader's clock.
 * Normally both are equal. When a clock that was ahead is corrected, or the next leader has a correct one, `nowMs`
 * continues from its value at the speed of the leaders' clocks, and the scalar `aheadMs` stores the difference. So a
 * wrong clock can make something expire too early but never too late, and only the entries that were written with it
 * have a wrong date. The clocks of leaders always differ a little: if a clock goes back by less than `toleratedMs`,
 * both times stand still instead.
 *
 * Both times are derived only from entries and rows, so they are equal on all nodes. Before level 3, both times stand
 * still for as long as a clock was ahead, even for days.
 */

import { levelOf } from "../model/level.ts";
import type { RowChange } from "../tables/row-change.ts";
import type { ReplicatedState, Store } from "./state.ts";
import type { Moment } from "../model/moment.ts";

/**
 * The time is stored in a row, at most once a second. Entries that depend on the time always store it, so that later
 * entries cannot see an earlier time.
 */
const stepMs = 1_000;
const toleratedMs = 10_000;

/**
 * Returns the time of an entry that contains `timeMs`. Before level 7, the first entry of a leader's term and the one
 * that ends a joint change contain 0, and have the time of the previous entry.
 */
export function momentOf(state: ReplicatedState, index: number, timeMs: number): Moment {
  const lastMs = state.scalars.get("timeMs") ?? 0;
  const aheadMs = state.scalars.get("aheadMs") ?? 0;
  const clockMs = Number.isSafeInteger(timeMs) && timeMs > 0 ? timeMs : lastMs - aheadMs;
  const nowMs = Math.max(lastMs, clockMs + aheadMs);
  const isBack = levelOf(state) >= 3 && clockMs + aheadMs < lastMs - toleratedMs;
  return { index, nowMs, dateMs: isBack ? clockMs : nowMs - aheadMs };
}

/** Stores the time. `wasRead` is true if the command depends on it. */
export function advance(store: Store, { nowMs, dateMs }: Moment, wasRead: boolean, changes: RowChange[]): void {
  const lastMs = store.scalars.get("timeMs") ?? 0;
  if (nowMs >= lastMs + stepMs || (wasRead && nowMs > lastMs)) changes.push(store.scalars.set("timeMs", nowMs));
  if (nowMs - dateMs !== (store.scalars.get("aheadMs") ?? 0))
    changes.push(store.scalars.set("aheadMs", nowMs - dateMs));
}
