import fs, { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { makeOwnDirectory } from "../../../../src/base/os/own-directory.ts";

const root = mkdtempSync(join(tmpdir(), "blixard-directory-"));
afterAll(() => rmSync(root, { recursive: true }));

test("missing parent directories are created, and only the owner may enter", () => {
  const path = join(root, "a/b/c");
  makeOwnDirectory(path);
  makeOwnDirectory(path);
  expect(statSync(path).mode & 0o777).toBe(0o700);
});

// Three directories take five attempts: two fail on the way up, and three succeed on the way down.
test.each([1, 2, 3, 4, 5])("another program may create the same directories just before attempt %i", (overtaken) => {
  const path = join(root, `race-${overtaken}/b/c`);
  const real = fs.mkdirSync;
  let attempts = 0;
  const spy = vi.spyOn(fs, "mkdirSync").mockImplementation((target, options) => {
    if (++attempts === overtaken) real(path, { recursive: true });
    return real(target, options);
  });
  syncBuiltinESMExports();
  try {
    makeOwnDirectory(path);
  } finally {
    spy.mockRestore();
    syncBuiltinESMExports();
  }
  expect(attempts).toBeGreaterThanOrEqual(overtaken);
  expect(statSync(path).isDirectory()).toBe(true);
});

test.each(["/proc/none/here", "/proc/none"])("%s is refused instead of retried forever", (path) => {
  expect(() => makeOwnDirectory(path)).toThrow(expect.objectContaining({ code: "INVALID_CONFIG" }));
});

test("a file at the path or above it is refused", () => {
  const file = join(root, "file");
  writeFileSync(file, "");
  for (const path of [file, join(file, "below")]) {
    expect(() => makeOwnDirectory(path)).toThrow(expect.objectContaining({ code: "INVALID_CONFIG" }));
  }
});
