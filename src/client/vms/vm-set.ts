/** Sends a change of settings in a form that the daemon knows. */

import { UserError } from "../../base/errors.ts";
import type { VmCreateRequest, VmSetRequest, VmSetResponse } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { NotInForce } from "../../core/state-machine/model/vms/not-in-force.ts";
import type { SettingName } from "../../core/state-machine/model/vms/vm-settings.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

export type Requests = Pick<DaemonSession, "read" | "write">;

/** Returns the request fields for those `settings` that have dedicated fields in `VmSetRequest`. */
export function ownFieldsOf(settings: readonly SettingName[], values: Init<VmCreateRequest>): Init<VmSetRequest> {
  const { cpus, memoryMib, labels = [], restart, restartLimit, restartBackoffMs } = values;
  return {
    ...(settings.includes("cpus") ? { cpus } : {}),
    ...(settings.includes("memory") ? { memoryMib } : {}),
    ...(settings.includes("label") ? { labels, clearLabels: labels.length === 0 } : {}),
    ...(settings.includes("restart") ? { restart: restart || "never", restartLimit, restartBackoffMs } : {}),
  };
}

/** Throws if the daemon has ignored settings, because it does not know the field. */
export async function sendSettings(daemon: Requests, fields: Init<VmSetRequest>): Promise<VmSetResponse> {
  const set = await daemon.write((client, request, options) => client.vm.set({ ...fields, request }, options));
  const { settings = [] } = fields;
  if (set.settings.length < settings.length)
    throw new UserError("NOT_IMPLEMENTED", `this daemon is too old for a change of ${settings.join(", ")}`, {
      next: "Upgrade it first.",
    });
  return set;
}

/** Returns the list of an answer, and the same items for the settings that only `nextStart` names. */
export function withWaiting(all: readonly NotInForce[], nextStart: readonly string[]): readonly NotInForce[] {
  const others = nextStart.filter((name) => !all.some(({ setting }) => setting === name));
  const items = [...all, ...others.map((setting) => ({ setting, why: "next-start", reason: "" }))];
  return items.toSorted((one, other) => nextStart.indexOf(one.setting) - nextStart.indexOf(other.setting));
}

/** Returns the settings that wait for the next start. A disk may also wait for its worker. */
export function waitingIn({ nextStart, cpusWait, memoryWaits, diskWaitsFor }: VmSetResponse): readonly string[] {
  const sizes = [cpusWait ? "cpus" : "", memoryWaits ? "memory" : "", diskWaitsFor === "" ? "" : "disk"];
  return [...new Set([...sizes, ...nextStart])].filter((setting) => setting !== "");
}
