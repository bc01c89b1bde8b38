/** The answer of `vm set`: the settings of the VM, and which of them wait for the next start. */

import type { VmSetResponse } from "../../../transport/messages.generated.ts";
import { formatMebibytes } from "../../../client/values/size.ts";
import type { Answer } from "../../terminal/answer.ts";
import { printable } from "../../../client/values/printable.ts";
import { waitingIn, withWaiting } from "../../../client/vms/vm-set.ts";
import { verdictOn } from "../../../core/state-machine/model/vms/not-in-force.ts";

/** `others`: the settings that were changed besides those of the response, each with its value for people. */
export function vmSet(name: string, set: VmSetResponse, others: readonly (readonly [string, string])[]): Answer {
  const { index, changed, cpus, memoryMib, diskMib, labels, restart } = set;
  const nextStart = waitingIn(set);
  const notInForce = withWaiting(set.notInForce, nextStart);
  return {
    json: {
      name,
      changed,
      cpus,
      memoryMib,
      diskMib,
      labels,
      restart,
      settings: Object.fromEntries(others),
      nextStart,
      notInForce,
      ...(set.notes.length > 0 && { notes: set.notes }),
      index,
    },
    notes: [...[verdictOn(name, notInForce).note ?? []].flat(), ...set.notes],
    text: () => {
      const size = [
        `${cpus} ${cpus === 1 ? "CPU" : "CPUs"}`,
        `${formatMebibytes(memoryMib)} memory`,
        diskMib === 0 ? "no disk" : `${formatMebibytes(diskMib)} disk`,
      ];
      const labelled = labels.length === 0 ? "no labels" : `labels ${labels.join(", ")}`;
      return [
        `VM ${name} ${changed ? "has" : "already has"} ${size.join(", ")}, ${labelled}, restart ${restart}`,
        ...others.map(([setting, text]) => printable(`  ${setting}: ${text}`)),
      ].join("\n");
    },
  };
}
