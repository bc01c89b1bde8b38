/** The texts of firewall rules, and what of them reaches `nft` (row A10). */

import { SocketAddress } from "node:net";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ipText } from "../../../../../src/base/ip-address.ts";
import { isAllow, storedRule } from "../../../../../src/core/state-machine/model/networks/firewall.ts";
import { parseRule, ruleText } from "../../../../../src/core/state-machine/model/networks/firewall-rule.ts";
import { tapScript } from "../../../../../src/drivers/network/firewall-scripts.ts";

test.each([
  ["tcp:443", "tcp:443"],
  [" TCP:0443 ", "tcp:443"],
  ["udp:5000-5099", "udp:5000-5099"],
  ["tcp:22-22", "tcp:22"],
  ["tcp:22, from=10.0.0.0/24", "tcp:22,from=10.0.0.0/24"],
  ["ping,from=10.0.0.7/32", "ping,from=10.0.0.7"],
  ["proto:112,from=FD00:0:0::0/64", "proto:112,from=fd00::/64"],
  ["None", "none"],
])("%j is stored as %s", (text, stored) => expect(storedRule(text)).toBe(stored));

test.each([
  ["443", /begins with tcp:PORT/],
  ["443/tcp", /begins with tcp:PORT/],
  ["", /begins with/],
  ["tcp:0", /from 1 to 65535/],
  ["tcp:65536", /from 1 to 65535/],
  ["tcp:90-80", /8000-8099/],
  ["tcp:ssh", /a port is a number/],
  ["tcp:80,443", /one rule for each/],
  ["tcp:22,from=10.0.0.1,from=10.0.0.2", /one rule for each/],
  ["tcp:22,from=10.0.0.5/24", /from=10.0.0.0\/24 for the subnet, or from=10.0.0.5 for one machine/],
  ["tcp:22,from=0.0.0.0", /write from=0.0.0.0\/0 for all/],
  ["tcp:22,from=::", /write from=::\/0 for all/],
  ["tcp:22,from=10.0.0.0/33", /an address or a subnet/],
  ["tcp:22,from=10.0.0.0/", /an address or a subnet/],
  ["tcp:22,from=example.test", /an address or a subnet/],
  ["tcp:22 accept; flush ruleset", /a port is a number/],
  ["proto:6", /tcp:1-65535/],
  ["proto:256", /at most 255/],
])("%j is refused with its cause", (text, cause) => expect(() => storedRule(text)).toThrow(cause));

test("the log takes at most 64 rules, only in their stored form, and none and all only alone", () => {
  const rules = Array.from({ length: 65 }, (_, index) => `tcp:${index + 1}`);
  expect(isAllow(rules.slice(1))).toBeNull();
  expect(isAllow(rules)).toMatch(/more than 64/);
  for (const wrong of [[], ["TCP:1"], [1], "tcp:1", ["none", "ping"], ["all", "ping"], ["all", "none"]])
    expect(isAllow(wrong), JSON.stringify(wrong)).not.toBeNull();
});

const port = fc.integer({ min: 1, max: 65_535 });
const group = fc.oneof(fc.constant(0), fc.integer({ min: 0, max: 0xffff }));
const ipv6 = fc
  .array(group, { minLength: 8, maxLength: 8 })
  .map((groups) => groups.reduce((sum, one) => (sum << 16n) + BigInt(one), 0n));
const subnet = fc.tuple(fc.constantFrom(4 as const, 6 as const), ipv6, fc.nat(128)).map(([family, number, length]) => {
  const allBits = family === 4 ? 32 : 128;
  const bits = Math.min(length, allBits);
  const value = (BigInt.asUintN(allBits, number) >> BigInt(allBits - bits)) << BigInt(allBits - bits);
  return { family, value, bits };
});
const traffic = fc.oneof(
  fc.constant({ kind: "ping" as const }),
  fc.record({ kind: fc.constant("proto" as const), number: fc.integer({ min: 61, max: 255 }) }),
  fc
    .tuple(fc.constantFrom("tcp" as const, "udp" as const), port, port)
    .map(([kind, one, other]) => ({ kind, first: Math.min(one, other), last: Math.max(one, other) })),
);
const rule = fc.record({ traffic, from: subnet }, { requiredKeys: ["traffic"] });

test("every rule is read back from its text", async () => {
  await fc.assert(fc.property(rule, (one) => void expect(parseRule(ruleText(one))).toEqual(one)));
});

test("an IPv6 address is written as the system writes it", async () => {
  // The system writes the end of some addresses as IPv4.
  const plain = ipv6.filter((value) => value >> 48n !== 0n);
  await fc.assert(
    fc.property(plain, (value) => {
      const address = value.toString(16).padStart(32, "0").match(/.{4}/g)!.join(":");
      expect(ipText({ family: 6, value })).toBe(new SocketAddress({ address, family: "ipv6" }).address);
    }),
  );
});

test("whatever is typed into a rule, it is refused, or only numbers of it reach nft", async () => {
  const noise = fc.string({ unit: fc.constantFrom(...'\n\t ;"{}#$@\\,=:/-.019afx'), maxLength: 3 });
  const typed = fc
    .tuple(rule.map(ruleText), fc.nat(40), noise)
    .map(([text, index, inserted]) => text.slice(0, index) + inserted + text.slice(index));
  const usual = tapScript("tap0", { allow: ["none"] }).split("\n");
  const sender = String.raw`(ip6? [sd]addr [\da-f.:/]+ )?`;
  const match = String.raw`((tcp|udp) [sd]port [\d-]+|meta l4proto \d+|icmp(v6)? type echo-request)`;
  const line = new RegExp(`^add rule \\w+ \\w+ \\w+ ${sender}${match} (accept|goto pass comment "[\\w:,=./-]+")$`);
  await fc.assert(
    fc.property(typed, (text) => {
      const parsed = parseRule(text);
      if (typeof parsed === "string" || /from=(0\.0\.0\.0|::)(,|$)/.test(ruleText(parsed)))
        return void expect(() => storedRule(text)).toThrow(/firewall rule/);
      const lines = tapScript("tap0", { allow: [storedRule(text)] }).split("\n");
      const added = lines.filter((one) => !usual.includes(one));
      expect(added).not.toEqual([]);
      for (const one of added) expect(one).toMatch(line);
    }),
    { numRuns: 1_000 },
  );
});
