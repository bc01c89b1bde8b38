// Writes the commit id of a build, for `blixard --version`, `node status` and traces (src/base/os/build-info.ts),
// because an installed package has no `.git`.
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Writes the commit id of `root` to `directory`, or an empty file outside of git. If there is no git but a former build
 * has a commit id, as in an unpacked package, that id stays.
 */
export function writeCommit(root, directory) {
  const path = join(directory, "commit");
  const commit = readCommit(root);
  const former = existsSync(path) ? readFileSync(path, "utf8") : undefined;
  if (former !== undefined && (commit === "" || commit === former)) return;
  // Replaces the file instead of changing it, because copies of the directory may share it by hard links.
  writeFileSync(`${path}.next`, commit);
  renameSync(`${path}.next`, path);
}

/**
 * Returns the commit id, or "" if `root` has no `.git` of its own. A package may be installed inside the checkout of
 * another project, whose commit must not be used.
 */
function readCommit(root) {
  if (!existsSync(join(root, ".git"))) return "";
  const { status, stdout } = spawnSync("git", ["describe", "--always", "--dirty", "--abbrev=7", "--exclude=*"], {
    cwd: root,
    encoding: "utf8",
  });
  return status === 0 ? stdout.trim() : "";
}
