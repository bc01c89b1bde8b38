import type { State } from "../../tla/search/state.ts";
import { FunctionValue, type Value } from "../../tla/values/value-kinds.ts";
import type { TracedConsensus, TraceLine, TraceStamp } from "../../../trace/event.ts";
import { isShard } from "../../../trace/group-names.ts";
import type { BrokenInvariant } from "../verdict.ts";
import { brokenAgreement } from "./broken-agreement.ts";
import { brokenArgument } from "./broken-argument.ts";
import { brokenDiskInvariant } from "./broken-disk-invariant.ts";
import { brokenGuard } from "./broken-guard.ts";
import { brokenImageInvariant } from "./broken-image-invariant.ts";
import { brokenMembership } from "./broken-membership.ts";
import { brokenObservation } from "./broken-observation.ts";
import { brokenRequest } from "./broken-request.ts";
import { otherEntry } from "./other-entry.ts";
import { Facts, field, items } from "./state-facts.ts";

/**
 * Returns the invariant or property of `spec/` that a rejected line violates, with the facts that show it. The facts
 * contain names of VMs and ids of nodes. Returns undefined if the state shows no violation; then the false conjunct
 * alone must explain the rejection. `state` is the state before the line, or after it if an invariant is violated.
 * `conjunct` is the false conjunct of the branch that got furthest.
 */
export function brokenInvariant(line: TraceLine, state: State, conjunct = ""): BrokenInvariant | undefined {
  const facts = new Facts(state);
  const ofGuard =
    brokenMembership(line, facts, conjunct) ??
    brokenObservation(line, conjunct) ??
    brokenArgument(line, conjunct) ??
    brokenRequest(line, facts, conjunct) ??
    brokenImageInvariant(line, conjunct) ??
    brokenDiskInvariant(line, conjunct) ??
    brokenGuard(line, facts, conjunct);
  // The state of a shard counts indexes from its founding, so its facts do not fit those of the line.
  if (ofGuard !== undefined || isShard(line.group)) return ofGuard;
  const noQuorum = conjunct.includes("IsQuorum(");
  const disagreement = brokenAgreement(line, facts, conjunct);
  if (disagreement !== undefined) return disagreement;
  switch (line.event) {
    case "LaunchVm":
      return owners(line, facts) ?? startedAgain(line, facts, conjunct);
    case "AdoptVm":
    case "ContinueVm":
    case "VmReady":
    case "PauseVm":
    case "SuspendVm":
      return owners(line, facts);
    case "ReportVm":
      return ["starting", "running", "paused"].includes(line.observed)
        ? owners(line, facts)
        : stillRuns(line, facts, conjunct);
    case "EndSurvivor":
      return invariant(
        "AssertionsWereTrue",
        `${line.node} still ran \`${line.vm}\`, although an operator had confirmed that it was off: ${JSON.stringify(line.asserted)}`,
      );
    case "ServeCall":
      return otherEntry(line, facts);
    case "Restart":
      return forgotten(line, facts);
    case "Apply":
      return applied(line, facts);
    case "ServeRead": {
      if (!noQuorum) return undefined;
      const { node, round } = line;
      const isIn = (ack: Value | undefined): boolean => Number(field(ack, "number")) >= round;
      const known = list(new Set([node, ...facts.keys("readAcks", node, isIn)]));
      return invariant(
        "ReadsAreFresh",
        `${node} answers a read, and only ${known} can be known to take it for the leader`,
      );
    }
    case "BecomeLeader":
      return leads(line, facts, noQuorum);
    case "HandleRequestVoteRequest": {
      const { node, from, messageTerm } = line;
      const before = facts.at("currentTerm", node) === messageTerm ? facts.at("votedFor", node) : undefined;
      if (!line.granted || typeof before !== "string" || before === "" || before === from) return undefined;
      return invariant("OneLeaderPerTerm", `in term ${messageTerm} ${node} votes for ${before} and for ${from}`);
    }
    case "AdvanceCommitIndex":
      return commits(line, facts, noQuorum);
    case "ExpireLease": {
      const needed = Math.ceil((line.leaseMs * (1000 + line.driftPermille)) / 1000) + line.killBudgetMs;
      if (line.asserted !== "" || line.silentMs >= Math.max(needed, line.failoverAfterMs)) return undefined;
      const waited = `${line.node} calls the lease of ${line.worker} expired after ${line.silentMs} ms`;
      return invariant(
        "AtMostOneOwnerRunning",
        `${waited}, and its VMs may run for ${Math.max(needed, line.failoverAfterMs)} ms`,
      );
    }
    default:
      return undefined;
  }
}

function owners(
  line: TraceLine & { readonly vm: string; readonly uuid: string },
  facts: Facts,
): BrokenInvariant | undefined {
  const { node, vm, uuid } = line;
  const others = facts.runners(uuid).filter((server) => server !== node);
  if (others.length > 0) return invariant("AtMostOneOwnerRunning", `${list(new Set([node, ...others]))} run \`${vm}\``);
  const owner = facts.ownerOf(node, vm);
  if (owner !== undefined && owner !== node)
    return invariant(
      "AtMostOneOwnerRunning",
      `\`${vm}\` belongs to ${owner === "" ? "nobody" : owner}, and ${node} runs it`,
    );
  const lease = facts.at("ownLease", node);
  const isOver = Number(field(lease, "epoch")) > 0 && field(lease, "held") === false;
  if (facts.at("holding", node) !== 0 && !isOver) return undefined;
  return invariant("AtMostOneOwnerRunning", `${node} runs \`${vm}\` and holds no lease`);
}

