/** The small dialogs about a workload. */

import { useState } from "preact/hooks";
import type { ListRow, WorkloadPage } from "../page-data.ts";
import { hrefOf, nouns } from "../sentence.ts";
import { useShell } from "./action.ts";
import { go } from "./address.ts";
import { CallDialog, CloseButton, Dialog, Field, useForm } from "./dialog.tsx";
import { ChangeButton, Command } from "./parts.tsx";

export const serviceOf = ({ kind }: Pick<ListRow, "kind">): string =>
  ({ vm: "Vm", service: "Service", task: "Task" })[kind];

export function MoreDialog({ page: { row, desired, group } }: { page: WorkloadPage }) {
  const { open, action } = useShell();
  const { name } = row;
  const act =
    (call: string, more = {}) =>
    (): void => (open(null), void action.run(call, { name, ...more }));
  return (
    <Dialog title={`More for ${name}`}>
      <div class="menu">
        {desired === "paused" && <ChangeButton onClick={act("Vm.Resume")}>Resume</ChangeButton>}
        {desired === "running" && group === "running" && <ChangeButton onClick={act("Vm.Pause")}>Pause</ChangeButton>}
        {group !== "stopped" && <ChangeButton onClick={act("Vm.Stop", { force: true })}>Power off</ChangeButton>}
        {row.disk && <ChangeButton onClick={() => open(<SnapshotDialog name={name} />)}>Snapshot…</ChangeButton>}
        <ChangeButton onClick={() => open(<RenameDialog name={name} />)}>Rename…</ChangeButton>
        <ChangeButton onClick={() => open(<DeleteDialog row={row} />)}>Delete…</ChangeButton>
      </div>
      <p class="quiet">Clones and backups are made in a terminal:</p>
      <Command words={["vm", "clone", name, "NEW-NAME"]} />
      <Command words={["vm", "backup", name, "FILE"]} />
      <div class="bar">
        <CloseButton label="Close" />
      </div>
    </Dialog>
  );
}

export function DeleteDialog({ row }: { row: ListRow }) {
  const { kind, name, disk } = row;
  const verb = kind === "vm" ? "Delete" : "Remove";
  return (
    <CallDialog
      title={`${verb} ${nouns[kind]} ${name}`}
      button={verb}
      call={`${serviceOf(row)}.${verb}`}
      fields={{ name }}
      confirm={name}
      command={[kind, verb.toLowerCase(), name]}
      onDone={() => go(`/${kind}s`)}
    >
      <p>
        {disk ? `Its disks of ${disk} and their snapshots are deleted with it.` : "Its output is deleted with it."} This
        cannot be undone.
      </p>
    </CallDialog>
  );
}

export function WithoutDiskDialog({ name }: { name: string }) {
  return (
    <CallDialog
      title={`Start ${name} without its disk`}
      button="Start without disk"
      call="Vm.Start"
      fields={{ name, acceptDataLoss: true }}
      confirm={name}
      command={["vm", "start", name, "--accept-data-loss"]}
    >
      <p>
        {name} starts on another worker, from its latest older copy or with an empty disk. It lacks what it has written
        since. If its worker can come back, wait for that.
      </p>
    </CallDialog>
  );
}

function RenameDialog({ name }: { name: string }) {
  const [newName, setName] = useState("");
  return (
    <CallDialog
      title={`Rename ${name}`}
      button="Rename"
      call="Vm.Rename"
      fields={{ name, newName }}
      isReady={newName !== ""}
      command={["vm", "rename", name, newName || "NEW-NAME"]}
      onDone={() => go(hrefOf("vm", newName))}
    >
      <Field label="New name" value={newName} onInput={setName} />
      <p class="quiet">Only a stopped VM can get another name.</p>
    </CallDialog>
  );
}

export function DiskDialog({ name }: { name: string }) {
  const [{ disk = "", size = "" }, field] = useForm({});
  return (
    <CallDialog
      title={`Add a disk to ${name}`}
      button="Add disk"
      call="Vm.CreateVolume"
      fields={{ name, disk, size }}
      isReady={disk !== "" && size !== ""}
      command={["volume", "create", name, disk || "DISK", "--size", size.replaceAll(" ", "") || "SIZE"]}
    >
      <div class="fields">
        <Field label="Name" placeholder="data" {...field("disk")} />
        <Field label="Size" placeholder="20 GiB" {...field("size")} />
      </div>
    </CallDialog>
  );
}

function SnapshotDialog({ name }: { name: string }) {
  const [snapshot, setSnapshot] = useState("");
  return (
    <CallDialog
      title={`Snapshot of ${name}`}
      button="Create snapshot"
      call="Vm.ChangeSnapshot"
      fields={{ name, snapshot }}
      isReady={snapshot !== ""}
      command={["snapshot", "create", name, snapshot || "SNAPSHOT"]}
    >
      <Field label="Name of the snapshot" value={snapshot} onInput={setSnapshot} />
    </CallDialog>
  );
}

export function OldSnapshotDialog({
  name,
  snapshot,
  action,
}: {
  name: string;
  snapshot: string;
  action: "restore" | "delete";
}) {
  const button = action === "restore" ? "Restore" : "Delete";
  return (
    <CallDialog
      title={`${button} snapshot ${snapshot} of ${name}`}
      button={button}
      call="Vm.ChangeSnapshot"
      fields={{ name, snapshot, action }}
      confirm={snapshot}
      command={["snapshot", action, name, snapshot]}
    >
      <p>
        {action === "restore"
          ? `The disks of ${name} get the content of the snapshot. The VM must be stopped.`
          : "This cannot be undone."}
      </p>
    </CallDialog>
  );
}
