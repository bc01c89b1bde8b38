import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { LifeCycle, type Part } from "../../../src/daemon/life-cycle.ts";

function recorded(name: string, calls: string[]): Part {
  return {
    name,
    start: () => calls.push(`start ${name}`),
    maintain: () => calls.push(`maintain ${name}`),
    halt: () => calls.push(`halt ${name}`),
    async close() {
      calls.push(`close ${name}`);
      await nextTurn();
      calls.push(`closed ${name}`);
    },
  };
}

test("parts start in their order, halt at once, and close one by one in reverse", async () => {
  const calls: string[] = [];
  const life = new LifeCycle([recorded("a", calls), recorded("b", calls)]);
  life.start();
  life.maintain();
  expect(calls.splice(0)).toEqual(["start a", "start b", "maintain a", "maintain b"]);
  const ended = life.end({ kind: "orderly" }, () => expect.unreachable());
  expect(calls.splice(0)).toEqual(["halt b", "halt a", "close b"]);
  expect(life.closing).toBe("b");
  await ended;
  expect(calls).toEqual(["closed b", "close a", "closed a"]);
});

test("a part that cannot close is reported, and the others close", async () => {
  const calls: string[] = [];
  const broken: Part = { name: "b", close: () => Promise.reject(new Error("no disk")) };
  await new LifeCycle([recorded("a", calls), broken]).end({ kind: "failure" }, (error) => calls.push(String(error)));
  expect(calls).toEqual(["halt a", "Error: no disk", "close a", "closed a"]);
});
