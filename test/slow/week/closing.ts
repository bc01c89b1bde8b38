/** The end of the week: everything is deleted, and an auditor gets the traces. */

import { readdirSync } from "node:fs";
import { expect } from "vitest";
import { unexplainedIn } from "./conditions.ts";
import { until } from "./inspection.ts";
import type { Site } from "./site.ts";

export async function deleteEverything(site: Site): Promise<void> {
  await site.give("backup remove nightly");
  await site.give("cluster web --off");
  await site.give("vm kill pc");
  await site.give("vm set db --unset protect");
  await site.give("vm delete db pc --yes --wait");
  await site.give("service remove api --yes --wait");
  await site.give("network delete lan");
  await site.give("project delete shop");
  for (const image of ["linux", "loader"]) await site.give(`image remove ${image} --yes`);
  await until("the machines have no disk and no port of a VM", async () => {
    for (const machine of site.members) {
      expect(readdirSync(site.path(machine.name, "vms")), machine.name).toEqual([]);
      expect(machine.do("ss -Hltn sport != 7100"), machine.name).toBe("");
    }
  });
  const { health, warnings } = await site.give("cluster health");
  expect({ health, warnings: unexplainedIn(warnings) }).toEqual({ health: "healthy", warnings: [] });
}

/** The disk of the dead machine is still readable here, so this verdict is about every line of the week. */
export async function audit(site: Site): Promise<void> {
  expect(await site.give("trace checkpoint")).toMatchObject({
    checkpoints: expect.arrayContaining([expect.anything()]),
  });
  await Promise.all(site.members.map((machine) => site.switchOff(machine)));
  const traces = site.machines.map(({ name }) => site.path(name, "traces")).join(" ");
  expect(await site.give(`trace show ${traces} --event LaunchVm --limit 1`)).toMatchObject({ event: "LaunchVm" });
  await site.give(`trace export --audit evidence.jsonl ${traces}`);
  await site.give("trace check-export evidence.jsonl");
  expect(await site.give(`verify ${traces} --jobs 1`)).toMatchObject({ kind: "accepted" });
}
