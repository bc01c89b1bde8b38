/** Names the invariant of `Volumes.tla` or `Replicas.tla` that a violated condition protects. */

import type { TracedDiskChange, TraceLine } from "../../../trace/event.ts";
import type { TracedDisk } from "../../../trace/lines/traced-disk.ts";
import type { BrokenInvariant } from "../verdict.ts";

/** `conjunct` is the false conjunct of the branch that got furthest. */
export function brokenDiskInvariant(line: TraceLine, conjunct: string): BrokenInvariant | undefined {
  if (line.event === "Apply")
    return line.diskChanges
      ?.map((one) => lostByChange(one) ?? exposedByChange(one))
      .find((invariant) => invariant !== undefined);
  if (/Stamp|WentBack|WentOn|found\b|StandingAt/.test(conjunct)) return ignoredStamp(line);
  if (!("vm" in line) || !/View\(|MayWrite|disk\.home # i|CopyAt\(disk|InSync\(disk|c\.state|c\.since/.test(conjunct))
    return undefined;
  const { node } = line;
  const disk = `the disk of \`${line.vm}\``;
  switch (line.event) {
    case "OpenDisk":
    case "LaunchVm":
      if (line.linkedSince !== undefined)
        return { law: "InSyncHasFlushed", facts: `${node} links ${disk} with a copy that is not in sync` };
      return { law: "NoStaleStart", facts: `${node} opens ${disk}, which is elsewhere, or has a copy in sync` };
    case "UnlinkCopy":
      return { law: "InSyncHasFlushed", facts: `${node} writes ${disk} alone before the log has excluded its copy` };
    case "MakeDisk":
      return { law: "NoStaleStart", facts: `${node} creates ${disk}, which exists, or belongs elsewhere` };
    case "DeleteDisk":
      return { law: "NeverDeleteLast", facts: `${node} deletes its copy of ${disk}, and no entry allows that` };
    case "DestroyData":
      if (line.step === "fill")
        return { law: "NoFillOfNewer", facts: `${node} overwrites its file of ${disk}, which may be the newest` };
      return { law: "NeverDeleteLast", facts: `${node} deletes its copy of ${disk}, and no entry allows that` };
    default:
      return undefined;
  }
}

function ignoredStamp(line: TraceLine): BrokenInvariant | undefined {
  if (line.event === "OpenDisk")
    return { law: "NoStaleStart", facts: `${line.node} opens the disk of \`${line.vm}\` without its recorded stamp` };
  if (line.event !== "SyncCopy") return undefined;
  const copy = `a copy of the disk of \`${line.vm}\` that lacks its recorded stamp`;
  return line.found?.whole === true
    ? { law: "NoFillOfNewer", facts: `${line.node} overwrites ${copy}, and may be newer` }
    : { law: "InSyncHasFlushed", facts: `${line.node} sends only the latest changes to ${copy}` };
}

function lostByChange({ index, op, since, before, after }: TracedDiskChange): BrokenInvariant | undefined {
  const there = before.copies.find(({ node }) => node === after.home);
  const isWhole = there?.state === "in-sync" || (before.arrived && before.target === after.home);
  if (before.state === "made" && ![before.home, ""].includes(after.home) && !isWhole)
    return { law: "NoStaleStart", facts: `entry ${index} gives a disk to ${after.home}, which lacks some of its data` };
  if (op === "volume-replace" && before.target !== "")
    return { law: "NoLostReplacement", facts: `entry ${index} allows the replacement of a disk that moves` };
  const isKept = before.copies.some((copy) => copy.state === "in-sync" && copy.since < since);
  if (op === "vm-hand-over" && !isKept && after.copies.some(({ state }) => state === "in-sync"))
    return { law: "InSyncHasFlushed", facts: `entry ${index} keeps a copy in sync that was excluded during the move` };
  const included = after.copies.find(({ state }) => state === "in-sync");
  const isOutdated = included?.since !== since || !isKept;
  if (op === "volume-swap" && isOutdated)
    return {
      law: "InSyncHasFlushed",
      facts: `entry ${index} puts a successor in sync without which the guest has gone on`,
    };
  if (op !== "volume-in-sync" || included === undefined || included.since === since) return undefined;
  return { law: "InSyncHasFlushed", facts: `entry ${index} accepts a report from before the exclusion of the copy` };
}

/** Finds a copy that a later resync may overwrite, although it may be newer than the disk of its VM. */
function exposedByChange({ index, before, after }: TracedDiskChange): BrokenInvariant | undefined {
  const stateIn = (disk: TracedDisk, node: string): string => disk.copies.find((it) => it.node === node)?.state ?? "";
  const syncedAt = (node: string): number => before.synced?.find((it) => it.node === node)?.index ?? NaN;
  const isStart = before.state === "given-up" && after.home !== before.home && after.synced !== undefined;
  const exposed = after.copies.find(
    ({ node, state }) =>
      (state === "kept" || state === "behind") &&
      (stateIn(before, node) === "only" || (isStart && !(syncedAt(after.home) >= syncedAt(node)))),
  );
  if (exposed === undefined) return undefined;
  const facts = `entry ${index} lets a resync overwrite the copy on ${exposed.node}, which may be newer than the disk on ${after.home}`;
  return { law: "NoFillOfNewer", facts };
}
