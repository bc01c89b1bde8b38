/** Labels of workers and VMs, such as `zone=a`. Lists of labels are sorted. */

import type { Check } from "../check-value.ts";
import type { VmSpec } from "../records.ts";

const keyForm = "[a-z0-9](?:[a-z0-9._/-]{0,61}[a-z0-9])?";
const labelPattern = new RegExp(`^${keyForm}=[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$`);
const keyPattern = new RegExp(`^${keyForm}$`);
const labelLimit = 32;

export const isLabel: Check = (value) =>
  typeof value === "string" && labelPattern.test(value)
    ? null
    : "must be KEY=VALUE of letters, digits, '.', '_' and '-', such as zone=a";

export const isRegion: Check = (value) =>
  typeof value === "string" && labelPattern.test(`region=${value}`) ? null : "must be the value of a label, such as eu";

export const isLabelKey: Check = (value) =>
  typeof value === "string" && keyPattern.test(value) ? null : "must be the key of a label, such as zone";

/**
 * Accepts a list of 0 to 32 labels. With `once` = `key`, each key may occur once, as for the labels of a VM or a
 * worker; otherwise each label may occur once.
 */
export function isLabels(once: "key" | "label"): Check {
  return (value) => {
    if (!Array.isArray(value)) return "must be a list";
    if (value.length > labelLimit) return `must not hold more than ${labelLimit}`;
    for (const label of value) {
      const problem = isLabel(label);
      if (problem !== null) return problem;
    }
    const named = once === "key" ? value.map(keyOf) : value;
    return new Set(named).size === value.length ? null : `must not name a ${once} twice`;
  };
}

/** Returns the value of the label `key`, or null. */
export function labelValue(labels: readonly string[] | undefined, key: string): string | null {
  const label = labels?.find((one) => keyOf(one) === key);
  return label === undefined ? null : label.slice(key.length + 1);
}

function keyOf(label: string): string {
  return label.slice(0, label.indexOf("="));
}

/**
 * Returns the keys by which affinity counts VMs on a worker: `app=db` for a VM with this label, `!app=db` for a VM that
 * must be kept apart from it.
 */
export function affinityKeysOf({ labels = [], place }: VmSpec): readonly string[] {
  return [...labels, ...(place?.apart ?? []).map((label) => `!${label}`)];
}

/** Returns the affinity key that counts only the VMs of one project. */
export function affinityKeyInProject(affinityKey: string, project: string): string {
  return `${affinityKey} ${project}`;
}
