/** Output of the recovery from a lost quorum. */

import { counted } from "../../../base/counted.ts";
import { UserError } from "../../../base/errors.ts";
import type { Evidence, Founded, Merged, OtherMember, ShardSource } from "../../../daemon/host/offline.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { Paint } from "../../terminal/paint.ts";
import { type Cell, renderFields, renderTable } from "../table.ts";

/**
 * Throws if this node and the voters that live are a quorum. The cluster then needs no recovery; starting this daemon
 * is enough. A voter that could not be asked counts as living, unless it is among `assumedLost`.
 */
export function requireLostQuorum(
  evidence: Evidence,
  others: readonly OtherMember[],
  assumedLost: readonly string[] = [],
): void {
  const { members, name, isSharded, isUnfinished } = evidence;
  const stranger = assumedLost.find((lost) => others.every((other) => other.name !== lost));
  if (stranger !== undefined)
    throw new UserError("NOT_FOUND", `--assume-lost names ${stranger}, which is not one of the other members`, {
      next: `Nothing was changed. The other members are ${others.map((other) => other.name).join(", ")}.`,
    });
  // Always allow an interrupted recovery to be repeated, because no daemon can start on its directory.
  if (isUnfinished) return;
  const voters = members.filter(({ role }) => role === "voter").length;
  const namesIn = (wanted: OtherMember["state"]): readonly string[] =>
    others.filter(({ role, state }) => role === "voter" && state === wanted).map((other) => other.name);
  const up = namesIn("answers");
  const unasked = namesIn("unasked").filter((other) => !assumedLost.includes(other));
  // This node does not count towards the quorum if it is a learner, or has retired and cannot start.
  const own = evidence.isVoting ? 1 : 0;
  if (up.length + unasked.length + own <= voters / 2) return;
  if (up.length + own <= voters / 2) throw mayHaveQuorum(unasked);
  const answering = up.length === 0 ? [] : [`${up.join(", ")} ${up.length === 1 ? "answers" : "answer"}`];
  const count = `${own === 0 ? "these are" : `with ${name} there are`} ${up.length + own} of ${voters} voters`;
  const next = own === 0 ? "Run `blixard cluster health` on one of them." : "Start the daemon of this node instead.";
  throw new UserError("WRONG_STATE", `the quorum is not lost: ${[...answering, count].join(", and ")}`, {
    next: `${next} Nothing was changed.${isSharded ? " Recover a shard with --group." : ""}`,
  });
}

function mayHaveQuorum(unasked: readonly string[]): UserError {
  const flags = unasked.map((name) => `--assume-lost ${name}`).join(" ");
  const message = `the quorum may not be lost: this node could not ask ${unasked.join(", ")}, where a program listens`;
  return new UserError("WRONG_STATE", message, {
    next: `Nothing was changed. Look at these machines, and stop their daemons. If no daemon of this cluster runs there, add ${flags}.`,
  });
}

function stateCell({ state, reason }: OtherMember): Cell {
  if (state === "silent") return "does not answer";
  const texts = {
    answers: "answers",
    unasked: `could not ask: ${reason}`,
    retired: "answers, but takes no part in the cluster",
    recovered: "answers, and is in a later epoch: the cluster was recovered there",
  };
  return { text: texts[state], tone: "warning" };
}

