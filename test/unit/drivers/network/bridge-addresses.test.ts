import { expect, test } from "vitest";
import { bridgeAddressesOf } from "../../../../src/drivers/network/bridge-addresses.ts";

const global = (local: string) => ({ local, scope: "global" });

test("the addresses of a bridge include those of its VLANs and ports, but none that change by themselves", () => {
  const changing = [
    { local: "fe80::1", scope: "link" },
    { ...global("fd00::77"), temporary: true },
  ];
  const found = bridgeAddressesOf([
    { ifname: "eth0", addr_info: [global("192.0.2.1")] },
    { ifname: "eth1", master: "br0", addr_info: [global("10.0.0.3")] },
    { ifname: "eth2", master: "bond0", addr_info: [global("192.0.2.2")] },
    { ifname: "br0", linkinfo: { info_kind: "bridge" }, addr_info: [global("10.0.0.2"), ...changing] },
    { ifname: "br0.7", link: "br0", linkinfo: { info_kind: "vlan" }, addr_info: [global("10.7.0.2")] },
  ]);
  expect(found).toEqual(["10.0.0.3", "10.0.0.2", "10.7.0.2"].map((address) => ({ bridge: "br0", address })));
});
