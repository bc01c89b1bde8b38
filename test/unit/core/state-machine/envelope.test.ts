/** Encoding of commands in the log. */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Envelope } from "../../../../src/core/state-machine/model/commands.ts";
import { decodeEnvelope, encodeEnvelope } from "../../../../src/core/state-machine/envelope.ts";

const inJson = (envelope: unknown) => decodeEnvelope(Buffer.from(JSON.stringify(envelope)));

const text = fc.oneof(
  fc.string(),
  fc.string({ unit: "binary" }),
  fc.string({ unit: "grapheme" }),
  fc.constant("\ud800"),
);
const key = fc.oneof(
  text,
  fc.array(fc.string({ minLength: 1 }), { minLength: 1, maxLength: 4 }).map((parts) => `/${parts.join("/")}`),
  fc.constant("/a/b"),
);
const number = fc.oneof(
  fc.nat({ max: 300 }),
  fc.nat(),
  fc.maxSafeNat(),
  fc.constantFrom(-1, -0, 1.5, Number.NaN, 2 ** 53),
);
const operation = fc.oneof(
  fc.record({ kind: fc.constantFrom("kv-put", "kv-put-if-absent"), key, value: text }),
  fc.record(
    { kind: fc.constant("kv-cas"), key, value: text, ifVersion: number, ifValue: text },
    { requiredKeys: ["kind", "key", "value"] },
  ),
  fc.record({ kind: fc.constant("kv-delete"), key, ifVersion: number }, { requiredKeys: ["kind", "key"] }),
  // Input that no current client sends.
  fc.record(
    { kind: fc.constantFrom("kv-put", "kv-delete", "vm-start"), key, value: fc.anything(), extra: fc.anything() },
    { requiredKeys: ["kind"] },
  ),
);
const envelope = fc.record(
  {
    client: fc.oneof(fc.constantFrom("c", "d"), fc.uuid(), text),
    sequence: number,
    acknowledged: number,
    opened: number,
    command: operation,
  },
  { requiredKeys: ["client", "sequence", "acknowledged", "command"] },
);

describe("an envelope", () => {
  test("without a client is refused, also by a node that has just started", async () => {
    const fresh = await import(`${import.meta.resolve("../../../../src/core/state-machine/envelope.ts")}?fresh`);
    const nobodys: Envelope = {
      client: "",
      sequence: 1,
      acknowledged: 0,
      command: { kind: "kv-put", key: "/a", value: "v" },
    };
    expect(fresh.decodeEnvelope(encodeEnvelope(nobodys))).toMatchObject({ refused: "INVALID_ARGUMENT" });
  });

  test("means the same in packed form as in JSON, also if it is invalid", async () => {
    await fc.assert(
      fc.property(envelope, (given) => {
        expect(decodeEnvelope(encodeEnvelope(given as never))).toEqual(inJson(given));
      }),
      { numRuns: 2_000 },
    );
  });

  test("of an operation on keys is packed, and smaller", () => {
    const put: Envelope = {
      client: "c",
      sequence: 300,
      acknowledged: 299,
      command: { kind: "kv-put", key: "/ä", value: "€".repeat(100) },
    };
    const bytes = encodeEnvelope(put);
    expect(bytes[0]).toBe(1);
    expect(bytes.length).toBeLessThan(Buffer.byteLength(JSON.stringify(put)) - 50);
    expect(decodeEnvelope(bytes)).toEqual(put);
  });

  test("keeps a large value in its own memory", () => {
    const of = (value: string): Envelope => ({
      client: "c",
      sequence: 1,
      acknowledged: 1,
      command: { kind: "kv-put", key: "/a", value },
    });
    const first = of("x".repeat(300_000));
    const second = of("y".repeat(300_000));
    const one = encodeEnvelope(first);
    const other = encodeEnvelope(second);
    expect([decodeEnvelope(one), decodeEnvelope(other)]).toEqual([first, second]);
  });

  test("that is truncated or random is refused without an exception", async () => {
    const put: Envelope = {
      client: "client",
      sequence: 3,
      acknowledged: 3,
      opened: 2 ** 40,
      command: { kind: "kv-cas", key: "/a", value: "v", ifVersion: 7, ifValue: "w" },
    };
    const bytes = encodeEnvelope(put);
    for (let length = 0; length < bytes.length - 1; length += 1)
      expect(decodeEnvelope(bytes.subarray(0, length))).toMatchObject({ refused: "INVALID_ARGUMENT" });
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (rest) => {
        const decoded = decodeEnvelope(Uint8Array.of(1, ...rest));
        expect("refused" in decoded || decoded.sequence >= 1).toBe(true);
      }),
      { numRuns: 2_000 },
    );
  });
});
