/** The dialogs that create, change and move a VM. Each shows what would happen before it happens. */

import { useEffect, useState } from "preact/hooks";
import type { PlanData, WorkloadPage } from "../page-data.ts";
import { asSentence, hrefOf } from "../sentence.ts";
import { go } from "./address.ts";
import { CallDialog, Field, Option, useForm } from "./dialog.tsx";
import { Prose } from "./parts.tsx";
import { call } from "./server.ts";

const policies = ["never", "on-failure", "always"];
const repeated = ["publish", "label", "network"];
const defaults: Readonly<Record<string, string>> = {
  image: "default",
  driver: "qemu",
  cpus: "1",
  restart: "never",
  replicas: "1",
};

/** Asks again after each change of the fields, and every two seconds. */
function usePlan(fields: object | null): PlanData | null {
  const [plan, setPlan] = useState<PlanData | null>(null);
  useEffect(() => {
    if (fields === null) return setPlan(null);
    let isCurrent = true;
    const ask = async (): Promise<void> => {
      const outcome = await call<PlanData>("Vm.Plan", fields);
      if (!isCurrent) return;
      setPlan("value" in outcome ? outcome.value : { workers: [], notes: [], refusal: outcome.error.message });
      timer = setTimeout(ask, 2_000);
    };
    let timer = setTimeout(ask, 120);
    return () => ((isCurrent = false), clearTimeout(timer));
  }, [JSON.stringify(fields)]);
  return plan;
}

function flagWords(values: Readonly<Record<string, string>>): string[] {
  return Object.entries(values).flatMap(([flag, text]) => {
    if (text.trim() === "") return ["--unset", flag];
    // The command takes the key from a file.
    const words = flag === "ssh-key" ? ["KEY.pub"] : repeated.includes(flag) ? text.trim().split(/\s+/) : [text];
    return words.flatMap((word) => [
      `--${flag}`,
      flag === "memory" || flag === "disk" ? word.replaceAll(" ", "") : word,
    ]);
  });
}

function PlanNotes({ plan }: { plan: PlanData | null }) {
  if (plan === null || (plan.refusal === "" && plan.notes.length === 0)) return null;
  return (
    <div class="outcome" role="status">
      {plan.refusal && (
        <p class="state bad">
          <Prose text={asSentence(plan.refusal)} />
        </p>
      )}
      {plan.notes.map((note) => (
        <p class="quiet">
          <Prose text={asSentence(note)} />
        </p>
      ))}
    </div>
  );
}

function WorkerChoice(props: {
  title: string;
  workers: PlanData["workers"];
  chosen: string;
  onChoose: (name: string) => void;
}) {
  if (props.workers.length === 0) return null;
  return (
    <fieldset>
      <legend>{props.title}</legend>
      {props.workers.map(({ name, fits, reason, free }, at) => (
        <Option
          key={name}
          group="worker"
          isChosen={name === props.chosen}
          isDisabled={!fits}
          onChoose={() => props.onChoose(name)}
          aside={reason || (free && `${free} left free`)}
        >
          {name} {at === 0 && fits && <span class="quiet">fits best</span>}
        </Option>
      ))}
    </fieldset>
  );
}

export function CreateDialog() {
  const [values, field] = useForm({ name: "", ...defaults });
  const [images, setImages] = useState<readonly string[]>(["default"]);
  const [picked, pick] = useState("");
  useEffect(
    () =>
      void call<string[]>("Image.List", {}).then(
        (all) => "value" in all && setImages([...new Set(["default", ...all.value])]),
      ),
    [],
  );
  const { name = "", ...settings } = values;
  const given = Object.fromEntries(
    Object.entries(settings).filter(([flag, text]) => text.trim() !== "" && text !== defaults[flag]),
  );
  const plan = usePlan({ ...given, name: name || "new-vm" });
  const workers = plan?.workers.slice(0, 3) ?? [];
  // The cluster's own choice is not named: it holds also for later moves.
  const node = workers.slice(1).some((one) => one.name === picked && one.fits) ? picked : "";
  return (
    <CallDialog
      {...{ title: "Create VM", button: "Create and start", call: "Vm.Create", isReady: name !== "" }}
      fields={{ ...given, name, node }}
      command={["vm", "create", name || "NAME", ...flagWords(node === "" ? given : { ...given, node })]}
      onDone={() => go(hrefOf("vm", name))}
    >
      <div class="fields">
        <Field label="Name" {...field("name")} />
        <Field label="Image" options={images} {...field("image")} />
      </div>
      <div class="fields">
        <Field label="CPUs" {...field("cpus")} />
        <Field label="Memory" placeholder="automatic" {...field("memory")} />
        <Field label="Disk" placeholder="none" {...field("disk")} />
      </div>
      <FurtherFields field={field} />
      <WorkerChoice
        title="Worker"
        workers={workers}
        chosen={node || (workers.find(({ fits }) => fits)?.name ?? "")}
        onChoose={pick}
      />
      <PlanNotes plan={plan} />
    </CallDialog>
  );
}

