import type { NetworkPlan } from "../../../../src/core/state-machine/model/networks/network-plan.ts";

/** The plan of a worker that has the guest `web`, and no other worker in its network. */
export const lonePlan: NetworkPlan = {
  name: "lan",
  number: 7,
  isEncrypted: false,
  port: 7100,
  range: "10.100.0.0/16",
  workerRange: "10.100.128.0/17",
  serviceAddress: "10.100.0.1",
  self: { node: "n1", host: "192.0.2.1", address: "10.100.255.254", mac: "02:b1:0a:64:ff:fe" },
  peers: [],
  guests: [
    {
      name: "web",
      uuid: "abcd",
      tap: "bln0a640003abcd",
      mac: "52:56:0a:64:00:03",
      address: "10.100.0.3",
      networks: ["lan"],
      hasWayOut: true,
    },
  ],
  places: { "52:56:0a:64:00:03": "192.0.2.1" },
  names: { lan: { web: "10.100.0.3" } },
  ports: [],
};
