/**
 * Schedules of backups in the file of `apply`. A schedule keeps its S3 access key and its encryption unless the file
 * has new ones, and its time zone and its lock unless the file names them.
 */

import { Flags } from "@oclif/core";
import { lockWarning, recoveryKeyNotes } from "../backups/schedule-notes.ts";
import { UserError } from "../../base/errors.ts";
import { hidden } from "../../core/state-machine/model/access/hidden-secret.ts";
import { parseTarget } from "../settings/backup-flags.ts";
import { type ScheduleFlags, scheduleFlags, scheduleRequestOf, scheduleWords } from "../settings/schedule-flags.ts";
import type { Words } from "../settings/setting-forms.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import type { ShownDifference } from "./planned-change.ts";
import type { WantedItem } from "./cluster-file.ts";
import { keySecret, secretWords, wordOf } from "./secret-reference.ts";
import { zoneProblem } from "../../core/retention/time-zone.ts";
import { BackupKey } from "../../base/os/backup-key.ts";
import type { S3Key, ScheduleView } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { keptNote, missingSecret } from "./missing-secrets.ts";
import { byNames, changeOf, refusal, type ResourceChange, type ResourceKind } from "./resource.ts";

const accessSecrets = ["access-key", "secret-key"] as const;
export const scheduleSecrets = [...accessSecrets, keySecret];

const { "key-file": _, ...sharedFlags } = scheduleFlags;

type Settings = ReturnType<typeof scheduleRequestOf>["schedule"];

/** Returns `parallel` as a number, because YAML would quote a numeric string. */
function wordsOf(schedule: Settings | ScheduleView): Words {
  return { ...scheduleWords(schedule as ScheduleView), ...(schedule.parallel > 0 && { parallel: schedule.parallel }) };
}

/** A relative path would mean another directory for each user of the file. */
async function parseWholeTarget(text: string): Promise<string> {
  const target = parseTarget(text);
  if (target.startsWith("s3:") || text.startsWith("/")) return target;
  throw new UserError("INVALID_ARGUMENT", "the target is a relative path", {
    next: "Give the absolute path that the directory has on the workers.",
  });
}

async function listed(daemon: DaemonSession, consistent: boolean): Promise<readonly ScheduleView[]> {
  // This prefix matches no backup, so only the schedules are returned.
  const request = { read: { consistent }, prefix: "/" };
  return (await daemon.read((client, options) => client.cluster.listBackups(request, options))).schedules;
}

export const schedules: ResourceKind = {
  flags: { ...sharedFlags, to: Flags.custom<string>({ parse: parseWholeTarget })({ required: true }) },
  needsAdmin: true,
  exported: async (daemon, consistent) =>
    byNames(await listed(daemon, consistent), (view) => {
      const secrets = [...(view.endpoint === "" ? [] : accessSecrets), ...(view.encrypt ? [keySecret] : [])];
      return { ...wordsOf(view), ...secretWords("schedules", view.name, secrets) };
    }),
  async plan(daemon, items, isAdmin) {
    const views = new Map((await listed(daemon, true)).map((view) => [view.name, view]));
    const changes: ResourceChange[] = [];
    for (const item of items) changes.push(await planned(daemon, item, views.get(item.name), isAdmin));
    return changes;
  },
};

async function planned(
  daemon: DaemonSession,
  item: WantedItem,
  view: ScheduleView | undefined,
  isAdmin: boolean,
): Promise<ResourceChange> {
  const { name } = item;
  const given = givenSchedule(item, view);
  const chosen = chosenKey(item, view);
  const schedule = { ...given, encrypt: given.encrypt || chosen !== undefined || view?.encrypt === true };
  const { key, differences } = await accessOf(daemon, item, schedule, view, isAdmin);
  const makesKey = schedule.encrypt && chosen === undefined && view?.encrypt !== true;
  const change = changeOf(item, view && wordsOf(view), wordsOf(schedule), async (notify, newKey) => {
    const recoveryKey = (makesKey ? newKey : chosen)?.recoveryKey;
    const answer = await daemon.write((client, request, options) =>
      client.cluster.setSchedule({ request, name, schedule, key, recoveryKey }, options),
    );
    // Print the recovery key at once: a later change may fail, and only this response contains the key.
    for (const line of recoveryKeyNotes(name, answer.recoveryKey)) notify(line);
    for (const note of answer.notes) notify(`warning: ${note}`);
  });
  const lost =
    view?.lacksKey === true && chosen !== undefined ? [{ setting: keySecret, is: null, wanted: hidden }] : [];
  const all = [...change.differences, ...differences, ...lost];
  const notes = [
    ...keptNote(item),
    ...(schedule.lockDays > (view?.lockDays ?? 0) ? [lockWarning(schedule.lockDays)] : []),
  ];
  return { ...change, ...(all.length > 0 && { action: "change", differences: all }), notes, makesKey };
}

