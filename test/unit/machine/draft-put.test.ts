/** Writes that are converted to entries without being parsed, mixed with parsed ones. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { type EntryKind, makeEntries, packEntries, type Payload } from "../../../src/base/entry.ts";
import { draftPut } from "../../../src/machine/draft-put.ts";
import { decodeEnvelope, encodeEnvelope } from "../../../src/machine/envelope.ts";

interface Put {
  readonly client: string;
  readonly sequence: number;
  readonly acknowledged: number;
  readonly key: string;
  readonly value: string;
}

/** Returns the write as it arrives, surrounded by other bytes. */
function draft({ client, sequence, acknowledged, key, value }: Put) {
  const keyBytes = Buffer.from(key);
  const valueBytes = Buffer.from(value);
  const bytes = Buffer.concat([
    Buffer.from("before"),
    keyBytes,
    Buffer.from("between"),
    valueBytes,
    Buffer.from("behind"),
  ]);
  const keyAt = 6;
  const valueAt = 6 + keyBytes.length + 7;
  return draftPut(Buffer.from(client), {
    sequence,
    acknowledged,
    bytes,
    keyAt,
    keyEnd: keyAt + keyBytes.length,
    valueAt,
    valueEnd: valueAt + valueBytes.length,
  });
}

const envelopeOf = ({ client, sequence, acknowledged, key, value }: Put) =>
  encodeEnvelope({
    client,
    sequence,
    acknowledged: Math.max(1, acknowledged),
    command: { kind: "kv-put", key, value },
  });

const ascii = fc.string({ unit: fc.nat({ max: 127 }).map((code) => String.fromCharCode(code)), maxLength: 400 });
const put: fc.Arbitrary<Put> = fc.record({
  client: ascii,
  sequence: fc.maxSafeNat(),
  acknowledged: fc.nat(),
  key: ascii,
  value: ascii,
});
const command: EntryKind = "command";

test("a draft has the same bytes as the put that is parsed and encoded", () => {
  fc.assert(
    fc.property(put, (given) => {
      const made = draft(given);
      expect(made?.run.subarray(made.start, made.end)).toEqual(Buffer.from(envelopeOf(given)));
      expect(made === undefined ? undefined : decodeEnvelope(made)).toEqual(decodeEnvelope(envelopeOf(given)));
    }),
  );
});

test("puts that are large or not ASCII must be parsed", () => {
  const plain: Put = { client: "c", sequence: 1, acknowledged: 1, key: "/a", value: "v" };
  expect(draft(plain)).toBeDefined();
  for (const odd of ["ä", "abcdefgä", "\u0080", "€", "😀"]) {
    expect(draft({ ...plain, key: odd })).toBeUndefined();
    expect(draft({ ...plain, value: odd })).toBeUndefined();
  }
  expect(draft({ ...plain, value: "v".repeat(20_000) })).toBeUndefined();
});

test("entries are equal, whether made of drafts, of bytes, or of both in any order", () => {
  const way = fc.constantFrom("drafted", "bytes", "abandoned");
  let inPlace = 0;
  fc.assert(
    fc.property(fc.array(fc.tuple(put, way), { minLength: 1, maxLength: 8 }), (given) => {
      const payloads: Payload[] = [];
      for (const [each, how] of given) {
        const made = how === "bytes" ? undefined : draft(each);
        // A draft that was refused leaves a gap.
        if (how !== "abandoned") payloads.push(made ?? envelopeOf(each));
      }
      const expected = given
        .filter(([, how]) => how !== "abandoned")
        .map(([each]) => ({ kind: command, payload: envelopeOf(each) }));
      const entries = makeEntries(
        7,
        3,
        1_000,
        payloads.map((payload) => ({ kind: command, payload })),
      );
      expect(Buffer.from(packEntries(entries))).toEqual(Buffer.from(packEntries(makeEntries(7, 3, 1_000, expected))));
      expect(entries.map(({ index }) => index)).toEqual(expected.map((_, at) => 7 + at));
      const [first] = payloads;
      if (first !== undefined && "run" in first && first.start === entries[0]?.start) inPlace += 1;
    }),
  );
  expect(inPlace).toBeGreaterThan(5);
});
