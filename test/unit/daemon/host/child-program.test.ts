import { getPriority } from "node:os";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { ChildProgram } from "../../../../src/daemon/host/child-program.ts";
import { logUnexpectedErrors } from "../../../../src/base/os/expected-errors.ts";

test("a program gets its order on stdin, and answers although it fills stderr", async () => {
  const child = new ChildProgram(["sh", "-c", "head -c 1000000 /dev/zero >&2; cat"]);
  child.send({ text: "a\nb" });
  child.endInput();
  expect(await child.answer()).toEqual({ value: { text: "a\nb" }, how: "ended with status 0" });
});

test.each([
  ["/does/not/exist", "did not start: spawn /does/not/exist ENOENT"],
  ["\0", "did not start"],
  ["false", "ended with status 1"],
])("the program %j ends without an exception", async (program, how) => {
  const child = new ChildProgram([program], { hasLowPriority: true });
  child.send("x".repeat(1_000_000));
  expect(await text(child.stdout)).toBe("");
  expect((await child.ended).how).toContain(how);
  child.kill();
});

test("a program can have a lower priority", async () => {
  const child = new ChildProgram(["sh", "-c", "read order; nice"], { hasLowPriority: true });
  child.send("go");
  expect((await child.answer()).value).toBe(Math.max(10, getPriority()));
});

test("the errors that a program has ignored reach the log, and its other lines do not", async () => {
  const logged: string[] = [];
  logUnexpectedErrors((error) => logged.push(error));
  await new ChildProgram(["sh", "-c", `echo progress >&2; echo '{"unexpected":"EIO"}' >&2`]).answer();
  expect(logged).toEqual(["EIO"]);
});

test("a silent program is reported", async () => {
  const child: ChildProgram = new ChildProgram(["cat"], { silence: { ms: 20, act: () => child.kill() } });
  expect(await child.ended).toEqual({ status: null, how: "ended with SIGKILL" });
});
