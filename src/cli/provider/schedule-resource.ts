/**
 * `blixard_backup_schedule`. An update never sends less than the schedule has: the cluster keeps the encryption and its
 * key, and the lock and the S3 access key unless the configuration has other ones.
 */

import { UserError } from "../../base/errors.ts";
import { lockWarning } from "../../client/backups/schedule-notes.ts";
import { parseLockDays } from "../../client/backups/schedule-values.ts";
import { keyInEnvironment } from "../../client/backup/target-access.ts";
import {
  type ScheduleFlags,
  scheduleFlags,
  scheduleRequestOf,
  scheduleWords,
} from "../../client/settings/schedule-flags.ts";
import { BackupKey } from "../../base/os/backup-key.ts";
import type { S3Key, ScheduleView } from "../../transport/messages.generated.ts";
import { type Attribute, attributesOf, computed, flagsIn, refreshed, textList, valuesOf } from "./attributes.ts";
import { consistent, type Operation } from "./operation.ts";
import { existsAlready, nameAttribute, nullIfAbsent, type Obstacle, type Plan, type Resource } from "./resource.ts";
import { isKnown, textIn, unknownValue, type Values } from "./values.ts";

const { "key-file": _keyFile, ...flags } = scheduleFlags;
const sorted = <T>(items: readonly T[]): readonly T[] => [...new Set(items)].sort();

const fromFlags = attributesOf(flags, {
  vms: {
    type: textList,
    description: 'Names of VMs, or `["all"]`.',
    normalized: (names: string) => sorted(names.split(",").map((name) => name.trim())),
  },
  at: { type: textList, description: "Times of the day.", normalized: sorted },
  // Default to UTC, because the local time zone would depend on who runs the apply.
  zone: { fallback: "UTC", description: "Time zone, such as Europe/Berlin. [default: UTC]" },
  endpoint: { description: "Server of a target in S3." },
  region: { fallback: "us-east-1" },
  keep: { fallback: "all" },
  test: { fallback: "never" },
  encrypt: { isKept: true, description: "Encrypt the backups. This cannot be switched off." },
  lock: { isKept: true, fallback: "none" },
});

const secret = (name: string, description: string): Attribute => {
  return { name, description, type: "string", use: "optional", isSecret: true, isKept: true };
};

const keyLoss = "the cluster forgets the key of its backups";

const attributes: readonly Attribute[] = [
  nameAttribute("schedule"),
  ...fromFlags,
  secret("access_key", "S3 access key. [default: the stored one, else BLIXARD_S3_ACCESS_KEY]"),
  secret("secret_key", "Its secret. [default: the stored one, else BLIXARD_S3_SECRET_KEY]"),
  secret(
    "recovery_key",
    "Key of the encrypted backups. It cannot change. [default: a new one, which this attribute gets]",
  ),
  {
    name: "forget_key",
    type: "bool",
    use: "optional",
    description:
      "Allow the destruction of an encrypted schedule, with which the cluster forgets its key. Apply it first.",
  },
  computed(
    "if_destroyed",
    "string",
    "Says that the cluster forgets the key, if there is one. Plans show it.",
    ({ prior, changed }) =>
      prior["if_destroyed"] === null && changed.some((name) => ["encrypt", "recovery_key"].includes(name)),
  ),
];

export const scheduleResource: Resource = {
  description: "A schedule of backups. Its files stay when it is destroyed.",
  attributes,
  validate: (config) => requestOf(config, noAccess),
  review,
  obstacle: keyObstacle,
  reviewRemoval(operation, state) {
    if (state["if_destroyed"] === null) return;
    const detail = "Its files stay. Keep its recovery key: they cannot be restored without it.";
    operation.warn(`schedule ${textIn(state, "name")} is destroyed: ${keyLoss}`, detail);
  },
  async create(operation, planned) {
    const name = textIn(planned, "name");
    // Refuse an existing schedule, because the call would overwrite its settings.
    if ((await findSchedule(operation, name)) !== undefined)
      throw existsAlready("blixard_backup_schedule", "schedule", name);
    return send(operation, planned, null);
  },
  async read(operation, state) {
    const view = await findSchedule(operation, textIn(state, "name"));
    if (view === undefined) return null;
    const known = textIn(state, "recovery_key");
    const hasKey = known !== "" && BackupKey.parse(known).id === view.keyId;
    const { encrypt = null, ...found } = valuesOf(fromFlags, scheduleWords(view));
    const values = await refreshed(fromFlags, state, hasKey && !state["encrypt"] ? found : { ...found, encrypt });
    return { ...values, recovery_key: hasKey ? known : null, if_destroyed: view.encrypt ? keyLoss : null };
  },
  update: send,
  remove(operation, state) {
    const name = textIn(state, "name");
    const forgetsKey = state["forget_key"] === true;
    return operation
      .write((client, request, options) => client.cluster.removeSchedule({ request, name, forgetsKey }, options))
      .catch(nullIfAbsent);
  },
};

