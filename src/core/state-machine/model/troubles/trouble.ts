/**
 * A trouble is a reason why a VM or a node is not well. `vm-troubles.ts` and `node-troubles.ts` each have a table with
 * one row for each kind. Only a row detects its trouble. The daemon sends the result with every view of a VM or a node,
 * counts it for the metrics, and opens incidents for it (`trouble-problems.ts`). So a new row appears everywhere, and
 * what a row adds only chooses the name under which it appears.
 */

import { groupBy } from "../../../../base/lists.ts";
import type { IncidentKind } from "../cluster/incident-record.ts";

export interface Trouble {
  /** Stable, for programs. A newer daemon may send kinds that this release does not know. */
  readonly kind: string;
  /** A few words for a list. */
  readonly label: string;
  /** `down`: it does not work now. `warning`: it works, with a limit or at a risk. */
  readonly severity: string;
  readonly reason: string;
  readonly reasonPhrase?: string | undefined;
}

type Reason = Pick<Trouble, "reason" | "reasonPhrase">;

/** One occurrence of a trouble. A node has one for each pool that fills up, for example. */
export interface Occurrence extends Reason {
  /** The name of that pool. */
  readonly part?: string;
  /** Replaces the reason in a notification. */
  readonly detail?: string;
  /** It opens no incident yet. */
  readonly isTentative?: boolean;
}

export interface Finding extends Occurrence {
  readonly kind: string;
}

export interface IncidentRule {
  /** Absent: the general incident of a VM or a node. */
  readonly kind?: IncidentKind;
  /** The trouble must last so long. Absent: a minute. */
  readonly afterMs?: number;
  /** Shorter interruptions do not count. */
  readonly calmMs?: number;
  /** It opens no incident while one of these kinds is open about the same VM, worker or pool. */
  readonly causes?: readonly IncidentKind[];
}

export interface TroubleRow<Facts> {
  readonly label: string;
  readonly severity: "down" | "warning";
  /** Follows the name of one, and the number of several. */
  readonly predicate: readonly [one: string, several: string];
  /** Returns undefined or an empty list if the trouble is absent. */
  readonly find: (facts: Facts) => readonly Occurrence[] | Occurrence | string | undefined;
  /** The alert of Prometheus that reports it. Absent: the general one. */
  readonly alert?: string;
  readonly incident?: IncidentRule;
}

export type TroubleTable<Facts> = Readonly<Record<string, TroubleRow<Facts>>>;

function occurrencesIn<Facts>({ find }: TroubleRow<Facts>, facts: Facts): readonly Occurrence[] {
  const found = find(facts) ?? [];
  if (typeof found === "string") return [{ reason: found }];
  return "reason" in found ? [found] : found;
}

export function findingsBy<Facts>(table: TroubleTable<Facts>, facts: Facts): readonly Finding[] {
  const findings: Finding[] = [];
  for (const kind in table)
    for (const occurrence of occurrencesIn(table[kind] as TroubleRow<Facts>, facts))
      findings.push({ kind, ...occurrence });
  return findings;
}

/** Returns one trouble for each kind, in the order of the table, which begins with the most urgent one. */
export function troublesFrom<Facts>(table: TroubleTable<Facts>, findings: readonly Finding[]): readonly Trouble[] {
  if (findings.length === 0) return [];
  return [...groupBy(findings, ({ kind }) => kind)].map(([kind, all]) => {
    const { label, severity } = table[kind] as TroubleRow<Facts>;
    const { reasonPhrase } = all[0];
    const reason = all.map((finding) => finding.reason).join("; ");
    return { kind, label, severity, reason, ...(reasonPhrase !== undefined && { reasonPhrase }) };
  });
}

/** Returns what a sentence says about those that have this trouble, such as "is unhealthy". */
export function predicateIn<Facts>(table: TroubleTable<Facts>, trouble: Pick<Trouble, "kind" | "label">, count = 1) {
  const { kind, label } = trouble;
  const [one, several] = table[kind]?.predicate ?? [`has a problem (${label})`, `have a problem (${label})`];
  return count === 1 ? one : several;
}
