/** The flags with which `vm set` changes settings: those of `vm create`, without their defaults. */

import { Flags, type Interfaces } from "@oclif/core";

import { type Need, settingNames, vmSettings } from "../../core/state-machine/model/vms/vm-settings.ts";
import { completes, kindCompleted } from "./completes.ts";
import { settingFlags } from "./setting-flags.ts";
import { flagsOf } from "./setting-forms.ts";
import { helpOf } from "./list-flag.ts";

export const changeableSettings = settingNames.filter(
  (name) => vmSettings[name].needs !== "new-vm" && vmSettings[name].isOfServices !== true,
);

/** Disks have flags of their own in `vm set`, because they only grow. */
const likeCreate = changeableSettings.filter((name) => name !== "disk" && name !== "volume");

const sentences: Readonly<Partial<Record<Need, string>>> = {
  "next-start": " From the next start on.",
  "first-boot": " It does not reach a guest that has booted before.",
};

function changeFlag(name: string, needs: Need): object {
  const original = settingFlags[name as keyof typeof settingFlags] as Interfaces.OptionFlag<unknown>;
  const { default: _, ...flag } = original;
  const text = helpOf(original, "Can be repeated, and replaces all.").replace(/ \[default: .*\]$/, "");
  const copy = {
    ...flag,
    description: text + (sentences[needs] ?? ""),
    ...((flag.type as string) === "boolean" ? { allowNo: true } : {}),
  };
  const kind = kindCompleted(original);
  return kind === undefined ? copy : completes(kind, copy);
}

export const changeFlags = Object.fromEntries(
  likeCreate.flatMap((name) => flagsOf(name).map((flag) => [flag, changeFlag(flag, vmSettings[name].needs)])),
) as Interfaces.FlagInput;

/** Settings that every VM has, so they cannot be unset. */
const required: readonly string[] = ["cpus", "memory", "image"];

export const unsetFlag = Flags.string({
  description: "Setting or flag that goes back to its default, such as publish or health. Can be repeated.",
  helpValue: "NAME",
  options: [...new Set(likeCreate.flatMap((name) => [name, ...flagsOf(name)]))].filter((it) => !required.includes(it)),
  multiple: true,
  multipleNonGreedy: true,
});
