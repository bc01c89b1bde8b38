/**
 * The source of a live migration has suspended the VM and sent its memory. It is then cut off, and learns of all later
 * commands at once when the move is over.
 */

import { expect, test } from "vitest";
import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import { expectValidResult } from "./valid-result.ts";
import { playMove, type MoveOutcome } from "./migration-case.ts";
import { livePhases, vmName, vmUuid, type Stage } from "./migration-cases.ts";

/** Shorter than the pause between two renewals, so that at most one is lost and the lease lasts. */
const deafMs = 950;

/** Commits the commands `userCommands` while the source receives no messages and the target cannot continue the VM. */
function playWithSilentSource(userCommands: (stage: Stage) => readonly Command[]): MoveOutcome {
  const suspended = livePhases.find(({ name }) => name === "suspended at the source");
  return playMove({
    live: true,
    injectFault(stage) {
      const {
        parts: { operator, world },
        source,
        target,
        record,
      } = stage;
      const vm = record();
      if (vm === undefined || suspended?.begins(stage, vm) !== true) return false;
      const nodes = [...world.nodes.keys()];
      const links = [
        ...world.network.separate(
          [source.id],
          nodes.filter((id) => id !== source.id),
        ),
        ...world.network.separate(
          [target.id],
          nodes.filter((id) => id !== target.id),
        ),
      ];
      for (const command of userCommands(stage)) operator.enqueueCommand(command);
      world.scheduler.after(deafMs, () => world.network.repair(links));
      return true;
    },
  });
}

test("a VM that was stopped and started meanwhile boots again", async () => {
  const played = playWithSilentSource(() => [
    { kind: "vm-stop", name: vmName, force: false },
    { kind: "vm-start", name: vmName },
  ]);
  await expectValidResult(played.result);
  expect(played).toMatchObject({ outcome: "runs at the source", keptMemory: false, left: [] });
});

test("a VM whose move was given up and that was paused meanwhile keeps its memory", async () => {
  const played = playWithSilentSource(({ record, parts: { world, operator } }) => {
    const move = record()?.migration?.sinceIndex ?? 0;
    world.scheduler.after(6_000, () => operator.enqueueCommand({ kind: "vm-resume", name: vmName }));
    return [
      { kind: "vm-keep", name: vmName, uuid: vmUuid, move, reason: "it is not wanted any more" },
      { kind: "vm-pause", name: vmName },
    ];
  });
  await expectValidResult(played.result);
  expect(played).toMatchObject({ outcome: "runs at the source", keptMemory: true, left: [] });
});