function FurtherFields({ field }: { field: ReturnType<typeof useForm>[1] }) {
  return (
    <details>
      <summary>Ports, network, first boot, restart</summary>
      <div class="fields">
        <Field label="Driver" options={["qemu", "process", "runner"]} {...field("driver")} />
        <Field label="Restart" options={policies} {...field("restart")} />
        <Field label="Copies of the disk" options={["1", "2"]} {...field("replicas")} />
      </div>
      <div class="fields">
        <Field label="Ports" placeholder="8080:80 2222:22" {...field("publish")} />
        <Field label="Network" placeholder="user" {...field("network")} />
      </div>
      <div class="fields">
        <Field label="Labels" placeholder="app=shop" {...field("label")} />
        <Field label="Project" placeholder="none" {...field("project")} />
      </div>
      <Field label="Public SSH key" placeholder="ssh-ed25519 AAAA…" {...field("ssh-key")} />
      <Field label="Description" isLong {...field("description")} />
    </details>
  );
}

export function ChangeDialog({ page: { row, form } }: { page: WorkloadPage }) {
  const first: Readonly<Record<string, string>> = { ...form, restart: form["restart"] || "never" };
  const [values, field] = useForm(first);
  const isKept = (flag: string, text: string): boolean =>
    text === first[flag] || (text.trim() === "" && ["cpus", "memory", "disk"].includes(flag));
  const changed = Object.fromEntries(Object.entries(values).filter(([flag, text]) => !isKept(flag, text)));
  const isReady = Object.keys(changed).length > 0;
  const fields = { ...changed, name: row.name };
  const plan = usePlan(isReady ? { ...fields, isChange: true } : null);
  return (
    <CallDialog
      title={`Change ${row.name}`}
      button="Change"
      call="Vm.Set"
      {...{ fields, isReady }}
      command={["vm", "set", row.name, ...flagWords(changed)]}
    >
      <div class="fields">
        <Field label="CPUs" {...field("cpus")} />
        <Field label="Memory" {...field("memory")} />
        <Field label="Disk" placeholder="none" {...field("disk")} />
      </div>
      <div class="fields">
        <Field label="Ports" placeholder="none" {...field("publish")} />
        <Field label="Labels" placeholder="none" {...field("label")} />
        <Field label="Restart" options={policies} {...field("restart")} />
      </div>
      <Field label="Description" isLong {...field("description")} />
      <PlanNotes plan={plan} />
    </CallDialog>
  );
}

export function MoveDialog({ page: { row, canMoveLive, group, copyWorker } }: { page: WorkloadPage }) {
  const { name, worker, disk } = row;
  const plan = usePlan({ name, isMove: true });
  const [picked, pick] = useState("");
  const [live, setLive] = useState(canMoveLive);
  // The worker of the second copy has reserved the room for the disk already, so only the cluster can refuse it.
  const workers = (plan?.workers ?? [])
    .filter((one) => one.name !== worker)
    .map((one) => (one.name === copyWorker ? { ...one, fits: true, reason: "has its second copy" } : one))
    .sort((a, b) => Number(b.name === copyWorker) - Number(a.name === copyWorker));
  const to = (workers.find((one) => one.name === picked && one.fits) ?? workers.find(({ fits }) => fits))?.name ?? "";
  // If there is no plan, the cluster chooses the worker.
  const isReady = to !== "" || Boolean(plan?.refusal);
  const cold = disk
    ? `Only what ${to || "the worker"} lacks of its disk is copied.`
    : "It starts again on the other worker.";
  return (
    <CallDialog
      {...{ title: `Move ${name} from ${worker}`, button: "Move", call: "Vm.Migrate", isReady }}
      fields={{ name, to, live }}
      command={["vm", "migrate", name, ...(to === "" ? [] : ["--to", to]), ...(live ? ["--live"] : [])]}
    >
      <WorkerChoice title="To" workers={workers} chosen={to} onChoose={pick} />
      {plan?.refusal === "" && to === "" && <p class="state bad">No other worker has room for {name}.</p>}
      <PlanNotes plan={plan} />
      {group !== "stopped" && (
        <fieldset>
          <legend>Meanwhile</legend>
          <Option group="how" isChosen={live} isDisabled={!canMoveLive} onChoose={() => setLive(true)}>
            {name} continues to run
            <span class="why">
              {canMoveLive
                ? `Its ${disk && "disk and its "}memory ${disk ? "are" : "is"} copied. It pauses briefly.`
                : "Only a VM that runs under QEMU can."}
            </span>
          </Option>
          <Option group="how" isChosen={!live} onChoose={() => setLive(false)}>
            {name} is stopped<span class="why">{cold}</span>
          </Option>
        </fieldset>
      )}
    </CallDialog>
  );
}
