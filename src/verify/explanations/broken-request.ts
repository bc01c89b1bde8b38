/** Names the invariant behind a condition of `Requests.tla`. */

import type { TracedDriverRequest, TraceLine } from "../../trace/event.ts";
import type { BrokenInvariant } from "../verdict.ts";
import { type Facts, field } from "./state-facts.ts";

const unasked = (facts: string): BrokenInvariant => ({ law: "NoVmChangeWithoutCommit", facts });
const twice = (facts: string): BrokenInvariant => ({ law: "AtMostOneOwnerRunning", facts });

/** `conjunct` is the false conjunct of the branch that got furthest. */
export function brokenRequest(line: TraceLine, facts: Facts, conjunct: string): BrokenInvariant | undefined {
  if (!("vm" in line)) return undefined;
  const { node } = line;
  const vm = `\`${line.vm}\``;
  if (conjunct.includes("WasLetRun"))
    return unasked(`${node} says that ${vm} runs, and has not asked its driver to launch or resume it`);
  if (line.event === "PauseVm" && /StateOf|NotePause/.test(conjunct))
    return unasked(`${node} says that ${vm} is paused, and has not asked its driver for that`);
  if (line.event !== "AskDriver" || /NameAsTold|HasActions|^generation > 0/.test(conjunct)) return undefined;
  const desired =
    facts.ownerOf(node, line.vm) === node ? field(field(facts.at("vms", node), line.vm), "desired") : undefined;
  const wish = desired === undefined ? "it is not the owner" : `the last entry wants it ${String(desired)}`;
  const obstacle =
    facts.at("holding", node) === 0 ? "before it holds its lease" : "while it is suspended for a migration";
  const causes: Readonly<Record<TracedDriverRequest, BrokenInvariant | undefined>> = {
    launch: twice(`${node} launches a process for ${vm} that no line has announced`),
    "launch-waiting": twice(`${node} launches a process for ${vm} that no line has announced`),
    pause: unasked(`${node} pauses ${vm}, although ${wish}`),
    resume:
      desired === "running"
        ? twice(`${node} resumes ${vm} ${obstacle}`)
        : unasked(`${node} resumes ${vm}, although ${wish}`),
    stop: unasked(`${node} kills ${vm} without an entry or a reason`),
    "remove-deadline": twice(`${node} lets ${vm} run without a deadline, although it is not pinned`),
    "send-memory": twice(`${node} sends the memory of ${vm}, and no entry begins such a migration`),
    "fetch-memory": twice(`${node} fetches the memory of ${vm} into a process that does not wait for it`),
    "fit-disks": undefined,
  };
  return causes[line.request];
}
