import { fc, test as property } from "@fast-check/vitest";
import { expect, test } from "vitest";

import { answerDhcp, type Lease } from "../../../../src/drivers/network/dhcp.ts";

const lease: Lease = {
  address: "10.100.0.3",
  prefix: 20,
  server: "10.100.0.1",
  hostname: "web",
  domain: "lan.internal",
};
const leaseOf = (mac: string): Lease | undefined => (mac === "52:56:0a:64:00:03" ? lease : undefined);

function message(options: readonly number[], own = [0, 0, 0, 0], macEnd = 3): Buffer {
  const head = Buffer.alloc(240);
  head.set([1, 1, 6, 0, 0xde, 0xad, 0xbe, 0xef, 0, 9, 0x80, 0, ...own]);
  head.set([0x52, 0x56, 10, 100, 0, macEnd], 28);
  head.set([99, 130, 83, 99], 236);
  return Buffer.concat([head, Buffer.from(options)]);
}

function answerTo(asked: Buffer) {
  const answer = answerDhcp(asked, leaseOf);
  if (answer === null) return null;
  const { message: bytes, to } = answer;
  const options: Record<number, string> = {};
  for (let at = 240; bytes[at] !== 255; at += 2 + bytes[at + 1]!)
    options[bytes[at]!] = bytes.subarray(at + 2, at + 2 + bytes[at + 1]!).join(".");
  return { to, head: bytes.toString("hex", 0, 12), address: bytes.subarray(16, 20).join("."), options };
}

const text = (word: string): string => Buffer.from(word).join(".");

test("a guest is offered its address for ever, with the name server and without a router", () => {
  expect(answerTo(message([0, 0, 53, 1, 1, 61, 2, 7, 8, 255]))).toEqual({
    to: "255.255.255.255",
    head: "02010600deadbeef00008000",
    address: "10.100.0.3",
    options: {
      53: "2",
      54: "10.100.0.1",
      51: "255.255.255.255",
      1: "255.255.240.0",
      6: "10.100.0.1",
      12: text("web"),
      15: text("lan.internal"),
      26: "5.100",
      61: "7.8",
    },
  });
});

test("a request is confirmed only for the guest's own address", () => {
  const request = (last: number): Buffer => message([53, 1, 3, 50, 4, 10, 100, 0, last, 255]);
  expect(answerTo(request(3))).toMatchObject({ address: "10.100.0.3", options: { 53: "5" } });
  expect(answerTo(request(2))).toMatchObject({ address: "0.0.0.0", to: "255.255.255.255", options: { 53: "6" } });
  expect(answerTo(message([53, 1, 3], [10, 100, 0, 3]))).toMatchObject({ to: "10.100.0.3", options: { 53: "5" } });
  expect(answerTo(message([53, 1, 3], [10, 100, 0, 2]))).toMatchObject({ options: { 53: "6" } });
});

test("a guest with a fixed address gets the other settings without a lease", () => {
  const answer = answerTo(message([53, 1, 8], [10, 100, 0, 3]));
  expect(answer).toMatchObject({ to: "10.100.0.3", address: "0.0.0.0", options: { 53: "5", 6: "10.100.0.1" } });
  expect(answer?.options).not.toHaveProperty("51");
});

test.each([
  ["an unknown guest", message([53, 1, 1], [0, 0, 0, 0], 4)],
  ["a request to another server", message([53, 1, 3, 50, 4, 10, 100, 0, 3, 54, 4, 10, 100, 0, 9])],
  ["a release", message([53, 1, 7], [10, 100, 0, 3])],
  ["an option that is cut off", message([53, 1, 1, 12, 9, 1])],
  ["a message without options", message([]).subarray(0, 239)],
])("%s gets no answer", (_, asked) => expect(answerTo(asked)).toBeNull());

const options = fc.array(fc.oneof(fc.integer({ min: 0, max: 255 }), fc.constantFrom(0, 1, 3, 4, 50, 53, 54, 61)));
property.prop([fc.constantFrom(1, 3, 8), options, fc.nat(300)], { numRuns: 1_000 })(
  "no message gets another address, or ends the process",
  (type, bytes, cut) => {
    const whole = message([53, 1, type, ...bytes]);
    for (const asked of [whole, whole.subarray(0, cut)])
      expect([undefined, "0.0.0.0", lease.address]).toContain(answerTo(asked)?.address);
  },
);
