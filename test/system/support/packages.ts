/** The Debian package of the program under test, in two versions. */

import { execFile } from "node:child_process";
import { existsSync, mkdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, inject } from "vitest";
import { eventually } from "./eventually.ts";
import { programUnderTest } from "./program.ts";

export interface Packages {
  readonly old: string;
  readonly new: string;
}

/**
 * Returns the paths of the packages. All test files of a run share them, because a package takes ten seconds of
 * processor time: the first file makes them, the others wait.
 */
export async function packages(): Promise<Packages> {
  const directory = inject("packages");
  const made = { old: join(directory, "old.deb"), new: join(directory, "new.deb") };
  if (mkdirSync(directory, { recursive: true }) !== undefined) await make(directory, made);
  else await eventually(() => existsSync(made.new), 300_000, "another test file has made the Debian packages");
  return made;
}

async function make(directory: string, made: Packages): Promise<void> {
  const run = promisify(execFile);
  const options = { env: { ...process.env, TMPDIR: directory } };
  const script = join(programUnderTest, "bin/build/package-deb.js");
  const args = [script, "--fast", "--out", directory, "--version", "1.0"];
  const { stdout, stderr } = await run(process.execPath, args, options);
  const { endOfLifeWarning } = await import(join(programUnderTest, "bin/build/node-support.js"));
  const warning = /^warning: (.*Node\.js.*)$/m.exec(stderr)?.[1] ?? null;
  expect(warning).toBe(endOfLifeWarning(process.versions.node, new Date()));
  renameSync(stdout.trim(), made.old);
  const unfinished = join(directory, "unfinished.deb");
  await run("sh", ["-c", changeVersion, made.old, "1.0", "1.1", unfinished]);
  renameSync(unfinished, made.new);
}

/** Makes a later version of a package without a build. Its program runs from a directory of its own. */
const changeVersion = `
  set -e
  dpkg-deb --raw-extract "$0" "$3.tree"
  cd "$3.tree"
  grep -rlF "program-$1" DEBIAN usr/lib/blixard/package/bin | xargs sed -i "s/program-$1/program-$2/g"
  sed -i "s/^Version: .*/Version: $2/" DEBIAN/control
  dpkg-deb --root-owner-group -Znone --build . "$3"
  rm -r "$3.tree"`;
