/** Names the invariant behind a condition of `Disks.tla` or `Quotas.tla`, or behind the agreement within a shard. */

import type { TracedDiskChange, TraceLine } from "../../../trace/event.ts";
import { brokenCause } from "./broken-cause.ts";
import { diskChangeText } from "./disk-rules.ts";
import type { Facts } from "./state-facts.ts";
import type { BrokenInvariant } from "../verdict.ts";

type Step<Event extends string> = Extract<TraceLine, { readonly event: Event }>;

const invariant = (name: string, facts: string): BrokenInvariant => ({ law: name, facts });

/** `conjunct` is the false conjunct of the branch that got furthest. */
export function brokenGuard(line: TraceLine, facts: Facts, conjunct: string): BrokenInvariant | undefined {
  const ofCause = brokenCause(line, facts, conjunct);
  if (ofCause !== undefined) return ofCause;
  if (conjunct.includes("MembersAgreeOn") && "index" in line) {
    const entries = line.event === "Apply" ? `an entry up to ${line.index}` : `entry ${line.index}`;
    return invariant("MembersAgree", `${line.node} and another member of ${line.group} differ in what ${entries} does`);
  }
  if (line.event === "Apply") return ofQuotas(line, conjunct) ?? ofDiskChanges(line, conjunct);
  if (line.event === "ReplaceDisk")
    return invariant(
      "NoLostReplacement",
      `${line.node} replaces the disk of \`${line.vm}\` without an entry, or while a move, a copy or a guest has its former content`,
    );
  return "uuid" in line && facts.at("disks", line.uuid) !== undefined ? ofFiles(line, conjunct) : undefined;
}

function ofQuotas({ node, index }: Step<"Apply">, conjunct: string): BrokenInvariant | undefined {
  const entry = `an entry up to ${index}`;
  if (conjunct.includes("AddressesAreInRange"))
    return invariant("AddressesAreInRange", `${entry} gives a VM an address outside the range of its network`);
  if (conjunct.includes("account.ok"))
    return invariant("StaysWithinLimits", `${entry} lets a project grow beyond a limit, or changes a limit with a VM`);
  if (/SharesFitRecords|share\.(cpus|memoryMib) = /.test(conjunct))
    return invariant("StaysWithinLimits", `${entry} counts another size against a project than its VM has`);
  if (conjunct.includes("QuotasAgree"))
    return invariant("VmsAgree", `${node} and another node differ in what ${entry} does to a project`);
  return undefined;
}

/** The invariant that the preconditions of each command protect. For other commands, it is `NoStaleStart`. */
const invariantOfCommand: Readonly<Record<string, string>> = {
  "volume-made": "InSyncMeansAll",
  "volume-copied": "InSyncMeansAll",
  "volume-in-sync": "InSyncHasFlushed",
  "volume-exclude": "InSyncHasFlushed",
  "volume-replace": "NoLostReplacement",
  "volume-place": "InSyncHasFlushed",
  "volume-swap": "InSyncHasFlushed",
  "volume-withdraw": "InSyncHasFlushed",
  "volume-forget": "NeverDeleteLast",
  "volume-dropped": "NeverDeleteLast",
};

function ofDiskChanges({ index, diskChanges = [] }: Step<"Apply">, conjunct: string): BrokenInvariant | undefined {
  const entry = diskChanges.length === 1 ? `entry ${diskChanges[0]?.index}` : `an entry up to ${index}`;
  const named = (changes: readonly TracedDiskChange[], facts: string): BrokenInvariant | undefined => {
    const [only, ...more] = new Set(changes.map(({ op }) => invariantOfCommand[op] ?? "NoStaleStart"));
    return only === undefined || more.length > 0 ? undefined : invariant(only, `${entry} ${facts}`);
  };
  if (conjunct.includes("LeavesNoGuest"))
    return invariant("NoStaleStart", `${entry} takes a disk from a guest that runs`);
  if (conjunct.includes("NoFillOfNewer"))
    return invariant(
      "NoFillOfNewer",
      `${entry} moves a disk over a copy with data of its own, or misstates the age of a copy`,
    );
  if (conjunct.includes("IsDiskChange")) return named(diskChanges, diskChanges.map(diskChangeText).join("; or it "));
  if (!conjunct.includes("unfilled")) return undefined;
  const reports = diskChanges.filter(({ op }) =>
    ["volume-made", "volume-copied", "volume-in-sync", "volume-swap"].includes(op),
  );
  return named(reports, "counts a file as complete that its worker has not filled");
}

function ofFiles(line: TraceLine & { readonly vm: string }, conjunct: string): BrokenInvariant | undefined {
  const node = line.node;
  const disk = `the disk of \`${line.vm}\``;
  if (/HasSeenEnd|SourceIsStill/.test(conjunct))
    return invariant("InSyncMeansAll", `${node} has copied ${disk} for no move, or while its guest could still write`);
  if (conjunct.includes("IsTarget"))
    return invariant("InSyncMeansAll", `${node} has copied ${disk}, which does not move there`);
  if (conjunct.includes("MaySync"))
    return invariant("InSyncHasFlushed", `${node} has filled a file that is not the present replica of ${disk}`);
  if (conjunct.includes("MayBeEqual"))
    return invariant(
      "NothingReturns",
      `${node} takes both copies of ${disk} as equal, although its last guest was killed`,
    );
  if (conjunct.includes("MayDelete"))
    return invariant("NeverDeleteLast", `${node} deletes its copy of ${disk}, and no entry allows that`);
  const runs = line.event === "LaunchVm" || line.event === "ContinueVm";
  if (runs && /IsOnlyPlace|\.desired = "running"|\.move\.live/.test(conjunct))
    return invariant("NoStaleStart", `${node} lets a guest write ${disk}, which moves, has left, or must rest`);
  return undefined;
}
