/** Names the invariant that an argument of a request to a driver breaks. Lines have these from level 10 on. */

import type { TraceLine } from "../../../trace/event.ts";
import type { TracedDriverRequest } from "../../../trace/lines/traced-request.ts";
import type { BrokenInvariant } from "../verdict.ts";

/** `conjunct` is the false conjunct of the branch that got furthest. */
export function brokenArgument(line: TraceLine, conjunct: string): BrokenInvariant | undefined {
  if (!("vm" in line)) return undefined;
  const vm = `\`${line.vm}\``;
  const broken = (law: string, does: string): BrokenInvariant => ({ law, facts: `${line.node} ${does}` });
  if (conjunct.includes("IsAboutSame"))
    return line.event === "SyncCopy"
      ? broken("InSyncHasFlushed", `says that a replica of ${vm} is in sync, and its driver has filled another one`)
      : broken("OneWriter", `says that Ceph has blocked writers of ${vm}, and its driver has blocked other ones`);
  if (line.event !== "AskDriver" || !conjunct.includes("ArgumentsFit")) return undefined;
  const ofLaunch =
    line.image === undefined
      ? broken("InSyncHasFlushed", `launches ${vm} without the replica or the image that the log has for it`)
      : broken("OneWriter", `launches ${vm} on the image ${line.image}, which the log has not given to it`);
  const ofFill = broken("InSyncHasFlushed", `fills a copy of ${vm} on ${line.to} that the log has not given to it`);
  const causes: Readonly<Partial<Record<TracedDriverRequest, BrokenInvariant>>> = {
    launch: ofLaunch,
    "launch-waiting": ofLaunch,
    stop: broken(
      "AtMostOneOwnerRunning",
      `lets ${vm} run for a shutdown, although it is suspended for a live migration`,
    ),
    "permit-freeze": broken("AtMostOneOwnerRunning", `lets ${vm} be frozen under a lease that it does not hold`),
    "check-volume": broken("NoStaleStart", `would replace a missing disk of ${vm} by a new one`),
    "take-equal-mark": broken("InSyncHasFlushed", `skips the resync of ${vm} by the mark of another replica`),
    "link-copy": ofFill,
    "fill-copy": ofFill,
    "fill-successor": ofFill,
    "complete-successor": ofFill,
    "fence-writers": broken("OwnerIsNotFenced", `asks Ceph to block a client that is no former writer of ${vm}`),
    "let-write": broken("OneWriter", `lets a client write the image of ${vm} that no entry has admitted`),
  };
  return causes[line.request];
}
