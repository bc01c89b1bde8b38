import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { fromJson } from "../../../src/checker/tla/values/values.ts";
import { workOf } from "../../unit/checker/tla/evaluation-work.ts";
import {
  changesVm,
  otherVms,
  type Stretch,
  stretchOf,
  withNewVms,
  withVms,
} from "../../unit/checker/verify/many-vms.ts";

const sample = (name: string): Promise<Stretch> =>
  stretchOf(fileURLToPath(new URL(`../../samples/accepted/${name}`, import.meta.url)));

/** Returns the work for each line in a third pass. The first two evaluations of an expression visit all VMs. */
function workWith(stretch: Stretch, vms: number): number[] {
  const state = withVms(stretch, otherVms(stretch, vms));
  const pass = (suffix: string): number[] => {
    const checker = stretch.checkerFrom(state);
    const lines = withNewVms(stretch, `-${vms}${suffix}`);
    return workOf(lines, (line) => expect(checker.check(fromJson(line))).toBeUndefined());
  };
  expect(Math.max(...pass("a"))).toBeGreaterThan(vms);
  pass("b");
  return pass("c");
}

test.each(["networks", "vm-settings", "vm-priority", "second-copy", "bound-vm"])(
  "no line about a VM of the run %s visits the other VMs",
  async (name) => {
    const stretch = await sample(name);
    const few = workWith(stretch, 100);
    const many = workWith(stretch, 500);
    expect(stretch.lines.filter(changesVm).length).toBeGreaterThan(5);
    // A visit of all VMs needs at least one access for each.
    const more = stretch.lines.map(({ event }, at) => ({ event, work: many[at]! - few[at]! }));
    // A lease is about all VMs of a worker.
    expect(more.filter(({ event, work }) => work >= 400 && !event.endsWith("Lease")).slice(0, 5)).toEqual([]);
  },
);

/** Returns the first law that is broken if one of many other VMs has these fields. */
async function brokenWith(fields: (stretch: Stretch) => Record<string, unknown>): Promise<string | undefined> {
  const stretch = await sample("networks");
  const others = otherVms(stretch, 200);
  const checker = stretch.checkerFrom(withVms(stretch, others.with(77, { ...others[77], ...fields(stretch) })));
  for (const line of stretch.lines) {
    const objection = checker.check(fromJson(line));
    if (objection !== undefined) return objection.kind === "broken" ? objection.law : `${objection.kind} ${line.event}`;
  }
  return undefined;
}

/** The last change that gives a VM addresses and ports which no earlier one has. */
function lastClaims({ lines }: Stretch, kind: "addresses" | "ports"): unknown {
  const all = lines
    .flatMap((line) => (line.event === "Apply" ? line.vmChanges : []))
    .flatMap(({ claims }): readonly unknown[] => claims?.[kind] ?? []);
  return JSON.parse([...new Set(all.map((one) => JSON.stringify(one)))].at(-1)!);
}

test("an address or a port that one of many other VMs has is found", async () => {
  expect(await brokenWith(() => ({}))).toBeUndefined();
  const taken = (kind: "addresses" | "ports") => (stretch: Stretch) => ({
    claims: { addresses: [], ports: [], [kind]: [lastClaims(stretch, kind)] },
  });
  expect(await brokenWith(taken("addresses"))).toBe("AddressesAreUnique");
  expect(await brokenWith(taken("ports"))).toBe("PortsAreUnique");
});

test("a second process of one of many running VMs is found", async () => {
  const broken = await brokenWith(({ lines, servers }) => {
    const launch = lines.find((line) => line.event === "LaunchVm")!;
    return { uuid: "uuid" in launch && launch.uuid, owner: servers.find((node) => node !== launch.node) };
  });
  expect(broken).toBe("AtMostOneOwnerRunning");
});
