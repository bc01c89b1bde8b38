/** Writes VMs and services in the form that `apply` reads. */

import { Document, isScalar, type YAMLMap } from "yaml";

import type { VmSpec } from "../../core/state-machine/model/records.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import {
  patched,
  type SettingName,
  settingNames,
  settingValue,
} from "../../core/state-machine/model/vms/vm-settings.ts";
import { comesFromFile, type Words, wordsOf } from "../settings/setting-forms.ts";
import { settingsIn } from "../vms/viewed-settings.ts";
import { exceedsLimits, unlimited, unlimitedLine } from "./file-limits.ts";
import { secretWords } from "./secret-reference.ts";

export interface ExportedCluster {
  readonly vms: Readonly<Record<string, Words>>;
  readonly services: Readonly<Record<string, Words>>;
}

type Complete = (spec: VmSpec) => VmSpec;

/** `complete` adds settings that the file must name although a VM has them by default. */
export function exportCluster(
  vms: readonly VmView[],
  services: readonly VmView[],
  complete?: Complete,
): ExportedCluster {
  const all = (views: readonly VmView[], read: (view: VmView) => Words): Readonly<Record<string, Words>> =>
    Object.fromEntries(views.map((view) => [view.name, read(view)]));
  return { vms: all(vms, (view) => vmWords(view, complete)), services: all(services, serviceWords) };
}

/**
 * Returns what a file lacks to create each VM again, by the names of the VMs that lack something. `isWhole`: the file
 * is that of `export --all`, which names the settings for the first boot.
 */
export function omissionsOf(vms: readonly VmView[], isWhole = false): ReadonlyMap<string, readonly string[]> {
  const omissions = vms.map((view): [string, readonly string[]] => {
    const { wanted, hidden } = settingsIn(view);
    const has = (name: SettingName): boolean => hidden.includes(name) || settingValue(name, wanted) !== null;
    const system = wanted.boot === undefined ? [] : ["the system on its disk"];
    return [view.name, [...settingNames.filter((name) => !isWhole && comesFromFile(name) && has(name)), ...system]];
  });
  return new Map(omissions.filter(([, omitted]) => omitted.length > 0));
}

/** A comment above a VM names what the file omits. `comment` begins the file. */
export function clusterYaml(
  cluster: { readonly vms: object },
  omissions: ReadonlyMap<string, readonly string[]>,
  comment = "",
): string {
  const document = new Document(cluster, { aliasDuplicateObjects: false });
  if (comment !== "") document.commentBefore = ` ${comment}`;
  for (const { key } of (document.get("vms") as YAMLMap).items) {
    const omitted = isScalar(key) ? omissions.get(String(key.value)) : undefined;
    if (isScalar(key) && omitted !== undefined)
      key.commentBefore = ` Not in this file: ${omitted.join(", ")}. The existing VM keeps that; a new one lacks it.`;
  }
  const text = document.toString({ lineWidth: 0 }).trimEnd();
  return exceedsLimits(cluster, text) ? `${unlimitedLine}\n${text}` : text;
}

/** Returns the export for `--json`, which `apply` reads, too. */
export function clusterJson(cluster: object): object {
  return exceedsLimits(cluster, JSON.stringify(cluster, null, 2)) ? { ...unlimited, ...cluster } : cluster;
}

/** Values that a file need not name. */
const defaults: Words = { driver: "qemu", image: "default", network: ["user"] };

function vmWords(view: VmView, complete?: Complete): Words {
  const { start = view.desired === "stopped" ? false : null } = settingsIn(view);
  return { ...wordsBut(defaults, view, complete), ...(start === null ? {} : { start }) };
}

/** Any variable may be a secret, so the file has only references to them. */
function serviceWords(view: VmView): Words {
  const { env = [], ...words } = wordsBut({ ...defaults, driver: "process", cpus: 0 }, view);
  const variables = (env as readonly string[]).map((variable) => variable.slice(0, variable.indexOf("=")));
  return { ...words, restart: words["restart"] ?? "never", ...secretWords("services", view.name, variables) };
}

function wordsBut(omitted: Words, view: VmView, complete: Complete = (spec) => spec): Words {
  const wanted = withoutDefaultPin(complete(settingsIn(view).wanted), view);
  const words = settingNames.flatMap((name) => Object.entries(wordsOf(name, settingValue(name, wanted))));
  return Object.fromEntries(words.filter(([flag, word]) => JSON.stringify(word) !== JSON.stringify(omitted[flag])));
}

/** A new VM gets this pin by itself. If the file named it, it would count as chosen, and outlast a new replica. */
function withoutDefaultPin(spec: VmSpec, { details }: VmView): VmSpec {
  const { failover, isPinChosen, diskMib, replicas = 1 } = spec;
  if (failover !== "never" || isPinChosen === true || diskMib === 0 || replicas > 1) return spec;
  const isInCeph = "sharedPool" in (JSON.parse(details) as object);
  return isInCeph ? spec : patched(spec, { failover: null });
}
