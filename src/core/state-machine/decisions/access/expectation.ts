/**
 * Refuses a request whose object is not what its sender has read.
 *
 * Commands name their object by its name. Between the moment at which a user reads an object and the entry that changes
 * it, somebody else may create it, change it, or give its name to another one. So an envelope can carry what its sender
 * expects: a free name, the uuid of a workload, or a version (`state/versions.ts`). `apply` checks that in the step of
 * the command, after the stored replies, so a repeated request still gets its first answer.
 */

import { titleOf } from "../../../../base/workload-name.ts";
import type { Command } from "../../model/commands.ts";
import { refuse, type Refused } from "../../model/decision.ts";
import type { Expectation } from "../../model/expectation.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { type ObjectKind, versionOf } from "../../state/versions.ts";

const objectKinds: Readonly<Partial<Record<Command["kind"], ObjectKind>>> = {
  "vm-start": "workload",
  "vm-stop": "workload",
  "vm-pause": "workload",
  "vm-resume": "workload",
  "vm-restart": "workload",
  "vm-delete": "workload",
  "vm-set": "workload",
  "vm-rename": "workload",
  "vm-migrate": "workload",
  "vm-carry": "workload",
  "volume-add": "workload",
  "volume-give-up": "workload",
  "former-settle": "workload",
  "backup-schedule": "schedule",
  "backup-run": "schedule",
  "backup-remove": "schedule",
  "notify-set": "notification target",
  "notify-remove": "notification target",
  "project-set": "project",
  "project-delete": "project",
  "network-delete": "network",
  "image-add": "image",
  "image-remove": "image",
  "maintenance-stop": "maintenance round",
  "user-role": "user",
  "user-token": "user",
  "user-remove": "user",
  "factor-reset": "user",
};

/** The commands that create their object, or else replace it. All other creations refuse a name that is taken. */
const replacing: readonly Command["kind"][] = ["backup-schedule", "notify-set"];

export function expectationRefusal(state: ReplicatedState, command: Command, expected?: Expectation): Refused | null {
  if (expected === undefined) return null;
  const { isAbsent = false, uuid, version } = expected;
  const kind = objectKinds[command.kind];
  const name = "name" in command ? command.name : "";
  const workload = kind === "workload" ? name : command.kind === "backup-run" ? command.vm : undefined;
  const isUsable = (!isAbsent || replacing.includes(command.kind)) && (uuid === undefined || workload !== undefined);
  if (kind === undefined || !isUsable) return refuse("INVALID_ARGUMENT", "expectation-unusable", command.kind);
  const replaced = workload === undefined ? null : otherWorkloadRefusal(state, workload, uuid);
  if (replaced !== null) return replaced;
  if (isAbsent && versionOf(state, kind, name) !== undefined)
    return refuse("ALREADY_EXISTS", "object-exists", objectTitle(kind, name));
  return otherVersionRefusal(state, kind, name, version);
}

function objectTitle(kind: ObjectKind, name: string): string {
  if (kind === "workload") return titleOf(name);
  return name === "" ? `the ${kind}` : `${kind} ${name}`;
}

/** Also for work that a daemon does outside the log. */
export function otherVersionRefusal(
  state: ReplicatedState,
  kind: ObjectKind,
  name: string,
  version: string | undefined,
): Refused | null {
  const present = versionOf(state, kind, name);
  if (version === undefined || version === present) return null;
  return refuse("OBJECT_CHANGED", present === undefined ? "object-removed" : "object-changed", objectTitle(kind, name));
}

/** Also for work that a daemon does outside the log. A name that no workload has is left to the caller. */
export function otherWorkloadRefusal(state: ReplicatedState, name: string, uuid: string | undefined): Refused | null {
  const present = state.vms.peek(name)?.uuid;
  const isOther = uuid !== undefined && present !== undefined && present !== uuid;
  return isOther ? refuse("OBJECT_CHANGED", "name-reused", titleOf(name)) : null;
}
