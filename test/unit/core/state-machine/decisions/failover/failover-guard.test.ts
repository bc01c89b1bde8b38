/** No setting gives up the replica or cancels the failover of a VM whose worker does not answer (row D2). */

import { describe, expect, test } from "vitest";
import type { Command, VmSettings } from "../../../../../../src/core/state-machine/model/commands.ts";
import { failoverGuardLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { refuseLostFailover } from "../../../../../../src/daemon/services/disks/volume-refusals.ts";
import { askedLeader } from "../../../../daemon/services/disks/asked-leader.ts";
import { create, name, report } from "../../state-log.ts";
import { CopyStory, db } from "../copy-story.ts";

const set = (settings: VmSettings, vm = db): Command => ({ kind: "vm-set", name: vm, ...settings });

/** The worker of the replica has 4 processors, and the owner has 8. */
function storyAt(level: number): CopyStory {
  const story = new CopyStory(level, ["n1", "n2"]);
  story.offer("n2", 4);
  return story;
}

/** Asks the guard of a daemon. `hasData` is undefined if the owner does not answer. */
function askDaemon({ log }: CopyStory, settings: VmSettings, hasData?: boolean): Promise<void> {
  const here = { pid: 0, doing: "", ...(hasData !== undefined && { hasData }) };
  return refuseLostFailover(askedLeader(log.state, here), { kind: "vm-set", name: db, ...settings }, 1);
}

const losses: readonly (readonly [string, VmSettings, RegExp])[] = [
  ["--replicas 1", { settings: { replicas: 1 } }, /n1 does not confirm .* the copy on n2 is kept/],
  ["--unset replicas", { settings: { replicas: null } }, /n1 does not confirm .* the copy on n2 is kept/],
  ["--failover never", { settings: { failover: "never" } }, /n1 does not answer.* would be pinned to n1/],
  ["--cpus 6", { cpus: 6 }, /n1 does not answer.* n2/],
];

describe.each(losses)("vm set %s", (_flags, settings, problem) => {
  test("is refused after the lease of the owner has expired, and is accepted after the failover", () => {
    const story = storyAt(failoverGuardLevel);
    story.lose("n1");
    expect(story.log.refuse(set(settings))).toMatch(problem);
    story.log.accept(story.reassign());
    expect(story.vm.owner).toBe("n2");
    story.offer("n2");
    story.log.accept(report("db", "running", story.vm.generation, { node: "n2" }));
    story.log.accept(set(settings));
  });

  test("is accepted by the state below level 8, whose logs must keep their meaning", () => {
    const story = storyAt(failoverGuardLevel - 1);
    story.lose("n1");
    story.log.accept(set(settings));
  });

  test.each([5, 7, failoverGuardLevel])("is refused by a daemon at level %i if the owner has just died", async (at) => {
    await expect(askDaemon(storyAt(at), settings)).rejects.toThrow(problem);
    await askDaemon(storyAt(at), settings, true);
  });
});

test("an owner that answers, but cannot see its disk, keeps the replica", async () => {
  const refused = askDaemon(storyAt(failoverGuardLevel), { settings: { replicas: 1 } }, false);
  await expect(refused).rejects.toThrow(/does not confirm/);
});

test("a copy that is behind is kept, too, but it has no failover to lose", () => {
  const story = storyAt(failoverGuardLevel);
  story.exclude();
  story.lose("n1");
  expect(story.log.refuse(set({ settings: { replicas: 1 } }))).toMatch(/the copy on n2 is kept/);
  story.log.accept(set({ cpus: 6, settings: { failover: "never" } }));
});

test("settings that leave the failover possible, or make it possible, are accepted", () => {
  const story = storyAt(failoverGuardLevel);
  story.log.accept(set({ cpus: 6 }));
  story.lose("n1");
  for (const settings of [{ cpus: 5 }, { cpus: 3 }, { labels: ["app=db"] }]) story.log.accept(set(settings));
  story.log.accept(story.reassign());
});

test("the replica on a worker that has failed can be given up", () => {
  const story = storyAt(failoverGuardLevel);
  story.lose("n2");
  story.log.accept(set({ settings: { replicas: 1 } }));
});

test("a VM without a disk is not bound to a worker that has failed", () => {
  const story = storyAt(failoverGuardLevel);
  story.log.accept(create("web", { node: "n1", driver: "qemu", diskMib: 0 }));
  story.lose("n1");
  expect(story.log.refuse(set({ settings: { failover: "never" } }, name("web")))).toMatch(/would be pinned to n1/);
});
