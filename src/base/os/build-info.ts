/** Version of the program and the commit from which it was built. */

import { readFileSync } from "node:fs";
import { recover, tryOr } from "./expected-errors.ts";

export interface BuildInfo {
  readonly version: string;
  /**
   * Abbreviated hash of the commit, with `-dirty` if files differed from it. Empty after a build outside of git; null
   * if the sources run without a build.
   */
  readonly commit: string | null;
}

/**
 * Reads the version from package.json, and the commit from the file that `bin/build/build.js` writes beside the
 * compiled modules.
 */
export function readBuildInfo(): BuildInfo {
  const { version } = JSON.parse(readFileSync(new URL("../../../package.json", import.meta.url), "utf8")) as {
    version: string;
  };
  return { version, commit: readCommit() };
}

function readCommit(): string | null {
  return tryOr(() => readFileSync(new URL("../../commit", import.meta.url), "utf8").trim(), recover(null, "ENOENT"));
}

/** Formats the version for people: `0.3.0 (8c1f2ab)`. */
export function buildText({ version, commit }: BuildInfo): string {
  return commit === null ? version : `${version} (${commit || "built outside of git"})`;
}
