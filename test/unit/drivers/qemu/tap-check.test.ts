import { expect, test } from "vitest";
import type { Bridges } from "../../../../src/drivers/network/bridge-warnings.ts";
import { tapNeed } from "../../../../src/drivers/qemu/network/tap-check.ts";

function machine(tap: object, { filters = 1, vlan = 7, bridge = "br0" } = {}): Bridges {
  const links = [
    { ifname: bridge, linkinfo: { info_kind: "bridge", info_data: { vlan_filtering: filters } } },
    { ifname: "blx0", flags: ["UP"], ...tap },
  ];
  return { links, ports: [{ ifname: "blx0", vlans: [{ vlan }] }] };
}

const attached = { master: "br0" };

test.for<readonly [string, Bridges, string, RegExp?]>([
  ["is in its place", machine(attached), "nothing"],
  ["has ended with its VM", machine({ ifname: "other" }), "nothing"],
  ["is off its bridge", machine({}), "attach", /was taken off br0/],
  ["is down", machine({ ...attached, flags: [] }), "attach", /was down/],
  ["was attached by hand, to the default VLAN", machine(attached, { vlan: 1 }), "attach", /had lost VLAN 7/],
  ["has no bridge", machine({}, { bridge: "br1" }), "operator", /has no bridge br0/],
  ["is on another bridge", machine({ master: "br1" }), "operator", /is a port of br1/],
  ["would get the frames of all VLANs", machine({}, { filters: 0 }), "operator", /vlan_filtering 1/],
])("a tap that %s", ([, bridges, kind, text = /./]) => {
  const need = tapNeed(bridges, { tap: "blx0", bridge: "br0", vlan: 7 });
  expect(need.kind).toBe(kind);
  expect(JSON.stringify(need)).toMatch(text);
});
