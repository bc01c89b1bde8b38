/** What the note beside a file proves (row D2). */

import { expect, test } from "vitest";
import {
  copyVerdict,
  isAheadOfLog,
  nextStamp,
  stampVerdict,
} from "../../../../../../src/core/state-machine/model/disks/stamp-note.ts";
import {
  exceedsCrash,
  lastWriteOf,
  provesLostEntries,
  suspectOf,
} from "../../../../../../src/core/state-machine/model/disks/stamp-note.ts";
import type {
  FileFacts,
  StampedFile,
  StampNote,
} from "../../../../../../src/core/state-machine/model/disks/stamp-note.ts";

const record = { node: "n1", run: 5, tick: 0 };
const noted: FileFacts = { inode: "10", birth: "7", modifiedMs: 1_000_123, bytes: 4_096, boot: "first" };
const open: StampNote = { uuid: "db", stamp: { run: 5, tick: 20 }, file: noted };
const sealed: StampNote = { ...open, isSealed: true };
const rebooted = { boot: "second" };
const other = { inode: "11", birth: "8" };

function fileOf(note: StampNote | null, facts: Partial<FileFacts> = {}, isOpen = false): StampedFile {
  return { note, facts: { ...noted, ...facts }, bootedMs: 2_000_000, readMs: 3_000_000, isOpen };
}

const onZfs = { isTimeUncertain: true };
const afterBoot = { ...rebooted, modifiedMs: 2_500_001 };
const closed = (boot: string, modifiedMs = 1_200_001) => ({ closing: { modifiedMs, boot, isWitnessed: true } });

test.each<[string, StampedFile, string]>([
  ["nothing has happened", fileOf(sealed), "matches"],
  ["the pool went back", fileOf({ ...sealed, stamp: { run: 4, tick: 99 } }), "older"],
  ["the log lacks the latest stamp", fileOf({ ...sealed, stamp: { run: 6, tick: 0 } }), "matches"],
  ["the note is missing", fileOf(null), "unstamped"],
  ["the note is that of another VM", fileOf({ ...sealed, uuid: "web" }), "foreign"],
  ["cp -a of the same file", fileOf(sealed, other), "matches"],
  ["cp of any file", fileOf(sealed, { ...other, modifiedMs: 1_500_001 }), "copied"],
  ["cp of any file that gets the former inode number", fileOf(sealed, { birth: "8", modifiedMs: 1_500_001 }), "copied"],
  [
    "tar, which keeps whole seconds",
    fileOf({ ...sealed, isCopy: true }, { ...other, modifiedMs: 1_000_000 }),
    "relocated",
  ],
  ["a power cut, and cp -a", fileOf(open, { ...rebooted, ...other, modifiedMs: 1_000_900 }), "relocated"],
  ["a power cut, and cp", fileOf(open, { ...rebooted, ...other, modifiedMs: 2_500_001 }), "copied"],
  ["a power cut, and cp in a rescue system", fileOf(open, { ...rebooted, ...other, modifiedMs: 1_500_001 }), "copied"],
  ["truncate", fileOf(sealed, { modifiedMs: 1_500_001, bytes: 512 }), "shorter"],
  ["cp in place", fileOf(sealed, { modifiedMs: 1_500_001 }), "written"],
  ["rsync -a of an older file", fileOf(sealed, { ...other, modifiedMs: 1_000_100 }), "backdated"],
  ["rsync -a --inplace of an older file", fileOf(sealed, { modifiedMs: 1_000_100 }), "backdated"],
  ["the same for a replica", fileOf({ ...sealed, isCopy: true }, { modifiedMs: 1_000_100 }), "older"],
  ["a kill", fileOf(open, { modifiedMs: 1_500_001 }), "matches"],
  ["a power cut that has taken the time", fileOf(open, { ...rebooted, modifiedMs: 990_001 }), "matches"],
  ["a power cut, and another inode number", fileOf(open, { ...rebooted, inode: "11" }), "matches"],
  ["a power cut, and an older file", fileOf(open, { ...rebooted, modifiedMs: 500_001 }), "backdated"],
  ["a power cut, and the replay of ZFS", { ...fileOf(open, afterBoot), ...onZfs }, "matches"],
  ["a power cut, and cp in place", fileOf(open, afterBoot), "written"],
  ["a power cut, and a time in the future", { ...fileOf(open, afterBoot), readMs: 2_400_000 }, "matches"],
  ["the last user has ended", { ...fileOf(open, { modifiedMs: 1_200_001 }), ...closed("first") }, "matches"],
  ["the same, and cp in place", { ...fileOf(open, { modifiedMs: 1_200_002 }), ...closed("first") }, "written"],
  ["the same on ZFS", { ...fileOf(open, { modifiedMs: 1_200_002 }), ...closed("first"), ...onZfs }, "written"],
  ["the same, and cp -p in place", { ...fileOf(open, { modifiedMs: 1_100_001 }), ...closed("first") }, "backdated"],
  ["the same, and a power cut that takes the time", { ...fileOf(open, rebooted), ...closed("first") }, "matches"],
  ["the same, and a replay", { ...fileOf(open, afterBoot), ...closed("first"), ...onZfs }, "matches"],
  [
    "the same, and cp in a rescue system",
    { ...fileOf(open, { ...rebooted, modifiedMs: 1_500_001 }), ...closed("first") },
    "written",
  ],
  [
    "a replay, the start of the daemon, and cp in place",
    { ...fileOf(open, afterBoot), ...closed("second", 2_100_001), ...onZfs },
    "written",
  ],
  ["a power cut, and a clock that is 30 s behind", { ...fileOf(open, rebooted), bootedMs: 980_000 }, "matches"],
  [
    "a power cut, and a replay with a clock that is hours behind",
    { ...fileOf(open, { ...rebooted, modifiedMs: 1_001 }), changedMs: 1_001 },
    "matches",
  ],
  [
    "a power cut, and cp -a of an older file in place",
    { ...fileOf(open, { ...rebooted, modifiedMs: 1_001 }), changedMs: 2_500_001 },
    "backdated",
  ],
  ["an orderly stop, a reboot, and cp in place", fileOf(sealed, { ...rebooted, modifiedMs: 2_500_001 }), "written"],
  ["the clock goes back under a guest", fileOf(open, { modifiedMs: 1 }, true), "matches"],
  ["mv under a guest", fileOf(open, other, true), "replaced"],
  ["a crash while the worker replaces the file", fileOf({ uuid: "db", stamp: open.stamp }, other), "matches"],
])("%s", (_title, file, verdict) => {
  expect(stampVerdict("db", record, file)).toBe(verdict);
  expect(stampVerdict("db", undefined, file), "a file without a record is trusted").toBe("matches");
});

