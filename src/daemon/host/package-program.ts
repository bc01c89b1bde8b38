/**
 * What the scripts of the Debian package do with a data directory:
 *
 *     package-program note DIR       after an installation: notes the node outside of its directory
 *     package-program release DIR    before a removal: decides whether a purge may delete the directory
 */

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withAdvice } from "../../base/errors.ts";
import { containsNode, serviceNotes, writeNote } from "../../base/os/node-note.ts";
import { readRecoveryState, withStorage } from "./offline.ts";

/** `share/debian/postrm` runs without this program. It deletes a node only if this is its newest file. */
const purgeableName = "purgeable";

async function release(dataDir: string): Promise<void> {
  rmSync(join(dataDir, purgeableName), { force: true });
  const membership = await membershipOf(dataDir);
  if (membership === null) return writeFileSync(join(dataDir, purgeableName), "", { mode: 0o600 });
  const { name, others } = membership;
  process.stdout.write(
    `blixard: node ${name} is still a member of the cluster of ${others.join(", ")}, so its data stays in ${dataDir}.\n` +
      `blixard: unless it will return, run on another member: blixard cluster remove ${name}\n`,
  );
}

/** Returns null unless this node is a member of a cluster that has other members. */
function membershipOf(dataDir: string): Promise<{ readonly name: string; readonly others: readonly string[] } | null> {
  return withStorage(dataDir, async (storage) => {
    const identity = await storage.identity();
    if (identity === undefined || identity.clusterId === null || identity.removedAt !== undefined) return null;
    const { members } = (await readRecoveryState(dataDir, storage)).recoverable;
    const others = members.filter(({ id }) => id !== identity.nodeId).map(({ name }) => name);
    return others.length === 0 ? null : { name: identity.name, others };
  });
}

const [verb, dataDir = ""] = process.argv.slice(2);
try {
  if (containsNode(dataDir)) await (verb === "note" ? writeNote(serviceNotes, dataDir) : release(dataDir));
} catch (error) {
  process.stderr.write(`blixard: the node in ${dataDir} cannot be examined: ${withAdvice(error)}\n`);
  process.exitCode = 1;
}
