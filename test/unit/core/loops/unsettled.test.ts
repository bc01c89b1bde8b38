import { expect, test } from "vitest";
import { Unsettled } from "../../../../src/core/loops/unsettled.ts";

test("a caller waits for the present requests, and not for later ones", () => {
  const requests = new Unsettled();
  const woken: string[] = [];
  requests.whenSettled(() => woken.push("none"));
  requests.add(1);
  requests.add(2);
  requests.whenSettled(() => woken.push("two"));
  requests.add(3);
  requests.settle(2);
  requests.settle(9);
  expect(woken).toEqual(["none"]);
  requests.settle(1);
  expect([woken, requests.size]).toEqual([["none", "two"], 1]);
  requests.settle(3);
  expect(woken).toEqual(["none", "two"]);
});
