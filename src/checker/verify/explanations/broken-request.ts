/** Names the invariant behind a condition of `Requests.tla`, `Thaws.tla`, `DiskRequests.tla` or `Results.tla`. */

import type { TraceLine } from "../../../trace/event.ts";
import type { TracedDriverRequest } from "../../../trace/lines/traced-request.ts";
import type { BrokenInvariant } from "../verdict.ts";
import { type Facts, field } from "./state-facts.ts";

const unasked = (facts: string): BrokenInvariant => ({ law: "NoVmChangeWithoutCommit", facts });
const twice = (facts: string): BrokenInvariant => ({ law: "AtMostOneOwnerRunning", facts });

/** `conjunct` is the false conjunct of the branch that got furthest. */
export function brokenRequest(line: TraceLine, facts: Facts, conjunct: string): BrokenInvariant | undefined {
  if (!("vm" in line)) return undefined;
  const { node } = line;
  const vm = `\`${line.vm}\``;
  if (line.event === "ThawVm") return brokenThaw(line, facts, conjunct);
  if (conjunct.includes("CannotBeFrozen")) return twice(`${node} sends the memory of ${vm}, which may still be frozen`);
  if (conjunct.includes("WasLetRun"))
    return unasked(`${node} says that ${vm} runs, and has not asked its driver to launch or resume it`);
  if (line.event === "PauseVm" && /StateOf|NotePause/.test(conjunct))
    return unasked(`${node} says that ${vm} is paused, and has not asked its driver for that`);
  if (/IsAchieved|"achieved"|isSameDaemon$|ClaimResult|ClaimDisk|HasFailedProbe/.test(conjunct))
    return unfoundedClaim(line, vm);
  if (line.event !== "AskDriver" || /NameAsTold|HasActions|^generation > 0|^~Has\(e,/.test(conjunct)) return undefined;
  if (conjunct.includes("HasRecordedDisk"))
    return { law: "NoStaleStart", facts: `${node} launches ${vm} on a disk that no entry has recorded` };
  const desired =
    facts.ownerOf(node, line.vm) === node ? field(field(facts.at("vms", node), line.vm), "desired") : undefined;
  const wish = desired === undefined ? "it is not the owner" : `the last entry wants it ${String(desired)}`;
  const obstacle =
    facts.at("holding", node) === 0 ? "before it holds its lease" : "while it is suspended for a migration";
  const causes: Readonly<Partial<Record<TracedDriverRequest, BrokenInvariant>>> = {
    launch: twice(`${node} launches a process for ${vm} that no line has announced`),
    "launch-waiting": twice(`${node} launches a process for ${vm} that no line has announced`),
    pause: unasked(`${node} pauses ${vm}, although ${wish}`),
    resume:
      desired === "running"
        ? twice(`${node} resumes ${vm} ${obstacle}`)
        : unasked(`${node} resumes ${vm}, although ${wish}`),
    stop: unasked(`${node} kills ${vm} without an entry or a reason`),
    "remove-deadline": twice(`${node} lets ${vm} run without a deadline, although it is not pinned`),
    "permit-freeze": twice(`${node} lets ${vm} be frozen in a live migration, or without owning it under a lease`),
    "send-memory": twice(`${node} sends the memory of ${vm}, and no entry begins such a migration`),
    "fetch-memory": twice(`${node} fetches the memory of ${vm} into a process that does not wait for it`),
    "fetch-memory-and-disk": twice(`${node} fetches the memory of ${vm} into a process that does not wait for it`),
  };
  return causes[line.request] ?? brokenDiskRequest(line, vm);
}

function brokenThaw(
  line: Extract<TraceLine, { event: "ThawVm" }>,
  facts: Facts,
  conjunct: string,
): BrokenInvariant | undefined {
  const thaws = `${line.node} thaws \`${line.vm}\``;
  if (/NameAsTold|IsNotRemoved/.test(conjunct)) return undefined;
  if (facts.ownerOf(line.node, line.vm) !== line.node) return twice(`${thaws}, and is not its owner any more`);
  if (field(field(facts.at("leases", line.node), line.node), "held") === false || conjunct.includes("MayStillHold"))
    return twice(`${thaws} after its lease has expired`);
  if (/RenewalIsRecent|localMs/.test(conjunct))
    return twice(`${thaws} by an outdated renewal, for which it has asked ${line.localMs - line.askedMs} ms before`);
  if (/HasUnexpiredLease|MayRun/.test(conjunct)) return twice(`${thaws} before it holds its lease`);
  if (/IsOfSameEpoch|permits\[p\]|HasGap/.test(conjunct))
    return twice(`${thaws}, which was frozen under another lease, or before a recovery`);
  if (/ShouldContinue|record/.test(conjunct)) return unasked(`${thaws}, which the last entry stops or moves`);
  return undefined;
}

function brokenDiskRequest(line: Extract<TraceLine, { event: "AskDriver" }>, vm: string): BrokenInvariant | undefined {
  const broken = (law: string, does: string): BrokenInvariant => ({ law, facts: `${line.node} ${does}` });
  switch (line.request) {
    case "make-volume":
      return line.image === undefined
        ? broken("NoStaleStart", `creates a disk for ${vm}, which has one already or belongs to another worker`)
        : broken("ImageHasEntry", `creates an image for ${vm} that no entry has announced`);
    case "copy-volume":
    case "mirror-volume":
      return broken("InSyncMeansAll", `copies the disk of ${vm}, and no entry begins such a migration`);
    case "sync-replica":
      return broken("InSyncMeansAll", `takes its file for the disk of ${vm}, although it is not a replica in sync`);
    case "link-copy":
    case "fill-copy":
      return broken("InSyncHasFlushed", `fills a replica of ${vm} that the log has not given to it`);
    case "fill-successor":
    case "complete-successor":
      return broken("InSyncHasFlushed", `fills a successor for the replica of ${vm} that the log has not given to it`);
    case "swap-link":
      return broken("InSyncHasFlushed", `ends the link of ${vm} with its replica, which no entry has replaced`);
    case "keep-link":
      return broken(
        "InSyncHasFlushed",
        `lets ${vm} write without the successor of its replica, which may count as in sync`,
      );
    case "unlink-copy":
      return broken("InSyncHasFlushed", `lets ${vm} write without its replica, which still counts as in sync`);
    case "delete-copy":
    case "remove-directory":
      return broken("NeverDeleteLast", `deletes its copy of the disk of ${vm}, and no entry allows that`);
    case "delete-image":
      return broken("ImageHasEntry", `deletes the image of ${vm}, and no entry allows that`);
    case "let-write":
      return broken("OneWriter", `lets ${vm} write its image before an entry has admitted the process`);
    default:
      return undefined;
  }
}

function unfoundedClaim({ event, node }: TraceLine, vm: string): BrokenInvariant | undefined {
  const claims: Partial<Record<TraceLine["event"], readonly [law: string, claim: string]>> = {
    KillVm: ["NoVmChangeWithoutCommit", `${vm} must end because it is unhealthy`],
    SuspendVm: ["AtMostOneOwnerRunning", `${vm} is suspended and its memory is sent`],
    ReceiveVm: ["AtMostOneOwnerRunning", `it has received the memory of ${vm}`],
    ReceiveDisk: ["InSyncMeansAll", `it has received the disk of ${vm}`],
    SyncCopy: ["InSyncHasFlushed", `the replica of ${vm} is in sync`],
    WritersFenced: ["OneWriter", `Ceph has blocked writers of ${vm}`],
  };
  const found = claims[event];
  return found && { law: found[0], facts: `${node} says that ${found[1]}, and its driver has not confirmed that` };
}
