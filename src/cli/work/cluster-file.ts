/**
 * Reads the file of `apply`: YAML with the VMs and services that a cluster should have. Each setting has the name of a
 * flag of `vm create` or `service start`, and its value is read as that of the flag.
 */

import type { Interfaces } from "@oclif/core";
import { isSeq, type Node } from "yaml";

import { UserError } from "../../base/errors.ts";
import { SettingsFile } from "./settings-file.ts";
import { settingNames } from "../../machine/model/vm-settings.ts";
import { comesFromFile } from "../flags/setting-forms.ts";

type Flags = Interfaces.FlagInput;

/** A VM or a service, with the flags that would create it. */
export interface WantedItem {
  readonly kind: "vm" | "service";
  readonly name: string;
  readonly flags: Readonly<Record<string, unknown>>;
  /** The settings that the file names. The other flags have their defaults. */
  readonly named: readonly string[];
  /** The program of a service and its arguments. */
  readonly command: readonly string[];
}

export interface ItemFlags {
  readonly vm: Flags;
  readonly service: Flags;
}

const sections = { vms: "vm", services: "service" } as const;
const fileFlags = new Set<string>(settingNames.filter(comesFromFile));

/** Throws `INVALID_ARGUMENT` with the line of the first mistake. */
export async function readClusterFile(path: string, flags: ItemFlags): Promise<readonly WantedItem[]> {
  const next = "Nothing was changed. Correct the file, then try again.";
  const file = new SettingsFile(path, { code: "INVALID_ARGUMENT", next, fileFlags });
  const items: WantedItem[] = [];
  const entries = file.entries(file.read(), "the file");
  if (entries.length === 0)
    throw new UserError("INVALID_ARGUMENT", `${path} is empty: it has neither vms nor services`, {
      next: "Nothing was changed. `blixard export` shows the form of the file.",
    });
  for (const [section, content, node] of entries) {
    const kind = sections[section as keyof typeof sections];
    if (kind === undefined) throw file.unknown(node, "section", section, Object.keys(sections));
    for (const [name, settings, itemNode] of file.entries(content, section))
      items.push(await itemOf(file, { kind, name, settings, node: itemNode }, flags[kind]));
  }
  return items;
}

interface ItemInFile {
  readonly kind: WantedItem["kind"];
  readonly name: string;
  readonly settings: unknown;
  readonly node: Node;
}

async function itemOf(
  file: SettingsFile,
  { kind, name, settings, node }: ItemInFile,
  definitions: Flags,
): Promise<WantedItem> {
  const words: string[] = [];
  let command: readonly string[] = [];
  const entries = file.entries(settings, name);
  for (const entry of entries) {
    const [setting, value, settingNode] = entry;
    if (kind === "service" && setting === "command") {
      command = commandOf(file, value);
      continue;
    }
    const definition = definitions[setting];
    const known = [...Object.keys(definitions), ...(kind === "service" ? ["command"] : [])];
    if (definition === undefined) throw file.unknown(settingNode, `setting of ${kind} ${name}`, setting, known);
    words.push(...(await file.words(entry, definition)));
  }
  if (kind === "service" && command.length === 0)
    throw file.wrong(file.lineOf(node), `service ${name} needs a command`, "For example: command: [sleep, infinity]");
  const named = entries.map(([setting]) => setting);
  return { kind, name, named, command, flags: await file.parse(words, definitions, node) };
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
