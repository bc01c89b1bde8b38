/** Damage stays in the state until it is acknowledged, and a protected VM cannot be deleted (row D2). */

import { expect, test } from "vitest";
import { isGivenUp } from "../../../../../../src/core/state-machine/decisions/disks/damage.ts";
import { passedOverAt } from "../../../../../../src/core/state-machine/decisions/disks/data-loss.ts";
import { IncidentWatch } from "../../../../../../src/core/worker/duties/incident-watch.ts";
import { observationOf } from "../../../worker/duties/trouble-survey.ts";
import { CopyStory, db, uuid } from "../copy-story.ts";

const found = (detail: string, more = {}) =>
  ({ kind: "volume-damage", name: db, uuid, node: "n1", damage: { kind: "truncated", detail }, ...more }) as const;

test("damage is recorded once, outlasts a failover, and is an incident until it is acknowledged", () => {
  const story = new CopyStory(7);
  const { log } = story;
  const notice = () => new IncidentWatch().report(observationOf(log.state));
  log.accept({ kind: "notify-set", name: db, settings: { webhook: "http://localhost/", everyMs: 1_000 } });
  expect([log.accept(found("it is cut")), log.accept(found("it is cut"))]).toMatchObject([
    { changed: true },
    { changed: false },
  ]);
  expect(notice()).toMatchObject({ begun: [{ kind: "disk-damaged", subject: "db", detail: "on n1, it is cut" }] });
  log.accept(notice()!);
  story.lose("n1");
  log.accept(story.reassign());
  expect(story.vm).toMatchObject({ owner: "n2", damages: [{ node: "n1", detail: "it is cut" }] });
  expect(notice()).toBeNull();
  log.accept({ kind: "volume-acknowledge", name: db });
  expect(story.vm.damages).toBeUndefined();
  expect(notice()).toMatchObject({ over: [log.state.incidents.get(`disk-damaged/${uuid}`)!.id] });
});

test("a VM keeps its latest eight reports", () => {
  const story = new CopyStory(7);
  for (let count = 1; count <= 10; count += 1) story.log.accept(found(`${count}`));
  expect(story.vm.damages!.map(({ detail }) => detail).join(" ")).toBe("3 4 5 6 7 8 9 10");
});

test("after a start with a damaged file, a copy must be kept until it is filled, also if it is chosen again", () => {
  const story = new CopyStory(7);
  story.log.accept(found("it is cut", { keepsCopies: true }));
  const { index } = story.log;
  for (const node of ["n3", "n2"]) story.placeOn(node);
  expect(["n2", "n3"].map((node) => passedOverAt(story.log.state, uuid, node))).toEqual([index, 0]);
  story.include();
  story.exclude();
  expect(passedOverAt(story.log.state, uuid, "n2")).toBe(0);
});

test("only the acknowledgement of a scrub gives a copy up, until it is filled or more damage is found", () => {
  const story = new CopyStory(7);
  const acknowledged = (kind: string): boolean => {
    story.log.accept(found("", { damage: { kind, detail: `it is ${kind}` } }));
    expect(isGivenUp(story.log.state, uuid, "n2")).toBe(false);
    story.log.accept({ kind: "volume-acknowledge", name: db });
    return isGivenUp(story.log.state, uuid, "n2");
  };
  expect(acknowledged("differs"), "a copy in sync").toBe(false);
  story.exclude();
  expect(["truncated", "differs", "truncated", "differs"].map(acknowledged)).toEqual([false, true, false, true]);
  story.include();
  story.exclude();
  expect(isGivenUp(story.log.state, uuid, "n2")).toBe(false);
});

test("the state refuses to delete a protected VM and its disks, and knows the setting from level 7 on", () => {
  const protect = { kind: "vm-set", name: db, settings: { protect: true } } as const;
  expect(new CopyStory(6).log.refuse(protect)).toMatch(/^INVALID_ARGUMENT/);
  const { log } = new CopyStory(7);
  log.accept({ ...protect, volumes: [{ name: "books", diskMib: 1 }] });
  log.accept({ kind: "volume-attach", name: db, disk: "books", isAttached: false });
  const deletions = [
    { kind: "volume-delete", name: db, disk: "books" },
    { kind: "vm-delete", name: db, uuid },
  ] as const;
  for (const command of deletions) expect(log.refuse(command)).toMatch(/^WRONG_STATE.*VM db is protected/);
  log.accept({ ...protect, settings: { protect: null } });
  for (const command of deletions) log.accept(command);
});
