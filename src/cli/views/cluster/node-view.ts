/** A daemon as an answer. */

import { buildText } from "../../../base/os/build-info.ts";
import type { GroupStatus, NodeStatusResponse, TraceCheck } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { checkText } from "../check-view.ts";
import { groupJson, leaderText } from "./cluster-view.ts";
import { unlessHidden, withHiddenAsNull } from "../hidden-fields.ts";
import { kvmFields } from "./kvm-view.ts";
import { formatDuration } from "../../../client/values/duration.ts";
import { type Choice, chosenRows, type Listing, renderListing, withoutColumn } from "../listing.ts";
import { formatBytes } from "../../../client/values/size.ts";
import { type Cell, renderFields } from "../table.ts";
import { isShard } from "../../../client/cluster/shard-health.ts";
import type { ReachedNode } from "../../../client/cluster/node-survey.ts";
import { troublesCell, troublesJson, withTroubles } from "../trouble-cells.ts";

export function nodeStatus(status: NodeStatusResponse): Answer {
  const { groups, clusterId, commit, program, nextLevel, opened: _, ...rest } = status;
  const { least, most, level } = program ?? { least: 1, most: 1, level: 1 };
  return {
    json: withHiddenAsNull(status, {
      ...rest,
      commit: commit || null,
      troubles: troublesJson(status.troubles),
      least,
      most,
      level,
      nextLevel: nextLevel || null,
      clusterId: clusterId || null,
      groups: groups.map(groupJson),
      drivers: status.drivers,
    }),
    text: (paint) => renderFields(withTroubles(fieldsOf(status), "address", status.troubles), paint),
  };
}

export function nodeIdentity({ nodeId, name, clusterId, address }: NodeStatusResponse): Answer {
  return {
    json: { nodeId, name, clusterId: clusterId || null, address },
    text: (paint) =>
      renderFields(
        [
          ["node", nodeId],
          ["name", name],
          ["address", address],
          ["cluster", clusterId || "none"],
        ],
        paint,
      ),
  };
}

const hasShards = (nodes: readonly ReachedNode[]): boolean => nodes.some(({ status }) => status?.groups.some(isShard));

/** The columns of `node list`. A star marks the groups that a node leads. */
export const nodeListing: Listing<ReachedNode> = {
  what: "node",
  columns: {
    name: { cell: ({ name }) => name },
    address: { cell: ({ address }) => address },
    reachable: {
      cell: ({ status }) => (status === null ? { text: "no", tone: "bad" } : { text: "yes", tone: "good" }),
    },
    trouble: { cell: ({ status }) => troublesCell(status?.troubles ?? []) },
    member: { cell: ({ memberRole }) => memberRole },
    role: { cell: ({ status }) => status?.groups[0]?.role || "unknown" },
    applied: { cell: ({ status }) => status?.groups[0]?.appliedIndex ?? null, right: true },
    pid: { cell: ({ status }) => status && unlessHidden(status, "pid", status.pid), right: true },
    up: {
      cell: ({ status }) =>
        status && unlessHidden(status, "uptimeSeconds", formatDuration(status.uptimeSeconds * 1000)),
      sortBy: ({ status }) => status?.uptimeSeconds ?? null,
      right: true,
    },
    version: { cell: ({ status }) => (status === null ? null : buildText(status)) },
    database: {
      cell: ({ status }) => status && unlessHidden(status, "databaseBytes", formatBytes(status.databaseBytes)),
      sortBy: ({ status }) => status?.databaseBytes ?? null,
      right: true,
    },
    groups: {
      cell: ({ status }) =>
        status?.groups.map(({ group, role }) => (role === "leader" ? `${group}*` : group)).join(",") ?? null,
    },
    id: { cell: ({ id }) => id },
  },
  usual: (nodes) => [
    "name",
    "address",
    "reachable",
    ...(nodes.some(({ status }) => status?.troubles.length) ? ["trouble"] : []),
    "member",
    "role",
    "applied",
    "pid",
    "up",
    ...(hasShards(nodes) ? ["groups"] : []),
  ],
  filters: ["name", "address", "reachable", "member", "role", "version", "id"],
};

