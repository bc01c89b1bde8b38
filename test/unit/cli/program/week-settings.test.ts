/**
 * Each setting of VMs and each command has its place in test/slow/week.test.ts, or a reason why it has none. The week
 * itself checks that the VMs get these settings, and that the commands succeed.
 */

import { readFileSync, readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { settingNames } from "../../../../src/core/state-machine/model/vms/vm-settings.ts";
import { registry } from "../../../../src/cli/program/registry.ts";
import { settingUses } from "../../../slow/week/setting-uses.ts";
import { commandRows, idsNotInWeek } from "../../../command-rows.ts";

const folder = new URL("../../../slow/week/", import.meta.url);
const source = readdirSync(folder)
  .filter((file) => !["setting-uses.ts", "guests.ts"].includes(file))
  .map((file) => readFileSync(new URL(file, folder), "utf8"))
  .join("\n");

/** A text of the source begins with the words of the command. A key of an object may lack the quotes. */
const isGiven = (id: string): boolean =>
  new RegExp(`["\`]${id.replace(":", "[ :]")}["\` ]|^ +${id}: `, "m").test(source);

test("each setting has a row in test/slow/week/setting-uses.ts", () => {
  expect(Object.keys(settingUses).sort()).toEqual([...settingNames].sort());
  expect(Object.entries(settingUses).filter(([, use]) => Object.values(use).join("") === "")).toEqual([]);
});

test("each command is given in test/slow/week, or has a reason in test/command-rows.ts", () => {
  const absent = Object.keys(registry).filter((id) => !isGiven(id));
  expect(absent.sort()).toEqual(idsNotInWeek.toSorted());
  expect(Object.values(commandRows).map(({ notInWeek }) => notInWeek)).not.toContain("");
});
