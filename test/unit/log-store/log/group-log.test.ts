/** The log of a group finds its entries on disk, although it stores only few positions in memory. */

import * as fc from "fast-check";
import { expect, it } from "vitest";

import { present } from "../../../../src/base/assert.ts";
import { packEntries, type Entry } from "../../../../src/base/entry.ts";
import { GroupLog, type ReadRecord, type RecordPosition } from "../../../../src/log-store/log/group-log.ts";
import type { LogPart, LogRecord } from "../../../../src/log-store/log/log-record.ts";
import { entriesOf } from "../../../conformance/storage/storage-contract.ts";

interface Write {
  /** The number of entries to truncate before the new ones are appended. */
  readonly cut: number;
  readonly entries: number;
  /** Whether the record also contains a part of another group. */
  readonly shared: boolean;
  readonly bytes: number;
  readonly newSegment: boolean;
  /** The maximum number of entries to keep. */
  readonly kept: number;
}

const writes: fc.Arbitrary<Write> = fc.record({
  cut: fc.oneof({ weight: 6, arbitrary: fc.constant(0) }, { weight: 1, arbitrary: fc.integer({ min: 1, max: 5 }) }),
  entries: fc.integer({ min: 0, max: 3 }),
  shared: fc.boolean(),
  bytes: fc.oneof({ weight: 9, arbitrary: fc.constant(512) }, { weight: 1, arbitrary: fc.constant(200_000) }),
  newSegment: fc.oneof({ weight: 9, arbitrary: fc.constant(false) }, { weight: 1, arbitrary: fc.constant(true) }),
  kept: fc.oneof(
    { weight: 9, arbitrary: fc.constant(1000) },
    { weight: 1, arbitrary: fc.integer({ min: 6, max: 20 }) },
  ),
});

const nameOf = ({ segment, at }: RecordPosition): string => `${segment} ${at}`;

/** Stores records by their positions. */
class Disk {
  readonly records = new Map<string, RecordPosition & ReadRecord>();
  private segment = 1;
  private at = 0;

  next(newSegment: boolean): RecordPosition {
    if (newSegment) {
      this.segment = this.segment + 1;
      this.at = 0;
    }
    return { segment: this.segment, at: this.at };
  }

  write(record: LogRecord, bytes: number): void {
    const position = { segment: this.segment, at: this.at };
    this.at += bytes;
    this.records.set(nameOf(position), { ...position, record, end: this.at });
  }

  readonly read = (position: RecordPosition): ReadRecord =>
    present(this.records.get(nameOf(position)), "a record is read where it was written");
}

const textsOf = (entries: readonly Entry[]): readonly string[] =>
  entries.map((entry) => `${entry.index} ${entry.term} ${Buffer.from(entry.bytes).toString()}`);

/** Makes writes like the daemon. Returns the expected content of the log. */
function run(steps: readonly Write[], log: GroupLog, disk: Disk): readonly Entry[] {
  let expected: readonly Entry[] = [];
  for (const [term, { cut, entries: count, shared, bytes, newSegment, kept }] of steps.entries()) {
    const rest = expected.length - Math.min(cut, Math.max(0, log.end.index - log.start.index - 1));
    const entries = entriesOf(rest + 1, rest + count, term + 1);
    const part: { -readonly [Field in keyof LogPart]: LogPart[Field] } = {
      group: "g",
      hardState: { currentTerm: term, votedFor: null },
    };
    if (rest < expected.length) part.truncateFrom = rest + 1;
    if (count > 0) part.run = { first: rest + 1, last: rest + count, term: term + 1, packed: packEntries(entries) };
    if (rest > kept) part.trimTo = rest - kept;
    const position = disk.next(newSegment);
    const written = log.toWrite(part);
    log.apply(written, position);
    disk.write({ parts: shared ? [{ ...part, group: "other" }, written] : [written] }, bytes);
    log.written();
    expected = [...expected.slice(0, rest), ...entries];
  }
  return expected;
}

it("entries are found after truncation, compaction and merging, also after a restart", async () => {
  await fc.assert(
    fc.property(fc.array(writes, { minLength: 1, maxLength: 60 }), (steps) => {
      const disk = new Disk();
      const log = new GroupLog("g", disk.read);
      const expected = run(steps, log, disk);
      expect(textsOf(log.entries())).toEqual(textsOf(expected.slice(log.start.index)));
      const again = new GroupLog("g", disk.read);
      for (const { record, segment, at } of disk.records.values())
        for (const part of record.parts) if (part.group === "g") again.apply(part, { segment, at });
      const loaded = textsOf(again.entries());
      again.written();
      expect(textsOf(again.entries())).toEqual(loaded);
      expect(loaded).toEqual(textsOf(expected.slice(again.start.index)));
      expect(again.end).toEqual(log.end);
    }),
    { numRuns: 1000 },
  );
});

it("one record for each write does not create one run for each record", () => {
  const disk = new Disk();
  const log = new GroupLog("g", disk.read);
  const write = { cut: 0, entries: 1, shared: false, bytes: 512, newSegment: false, kept: 10_000 };
  run(new Array<Write>(10_000).fill(write), log, disk);
  // The records have 5 MB. Each stored position covers 256 KiB of them.
  expect(log.copy().length).toBeLessThan(25);
});