/** Compares several data directories. */
export function compared(all: readonly Evidence[], best: Evidence): Answer {
  const clusters = new Set(all.map(({ clusterId, epoch }) => `${clusterId} epoch ${epoch}`));
  const strangers = clusters.size > 1 ? ["these directories are not all of one cluster and epoch"] : [];
  const isSharded = all.some((one) => one.isSharded);
  const advice = isSharded ? "this --data-dir, and the others as --shards-from" : "only this directory";
  const shardsOf = ({ groups }: Evidence): string =>
    groups.flatMap(({ group, state }) => (group !== "meta" && state === "member" ? [group] : [])).join(" ");
  return {
    json: { evidence: all, best: best.dataDir },
    notes: [
      ...strangers,
      `continue with ${best.dataDir}, which has the most complete log: run the command with ${advice}`,
    ],
    text: (paint) =>
      renderTable(
        [
          { heading: "NODE", cell: ({ name }) => name },
          { heading: "TERM", cell: ({ lastTerm }) => lastTerm, right: true },
          { heading: "LAST", cell: ({ lastIndex }) => lastIndex, right: true },
          { heading: "APPLIED", cell: ({ appliedIndex }) => appliedIndex, right: true },
          { heading: "EPOCH", cell: ({ epoch }) => epoch, right: true },
          { heading: "MEMBERS", cell: ({ members }) => members.map(({ name }) => name).join(" ") },
          ...(isSharded ? [{ heading: "SHARDS", cell: shardsOf }] : []),
          { heading: "", cell: (one) => (one === best ? { text: "best", tone: "good" } : "") },
          { heading: "DIRECTORY", cell: ({ dataDir }) => dataDir },
        ],
        all,
        paint,
      ),
  };
}

/** Describes one data directory, and the consequences of a recovery from it. */
export function evidenceText(
  one: Evidence,
  others: readonly OtherMember[],
  shards: readonly ShardSource[],
  paint: Paint,
): string {
  const {
    dataDir,
    name,
    clusterId,
    epoch,
    currentTerm,
    lastIndex,
    lastTerm,
    appliedIndex,
    doubtful,
    configurationIndex,
  } = one;
  const fields = renderFields(
    [
      ["directory", dataDir],
      ["node", name],
      ["cluster", `${clusterId}, epoch ${epoch}`],
      ["current term", currentTerm],
      ["last entry", `index ${lastIndex}, term ${lastTerm}`],
      ["applied", `index ${appliedIndex}: certainly committed`],
      [
        "behind that",
        `${counted(doubtful, "entry", "entries")}, each of which may have been acknowledged: they are kept`,
      ],
      ["configuration", `of index ${configurationIndex}`],
    ],
    paint,
  );
  const members = renderTable<OtherMember>(
    [
      { heading: "OTHER MEMBER", cell: (other) => other.name },
      { heading: "ROLE", cell: ({ role }) => role },
      { heading: "ADDRESS", cell: ({ address }) => address },
      { heading: "NOW", cell: stateCell },
    ],
    others,
    paint,
  );
  const meaning = [
    `Recovery makes ${name} the only member, in a new epoch. Writes after index ${lastIndex} that only`,
    "the other members have are lost; this node cannot know how many there are. The others can return only as new nodes,",
    "with `blixard join TOKEN --keep-disks`. Stop their daemons: several of them could continue as a separate cluster.",
    ...(one.isOld
      ? [`${name} was rolled back or copied, so its disks are old. Prefer the directory of another node.`]
      : []),
  ];
  return [fields, members, ...shardsText(one, shards, paint), meaning.join("\n")].join("\n\n");
}

/** Returns the groups of the directory, and where the keys of each shard would come from. */
function shardsText({ groups }: Evidence, shards: readonly ShardSource[], paint: Paint): readonly string[] {
  if (shards.length === 0) return [];
  const here = renderTable<Evidence["groups"][number]>(
    [
      { heading: "GROUP HERE", cell: ({ id }) => id },
      { heading: "TERM", cell: ({ lastTerm }) => lastTerm, right: true },
      { heading: "LAST", cell: ({ lastIndex }) => lastIndex, right: true },
      { heading: "STATE", cell: ({ state }) => state },
    ],
    groups,
    paint,
  );
  const sources = renderTable<ShardSource>(
    [
      { heading: "SHARD", cell: ({ group }) => group },
      { heading: "KEYS", cell: ({ state }) => ({ text: state, tone: state === "found" ? "good" : "warning" }) },
      { heading: "TERM", cell: ({ from }) => from?.lastTerm ?? "", right: true },
      { heading: "LAST", cell: ({ from }) => from?.lastIndex ?? "", right: true },
      { heading: "MEMBERS", cell: ({ members }) => members.join(" ") },
      { heading: "DIRECTORY", cell: ({ from }) => from?.dataDir ?? "" },
    ],
    shards,
    paint,
  );
  const meaning = "The keys of these shards move to meta. Later writes that only their other members have are lost.";
  return [here, sources, [meaning, ...shards.flatMap(lossesOf)].join("\n")];
}

