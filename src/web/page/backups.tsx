/** The pages about backups: the schedules with the latest backup of each VM, and the files of one schedule. */

import { useState } from "preact/hooks";
import type { BackupsData, FileRow, FilesData, LatestBackup, RestoreRow, ScheduleRow } from "../cluster-data.ts";
import { hrefOf } from "../sentence.ts";
import { queried, withQuery } from "./address.ts";
import { RestoreDialog, RunDialog } from "./backup-dialogs.tsx";
import { Opener, Read, Removal, Rows, Unread } from "./cluster-parts.tsx";
import { Heading, Pager, Prose, StateWord, timeText } from "./parts.tsx";
import { useRead, useOnce } from "./read.ts";
import { ScheduleDialog } from "./schedule-dialog.tsx";

const filesHref = (schedule: string, vm = ""): string => `/backups/${schedule}${vm === "" ? "" : `?vm=${vm}`}`;
const clusterState = "Cluster state";

/** Formats a time, with the year if it is not the current one, because backups are kept for years. */
function dateText(timeMs: number): string {
  const year = new Date(timeMs).getFullYear();
  return year === new Date().getFullYear() ? timeText(timeMs) : `${year} ${timeText(timeMs)}`;
}

const scheduleColumns = [
  { title: "Schedule", cell: ({ name }: ScheduleRow) => <b>{name}</b> },
  { title: "Backs up", cell: ({ covers }: ScheduleRow) => covers },
  {
    title: "Daily at",
    class: "times",
    cell: ({ times, nextRunMs }: ScheduleRow) => (
      <>
        {times} <span class="why">next: {timeText(nextRunMs).slice(0, -3)}, your time</span>
      </>
    ),
  },
  {
    title: "Target",
    cell: ({ target, keeps }: ScheduleRow) => (
      <>
        {target} <span class="why">keeps {keeps}</span>
      </>
    ),
  },
];

const scheduleActions = (schedule: ScheduleRow) => {
  const { name } = schedule;
  return (
    <>
      <a class="button small" href={filesHref(name)} aria-label={`Backups of ${name}`} data-row>
        Backups
      </a>
      <Opener text="Run" of={name} needs="cluster" dialog={<RunDialog schedule={schedule} />} />
      <Opener text="Change" of={name} dialog={<ScheduleDialog schedule={schedule} />} />
      <Removal verb="Remove" noun="schedule" topic="backup" of={schedule} call="Schedule.Remove">
        No further backups are made. Its files stay in the target, but this page lists only the files of schedules.
        {"encrypt" in schedule.form &&
          " The cluster forgets its key: without the recovery key, no backup can be restored."}
      </Removal>
    </>
  );
};

const latestColumns = [
  { title: "VM", cell: ({ vm }: LatestBackup) => (vm === "" ? clusterState : <a href={hrefOf("vm", vm)}>{vm}</a>) },
  { title: "Schedule", cell: ({ schedule }: LatestBackup) => schedule },
  { title: "State", cell: ({ state }: LatestBackup) => <StateWord state={state} /> },
  {
    title: "Last good",
    class: "whole",
    cell: ({ takenMs, lockedUntilMs }: LatestBackup) => (
      <>
        {takenMs === 0 ? "none" : dateText(takenMs)}
        {lockedUntilMs !== undefined && <span class="why">locked until {dateText(lockedUntilMs)}</span>}
      </>
    ),
  },
  { title: "Size", class: "number", cell: ({ size }: LatestBackup) => size || "–" },
];

const latestActions = ({ schedule, vm }: LatestBackup) =>
  vm !== "" && (
    <a class="button small" href={filesHref(schedule, vm)} aria-label={`Backups of ${vm} by ${schedule}`} data-row>
      Backups
    </a>
  );

export function Backups() {
  const read = useRead<BackupsData>("Backup.Rows", { from: Math.max(0, Math.trunc(Number(queried("from"))) || 0) });
  return (
    <>
      <div class="head">
        <div>
          <h1>Backups</h1>
          <p class="lead">Schedules back up running VMs daily. To restore a VM, open its backups.</p>
        </div>
        <Opener text="Create schedule" dialog={<ScheduleDialog />} />
      </div>
      <Restores />
      <Read read={read} loading="Reading the schedules…">
        {({ schedules, warnings, latest, paging }) => (
          <>
            {warnings.map((text) => (
              <p key={text} class="state wait">
                {text}
              </p>
            ))}
            <section>
              <Heading title="Schedules" />
              <Rows
                label="Schedules"
                rows={schedules}
                columns={scheduleColumns}
                actions={scheduleActions}
                keyOf={({ name }) => name}
                empty="There is no schedule, so no VM is backed up."
              />
            </section>
            {schedules.length > 0 && (
              <section>
                <Heading title="Latest backup of each VM" />
                <Rows
                  label="Latest backups"
                  rows={latest}
                  columns={latestColumns}
                  actions={latestActions}
                  keyOf={({ schedule, vm }) => `${schedule}/${vm}`}
                  empty="No schedule has run yet."
                />
                <Pager paging={paging} />
              </section>
            )}
          </>
        )}
      </Read>
    </>
  );
}

