/** A start that accepts the loss of data gives up what cannot be reached, and nothing else (row D4). */

import { beforeEach, expect, test } from "vitest";
import { chooseSource, passedOverAt } from "../../../../../../src/core/state-machine/decisions/disks/data-loss.ts";
import { placeReplica } from "../../../../../../src/core/state-machine/decisions/placement/placement.ts";
import { copyOrderLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { applyRecovery } from "../../../../../../src/core/state-machine/state/group-events.ts";
import { listCopies } from "../../../../../../src/core/state-machine/state/query.ts";
import { StateLog, name } from "../../state-log.ts";
import { CopyStory, db, uuid } from "../copy-story.ts";

let story: CopyStory;

beforeEach(() => {
  story = new CopyStory(copyOrderLevel);
});

test("the VM starts from the copy that was in sync last, not from the replica with its old file", () => {
  story.returnToOldFile();
  expect(story.copies).toEqual(["n2 kept", "n3 behind"]);
  story.lose("n1");
  expect(listCopies(StateLog.restarted(story.log).state)).toEqual(listCopies(story.log.state));
  expect(story.start()).toBe("n2");
  expect([story.vm.disk, story.vm.source, story.copies]).toEqual(["made", undefined, ["n1 only", "n3 behind"]]);
});

test("further exclusions of a copy that is behind do not make it newer", () => {
  story.returnToOldFile();
  story.exclude();
  story.lose("n1");
  expect(story.start()).toBe("n2");
});

test("if the worker of the newest copy has no room, the start is refused, and says what it lacks", () => {
  story.exclude();
  story.lose("n1");
  story.offer("n2", 1);
  expect(story.log.refuse(story.giveUp())).toMatch(
    /^NO_CAPACITY .* from its copy on n2, which has free only 1 of 2 cpus/,
  );
  expect(story.vm.disk).toBe("made");
});

test("a VM whose chosen copy becomes unusable waits, and goes nowhere else until the operator chooses again", () => {
  story.returnToOldFile();
  story.lose("n1");
  story.log.accept(story.giveUp());
  story.lose("n2");
  expect(story.log.refuse(story.reassign())).toMatch(/n2 has no copy .* or has failed; copies are on n3/);
  expect(story.start()).toBe("n3");
});

test.each([
  ["has failed", () => (story.lose("n2"), story.start())],
  ["is not the chosen one", () => story.start("n3")],
])("a newer copy that %s is not overwritten until an operator forgets it", (_why, start) => {
  story.returnToOldFile();
  story.lose("n1");
  expect(start()).toBe("n3");
  for (const node of ["n1", "n2"]) story.renew(node);
  expect(story.copies).toEqual(["n1 only", "n2 only"]);
  expect(placeReplica(story.log.state, story.vm)).toBe("n4");
  expect(story.log.refuse({ kind: "vm-migrate", name: db, to: "n2" })).toMatch(/may have data of its own/);
  story.log.accept({ kind: "volume-forget", uuid, node: "n2" });
});

test("without a copy that can be reached the disk is empty, and a copy in sync on a failed worker is kept", () => {
  for (const node of ["n1", "n2"]) story.lose(node);
  expect(["n3", "n4"]).toContain(story.start());
  expect([story.vm.disk, story.copies]).toEqual(["absent", ["n1 only", "n2 only"]]);
});

test("a copy in sync that can be reached is not given up", () => {
  story.lose("n1");
  expect(story.log.accept(story.giveUp())).toMatchObject({ changed: false });
});

const recover = (): void => {
  const member = { id: "n2", name: "n2", address: "n2:1", role: "voter" } as const;
  applyRecovery(story.log.state, { index: ++story.log.index, timeMs: story.log.timeMs }, 2, [member], member);
};

test.each([
  ["one was found", () => story.log.accept({ kind: "volume-found", name: db, uuid, node: "n4" }), "n2, n3, n4"],
  ["the cluster was recovered", recover, "n2, n3"],
  [
    "they are from before level 7",
    () => {
      story = new CopyStory(6);
      story.returnToOldFile();
      story.log.accept({ kind: "cluster-level", level: copyOrderLevel });
    },
    "n2, n3",
  ],
])("the operator must choose among the copies if %s, and the others are kept", (_why, blur, listed) => {
  story.returnToOldFile();
  blur();
  story.lose("n1");
  expect(story.log.refuse(story.giveUp())).toMatch(`there are copies on ${listed}. Choose one`);
  expect(story.log.refuse(story.giveUp("n1"))).toMatch(/^NOT_FOUND/);
  expect(story.start("n3")).toBe("n3");
  expect(story.copies).toContain("n2 only");
});

test("at level 6 the order is unknown, and the worker of a copy learns that a start has passed it over", () => {
  story = new CopyStory(6);
  story.returnToOldFile();
  story.lose("n1");
  expect(chooseSource(story.log.state, story.vm)).toMatchObject({ code: "CONFLICT" });
  expect(passedOverAt(story.log.state, uuid, "n2")).toBe(0);
  expect(story.start()).toBe("n3");
  const started = story.log.index;
  expect([story.copies, passedOverAt(story.log.state, uuid, "n2")]).toEqual([["n1 only", "n2 kept"], started]);
  story.log.accept({ kind: "worker-remove", node: "n1" });
  expect(passedOverAt(story.log.state, uuid, "n2")).toBe(started - 1);
  story.log.accept({ kind: "vm-stop", name: db, force: false });
  const { owner: node, generation } = story.vm;
  story.log.accept({
    kind: "vm-report",
    name: db,
    uuid,
    node,
    generation,
    observed: "stopped",
    failure: null,
    exit: null,
  });
  story.log.accept({ kind: "vm-rename", name: db, newName: name("other") });
  expect(passedOverAt(story.log.state, uuid, "n2"), "after a rename").toBe(started - 1);
});
