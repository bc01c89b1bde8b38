import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { writeWhole, writeWholeSync } from "../../../../src/base/os/whole-file.ts";
import { skipWithout } from "../../../optional-programs.ts";

let directory = "";
let path = "";
beforeEach(() => {
  directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-whole-")));
  path = join(directory, "file");
});
afterEach(() => rmSync(directory, { recursive: true }));

const writers = [
  ["writeWhole", (text: string) => writeWhole(path, text, "durable")],
  ["writeWholeSync", async (text: string) => writeWholeSync(path, text)],
] as const;

test.each(writers)("%s replaces a file, which only its owner may read", async (_, write) => {
  await write("the old content");
  await write("new");
  expect(readFileSync(path, "utf8")).toBe("new");
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test.each(writers)("%s leaves no draft when it fails", async (_, write) => {
  mkdirSync(path);
  await expect(write("new")).rejects.toThrow("EISDIR");
  expect(readdirSync(directory)).toEqual(["file"]);
});

test("each durability makes exactly its syncs, in order", { timeout: 120_000 }, (context) => {
  skipWithout(context, "strace");
  const script = `
    import { writeWhole, writeWholeSync } from "${new URL("../../../../src/base/os/whole-file.ts", import.meta.url)}";
    for (const durability of ["volatile", "intact", "durable"]) await writeWhole(process.argv[1], "x", durability);
    writeWholeSync(process.argv[1], "x");`;
  const node = [process.execPath, "--input-type=module", "-e", script, path];
  const env = { ...process.env, UV_USE_IO_URING: "0" };
  const { stderr } = spawnSync("strace", ["-fy", "-e", "trace=/sync$|^rename", ...node], { encoding: "utf8", env });
  const calls = stderr
    .split("\n")
    .filter((line) => line.includes(directory))
    .map((line) => (line.includes("rename") ? "rename" : line.includes(".new>") ? "file" : "directory"));
  const durable = ["file", "rename", "directory"];
  expect(calls).toEqual([["rename"], ["file", "rename"], durable, durable].flat());
});
