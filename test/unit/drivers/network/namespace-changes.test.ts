import { expect, test } from "vitest";

import type { NetworkPlan } from "../../../../src/core/state-machine/model/networks/network-plan.ts";
import { changesFor, type Found } from "../../../../src/drivers/network/namespace-changes.ts";
import { lonePlan } from "./plan.ts";

const tap = "bln0a640003abcd";
const webMac = "52:56:0a:64:00:03";
const dbMac = "52:56:0a:64:00:02";
const unknown = "00:00:00:00:00:00";
const peer = (host: string) => ({ node: host, host, address: "", mac: "" });
const plan: NetworkPlan = {
  ...lonePlan,
  peers: [peer("192.0.2.2"), peer("192.0.2.3")],
  places: { [webMac]: "192.0.2.1", [dbMac]: "192.0.2.2" },
};
const addresses = [
  { family: "inet", local: "10.100.255.254", prefixlen: 16 },
  { family: "inet", local: "10.100.0.1", prefixlen: 32 },
];
const port = { flags: ["UP"], master: "br0" };
const complete: Found = {
  outside: new Set(["eth0", "bln0a650002ffff"]),
  devices: [
    { ifname: "br0", flags: ["UP"], address: plan.self.mac, addr_info: addresses },
    { ifname: "vx", ...port, ifalias: "id_7_dstport_7100_srcport_896_1023_local_192.0.2.1" },
    { ifname: tap, ...port },
  ],
  forwardings: [
    ...["192.0.2.2", "192.0.2.3"].map((dst) => ({ mac: unknown, ifname: "vx", dst, state: "permanent" })),
    { mac: dbMac, ifname: "vx", dst: "192.0.2.2" },
    { mac: dbMac, ifname: "vx", master: "br0" },
    { mac: webMac, ifname: tap, master: "br0" },
  ],
};

function commands(changed: Partial<NetworkPlan>, found: Partial<Found> = {}, ownsHost = true): readonly string[] {
  return Object.values(
    changesFor({ ...plan, ...changed }, { ...complete, ...found }, { namespace: "NS", ownsHost }),
  ).flat();
}

test("a namespace that is as planned is not touched", () => expect(commands({})).toEqual([]));

test("only the tap of a planned guest is brought in, also if a daemon has died halfway", () => {
  const connect = [`link set ${tap} addrgenmode none`, `link set ${tap} mtu 1500 master br0 up`];
  const devices = complete.devices.slice(0, 2);
  expect(commands({}, { devices, outside: new Set([tap, "bln0a650002ffff"]) })).toEqual([
    `link set ${tap} netns NS`,
    ...connect,
  ]);
  expect(commands({}, { devices: [...devices, { ifname: tap, flags: [] }] })).toEqual(connect);
});

test("the list of workers follows the plan, without this machine and those of the other kind of address", () => {
  expect(commands({ peers: ["192.0.2.2", "192.0.2.4", "192.0.2.4", "192.0.2.1", "2001:db8::1"].map(peer) })).toEqual([
    `fdb append ${unknown} dev vx dst 192.0.2.4`,
    `fdb del ${unknown} dev vx dst 192.0.2.3`,
  ]);
  expect(commands({ peers: [] })).toEqual(["link del vx"]);
});

test("the former place of a VM is forgotten, and the new one is never written", () => {
  const moved = (db: string, web: string) => commands({ places: { [dbMac]: db, [webMac]: web } });
  expect(moved("192.0.2.3", "192.0.2.1")).toEqual([`fdb del ${dbMac} dev vx self`]);
  expect(moved("192.0.2.1", "192.0.2.1")).toEqual([`fdb del ${dbMac} dev vx self`, `fdb del ${dbMac} dev vx master`]);
  expect(moved("192.0.2.2", "192.0.2.3")).toEqual([`fdb del ${webMac} dev ${tap} master`]);
});

test("a tunnel with other settings is made again, with its whole list", () => {
  const made = commands({}, {}, false);
  expect(made.slice(0, 2)).toEqual([
    "link del vx",
    "link add vx netns NS type vxlan id 7 dstport 7100 srcport 896 1023",
  ]);
  expect(made.filter((line) => line.startsWith("fdb"))).toHaveLength(2);
});