function givenSchedule(item: WantedItem, view: ScheduleView | undefined): Settings {
  let schedule: Settings;
  try {
    // Ignore the S3 access key in the environment, which may be for another target.
    const noKey = { accessKey: "", secretKey: "" };
    ({ schedule } = scheduleRequestOf(
      { zone: view?.zone, lock: view?.lockDays || undefined, ...item.flags } as unknown as ScheduleFlags,
      noKey,
    ));
  } catch (error) {
    throw error instanceof UserError ? refusal(item, error.code, error.message, error.place.next) : error;
  }
  const { all, vms, project, cluster, zone } = schedule;
  if (!all && !cluster && vms.length === 0 && project === "")
    throw refusal(item, "INVALID_ARGUMENT", "it would back up nothing", "Give it `vms: all`, or `cluster: yes`.");
  if (schedule.lockDays > 0 && schedule.endpoint === "")
    throw refusal(item, "INVALID_ARGUMENT", "a directory cannot be locked", "Give it a bucket, or `lock: none`.");
  const problem = zoneProblem(zone);
  if (problem === null) return schedule;
  throw refusal(item, "INVALID_ARGUMENT", problem, "Give a zone such as Europe/Berlin or UTC.");
}

/** Returns the key for encryption that the file gives. Throws if it would end the encryption, or change the key. */
function chosenKey(item: WantedItem, view: ScheduleView | undefined): BackupKey | undefined {
  const secret = item.secrets.get(keySecret);
  const other = "Create a second schedule under another name.";
  if (item.named.includes("encrypt") && item.flags["encrypt"] !== true) {
    if (view?.encrypt === true) throw refusal(item, "CONFLICT", "it is encrypted, and stays so", other);
    if (secret !== undefined)
      throw refusal(item, "INVALID_ARGUMENT", `\`encrypt: no\` contradicts its ${keySecret}`, "Remove one of them.");
  }
  if (secret === undefined) return undefined;
  if (secret.content === undefined) {
    if (view?.encrypt === true) return undefined;
    throw missingSecret(item, keySecret);
  }
  const key = BackupKey.ofFile(secret.content, secret.reference).matching(view?.keyId);
  if (view?.encrypt !== true || view.keyId === key.id) return key;
  const why = `it is encrypted with the key ${view.keyId}, but ${secret.reference} has the key ${key.id}`;
  throw refusal(item, "CONFLICT", why, `The key cannot change. ${other}`);
}

interface PlannedAccess {
  /** Empty: the daemon keeps the stored one. */
  readonly key: Init<S3Key>;
  readonly differences: readonly ShownDifference[];
}

/** The stored S3 access key is for one endpoint. Only admins can read it, and so compare it. */
async function accessOf(
  daemon: DaemonSession,
  item: WantedItem,
  { endpoint }: Settings,
  view: ScheduleView | undefined,
  isAdmin: boolean,
): Promise<PlannedAccess> {
  const none = { key: {}, differences: [] };
  if (endpoint === "") {
    if (!accessSecrets.some((secret) => item.secrets.has(secret))) return none;
    throw refusal(item, "INVALID_ARGUMENT", "an S3 access key is for a target in S3", "Remove it from `secrets`.");
  }
  const given = accessSecrets.map((secret) => wordOf(item.secrets.get(secret)));
  if (view?.endpoint !== endpoint) {
    const lacking = accessSecrets.find((_secret, at) => given[at] === undefined);
    if (lacking === undefined) return { ...none, key: { accessKey: given[0], secretKey: given[1] } };
    if (item.secrets.has(lacking)) throw missingSecret(item, lacking);
    throw refusal(
      item,
      "INVALID_ARGUMENT",
      `${endpoint} needs an S3 access key`,
      "Add access-key and secret-key below `secrets`.",
    );
  }
  if (!isAdmin || given.every((word) => word === undefined)) return none;
  const stored = await daemon.read((client, options) => client.cluster.readScheduleKey({ name: item.name }, options));
  const [accessKey = stored.accessKey, secretKey = stored.secretKey] = given;
  const differs = [accessKey !== stored.accessKey, secretKey !== stored.secretKey];
  const changed = accessSecrets.filter((_secret, at) => differs[at]);
  return {
    key: { accessKey, secretKey },
    differences: changed.map((setting) => ({ setting, is: hidden, wanted: hidden })),
  };
}
