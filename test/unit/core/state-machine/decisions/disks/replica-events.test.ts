/** An event marks each end of the time in which a VM has a replica in sync. */

import { expect, test } from "vitest";
import { replicaEventLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { CopyStory, db } from "../copy-story.ts";

const ends: Readonly<Record<string, (story: CopyStory) => void>> = {
  "a failover": (story) => {
    story.lose("n1");
    story.log.accept(story.reassign());
  },
  "a new setting": ({ log }) => log.accept({ kind: "vm-set", name: db, settings: { replicas: 1 } }),
};

function endsIn(level: number, change: (story: CopyStory) => void): readonly string[] {
  const story = new CopyStory(level);
  const before = story.log.index;
  change(story);
  const all = eventsAfter(story.log.state, before, 99).events.map(({ what }) => what);
  return all.filter((what) => what === "copy-ended" || what === "copy-excluded");
}

test.each(Object.entries(ends))("%s ends it, with an event from level 9 on", (_, change) => {
  expect(endsIn(replicaEventLevel - 1, change)).toEqual([]);
  expect(endsIn(replicaEventLevel, change)).toEqual(["copy-ended"]);
});

test("an exclusion has only its own event", () => {
  expect(endsIn(replicaEventLevel, (story) => story.exclude())).toEqual(["copy-excluded"]);
});
