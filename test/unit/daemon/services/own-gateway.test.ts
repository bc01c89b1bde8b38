import { expect, test } from "vitest";
import { networkFields, parseNic } from "../../../../src/client/settings/network.ts";
import { vmSpecOf } from "../../../../src/daemon/services/vms/requested-spec.ts";
import { readVmCreateRequest, writeVmCreateRequest } from "../../../../src/transport/messages.generated.ts";
import { decode, encode } from "../../../../src/transport/wire.ts";
import { create, name } from "../../core/state-machine/state-log.ts";
import { Scenario } from "../../core/worker/vms/scenario.ts";

function specWith(network: string, run = new Scenario()) {
  const asked = { name: "web", driver: "qemu", memoryMib: 64, ...networkFields([parseNic(network)]) };
  const request = decode(readVmCreateRequest, encode(writeVmCreateRequest, asked));
  return vmSpecOf({ groupMember: { state: run.log.state } } as never, request);
}

test.for(["address=10.0.0.5/24,gateway=10.0.0.5", "address=fd00::5/64,gateway=fd00:0::5"])(
  "a VM is not its own gateway: %s",
  (settings) => expect(() => specWith(`bridge=br0,${settings}`)).toThrow("is the address of VM web itself"),
);

test("a gateway outside of the subnet is accepted", () => {
  expect(specWith("bridge=br0,address=203.0.113.5/32,gateway=198.51.100.1").network?.gateway).toBe("198.51.100.1");
});

test("a VM that is its own gateway already can be changed otherwise", () => {
  const run = new Scenario();
  const network = { bridge: "br0", address: "10.0.0.5/24", gateway: "10.0.0.5" };
  const offer = { cpus: 8, memoryMib: 1_024, diskMib: 1_024, drivers: ["qemu"], bridges: ["br0"] } as const;
  run.log.accept({ kind: "worker-register", node: "n1", name: name("n1"), ...offer });
  run.log.accept(create("web", { driver: "qemu", network }));
  expect(specWith("bridge=br0,address=10.0.0.5/24,gateway=10.0.0.5", run).network).toEqual(network);
});
