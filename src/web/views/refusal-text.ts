/** Refusals name flags and fields of commands. The page names the fields of its dialogs instead. */

import { settingFlags } from "../../client/settings/setting-flags.ts";
import { settingNames, vmSettings } from "../../core/state-machine/model/vms/vm-settings.ts";
import { labelOf } from "./vm-form.ts";
import type { UserError } from "../../base/errors.ts";
import { type NameOfFlag, ownText, withOwnAdvice, type Wording } from "../../client/session/own-advice.ts";
import { titleOf } from "../../base/workload-name.ts";
import type { Phrase, Text } from "../../core/state-machine/texts/phrase.ts";
import type { OwnWordings } from "../../core/state-machine/texts/wording.ts";

const nameOf: NameOfFlag = (flag) => (Object.hasOwn(settingFlags, flag) ? `the field “${labelOf(flag)}”` : undefined);

const ownWordings: OwnWordings = {
  "field-invalid": (path, problem) => `${nameOfField(path)} ${problem}`,
  "flag-invalid": (flag, problem) => `${Object.hasOwn(settingFlags, flag) ? labelOf(flag) : `--${flag}`}: ${problem}`,
  "command-malformed": (problem) => problem,
  "vm-not-live-movable": (vm, why) => `${titleOf(vm)} ${why}; it can move with a restart`,
  "guest-not-continued": (vm, worker, why) =>
    `${titleOf(vm)} cannot migrate live: worker ${worker} ${why}; it can move with a restart`,
};

const wording: Wording = {
  nameOf,
  phrases: ownWordings,
  advice: { UNREACHABLE: "Try again in a moment, or open the web console of another node.", TIMEOUT: "Try again." },
  otherwise: "Change your input, or use the command line, which has more choices.",
};

/** Returns the error as the page shows it. */
export function refusalOfPage(error: UserError): UserError {
  return withOwnAdvice(error, wording);
}

export function refusalText(message: Text, phrase?: Phrase): string {
  return ownText(message, wording, phrase);
}

/** `spec.cloudInit.hostname` is the host name. */
function nameOfField(path: string): string {
  const parts = path.split(".").filter((part) => !/^\d+$/.test(part));
  const setting = settingNames.find((name) => {
    const { fields, part } = vmSettings[name];
    return part === undefined ? fields.some((field) => parts.includes(field)) : parts.includes(part);
  });
  if (setting !== undefined) return labelOf(setting);
  const words = (parts.at(-1) ?? "").replace(/(Mib|Ms)$/, "").replaceAll(/[A-Z]/g, (first) => ` ${first}`);
  return `the ${words.toLowerCase()}`;
}
