/**
 * The fields of the dialogs that create and change a VM. Each flag of the table of settings gets one. A setting
 * without a row in `looks` appears under "Other settings", with the name, the type and the help of its flag.
 */

import type { Interfaces } from "@oclif/core";
import { changeableSettings } from "../../client/settings/change-flags.ts";
import { osFlag } from "../../client/settings/os-presets.ts";
import { settingFlags } from "../../client/settings/setting-flags.ts";
import { comesFromFile, flagsOf, wordsOf } from "../../client/settings/setting-forms.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import {
  type SettingName,
  settingNames,
  settingValue,
  vmSettings,
} from "../../core/state-machine/model/vms/vm-settings.ts";
import type { Choice, FormField, FormSection } from "../page-data.ts";
import { helpOf } from "../../client/settings/list-flag.ts";

export type Purpose = "create" | "change";
/** What the cluster has, by flag. */
export type Choices = Readonly<Partial<Record<"image" | "network" | "project" | "storage", readonly Choice[]>>>;

export const formFlags = { ...settingFlags, os: osFlag };

type Look = Partial<Omit<FormField, "flag">>;

const choicesOf = (values: readonly string[]): readonly Choice[] =>
  values.map((value) => ({ value, label: value || "default" }));

/** By section and flag, in the order of the dialog. */
const looks: Readonly<Record<string, Readonly<Record<string, Look>>>> = {
  "": {
    image: { initial: "default", takesOther: true, isKept: true },
    network: { initial: "user", takesOther: true, placeholder: "lan,address=10.100.0.5 bridge=br0" },
    project: {},
    cpus: { label: "CPUs", isKept: true },
    memory: { is: "MiB", help: "Memory.", placeholder: "automatic", isKept: true },
    disk: { is: "GiB", help: "Disk; 0: none.", initial: "", placeholder: "automatic", isKept: true },
    storage: { label: "Pool", placeholder: "default", help: "Pool for the disks, their snapshots and their replica." },
    replicas: {
      label: "Copies of the disk",
      is: "choice",
      initial: "1",
      options: [
        {
          value: "1",
          label: "One copy",
          hint: "It survives a reboot or a power cut. While its machine is down, the VM is down, unless its pool is in Ceph.",
        },
        {
          value: "2",
          label: "With a replica on a second worker",
          hint: "It survives the loss of a machine or of its drive: the VM restarts on the other one. Writes are slower.",
        },
      ],
    },
  },
  Login: {
    "ssh-key": { label: "Public SSH keys", placeholder: "ssh-ed25519 AAAA…", file: "KEY.pub" },
    "password-file": { label: "Password", is: "secret", placeholder: "none", file: "PASSWORD-FILE" },
    hostname: { label: "Host name", placeholder: "name of the VM" },
  },
  "Ports, firewall, labels and description": {
    publish: { label: "Ports", editor: "ports" },
    allow: { label: "Firewall", editor: "firewall" },
    label: { label: "Labels", placeholder: "app=shop" },
    description: { is: "long" },
  },
  "Failover, restart and health check": {
    failover: {
      options: [
        { value: "", label: "default", hint: "Off for a disk with one copy." },
        { value: "lease", label: "on" },
        { value: "never", label: "off", hint: "It is pinned to its worker." },
      ],
    },
    restart: {},
    "restart-limit": { initial: "", placeholder: "none" },
    "restart-backoff": { label: "Restart delay" },
    health: { label: "Health check", placeholder: "http:80/ready" },
    "health-interval": { label: "Check every" },
    "health-timeout": { label: "Check timeout" },
    "health-threshold": { label: "Failed checks" },
  },
  Placement: {
    strategy: {},
    spread: { label: "Spread over", placeholder: "zone" },
    prefer: { label: "Prefer workers with", placeholder: "zone=a" },
    near: { label: "Only near", placeholder: "app=db" },
    apart: { label: "Only apart from", placeholder: "app=db" },
    "prefer-near": { placeholder: "app=db" },
    "prefer-apart": { label: "Prefer apart from", placeholder: "app=db" },
    priority: {},
    preempt: { label: "Stop VMs of lower priority if no worker has capacity" },
  },
  "Firmware and devices": {
    os: { label: "Preset for" },
    firmware: {},
    "disk-bus": {},
    "nic-model": { label: "Network card" },
    cdrom: { label: "Second CD", placeholder: "name of an ISO image" },
    clock: {},
    "machine-type": { placeholder: "that of the image" },
    tpm: { label: "TPM 2.0" },
    hyperv: { label: "Hyper-V enlightenments" },
  },
  "cloud-init": {
    "user-data": { placeholder: "#cloud-config", file: "user-data.yaml" },
    "meta-data": { label: "Metadata", file: "meta-data.yaml" },
    "network-config": { label: "Network configuration", file: "network-config.yaml" },
  },
  "Other settings": {
    driver: {},
    cpu: { label: "Processor" },
    volume: { label: "Further disks", placeholder: "data=20GiB" },
    share: { label: "Shared folders", placeholder: "data=/srv/data" },
    device: { label: "PCI devices", placeholder: "0000:01:00.0" },
    "boot-deadline": {},
    "start-within": {},
    "stop-timeout": { placeholder: "automatic" },
    "start-order": { placeholder: "last" },
    offline: { label: "No network interface" },
    protect: { label: "Protect the VM and its disks from deletion" },
  },
};
const lookOf = new Map(
  Object.entries(looks).flatMap(([title, flags]) =>
    Object.entries(flags).map(([flag, look]) => [flag, { title, look }] as const),
  ),
);

