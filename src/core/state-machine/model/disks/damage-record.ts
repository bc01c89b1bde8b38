/**
 * Damage that a worker has found in a file of a volume, from level 7 on. The row of the VM keeps it until an operator
 * acknowledges it, also if the cluster has repaired the file.
 */

import { isIdentifier, isMessage, isName, isOneOf, isShape, isTrue, type Shape, shape } from "../check-value.ts";
import type { Name, NodeId } from "../names.ts";

/**
 * `changed`: another program has written the file of a stopped VM. `differs`: a scrub has found that the two copies
 * differ. In both cases only a person can tell which version is right.
 *
 * Stamps show the others, from level 8 on. `outdated`: the file went back in time. `foreign`: it is another one.
 * `diverged`: it is newer than the moment from which the VM or the log has gone on.
 * `unverified`: it was copied or replaced, and no comparison can show which.
 */
const damageKinds = [
  "missing",
  "truncated",
  "unreadable",
  "changed",
  "differs",
  "outdated",
  "foreign",
  "diverged",
  "unverified",
] as const;

export interface Damage {
  readonly kind: (typeof damageKinds)[number];
  /** For people: a sentence without a full stop. */
  readonly detail: string;
}

export interface DamageRecord extends Damage {
  /** The worker that has found it. */
  readonly node: NodeId;
  readonly timeMs: number;
}

/** A VM keeps the latest records. `events` has the others. */
export const keptDamages = 8;

export interface DamageEffects {
  /** The VM goes on with the damaged file, so each other copy becomes a snapshot before it is overwritten. */
  readonly keepsCopies?: true;
  /** The replica is not in sync any more. Only the owner and the worker of that copy can say so. */
  readonly excludes?: true;
}

export interface DamageReport extends DamageEffects {
  readonly kind: "volume-damage";
  readonly name: Name;
  readonly uuid: string;
  readonly node: NodeId;
  readonly damage: Damage;
}

export type DamageCommand = DamageReport | { readonly kind: "volume-acknowledge"; readonly name: Name };

/** The owner `node` is about to replace the volume of a VM that has no process. */
export interface ReplaceCommand {
  readonly kind: "volume-replace";
  readonly name: Name;
  readonly uuid: string;
  readonly node: NodeId;
  readonly reason: string;
}

const isDamage = isShape(shape({ kind: isOneOf(...damageKinds), detail: isMessage }));
const reportFields = { kind: isMessage, name: isName, uuid: isIdentifier, node: isIdentifier, damage: isDamage };

export const damageShapes: readonly (readonly [string, Shape])[] = [
  ["volume-damage", shape(reportFields, { keepsCopies: isTrue, excludes: isTrue })],
  ["volume-acknowledge", shape({ kind: isMessage, name: isName })],
];

export function hasDamage(known: readonly DamageRecord[] | undefined, node: NodeId, { detail }: Damage): boolean {
  return known?.some((one) => one.node === node && one.detail === detail) === true;
}
