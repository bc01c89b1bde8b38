/** Names the law behind a condition of `Kills.tla` or `Expiries.tla`, or behind outdated members. */

import type { TraceLine } from "../trace/event.ts";
import type { BrokenLaw } from "./verdict.ts";

const law = (name: string, facts: string): BrokenLaw => ({ law: name, facts });

/** `conjunct` is the false conjunct before which the most others were true. */
export function brokenCause(line: TraceLine, conjunct: string): BrokenLaw | undefined {
  const { node } = line;
  if (conjunct.includes("MayStillHold")) {
    const what = "vm" in line ? `runs \`${line.vm}\` under` : "holds";
    return law("AtMostOneOwnerRunning", `${node} ${what} a lease after it has heard that the lease has expired`);
  }
  if (line.event === "Resume" && /IsLatestConfiguration|FitsCommittedMembers/.test(conjunct))
    return law(
      "MembershipAgreedAfterRemove",
      `${node} names the members of entry ${line.configuration.index}, and entry ${line.commitIndex} has others`,
    );
  if (line.event === "ReportVm" && conjunct.includes("StopWasAskedFor"))
    return law("NoVmChangeWithoutCommit", `${node} has stopped \`${line.vm}\`, and no entry has asked for that`);
  return undefined;
}