export function labelOf(flag: string): string {
  return lookOf.get(flag)?.look.label ?? flag.charAt(0).toUpperCase() + flag.slice(1).replaceAll("-", " ");
}

/** Further disks of a VM that exists have a dialog of their own. */
function settingsFor(purpose: Purpose): readonly SettingName[] {
  if (purpose === "change") return changeableSettings.filter((name) => name !== "volume");
  return settingNames.filter((name) => vmSettings[name].isOfServices !== true);
}

export function formFields(purpose: Purpose, choices: Choices = {}): readonly FormField[] {
  const fields = settingsFor(purpose).flatMap((name) =>
    flagsOf(name).map((flag) => {
      const options = choices[flag as keyof Choices];
      const field = { ...fieldOf(flag, comesFromFile(name)), ...lookOf.get(flag)?.look, ...(options && { options }) };
      // The cluster never returns secret values, so their fields begin empty, and an empty field means unchanged.
      const isHidden = purpose === "change" && vmSettings[name].isSecret === true;
      return isHidden ? { ...field, isKept: true, placeholder: "unchanged" } : field;
    }),
  );
  return purpose === "create" ? [...fields, fieldOf("os", false)] : fields;
}

function fieldOf(flag: string, isFile: boolean): FormField {
  const known = formFlags[flag as keyof typeof formFlags] as Interfaces.OptionFlag<unknown>;
  const { options, multiple, type } = known;
  const description = helpOf(known, "Separate several with spaces.");
  const [, help = "", usual = ""] = /^(.*?)(?: \[default: (.*)\])?$/s.exec(description) ?? [];
  const initial = typeof known.default === "string" || typeof known.default === "number" ? String(known.default) : "";
  return {
    flag,
    label: labelOf(flag),
    initial,
    placeholder: usual.includes(" ") ? "" : usual,
    is: (type as string) === "boolean" ? "switch" : isFile ? "long" : multiple ? "list" : "text",
    help: isFile ? "" : help,
    ...(options && { options: choicesOf(initial === "" ? ["", ...options] : options) }),
    ...(isFile && { file: "FILE" }),
  };
}

export function formSections(purpose: Purpose, choices: Choices): readonly FormSection[] {
  const order = [...lookOf.keys()];
  const rank = ({ flag }: FormField): number => (lookOf.has(flag) ? order.indexOf(flag) : order.length);
  const fields = formFields(purpose, choices).toSorted((a, b) => rank(a) - rank(b));
  return Object.keys(looks).map((title) => ({
    title,
    fields: fields.filter(({ flag }) => (lookOf.get(flag)?.title ?? "Other settings") === title),
  }));
}

/** Returns the texts of the fields for a VM, without the empty ones. */
export function formValues(spec: VmSpec): Readonly<Record<string, string>> {
  const words = settingsFor("change").flatMap((name) => Object.entries(wordsOf(name, settingValue(name, spec))));
  const texts = words.map(([flag, word]) => [flag, word === true ? "yes" : [word].flat().join(" ")]);
  return Object.fromEntries([...texts, ["ssh-key", spec.cloudInit?.sshKeys?.join("\n") ?? ""]]);
}
