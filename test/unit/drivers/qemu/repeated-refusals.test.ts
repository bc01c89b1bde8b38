import { expect, test } from "vitest";
import { RepeatedRefusals } from "../../../../src/drivers/qemu/repeated-refusals.ts";

test("a command that QEMU keeps refusing is reported once, and is named until QEMU accepts it", () => {
  const reported: string[] = [];
  const refusals = new RepeatedRefusals((problem) => reported.push(problem));
  const refuse = (command: string, times: number): void => {
    for (let count = 0; count < times; count++) {
      refusals.note(command, { kind: "refused", text: "no" });
      refusals.note("query-status", { kind: "ok", value: {} });
    }
  };
  refuse("cont", 3);
  refuse("blockdev-del", 50);
  expect([reported, refusals.problems]).toEqual([[], []]);
  refuse("cont", 50);
  expect([reported, refusals.problems]).toEqual(Array(2).fill(["QEMU keeps refusing cont: no"]));
  refusals.note("cont", { kind: "ok", value: {} });
  expect(refusals.problems).toEqual([]);
});
