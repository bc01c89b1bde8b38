/** The dialog that creates or changes a schedule of backups. It never gets the stored keys of a schedule. */

import { useState } from "preact/hooks";
import { scheduleLimits } from "../../core/state-machine/model/disks/schedule-limits.ts";
import type { ScheduleRow, ScheduleNotice } from "../cluster-data.ts";
import { useShell } from "./action.ts";
import { asCheck, flagWords, Secret, Unread } from "./cluster-parts.tsx";
import { CallDialog, Check, CloseButton, Dialog, Field, SizeField, useForm, Warnings } from "./dialog.tsx";
import { useRead } from "./read.ts";

type FieldOf = ReturnType<typeof useForm>[1];

const switches = ["cluster", "local", "encrypt"];
const mostChoices = 60;

function firstValues(): Record<string, string> {
  return { vms: "all", at: "02:00", zone: Intl.DateTimeFormat().resolvedOptions().timeZone, keep: "7d,4w" };
}

export function ScheduleDialog({ schedule }: { schedule?: ScheduleRow }) {
  const { open } = useShell();
  const [values, field] = useForm(schedule?.form ?? firstValues());
  const {
    name: typed = "",
    "access-key": access = "",
    "secret-key": secret = "",
    local,
    endpoint,
    region,
    lock: typedLock = "",
    ...common
  } = values;
  const name = schedule?.name ?? typed;
  const isNew = schedule === undefined;
  const to = values["to"] ?? "";
  const isS3 = /^\s*s3:/i.test(to);
  // A request without a lock keeps the stored one, so an emptied field must say `none`.
  const lock = (isS3 && typedLock.trim()) || (schedule?.form["lock"] === undefined ? "" : "none");
  const flags = { ...common, ...(isS3 ? { endpoint, region } : { local }), lock };
  const keys = isS3 ? { "access-key": access, "secret-key": secret } : {};
  return (
    <CallDialog<ScheduleNotice>
      title={isNew ? "Create a schedule" : `Change schedule ${name}`}
      button={isNew ? "Create" : "Change"}
      call="Schedule.Set"
      needs="admin"
      fields={{ name, ...flags, ...keys, isNew, version: schedule?.version }}
      isReady={name !== "" && to !== "" && Boolean(values["vms"] || values["project"] || values["cluster"])}
      command={["backup", "schedule", name || "NAME", ...flagWords({ ...flags, to: to || "TARGET" }, { switches })]}
      showsNotice={({ recoveryKey }) => recoveryKey !== ""}
      onDone={(made) => made.recoveryKey !== "" && open(<KeyDialog name={name} {...made} />)}
    >
      <div class="fields">
        {isNew && <Field label="Name" {...field("name")} />}
        <Field label="Daily at" {...field("at")} />
        <Field label="Time zone" {...field("zone")} />
      </div>
      <Subjects field={field} />
      <Field
        label="Target"
        hint="A directory that all workers have mounted, or s3://BUCKET/PREFIX."
        placeholder="/mnt/backups"
        {...field("to")}
      />
      {isS3 ? (
        <S3Fields field={field} hasKey={Boolean(endpoint) && endpoint === schedule?.form["endpoint"]} />
      ) : (
        <Check label="The directory is on a disk of each worker" {...asCheck(field("local"))} />
      )}
      <Keeping field={field} isEncrypted={schedule?.form["encrypt"] !== undefined} />
    </CallDialog>
  );
}

function Keeping({ field, isEncrypted }: { field: FieldOf; isEncrypted: boolean }) {
  const hint = "3: the latest three of each VM. 7d,4w,12m,2y: one for each of these days, weeks, months and years.";
  const tests = [
    { value: "", label: "never" },
    { value: "weekly", label: "weekly" },
  ];
  return (
    <>
      <Field label="Keep" placeholder="all" hint={hint} {...field("keep")} />
      {isEncrypted ? (
        <p class="quiet">Its backups are encrypted. The schedule keeps its key.</p>
      ) : (
        <Check label="Encrypt the backups" {...asCheck(field("encrypt"))} />
      )}
      <details>
        <summary>Limits and tests</summary>
        <div class="fields">
          <Field
            label="Workers at a time"
            placeholder={String(scheduleLimits.defaultParallel)}
            {...field("parallel")}
          />
          <SizeField label="Per second and worker" unit="MiB" placeholder="no limit" {...field("bandwidth")} />
          <Field label="Boot a copy of each VM" options={tests} {...field("test")} />
        </div>
      </details>
    </>
  );
}

function KeyDialog({ name, recoveryKey, ...notice }: ScheduleNotice & { name: string }) {
  return (
    <Dialog title={`Recovery key of ${name}`} showsSecret>
      <p>
        <b>Keep this key outside the cluster and the target.</b> The web console shows it only now. If the cluster is
        lost, nothing can be restored without it.
      </p>
      <Secret label="Recovery key" text={recoveryKey} />
      <Warnings {...notice} />
      <div class="bar">
        <CloseButton label="I have saved it" />
      </div>
    </Dialog>
  );
}

function Subjects({ field }: { field: FieldOf }) {
  const { value, onInput } = field("vms");
  const isAll = value === "all";
  const [filter, setFilter] = useState("");
  const read = useRead<readonly string[]>("Backup.Vms", isAll ? null : {}, 10_000);
  const present = read.value ?? [];
  const chosen = isAll ? [] : value.split(",").filter(Boolean);
  const names = [...new Set([...chosen, ...present])].sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const shown = names.filter((name) => name.includes(filter.trim())).slice(0, mostChoices);
  const choose = (name: string) => (isChosen: boolean) =>
    onInput((isChosen ? [...chosen, name] : chosen.filter((other) => other !== name)).join());
  const chooseAll = (all: boolean): void => {
    onInput(all ? "all" : "");
    if (all) field("project").onInput("");
  };
  return (
    <fieldset class="subjects">
      <legend>Backs up</legend>
      <div class="checks">
        <Check label="All VMs" isChecked={isAll} onChange={chooseAll} />
        <Check label="The cluster state" {...asCheck(field("cluster"))} />
      </div>
      {!isAll && <Field label="Every VM of the project" placeholder="none" {...field("project")} />}
      {!isAll && names.length > mostChoices && <Field label="Find a VM" value={filter} onInput={setFilter} />}
      {!isAll && (
        <div class="checks">
          {shown.map((name) => (
            <Check key={name} label={name} isChecked={chosen.includes(name)} onChange={choose(name)} />
          ))}
        </div>
      )}
      <Unread error={read.error} what="the VMs" />
    </fieldset>
  );
}

function S3Fields({ field, hasKey }: { field: FieldOf; hasKey: boolean }) {
  const placeholder = hasKey ? "unchanged" : "";
  return (
    <>
      <div class="fields">
        <Field label="Endpoint" placeholder="https://s3.example.org" {...field("endpoint")} />
        <Field label="Region" placeholder="us-east-1" {...field("region")} />
      </div>
      <div class="fields">
        <Field label="Access key" placeholder={placeholder} {...field("access-key")} />
        <Field label="Secret key" isSecret placeholder={placeholder} {...field("secret-key")} />
      </div>
      <Field
        label="Lock"
        placeholder="none"
        hint={`Such as 30d, at most ${scheduleLimits.mostLockDays}d; the bucket needs Object Lock. Nobody can undo a lock: the kept backups cannot be deleted for this time after each run.`}
        {...field("lock")}
      />
    </>
  );
}
