/** No command gives up the last copy of a disk, or a failover, without naming the VM (row D2). */

import { expect, test } from "vitest";
import { copyObjection, type Sacrifice } from "../../../../../../src/core/state-machine/decisions/disks/copy-guard.ts";
import { drainObstacles } from "../../../../../../src/core/state-machine/decisions/migrations/drain.ts";
import { pendingMigrations } from "../../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { copyOrderLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { textOf } from "../../../../../../src/core/state-machine/texts/wording.ts";
import { copyWarnings } from "../../../../../../src/daemon/services/disks/replica-view.ts";
import { CopyStory, db, uuid } from "../copy-story.ts";

const drain = (node: string): Command => ({ kind: "worker-admin", node, admin: "draining" });
const remove = (node: string): Command => ({ kind: "worker-remove", node });
const leave = (...nodes: string[]): Command => ({ kind: "worker-leave", nodes });

function objection({ log }: CopyStory, sacrifice: Sacrifice, silent = ""): string | null {
  const found = copyObjection(log.state, sacrifice, (node) => node !== silent);
  return found && `${textOf(found.problem, 7)}. ${textOf(found.advice, 7)}`;
}

const warnings = ({ log }: CopyStory, node: string) => copyWarnings(log.state, log.state.workers.get(node)!);

test("while the owner is lost, the worker of the copy in sync stays until the VM has failed over", () => {
  const story = new CopyStory(copyOrderLevel);
  story.lose("n1");
  for (const command of [drain("n2"), remove("n2"), leave("n4", "n2")])
    expect(story.log.refuse(command)).toMatch(
      /^WRONG_STATE .*n2 has the newest data of VM db.* n1\..*`blixard vm start db --wait`/,
    );
  story.log.accept(remove("n3"));
  story.log.accept(story.reassign());
  story.log.accept(drain("n2"));
});

test("the guard also knows an owner that has just died, and works at level 6, where the state does not ask it", () => {
  const story = new CopyStory(6);
  for (const kind of ["drain", "remove"] as const) {
    expect(objection(story, { kind, node: "n2" })).toBeNull();
    expect(objection(story, { kind, node: "n2" }, "n1")).toMatch(/newest data of VM db/);
  }
  story.lose("n1");
  story.log.accept(remove("n2"));
});

test("an older copy can go while a newer one answers, unless both go", () => {
  const story = new CopyStory(copyOrderLevel);
  story.returnToOldFile();
  story.lose("n1");
  expect(story.log.refuse(remove("n2"))).toMatch(/`blixard vm start db --accept-data-loss`/);
  expect(objection(story, { kind: "remove", node: "n3" }, "n2")).toMatch(/n3 has the newest data/);
  expect(story.log.refuse(leave("n3", "n2"))).toMatch(/n3 has the newest data/);
  expect(story.log.refuse({ kind: "volume-forget", uuid, node: "n2" })).toMatch(/n1 does not confirm/);
  story.log.accept(remove("n3"));
});

test("a copy in sync is not traded for one on a worker that has just died", () => {
  const story = new CopyStory(copyOrderLevel, ["n1", "n2", "n3"]);
  for (const node of ["n1", "n2"])
    expect(objection(story, { kind: "drain", node }, "n3")).toMatch(
      /replica of VM db .* worker n3, which does not answer/,
    );
});

test("a copy that has no other place keeps its worker from being removed, and a drain names its VM", () => {
  const story = new CopyStory(copyOrderLevel, ["n1", "n2"]);
  expect(story.log.refuse(remove("n2"))).toMatch(/VM db could not fail over any more.*--replicas 1/);
  story.log.accept(drain("n2"));
  expect(warnings(story, "n2").blockedFailovers).toEqual(["db"]);
  story.log.accept({ kind: "vm-set", name: db, settings: { replicas: 1 } });
  story.log.accept(remove("n2"));
});

test("a copy with data of its own keeps a living worker, and is named for a failed one", () => {
  const story = new CopyStory(copyOrderLevel);
  story.log.accept({ kind: "volume-found", name: db, uuid, node: "n4" });
  expect(story.log.refuse(remove("n4"))).toMatch(/n4 keeps a disk of VM db that may have data/);
  story.lose("n4");
  expect(warnings(story, "n4").lastCopies).toEqual(["db"]);
  story.log.accept(remove("n4"));
});

test("the file that a removed worker reports again keeps neither its member nor the start from another copy", () => {
  const story = new CopyStory(copyOrderLevel);
  story.exclude();
  story.log.accept(remove("n4"));
  story.log.accept({ kind: "volume-found", name: db, uuid, node: "n4" });
  story.log.accept(leave("n4"));
  story.lose("n1");
  expect(story.start()).toBe("n2");
});

test("the drain of a failed worker does not wait for the replica that it had", () => {
  const story = new CopyStory(copyOrderLevel);
  story.lose("n2");
  story.exclude();
  story.log.accept(drain("n2"));
  expect(drainObstacles(story.log.state, "n2", 5)).toEqual([]);
  expect(pendingMigrations(story.log.state)).toContainEqual({ kind: "worker-admin", node: "n2", admin: "drained" });
});

test.each([6, copyOrderLevel])("at level %i, a drain does not end while its worker has the best copy", (level) => {
  const isOver = ({ log }: CopyStory): boolean => pendingMigrations(log.state).some((it) => "admin" in it);
  const reasons = ({ log }: CopyStory): string =>
    drainObstacles(log.state, "n2", 5)
      .map(({ reason }) => reason)
      .join();
  const traded = new CopyStory(level);
  traded.placeOn("n3");
  traded.log.accept(drain("n2"));
  traded.lose("n3");
  expect([isOver(traded), reasons(traded)]).toEqual([
    false,
    "the replica of VM db is not in sync on n3, which has failed",
  ]);
  traded.renew("n3");
  traded.include();
  expect(isOver(traded)).toBe(true);

  const stranded = new CopyStory(level);
  stranded.log.accept(drain("n2"));
  stranded.lose("n1");
  expect([isOver(stranded), reasons(stranded)]).toEqual([
    false,
    expect.stringMatching(/VM db has its newest data here.*undrain n2/),
  ]);
});

test("`vm delete` is its own confirmation", () => {
  const story = new CopyStory(copyOrderLevel);
  story.lose("n1");
  story.log.accept({ kind: "vm-delete", name: db });
  story.log.accept(remove("n2"));
});
