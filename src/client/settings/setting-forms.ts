/** For each setting of a VM (`vm-settings.ts`): its flags, and the values of these flags that stand for its value. */

import { allowAll } from "../../core/state-machine/model/networks/firewall.ts";
import type {
  HealthCheck,
  Nic,
  PlacementPolicy,
  Program,
  PublishedPort,
  RestartPolicy,
  SharedFolder,
} from "../../core/state-machine/model/records.ts";
import type { NewDisk } from "../../core/state-machine/model/disks/vm-disks.ts";
import { type PlainName, plainSettings, type SettingName } from "../../core/state-machine/model/vms/vm-settings.ts";
import { probeText } from "./health-check.ts";
import { formatPublishedPort } from "../values/published-port.ts";
import { hidden } from "../../core/state-machine/model/access/hidden-secret.ts";
import { hostOf } from "../../base/ip-address.ts";

/** Values by the names of their flags, as a user would type them. */
export type Words = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

interface Form {
  /** Default: one flag with the name of the setting. */
  readonly flags?: readonly string[];
  /** Gets the result of `settingValue`, unless that is null. Absent if the flag names a file: its path is not kept. */
  readonly words?: (value: never) => Words;
}

const plainForms = Object.fromEntries(
  plainSettings.map(({ name, type }): [PlainName, Form] => [
    name,
    { words: (value: number) => ({ [name]: type.kind === "duration" ? durationText(value) : value }) },
  ]),
) as Readonly<Record<PlainName, Form>>;

const forms: Readonly<Record<SettingName, Form>> = {
  ...plainForms,
  driver: { words: (driver: string) => ({ driver }) },
  image: { words: (image: string) => ({ image }) },
  program: { flags: ["command", "env", "cwd"], words: ({ argv, env, cwd }: Program) => ({ command: argv, env, cwd }) },
  cpus: { words: (cpus: number) => ({ cpus }) },
  memory: { words: (mib: number) => ({ memory: sizeText(mib) }) },
  disk: { words: (mib: number) => ({ disk: mib === 0 ? undefined : sizeText(mib) }) },
  volume: {
    words: (disks: readonly NewDisk[]) => ({
      volume: disks.map(({ name, diskMib }) => `${name}=${sizeText(diskMib)}`),
    }),
  },
  network: { words: (nics: readonly Nic[]) => ({ network: nics.map(nicText) }) },
  publish: { words: (ports: readonly PublishedPort[]) => ({ publish: ports.map(formatPublishedPort) }) },
  share: {
    words: (folders: readonly SharedFolder[]) => ({ share: folders.map(({ name, path }) => `${name}=${path}`) }),
  },
  device: { words: (device: readonly string[]) => ({ device }) },
  restart: {
    flags: ["restart", "restart-limit", "restart-backoff"],
    words: ({ when, limit, backoffMs }: RestartPolicy) => ({
      restart: when,
      "restart-limit": limit || undefined,
      "restart-backoff": durationText(backoffMs),
    }),
  },
  health: {
    flags: ["health", "health-interval", "health-timeout", "health-threshold"],
    words: ({ probe, intervalMs, timeoutMs, threshold }: HealthCheck) => ({
      health: probeText(probe),
      "health-interval": durationText(intervalMs),
      "health-timeout": durationText(timeoutMs),
      "health-threshold": threshold,
    }),
  },
  label: { words: (label: readonly string[]) => ({ label }) },
  placement: {
    flags: ["strategy", "spread", "prefer", "near", "apart", "prefer-near", "prefer-apart"],
    words: placementWords,
  },
  hostname: { words: (hostname: string) => ({ hostname }) },
  "ssh-key": {},
  "password-file": {},
  "user-data": {},
  "meta-data": {},
  "network-config": {},
};

export function flagsOf(name: SettingName): readonly string[] {
  return forms[name].flags ?? [name];
}

/** Returns whether the flag of the setting names a file. The cluster has only its content. */
export function comesFromFile(name: SettingName): boolean {
  return forms[name].words === undefined;
}

/** Returns the flags that give a setting this value, without those that are empty. */
export function wordsOf(name: SettingName, value: unknown): Words {
  return withoutEmpty(value === null ? {} : (forms[name].words?.(value as never) ?? {}));
}

export function withoutEmpty(words: Words): Words {
  return Object.fromEntries(
    Object.entries(words).filter(([, word]) => word !== undefined && !(Array.isArray(word) && word.length === 0)),
  );
}

/** Returns the value of a setting for people: `tcp:80, health-interval 10s`. */
export function settingText(name: SettingName, value: unknown): string {
  if (comesFromFile(name) && value !== null) return Array.isArray(value) ? keysText(value.length) : hidden;
  // Here "none" would mean the opposite.
  if (name === "allow" && value === null) return allowAll;
  const texts = Object.entries(wordsOf(name, value)).map(([flag, word]) => {
    const text = Array.isArray(word) ? word.join(" ") : word === true ? "yes" : String(word);
    return flag === name ? text : `${flag} ${text}`;
  });
  return texts.join(", ") || "none";
}

const keysText = (count: number): string => (count === 1 ? "1 key" : `${count} keys`);

function placementWords({ strategy, label, near, apart, preferNear, preferApart }: PlacementPolicy): Words {
  const named = strategy === "spread" || strategy === "locality";
  return {
    strategy: named ? undefined : strategy,
    spread: strategy === "spread" ? label : undefined,
    prefer: strategy === "locality" ? label : undefined,
    near,
    apart,
    "prefer-near": preferNear,
    "prefer-apart": preferApart,
  };
}

function nicText({ network, bridge, vlan, mac, addresses = [], gateways = [], dns = [] }: Nic): string {
  if (network !== undefined)
    return [network, ...addresses.map((it) => `address=${hostOf(it)}`), ...(mac ? [`mac=${mac}`] : [])].join(",");
  return [
    bridge === undefined ? "user" : `bridge=${bridge}`,
    ...(vlan === undefined ? [] : [`vlan=${vlan}`]),
    ...(mac === undefined ? [] : [`mac=${mac}`]),
    ...addresses.map((address) => `address=${address}`),
    ...gateways.map((gateway) => `gateway=${gateway}`),
    ...dns.map((server) => `dns=${server}`),
  ].join(",");
}

/** Sizes and durations are written exactly, with the largest unit that allows it. */
export function sizeText(mib: number): string {
  return mib % 1_024 === 0 && mib > 0 ? `${mib / 1_024}GiB` : `${mib}MiB`;
}

const units = [
  [3_600_000, "h"],
  [60_000, "m"],
  [1_000, "s"],
  [1, "ms"],
] as const;

function durationText(ms: number): string {
  const [length, unit] = units.find(([span]) => ms % span === 0) ?? [1, "ms"];
  return `${ms / length}${unit}`;
}
