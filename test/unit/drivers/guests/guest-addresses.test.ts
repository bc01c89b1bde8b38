import { expect, test } from "vitest";
import { guestAddresses } from "../../../../src/drivers/guests/guest-addresses.ts";

test("the addresses of a guest are those on its own interfaces, without those for its link", () => {
  const spec = { driver: "qemu", nics: [{}, { bridge: "br0", mac: "52:54:00:aa:bb:cc" }] } as const;
  const interfaces = [
    { mac: "00:00:00:00:00:00", addresses: ["127.0.0.1", "::1"] },
    { mac: "52:54:00:AA:BB:CC", addresses: ["10.0.0.77", "fe80::1", "fd00::77"] },
    { mac: "52:54:00:6c:7d:8e", addresses: ["10.0.2.15", "fec0::5054:ff:fe6c:7d8e"] },
    { mac: "02:42:00:00:00:01", addresses: ["172.17.0.1"] },
  ];
  const uuid = "0b5c0d6e-7a8f-4b1c-9d2e-3f4a5b6c7d8e";
  expect(guestAddresses(interfaces, spec, uuid)).toEqual(["10.0.2.15", "10.0.0.77", "fd00::77"]);
});
