/** A synced file is still lost if its name, or that of a parent directory, was not synced. */

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";

import { canTrace } from "./can-trace.ts";
import { storeInALoop } from "./child.ts";

test("the name of every new directory is synced before the storage is open", async ({ skip }) => {
  skip(!canTrace, "strace or ptrace is not there");
  const root = mkdtempSync(join(tmpdir(), "blixard-names-"));
  try {
    const data = join(root, "new/data");
    const trace = join(root, "trace");
    await storeInALoop(data, {
      under: ["strace", "-f", "-q", "-y", "-o", trace, "-e", "trace=mkdir,fsync,write"],
      onLine: (line, kill) => (line === "50" ? kill() : undefined),
    });
    const [opening = ""] = readFileSync(trace, "utf8").split('"ready\\n"');
    for (const [directory, name] of [
      [root, "new"],
      [join(root, "new"), "data"],
      [data, "log"],
      [data, "rows"],
    ] as const) {
      const made = opening.indexOf(`mkdir("${join(directory, name)}", 0700) = 0`);
      expect(made, `${name} is made`).toBeGreaterThan(0);
      expect(opening.slice(made), `${name} is synced`).toMatch(new RegExp(`fsync\\(\\d+<${directory}>\\)`));
    }
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
});
