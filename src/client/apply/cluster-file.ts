/**
 * Reads the file of `apply`: YAML with the objects that a cluster should have. Each setting has the name of a flag of
 * the command that creates the object, and its value is read as that of the flag.
 */

import type { Interfaces } from "@oclif/core";
import { isMap, isSeq, type Node } from "yaml";

import { UserError } from "../../base/errors.ts";
import { type Entry, SettingsFile } from "../settings/settings-file.ts";
import { settingNames, vmSettings } from "../../core/state-machine/model/vms/vm-settings.ts";
import { parseName } from "../values/name.ts";
import { comesFromFile } from "../settings/setting-forms.ts";
import { readBoundedFile } from "../../base/os/bounded-file.ts";
import { decodeText } from "../../base/os/text-file.ts";
import { isUnlimited, mostFileMib, mostObjects, mostTokens, sizeAdvice } from "./file-limits.ts";
import { readSecret, type Secret } from "./secret-reference.ts";

export const nothingChanged = "Nothing was changed.";

type Flags = Interfaces.FlagInput;

/** The sections of a file, in the order of their dependencies, each with the kind of its objects. */
const sections = {
  projects: "project",
  networks: "network",
  images: "image",
  vms: "vm",
  services: "service",
  schedules: "schedule",
} as const;

export type Section = keyof typeof sections;
export type ItemKind = (typeof sections)[Section];

/** An object of the file, with the flags that would create it. */
export interface WantedItem {
  readonly kind: ItemKind;
  readonly name: string;
  readonly flags: Readonly<Record<string, unknown>>;
  /** The settings that the file names. The other flags have their defaults. */
  readonly named: readonly string[];
  /** The program of a service and its arguments. */
  readonly command: readonly string[];
  readonly secrets: ReadonlyMap<string, Secret>;
}

/** The flags of each kind that the file may have. */
export type ItemFlags = { readonly [Kind in ItemKind]?: Flags };

/** The names of the secrets of each kind. Those of a service are its variables. */
export type SecretNames = { readonly [Kind in ItemKind]?: readonly string[] };

const fileFlags = new Set<string>(settingNames.filter(comesFromFile));
const vmSecrets = settingNames.filter((name) => vmSettings[name].isSecret === true);

/** Throws `INVALID_ARGUMENT` with the line of the first mistake. */
export async function readClusterFile(
  path: string,
  flags: ItemFlags,
  secrets: SecretNames = {},
): Promise<readonly WantedItem[]> {
  const next = `${nothingChanged} Correct the file, then try again.`;
  const file = new SettingsFile(path, { code: "INVALID_ARGUMENT", next, fileFlags });
  const bytes = readBoundedFile(path, mostFileMib);
  const hasLimits = !isUnlimited(bytes);
  const root = file.read(decodeText(bytes, path), { mostTokens: hasLimits ? mostTokens : Infinity, sizeAdvice });
  const items: WantedItem[] = [];
  // As in Compose files, such sections only hold values for aliases.
  const entries = file.entries(root, "the file").filter(([section]) => !section.startsWith("x-"));
  if (entries.length === 0)
    throw new UserError("INVALID_ARGUMENT", `${path} is empty: it has neither vms nor another section`, {
      next: `${nothingChanged} \`blixard export --all\` shows the form of the file.`,
    });
  const objects = entries.reduce((sum, [, content]) => sum + (isMap(content) ? content.items.length : 0), 0);
  if (hasLimits && objects > mostObjects)
    throw new UserError("INVALID_ARGUMENT", `${path} has more than ${mostObjects.toLocaleString("en")} objects`, {
      next: sizeAdvice,
    });
  const known = Object.keys(sections).filter((section) => flags[sections[section as Section]]);
  for (const [section, content, node] of entries) {
    if (!known.includes(section)) throw file.unknown(node, "section", section, known);
    const kind = sections[section as Section];
    const form = { kind, definitions: flags[kind] ?? {}, secrets: kind === "vm" ? vmSecrets : (secrets[kind] ?? []) };
    for (const entry of file.entries(content, section)) items.push(await itemOf(file, entry, form));
  }
  return items;
}

interface ItemForm {
  readonly kind: ItemKind;
  readonly definitions: Flags;
  readonly secrets: readonly string[];
}

async function itemOf(file: SettingsFile, [name, settings, node]: Entry, form: ItemForm): Promise<WantedItem> {
  const { kind, definitions } = form;
  checkName(file, name, kind, node);
  const own = kind === "service" ? ["command", "secrets"] : form.secrets.length > 0 ? ["secrets"] : [];
  const known = [...Object.keys(definitions), ...own];
  const words: string[] = [];
  let command: readonly string[] = [];
  let secrets: readonly Entry[] = [];
  const entries = file.entries(settings, name);
  for (const entry of entries) {
    const [setting, value, settingNode] = entry;
    if (!known.includes(setting)) throw file.unknown(settingNode, `setting of ${kind} ${name}`, setting, known);
    const definition = definitions[setting];
    if (definition !== undefined) words.push(...(await file.words(entry, definition)));
    else if (setting === "command") command = commandOf(file, value);
    else secrets = file.entries(value, `secrets of ${name}`, "names, each with env:VARIABLE or file:PATH");
  }
  if (kind === "service" && command.length === 0)
    throw file.wrong(file.lineOf(node), `service ${name} needs a command`, "For example: command: [sleep, infinity]");
  const named = entries.map(([setting]) => setting);
  const item = { kind, name, named, command, flags: await file.parse(words, definitions, node) };
  for (const entry of secrets) checkSecret(file, entry, item, form.secrets);
  return { ...item, secrets: new Map(secrets.map((entry) => [entry[0], readSecret(file, entry)])) };
}

/** Skips VMs and services, whose names are checked when they are planned. */
function checkName(file: SettingsFile, name: string, kind: ItemKind, node: Node): void {
  try {
    if (kind !== "vm" && kind !== "service") parseName(name, kind);
  } catch (error) {
    throw error instanceof UserError ? file.wrong(file.lineOf(node), error.message, error.place.next) : error;
  }
}

function checkSecret(
  file: SettingsFile,
  [secret, , node]: Entry,
  { kind, name, named, flags }: Omit<WantedItem, "secrets">,
  known: readonly string[],
): void {
  if (kind !== "service" && !known.includes(secret))
    throw file.unknown(node, `secret of ${kind} ${name}`, secret, known);
  if (kind === "service" && !/^[A-Za-z_]\w*$/.test(secret))
    throw file.wrong(file.lineOf(node), `a secret of service ${name} must have the name of a variable`);
  const plain = kind === "service" ? ((flags["env"] ?? []) as string[]).map((text) => text.split("=")[0]) : named;
  if (plain.includes(secret))
    throw file.wrong(file.lineOf(node), `${kind} ${name} has ${secret} twice`, "Keep it only below `secrets`.");
}

function commandOf(file: SettingsFile, value: unknown): readonly string[] {
  const words = isSeq(value) ? value.items.map((item) => file.text(item)) : [file.text(value)];
  if (isSeq(value) || !/\s/.test(words[0] ?? "")) return words;
  throw file.wrong(
    file.lineOf(value),
    "command must be a list of words, because no shell reads it",
    `For example: command: [${words[0]?.split(/\s+/).join(", ")}]`,
  );
}
