/**
 * No command makes a bad day worse (rows M6, D2, D4). This plays a sample; `npm run simulate:bad-days` plays all cells.
 */

import { expect, test } from "vitest";
import { findCommand } from "../../../../src/cli/program/program.ts";
import { registry } from "../../../../src/cli/program/registry.ts";
import { Chance } from "../../../../src/sim/world/chance.ts";
import { cells, playCell, titleOf } from "./bad-cell.ts";
import { rows } from "./bad-commands.ts";
import { commandRows, played } from "../../../command-rows.ts";

const seed = Number(process.env["BLIXARD_DAY_SEEDS"] ?? 1);

test("every command has a row, or a reason why not", () => {
  const withRow = new Set(Object.keys(rows).map((command) => findCommand(command.split(" ")).id));
  const withoutReason = Object.keys(registry).filter((id) => (commandRows[id]?.badDay || played) === played);
  expect(withRow).toEqual(new Set(withoutReason));
});

/** Cells in which a guard must act, with what the operator must see. */
const known: readonly (readonly [title: string, story: RegExp])[] = [
  ["a voter has just died, and never returns: cluster remove owner", /WRONG_STATE/],
  ["a voter has just died, and never returns: cluster remove leader", /would leave no quorum[^]*remove n1: done/],
  ["a voter has just died, and never returns: cluster voters 2", /done/],
  ["a learner has just died, and returns: cluster promote spare", /cannot become a voter/],
  ["a learner has just died, and returns: worker drain holder", /done|does not answer/],
  ["the owner of a stopped VM has just died, and returns: worker remove holder", /newest data of VM db/],
  ["the owner of a stopped VM is long dead, and never returns: worker drain holder", /newest data[^]*start db: done/],
  ["the owner, whose copy is behind is long dead, and never returns: worker remove holder", /data-loss: done/],
  ["the owner, whose copy is behind is long dead, and returns: vm start db --accept-data-loss", /done/],
  ["the owner, whose copy is behind is long dead, and returns: vm start db --accept-data-loss --from spare", /done/],
  ["a voter has just died, and never returns: cluster maintain --only owner --reboot", /would have no quorum/],
  ["a learner is long dead, and never returns: cluster maintain --only holder --reboot", /the round: done/],
  ["the owner of a stopped VM has just died, and returns: vm start db --accept-data-loss", /done/],
  ["the owner is frozen, and returns: volume forget db spare", /does not confirm/],
  ["the owner has just died, and never returns: vm set db --replicas 1", /does not confirm[^]*--replicas 1: done/],
  ["the owner has just died, and never returns: vm set db --failover never", /would be pinned[^]*never: done/],
  ["the owner of a stopped VM is long dead, and never returns: vm set db --replicas 1", /does not confirm/],
  ["the owner is cut off from the leader, and never returns: vm set db --replicas 1", /does not confirm/],
  ["the owner is cut off from the leader, and never returns: vm set db --failover never", /would be pinned/],
  ["the owner is cut off from the leader, and never returns: volume forget db spare", /does not confirm/],
];

test.each(known)("%s", async (title, expected) => {
  const { story, findings } = await playCell(cells.find((cell) => titleOf(cell) === title)!);
  expect(findings, story.join("\n")).toEqual([]);
  expect(story.join("\n")).toMatch(expected);
});

const chance = new Chance(seed);
const sample = Object.keys(rows).flatMap((row) =>
  chance.shuffle(cells.filter(({ command }) => command === row)).slice(0, 2),
);

test.each(sample.map((cell) => [titleOf(cell), cell] as const))(`with seed ${seed}, %s`, async (_title, cell) => {
  const { story, findings } = await playCell(cell, { seed });
  expect(findings, story.join("\n")).toEqual([]);
});
