/** `cluster upgrade`: shows the version of each member, and what is missing until all run the same. */

import { commitIndices, stopRefusal } from "../../../core/state-machine/model/cluster/stop-refusal.ts";
import { buildText } from "../../../base/os/build-info.ts";
import { UserError } from "../../../base/errors.ts";
import type { MemberStatus } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { formatDuration } from "../../../client/values/duration.ts";
import type { ReachedNode } from "../../../client/cluster/node-survey.ts";
import { renderTable } from "../table.ts";

/** A member and its program. Unknown values are null. */
export interface MemberProgram {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly version: string | null;
  /** Levels of the cluster with which the program can work. */
  readonly least: number | null;
  readonly most: number | null;
  readonly reachable: boolean;
  readonly leader: boolean;
  /** Time since its last message. */
  readonly heardMs: number | null;
  readonly state: "ready" | "old" | "offline";
  /** Advice for people. */
  readonly advice: string;
}

export interface LevelAnswer extends Answer {
  readonly json: { readonly level: number; readonly [field: string]: unknown };
}

type Known = Omit<MemberProgram, "state" | "advice">;

/** The first release does not send what it supports. */
const firstRelease = { least: 1, most: 1 };

export function upgradeStatus(nodes: readonly ReachedNode[]): LevelAnswer {
  const asked = nodes.find(({ status }) => status !== null && status.clusterId !== "");
  if (asked === undefined)
    throw new UserError("NOT_INITIALIZED", "the daemon is not in a cluster", {
      next: "Run `blixard cluster init` or `blixard cluster join`.",
    });
  const level = Math.max(1, ...nodes.map(({ status }) => status?.program?.level ?? 1));
  const members = adviseAll(
    nodes,
    nodes.map((node) => knownOf(node, nodes)),
  );
  const missing = members.filter(({ state }) => state !== "ready").map(({ name }) => name);
  return {
    json: { level, complete: missing.length === 0, missing, members },
    text: (paint) =>
      `${renderTable<MemberProgram>(
        [
          { heading: "NODE", cell: ({ name }) => name },
          { heading: "VERSION", cell: ({ version }) => version ?? "not known" },
          {
            heading: "KNOWS",
            cell: ({ least, most }) => (most === null ? "?" : least === most ? most : `${least}–${most}`),
          },
          {
            heading: "HEARD",
            cell: ({ reachable, heardMs }) =>
              reachable ? "now" : heardMs === null ? "not known" : `${formatDuration(heardMs)} ago`,
          },
          {
            heading: "STATE",
            cell: ({ state, advice }) => ({ text: advice, tone: state === "ready" ? "good" : "warning" }),
          },
        ],
        members,
        paint,
      )}\n${summaryOf(nodes, members, level).join("\n")}`,
  };
}

export function levelRaised(level: number): LevelAnswer {
  return {
    json: { level },
    text: () => `the cluster is at level ${level}; versions that do not support it are refused`,
  };
}

/** Adds a note if no member checks the traces, which is so after every upgrade. */
export function withCheckNote(answer: LevelAnswer, checkOn: boolean): LevelAnswer {
  if (checkOn) return answer;
  const note = "continuous verification is off; after the upgrade, `blixard cluster verify --on` starts it";
  return { ...answer, notes: [...(answer.notes ?? []), note] };
}

export function levelHeld(level: number): Answer {
  return {
    json: { heldLevel: level },
    text: () => `the cluster is not raised to level ${level} before \`blixard cluster upgrade --finish\``,
  };
}

function knownOf({ id, name, address, status }: ReachedNode, nodes: readonly ReachedNode[]): Known {
  const leader = nodes.some((node) => node.status?.groups[0]?.role === "leader" && node.id === id);
  const identity = { id, name: name || id, address, leader };
  if (status !== null) {
    const { least, most } = status.program ?? firstRelease;
    return { ...identity, version: buildText(status), least, most, reachable: true, heardMs: 0 };
  }
  const reports = nodes.flatMap((node) => node.status?.groups[0]?.members.filter((member) => member.id === id) ?? []);
  // Use the report of the node that lost the connection last, because it is the latest.
  const latest = reports
    .filter(({ lostMs }) => lostMs !== null)
    .sort((one, other) => lostMsOf(one) - lostMsOf(other))[0];
  if (latest === undefined)
    return { ...identity, version: null, least: null, most: null, reachable: false, heardMs: null };
  const { least, most } = latest.program ?? firstRelease;
  return {
    ...identity,
    version: latest.program?.version ?? null,
    least,
    most,
    reachable: false,
    heardMs: latest.lostMs,
  };
}

