import { expect, test } from "vitest";
import { blixard } from "./captured.ts";

test.for([
  ["node unfence --data-dir=~/missing", "--data-dir"],
  ["vm create db --user-data ~/missing", "--user-data"],
  ["vm restore ~/missing", "an argument"],
  ["trace show ~/missing", "an argument"],
] as const)("`%s` refuses the ~ that the shell has left", async ([line, what]) => {
  const { exit, stderr } = await blixard(...line.split(" "));
  expect({ exit, stderr }).toEqual({ exit: 2, stderr: expect.stringContaining(`path of ${what} begins with ~`) });
});

test("a file can have a name that begins with ~", async () => {
  const { exit, stderr } = await blixard("trace", "show", "./~missing");
  expect([exit, stderr.includes("begins with ~")]).toEqual([3, false]);
});
