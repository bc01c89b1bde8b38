/** The calls of the pages about backups. Workers read the targets: this process has neither shares nor keys. */

import { listBackups } from "../../client/backups/backup-list.ts";
import { UserError } from "../../base/errors.ts";
import { scheduleFlags, scheduleRequestOf } from "../../client/settings/schedule-flags.ts";
import { parseName } from "../../client/values/name.ts";
import { backupsData, filesData, restoreRow } from "../views/backup-rows.ts";
import { type Call, type CallParts, warningsOf } from "./call.ts";
import type { Fields } from "./fields.ts";
import { flagsIn } from "./form-flags.ts";
import type { ScheduleNotice } from "../cluster-data.ts";

/** Up to three workers are asked for a target, and each waits 20 s for it. */
const targetMs = 75_000;
/** No key of a backup has this prefix, so the answer has only the schedules. */
const onlySchedules = { prefix: "/" };

const scheduleIn = (fields: Fields, name = "schedule"): string => parseName(fields.text(name), "schedule");
const vmIn = (fields: Fields): string => (fields.text("vm") === "" ? "" : parseName(fields.text("vm"), "VM"));

/** Without keys, those of the schedule stay. The answer has the recovery key, if the cluster has just made one. */
async function setSchedule({ fields, write }: CallParts): Promise<ScheduleNotice> {
  const name = scheduleIn(fields, "name");
  // A relative path would be resolved in the directory of this process, which means nothing to a worker.
  if (!/^(?:\/[^/]|s3:)/i.test(fields.text("to").trim()))
    throw new UserError("INVALID_ARGUMENT", "the target is neither an absolute path nor an S3 URL", {
      next: "Give the path at which all workers have mounted a share, such as /mnt/backups, or s3://BUCKET/PREFIX.",
    });
  const key = { accessKey: fields.text("access-key").trim(), secretKey: fields.text("secret-key").trim() };
  const wanted = scheduleRequestOf(await flagsIn(fields, scheduleFlags), key);
  const { recoveryKey, notes } = await write((daemon, request, options) =>
    daemon.cluster.setSchedule({ request, name, ...wanted, expected: fields.expected }, options),
  );
  return { recoveryKey, ...warningsOf(notes) };
}

async function restore({ fields, write }: CallParts): Promise<object> {
  const inPlace = fields.flag("inPlace");
  if (inPlace) fields.requireConfirmed("name");
  const asked = {
    schedule: scheduleIn(fields),
    file: fields.text("file"),
    worker: fields.text("worker"),
    name: parseName(fields.text("name"), "VM"),
    inPlace,
    expectedUuid: inPlace ? fields.expected.uuid : "",
    start: fields.flag("start"),
  };
  const begun = await write(
    (daemon, request, options) => daemon.cluster.restoreBackup({ ...asked, request }, options),
    {
      defaultMs: targetMs,
    },
  );
  return restoreRow(begun);
}

async function projectOf(session: CallParts["session"], name: string): Promise<string> {
  const { vm } = await session.read((daemon, options) => daemon.vm.get({ name }, options));
  return vm?.settings?.project ?? "";
}

export const backupCalls: Readonly<Record<string, Call>> = {
  "Backup.Rows": {
    is: "read",
    run: async ({ fields, session }) => backupsData(await listBackups(session, {}), fields.count("from")),
  },
  "Backup.Schedules": {
    is: "read",
    async run({ fields, session }) {
      const { schedules } = await listBackups(session, onlySchedules);
      const vm = vmIn(fields);
      const own = schedules.some(({ project }) => project !== "") ? await projectOf(session, vm) : "";
      return schedules
        .filter(({ all, project, vms }) => all || (own !== "" && project === own) || vms.includes(vm))
        .map(({ name, to, version }) => ({ name, to, version }));
    },
  },
  "Backup.Vms": { is: "read", run: async ({ workloads }) => [...workloads.vm.all].map(({ view }) => view.name) },
  "Backup.Files": {
    is: "read",
    async run({ fields, session, workloads }) {
      const asked = { schedule: scheduleIn(fields), vm: vmIn(fields), after: fields.text("after") };
      const found = await session.once((daemon, options) => daemon.cluster.listBackupFiles(asked, options), targetMs);
      return filesData(asked.schedule, found, (name) => workloads.vm.get(name)?.view.uuid);
    },
  },
  "Backup.Restores": {
    is: "read",
    run: async ({ session }) =>
      (await session.read((daemon, options) => daemon.cluster.listRestores({}, options))).restores.map(restoreRow),
  },
  "Backup.Run": {
    is: "write",
    run: ({ fields, write }) => {
      const asked = { name: scheduleIn(fields), vm: vmIn(fields), expected: fields.expected };
      return write((daemon, request, options) => daemon.cluster.runSchedule({ ...asked, request }, options));
    },
  },
  "Backup.Restore": { is: "write", run: restore },
  "Schedule.Set": { is: "write", may: "admin", run: setSchedule },
  "Schedule.Remove": {
    is: "write",
    may: "admin",
    run: ({ fields, write }) => {
      fields.requireConfirmed("name");
      const name = scheduleIn(fields, "name");
      // The dialog names the key, and the user has typed the name.
      const removal = { name, forgetsKey: true, expected: fields.expected };
      return write((daemon, request, options) => daemon.cluster.removeSchedule({ request, ...removal }, options));
    },
  },
};
