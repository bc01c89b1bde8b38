/** The attributes of `blixard_vm`. They come from the table of settings, through the flags of `vm create`. */

import { parseName } from "../../client/values/name.ts";
import { settingFlags, settingsOf } from "../../client/settings/setting-flags.ts";
import { comesFromFile, flagsOf, wordsOf } from "../../client/settings/setting-forms.ts";
import { settingsIn } from "../../client/vms/viewed-settings.ts";
import VmCreate, { type VmFlags } from "../commands/vm/create.ts";
import { copyOfAllow } from "../../core/state-machine/model/networks/firewall.ts";
import {
  differingSettings,
  type SettingName,
  settingNames,
  settingValue,
  vmSettings,
} from "../../core/state-machine/model/vms/vm-settings.ts";
import { decodeText } from "../../base/os/text-file.ts";
import type { VmCreateRequest, VmView } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { type Attribute, attributesOf, computed, flagsIn, inAnyOrder, requiredText, valuesOf } from "./attributes.ts";
import { textIn, type Values } from "./values.ts";
import { statusAttributes } from "./vm-status.ts";

const ofTable = settingNames.flatMap((setting) => {
  const { needs, isSecret = false } = vmSettings[setting];
  return flagsOf(setting).map((flag) => [flag, { isSecret, replaces: needs === "new-vm" }] as const);
});

const unordered = ["label", "near", "apart", "prefer-near", "prefer-apart", "publish", "share", "volume"];

/** What differs from the flags. Where a flag names a file, the attribute has its content. */
const changes: Readonly<Record<string, Partial<Attribute>>> = {
  image: { fallback: "default" },
  network: { fallback: ["user"] },
  "restart-backoff": { fallback: "1s" },
  "health-threshold": { fallback: 3 },
  "health-interval": { fallback: "10s" },
  "health-timeout": { fallback: "2s" },
  ...Object.fromEntries(unordered.map((flag) => [flag, { normalized: inAnyOrder }])),
  // These keep their values if omitted, because their defaults depend on how the VM was created.
  disk: { isKept: true },
  failover: { isKept: true },
  firmware: { isKept: true },
  "stop-timeout": { isKept: true },
  // A configuration that was written before the VM got its rules must not remove them. `["all"]` does.
  allow: { isKept: true, normalized: (rules: readonly string[]) => copyOfAllow(rules) },
  "ssh-key": {
    description: "Public SSH keys that may log in as the default user of the image.",
    normalized: (texts: readonly string[]) => inAnyOrder(texts.flatMap((text) => text.trim().split(/\s*\n\s*/))),
  },
  "password-file": {
    name: "password",
    description: "Password for the default user of the image. The cluster stores only its hash.",
  },
  "user-data": { description: "User data for cloud-init: a cloud-config or a script." },
  "meta-data": { description: "Further metadata for cloud-init, in YAML." },
  "network-config": { description: "Network configuration for cloud-init. [default: DHCP]" },
  node: { description: "Worker on which a new VM is placed. A change does not move the VM." },
  start: { description: "Whether the VM runs." },
  wait: { description: "Wait until a VM that is started runs. [default: true]", fallback: true },
};

const { node: nodeFlag, start: startFlag, wait: waitFlag } = VmCreate.flags;

/** Only the settings and these flags. Shorthand flags are left out, because the state could not show their drift. */
const fromFlags = attributesOf(
  { ...settingFlags, node: nodeFlag, start: startFlag, wait: waitFlag },
  Object.assign({}, changes, Object.fromEntries(ofTable.map(([flag, row]) => [flag, { ...row, ...changes[flag] }]))),
).map(withFirstBootRemark);

function withFirstBootRemark(attribute: Attribute): Attribute {
  const isLate = settingNames
    .filter(isOfFirstBoot)
    .flatMap(flagsOf)
    .includes(attribute.flag?.name ?? "");
  const remark = "A change does not reach a guest that has booted before.";
  return isLate ? { ...attribute, description: `${attribute.description} ${remark}` } : attribute;
}

