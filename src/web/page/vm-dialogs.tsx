/** The small dialogs about a workload. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { ListRow, WorkloadPage, Shown } from "../page-data.ts";
import { hrefOf, nouns } from "../sentence.ts";
import { useShell } from "./action.ts";
import { go } from "./address.ts";
import { BackUpDialog } from "./backup-dialogs.tsx";
import { CallDialog, Check, Field, SizeField, useForm } from "./dialog.tsx";
import { watchJobs } from "./jobs.tsx";
import { Menu, type MenuItem } from "./menu.tsx";
import { useRead } from "./read.ts";

export const serviceOf = ({ kind }: Pick<ListRow, "kind">): string =>
  ({ vm: "Vm", service: "Service", task: "Task" })[kind];

export function MoreMenu({ page: { row, desired, group, mayHaveCd } }: { page: WorkloadPage }) {
  const { open, action } = useShell();
  const { name, uuid } = row;
  const vm = { name, uuid };
  const calling = (label: string): MenuItem => ({ label, onChoose: () => void action.run(`Vm.${label}`, vm) });
  const opening = (label: string, dialog: ComponentChildren): MenuItem => ({ label, onChoose: () => open(dialog) });
  const running = [
    ...(desired === "paused" ? [calling("Resume")] : []),
    ...(desired === "running" && group === "running" ? [calling("Pause")] : []),
    ...(mayHaveCd ? [opening("Boot from CD…", <BootCdDialog {...vm} isOff={group === "stopped"} />)] : []),
  ];
  const keeping = [
    ...(row.disk ? [opening("Snapshot…", <SnapshotDialog {...vm} />)] : []),
    opening("Back up…", <BackUpDialog {...vm} />),
    opening("Clone…", <CloneDialog {...vm} />),
    opening("Rename…", <RenameDialog {...vm} />),
  ];
  const losing = [
    ...(group === "stopped" ? [] : [opening("Power off…", <PowerOffDialog {...vm} />)]),
    opening("Delete…", <DeleteDialog row={row} />),
  ];
  return <Menu label="More" groups={[running, keeping, losing.map((item) => ({ ...item, isDangerous: true }))]} />;
}

function BootCdDialog({ name, uuid, isOff }: Shown & { isOff: boolean }) {
  const [force, setForce] = useState(false);
  return (
    <CallDialog
      title={`Boot ${name} from its CD`}
      button="Boot from CD"
      call="Vm.Restart"
      fields={{ name, uuid, force, boot: "cdrom" }}
      command={["vm", "restart", name, "--boot", "cdrom", ...(force ? ["--force"] : [])]}
    >
      <p>
        {isOff ? `${name} starts` : `${name} shuts down, and starts`} from the CD of its settings, or else from its
        installer. Its next start uses the disk again.
      </p>
      {!isOff && <Check label="Power off instead of a shutdown" isChecked={force} onChange={setForce} />}
    </CallDialog>
  );
}

function PowerOffDialog({ name, uuid }: Shown) {
  return (
    <CallDialog
      title={`Power off ${name}`}
      button="Power off"
      call="Vm.Stop"
      isDangerous={true}
      fields={{ name, uuid, force: true }}
      command={["vm", "kill", name]}
    >
      <p>This is like pulling the plug. Data that the guest has not written to its disk is lost.</p>
    </CallDialog>
  );
}

export function CancelTaskDialog({ name, uuid }: Shown) {
  return (
    <CallDialog
      title={`Cancel the task ${name}`}
      button="End the task"
      call="Task.Cancel"
      isDangerous={true}
      fields={{ name, uuid }}
      command={["task", "cancel", name]}
    >
      <p>Its program ends before it is done, and does not start again.</p>
    </CallDialog>
  );
}

export function WorkerField(props: { label: string; value: string; onInput: (name: string) => void }) {
  const { value, error } = useRead<readonly string[]>("Vm.Workers", {}, 5_000);
  const hint = error === null ? undefined : `The workers cannot be read: ${error.message}.`;
  return <Field {...props} hint={hint} options={[{ value: "", label: "the one that fits best" }, ...(value ?? [])]} />;
}

function CloneDialog({ name, uuid }: Shown) {
  const [{ newName = "", node = "" }, field] = useForm({});
  const [start, setStart] = useState(false);
  const [runUserData, setRunUserData] = useState(false);
  const flags = [
    ...(node ? ["--node", node] : []),
    ...(start ? ["--start"] : []),
    ...(runUserData ? ["--run-user-data"] : []),
  ];
  return (
    <CallDialog
      title={`Clone ${name}`}
      button="Clone"
      call="Vm.Clone"
      isReady={newName !== ""}
      onDone={watchJobs}
      fields={{ name, uuid, newName, node, start, runUserData }}
      command={["vm", "clone", name, newName || "NEW-NAME", ...flags]}
    >
      <p>
        The new VM gets the settings of {name} and a copy of its disks. {name} is not stopped. Fixed addresses, devices
        and ports that are taken are left out.
      </p>
      <div class="fields">
        <Field label="Name of the new VM" {...field("newName")} />
        <WorkerField label="Worker" {...field("node")} />
      </div>
      <Check label="Start it" isChecked={start} onChange={setStart} />
      <Check label="Run the user data of cloud-init again" isChecked={runUserData} onChange={setRunUserData} />
    </CallDialog>
  );
}

export function DeleteDialog({ row }: { row: ListRow }) {
  const { kind, name, uuid, disk } = row;
  const verb = kind === "vm" ? "Delete" : "Remove";
  return (
    <CallDialog
      title={`${verb} ${nouns[kind]} ${name}`}
      button={verb}
      call={`${serviceOf(row)}.${verb}`}
      fields={{ name, uuid }}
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

export function WithoutDiskDialog({ name, uuid }: Shown) {
  return (
    <CallDialog
      title={`Start ${name} without its disk`}
      button="Start without disk"
      call="Vm.Start"
      fields={{ name, uuid, acceptDataLoss: true }}
      confirm={name}
      command={["vm", "start", name, "--accept-data-loss"]}
    >
      <p>
        {name} starts on another worker, from the newest copy that can be reached, or else with an empty disk. It lacks
        what it has written since. If its worker can come back, wait for that.
      </p>
    </CallDialog>
  );
}

function RenameDialog({ name, uuid }: Shown) {
  const [newName, setName] = useState("");
  return (
    <CallDialog
      title={`Rename ${name}`}
      button="Rename"
      call="Vm.Rename"
      fields={{ name, uuid, newName }}
      isReady={newName !== ""}
      command={["vm", "rename", name, newName || "NEW-NAME"]}
      onDone={() => go(hrefOf("vm", newName))}
    >
      <Field label="New name" value={newName} onInput={setName} />
      <p class="quiet">Only a stopped VM can get another name.</p>
    </CallDialog>
  );
}

export function DiskDialog({ name, uuid }: Shown) {
  const [{ disk = "", size = "" }, field] = useForm({});
  return (
    <CallDialog
      title={`Add a disk to ${name}`}
      button="Add disk"
      call="Vm.CreateVolume"
      fields={{ name, uuid, disk, size }}
      isReady={disk !== "" && size !== ""}
      command={["volume", "create", name, disk || "DISK", "--size", size || "SIZE"]}
    >
      <div class="fields">
        <Field label="Name" placeholder="data" {...field("disk")} />
        <SizeField label="Size" unit="GiB" {...field("size")} />
      </div>
    </CallDialog>
  );
}

function SnapshotDialog({ name, uuid }: Shown) {
  const [snapshot, setSnapshot] = useState("");
  return (
    <CallDialog
      title={`Snapshot of ${name}`}
      button="Create snapshot"
      call="Vm.ChangeSnapshot"
      fields={{ name, uuid, snapshot }}
      isReady={snapshot !== ""}
      command={["snapshot", "create", name, snapshot || "SNAPSHOT"]}
    >
      <Field label="Name of the snapshot" value={snapshot} onInput={setSnapshot} />
    </CallDialog>
  );
}

interface OldSnapshotProps {
  readonly vm: Shown;
  readonly of: WorkloadPage["snapshots"][number];
  readonly action: "restore" | "delete";
}

export function OldSnapshotDialog({ vm: { name, uuid }, of, action }: OldSnapshotProps) {
  const { name: snapshot, createdMs, effects } = of;
  const button = action === "restore" ? "Restore" : "Delete";
  return (
    <CallDialog
      title={`${button} snapshot ${snapshot} of ${name}`}
      button={button}
      call="Vm.ChangeSnapshot"
      fields={{ name, uuid, snapshot, createdMs, action }}
      confirm={snapshot}
      command={["snapshot", action, name, snapshot]}
    >
      <p>
        {action === "restore"
          ? `The disks of ${name} get the content of the snapshot. What they have now becomes a new snapshot. The VM must be stopped.`
          : "This cannot be undone."}
      </p>
      {action === "restore" && effects.map((effect) => <p>{effect}</p>)}
    </CallDialog>
  );
}
