import { expect, test } from "vitest";
import { capacityAdvice } from "../../../../src/daemon/requests/capacity-advice.ts";
import { FailoverCluster, type Options, replicated } from "../../core/state-machine/decisions/failover-cluster.ts";
import { create } from "../../core/state-machine/state-log.ts";

test.each<[string, Options, RegExp]>([
  ["memory", { memoryMib: 999 }, /Ask for less/],
  ["disk on the named worker", { diskMib: 999_999, node: "n1" }, /Ask for less/],
  ["a driver", { driver: "runner" }, /what the driver needs/],
  ["a worker for the replica", replicated, /needs another worker that could run the VM.*the reason names/],
  ["a label", { place: { strategy: "spread", label: "zone" } }, /the reason names/],
])("a create that lacks %s has a next step", (_what, options, advice) => {
  const reply = new FailoverCluster([500]).log.run(create("web", options));
  expect(reply).toMatchObject({ code: "NO_CAPACITY" });
  expect(reply.ok || capacityAdvice(reply.message)).toMatch(advice);
  expect(reply.ok || capacityAdvice(reply.phrase!)).toMatch(advice);
});
