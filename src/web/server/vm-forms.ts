/**
 * Reads the dialogs that create and change a VM. Their fields go through the parsers of the command line, so they do
 * what the command that they show does. No field names a file: the page must not read the files of this machine.
 */

import { createHash } from "node:crypto";
import { Parser } from "@oclif/core";
import { UserError } from "../../base/errors.ts";
import type { TextSource } from "../../client/settings/cloud-init-flags.ts";
import { guardedLists, refuseEmptyList } from "../../client/settings/empty-list.ts";
import { parseName } from "../../client/values/name.ts";
import { parseDiskSize } from "../../client/settings/new-disk.ts";
import { withPreset } from "../../client/settings/os-presets.ts";
import { type SettingFlags, settingFlags, settingsOf } from "../../client/settings/setting-flags.ts";
import { wordsOf } from "../../client/settings/setting-forms.ts";
import { settingsIn } from "../../client/vms/viewed-settings.ts";
import { droppedFlags, type VmChange } from "../../client/settings/vm-change.ts";
import { settingNames, settingValue } from "../../core/state-machine/model/vms/vm-settings.ts";
import type { VmCreateRequest, VmView } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { FormField } from "../page-data.ts";
import { formFields, formFlags } from "../views/vm-form.ts";
import type { Fields } from "./fields.ts";
import { newVmDefaults } from "../../client/vms/new-vm-defaults.ts";

const isFilled = (fields: Fields, { flag }: FormField): boolean => fields.text(flag).trim() !== "";
/** The pseudo file name of a field whose flag expects a file. Errors show this name, too. */
const sourceName = ({ label }: FormField): string => `the text in “${label}”`;

async function parsedFlags(fields: Fields, form: readonly FormField[]): Promise<SettingFlags> {
  const filled = form.filter((field) => isFilled(fields, field));
  const isFreeText = ({ is, file }: FormField): boolean => is === "long" && file === undefined;
  const argv = filled.flatMap((field) => {
    const { flag, is, file } = field;
    const text = file === undefined ? fields.text(flag).trim() : sourceName(field);
    if (is === "switch") return [`--${flag}`];
    return isFreeText(field) ? [] : (is === "list" ? text.split(/\s+/) : [text]).map((word) => `--${flag}=${word}`);
  });
  const { os, ...flags } = (await Parser.parse(argv, { flags: formFlags })).flags;
  // Free text bypasses the flag parser, because a description may look like a flag.
  const texts = filled.filter(isFreeText).map(({ flag }) => [flag, fields.text(flag)]);
  return withPreset({ ...flags, ...Object.fromEntries(texts) } as SettingFlags, os);
}

/** The salt comes from the random id of the action, so that all its attempts send the same hash of a password. */
function textsIn(fields: Fields): TextSource {
  const read = (name: string): string => {
    const field = formFields("create").find((one) => one.file !== undefined && sourceName(one) === name);
    if (field === undefined) throw new UserError("INVALID_ARGUMENT", "the web console reads no files");
    return fields.text(field.flag).replaceAll("\r\n", "\n");
  };
  const next = "Paste the line of a file like ~/.ssh/id_ed25519.pub.";
  return { read, salt: createHash("sha256").update(fields.text("id")).digest(), keyAdvice: next };
}

export async function createRequest(fields: Fields): Promise<{ flags: SettingFlags; request: Init<VmCreateRequest> }> {
  const node = fields.text("node");
  const name = parseName(fields.text("name"), "VM");
  const flags = await parsedFlags(fields, formFields("create"));
  const settings = settingsOf({ ...flags, node: node || undefined }, textsIn(fields));
  return { flags, request: { ...settings, name, node, start: true, ...newVmDefaults } };
}

/** Only the fields that were sent count. An empty one removes its setting, unless that would widen the access. */
export async function changeOf(fields: Fields): Promise<VmChange> {
  const named = formFields("change").filter(({ flag }) => fields.has(flag) && flag !== "disk");
  const flags = await parsedFlags(fields, named);
  const disk = fields.text("disk").trim();
  const filled = named.filter((field) => isFilled(fields, field));
  // The page sends only the fields that the user has edited, so an empty one had other items.
  for (const name of guardedLists)
    if (named.some((field) => field.flag === name && !filled.includes(field))) refuseEmptyList(name, ["edited"]);
  return {
    given: Object.fromEntries(filled.map(({ flag }) => [flag, flags[flag as keyof SettingFlags]])),
    unset: named.filter((field) => !filled.includes(field) && field.isKept !== true).map(({ flag }) => flag),
    fields: disk === "" ? {} : { diskMib: parseDiskSize(disk) },
    texts: textsIn(fields),
  };
}

/** Returns the request that would create this VM as it is after the change. */
export async function requestLike(view: VmView, change: VmChange): Promise<Init<VmCreateRequest>> {
  const { wanted } = settingsIn(view);
  const dropped = ["description", ...droppedFlags(change)];
  const kept = settingNames
    .flatMap((name) => Object.entries(wordsOf(name, settingValue(name, wanted))))
    .filter(([flag]) => !dropped.includes(flag))
    .flatMap(([flag, words]) => [words].flat().map((word) => (word === true ? `--${flag}` : `--${flag}=${word}`)));
  const { flags } = await Parser.parse(kept, { flags: settingFlags });
  const disk = change.fields.diskMib ?? flags.disk;
  return { ...settingsOf({ ...flags, ...change.given, disk }, change.texts), name: view.name };
}
