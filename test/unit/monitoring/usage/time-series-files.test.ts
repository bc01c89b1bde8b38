import { mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { TimeSeriesFiles } from "../../../../src/monitoring/usage/time-series-files.ts";
import { TimeSeries } from "../../../../src/monitoring/usage/time-series.ts";
import { valuesOf } from "../../../../src/monitoring/usage/series.ts";

const start = Date.UTC(2030, 0, 1);
const add = (step: number) => (timeSeries: TimeSeries) =>
  timeSeries.add({ fromMs: start + step * 30_000, untilMs: start + (step + 1) * 30_000, values: valuesOf(() => step) });
const steps = (timeSeries: TimeSeries) => timeSeries.points("hour", start + 600_000).map(({ sent }) => sent);

function newFiles() {
  const directory = mkdtempSync(join(tmpdir(), "blixard-samples-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return {
    directory,
    files: new TimeSeriesFiles(directory),
    afterRestart: () => new TimeSeriesFiles(directory).use("a", steps),
  };
}

test("the next daemon finds what was saved, at first whole and then in parts", async () => {
  const { files, afterRestart } = newFiles();
  for (const step of [1, 2]) {
    await files.use("a", add(step));
    expect(await files.save()).toBeNull();
  }
  await files.use("a", add(3));
  expect(await afterRestart()).toEqual([1, 2]);
});

test("on a full disk, samples stay in memory, other files are written, and a later save catches up", async () => {
  const { directory, files, afterRestart } = newFiles();
  symlinkSync("/dev/full", join(directory, "a.new"));
  await Promise.all([files.use("a", add(1)), files.use("b", add(1))]);
  expect(await files.save()).toMatchObject({ code: "ENOSPC" });
  expect(readdirSync(directory)).toEqual(["b"]);
  await files.use("a", add(2));
  expect(await files.use("a", steps)).toEqual([1, 2]);
  expect(await files.save()).toBeNull();
  expect(await afterRestart()).toEqual([1, 2]);
});

test("a damaged file is replaced, and a deleted one is written again", async () => {
  const { directory, files, afterRestart } = newFiles();
  writeFileSync(join(directory, "a"), "something else");
  await files.use("a", add(1));
  await files.save();
  rmSync(join(directory, "a"));
  await files.use("a", add(2));
  await files.save();
  await files.save();
  expect(await afterRestart()).toEqual([1, 2]);
});

test("a history is deleted only when its receiver has stored it", async () => {
  const from = newFiles();
  const to = newFiles();
  await from.files.use("a", add(1));
  await from.files.save();
  await to.files.use("a", add(2));
  const handOver = () => from.files.remove("a", (bytes) => to.files.receive("a", TimeSeries.decode(bytes)!));
  symlinkSync("/dev/full", join(to.directory, "a.new"));
  await expect(handOver()).rejects.toMatchObject({ code: "ENOSPC" });
  expect(await from.afterRestart()).toEqual([1]);
  await handOver();
  expect([await from.files.list(), await to.afterRestart()]).toEqual([[], [1, 2]]);
});
