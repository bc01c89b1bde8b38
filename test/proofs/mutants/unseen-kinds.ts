/** The kinds of harmful mutants that no trace can show. `spec/README.md` has a row with the reason for each. */

import type { Mutant } from "./mutation.ts";
import { type Finding, outcomeOf } from "./trial.ts";

interface UnseenKind {
  /** The beginning of its row. */
  readonly row: string;
  readonly covers: (mutant: Mutant, finding: Finding) => boolean;
}

/** In these runs of `cephBySeed`, a second cluster takes the pool over. */
const hasSecondCluster = (run: string): boolean => run.startsWith("ceph ") && Number(run.split(" ")[1]) % 3 !== 0;

/** A run with real daemons adds this to a harm if one of its commands has failed. */
export const afterFailedCommand = "and a command has failed";

/** `calm-days.ts` names the episode, and how the guest has ended. */
const isKill = ({ kind, text }: Finding, when: RegExp): boolean => kind === "needless kill" && when.test(text);

export const unseenKinds: readonly UnseenKind[] = [
  {
    row: "A driver does not do what it confirms",
    covers: ({ file }) => /^core\/loops\/ceph\/(fence|image-requests)\.ts$/.test(file),
  },
  {
    row: "The port to Ceph misreads or omits the metadata",
    covers: ({ file }, { run }) => file.startsWith("core/loops/ceph/") && hasSecondCluster(run),
  },
  {
    row: "A guest stays down or frozen, or a request is never carried out",
    covers: (_, { kind }) => kind === "stays down" || kind === "ignores a request",
  },
  {
    row: "A worker kills a guest that it could have kept frozen",
    covers: (_, finding) => isKill(finding, /in \w*outage\w*,/i),
  },
  {
    row: "A worker ends its guests as after a lost lease",
    covers: ({ file }, { text }) =>
      file === "core/worker/lease/lease-keeper.ts" && text.endsWith("is stopped without an entry"),
  },
  {
    row: "A driver fails to start or resume a guest",
    covers: (_, finding) => isKill(finding, new RegExp(`${afterFailedCommand}$`)),
  },
  {
    row: "A watchdog gets no renewals",
    covers: (_, finding) => isKill(finding, /with the exit lease-expired,/),
  },
];

export function withUnseenKind(mutant: Mutant, finding: Finding): Finding {
  if (outcomeOf(finding) !== "survived") return finding;
  return { ...finding, listedAs: unseenKinds.find(({ covers }) => covers(mutant, finding))?.row };
}