const restoreColumns = [
  {
    title: "VM",
    cell: ({ name, state }: RestoreRow) =>
      state.tone === "good" ? <a href={hrefOf("vm", name)}>{name}</a> : <b>{name}</b>,
  },
  {
    title: "State",
    cell: ({ state, notes }: RestoreRow) => (
      <>
        <StateWord state={state} />
        {notes.map((note) => (
          <span class="why indented">
            <Prose text={note} />
          </span>
        ))}
      </>
    ),
  },
  { title: "Begun", cell: ({ begunMs, origin }: RestoreRow) => `${timeText(begunMs)} ${origin}` },
];

/** Number of finished restores that the page shows. */
const endedRestores = 3;

function Restores() {
  const { value, error } = useRead<readonly RestoreRow[]>("Backup.Restores", {});
  const rows = (value ?? []).filter(({ state }, at) => state.tone === "wait" || at < endedRestores);
  if (rows.length === 0) return <Unread error={error} what="the restores" />;
  return (
    <section>
      <Heading title="Restores" />
      <Unread error={error} />
      <Rows label="Restores" rows={rows} keyOf={({ id }) => id} columns={restoreColumns} empty="" />
    </section>
  );
}

function FileOwner({ vm, presentName }: FileRow) {
  if (vm === "") return <>{clusterState}</>;
  const today = presentName === "" ? "not in the cluster" : presentName === vm ? "" : `today ${presentName}`;
  return (
    <>
      <a href={withQuery({ vm, after: "" })}>{vm}</a> <span class="quiet">{today}</span>
    </>
  );
}

const fileColumns = [
  { title: "VM", cell: (file: FileRow) => <FileOwner {...file} /> },
  { title: "Taken", class: "whole", cell: ({ takenMs }: FileRow) => dateText(takenMs) },
  { title: "Size", class: "number", cell: ({ size }: FileRow) => size },
];

export function BackupFiles({ schedule }: { schedule: string }) {
  const vm = queried("vm");
  const after = queried("after");
  const [reads, setReads] = useState(0);
  // Do not poll: each listing starts a process on a worker, and may incur S3 charges.
  const read = useOnce<FilesData>("Backup.Files", { schedule, vm, after, reads });
  return (
    <>
      <div class="head">
        <div>
          <h1>Backups of {vm || schedule}</h1>
          <p class="lead">
            {vm === "" ? (
              "In the target of this schedule"
            ) : (
              <>
                By the schedule <a href={filesHref(schedule)}>{schedule}</a>
              </>
            )}
            , the newest first. A small file has only the changes since the one before, and restores the whole VM.
          </p>
        </div>
        <button onClick={() => setReads(reads + 1)}>Refresh</button>
      </div>
      <section>
        <Read read={read} loading="A worker reads the target…">
          {(data) => <Files schedule={schedule} data={data} />}
        </Read>
      </section>
    </>
  );
}

function Files({ schedule, data: { files, older, failures } }: { schedule: string; data: FilesData }) {
  const actions = (file: FileRow) =>
    file.vm !== "" && (
      <Opener
        text="Restore"
        of={`${file.vm} of ${dateText(file.takenMs)}`}
        needs="change"
        dialog={<RestoreDialog schedule={schedule} file={file} taken={dateText(file.takenMs)} />}
      />
    );
  return (
    <>
      {failures.map((failure) => (
        <p class="state wait unread">
          <Prose text={failure} />
        </p>
      ))}
      <Rows
        label="Files"
        rows={files}
        keyOf={({ file }) => file}
        columns={fileColumns}
        actions={actions}
        empty={
          failures.length === 0
            ? "There is no backup."
            : "No backup is known, because a part of the target cannot be read."
        }
      />
      <nav class="bar paging" aria-label="Rows">
        {queried("after") !== "" && <a href={withQuery({ after: "" })}>Newest</a>}
        {older !== "" && <a href={withQuery({ after: older })}>Older</a>}
      </nav>
    </>
  );
}
