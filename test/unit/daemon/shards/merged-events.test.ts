/** The events of several logs as one stream. */

import { expect, test } from "vitest";
import type { ShownEvent } from "../../../../src/core/state-machine/state/events.ts";
import { type EventLogs, type MergedEvents, mergedEvents } from "../../../../src/daemon/shards/merged-events.ts";
import { parsePosition } from "../../../../src/core/loops/shards/position.ts";

/** For each group, the times of its entries from index 1 on; 0: an entry without events. Pages have three entries. */
function logsOf(times: readonly (readonly number[])[], dropped = 0, pause = async (): Promise<void> => {}): EventLogs {
  return {
    pause,
    shards: () => times.length - 1,
    async page(shard, after) {
      const log = times[shard] ?? [];
      const first = Math.max(after, shard === 1 ? dropped : 0);
      const reached = Math.min(log.length, first + 3);
      const all = log.map((timeMs, at) => ({ index: at + 1, timeMs }) as ShownEvent).slice(first, reached);
      const entries = all.filter(({ timeMs }) => timeMs > 0).map((event) => [event]);
      return { entries, reached, more: reached < log.length, missingUpTo: first > after ? first : 0 };
    },
  };
}

async function read(logs: EventLogs, position = "0:0", stop?: AbortController): Promise<readonly MergedEvents[]> {
  const all = [];
  const { signal } = stop ?? new AbortController();
  for await (const message of mergedEvents(logs, parsePosition(position), stop !== undefined, signal))
    all.push(message);
  return all;
}

const timesOf = (all: readonly MergedEvents[]): readonly number[] =>
  all.flatMap(({ events }) => events.map(({ timeMs }) => timeMs));
const times = [[1, 0, 0, 0, 0, 0, 0, 9, 12], [2, 3, 4, 5, 0, 10], [], [0, 0, 0, 6, 7, 8, 11, 0]];

test("events come in the order of their times, and the position of each message leads to exactly the rest", async () => {
  const all = await read(logsOf(times));
  expect(timesOf(all)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
  expect(all.at(-1)).toMatchObject({ events: [], index: 9, position: "0:9,1:6,2:0,3:8" });
  for (const [at, { position }] of all.entries())
    expect(timesOf(await read(logsOf(times), position)), position).toEqual(timesOf(all.slice(at + 1)));
});

test("entries that a log has dropped are reported first, and only to a reader that lacks them", async () => {
  const [first, ...rest] = await read(logsOf(times, 2));
  expect(first).toMatchObject({ group: "shard-1", missingUpTo: 2 });
  expect(timesOf(rest)).toEqual([1, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
  expect((await read(logsOf(times, 2), "0:0,1:2")).filter(({ missingUpTo }) => missingUpTo > 0)).toEqual([]);
});

test("a follower gets later entries, also of a new shard, and no marker while nothing happens", async () => {
  const growing = [[1], [2]];
  const stop = new AbortController();
  const steps = [() => growing[1]?.push(3), () => {}, () => growing.push([4]), () => stop.abort()];
  const all = await read(
    logsOf(growing, 0, async () => void steps.shift()?.()),
    "0:0",
    stop,
  );
  expect(all.map(({ events }) => events[0]?.timeMs ?? "marker")).toEqual([1, 2, "marker", 3, "marker", 4, "marker"]);
});

test("a shard that does not answer ends the stream with its error", async () => {
  const logs = logsOf(times);
  const page: EventLogs["page"] = (shard, after) =>
    shard === 3 ? Promise.reject(new Error("off")) : logs.page(shard, after);
  await expect(read({ ...logs, page })).rejects.toThrow("off");
});
