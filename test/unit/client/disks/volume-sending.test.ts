import { expect, test } from "vitest";
import { withoutAddresses } from "../../../../src/client/disks/volume-sending.ts";
import type { VmSpec } from "../../../../src/core/state-machine/model/records.ts";

test("a VM without its addresses is on the same bridges", () => {
  const base = { name: "db", driver: "qemu", cpus: 1, memoryMib: 100, diskMib: 100, image: "default" };
  const network = { bridge: "br0", address: "10.0.0.5/24", gateway: "10.0.0.1" };
  const nics = [
    {},
    { bridge: "br0", vlan: 7, mac: "52:54:00:aa:bb:cc", addresses: ["10.0.0.5/24"], dns: ["10.0.0.1"] },
  ];
  const copy = (spec: object): VmSpec => withoutAddresses({ ...base, ...spec } as VmSpec);
  expect(copy({ network })).toEqual({ ...base, network: { bridge: "br0" } });
  expect(copy({ nics }).nics).toEqual([{}, { bridge: "br0", vlan: 7 }]);
});
