/** The losses that the search accepts, because docs/reference/damage.md lists them under "What is not noticed". */

import type { Harm, Role } from "./damage-plan.ts";

/** An action of the admin, and its circumstances. */
export interface Incident {
  readonly harm: Harm;
  readonly role: Role;
  /** Whether a guest, or the server of a replica, had the file open at that moment. */
  readonly isOpen: boolean;
  readonly hasReplicaInSync: boolean;
  /** Set if the saved files are from the run of the VM that a crash has ended: how much of that run they lack. */
  readonly lostOfRunMs: number | null;
}

export interface Excuse {
  /** The words of the list. A test looks for them there. */
  readonly listed: string;
  readonly applies: (incident: Incident) => boolean;
}

const rollsBackDisk = ({ harm }: Incident): boolean => harm.startsWith("roll back") && !harm.includes("all data");

export const excuses: readonly Excuse[] = [
  {
    listed: "A file that is overwritten in place while a guest has it open.",
    applies: ({ harm, isOpen }) => isOpen && (harm === "copy over" || harm === "roll back the directory"),
  },
  {
    listed: "Another file with a later time in the place of a disk that has no replica.",
    applies: ({ harm, role, hasReplicaInSync }) => harm === "copy over" && role === "owner" && !hasReplicaInSync,
  },
  {
    listed: "A rollback to a moment between the last start of the VM and a crash of its machine",
    applies: (incident) =>
      rollsBackDisk(incident) &&
      incident.lostOfRunMs !== null &&
      (!incident.hasReplicaInSync || incident.lostOfRunMs < 2_000),
  },
];
