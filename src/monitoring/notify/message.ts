/** The message for a target, as the JSON of a webhook and as the text of a mail. */

import { titleOf } from "../../base/workload-name.ts";
import {
  type IncidentKind,
  type IncidentOutcome,
  troubleIn,
} from "../../core/state-machine/model/cluster/incident-record.ts";
import { nodeTroubleTable } from "../../core/state-machine/model/troubles/node-troubles.ts";
import { predicateIn, type TroubleTable } from "../../core/state-machine/model/troubles/trouble.ts";
import { vmTroubleTable } from "../../core/state-machine/model/troubles/vm-troubles.ts";
import type { IncidentChange } from "../../core/state-machine/state/incidents.ts";

export interface Notice {
  /** The same when an incident begins, when it is over, and in a repeated message. */
  readonly id: string;
  readonly kind: IncidentKind | "no-leader" | "test";
  readonly state: "firing" | "resolved";
  readonly subject: string;
  readonly text: string;
  readonly time: string;
}

export interface Message {
  readonly cluster: string;
  /** One line that contains no text of users but names. Chat services show this field, and interpret markup in it. */
  readonly text: string;
  readonly notices: readonly Notice[];
}

type Sentence = (subject: string, about: string) => string;

interface Sentences {
  readonly firing: Sentence;
  readonly mended: Sentence;
  /** The sentences for the other outcomes. */
  readonly ends?: Readonly<Partial<Record<IncidentOutcome, Sentence>>>;
  /** The command that says more. */
  readonly next: string;
}

const vmEnds = {
  stopped: (it) => `${titleOf(it)} is stopped`,
  deleted: (it) => `${titleOf(it)} was deleted`,
} satisfies Sentences["ends"];

const workerEnds = { removed: (it) => `worker ${it} was removed` } satisfies Sentences["ends"];

const poolEnds = {
  removed: (it) => `pool ${it} was removed`,
  failed: (it) => `the state of pool ${it} is unknown, because its worker has failed`,
} satisfies Sentences["ends"];

function troubleSentences<Facts>(table: TroubleTable<Facts>, title: (subject: string) => string): Sentences {
  const troubleOf = (about: string) => {
    const { kind } = troubleIn(about);
    return { kind, label: table[kind]?.label ?? kind };
  };
  return {
    firing: (it, about) => `${title(it)} ${predicateIn(table, troubleOf(about))}`,
    mended: (it, about) => `the problem of ${title(it)} is over: ${troubleOf(about).label}`,
    ends: { ...vmEnds, removed: (it) => `${title(it)} was removed` },
    next: "cluster health",
  };
}

const certificate = (of: string): string =>
  of === "authority" ? "the certificate authority" : `the certificate of ${of}`;

const sentences: Readonly<Record<IncidentKind, Sentences>> = {
  "worker-failed": {
    firing: (it) => `worker ${it} has failed`,
    mended: (it) => `worker ${it} is back`,
    ends: workerEnds,
    next: "worker list",
  },
  "worker-maintained": {
    firing: (it) => `worker ${it} is away for maintenance`,
    mended: (it) => `worker ${it} was away for maintenance, and is back`,
    ends: workerEnds,
    next: "worker list",
  },
  failover: {
    firing: (it) => `${it} fails over`,
    mended: (it) => `the failover of ${it} is over`,
    ends: vmEnds,
    next: "events",
  },
  "failover-blocked": {
    firing: (it) => `if worker ${it} fails, no other worker can take over some of its VMs`,
    mended: (it) => `the VMs of worker ${it} no longer lack capacity for a failover`,
    ends: workerEnds,
    next: "cluster health",
  },
  "vm-failed": {
    firing: (it) => `${it} has crashed, or cannot start`,
    mended: (it) => `${it} runs again`,
    ends: vmEnds,
    next: "events",
  },
  "vm-unhealthy": {
    firing: (it) => `${it} is unhealthy`,
    mended: (it) => `${it} is healthy again`,
    ends: { ...vmEnds, unwanted: (it) => `the health of ${it} is no longer checked` },
    next: "events",
  },
  "vm-paused-by-disk": {
    firing: (it) => `VM ${it} waits for its disk`,
    mended: (it) => `VM ${it} no longer waits for its disk`,
    ends: { ...vmEnds, moved: (it) => `VM ${it}, which waited for its disk, has another worker` },
    next: "cluster health",
  },
  "copy-missing": {
    firing: (it) => `VM ${it} has no replica that could take over`,
    mended: (it) => `VM ${it} has its replica again`,
    ends: { ...vmEnds, unwanted: (it) => `VM ${it} no longer needs a replica` },
    next: "volume list",
  },
  "disk-damaged": {
    firing: (it) => `a disk of VM ${it} is damaged`,
    mended: (it) => `the damage of the disk of VM ${it} is acknowledged`,
    ends: vmEnds,
    next: "cluster health",
  },
  "pool-filling": {
    firing: (it) => `pool ${it} fills up; guests pause when it is full`,
    mended: (it) => `pool ${it} has free space again`,
    ends: poolEnds,
    next: "pool list",
  },
  "pool-unavailable": {
    firing: (it) => `pool ${it} cannot be used`,
    mended: (it) => `pool ${it} is back`,
    ends: poolEnds,
    next: "pool list",
  },
  "backup-failed": {
    firing: (it) => `the backup of ${it} has failed`,
    mended: (it) => `the backup of ${it} has succeeded`,
    ends: {
      deleted: vmEnds.deleted,
      unwanted: (it, about) => `schedule ${about.split("/")[0]} no longer backs up ${it}`,
      removed: (it, about) => `schedule ${about.split("/")[0]} was removed, and no longer backs up ${it}`,
    },
    next: "backup list",
  },
  "backup-lock-reduced": {
    firing: (it) => `schedule ${it} no longer renews the locks of its backups as before`,
    mended: (it) => `the lock of schedule ${it} was reduced a day ago`,
    next: "events",
  },
  violation: {
    firing: (it) => `the trace of ${it} violates the specification`,
    mended: (it) => `the violation in the trace of ${it} is acknowledged`,
    next: "cluster verify",
  },
  "node-duplicated": {
    firing: (it) => `a second daemon has claimed to be node ${it}, and was refused`,
    mended: (it) => `the second daemon of node ${it} was seen an hour ago`,
    next: "cluster health",
  },
  "certificate-expires": {
    firing: (it) => `${certificate(it)} expires soon`,
    mended: (it) => `no certificate of ${it === "authority" ? "the authority" : it} that is in use expires soon`,
    next: "cluster health",
  },
  "vm-trouble": troubleSentences(vmTroubleTable, titleOf),
  "node-trouble": troubleSentences(nodeTroubleTable, (it) => `node ${it}`),
};

