/** DER allows one form for each value. Strict readers, such as Go's, refuse certificates with any other. */

import { expect, test } from "vitest";
import { identifier, integer, octets, time } from "../../../../src/transport/tls/der.ts";

test.each([
  [127, "047f"],
  [128, "048180"],
  [255, "0481ff"],
  [256, "04820100"],
])("a length of %i bytes has its shortest form", (bytes, head) => {
  expect(octets(Buffer.alloc(bytes)).subarray(0, -bytes).toString("hex")).toBe(head);
});

test.each([
  ["0000", "020100"],
  ["007f", "02017f"],
  ["7f00", "02027f00"],
  ["80", "02020080"],
  ["000080", "02020080"],
])("the serial number %s is positive and has no needless zeros", (digits, encoded) => {
  expect(integer(Buffer.from(digits, "hex")).toString("hex")).toBe(encoded);
});

test("an identifier has seven bits in each byte", () => {
  expect(identifier("1.2.127.128.113549").toString("hex")).toBe("06072a7f810086f70d");
});

test("a time has a year of four digits from 2050 on", () => {
  expect(time(Date.UTC(2050, 0) - 1).toString("latin1")).toBe("\x17\x0d491231235959Z");
  expect(time(Date.UTC(2050, 0)).toString("latin1")).toBe("\x18\x0f20500101000000Z");
});
