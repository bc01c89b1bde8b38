/** Names the invariant that something breaks which a worker has read back from QEMU or from its files. */

import type { TraceLine } from "../../../trace/event.ts";
import type { TracedStamp } from "../../../trace/lines/traced-disk.ts";
import type { BrokenInvariant } from "../verdict.ts";

/** By the condition of `Observations.tla`: why a guest must not run. */
const pauses: Readonly<Record<string, readonly [law: string, why: string]>> = {
  IsNotPausedByUser: ["NoVmChangeWithoutCommit", "it is paused, and no request has resumed it"],
  IsNotSuspended: ["AtMostOneOwnerRunning", "it is suspended for a live migration"],
  IsLetWrite: ["OneWriter", "its process is not admitted to its image in Ceph"],
  WritesItsReplica: ["InSyncHasFlushed", "it does not write the replica that counts as in sync"],
  IsNotHeldForSwap: ["InSyncHasFlushed", "the successor of its replica may count as in sync"],
  HasNoLostWrites: ["InSyncHasFlushed", "a flush of its disk has failed, so writes may be lost"],
  IsNotFenced: ["OneWriter", "Ceph has blocked its process"],
  HasNoDiskError: ["InSyncHasFlushed", "its driver has not ended the pause after a disk error"],
  IsNotHeldForLink: ["InSyncHasFlushed", "its driver changes or compares the copies of its disk"],
  IsNotHeldForFreeze: ["AtMostOneOwnerRunning", "its driver has paused it because the lease is about to end"],
};

/** `conjunct` is the false conjunct of the branch that got furthest. */
export function brokenObservation(line: TraceLine, conjunct: string): BrokenInvariant | undefined {
  if (!("vm" in line)) return undefined;
  const vm = `\`${line.vm}\``;
  const broken = (law: string, does: string): BrokenInvariant => ({ law, facts: `${line.node} ${does}` });
  switch (line.event) {
    case "ObserveGuest": {
      const [, pause] = Object.entries(pauses).find(([condition]) => conjunct.includes(condition)) ?? [];
      return pause && broken(pause[0], `learns from QEMU that ${vm} runs, although ${pause[1]}`);
    }
    case "ObserveLink": {
      if (!/WaitsForEachFile|files/.test(conjunct)) return undefined;
      const needed = `${line.threshold} of these files: ${line.files.join(", ")}`;
      return broken("InSyncHasFlushed", `has a QEMU that answers a write of ${vm} when it is in ${needed}`);
    }
    case "DriverDone":
      if (/HasSentAll|isSent/.test(conjunct))
        return broken("InSyncHasFlushed", `ends the resync of ${vm}, and QEMU has not shown that all data is sent`);
      if (!conjunct.includes("IsLinkedWith")) return undefined;
      return broken("InSyncHasFlushed", `ends the resync of ${vm}, and QEMU does not write that replica`);
    case "DestroyData":
      if (line.stays === undefined || !conjunct.includes("KeepsNewestData")) return undefined;
      return broken(
        "NeverDeleteLast",
        `deletes a copy of ${vm}, and the file that stays is older: ${stampText(line.stays)}`,
      );
    case "DestroyFile":
      if (!/IsFileOfStep|file = /.test(conjunct)) return undefined;
      return broken(
        "NeverDeleteLast",
        `destroys ${fileTexts[line.file]} of ${vm} with a permit for the step ${line.step}`,
      );
    case "VmEnded":
      if (!conjunct.includes("HasStayedSuspended")) return undefined;
      return broken("AtMostOneOwnerRunning", `has let ${vm} shut down, although it was suspended for a live migration`);
    default:
      return undefined;
  }
}

const fileTexts = { volume: "the disk", snapshot: "a snapshot", other: "another file" } as const;

function stampText({ run, tick }: TracedStamp): string {
  return run === 0 ? "it has no stamp" : `its stamp has run ${run} and tick ${tick}`;
}
