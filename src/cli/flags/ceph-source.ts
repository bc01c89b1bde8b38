/** Reads what `pool add` needs from a `ceph.conf` and a keyring. */

import {
  cephSettingProblem,
  isCephKey,
  isCephName,
  listedCephSettings,
} from "../../core/state-machine/model/disks/ceph-settings.ts";
import { UserError } from "../../base/errors.ts";
import { type IniEntry, parseCephIni } from "./ceph-ini.ts";

const configAdvice = "`ceph config generate-minimal-conf` prints a file that fits.";
const keyringAdvice = "`ceph auth get client.NAME -o FILE` writes a keyring.";

export interface CephKeyring {
  /** Without `client.`. */
  readonly user: string;
  readonly key: string;
}

export interface CephConfig {
  readonly settings: Readonly<Record<string, string>>;
  /** The names of the other settings that would apply to this client. */
  readonly ignored: readonly string[];
}

/** `wanted` chooses among several users, with or without `client.`. */
export function parseKeyring(text: string, file: string, wanted?: string): CephKeyring {
  const entries = parseCephIni(text, file, keyringAdvice).filter(({ name }) => name === "key");
  const keys = new Map(entries.map((entry) => [entry.section, entry]));
  const users = [...keys.keys()].flatMap((section) => /^client\.(.+)/.exec(section)?.[1] ?? []).filter(isCephName);
  const user = wanted?.replace(/^client\./, "") ?? users[0];
  if (wanted === undefined && users.length > 1)
    throw invalid(`${file} has the keys of several users: ${users.join(", ")}`, "Choose one with --ceph-user.");
  if (user === undefined || !users.includes(user))
    throw invalid(`${file} has no key of ${user === undefined ? "a client" : `client.${user}`}`, keyringAdvice);
  const { value: key, line } = keys.get(`client.${user}`) as IniEntry;
  if (!isCephKey(key)) throw invalid(`the key in line ${line} of ${file} is damaged or incomplete`, keyringAdvice);
  return { user, key };
}

/** As in Ceph, the section of the user comes before [client], and that before [global]. */
export function parseCephConfig(text: string, file: string, user: string): CephConfig {
  const entries = parseCephIni(text, file, configAdvice);
  const applying = ["global", "client", `client.${user}`].flatMap((name) =>
    entries.filter(({ section }) => section === name),
  );
  const settings: Record<string, string> = {};
  const ignored: string[] = [];
  for (const entry of new Map(applying.map((one) => [one.name, one])).values()) {
    // A secret key on a stray line would be parsed as a name, so print only names that look like those of settings.
    if (!listedCephSettings.includes(entry.name))
      ignored.push(/^[a-z\d_]{1,80}$/.test(entry.name) ? entry.name : `line ${entry.line}`);
    else if (entry.value !== "") settings[entry.name] = checkedValue(entry, file);
  }
  if (settings["mon_host"] === undefined) throw invalid(`${file} names no monitors: it lacks mon_host`, configAdvice);
  return { settings, ignored };
}

function checkedValue({ name, value, line }: IniEntry, file: string): string {
  const plain = (name === "fsid" ? value.toLowerCase() : value).replaceAll(";", ",").replaceAll(/\s+/g, " ");
  const problem = cephSettingProblem(name, plain);
  if (problem !== null) throw invalid(`line ${line} of ${file}: ${problem}`, configAdvice);
  return plain;
}

function invalid(message: string, next: string): UserError {
  return new UserError("INVALID_ARGUMENT", message, { next });
}
