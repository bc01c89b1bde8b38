/** VMs in networks under all faults. Every run is verified, so no address and no port ever has two VMs, and at its end all guests can meet. */

import { expect, test } from "vitest";
import { simulate } from "../../../src/sim/simulate.ts";
import { expectValidResult } from "./valid-result.ts";

test("VMs keep their addresses and ports while they change, move and fail over", { timeout: 900_000 }, async () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 3; seed += 1) {
    const result = simulate({
      seed,
      nodes: 3 + (seed % 3),
      seconds: 20,
      faults: "swarm",
      leases: true,
      thinkMs: 100,
      vmShare: 0.9,
      networkShare: 0.5,
    });
    await expectValidResult(result);
    const owners = new Map<string, string>();
    for (const line of result.lines[0]?.lines ?? []) {
      for (const { uuid, owner, claims } of line.event === "Apply" ? line.vmChanges : []) {
        if (claims === undefined) continue;
        if ((owners.get(uuid) ?? owner) !== owner) seen.add("another owner");
        if (claims.ports.length > 0) seen.add("a port");
        if (claims.addresses.some(({ ending }) => ending)) seen.add("an address that ends");
        owners.set(uuid, owner);
      }
    }
  }
  expect([...seen].sort()).toEqual(["a port", "an address that ends", "another owner"]);
});