const writtenAt = (modifiedMs: number, more: Partial<FileFacts> = {}) => fileOf(open, { modifiedMs, ...more });

test.each<[string, StampedFile, StampedFile, ReturnType<typeof suspectOf>]>([
  ["a guest has written both without a daemon", writtenAt(1_500_001), writtenAt(1_499_001), null],
  ["only the VM's file is later", writtenAt(1_500_001), writtenAt(1_400_001), { file: "own", needsSample: false }],
  ["only the replica is later", writtenAt(1_400_001), writtenAt(1_500_001), { file: "copy", needsSample: false }],
  [
    "a witness has seen that time",
    writtenAt(1_400_001),
    { ...writtenAt(1_500_001), ...closed("first", 1_500_001) },
    null,
  ],
  ["a daemon has noted that time", writtenAt(1_001_001), writtenAt(900_001), null],
  ["a power cut may have taken the other time", writtenAt(1_500_001), writtenAt(1_470_001, rebooted), null],
  ["a worker prepares the file", fileOf({ ...open, isStart: true }, { modifiedMs: 1_500_001 }), fileOf(open), null],
  ["the clocks of the workers differ", writtenAt(1_500_001), { ...writtenAt(1_400_001), readMs: 2_900_000 }, null],
  ["ZFS may have replayed", { ...fileOf(open, afterBoot), ...onZfs }, fileOf(open), { file: "own", needsSample: true }],
])("the second sign if %s", (_title, own, copy, suspect) => {
  expect(suspectOf(lastWriteOf(own), lastWriteOf(copy))).toEqual(suspect);
});

test("a crash explains a few chunks, or a tenth", () => {
  const exceeds = (differing: number, compared: number) => exceedsCrash({ compared, differing });
  expect([exceeds(3, 3), exceeds(6, 64), exceeds(4, 8), exceeds(7, 64)]).toEqual([false, false, true, true]);
});

test("a copy may differ by one tick from the end of its run, and by none from what it has confirmed", () => {
  const at = (tick: number) => copyVerdict("db", { ...record, tick, isLast: true }, fileOf(open));
  expect([18, 19, 20, 21, 22].map(at)).toEqual(["newer", "matches", "matches", "matches", "older"]);
  expect(copyVerdict("db", record, fileOf(open), { run: 5, tick: 21 })).toBe("older");
});

test("a note proves that the log has lost a run, also after other files have got later runs", () => {
  const ahead = (recordedRun: number) => fileOf({ ...open, stamp: { run: 6, tick: 0 }, recordedRun });
  expect([5, 6].map((run) => provesLostEntries("db", ahead(run), record, 9))).toEqual([false, true]);
  expect(provesLostEntries("db", ahead(6), { ...record, isRecovered: true }, 9)).toBe(false);
  expect(provesLostEntries("web", ahead(6), record, 9)).toBe(false);
});

test("crashes before the log has a stamp never make the file look newer than the log", () => {
  const first = nextStamp(open.stamp, record, 5);
  expect([first, nextStamp(first, record, 5)]).toEqual([first, { run: 6, tick: 0 }]);
  expect([6, 7].map((run) => isAheadOfLog({ run, tick: 0 }, record, 5))).toEqual([false, true]);
  const recovered = { ...record, isRecovered: true } as const;
  expect([isAheadOfLog({ run: 9, tick: 0 }, recovered, 5), nextStamp(first, recovered, 5).run]).toEqual([false, 7]);
});
