/** A rollback tells a disk of a snapshot from a newer one of the same name (row D6). */

import { expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { layoutOf, withPresentNames } from "../../../../../src/core/state-machine/model/disks/snapshot-layout.ts";
import { CopyStory, db } from "./copy-story.ts";

function storyWith(name: string, level = 7) {
  const story = new CopyStory(level);
  const add = (disk: string, more = {}): Extract<Command, { kind: "vm-set" }> => ({
    kind: "vm-set",
    name: db,
    volumes: [{ name: disk, diskMib: 1 }],
    ...more,
  });
  story.log.accept(add(name));
  const saved = layoutOf(story.vm.spec);
  const remove = (disk: string): void => {
    story.log.accept({ kind: "volume-attach", name: db, disk, isAttached: false });
    story.log.accept({ kind: "volume-delete", name: db, disk });
  };
  const revive = (disk: string) => add(disk, { revived: [{ name: disk, originMib: saved.disks![1]!.offsetMib }] });
  const target = (): string => withPresentNames(story.vm, saved).disks![1]!.name;
  return { log: story.log, add, remove, revive, target };
}

test("a disk keeps its identity when it grows, and each time that it comes back", () => {
  const { log, add, remove, revive, target } = storyWith("logs");
  log.accept(add("other"));
  log.accept({ kind: "vm-set", name: db, disk: "logs", diskMib: 2 });
  expect(target()).toBe("logs");
  remove("logs");
  expect(target()).toBe("logs");
  log.accept(revive("logs"));
  expect(target()).toBe("logs");
  remove("logs");
  log.accept(add("logs"));
  log.accept(add("logs-restored"));
  expect(target()).toBe("logs-restored2");
  log.accept(revive("logs-restored2"));
  remove("logs");
  expect(target()).toBe("logs-restored2");
});

test("the other name of a disk with the longest name is valid", () => {
  const name = "a-very-long-name-of9";
  const { log, add, remove, revive, target } = storyWith(name);
  remove(name);
  log.accept(add(name));
  expect(target()).toBe("a-very-long-restored");
  log.accept(revive(target()));
});

test("only a disk that the entry adds can be one that comes back, from level 7 on", () => {
  const { log, revive } = storyWith("logs");
  expect(log.refuse(revive("logs"))).toMatch(/^CONFLICT.*disk logs/);
  expect(log.refuse({ ...revive("other"), volumes: [{ name: "third", diskMib: 1 }] })).toMatch(/^CONFLICT/);
  expect(storyWith("logs", 6).log.refuse(revive("other"))).toMatch(/"revived" is unknown/);
});
