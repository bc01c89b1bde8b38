/** How the state records stamps (row D2). */

import { expect, test } from "vitest";
import type { StampReport } from "../../../../../../src/core/state-machine/model/disks/stamp-record.ts";
import { CopyStory, db, uuid } from "../copy-story.ts";

const at = (run: number, tick = 0) => ({ run, tick });
const stampOf = (node: string, stamps: StampReport) => ({ kind: "volume-stamp", uuid, node, stamps }) as const;
const damage = { kind: "outdated", detail: "it went back" } as const;

function stamped(): CopyStory {
  const story = new CopyStory(8);
  story.log.accept(stampOf("n1", { stamp: at(3), copy: { node: "n2", ...at(3) } }));
  return story;
}

test("an exclusion records where the copy has left the run, and no late report takes a stamp back", () => {
  const { log } = stamped();
  const stamps = { stamp: at(4), found: at(3, 17), copy: { node: "n2", ...at(3, 16) } };
  log.accept({ kind: "volume-exclude", name: db, uuid, node: "n1", reason: "it hangs", stamps });
  log.accept(stampOf("n1", { stamp: at(3, 5), copy: { node: "n2", ...at(3, 40) } }));
  expect(log.state.vms.get(db)?.stamps).toEqual([
    { node: "n1", ...at(4) },
    { node: "n2", ...at(3, 17), isLast: true },
  ]);
});

test("only the owner speaks for other files, and a worker without a file has no stamp", () => {
  const story = stamped();
  const before = story.vm.stamps;
  story.log.accept(stampOf("n3", { stamp: at(9), found: at(3, 5), copy: { node: "n2", ...at(9) } }));
  expect(story.vm.stamps).toEqual(before);
});

test("a VM that goes on from an older file records that earlier runs may have other data", () => {
  const story = stamped();
  story.log.accept(stampOf("n1", { stamp: at(4), found: at(3) }));
  expect(story.vm.forkedRun).toBeUndefined();
  story.log.accept(stampOf("n1", { stamp: at(5), found: at(2) }));
  expect(story.vm.forkedRun).toBe(5);
});

test("a mismatch excludes the copy if its worker or the owner reports it", () => {
  const copiesAfter = (node: string): readonly string[] => {
    const story = stamped();
    story.log.accept({ kind: "volume-damage", name: db, uuid, node, damage, excludes: true });
    return story.copies;
  };
  expect(["n1", "n2", "n3"].flatMap(copiesAfter)).toEqual(["n2 behind", "n2 behind", "n2 in-sync"]);
});

test("below level 8, the log takes no stamp", () => {
  const { log } = new CopyStory(7);
  const exclusion = { kind: "volume-exclude", name: db, uuid, node: "n1", reason: "" } as const;
  expect(log.run(stampOf("n1", { stamp: at(1) })).ok).toBe(false);
  expect(log.run({ ...exclusion, stamps: { stamp: at(1) } }).ok).toBe(false);
});
