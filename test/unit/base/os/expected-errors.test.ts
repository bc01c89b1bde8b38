import { readFile } from "node:fs/promises";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { InvariantViolation } from "../../../../src/base/assert.ts";
import { UserError } from "../../../../src/base/errors.ts";
import {
  fallBack,
  ignore,
  isError,
  logUnexpected,
  logUnexpectedErrors,
  recover,
  sleep,
  succeeds,
  tryOr,
} from "../../../../src/base/os/expected-errors.ts";

let logged: string[] = [];
beforeEach(() => {
  logged = [];
  logUnexpectedErrors((text) => logged.push(text));
});
afterEach(() => void vi.useRealTimers());

const readAbsentFile = () => readFile(new URL("no-such-file", import.meta.url), "utf8");
const readFolder = () => readFile(new URL(".", import.meta.url), "utf8");

test("an expected error is not logged", async () => {
  expect(await readAbsentFile().catch(fallBack("none", "absent"))).toBe("none");
  expect(await readAbsentFile().catch(ignore("denied", "ENOENT"))).toBeUndefined();
  expect(logged).toEqual([]);
});

test("another error is logged, and the caller goes on", async () => {
  expect(await readFolder().catch(fallBack("none", "absent"))).toBe("none");
  expect(logged).toEqual([expect.stringContaining("EISDIR")]);
});

test("`recover` throws another error", async () => {
  expect(await readAbsentFile().catch(recover(null, "absent"))).toBeNull();
  await expect(readFolder().catch(recover(null, "absent"))).rejects.toThrow("EISDIR");
});

test("synchronous work and `succeeds` log only what they do not expect", async () => {
  expect(tryOr(() => decodeURIComponent("%"), fallBack("", URIError))).toBe("");
  expect(await succeeds(Promise.resolve(false))).toBe(true);
  expect(await succeeds(readAbsentFile(), "absent")).toBe(false);
  expect(await succeeds(readFolder(), "absent")).toBe(false);
  expect(logged).toEqual([expect.stringContaining("EISDIR")]);
});

test("an error is known by its group, code, name or class", () => {
  const error = new UserError("TIMEOUT", "late");
  for (const kind of ["no-answer", "TIMEOUT", "UserError", UserError] as const) expect(isError(error, kind)).toBe(true);
  expect(isError(error, "absent", "FAILED", "AbortError", TypeError)).toBe(false);
  for (const thrown of [null, undefined, "TIMEOUT"]) expect(isError(thrown, "TIMEOUT")).toBe(false);
});

test("only a bug is logged with its stack", () => {
  logUnexpected(new InvariantViolation("a VM has one process"));
  logUnexpected(new Error("no such table"));
  expect(logged).toEqual([expect.stringContaining("\n    at "), "Error: no such table"]);
});

test("the log gets each error once a minute, and at most 20 errors", () => {
  vi.useFakeTimers();
  for (let count = 0; count < 100; count++) logUnexpected("same");
  expect(logged).toEqual(["same"]);
  for (let count = 0; count < 100; count++) logUnexpected(count);
  expect(logged).toHaveLength(20);
  vi.advanceTimersByTime(60_000);
  logUnexpected("same");
  expect(logged.slice(20)).toEqual(["same"]);
});

test("a sleep ends without an error when its signal aborts, for any reason", async () => {
  expect(await sleep(1, { signal: undefined })).toBe(true);
  expect(await sleep(60_000, { signal: AbortSignal.abort(new Error("stopped")) })).toBe(false);
  expect(logged).toEqual([]);
});
