/**
 * Names of workloads. The name of a VM has no prefix; services and tasks have the prefix of their kind, such as
 * `service/web`. So each kind has its own namespace, while all of them are records of one table and share the same
 * code.
 */

export type WorkloadKind = "vm" | "service" | "task";

const prefixes: Readonly<Record<WorkloadKind, string>> = { vm: "", service: "service/", task: "task/" };

/** Returns the kind of the workload with this full name. */
export function kindOf(name: string): WorkloadKind {
  if (name.startsWith(prefixes.service)) return "service";
  return name.startsWith(prefixes.task) ? "task" : "vm";
}

/** Returns the name that the user chose: `web`. */
export function shortName(name: string): string {
  return name.slice(prefixes[kindOf(name)].length);
}

/** Returns the full name, as the cluster stores it, for the name that the user chose. */
export function fullName(kind: WorkloadKind, short: string): string {
  return `${prefixes[kind]}${short}`;
}

/** What a user of projects gets in place of the name of a foreign workload. No name has spaces. */
export const anotherVm = "a workload of another project";

/** Returns the name for messages: `VM web`, `service web`. */
export function titleOf(name: string): string {
  if (name === anotherVm) return name;
  const kind = kindOf(name);
  return `${kind === "vm" ? "VM" : kind} ${shortName(name)}`;
}

/** Like `titleOf`, for a name without the prefix of its kind. */
export function titleIn({ kind, name }: { readonly kind: WorkloadKind; readonly name: string }): string {
  return titleOf(fullName(kind, name));
}
