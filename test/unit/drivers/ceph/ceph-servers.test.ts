/** A guest on the user network is isolated only if its QEMU needs a server of Ceph on its own machine. */

import { expect, test } from "vitest";

import { isAnyHere } from "../../../../src/drivers/ceph/ceph-servers.ts";

const own = ["192.0.2.1", "2001:db8::1"];
const server = (...addresses: readonly string[]) => ({
  public_addrs: { addrvec: addresses.map((addr) => ({ addr })) },
});
const elsewhere = [server("192.0.2.11:3300", "192.0.2.11:6789"), server("[2001:db8::11]:6800"), server()];

test("servers on other machines leave the guest its network", () => {
  expect(isAnyHere(elsewhere, own)).toBe(false);
});

test.for(["192.0.2.1:6800", "[2001:db8:0::1]:6800", "127.0.1.1:3300", "[fe80::2]:6800"])("%s is here", (address) => {
  expect(isAnyHere([...elsewhere, server("192.0.2.12:6800", address)], own)).toBe(true);
});