async function keyObstacle(_: Operation, state: Values): Promise<Obstacle | null> {
  if (state["if_destroyed"] === null || state["forget_key"] === true) return null;
  const why = `schedule ${textIn(state, "name")} is encrypted, and if it is destroyed, ${keyLoss}`;
  return { why, next: "Save its recovery key. Then apply `forget_key = true` alone.", prevents: "removal" };
}

async function findSchedule(operation: Operation, name: string): Promise<ScheduleView | undefined> {
  // No backup matches this prefix, so the answer contains only the schedules.
  const request = { ...consistent, prefix: "/" };
  const { schedules } = await operation.read((client, options) => client.cluster.listBackups(request, options));
  return schedules.find((schedule) => schedule.name === name);
}

async function review(operation: Operation, plan: Plan): Promise<Plan> {
  const { prior, planned, changed, replacing } = plan;
  const title = `schedule ${textIn(prior ?? planned, "name")}`;
  const wasEncrypted = prior !== null && prior["if_destroyed"] !== null;
  const refuse = (message: string): UserError =>
    new UserError("CONFLICT", message, { next: "Add a second schedule under another name." });
  if (wasEncrypted && planned["encrypt"] === false) throw refuse(`${title} is encrypted, and stays so`);
  if (wasEncrypted && replacing.length > 0) throw refuse(`${title} cannot be renamed, because it would lose its key`);
  const chosen = textIn(planned, "recovery_key");
  if (wasEncrypted && chosen !== "" && changed.includes("recovery_key")) {
    const { keyId } = (await findSchedule(operation, textIn(prior, "name"))) ?? {};
    if (keyId !== BackupKey.parse(chosen).id) throw refuse(`the key of ${title} cannot change`);
  }
  // Throws before the client destroys a schedule whose successor could not be created.
  if (isKnown(planned["endpoint"]) && isKnown(planned["access_key"]) && isKnown(planned["secret_key"]))
    accessOf(planned, replacing.length > 0 ? null : prior);
  const lockDays = changed.includes("lock") || prior === null ? parseLockDays(textIn(planned, "lock") || "none") : 0;
  if (lockDays > 0) operation.warn(`${title} locks its backups`, lockWarning(lockDays));
  if (wasEncrypted) return plan;
  const getsKey = planned["recovery_key"] === null && (planned["encrypt"] ?? false) !== false;
  return getsKey ? { ...plan, planned: { ...planned, recovery_key: unknownValue } } : plan;
}

const noAccess = { accessKey: "", secretKey: "" };

/** Returns the S3 access key to send. That of the environment never replaces a stored one. */
function accessOf(planned: Values, prior: Values | null): Pick<S3Key, keyof typeof noAccess> {
  const [endpoint = "", accessKey = "", secretKey = ""] = ["endpoint", "access_key", "secret_key"].map((name) =>
    textIn(planned, name),
  );
  if (endpoint === "") return noAccess;
  if (accessKey !== "" && secretKey !== "") return { accessKey, secretKey };
  const found = accessKey + secretKey !== "" ? null : prior?.["endpoint"] === endpoint ? noAccess : keyInEnvironment();
  if (found !== null) return found;
  throw new UserError("INVALID_ARGUMENT", `${endpoint} needs an S3 access key and its secret`, {
    next: "Give `access_key` and `secret_key`, or set BLIXARD_S3_ACCESS_KEY and BLIXARD_S3_SECRET_KEY.",
  });
}

async function requestOf(values: Values, access: typeof noAccess) {
  const given = await flagsIn<ScheduleFlags>(fromFlags, { ...values, zone: values["zone"] ?? "UTC" });
  const chosen = textIn(values, "recovery_key");
  if (chosen !== "" && values["encrypt"] === false)
    throw new UserError("INVALID_ARGUMENT", "`encrypt = false` contradicts `recovery_key`", { next: "Remove one." });
  if (!/^(?:\/|s3:)/i.test(textIn(values, "to")))
    throw new UserError("INVALID_ARGUMENT", "`to` is a relative path", {
      next: "Give the absolute path that the directory has on the workers.",
    });
  const key = chosen === "" ? undefined : BackupKey.parse(chosen, "`recovery_key`");
  return scheduleRequestOf({ ...given, "key-file": key }, access);
}

async function send(operation: Operation, planned: Values, prior: Values | null): Promise<Values> {
  const name = textIn(planned, "name");
  const fields = await requestOf(planned, accessOf(planned, prior));
  const { recoveryKey, schedule, notes } = await operation.write((client, request, options) =>
    client.cluster.setSchedule({ request, name, ...fields }, options),
  );
  for (const note of notes) operation.warn(note);
  return { recovery_key: recoveryKey || null, if_destroyed: schedule?.encrypt === true ? keyLoss : null };
}
