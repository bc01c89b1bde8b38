/**
 * The dialogs that create, change and move a VM. Their fields go through the parsers of the command line, so they do
 * what the command that they show does. No field names a file: the page must not read the files of this machine.
 */

import { Parser } from "@oclif/core";
import { parseName } from "../../cli/flags/name.ts";
import { parseDiskSize } from "../../cli/flags/new-disk.ts";
import { type SettingFlags, settingFlags, settingsOf } from "../../cli/flags/setting-flags.ts";
import { wordsOf } from "../../cli/flags/setting-forms.ts";
import { formatMebibytes } from "../../cli/flags/size.ts";
import { settingsIn } from "../../cli/views/vm-spec-view.ts";
import type { VmChange } from "../../cli/work/vm-set.ts";
import type { PlannedCreate } from "../../node/services/vm-plan.ts";
import type { VmCreateRequest, VmView } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { settingNames, settingValue } from "../../machine/model/vm-settings.ts";
import type { PlanData } from "../page-data.ts";
import { listed } from "../sentence.ts";
import { formSettings } from "../views/workload-page.ts";
import type { Fields } from "./fields.ts";

const ofCreation = [...formSettings, "driver", "image", "network", "replicas", "project", "hostname"] as const;
/** Their fields have several words. */
const repeated: readonly string[] = ["publish", "label", "network"];
const mostWorkers = 50;

async function parsedFlags(fields: Fields, names: readonly string[], before: readonly string[] = []) {
  const argv = names
    .filter((name) => name !== "description")
    .flatMap((name) => {
      const text = fields.text(name).trim();
      return (repeated.includes(name) ? text.split(/\s+/) : [text]).filter(Boolean).map((word) => `--${name}=${word}`);
    });
  const { flags } = await Parser.parse([...before, ...argv], { flags: settingFlags });
  // A description may look like a flag.
  return (
    fields.text("description") === "" ? flags : { ...flags, description: fields.text("description") }
  ) as SettingFlags;
}

export async function createRequest(fields: Fields): Promise<Init<VmCreateRequest>> {
  const node = fields.text("node");
  const name = parseName(fields.text("name"), "VM");
  const settings = settingsOf({ ...(await parsedFlags(fields, ofCreation)), node: node || undefined });
  const key = fields.text("ssh-key").trim();
  const cloudInit = key === "" ? settings.cloudInit : { ...settings.cloudInit, sshKeys: [key] };
  return { ...settings, name, node, cloudInit, start: true, bindsDisk: true };
}

/** Returns the request that would create this VM, with the settings that `fields` has instead of its own. */
export async function requestLike(view: VmView, fields: Fields): Promise<Init<VmCreateRequest>> {
  const { wanted } = settingsIn(view);
  const changed = formSettings.filter((name) => fields.has(name));
  const kept = settingNames
    .filter((name) => name !== "description" && !changed.some((one) => one === name))
    .flatMap((name) => Object.entries(wordsOf(name, settingValue(name, wanted))))
    .flatMap(([flag, words]) => [words].flat().map((word) => (word === true ? `--${flag}` : `--${flag}=${word}`)));
  return { ...settingsOf(await parsedFlags(fields, changed, kept)), name: view.name };
}

/** An empty field removes its setting. */
export async function changeOf(fields: Fields): Promise<VmChange> {
  const named = formSettings.filter((name) => fields.has(name) && name !== "disk");
  const flags = await parsedFlags(fields, named);
  const isEmpty = (name: string): boolean => fields.text(name).trim() === "";
  return {
    given: Object.fromEntries(named.filter((name) => !isEmpty(name)).map((name) => [name, flags[name]])),
    unset: named.filter((name) => isEmpty(name) && name !== "cpus" && name !== "memory"),
    fields: isEmpty("disk") ? {} : { diskMib: parseDiskSize(fields.text("disk").trim()) },
  };
}

export function planData(json: string, purpose: "create" | "move" | "change"): PlanData {
  const { workers, refusal, change, preempts } = JSON.parse(json) as PlannedCreate;
  if (purpose === "change") {
    const later = change?.nextStart.length ? [`From its next start on: ${listed(change.nextStart)}.`] : [];
    return { workers: [], refusal: change?.refusal?.message ?? "", notes: [...later, ...(change?.notes ?? [])] };
  }
  // The reasons are beside the workers.
  const isSaid = purpose === "move" || (refusal?.code === "NO_CAPACITY" && refusal.message.startsWith("no worker has"));
  return {
    workers: workers.slice(0, mostWorkers).map(({ name, verdict, reason, score }) => ({
      ...{ name, fits: verdict !== "rejected", reason: verdict === "rejected" ? reason : "" },
      free: score === null ? "" : formatMebibytes(score),
    })),
    refusal:
      refusal === null || purpose === "move"
        ? ""
        : isSaid
          ? "No worker has room. Choose less, or add a worker."
          : refusal.message,
    notes: preempts.length === 0 ? [] : [`It preempts ${listed(preempts.map(({ vm }) => vm))}.`],
  };
}
