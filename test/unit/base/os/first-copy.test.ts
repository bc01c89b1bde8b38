import { expect, test } from "vitest";
import { firstCopy } from "../../../../src/base/os/first-copy.ts";

test("passes over failed and useless copies, and leaves the later ones alone", async () => {
  const asked: string[] = [];
  const failed: string[] = [];
  const fetch = async (copy: string) => {
    asked.push(copy);
    if (copy === "silent") throw new Error("no answer");
    return copy === "damaged" ? undefined : copy;
  };
  expect(await firstCopy(["silent", "damaged", "good", "spare"], fetch, (_, copy) => failed.push(copy))).toBe("good");
  expect(asked).toEqual(["silent", "damaged", "good"]);
  expect(failed).toEqual(["silent"]);
});

test("ends with the error that the handler throws", async () => {
  const fetched = firstCopy(
    ["a", "b"],
    (copy) => Promise.reject(new Error(`no space for ${copy}`)),
    (error) => {
      throw error;
    },
  );
  await expect(fetched).rejects.toThrow("no space for a");
});