export const vmAttributes: readonly Attribute[] = [
  requiredText("name", "Name of the VM. To rename a VM, the provider stops it.", (text) => parseName(text, "VM")),
  ...fromFlags,
  ...statusAttributes,
  computed(
    "if_destroyed",
    "string",
    "Says that its data is lost, if the VM has a disk. Plans show it.",
    ({ prior, changed }) => prior["if_destroyed"] === null && changed.some((name) => ["disk", "volume"].includes(name)),
  ),
];

export function attributesOfSetting(setting: SettingName): readonly Attribute[] {
  return fromFlags.filter(({ flag }) => flagsOf(setting).includes(flag?.name ?? ""));
}

/** Returns the setting that an attribute belongs to; undefined for others, such as `start`. */
export function settingOf(attribute: string): SettingName | undefined {
  return settingNames.find((setting) => attributesOfSetting(setting).some(({ name }) => name === attribute));
}

export function isOfFirstBoot(setting: SettingName | undefined): boolean {
  return setting !== undefined && vmSettings[setting].needs === "first-boot";
}

const keyAdvice = 'Give the content of a file, such as file("id_ed25519.pub").';

export interface WantedVm {
  readonly flags: VmFlags;
  readonly request: Init<VmCreateRequest>;
}

/** Returns the request that creates a VM with these values. Throws if they contradict each other. */
export async function wantedIn(values: Values): Promise<WantedVm> {
  const flags = await flagsIn<Record<string, unknown>>(fromFlags, values);
  // These flags expect files, so each text becomes a pseudo file named after its attribute, which errors then show.
  const texts = new Map<string, string>();
  const asFile = (name: string, text: string): string => (texts.set(name, text), name);
  for (const { name, flag } of settingNames.filter(comesFromFile).flatMap(attributesOfSetting)) {
    const given = flags[flag?.name ?? ""] as string | readonly string[] | undefined;
    flags[flag?.name ?? ""] =
      typeof given === "object"
        ? given.map((text, at) => asFile(`${name}[${at}]`, text))
        : given && asFile(name, given);
    if (given === "") delete flags[flag?.name ?? ""];
  }
  const read = (name: string): string => decodeText(Buffer.from(texts.get(name) ?? ""), name);
  const vmFlags = flags as unknown as VmFlags;
  const { node = "", start } = vmFlags;
  return {
    flags: vmFlags,
    request: { name: textIn(values, "name"), node, start, ...settingsOf(vmFlags, { read, keyAdvice }) },
  };
}

/** Returns the request for an update. A pin that only the state has was not asked for, so a replica can lift it. */
export function wantedInUpdate(planned: Values, config: Values): Promise<WantedVm> {
  return wantedIn({ ...planned, failover: config["failover"] ?? null });
}

/** Returns the settings of the next start, without the secret ones, which no answer has. */
export function settingValuesOf(view: VmView): Values {
  const { wanted } = settingsIn(view);
  const words = settingNames.map((setting) => {
    const value = settingValue(setting, wanted);
    return comesFromFile(setting) ? { [setting]: value ?? undefined } : wordsOf(setting, value);
  });
  const all = Object.assign({ restart: "never" }, ...words);
  return { ...valuesOf(fromFlags, all), name: view.name, start: isStarted(view) };
}

/** A paused VM counts as started. A VM that has ended by itself does not, so an apply starts it again. */
function isStarted(view: VmView): boolean {
  return settingsIn(view).start ?? view.desired === "paused";
}

export function statusOf(view: VmView): Values {
  const { present, wanted } = settingsIn(view);
  const { addresses = [] } = JSON.parse(view.details || "{}") as { readonly addresses?: readonly string[] };
  return {
    id: view.uuid,
    worker: view.ownerName,
    state: view.observed,
    addresses,
    // Older daemons also report first-boot settings as pending, so filter those out.
    pending: differingSettings(present, wanted).filter((setting) => !isOfFirstBoot(setting)),
  };
}

export const dataLoss = "the data on its disks is lost";

/** Returns the value of `if_destroyed`. */
export function lossOf(view: VmView): string | null {
  return view.diskMib > 0 ? dataLoss : null;
}
