import { isIP } from "node:net";
import { fc, test as property } from "@fast-check/vitest";
import { expect, test } from "vitest";
import { isLocalOnly, parseIp } from "../../../src/base/ip-address.ts";

const word = fc.constantFrom("0", "1", "ffff", "FE80", "12345", "", ":", "::", "1.2.3.4", "256.1.1.1", "g", " ");

property.prop([fc.array(word, { maxLength: 9 }), fc.boolean()])(
  "agrees with Node on what is an address",
  (words, joined) => {
    const text = words.join(joined ? ":" : "");
    expect(parseIp(text)?.family ?? 0, text).toBe(isIP(text));
  },
);

property.prop([fc.ipV6()])("accepts every IPv6 address", (text) => {
  expect(parseIp(text)?.family).toBe(6);
});

test("gives all spellings of an address the same value", () => {
  const value = parseIp("2001:db8::c000:201")?.value;
  for (const same of ["2001:DB8:0:0:0:0:192.0.2.1", "2001:0db8::0:c000:0201"]) expect(parseIp(same)?.value).toBe(value);
  expect(parseIp("10.0.0.5")).toEqual({ family: 4, value: 0x0a000005n });
});

test("recognizes addresses that are valid only on their link", () => {
  const isLocal = (text: string): boolean => isLocalOnly(parseIp(text)!);
  for (const local of ["127.0.0.1", "169.254.1.1", "::1", "fe80::1", "fec0::5054:ff:fe00:1"])
    expect(isLocal(local)).toBe(true);
  for (const usable of ["10.0.2.15", "fd00::1", "2001:db8::1", "fc00::1"]) expect(isLocal(usable)).toBe(false);
});
