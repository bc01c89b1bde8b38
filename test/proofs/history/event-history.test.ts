/** The history keeps what the state deletes, and names whatever it lacks. */

import { cpSync, readFileSync, readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { decodeSegment } from "../../../src/monitoring/event-log/segment-format.ts";
import { eventFloor, eventLimit } from "../../../src/core/state-machine/state/events.ts";
import { applyRecovery } from "../../../src/core/state-machine/state/group-events.ts";
import { StateLog } from "../../unit/core/state-machine/state-log.ts";
import { keepAll, RecordedLog } from "../../unit/monitoring/event-log/recorded-log.ts";

async function filled(count = 6_500): Promise<RecordedLog> {
  const one = await RecordedLog.start();
  one.fill(count);
  await one.eventLog.save(keepAll);
  return one;
}

async function copy(from: RecordedLog, to: RecordedLog, retention = keepAll): Promise<void> {
  to.eventLog.addNotes(from.eventLog.notes);
  for (const segment of [...from.eventLog.segments, from.eventLog.tail].reverse()) {
    if (segment.upTo === segment.after) continue;
    to.eventLog.addCopy(await decodeSegment((await from.eventLog.fileOf(segment))!), retention);
    await to.eventLog.save(retention);
  }
}

/** Returns a voter that has just got the state of `other` as a snapshot. */
async function joined(other: RecordedLog): Promise<RecordedLog> {
  const one = new RecordedLog(other.log);
  await one.restart();
  return one;
}

function recover(one: RecordedLog, epoch: number): void {
  const self = { id: "n1", name: "n1", address: "127.0.0.1:1", role: "voter" } as const;
  one.log.timeMs += 3_600_000;
  const entry = { index: ++one.log.index, timeMs: one.log.timeMs };
  for (const row of applyRecovery(one.log.state, entry, epoch, [self], self))
    one.log.rows.set(`${row.table} ${row.key}`, row);
  one.epoch = epoch;
}

test("all events outlast the state and a power cut, in files that gzip reads", async () => {
  const one = await filled();
  // These are lost with the memory, and come from the state again.
  one.fill(1_500);
  await one.restart();
  expect(one.log.state.events.size).toBe(eventLimit);
  expect(await one.read()).toEqual({ events: one.all, gaps: [], epochs: [1] });
  const text = gunzipSync(readFileSync(join(one.path, one.files[0]!))).toString();
  expect(text.split("\n")).toHaveLength(1_026);
  expect(text).toContain('"initialized"');
});

test("a period includes its start and excludes its end, and `latest` counts back from there", async () => {
  const one = await filled();
  const period = { fromMs: one.all[1_000]!.timeMs, toMs: one.all[3_000]!.timeMs };
  expect((await one.read(period)).events).toEqual(one.all.slice(1_000, 3_000));
  expect((await one.read({ ...period, latest: 1_500 })).events).toEqual(one.all.slice(1_500, 3_000));
  expect((await one.read({ beforeIndex: one.all[10]!.index, latest: 50 })).events).toEqual(one.all.slice(0, 10));
  expect((await one.read({ kinds: new Set(["worker"]) })).events.map(({ what }) => what)).toEqual(["registered"]);
  expect((await one.read({ by: "anna" })).events).toEqual([]);
});

test("events that were never recorded are a gap, but only for periods that touch it", async () => {
  const one = await filled(1_100);
  const known = one.all.length;
  one.isRecording = false;
  one.fill(5_000);
  one.isRecording = true;
  one.collect();
  const { events, gaps } = await one.read();
  const resumed = one.all.at(-eventLimit)!;
  expect(events).toEqual([...one.all.slice(0, known), ...one.all.slice(-eventLimit)]);
  const last = one.all[known - 1]!;
  expect(gaps).toEqual([
    { reason: "missing", after: last.index, upTo: resumed.index - 1, fromMs: last.timeMs, toMs: resumed.timeMs },
  ]);
  expect((await one.read({ fromMs: resumed.timeMs + 1 })).gaps).toEqual([]);
  expect((await one.read({ fromMs: last.timeMs + 5, toMs: last.timeMs + 6 })).gaps).toEqual(gaps);
  expect((await one.read({}, { isCopying: () => true })).gaps).toMatchObject([{ reason: "copying" }]);
});

test("a new voter gets each event once, although its files end at other entries", async () => {
  const first = await filled();
  const second = await joined(first);
  expect(second.eventLog.wanted(keepAll)).toEqual([{ after: 0, upTo: eventFloor(first.log.state) }]);
  await copy(first, second);
  await second.restart();
  expect(await second.read()).toEqual({ events: first.all, gaps: [], epochs: [1] });
});

test("old files expire, the gap says so, and a later voter knows the reason, too", async () => {
  const one = await filled();
  const retention = { ...keepAll, sinceMs: one.all[2_100]!.timeMs };
  await one.eventLog.save(retention);
  await one.restart();
  const { events, gaps } = await one.read();
  expect(events).toEqual(one.all.slice(2_048));
  expect(gaps).toMatchObject([{ reason: "expired", after: 0, fromMs: 0, toMs: one.all[2_047]!.timeMs }]);
  expect((await one.read({ fromMs: retention.sinceMs })).gaps).toEqual([]);
  expect(one.eventLog.wanted(retention)).toEqual([]);
  // With a longer retention, another voter may still have them.
  expect(one.eventLog.wanted(keepAll)).toHaveLength(1);
  const later = await joined(one);
  await copy(one, later);
  expect((await later.read()).gaps).toEqual(gaps);
});

test("the files stay within the budget, also while they are copied", async () => {
  const one = await filled(9_000);
  const bytesOf = ({ path, files }: RecordedLog): number =>
    files.reduce((sum, file) => sum + readFileSync(join(path, file)).length, 0);
  const retention = { sinceMs: 0, budgetBytes: Math.floor(bytesOf(one) * 0.7) };
  const other = await joined(one);
  await copy(one, other, retention);
  await one.eventLog.save(retention);
  for (const voter of [one, other]) {
    expect(bytesOf(voter)).toBeLessThanOrEqual(retention.budgetBytes);
    const { events, gaps } = await voter.read();
    expect(events.length).toBeGreaterThan(eventLimit);
    expect(events).toEqual(one.all.slice(-events.length));
    expect(gaps).toMatchObject([{ reason: "budget", after: 0, upTo: events[0]!.index - 1 }]);
    expect(voter.eventLog.wanted(retention)).toEqual([]);
  }
});

test.each<[string, (path: string, other: string) => void]>([
  ["cut", (path) => truncateSync(path, 900)],
  ["empty", (path) => truncateSync(path, 0)],
  ["changed", (path) => writeFileSync(path, readFileSync(path).fill(7, 2_000, 2_010))],
  ["replaced by another one", (path, other) => cpSync(other, path)],
  ["removed", (path) => rmSync(path)],
])("a file that is %s is a gap, unless another voter has its events", async (_, damage) => {
  const one = await filled(3_200);
  const other = await joined(one);
  const [before, second] = one.files.map((file) => join(one.path, file));
  damage(second!, before!);
  const { events, gaps } = await one.read();
  expect(events).toEqual(one.all.toSpliced(1_024, 1_024));
  expect(gaps).toMatchObject([{ reason: "damaged", after: one.all[1_023]!.index, upTo: one.all[2_047]!.index }]);
  damage(before!, join(one.path, one.files.at(-1)!));
  expect(await one.read({}, { repair: () => copy(other, one) })).toMatchObject({ events: one.all, gaps: [] });
});

test("while the disk refuses files, the events stay readable, and are written later", async () => {
  const one = await RecordedLog.start();
  writeFileSync(one.path, "a file in place of the directory");
  one.fill(5_500);
  await expect(one.eventLog.save(keepAll)).rejects.toThrow(/cannot be used/);
  expect((await one.read()).events).toEqual(one.all);
  rmSync(one.path);
  await one.eventLog.save(keepAll);
  await one.restart();
  expect(await one.read()).toMatchObject({ events: one.all, gaps: [] });
});

test("a recovery is a gap between two epochs, also after the state has deleted its event", async () => {
  const one = await filled(1_500);
  const last = one.all.at(-1)!;
  recover(one, 77);
  await one.restart();
  one.fill(5_500);
  await one.eventLog.save(keepAll);
  const later = await joined(one);
  await copy(one, later);
  await later.restart();
  const gap = {
    reason: "recovered",
    after: last.index,
    upTo: last.index,
    fromMs: last.timeMs,
    toMs: last.timeMs + 3_600_000,
  };
  for (const voter of [one, later]) {
    expect(await voter.read()).toEqual({ events: one.all, gaps: [gap], epochs: [1, 77] });
    expect((await voter.read({ fromMs: last.timeMs + 5, toMs: last.timeMs + 6 })).gaps).toEqual([gap]);
  }
});

test("a file with entries that the recovery has lost is set aside", async () => {
  const before = await filled(1_500);
  const one = new RecordedLog(StateLog.restarted(before.log));
  before.fill(1_000);
  await before.eventLog.save(keepAll);
  cpSync(before.path, one.path, { recursive: true });
  recover(one, 77);
  await one.restart();
  one.fill(10);
  expect((await one.read()).events).toEqual(one.all);
  expect(readdirSync(one.path).filter((file) => file.endsWith(".lost"))).toHaveLength(1);
});

test("without a leader, the end of the history is a gap", async () => {
  const one = await filled(10);
  const { timeMs } = one.all.at(-1)!;
  const ports = { isConfirmed: false, nowMs: timeMs + 60_000 };
  expect((await one.read({}, ports)).gaps).toMatchObject([
    { reason: "unconfirmed", fromMs: timeMs, toMs: ports.nowMs },
  ]);
  expect((await one.read({ toMs: timeMs }, ports)).gaps).toEqual([]);
});

test("an answer is exact although files are closed and deleted while it is read", async () => {
  const one = await filled();
  const expected = [...one.all];
  const query = {
    fromMs: 0,
    toMs: Infinity,
    beforeIndex: Infinity,
    latest: Infinity,
    kinds: new Set<string>(),
    by: "",
  };
  const indexes: number[] = [];
  for await (const item of one.reader().read({ ...query, life: null })) {
    if (indexes.length === 0) {
      one.fill(1_100);
      await one.eventLog.save({ ...keepAll, sinceMs: expected[4_100]!.timeMs });
    }
    if ("events" in item) indexes.push(...item.events.map(({ index }) => index));
    else for (let index = item.gap.after + 1; index <= item.gap.upTo; index++) indexes.push(index);
  }
  expect(indexes).toEqual(expected.map(({ index }) => index));
});
