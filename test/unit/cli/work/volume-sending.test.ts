import { expect, test } from "vitest";
import { renamed } from "../../../../src/cli/work/volume-sending.ts";
import type { VmSpec } from "../../../../src/machine/model/records.ts";

test("a copy of a VM is on the same bridges, but has the addresses of the original only on request", () => {
  const base = { name: "db", driver: "qemu", cpus: 1, memoryMib: 100, diskMib: 100, image: "default" };
  const network = { bridge: "br0", address: "10.0.0.5/24", gateway: "10.0.0.1" };
  const nics = [
    {},
    { bridge: "br0", vlan: 7, mac: "52:54:00:aa:bb:cc", addresses: ["10.0.0.5/24"], dns: ["10.0.0.1"] },
  ];
  const copy = (spec: object, address: boolean): VmSpec =>
    renamed({ ...base, ...spec } as VmSpec, "copy", { publish: true, address });
  expect(copy({ network }, true)).toEqual({ ...base, name: "copy", network });
  expect(copy({ network }, false).network).toEqual({ bridge: "br0" });
  expect(copy({ nics }, true).nics).toEqual(nics);
  expect(copy({ nics }, false).nics).toEqual([{}, { bridge: "br0", vlan: 7 }]);
});
