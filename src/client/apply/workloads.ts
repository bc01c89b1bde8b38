/** Turns the VMs and services of a file into requests, with their secrets and in the order of their dependencies. */

import { sentFileMib } from "../../base/os/bounded-file.ts";
import { cloudInitOf, type CloudInitFlags } from "../settings/cloud-init-flags.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { titleOfItem } from "./planned-change.ts";
import { settingsIn } from "../vms/viewed-settings.ts";
import type { Wanted } from "./workload-changes.ts";
import type { WantedItem } from "./cluster-file.ts";
import { documentOf, wordOf } from "./secret-reference.ts";
import { listWorkloads } from "../vms/workload-list.ts";
import {
  type SettingName,
  isSettingName,
  settingValue,
  vmSettings,
} from "../../core/state-machine/model/vms/vm-settings.ts";
import { readTextFileSync } from "../../base/os/text-file.ts";
import type { VmCreateRequest, VmView } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { UserError } from "../../base/errors.ts";
import { guardedLists, refuseEmptyList } from "../settings/empty-list.ts";
import { wordsOf } from "../settings/setting-forms.ts";
import { refusal } from "./resource.ts";
import { absentSecrets, keptNote, missingSecret } from "./missing-secrets.ts";

type Request = Init<VmCreateRequest>;

/** Returns the request that the flags of a VM or a service stand for. */
export type RequestOf = (item: WantedItem) => Request;

/** The setting of a VM that has public SSH keys themselves, where `ssh-key` has their files. */
export const authorizedKeys = "authorized-keys";

/** Throws if a secret is not found, and the cluster does not have it either. */
export async function wantedWorkloads(
  daemon: DaemonSession,
  items: readonly WantedItem[],
  requestOf: RequestOf,
): Promise<readonly Wanted[]> {
  const views = new Map<string, VmView>();
  for (const kind of ["vm", "service"] as const) {
    if (!items.some((item) => item.kind === kind && needsView(item))) continue;
    for (const view of (await listWorkloads(daemon, kind, true)).vms) views.set(`${kind}/${view.name}`, view);
  }
  const wanted = items.flatMap((item): readonly Wanted[] => {
    const { kind, name, flags, named } = item;
    if (kind !== "vm" && kind !== "service") return [];
    const formerName = flags["former-name"] as string | undefined;
    const view = views.get(`${kind}/${name}`) ?? (formerName ? views.get(`vm/${formerName}`) : undefined);
    refuseEmptyLists(item, view);
    const request = (kind === "vm" ? withFirstBoot : withVariables)(item, requestOf(item), view);
    const start = named.includes("start") ? request.start : undefined;
    return [{ kind, name, request, start, formerName, remarks: [...keptNote(item), ...keptSwitches(item, view)] }];
  });
  return afterNeighbours(wanted);
}

function needsView(item: WantedItem): boolean {
  return absentSecrets(item).length + switchedOff(item).length + emptyLists(item).length > 0;
}

function emptyLists({ named, flags }: WantedItem): readonly SettingName[] {
  return guardedLists.filter((name) => named.includes(name) && (flags[name] as readonly unknown[]).length === 0);
}

function refuseEmptyLists(item: WantedItem, view: VmView | undefined): void {
  for (const name of emptyLists(item)) {
    const words = view && wordsOf(name, settingValue(name, settingsIn(view).wanted));
    try {
      refuseEmptyList(name, words === undefined ? null : [words[name] ?? []].flat());
    } catch (error) {
      throw error instanceof UserError ? refusal(item, error.code, error.message, error.place.next) : error;
    }
  }
}

/** Returns the settings that the file switches off or empties, although `apply` keeps them. */
function switchedOff({ named, flags }: WantedItem): readonly SettingName[] {
  const switches = named.filter(isSettingName).filter((name) => {
    const { isKept, type } = vmSettings[name];
    return isKept === true && type?.kind === "switch" && flags[name] !== true;
  });
  const keyLists = ["ssh-key", authorizedKeys].filter((name) => named.includes(name));
  const hasNoKeys = keyLists.length > 0 && keyLists.flatMap((name) => flags[name] ?? []).length === 0;
  return hasNoKeys ? [...switches, "ssh-key"] : switches;
}

/** A request cannot tell a switch that is off, or an empty list, from an omitted one. */
function keptSwitches(item: WantedItem, view: VmView | undefined): readonly string[] {
  const advice = (name: string): string => `To remove it, run \`blixard vm set ${item.name} --unset ${name}\``;
  return switchedOff(item)
    .filter((name) => view !== undefined && settingValue(name, settingsIn(view).wanted))
    .map((name) => `${titleOfItem(item)} keeps its setting ${name}. ${advice(name)}`);
}

/** `apply` keeps a setting for the first boot that a request lacks. */
function withFirstBoot(item: WantedItem, request: Request, view: VmView | undefined): Request {
  const keys = (item.flags[authorizedKeys] ?? []) as readonly string[];
  if (item.secrets.size === 0 && keys.length === 0) return request;
  const flags: Record<string, unknown> = { ...item.flags };
  // The keys of this map appear in error messages as the names of the texts.
  const texts = new Map<string, string>();
  for (const [name, secret] of item.secrets) {
    const value = documentOf(secret);
    if (value !== undefined) texts.set((flags[name] = `the secret ${name} of ${titleOfItem(item)}`), value);
    else if (view === undefined || !settingsIn(view).hidden.includes(name as SettingName))
      throw missingSecret(item, name);
  }
  if (keys.length > 0) {
    const title = `${authorizedKeys} of ${titleOfItem(item)}`;
    texts.set(title, keys.join("\n"));
    flags["ssh-key"] = [...(item.flags["ssh-key"] as readonly string[]), title];
  }
  const read = (file: string): string => texts.get(file) ?? readTextFileSync(file, sentFileMib);
  return { ...request, cloudInit: cloudInitOf(flags as unknown as CloudInitFlags, { read }) };
}

function withVariables(item: WantedItem, request: Request, view: VmView | undefined): Request {
  const present = (view && settingsIn(view).wanted.run?.env) ?? [];
  const secrets = [...item.secrets].map(([name, secret]) => {
    if (secret.content !== undefined) return `${name}=${wordOf(secret)}`;
    const kept = present.findLast((variable) => variable.startsWith(`${name}=`));
    if (kept === undefined) throw missingSecret(item, name);
    return kept;
  });
  return { ...request, run: { ...request.run, env: [...(request.run?.env ?? []), ...secrets] } };
}

/** Moves each workload behind the first one that has a label which it must be near. The others keep their order. */
function afterNeighbours(wanted: readonly Wanted[]): readonly Wanted[] {
  const firstWith = new Map<string, Wanted>();
  for (const item of wanted.toReversed()) for (const label of item.request.labels ?? []) firstWith.set(label, item);
  const seen = new Set<Wanted>();
  const ordered: Wanted[] = [];
  for (const first of wanted) {
    // Iterate, because recursion over a long chain of neighbours could overflow the stack.
    const chain = seen.has(first) ? [] : [first];
    for (let item = chain.at(-1); item !== undefined; item = chain.at(-1)) {
      seen.add(item);
      const neighbours = (item.request.place?.near ?? []).flatMap((label) => firstWith.get(label) ?? []);
      const open = neighbours.find((neighbour) => !seen.has(neighbour));
      if (open === undefined) ordered.push(...chain.splice(-1));
      else chain.push(open);
    }
  }
  return ordered;
}
