/** `test/system/networks/bridge.test.ts` has STP on a real bridge. Many kernels for tests cannot filter VLANs. */

import { expect, test } from "vitest";
import { type Bridges, bridgeWarnings } from "../../../../src/drivers/network/bridge-warnings.ts";

/** Each port has its kind, which a real device lacks, and its VLANs as `bridge -compressvlans -json` prints them. */
function machine(
  settings: object,
  ports: Readonly<Record<string, readonly [kind: string, ...vlans: number[][]]>>,
): Bridges {
  const data = { stp_state: 0, forward_delay: 1_500, vlan_filtering: 1, vlan_default_pvid: 1, ...settings };
  const all = Object.entries<(typeof ports)[string]>({ blx0: ["tun", [7]], ...ports });
  return {
    links: [
      { ifname: "br0", linkinfo: { info_kind: "bridge", info_data: data } },
      { ifname: "eno9", master: "br1" },
      ...all.flatMap(([ifname, [kind]]) =>
        ifname === "br0" ? [] : [{ ifname, master: "br0", linkinfo: kind === "" ? {} : { info_kind: kind } }],
      ),
    ],
    ports: [
      { ifname: "eno9", vlans: [{ vlan: 7 }] },
      ...all.map(([ifname, [, ...vlans]]) => ({
        ifname,
        vlans: vlans.map(([vlan = 0, vlanEnd]) => ({ vlan, ...(vlanEnd && { vlanEnd }) })),
      })),
    ],
  };
}

test("an uplink without the VLAN is named, with the command that adds it", () => {
  const bridges = machine({}, { eno1: ["", [1], [8, 20]], veth1: ["veth", [7]] });
  expect(bridgeWarnings(bridges, { bridge: "br0", vlan: 7 })).toEqual([
    "no uplink of br0 (eno1) has VLAN 7, so the guest reaches no other machine; run on its worker: bridge vlan add dev eno1 vid 7",
  ]);
});

test.for([
  ["a bond has it in a range", machine({}, { eno1: ["", [1]], bond0: ["bond", [2, 4094]] }), 7, null],
  ["the worker routes it", machine({}, { eno1: ["", [1]], br0: ["bridge", [7]] }), 7, null],
  ["the bridge has no uplink", machine({}, {}), 7, null],
  ["a veth is the only uplink", machine({}, { out0: ["veth", [1]] }), 7, /\(out0\) has VLAN 7/],
  ["an untagged guest has the default VLAN", machine({}, { eno1: ["", [1]] }), undefined, null],
  ["the uplink lacks the default VLAN", machine({}, { eno1: ["", [7]] }), undefined, /has VLAN 1,/],
  ["there is no default VLAN", machine({ vlan_default_pvid: 0 }, { eno1: ["", [7]] }), undefined, /no default VLAN/],
  ["the bridge does not filter", machine({ vlan_filtering: 0 }, { eno1: [""] }), undefined, null],
  ["it has STP", machine({ stp_state: 1, forward_delay: 400 }, {}), 7, /STP, which blocks the guest for 8 s/],
  ["a program does rapid STP", machine({ stp_state: 2 }, {}), 7, null],
] as const)("%s", ([, bridges, vlan, warning]) => {
  const found = bridgeWarnings(bridges, { bridge: "br0", ...(vlan && { vlan }) });
  expect(found).toEqual(warning === null ? [] : [expect.stringMatching(warning)]);
});
