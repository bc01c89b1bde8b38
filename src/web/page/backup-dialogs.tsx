/** The dialogs that make and restore backups. */

import { useState } from "preact/hooks";
import type { FileRow, ScheduleRow } from "../cluster-data.ts";
import { go } from "./address.ts";
import { Read } from "./cluster-parts.tsx";
import { CallDialog, Check, Field, Option } from "./dialog.tsx";
import { useRead } from "./read.ts";
import type { Shown } from "../page-data.ts";

export function RunDialog({ schedule: { name, version, covers, target, keeps } }: { schedule: ScheduleRow }) {
  return (
    <CallDialog
      title={`Run schedule ${name} now`}
      button="Run"
      call="Backup.Run"
      fields={{ schedule: name, version }}
      command={["backup", "run", name]}
    >
      <dl>
        <dt>Backs up</dt>
        <dd>{covers}</dd>
        <dt>To</dt>
        <dd>{target}</dd>
        <dt>Then keeps</dt>
        <dd>{keeps}</dd>
      </dl>
    </CallDialog>
  );
}

export function BackUpDialog({ name: vm, uuid }: Shown) {
  const read = useRead<readonly Record<"name" | "to" | "version", string>[]>("Backup.Schedules", { vm });
  const [chosen, choose] = useState("");
  const schedule = chosen || (read.value?.[0]?.name ?? "");
  return (
    <CallDialog
      title={`Back up ${vm}`}
      button="Back up"
      call="Backup.Run"
      fields={{ schedule, vm, uuid, version: read.value?.find(({ name }) => name === schedule)?.version }}
      isReady={schedule !== ""}
      command={["backup", "run", schedule || "SCHEDULE", "--vm", vm]}
      onDone={() => go("/backups")}
    >
      <Read read={read} loading="Reading the schedules…">
        {(schedules) =>
          schedules.length === 0 ? (
            <p>
              A backup goes to the target of a schedule, and no schedule has {vm}. An admin can add it under{" "}
              <a href="/backups">Backups</a>.
            </p>
          ) : (
            <>
              <fieldset>
                <legend>To the target of the schedule</legend>
                {schedules.map(({ name, to }) => (
                  <Option group="schedule" isChosen={name === schedule} onChoose={() => choose(name)}>
                    {name} <span class="why">{to}</span>
                  </Option>
                ))}
              </fieldset>
              <p class="quiet">The VM keeps running. The schedule keeps and deletes this backup like its others.</p>
            </>
          )
        }
      </Read>
    </CallDialog>
  );
}

export function RestoreDialog({ schedule, file, taken }: { schedule: string; file: FileRow; taken: string }) {
  const { vm, presentName, presentUuid, words, worker } = file;
  const [newName, setName] = useState(presentName === "" ? vm : `${vm.slice(0, 50)}-restored`);
  const [inPlace, setInPlace] = useState(false);
  const [start, setStart] = useState(false);
  const name = inPlace ? presentName : newName;
  const flags = ["--name", name || "NAME", ...(inPlace ? ["--in-place"] : []), ...(start ? ["--start"] : [])];
  return (
    <CallDialog
      title={`Restore ${vm} of ${taken}`}
      button="Restore"
      call="Backup.Restore"
      isReady={name !== ""}
      {...(inPlace && { confirm: name })}
      fields={{ schedule, file: file.file, worker, name, inPlace, start, uuid: presentUuid }}
      command={["vm", "restore", ...words, ...flags]}
      onDone={() => go("/backups")}
    >
      {presentName !== "" && (
        <fieldset>
          <legend>Restore it</legend>
          <Option group="place" isChosen={!inPlace} onChoose={() => setInPlace(false)}>
            As a new VM <span class="why">It lacks the addresses and ports that the original has.</span>
          </Option>
          <Option group="place" isChosen={inPlace} onChoose={() => setInPlace(true)}>
            Over the disks of {presentName}
            <span class="why">
              The VM must be stopped. It keeps its settings, and its present content becomes a snapshot.
            </span>
          </Option>
        </fieldset>
      )}
      {!inPlace && <Field label="Name of the new VM" value={newName} onInput={setName} />}
      <Check label="Start it afterwards" isChecked={start} onChange={setStart} />
    </CallDialog>
  );
}