function lossesOf({ group, state, hasLaterBatch }: ShardSource): readonly string[] {
  return [
    ...(state === "missing" ? [`${group} is missing: the cluster goes on without its keys`] : []),
    ...(state === "outdated" ? [`${group} is from a node that had left it: later writes are lost`] : []),
    ...(hasLaterBatch ? [`${group} has a batch whose outcome meta has lost: other shards may lack their part`] : []),
  ];
}

function mergedNotes({ shards, keys, raisedLimitMib, sources = [] }: Merged): readonly string[] {
  const again = shards === 0 ? "" : `; \`blixard cluster shards ${shards}\` founds them again`;
  const raised = `the keys exceed the limit of one shard, so it is ${raisedLimitMib} MiB now; see \`blixard kv limit\``;
  return [
    `the cluster has no shards any more, and each node has all keys (${keys})${again}`,
    ...(raisedLimitMib === null ? [] : [raised]),
    ...sources.flatMap(lossesOf),
  ];
}

function credentialNotes({ lackingCredentials = [] }: Founded): readonly string[] {
  if (lackingCredentials.length === 0) return [];
  const lines = lackingCredentials.map(({ what, command }) => `  ${what}: ${command}`);
  return ["a backup in clear has no credentials for other systems. Enter these again:", ...lines];
}

/** The answer after a recovery or a restore. */
export function founded(done: Founded, verb: "recovered" | "restored", evidence: Evidence | null): Answer {
  const {
    name,
    clusterId,
    epoch,
    index,
    term,
    dataDir,
    bound,
    disks,
    formerWorkers,
    merged,
    unconfirmedPools = [],
  } = done;
  // With shards, the index continues above those of all groups.
  const unlisted = `VMs that were pinned or moved after index ${merged?.metaIndex ?? index - 1} are not known here, and could run twice: before you start ${name}, turn off or run \`blixard node end-vms\` on ${formerWorkers.join(", ")}`;
  return {
    json: { ...(evidence === null ? {} : { evidence }), [verb]: done },
    text: () => `cluster ${clusterId} ${verb} with ${name} alone: epoch ${epoch}, index ${index}, term ${term}`,
    notes: [
      `start it with \`blixard node start --id ${name} --data-dir ${dataDir} …\`, then let other nodes join`,
      ...(merged === undefined ? [] : mergedNotes(merged)),
      ...credentialNotes(done),
      ...disks.map(
        ({ worker, vms }) =>
          `the former ${worker} has the disks of ${vms.join(", ")}: if it has survived, run \`blixard join TOKEN --keep-disks\` there to keep them`,
      ),
      ...bound.map(
        ({ worker, vms }) =>
          `the former ${worker} may still run ${vms.join(", ")}: let it join with --keep-disks, which ends them. If it is lost, turn it off, then \`blixard worker drain ${worker} --dead --assert TEXT --confirm ${worker}\`. The drain moves VMs without a disk; \`blixard vm status NAME\` says how one with a disk goes on`,
      ),
      ...unconfirmedPools.map(
        (pool) =>
          `the VMs in the Ceph pool ${pool} wait: when all machines of the former cluster are off, run \`blixard pool confirm ${pool}\`. Never run it in a trial`,
      ),
      ...(formerWorkers.length === 0 ? [] : [unlisted]),
    ],
  };
}
