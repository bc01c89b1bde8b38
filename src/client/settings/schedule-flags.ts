/** The settings of a schedule of backups: their flags, the request that they make, and the words that repeat them. */

import { Flags, type Interfaces } from "@oclif/core";
import { UserError } from "../../base/errors.ts";
import { either, flag, withFlags } from "../../base/flagged-text.ts";
import { scheduleLimits } from "../../core/state-machine/model/disks/schedule-limits.ts";
import type { ScheduleView } from "../../transport/messages.generated.ts";
import { keepFlag, keyFileFlag, parseBandwidth, s3Flags, targetFlag } from "./backup-flags.ts";
import { accessOf, keyInEnvironment } from "../backup/target-access.ts";
import { formatDayTimes, formatKeep, ownZone, parseDayTimes, parseLockDays } from "../backups/schedule-values.ts";
import { parseName } from "../values/name.ts";

export const scheduleFlags = {
  vms: Flags.string({ description: "`all`, or names of VMs with commas between them.", helpValue: "VMS" }),
  project: Flags.custom<string>({ parse: async (text) => parseName(text, "project") })({
    description: "Back up all VMs that are in this project when a run begins.",
    helpValue: "NAME",
  }),
  cluster: Flags.boolean({ description: "Back up the state of the cluster, as `cluster backup` does." }),
  at: Flags.custom<readonly number[]>({ parse: async (text) => parseDayTimes(text) })({
    description: "Time of the day, such as 02:00 or 2am, or several with commas between them.",
    helpValue: "HH:MM",
    required: true,
  }),
  zone: Flags.string({
    description: "Time zone, such as Europe/Berlin. [default: that of this machine]",
    helpValue: "ZONE",
  }),
  to: targetFlag({
    description: "A directory that all workers have mounted, or s3://BUCKET/PREFIX.",
    required: true,
  }),
  local: Flags.boolean({ description: "Accept a directory on a worker's local disk.", exclusive: ["endpoint"] }),
  ...s3Flags,
  keep: keepFlag({
    description:
      "Retention for each VM: 3 for the latest three; 7d, 4w, 12m, 2y for the newest of so many days, weeks, months, years. [default: all]",
  }),
  encrypt: Flags.boolean({
    description: "Encrypt the backups with a new key. It is printed once, and nothing can be restored without it.",
  }),
  "key-file": keyFileFlag({
    description:
      "Encrypt with this key in place of a new one: a file with a recovery key, or with at least 32 random bytes.",
  }),
  parallel: Flags.integer({
    description: `Most workers that write a backup of this schedule at a time. [default: ${scheduleLimits.defaultParallel}]`,
    helpValue: "N",
    min: 1,
    max: scheduleLimits.mostParallel,
  }),
  bandwidth: Flags.custom<number>({ parse: async (text) => parseBandwidth(text) })({
    description: "Most data per second between each worker and the target, such as 50MiB. [default: no limit]",
    helpValue: "SIZE",
  }),
  test: Flags.string({
    description: "Boot a copy of each VM from its backup, as `backup test` does. [default: never]",
    options: ["weekly", "never"],
  }),
  lock: Flags.custom<number>({ parse: async (text) => parseLockDays(text) })({
    description:
      "Lock the kept backups in a bucket with Object Lock for this time after each run, such as 30d. Nobody can undo a lock. `none` ends the locking. [default: as the schedule has it]",
    helpValue: "DAYS",
  }),
};

type Parsed = Interfaces.InferredFlags<typeof scheduleFlags>;
export type ScheduleFlags = Pick<Parsed, "at" | "to"> & {
  readonly [Flag in keyof typeof scheduleFlags]?: Parsed[Flag] | undefined;
};

/** Returns the fields of `SetScheduleRequest`. Without an S3 access key in the environment, the stored one stays. */
export function scheduleRequestOf(flags: ScheduleFlags, key = keyInEnvironment() ?? { accessKey: "", secretKey: "" }) {
  const { cluster = false, local = false, at: minutes, zone = ownZone(), to, keep = {} } = flags;
  const { encrypt = false, parallel = 0, bandwidth: bandwidthMib = 0, "key-file": chosen } = flags;
  const all = flags.vms === "all";
  const { project = "" } = flags;
  if (all && project !== "")
    throw new UserError("INVALID_ARGUMENT", `the schedule cannot be both for all VMs and for project ${project}`, {
      next: either(
        withFlags`Leave out ${flag("vms")} for the VMs of the project`,
        withFlags`${flag("project")} for those of the whole cluster`,
      ),
    });
  const vms = all ? [] : (flags.vms?.split(",").map((vm) => parseName(vm.trim(), "VM")) ?? []);
  const { endpoint = "", region = "", accessKey = "", secretKey = "" } = accessOf(to, flags, key) ?? {};
  const schedule = {
    all,
    vms,
    project,
    cluster,
    minutes,
    zone,
    to,
    local,
    endpoint,
    region,
    keep,
    parallel,
    bandwidthMib,
    encrypt: encrypt || chosen !== undefined,
    test: flags.test === "weekly" ? "weekly" : "",
    lockDays: flags.lock ?? 0,
    removesLock: flags.lock === 0,
  };
  return { schedule, key: { accessKey, secretKey }, recoveryKey: chosen?.recoveryKey ?? "" };
}

/** Returns what a user would type for this schedule, by the names of the flags. Defaults and keys are left out. */
export function scheduleWords(view: ScheduleView): Readonly<Record<string, string | true>> {
  const { all, vms, cluster, minutes, zone, to, local, endpoint, region, encrypt, parallel, bandwidthMib, test } = view;
  const keep = formatKeep(view.keep ?? {});
  const words = {
    vms: all ? "all" : vms.join(","),
    project: view.project,
    cluster,
    at: formatDayTimes(minutes),
    zone,
    to,
    local,
    endpoint,
    region,
    keep: keep !== "all" && keep,
    encrypt,
    parallel: parallel > 0 && String(parallel),
    bandwidth: bandwidthMib > 0 && `${bandwidthMib}MiB`,
    test,
    lock: view.lockDays > 0 && `${view.lockDays}d`,
  };
  return Object.fromEntries(Object.entries(words).flatMap(([flag, word]) => (word ? [[flag, word]] : [])));
}