type Step<Event extends string> = Extract<TraceLine, { readonly event: Event }>;

function stillRuns(
  { node, vm, uuid, observed }: Step<"ReportVm">,
  facts: Facts,
  conjunct: string,
): BrokenInvariant | undefined {
  if (!conjunct.startsWith("CASE observed") || !facts.runners(uuid).includes(node)) return undefined;
  return invariant(
    "NoVmChangeWithoutCommit",
    `${node} reports \`${vm}\` as ${observed}, and its process has not ended`,
  );
}

function startedAgain(
  { node, vm, uuid, generation }: Step<"LaunchVm">,
  facts: Facts,
  conjunct: string,
): BrokenInvariant | undefined {
  if (facts.hasBegun(uuid, generation))
    return invariant(
      "AttemptRunsOnce",
      `${node} starts \`${vm}\` again in generation ${generation}, an attempt that has run`,
    );
  if (!/finished|\.seen # generation/.test(conjunct)) return undefined;
  return invariant(
    "NoVmChangeWithoutCommit",
    `${node} starts \`${vm}\` again in generation ${generation}, without an entry`,
  );
}

function leads(
  { node, term }: TraceStamp & TracedConsensus,
  facts: Facts,
  noQuorum: boolean,
): BrokenInvariant | undefined {
  const others = facts.leadersOf(term).filter((server) => server !== node);
  if (others.length > 0) return invariant("OneLeaderPerTerm", `${list(new Set([node, ...others]))} lead term ${term}`);
  if (!noQuorum) return undefined;
  const votes = new Set([...facts.nodes("votes", node), node]);
  return invariant("OneLeaderPerTerm", `${node} leads term ${term} with the votes of ${list(votes)} only`);
}

function commits(line: TraceStamp & TracedConsensus, facts: Facts, noQuorum: boolean): BrokenInvariant | undefined {
  const { node, commitIndex } = line;
  const log = facts.at("log", node);
  if (log instanceof FunctionValue && facts.traceIndex(log.size) < commitIndex)
    return invariant(
      "CommittedAgrees",
      `${node} commits entry ${commitIndex}, and its log ends with entry ${facts.traceIndex(log.size)}`,
    );
  if (!noQuorum) return undefined;
  const index = commitIndex - facts.skipped;
  const disk = facts.at("durable", node);
  const isOnOwnDisk = field(disk, "term") === line.term && items(field(disk, "log")).length >= index;
  const others = facts.keys("matchIndex", node, (match) => Number(match) >= index).filter((other) => other !== node);
  const holders = new Set(isOnOwnDisk ? [node, ...others] : others);
  const known = holders.size === 0 ? "no node can be known to have" : `only ${list(holders)} can be known to have`;
  const own = isOnOwnDisk ? "" : `; it is not on the disk of ${node} yet`;
  return invariant("LeaderHasCommitted", `${node} commits entry ${commitIndex}, which ${known}${own}`);
}

/** Describes persistent data that is missing after a restart. */
function forgotten(line: Step<"Restart">, facts: Facts): BrokenInvariant | undefined {
  const { node, term, votedFor, lastLogIndex } = line;
  const disk = facts.at("durable", node);
  const oldTerm = field(disk, "term");
  const vote = field(disk, "votedFor");
  const log = field(disk, "log");
  if (Number(oldTerm) > term)
    return invariant("DurableTermNeverFalls", `${node} had term ${String(oldTerm)}, and has ${term} after a restart`);
  if (oldTerm === term && typeof vote === "string" && vote !== "" && vote !== votedFor) {
    const now = votedFor === "" ? "nobody" : votedFor;
    return invariant(
      "DurableVoteIsKept",
      `in term ${term} ${node} had voted for ${vote}, and has voted for ${now} after a restart`,
    );
  }
  if (!(log instanceof FunctionValue) || log.size <= lastLogIndex) return undefined;
  return invariant(
    "CommittedAgrees",
    `${node} had ${log.size} entries on its disk, and has ${lastLogIndex} after a restart`,
  );
}

function applied(line: Step<"Apply">, facts: Facts): BrokenInvariant | undefined {
  const { node, index, digests, vmChanges } = line;
  const committed = Number(facts.at("commitIndex", node));
  if (index > committed)
    return invariant(
      "NoVmChangeWithoutCommit",
      `${node} applies entry ${index}, and knows of ${committed} that are committed`,
    );
  for (const { index: at, digest } of digests) {
    const first = facts.of("digests", at);
    if (first !== undefined && first !== digest)
      return invariant(
        "VmsAgree",
        `at entry ${at} the state of ${node} is not that of the nodes which applied it before`,
      );
  }
  for (const { index: at, vm, toDesired, toObserved } of vmChanges) {
    const entry = facts.entry(node, at);
    if (entry !== undefined && field(entry, "kind") !== "vm")
      return invariant("NoVmChangeWithoutCommit", `${node} changes \`${vm}\` at entry ${at}, which is not about a VM`);
    const op = field(field(entry, "command"), "op");
    if (op === "vm-create" && toObserved !== "pending")
      return invariant(
        "NoVmChangeWithoutCommit",
        `entry ${at} creates \`${vm}\`, and ${node} makes it ${toDesired} and ${toObserved}`,
      );
  }
  return undefined;
}

const invariant = (name: string, facts: string): BrokenInvariant => ({ law: name, facts });

const list = (nodes: ReadonlySet<string>): string => [...nodes].join(" and ");
