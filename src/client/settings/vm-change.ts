/** `vm set`: from the flags that a user gives to a request that changes only these settings. */

import { Parser } from "@oclif/core";

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import type { VmSetRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { type SettingName, settingValue } from "../../core/state-machine/model/vms/vm-settings.ts";
import { changeableSettings } from "./change-flags.ts";
import type { TextSource } from "./cloud-init-flags.ts";
import { settingFlags, type SettingFlags, settingsOf } from "./setting-flags.ts";
import { flagsOf, settingText, type Words, wordsOf } from "./setting-forms.ts";
import { settingsIn, type ViewedSettings } from "../vms/viewed-settings.ts";
import { ownFieldsOf, sendSettings, type Requests } from "../vms/vm-set.ts";

export interface VmChange {
  /** The flags that were given, with their parsed values. */
  readonly given: Partial<SettingFlags>;
  /** Names of flags or settings that go back to their defaults. */
  readonly unset: readonly string[];
  /** Fields of the request that are no settings of `vm create`. */
  readonly fields: Pick<Init<VmSetRequest>, "diskMib" | "disk" | "eject" | "expected">;
  /** Default: the flags name files. */
  readonly texts?: TextSource;
}

/** The settings that have fields of their own in the request. */
const withOwnFields: readonly SettingName[] = ["cpus", "memory", "label", "restart"];

/** Returns the response, and in `texts` the new values of the settings for which the response has no fields. */
export async function setVm(daemon: Requests, name: string, change: VmChange) {
  const { given, unset, fields } = change;
  const isGiven = (flag: string): boolean => given[flag as keyof SettingFlags] !== undefined;
  const settings = changeableSettings.filter((setting) =>
    [setting, ...flagsOf(setting)].some((flag) => isGiven(flag) || unset.includes(flag)),
  );
  if (settings.length === 0 && fields.diskMib === undefined && fields.eject !== true)
    throw new UserError("INVALID_ARGUMENT", "nothing to change was given", {
      next: withFlags`Give a setting, such as ${flag("cpus")}, ${flag("memory")}, ${flag("disk")} or ${flag("publish")}; \`blixard vm set --help\` lists all.`,
    });
  const dropped = droppedFlags(change);
  const kept = settings.flatMap(flagsOf).filter((flag) => !isGiven(flag) && !dropped.includes(flag));
  const others = settings.filter((setting) => !withOwnFields.includes(setting));
  const present = others.length + kept.length === 0 ? null : await settingsOfVm(daemon, name);
  const words = settings.map((setting) => wordsOf(setting, present && settingValue(setting, present.wanted)));
  const flags = { ...(await flagsFor(Object.assign({}, ...words) as Words, kept)), ...given };
  if (flags.restart === "never" && !isGiven("restart") && flagsOf("restart").some(isGiven))
    throw new UserError("INVALID_ARGUMENT", `VM ${name} has no restart policy`, {
      next: withFlags`Add ${flag("restart")}.`,
    });
  const values = settingsOf(flags, change.texts);
  const set = await sendSettings(daemon, {
    name,
    ...fields,
    ...(others.length === 0 ? ownFieldsOf(settings, values) : { settings, values }),
  });
  return { set, texts: others.length === 0 ? [] : textsOf(others, await settingsOfVm(daemon, name)) };
}

/** Returns the flags whose present values do not stay, because they are unset or others replace them. */
export function droppedFlags({ given, unset }: VmChange): readonly string[] {
  const twice = unset.find((flag) => given[flag as keyof SettingFlags] !== undefined);
  if (twice !== undefined)
    throw new UserError(
      "INVALID_ARGUMENT",
      withFlags`${flag(twice)} and ${flag("unset")} ${twice} contradict each other`,
      {
        next: "Leave one of them out.",
      },
    );
  if (given.strategy === "manual")
    throw new UserError("INVALID_ARGUMENT", "the strategy manual is for new VMs only", {
      next: "Move the VM with `blixard vm migrate NAME --to NODE`.",
    });
  const hasStrategy = (given.strategy ?? given.spread ?? given.prefer) !== undefined;
  return [
    ...unset,
    ...changeableSettings.filter((setting) => unset.includes(setting)).flatMap(flagsOf),
    ...(given.restart === undefined ? [] : flagsOf("restart")),
    ...(hasStrategy ? ["strategy", "spread", "prefer"] : []),
  ];
}

/** Parses the `words` that `kept` names as flags of `vm create`. All other flags get their defaults. */
async function flagsFor(words: Words, kept: readonly string[]): Promise<SettingFlags> {
  const argv = kept.flatMap((flag) => [words[flag] ?? []].flat().map((word) => `--${flag}=${word}`));
  return (await Parser.parse(argv, { flags: settingFlags })).flags;
}

async function settingsOfVm(daemon: Requests, name: string): Promise<ViewedSettings> {
  const { vm } = await daemon.read((client, options) => client.vm.get({ name, read: { consistent: true } }, options));
  if (vm === null) throw new UserError("NOT_FOUND", `there is no VM ${name}`, { next: "See `blixard vm list`." });
  return settingsIn(vm);
}

function textsOf(settings: readonly SettingName[], { wanted, hidden }: ViewedSettings): readonly [string, string][] {
  return settings.map((name) => [name, settingText(name, hidden.includes(name) || settingValue(name, wanted))]);
}
