/** The answer of `apply`: what differs from the file, and what waits for the next start. */

import { isSettingName } from "../../core/state-machine/model/vms/vm-settings.ts";
import { settingText } from "../../client/settings/setting-forms.ts";
import type { Answer } from "../terminal/answer.ts";
import { printable } from "../../client/values/printable.ts";
import {
  type ShownChange,
  type ShownDifference,
  titleOfItem,
  verdictOnItem,
  wordText,
} from "../../client/apply/planned-change.ts";

const signs = { create: "+", change: "~", none: "=" } as const;

/** `done`: whether the changes were made. */
export function changesMade(changes: readonly ShownChange[], done: boolean): Answer {
  return {
    json: {
      applied: done,
      changes: changes.map(({ kind, name, action, differences, nextStart, notInForce = [] }) => ({
        kind,
        name,
        action,
        nextStart,
        ...(notInForce.length > 0 && { notInForce }),
        differences: differences.map(({ setting, is, wanted }) => ({ setting, is, wanted, changeable: true })),
      })),
    },
    notes: changes.flatMap((change) => [...[verdictOnItem(change).note ?? []].flat(), ...change.notes]),
    text: (paint) => {
      const open = changes.filter(({ action }) => action !== "none");
      const waits = changes.map(verdictOnItem).some(({ note, trouble }) => (note ?? trouble) !== undefined);
      if (open.length === 0)
        return waits
          ? "the cluster has stored the file, but not all of it is in force"
          : "the cluster is as the file says";
      return open
        .map((change) => {
          const details = change.differences.map((one) => differenceText(change, one)).join("; ");
          const line = `${signs[change.action]} ${titleOfItem(change)}${details === "" ? "" : `: ${details}`}`;
          return paint(change.action === "create" ? "good" : "warning", printable(line));
        })
        .join("\n");
    },
  };
}

function differenceText({ kind }: ShownChange, { setting, is, wanted }: ShownDifference): string {
  if (kind !== "vm" && kind !== "service") return `${setting} ${wordText(is)} → ${wordText(wanted)}`;
  if (setting === "start") return wanted === true ? "start" : "stop";
  const text = (value: unknown): string => (isSettingName(setting) ? settingText(setting, value) : String(value));
  return `${setting} ${text(is)} → ${text(wanted)}`;
}