/** All members, including those that do not answer. */
export function nodeList(all: readonly ReachedNode[], choice: Choice = {}): Answer {
  const nodes = chosenRows(nodeListing, all, choice);
  const silent = nodes.filter(({ status }) => status === null);
  const isSharded = hasShards(all);
  const groupsOf = ({ status }: ReachedNode) =>
    status?.groups.map(({ group, role, appliedIndex }) => ({ group, role: role || "unknown", appliedIndex })) ?? null;
  return {
    json: { nodes: nodes.map((node) => ({ ...nodeJson(node), ...(isSharded && { groups: groupsOf(node) }) })) },
    notes: silent.map(
      ({ name, address, failure }) =>
        `${name || "a node"} at ${address} does not answer: ${failure ?? "the reason is unknown"}`,
    ),
    text: (paint) =>
      renderListing(nodeListing, nodes, isSharded ? choice : withoutColumn(nodeListing, choice, "groups"), paint),
  };
}

function nodeJson({ id, name, address, memberRole, status, failure }: ReachedNode): Record<string, unknown> {
  return withHiddenAsNull(status ?? {}, {
    id,
    name,
    address,
    memberRole,
    reachable: status !== null,
    failure,
    troubles: status && troublesJson(status.troubles),
    role: status?.groups[0]?.role || "unknown",
    appliedIndex: status?.groups[0]?.appliedIndex ?? null,
    pid: status?.pid ?? null,
    uptimeSeconds: status?.uptimeSeconds ?? null,
    version: status?.version ?? null,
    commit: status?.commit || null,
  });
}

function traceCheckText(check: TraceCheck): Cell {
  const text = checkText(check);
  if (check.state === "violation") return { text, tone: "bad" };
  return check.state === "following" ? { text, tone: check.detail === "" ? "good" : "warning" } : text;
}

function keysText(group: GroupStatus): string {
  const { tree } = group;
  return isShard(group) && tree
    ? `, ${tree.keys === 1 ? "1 key" : `${tree.keys} keys`} in ${formatBytes(tree.bytes)}`
    : "";
}

function fieldsOf(status: NodeStatusResponse): readonly (readonly [string, Cell])[] {
  const database = `${formatBytes(status.databaseBytes)}, WAL ${formatBytes(status.walBytes)}`;
  const write = `p50 ${status.writeP50Ms.toFixed(2)} ms, p99 ${status.writeP99Ms.toFixed(2)} ms`;
  return [
    ["node", status.nodeId],
    ["name", status.name],
    ["address", status.address],
    ["cluster", status.clusterId || "none: `blixard cluster init` or `blixard cluster join`"],
    ...status.authorities.map((fingerprint) => ["authority", fingerprint] as const),
    ["pid", unlessHidden(status, "pid", status.pid)],
    [
      "up",
      `${unlessHidden(status, "uptimeSeconds", formatDuration(status.uptimeSeconds * 1000))}, start ${status.incarnation}`,
    ],
    ["version", buildText(status)],
    [
      "levels",
      status.program &&
        `supports ${status.program.least} to ${status.program.most}, the cluster is at ${status.program.level}`,
    ],
    ["data", unlessHidden(status, "dataDir", status.dataDir)],
    ["database", unlessHidden(status, "databaseBytes", database)],
    ["write", unlessHidden(status, "writeP50Ms", write)],
    ["traces", unlessHidden(status, "traceCheck", status.traceCheck && traceCheckText(status.traceCheck))],
    ...status.groups.map(
      (group) =>
        [
          status.groups.some(isShard) ? `group ${group.group}` : "raft",
          `${group.role || "unknown"} in term ${group.term}, leader ${leaderText(group)}, applied ${group.appliedIndex} of ${group.commitIndex}${keysText(group)}`,
        ] as const,
    ),
    ...status.drivers.map(
      ({ name, available, detail }) =>
        [`driver ${name}`, `${available ? "available" : "not available"}${detail && `: ${detail}`}`] as const,
    ),
    ...status.drivers.flatMap((driver) => kvmFields(driver.withoutKvm)),
  ];
}
