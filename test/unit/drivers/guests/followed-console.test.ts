import { appendFileSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { FollowedConsole } from "../../../../src/drivers/guests/followed-console.ts";

function directory() {
  const path = mkdtempSync(join(tmpdir(), "blixard-followed-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return {
    dir: { path },
    write: (text: string) => appendFileSync(join(path, "console.log"), text),
    /** Renames the console file like the start of a VM. */
    setAside: () => renameSync(join(path, "console.log"), join(path, "console.previous.log")),
  };
}

test("the output of each start of a VM is read once and completely", async () => {
  const { dir, write, setAside } = directory();
  const console = new FollowedConsole(dir);
  const read = async (): Promise<string> => (await console.read()).toString();
  expect(await read()).toBe("");
  write("ready\n");
  expect(await read()).toBe("ready\n");
  write("reboot\n");
  setAside();
  expect(await read()).toBe("");
  write("ready\nreboot\n");
  expect([await read(), await read()]).toEqual(["reboot\nready\nreboot\n", ""]);
});

test("the first read gives the requested number of last lines", async () => {
  const { dir, write } = directory();
  write("one\ntwo\n");
  const console = new FollowedConsole(dir, 1);
  expect((await console.read()).toString()).toBe("two\n");
  write("three\n");
  expect((await console.read()).toString()).toBe("three\n");
});
