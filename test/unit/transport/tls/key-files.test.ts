/** Files with keys: their modes, owners and kinds. */

import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { KeyFiles } from "../../../../src/transport/tls/key-files.ts";
import { errorOf } from "../loopback.ts";

let directory = "";
let files = new KeyFiles<"node.key">("");
const pathOf = (name: string): string => join(directory, name);

beforeEach(() => {
  const root = mkdtempSync(join(tmpdir(), "blixard-key-files-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  directory = join(root, "tls");
  files = new KeyFiles(directory);
});

test("only the owner can read the files and enter their directory, whatever was there before", async () => {
  expect(await files.read("node.key")).toBeNull();
  mkdirSync(directory, { mode: 0o700 });
  // After a crash, the unfinished file may have another mode.
  writeFileSync(pathOf("node.key.new"), "former", { mode: 0o644 });
  await files.write({ "node.key": "secret" });
  expect([directory, pathOf("node.key")].map((path) => lstatSync(path).mode & 0o777)).toEqual([0o700, 0o600]);
  expect(await files.read("node.key")).toBe("secret");
});

test.each([0o640, 0o604, 0o620, 0o601])("a file with mode %o is refused", async (mode) => {
  await files.write({ "node.key": "secret" });
  chmodSync(pathOf("node.key"), mode);
  const { message, code } = await errorOf(files.read("node.key"));
  expect([code, message]).toEqual(["INVALID_CONFIG", `the key file ${pathOf("node.key")} may be read by other users`]);
});

test("a link, a directory and a file that is too large are refused", async () => {
  await files.write({ "node.key": "secret" });
  const refusal = async (): Promise<string> => (await errorOf(files.read("node.key"))).message;
  const replace = (create: () => void): void => {
    rmSync(pathOf("node.key"), { recursive: true });
    create();
  };
  writeFileSync(pathOf("elsewhere"), "secret", { mode: 0o600 });
  replace(() => symlinkSync("elsewhere", pathOf("node.key")));
  expect(await refusal()).toContain("cannot be read (ELOOP)");
  replace(() => mkdirSync(pathOf("node.key"), { mode: 0o700 }));
  expect(await refusal()).toContain("is not a file with a key");
  replace(() => writeFileSync(pathOf("node.key"), "x".repeat(65_537), { mode: 0o600 }));
  expect(await refusal()).toContain("is not a file with a key");
});

test("a link is replaced, and its target is not written", async () => {
  await files.write({ "node.key": "first" });
  rmSync(pathOf("node.key"));
  writeFileSync(pathOf("elsewhere"), "kept", { mode: 0o600 });
  symlinkSync("elsewhere", pathOf("node.key"));
  await files.write({ "node.key": "secret" });
  expect(readFileSync(pathOf("elsewhere"), "utf8")).toBe("kept");
  expect(await files.read("node.key")).toBe("secret");
});

test.skipIf(process.getuid?.() !== 0)("a file of another user is refused (needs root)", async () => {
  await files.write({ "node.key": "secret" });
  chownSync(pathOf("node.key"), 65_534, 65_534);
  expect((await errorOf(files.read("node.key"))).message).toContain("belongs to another user");
});
