/** How the Ceph addresses of a process are found among the watchers of its image. */

import { fc, test as property } from "@fast-check/vitest";
import { expect, test } from "vitest";

import { addressesIn } from "../../../../src/drivers/ceph/client-address.ts";

const line = (client: number): string =>
  `2026-01-05T20:24:07.822+0000 7f1d6b7fdec0  5 monclient: authenticate success, global_id ${client}\n`;
const watcher = (client: number) => ({ client, address: `192.0.2.1:0/${client * 7}` });

test("another process that opens the image at the same time is not taken for this one", () => {
  const log = line(4116) + line(4118);
  expect(addressesIn(log, [watcher(4117), watcher(4118), watcher(4119)], 1)).toEqual([watcher(4118).address]);
});

test("a process that Ceph does not list has no address, also if there is a single watcher", () => {
  expect(addressesIn(line(4116) + line(4118), [watcher(4119)], 1)).toBeNull();
});

test("one of two connections is not enough", () => {
  expect(addressesIn(line(4116) + line(4118), [watcher(4116)], 2)).toBeNull();
});

property.prop([fc.integer({ min: 10 }), fc.nat()])("a line that is cut off names nobody", (client, cut) => {
  const whole = line(client);
  const others = [...String(client)].map((_, digits) => watcher(Number(String(client).slice(0, digits + 1))));
  expect(addressesIn(whole.slice(0, cut % whole.length), others, 1)).toBeNull();
  expect(addressesIn(whole, others, 1)).toEqual([watcher(client).address]);
});
