import { closeSync, mkdtempSync, openSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { isJournal } from "../../../../src/base/os/journal.ts";

test("stderr is the journal only if it is the stream that systemd has opened", () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-journal-"));
  const path = join(directory, "stream");
  const descriptor = openSync(path, "w");
  onTestFinished(() => {
    closeSync(descriptor);
    rmSync(directory, { recursive: true });
  });
  const { dev, ino } = statSync(path, { bigint: true });
  const streams = [`${dev}:${ino}`, `${dev}:${ino + 1n}`, `${dev + 1n}:${ino}`, "", "8", undefined];
  expect(streams.map((JOURNAL_STREAM) => isJournal({ JOURNAL_STREAM }, descriptor))).toEqual([
    true,
    false,
    false,
    false,
    false,
    false,
  ]);
});
