/** What a process does with a file that nobody has closed. */

import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";

const module = new URL("../../../../src/base/os/lost-files.ts", import.meta.url).href;
const errors = new URL("../../../../src/base/os/expected-errors.ts", import.meta.url).href;
const loseFile = `await (await import("node:fs/promises")).open("/dev/null").then(() => {});`;

function run(isGuarded: boolean, work: string) {
  const program = `(await import("${errors}")).logUnexpectedErrors(console.error);
    if (${isGuarded}) (await import("${module}")).surviveLostFiles();
    ${work}
    for (let turn = 0; turn < 5; turn += 1) await new Promise((done) => setTimeout(() => done(gc()), 5));
    console.log("alive");`;
  return spawnSync(process.execPath, ["--expose-gc", "--input-type=module", "--eval", program], { encoding: "utf8" });
}

test("a file that is collected while it is open is logged, and ends only a process without the guard", () => {
  expect(run(false, loseFile)).toMatchObject({ status: 1, stdout: "" });
  expect(run(true, loseFile)).toMatchObject({
    status: 0,
    stdout: "alive\n",
    stderr: expect.stringMatching(/dev.null/),
  });
});

test.for([`setImmediate(() => { throw new TypeError("a bug"); });`, `Promise.reject(new TypeError("a bug"));`])(
  "another error ends the process: %s",
  (work) => {
    const stderr = expect.stringMatching(/TypeError: a bug\n +at /);
    expect(run(true, work)).toMatchObject({ status: 1, stdout: "", stderr });
  },
);
