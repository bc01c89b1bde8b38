/** Refuses early what the log would refuse to a user of projects: in a plan, and before a disk is sent. */

import { UserError } from "../../../base/errors.ts";
import { poolRefusal, quotaRefusal } from "../../../core/state-machine/decisions/access/project.ts";
import { settingsRefusal } from "../../../core/state-machine/decisions/access/project-rights.ts";
import type { Refused } from "../../../core/state-machine/model/decision.ts";
import { shareOfNew } from "../../../core/state-machine/model/access/project-record.ts";
import type { VmRecord, VmSpec } from "../../../core/state-machine/model/records.ts";
import { phrasedError } from "../../../core/state-machine/texts/wording.ts";
import type { ProjectScope } from "./project-scope.ts";

const mebibyte = 2 ** 20;

export function throwIfRefused(refusal: Refused | null): void {
  if (refusal !== null) throw phrasedError(refusal.code, refusal.message);
}

/** `before` is the VM, if it exists. */
export function requireSettings(scope: ProjectScope, spec: VmSpec, before?: VmRecord): void {
  throwIfRefused(settingsRefusal(scope.state, spec, scope.projects, before));
  throwIfRefused(poolRefusal(scope.state, spec));
}

/** Throws unless a disk of `bytes` fits into a quota. Without `spec`, the disk is for a VM that exists. */
export function requireQuota(scope: ProjectScope, spec: VmSpec | null, bytes: number): void {
  const { state, projects } = scope;
  if (spec !== null) throwIfRefused(quotaRefusal(state, spec, shareOfNew(spec)));
  const limits = projects.map((name) => state.projects.get(name)?.diskMib ?? Infinity);
  // A volume keeps the ranges that its disks had before they grew, which no quota counts.
  const mostMib = spec?.diskMib ?? Math.max(...limits, largestVolumeMib(scope));
  if (bytes <= mostMib * mebibyte) return;
  throw new UserError("NO_CAPACITY", `the disk has more than the ${mostMib} MiB that its VM can have`, {
    next: "See `blixard project list`.",
  });
}

function largestVolumeMib(scope: ProjectScope): number {
  const { vms } = scope.state;
  return vms
    .keys()
    .reduce((most, name) => (scope.hasName(name) ? Math.max(most, vms.peek(name)?.spec.diskMib ?? 0) : most), 0);
}
