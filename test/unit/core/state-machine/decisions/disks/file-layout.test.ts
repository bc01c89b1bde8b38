/** A VM gets the disks of its volume file, if the log has lost the entries that have changed them. */

import { expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { CopyStory, db } from "../copy-story.ts";

/** The report of the owner that the file has 1 MiB more than the record says. */
function reportOf({ vm }: CopyStory): Extract<Command, { kind: "volume-layout" }> {
  const { uuid, owner, changedIndex, spec } = vm;
  return { kind: "volume-layout", name: db, uuid, node: owner, layout: { diskMib: spec.diskMib + 1 }, changedIndex };
}

test("the record gets the size of the file, and an event says so", () => {
  const story = new CopyStory(9);
  const { log } = story;
  const report = reportOf(story);
  log.accept(report);
  expect(story.vm.spec.diskMib).toBe(report.layout.diskMib);
  expect(eventsAfter(log.state, log.index - 1, 9).events.map(({ text }) => text)).toContainEqual(
    expect.stringContaining(`(${report.layout.diskMib} MiB)`),
  );
  expect(log.refuse(report)).toMatch(/^CONFLICT/);
});

test("a report is refused if it is not from the owner, is about another VM, or is older than a change", () => {
  const story = new CopyStory(9);
  const { log } = story;
  const report = reportOf(story);
  const { diskMib } = story.vm.spec;
  expect(log.refuse({ ...report, node: "n2" })).toMatch(/^CONFLICT/);
  expect(log.refuse({ ...report, uuid: "other" })).toMatch(/^CONFLICT/);
  log.accept({ kind: "vm-stop", name: db, force: false });
  expect(log.refuse(report)).toMatch(/^CONFLICT/);
  expect(story.vm.spec.diskMib).toBe(diskMib);
});

test("level 8 has no such report", () => {
  const story = new CopyStory(8);
  expect(story.log.refuse(reportOf(story))).toContain("unknown kind");
});
