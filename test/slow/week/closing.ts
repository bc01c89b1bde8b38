/** The end of the week: everything is deleted, and an auditor gets the traces. */

import { readdirSync, readFileSync } from "node:fs";
import { expect } from "vitest";
import { deleteFromCeph } from "./ceph-work.ts";
import { unexplainedIn } from "./conditions.ts";
import { until } from "./inspection.ts";
import type { Site } from "./site.ts";

export async function deleteEverything(site: Site): Promise<void> {
  await site.give("backup remove nightly --yes");
  await site.give("cluster web --off");
  await site.give("vm kill pc");
  await site.give("vm set db --unset protect");
  await site.give("vm delete db pc --yes --wait");
  await deleteFromCeph(site);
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
  for (const { name } of site.members) {
    await until("the pool is empty", () => site.give(`pool remove fast --node ${name}`));
    expect(readdirSync(site.path(`${name}-nvme`)), name).toEqual([]);
  }
  const { health, warnings } = await site.give("cluster health");
  expect({ health, warnings: unexplainedIn(warnings) }).toEqual({ health: "healthy", warnings: [] });
}

/** The cluster itself has the deleted VMs, and the lines of the machines that are gone. */
async function exportWeek(site: Site): Promise<void> {
  const { events, gaps } = await site.give("vm history db");
  expect(gaps).toEqual([]);
  const deletion = { what: "delete-asked", credential: expect.stringMatching(/^key:/), source: expect.any(String) };
  for (const event of [{ what: "created" }, { what: "moved" }, deletion])
    expect(events).toContainEqual(expect.objectContaining(event));
  const { signer } = await site.give("trace export --audit week.jsonl.gz");
  await site.give(`trace check-export week.jsonl.gz --signer ${signer} --html week.html`);
  expect(readFileSync(site.path("week.html"), "utf8")).toContain("No violation found");
}

/** The disk of the dead machine is still readable here, so this verdict is about every line of the week. */
export async function audit(site: Site): Promise<void> {
  expect(await site.give("trace checkpoint")).toMatchObject({
    checkpoints: expect.arrayContaining([expect.anything()]),
  });
  await exportWeek(site);
  await Promise.all(site.members.map((machine) => site.switchOff(machine)));
  const traces = site.machines.map(({ name }) => site.path(name, "traces")).join(" ");
  expect(await site.give(`trace show ${traces} --event LaunchVm --limit 1`)).toMatchObject({ event: "LaunchVm" });
  await site.give(`trace export --audit evidence.jsonl ${traces}`);
  await site.give("trace check-export evidence.jsonl");
  expect(await site.give(`verify ${traces} --jobs 1`)).toMatchObject({ kind: "accepted" });
}