/** Without a known outcome, the sentence claims none. */
function headlineOf({ incident, isOver }: Pick<IncidentChange, "incident" | "isOver">): string {
  const { kind, subject, about, outcome } = incident;
  const { firing, mended, ends } = sentences[kind];
  if (!isOver) return firing(subject, about);
  const sentence = outcome === "mended" ? mended : outcome && ends?.[outcome];
  return sentence?.(subject, about) ?? `this no longer applies: ${firing(subject, about)}`;
}

/** `changes` must not be empty. `epoch` keeps the ids of a restored cluster apart from the former ones. */
export function messageOf(cluster: string, epoch: number, changes: readonly IncidentChange[]): Message {
  const notices = changes.map((change): Notice => {
    const { incident, isOver, timeMs } = change;
    const { id, kind, subject, detail } = incident;
    const more = isOver ? "" : `${detail === "" ? "" : ` (${detail})`}; see \`blixard ${sentences[kind].next}\``;
    const text = `${headlineOf(change)}${more}`.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}]/gu, " ");
    const state = isOver ? "resolved" : "firing";
    return { id: `${epoch}-${id}`, kind, state, subject, text, time: new Date(timeMs).toISOString() };
  });
  const first = changes.find(({ isOver }) => !isOver) ?? (changes[0] as IncidentChange);
  const others = changes.length === 1 ? "" : `, and ${changes.length - 1} more`;
  return { cluster, text: `blixard: ${headlineOf(first)}${others}`, notices };
}

export function testMessage(cluster: string, node: string, id: string, dateMs: number): Message {
  const text = `a test from node ${node}`;
  const time = new Date(dateMs).toISOString();
  return {
    cluster,
    text: `blixard: ${text}`,
    notices: [{ id, kind: "test", state: "firing", subject: node, text, time }],
  };
}

/** The voter `node` cannot tell whether the others have a leader. */
export function noLeaderMessage(cluster: string, node: string, id: string, isOver: boolean, dateMs: number): Message {
  const headline = isOver ? `node ${node} has a leader again` : `node ${node} has had no leader for a minute`;
  const why = " (the cluster has no quorum, or this node is cut off from it); see `blixard cluster health`";
  const text = isOver ? headline : `${headline}${why}`;
  const state = isOver ? "resolved" : "firing";
  const time = new Date(dateMs).toISOString();
  return {
    cluster,
    text: `blixard: ${headline}`,
    notices: [{ id, kind: "no-leader", state, subject: node, text, time }],
  };
}

export function mailText({ cluster, notices }: Message): string {
  const lines = notices.map(({ id, state, text, time }) => `${time}  ${state}  ${text}  [${id}]`);
  return `${lines.join("\n")}\n\nCluster ${cluster}\n`;
}
