/** The real `ansible-playbook` configures a Debian guest, as docs/how-to/ansible.md prints it. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { blocksIn } from "../manual.ts";
import { skipWithout } from "../optional-programs.ts";
import { steadyVms } from "../system/support/cluster.ts";
import { ImageServer } from "../system/support/image-server.ts";
import { useRun } from "../system/support/run.ts";
import { Shell } from "../system/support/typed-page.ts";
import { debianImage } from "./guest.ts";

const run = useRun();
const page = "docs/how-to/ansible.md";

test(
  "a playbook reaches a guest by its label through `vm ssh`, and changes it once",
  { timeout: 3_600_000 },
  async (context) => {
    skipWithout(context, "ansible-playbook", "ssh");
    const server = await ImageServer.start(join(run.directory, "server"));
    context.onTestFinished(() => server.close());
    await server.addRow("debian:12", { path: debianImage() }, { disk: "2GiB" });
    const cluster = await run.cluster(1, steadyVms);
    await cluster.work();
    const shell = new Shell(run.directory, {
      ...server.environment,
      BLIXARD_ADDR: cluster.any.address,
      HOME: run.directory,
      // `vm create` makes a key below HOME, but `ssh` looks in the home directory of the account.
      ANSIBLE_PRIVATE_KEY_FILE: join(run.directory, ".ssh/id_ed25519"),
    });
    writeFileSync(join(run.directory, "site.yaml"), blocksIn(page, "yaml")[0]!);
    const patient = (line: string): string => line.replace("--wait", "--wait --boot-deadline 25m --timeout 28m");
    for (const block of blocksIn(page, "console")) await shell.typeBlock(block, patient);

    const again = await shell.type("ansible-playbook -i inventory.sh site.yaml --limit worker_n1");
    expect(again.stdout).toMatch(/^web +: ok=2 +changed=0 +unreachable=0 +failed=0/m);
    expect(again.stderr).toBe("");
    const { uuid, publish } = await cluster.vm("web");
    expect(publish).toBeUndefined();
    const hosts = readFileSync(join(run.directory, "config/blixard/known_hosts"), "utf8");
    expect(hosts.trimEnd().split("\n"), `one host key for Ansible and \`vm ssh\`, of ${uuid}`).toHaveLength(1);
    await cluster.any.json(["vm", "delete", "web", "--wait"]);
  },
);
