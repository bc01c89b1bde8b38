import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { fc, test as property } from "@fast-check/vitest";
import { generateMessages, generatedPath } from "../../../src/transport/generate.ts";
import {
  readKvCompareAndSwapRequest,
  readPeerFrame,
  readSessionRequest,
  writeKvCompareAndSwapRequest,
  writeSessionRequest,
} from "../../../src/transport/messages.generated.ts";
import { decode, encode } from "../../../src/transport/wire.ts";
import { WireError } from "../../../src/transport/wire-buffer.ts";

test("the generated code matches the proto (to update it, run: npm run build)", () => {
  expect(readFileSync(generatedPath, "utf8")).toBe(generateMessages());
});

property.prop([fc.uint8Array({ maxLength: 300 })])("random bytes give a message or a WireError", (bytes) => {
  for (const read of [readPeerFrame, readSessionRequest]) {
    try {
      decode<unknown>(read, Buffer.from(bytes));
    } catch (error) {
      expect(error).toBeInstanceOf(WireError);
    }
  }
});

property.prop([fc.string({ unit: "grapheme", maxLength: 200 }), fc.maxSafeNat()])(
  "any text and any safe integer are decoded as they were encoded",
  (text, number) => {
    const operation = { kind: "put", value: { request: null, key: text, value: text } } as const;
    const message = { sequence: number, acknowledged: 0, operation, more: [], opened: number };
    expect(decode(readSessionRequest, encode(writeSessionRequest, message))).toEqual(message);
  },
);

test("a truncated message is refused or lacks its last field", () => {
  const whole = encode(writeSessionRequest, {
    sequence: 300,
    operation: { kind: "put", value: { key: "key", value: "v".repeat(200) } },
  });
  for (let length = 0; length < whole.length; length++) {
    const cut = Buffer.from(whole.subarray(0, length));
    try {
      expect(decode(readSessionRequest, cut).operation).toBe(null);
    } catch (error) {
      expect(error).toBeInstanceOf(WireError);
    }
  }
});

test("messages that are nested too deeply are refused", () => {
  let bytes = Buffer.alloc(0);
  for (let depth = 0; depth < 100; depth++) {
    bytes = Buffer.concat([Buffer.from([(9 << 3) | 2]), lengthOf(bytes.length), bytes]);
  }
  expect(() => decode(readSessionRequest, bytes)).toThrow("nested too deeply");
});

test("a number beyond 2^53 is refused, and unknown fields are skipped", () => {
  const tooLarge = Buffer.from([8, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x01]);
  expect(() => decode(readSessionRequest, tooLarge)).toThrow(WireError);
  const later = Buffer.from([8, 5, ((100 << 3) & 127) | 128 | 2, 6, 2, 1, 2]);
  expect(decode(readSessionRequest, later).sequence).toBe(5);
});

test("a text that is not UTF-8 is refused with the name of its field, and a valid U+FFFD is accepted", () => {
  const sent = encode(writeKvCompareAndSwapRequest, { key: "/\ufffd", ifValue: "before \ufffd" });
  expect(decode(readKvCompareAndSwapRequest, sent)).toMatchObject({ key: "/\ufffd", ifValue: "before \ufffd" });
  // "é" in Latin-1, a truncated character, half of a surrogate pair, and a valid U+FFFD next to invalid bytes.
  for (const bytes of [[0xe9], [0xc3], [0xed, 0xa0, 0x80], [0xef, 0xbf, 0xbd, 0xff]]) {
    const marked = encode(writeKvCompareAndSwapRequest, { key: "/a", ifValue: "#".repeat(bytes.length) });
    const damaged = Buffer.from(marked.toString("latin1").replace(/#+/, String.fromCharCode(...bytes)), "latin1");
    expect(() => decode(readKvCompareAndSwapRequest, damaged)).toThrow(
      new WireError("the text of the field if_value is not UTF-8"),
    );
  }
});

function lengthOf(length: number): Buffer {
  return length < 128 ? Buffer.from([length]) : Buffer.from([(length & 127) | 128, length >> 7]);
}
