import { describe, expect, test } from "vitest";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import { expectValidResult } from "./valid-result.ts";

const goneMs = 4_000;
/** Well before the end of the lease (3,000 ms) and of the time until a failover (4,250 ms). */
const assertedMs = goneMs + 2_000;
const lookedMs = assertedMs + 1_000;

/** The results of a run. */
interface Seen {
  /** Whether the leader accepted the assertion of the operator. */
  accepted: boolean;
  /** Whether the leader would have accepted it while the worker still renewed its lease. */
  acceptedBefore: boolean;
  /** The name of the owner of the VM one second later. */
  owner: string;
}

/**
 * Simulates three nodes with a VM on n3. At `goneMs`, `gone` makes its machine fail, and an operator asserts that it is
 * off.
 */
function run(seed: number, gone: (parts: SimulationParts) => void, backMs: number) {
  const seen: Seen = { accepted: false, acceptedBefore: false, owner: "" };
  const result = simulate({
    seed,
    nodes: 3,
    seconds: 24,
    faults: [],
    thinkMs: 400,
    vmShare: 0,
    leases: true,
    script: (parts) => {
      const { world, operator, byName } = parts;
      const { id } = byName("n3");
      const spec = {
        name: "lonely" as Name,
        driver: "process",
        cpus: 1,
        memoryMib: 64,
        diskMib: 0,
        image: "default" as Name,
      } as const;
      operator.enqueueCommand({ kind: "vm-create", spec, uuid: "uuid-of-lonely", start: true, node: id });
      const assertOff = (): boolean =>
        ["n1", "n2"].some((name) => byName(name).parts?.leases?.assertOff(id, "ops, looked at it") ?? false);
      world.scheduler.after(goneMs - 100, () => (seen.acceptedBefore = assertOff()));
      world.scheduler.after(goneMs, () => gone(parts));
      world.scheduler.after(assertedMs, () => (seen.accepted = assertOff()));
      world.scheduler.after(lookedMs, () => {
        const owner = byName("n1").groupMember?.state.vms.get("lonely")?.owner;
        seen.owner = ["n1", "n2", "n3"].find((name) => byName(name).id === owner) ?? "nobody";
      });
      world.scheduler.after(backMs, () => (world.network.heal(), byName("n3").start()));
    },
  });
  return { result, seen };
}

/** Row W8: the assertion of an operator replaces the wait that makes sure that the VMs of a worker have ended. */
describe("a machine that an operator says is off", () => {
  const losePower = ({ byName }: SimulationParts): void => {
    byName("n3").host.losePower();
    byName("n3").crash("lost");
  };

  test(
    "loses its VM to another worker long before its lease would have ended, and has none when it returns",
    { timeout: 900_000 },
    async () => {
      for (const seed of [1, 2, 3]) {
        const { result, seen } = run(seed, losePower, 12_000);
        await expectValidResult(result);
        expect(seen.acceptedBefore, "while it is heard nobody's word counts").toBe(false);
        expect(seen.accepted).toBe(true);
        expect(seen.owner).toMatch(/^n[12]$/);
      }
    },
  );

  test("the check can fail: if the machine was only disconnected, the VM runs twice", { timeout: 900_000 }, () => {
    const cutOff = ({ world, byName }: SimulationParts): void => {
      const { id } = byName("n3");
      world.network.separate(
        [id],
        [...world.nodes.keys()].filter((other) => other !== id),
      );
    };
    const { result, seen } = run(1, cutOff, 12_000);
    expect(seen.accepted).toBe(true);
    expect(result.problems.join("\n")).toMatch(/is started on n[12] while it runs on n3/);
  });
});
