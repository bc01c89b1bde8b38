/**
 * A daemon in which every phrase has another wording: only texts may change. Its web server has the new wordings, too.
 * The commands do not know them, so they can rely only on the phrases.
 */

import { join } from "node:path";
import { describe, expect } from "vitest";
import type { UserError } from "../../../src/base/errors.ts";
import { anotherVm } from "../../../src/base/workload-name.ts";
import { eventually } from "../support/eventually.ts";
import { PrivateProgram } from "../planted/private-program.ts";
import type { Json } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import { TeamDay, teamSteps } from "../support/team-day.ts";
import { OneDaemonSite } from "../support/team-site.ts";

const run = useRun();

/** `["vm-missing", "web"]` becomes `VM-MISSING <web> reworded`. */
function rewordedProgram(): string {
  const program = new PrivateProgram(join(run.directory, "program"));
  const reworded = '(...all) => `${name.toUpperCase()} <${all.join("> <")}> reworded`';
  program.plant([{ file: "core/state-machine/texts/wording.js", right: "wordings[name];", wrong: `(${reworded});` }]);
  return program.directory;
}

describe.skipIf(missingForQemu() !== null)("with every phrase reworded", () => {
  const site = new OneDaemonSite(run, rewordedProgram);
  const day = new TeamDay(site);
  const step = story("a team does its day's work beside a second one");
  for (const [name, work] of teamSteps.slice(0, -1)) step(name, () => work(day));

  async function seen(line: string): Promise<string> {
    const { stdout, stderr } = await site.text("tina", line);
    expect(stdout + stderr, line).not.toContain("hush");
    return stdout + stderr;
  }

  step("an error, its event and a plan hide the foreign VM that has a port", async () => {
    await site.admin("vm create hush-port --project hush-team --image team --publish 31101:80 --no-start");
    await site.json("tina", "vm create shop --image team --no-start");
    const taken = ["port-taken", "tcp", "127.0.0.1", 31101, anotherVm];
    const text = `PORT-TAKEN <${taken.slice(1).join("> <")}> reworded`;
    expect(await seen("vm set shop --publish 31101:80")).toContain(text);
    expect(await seen("events")).toContain(text);
    const { workers } = JSON.parse(await seen("vm plan other --image team --publish 31101:80 --json"));
    expect(workers).toMatchObject([{ reason: text, reasonPhrase: taken }]);

    const tom = await site.addUser("tom", "team");
    const publish = [{ protocol: "tcp", address: "127.0.0.1", port: 31101, guestPort: 80 }];
    const request = { request: { client: "tom", sequence: 1 }, name: "other", driver: "qemu", image: "team", publish };
    const said = await tom.vm.create(request).catch(({ phrase }: UserError) => phrase);
    expect(said).toEqual(["no-room", "other", 0, ["worker-unfit", "n1", expect.any(String), taken]]);
    const messages = [];
    for await (const message of tom.cluster.events({})) messages.push(message);
    expect(JSON.stringify(messages)).toContain("port-taken");
    expect(JSON.stringify(messages)).not.toContain("hush");
    for (const line of ["vm delete hush-port --yes --wait", "user remove tom --yes"]) await site.admin(line);
    expect(await seen("vm history shop --json")).toContain(text);
    await site.json("tina", "vm delete shop --yes --wait");
  });

  step("a restore by a worker hides the foreign VM that has taken the port", async () => {
    await site.json("tina", "vm create stall --image team --publish 31101:80 --wait");
    await site.json("tina", "backup run team --vm stall --wait");
    await site.json("tina", "vm delete stall --yes --wait");
    await site.admin("vm create hush-port --project hush-team --image team --publish 31101:80 --no-start");
    expect(await seen("vm restore stall --at latest")).toContain(`<31101> <${anotherVm}>`);
    await site.admin("vm delete hush-port --yes --wait");
  });

  step("the status and the history hide the foreign VM that has preempted one of the team", async () => {
    // A VM with a disk would wait for its own worker, and name nobody.
    await site.admin("vm create shop --project team --driver process --wait");
    await site.admin("vm create hush-big --project hush-team --driver process --cpus 8 --priority 9 --preempt --wait");
    // The command has its own wording for this phrase.
    const reason = `was preempted by ${anotherVm} and fits on no other worker`;
    const isShown = async () => (await seen("vm status shop --json")).includes(reason);
    await eventually(isShown, site.waitMs, "the status says why the VM waits");
    for (const line of ["vm list --json", "vm inspect shop --json"])
      expect(await seen(line), line).toContain(anotherVm);
    await site.admin("vm delete hush-big --yes --wait");
    for (const line of ["events", "vm history shop --json", "vm inspect shop"])
      expect(await seen(line), line).toContain(`PREEMPTED <${anotherVm}>`);
  });

  step("advice, the words for events and the search for a former name stay", async () => {
    expect(await seen("vm create other --image team --memory 99GiB")).toMatch(/NO-ROOM.*`blixard worker list`/s);
    expect(await seen("vm plan other --image absent")).toMatch("`blixard image list`");
    expect(await seen("vm inspect shop")).toContain("its worker was chosen for its free memory; it should run");
    await site.json("tina", "vm delete shop --yes --wait");
    const { events } = await site.json("tina", "vm history basket");
    expect(events.filter(({ what }: Json) => what === "created")).toMatchObject([{ subject: "cart" }]);
  });

  step("the teams leave", () => day.tearDown());
});
