/**
 * The configuration file of a daemon: `node start --config`. Its settings have the names of the flags. A flag overrides
 * the environment, and the environment overrides the file.
 */

import { Parser, type Interfaces } from "@oclif/core";
import { accessSync, constants, existsSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { type Node, parseDocument } from "yaml";

import { UserError } from "../../../base/errors.ts";
import type { SettingSource } from "../../../daemon/host/config.ts";
import { isError, logUnexpected } from "../../../base/os/expected-errors.ts";
import { readTextFileSync } from "../../../base/os/text-file.ts";
import { writeWholeSync } from "../../../base/os/whole-file.ts";
import { formatAddress, parseAddress } from "../../../transport/address.ts";
import { systemErrorOf } from "../../../client/session/user-error.ts";
import { type Entry, SettingsFile } from "../../../client/settings/settings-file.ts";

type Flags = Interfaces.FlagInput;

/** The file that the unit of systemd uses. */
export const usualNodeFile = "/etc/blixard/node.yaml";

export interface NodeArguments {
  /** The given arguments, and those of the file that nothing overrides. */
  readonly argv: readonly string[];
  /** Absolute path of the file; empty without `--config`. */
  readonly file: string;
  /** Where each setting comes from. */
  readonly sources: Readonly<Record<string, SettingSource>>;
}

/** These flags are for the command. All others are settings of the daemon. */
const commandFlags = new Set(["config", "daemon"]);

/**
 * Reads the file that `argv` names and adds its settings. `flags` are those of `node start`; `common` those that every
 * command has. Throws `INVALID_CONFIG` with the line of the first mistake.
 */
export async function withNodeFile(argv: readonly string[], flags: Flags, common: Flags): Promise<NodeArguments> {
  const given = await givenFlags(argv, { ...common, ...flags });
  const path = given.get("config");
  const file = path === undefined ? "" : resolve(path);
  const settings = file === "" ? new Map<string, readonly string[]>() : await readSettings(file, flags);
  const sourceOf = (setting: string): SettingSource => {
    if (given.has(setting)) return "flag";
    if (process.env[flags[setting]?.env ?? ""]) return "environment";
    return settings.has(setting) ? "file" : "default";
  };
  const sources = Object.fromEntries(settingNames(flags).map((setting) => [setting, sourceOf(setting)]));
  const fromFile = [...settings].flatMap(([setting, words]) => (sources[setting] === "file" ? words : []));
  return { argv: [...fromFile, ...argv], file, sources };
}

const settingNames = (flags: Flags): readonly string[] => Object.keys(flags).filter((name) => !commandFlags.has(name));

/**
 * Returns the address at which the daemon with this file listens; null if the file names none, or if this user cannot
 * read it.
 */
export function addressIn(path: string): string | null {
  try {
    accessSync(path, constants.R_OK);
  } catch (error) {
    if (!isError(error, "absent", "denied")) logUnexpected(error);
    return null;
  }
  return locationIn(path).listen ?? null;
}

/** The settings that say which node a daemon is, and where. */
export interface NodeLocation {
  readonly id?: string | undefined;
  readonly listen?: string | undefined;
  readonly advertise?: string | undefined;
  readonly dataDir?: string | undefined;
}

export function locationIn(path: string): NodeLocation {
  const file = open(path);
  const texts = new Map(entriesOf(file).map(([name, value]) => [name, () => file.text(value)]));
  const read = (name: string, convert: (text: string) => string): string | undefined => {
    const text = texts.get(name)?.();
    return text === undefined ? undefined : convert(text);
  };
  const address = (text: string): string => formatAddress(parseAddress(text));
  return {
    id: read("id", String),
    listen: read("listen", address),
    advertise: read("advertise", address),
    dataDir: read("data-dir", (text) => resolve(dirname(path), text)),
  };
}

/**
 * Gives the file these settings, and keeps its other settings and its comments. `dataDirText` is written if the data
 * directory changes.
 */
export function storeSettings(path: string, location: NodeLocation, dataDirText: string): void {
  const isNew = !existsSync(path);
  const former = isNew ? {} : locationIn(path);
  const changed = (["id", "listen", "advertise", "dataDir"] as const).filter((key) => former[key] !== location[key]);
  if (changed.length === 0) return;
  const document = parseDocument(isNew ? "" : readTextFileSync(path));
  for (const key of changed) {
    if (key === "dataDir") document.set("data-dir", dataDirText);
    else if (location[key] === undefined) document.delete(key);
    else document.set(key, location[key]);
  }
  writeWholeSync(path, document.toString({ lineWidth: 0 }), isNew ? 0o600 : statSync(path).mode);
}

/** Returns the flags in `argv` with their texts. Their values are not checked. */
async function givenFlags(argv: readonly string[], flags: Flags): Promise<ReadonlyMap<string, string>> {
  const unchecked = Object.entries(flags).map(([name, { type, char, allowNo }]: [string, Unchecked]) => [
    name,
    { type, char, allowNo },
  ]);
  const { raw } = await Parser.parse([...argv], { flags: Object.fromEntries(unchecked) as Flags, strict: false });
  return new Map(raw.flatMap((token) => (token.type === "flag" ? [[token.flag, token.input] as const] : [])));
}

interface Unchecked {
  readonly type?: string;
  readonly char?: string;
  readonly allowNo?: boolean;
}

/** Returns each setting in the file as words of a command line. */
async function readSettings(path: string, flags: Flags): Promise<ReadonlyMap<string, readonly string[]>> {
  const file = open(path);
  const known = settingNames(flags);
  const settings = new Map<string, readonly string[]>();
  for (const entry of entriesOf(file)) {
    const [name, , node] = entry;
    const definition = known.includes(name) ? flags[name] : undefined;
    if (definition === undefined) throw file.unknown(node, "setting of a daemon", name, known);
    settings.set(name, await file.words(entry, definition));
  }
  return settings;
}

function open(path: string): SettingsFile {
  const next = "Correct the file, then try again.";
  return new SettingsFile(path, { code: "INVALID_CONFIG", next, fileFlags: new Set(["data-dir"]) });
}

function entriesOf(file: SettingsFile): readonly Entry[] {
  return file.entries(rootOf(file), "the file", "settings as in `id: n1`, each in a line of its own");
}

/** A missing file is a mistake in the configuration, too: a daemon that starts again would not find it either. */
function rootOf(file: SettingsFile): Node | null {
  try {
    return file.read();
  } catch (error) {
    const unreadable = systemErrorOf(error);
    if (unreadable === null) throw error;
    throw new UserError("INVALID_CONFIG", unreadable.message, { next: "Name a file that the daemon's user may read." });
  }
}

/** Returns the error for a daemon without a required setting. `file`: its configuration file; empty: none. */
export function missingSetting(setting: "id" | "data-dir", file: string): UserError {
  if (file === "")
    return new UserError("INVALID_ARGUMENT", `--${setting} is missing`, {
      next: "Give the flag, or with --config a file that contains this setting.",
    });
  const line = { id: "id: n1", "data-dir": "data-dir: /var/lib/blixard" }[setting];
  return new UserError("INVALID_CONFIG", `${file} has no ${setting}`, { next: `Add a line such as \`${line}\`.` });
}
