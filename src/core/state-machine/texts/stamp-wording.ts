/** Describes files that do not match their stamps. A text has no numbers, so each finding is recorded once. */

import type { Damage } from "../model/disks/damage-record.ts";
import type { Doubt, Mismatch } from "../model/disks/stamp-note.ts";

export function mismatchDamage(verdict: Mismatch | Doubt, path: string): Damage {
  const disk = `the disk ${path}`;
  switch (verdict) {
    case "older":
    case "backdated":
      return { kind: "outdated", detail: `${disk} went back in time, as after a rollback or a restore of its storage` };
    case "newer":
      return {
        kind: "diverged",
        detail: `${disk} is newer than the disk with which the VM went on, so that one went back in time; this copy becomes a snapshot before its resync`,
      };
    case "unstamped":
      return { kind: "foreign", detail: `${disk} has no stamp, so it may be another file than the recorded one` };
    case "foreign":
      return { kind: "foreign", detail: `${disk} has the stamp of another VM` };
    case "replaced":
      return { kind: "foreign", detail: `another file has replaced ${disk} while the VM ran` };
    case "shorter":
      return { kind: "truncated", detail: `${disk} is truncated: it is shorter than its stamp says` };
    case "written":
    case "copied":
    case "relocated":
      return { kind: "changed", detail: `another program has changed or replaced ${disk}` };
  }
}

/** The damage for a disk file that was changed from outside. The VM still starts from this file. */
export function changedDamage(verdict: Doubt, path: string, hasCopy: boolean): Damage {
  const verb = verdict === "written" ? "changed" : "replaced";
  const what = verdict === "backdated" ? "an older file has replaced" : `another program has ${verb}`;
  const kept = hasCopy ? "; the second copy becomes a snapshot before its resync" : "";
  return { kind: "changed", detail: `${what} the disk ${path} while the VM was stopped${kept}` };
}

const fates = {
  used: "the VM goes on with it, and the second copy becomes a snapshot before its resync",
  kept: "it becomes a snapshot before its resync",
} as const;

export function unverifiedDamage(path: string, fate: keyof typeof fates): Damage {
  return {
    kind: "unverified",
    detail: `another program has copied or replaced the disk ${path}, and no copy of the same moment shows whether its content has changed; ${fates[fate]}`,
  };
}

/** The damage for a replica that is in doubt when its VM needs it. */
export function doubtfulReplicaDamage(path: string): Damage {
  return {
    kind: "unverified",
    detail: `another program has changed or replaced the replica ${path}, and no comparison has shown that it still has the data of the VM`,
  };
}

export function aheadDamage(path: string): Damage {
  return {
    kind: "diverged",
    detail: `the disk ${path} is newer than the records of the cluster, so the data directory went back in time; other copies become snapshots before their resync`,
  };
}

/** The damage for a primary copy that is older than its replica. The VM starts from the replica. */
export function overtakenDamage(path: string): Damage {
  return {
    kind: "outdated",
    detail: `the disk ${path} and the records of the cluster are older than the second copy, so the data directory went back in time`,
  };
}

export function aheadCopyDamage(path: string): Damage {
  return {
    kind: "diverged",
    detail: `the disk ${path} is newer than the records of the cluster, so the data directory went back in time; the VM went on with another disk, and this one becomes a snapshot before its resync`,
  };
}

export function rolledBackLogDamage(path: string): Damage {
  return {
    kind: "diverged",
    detail: `the data directory went back in time, but the disk ${path} did not: its stamp is newer than the log with which this worker has started`,
  };
}

/** The damage for a newer disk on a worker that has rejoined. The log of that worker proves that it is newer. */
export function newerDiskDamage(vm: string, worker: string): Damage {
  return {
    kind: "diverged",
    detail: `the disk that ${worker} has brought is newer than the one with which ${vm} went on after the recovery; keep it: \`blixard vm clone ${vm} NEW-NAME --from ${worker}\` creates a VM with it`,
  };
}
