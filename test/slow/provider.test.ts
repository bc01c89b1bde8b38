/** The provider gives up a request after a minute, which is too long for the system tests (row O12). */

import { expect, test } from "vitest";
import { steadyVms } from "../system/support/cluster.ts";
import { useRun } from "../system/support/run.ts";
import { loseAnswer, missingForTofu, TofuUser } from "../system/support/tofu.ts";

const run = useRun();

test.skipIf(missingForTofu() !== null)("a VM whose creation never gets an answer is in the state", async () => {
  const cluster = await run.cluster(1, steadyVms);
  await cluster.work();
  const node = cluster.any;
  const vms = async () => (await node.ask((client) => client.vm.list({}))).vms;
  const proxy = await loseAnswer(
    node.address,
    async () => (await vms()).length > 0,
    async () => {},
  );
  const user = new TofuUser(run.directory);
  await Promise.all([user.blixard("provider", "install"), user.login(node, "prod", "admin")]);
  const project = await user.project(`context = "prod"\naddr = "${proxy}"`);
  project.write('resource "blixard_vm" "web" {\nname = "web"\ndriver = "process"\n}');
  expect(await project.refused("apply", "-auto-approve")).toContain("OUTCOME_UNKNOWN");
  expect(project.state["blixard_vm.web"]).toMatchObject({ id: (await vms())[0]?.uuid, isTainted: true });
  project.connect(`addr = "${node.address}"`);
  expect(await project.apply()).toContain("1 added, 0 changed, 1 destroyed");
  expect((await vms()).map(({ uuid }) => uuid)).toEqual([project.state["blixard_vm.web"].id]);
});
