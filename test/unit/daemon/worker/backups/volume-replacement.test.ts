/** A rollback is refused if a move to the replica is in the log before it (row D6). */

import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { workingLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { beginReplacement } from "../../../../../src/daemon/worker/backups/volume-replacement.ts";
import { CopyStory, db, uuid } from "../../../core/state-machine/decisions/copy-story.ts";
import { report } from "../../../core/state-machine/state-log.ts";

/** `overtake` runs after the worker has looked at its state, and before its entry. */
function stopped(overtake: (story: CopyStory) => void = () => {}) {
  const story = new CopyStory(workingLevel);
  story.log.accept({ kind: "vm-stop", name: db, force: true });
  story.log.accept(report("db", "stopped", 2, { node: "n1" }));
  const lines: object[] = [];
  const execute = async ({ command }: { command: Command }) => {
    overtake(story);
    const reply = story.log.run(command);
    if (!reply.ok) throw new UserError(reply.code, reply.message);
    return reply;
  };
  const trace = { append: (_group: string, line: object) => lines.push(line), flush() {} };
  const options = { self: "n1", group: "meta", state: () => story.log.state, requests: { execute }, trace };
  return { story, lines, begin: () => beginReplacement(options as never, story.vm, "a snapshot is restored") };
}

test("a move that overtakes the rollback makes it fail", async () => {
  const { begin } = stopped(({ log }) => log.accept({ kind: "vm-migrate", name: db, to: "n2" }));
  await expect(begin()).rejects.toThrow("VM db moves, or was moved or deleted meanwhile, so its disk is not replaced");
});

test("a later move cannot take the former content from the copy", async () => {
  const { story, lines, begin } = stopped();
  const announce = await begin();
  const since = story.log.index;
  expect(story.copies).toEqual(["n2 behind"]);
  story.log.accept({ kind: "vm-migrate", name: db, to: "n2" });
  announce();
  expect(lines).toEqual([{ event: "ReplaceDisk", vm: "db", uuid, since }]);
});

test("a disk that an operator has given up meanwhile is not replaced", async () => {
  const { story, lines, begin } = stopped();
  const announce = await begin();
  story.lose("n1");
  story.log.accept(story.giveUp());
  expect(announce).toThrow("VM db has left this worker meanwhile");
  expect(lines).toEqual([]);
});