const lostMsOf = ({ lostMs }: MemberStatus): number => lostMs ?? Infinity;

/** Followers are upgraded first, so that leadership moves once. */
function adviseAll(nodes: readonly ReachedNode[], members: readonly Known[]): readonly MemberProgram[] {
  const newest = members
    .filter(({ reachable }) => reachable)
    .reduce((one, other) => (isOlder(nodes, one, other) ? other : one));
  const old = members.filter((member) => member.reachable && isOlder(nodes, member, newest));
  const next = old.find(({ leader }) => !leader) ?? old[0];
  const delays = nodes.some(({ status }) => status !== null && status.nextLevel !== "");
  return members.map((member) => {
    if (!member.reachable)
      return { ...member, state: "offline", advice: `offline${delays ? "; delays new features, nothing else" : ""}` };
    const suffix = member.leader ? ", leader" : "";
    if (!old.includes(member)) return { ...member, state: "ready", advice: `ready${suffix}` };
    return {
      ...member,
      state: "old",
      advice: member === next ? adviceOf(nodes, member) : `old version${suffix}; after ${next?.name}`,
    };
  });
}

function adviceOf(nodes: readonly ReachedNode[], { id }: Known): string {
  const refusal = stopRefusal(nodes, id, commitIndices([]));
  if (refusal !== null) return `next, but not yet: ${refusal.message}`;
  const others = nodes
    .filter((node) => node.id !== id && node.status !== null && node.memberRole === "voter")
    .map(({ name }) => name);
  return `next: stop it, install, start it. ${others.join(" and ")} keep${others.length === 1 ? "s" : ""} the quorum`;
}

/** Only for the table. Decisions depend on levels, which say what a program supports. */
function isOlder(nodes: readonly ReachedNode[], one: Known, other: Known): boolean {
  const rank = ({ id, most }: Known): readonly number[] => {
    const status = nodes.find((node) => node.id === id)?.status;
    return [
      most ?? 1,
      status?.program ? 1 : 0,
      ...(status?.version ?? "").split(".").map((part) => Number.parseInt(part, 10) || 0),
    ];
  };
  const mine = rank(one);
  const theirs = rank(other);
  const at = theirs.findIndex((part, index) => part !== (mine[index] ?? 0));
  return at >= 0 && (theirs[at] ?? 0) > (mine[at] ?? 0);
}

function summaryOf(nodes: readonly ReachedNode[], members: readonly MemberProgram[], level: number): readonly string[] {
  const old = members.filter(({ state }) => state === "old").map(({ name }) => name);
  const offline = members.filter(({ state }) => state === "offline").map(({ name }) => name);
  const adds = nodes.find(({ status }) => status !== null && status.nextLevel !== "")?.status?.nextLevel;
  const isHeld = nodes.some(({ status }) => (status?.program?.held ?? 0) > level);
  const lines = [
    `The cluster is at level ${level}.${level === 1 ? " You can still go back to the first release on every node." : ""}`,
  ];
  if (adds === undefined)
    return old.length === 0
      ? lines
      : [...lines, `${old.join(" and ")} ${old.length === 1 ? "runs" : "run"} an older version.`];
  const missing = [...old, ...offline];
  const when = isHeld
    ? "It starts with --finish"
    : `It starts one day after ${missing.length === 0 ? "the last member was" : `${missing.join(" and ")} ${missing.length === 1 ? "is" : "are"}`} upgraded, or with --finish`;
  lines.push(`Level ${level + 1} adds: ${adds}. ${when}.`);
  if (offline.length > 0)
    lines.push(
      `To continue without ${offline.join(" and ")}, use --finish ${offline.map((name) => `--without ${name}`).join(" ")}.`,
    );
  return lines;
}
