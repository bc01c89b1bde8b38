/** The dialogs that create, change and move a VM. Each shows what would happen before it happens. */

import { useState } from "preact/hooks";
import type { FormSection, MovePlanData, PlanData, WorkloadPage, Shown, VmSettingsData } from "../page-data.ts";
import { asSentence, hrefOf } from "../sentence.ts";
import { go } from "./address.ts";
import { CallDialog, Field, Option } from "./dialog.tsx";
import { Loading, Prose } from "./parts.tsx";
import { useRead, useOnce } from "./read.ts";
import {
  changedValues,
  flagWords,
  SettingSections,
  type Values,
  withoutPasswords,
  isComplete,
} from "./setting-fields.tsx";

function usePlan(fields: object | null): PlanData | null {
  const { value, error } = useRead<PlanData>("Vm.Plan", fields);
  if (error === null) return value;
  return { workers: [], notes: error.next ? [error.next] : [], refusal: error.message };
}

/** `present` has the values of a VM that exists. */
function useSettings(first: Values, present?: Values) {
  const { value, error } = useRead<readonly FormSection[]>("Vm.Form", { isChange: present !== undefined }, 5_000);
  const [values, setValues] = useState(first);
  const sections = (value ?? []).map(({ title, fields }) => ({
    title,
    fields: fields.map((field) => ({ ...field, initial: present?.[field.flag] || field.initial })),
  }));
  const onInput = (flag: string, text: string): void => setValues((before) => ({ ...before, [flag]: text }));
  const failure = value === null && error !== null ? { refusal: error.message, notes: [] } : null;
  return { sections, values, onInput, failure, changed: changedValues(sections, values, present === undefined) };
}

function PlanNotes({ plan }: { plan: Pick<PlanData, "refusal" | "notes"> | null }) {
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

export function CreateDialog({ image = "default" }: { image?: string }) {
  const [name, setName] = useState("");
  const [picked, pick] = useState("");
  const { changed, failure, ...form } = useSettings({ image });
  const isRead = form.sections.length > 0;
  const isWhole = isRead && isComplete(form.sections, changed);
  const plan = usePlan(isWhole ? { ...withoutPasswords(form.sections, changed), name: name || "new-vm" } : null);
  const workers = plan?.workers.filter((one, at) => at < 3 || one.name === picked) ?? [];
  // Omit `--node` for the worker that the cluster would choose anyway, because it also constrains later migrations.
  const node = workers.slice(1).some((one) => one.name === picked && one.fits) ? picked : "";
  const words = [...flagWords(form.sections, changed), ...(node === "" ? [] : ["--node", node])];
  return (
    <CallDialog
      title="Create VM"
      button="Create and start"
      call="Vm.Create"
      isReady={name !== "" && isWhole}
      fields={{ ...changed, name, node }}
      command={["vm", "create", name || "NAME", ...words]}
      notes={<PlanNotes plan={failure ?? plan} />}
      onDone={() => go(hrefOf("vm", name))}
    >
      <Field label="Name" value={name} onInput={setName} />
      {!isRead && failure === null && <Loading text="Reading the settings…" />}
      <SettingSections {...form} needed={changed["image"] === undefined ? "" : "Login"} />
      <WorkerChoice
        title="Worker"
        workers={workers}
        chosen={node || (workers.find(({ fits }) => fits)?.name ?? "")}
        onChoose={pick}
      />
    </CallDialog>
  );
}

/** It reads the settings once, and its change names their version. */
export function ChangeDialog({ name, uuid }: Shown) {
  const { value: read, error } = useOnce<VmSettingsData>("Vm.Settings", { name, uuid });
  const present = read?.values ?? {};
  const { changed: edited, failure: formFailure, ...form } = useSettings({}, present);
  const failure = error === null ? formFailure : { refusal: error.message, notes: [error.next] };
  // `--restart` resets the limit and the delay, which the dialog still shows.
  const isReset = edited["restart"] !== undefined && edited["restart"] !== "never";
  const shown = Object.entries(present).filter(([flag]) => isReset && flag.startsWith("restart-"));
  const changed = { ...Object.fromEntries(shown), ...edited };
  const isReady = read !== null && Object.keys(changed).length > 0 && isComplete(form.sections, changed);
  const plan = usePlan(isReady ? { ...withoutPasswords(form.sections, changed), name, isChange: true } : null);
  return (
    <CallDialog
      title={`Change ${name}`}
      button="Change"
      call="Vm.Set"
      isReady={isReady}
      fields={{ ...changed, name, uuid, version: read?.version }}
      command={["vm", "set", name, ...flagWords(form.sections, changed)]}
      notes={<PlanNotes plan={failure ?? plan} />}
    >
      {(read === null || form.sections.length === 0) && failure === null && <Loading text="Reading the settings…" />}
      {read !== null && <SettingSections {...form} needed="Ports, firewall, labels and description" />}
    </CallDialog>
  );
}

export function MoveDialog({ page: { row, group, sharedPool } }: { page: WorkloadPage }) {
  const { name, uuid, worker } = row;
  const copiesDisk = row.disk !== "" && sharedPool === "";
  const { value: plan, error } = useRead<MovePlanData>("Vm.Plan", { name, isMove: true });
  const [picked, pick] = useState("");
  const [wish, setWish] = useState<"live" | "restart" | null>(null);
  const workers = (plan?.workers ?? []).filter((one) => one.name !== worker);
  const fitting = workers.filter(({ fits }) => fits);
  const target = fitting.find((one) => one.name === picked) ?? fitting.find((one) => !one.liveRefusal) ?? fitting[0];
  const to = target?.name ?? "";
  const liveRefusal = plan?.liveRefusal || (target?.liveRefusal ?? "");
  const canLive = target !== undefined && liveRefusal === "";
  // If the user has chosen a live migration, never fall back to a cold one.
  const live = wish === null ? canLive : wish === "live";
  // If there is no plan, the cluster chooses the worker.
  const isReady = plan === null ? error !== null : to !== "" && (canLive || !live);
  const noCapacity = plan !== null && to === "" ? `No other worker can take ${name}` : "";
  return (
    <CallDialog
      title={`Move ${name} from ${worker}`}
      button="Move"
      call="Vm.Migrate"
      isReady={isReady}
      fields={{ name, uuid, to, live }}
      command={["vm", "migrate", name, ...(to === "" ? [] : ["--to", to]), ...(live ? ["--live"] : [])]}
      notes={<PlanNotes plan={{ refusal: error?.message ?? (plan?.refusal || noCapacity), notes: [] }} />}
    >
      <WorkerChoice title="To" workers={workers} chosen={to} onChoose={pick} />
      {group !== "stopped" && (
        <fieldset>
          <legend>Meanwhile</legend>
          <Option group="how" isChosen={live} isDisabled={!canLive} onChoose={() => setWish("live")}>
            {name} continues to run
            <span class="why">
              <Prose
                text={
                  asSentence(liveRefusal) ||
                  `Its ${copiesDisk ? "disk and its memory are" : "memory is"} copied. It pauses briefly.`
                }
              />
            </span>
          </Option>
          <Option group="how" isChosen={!live} onChoose={() => setWish("restart")}>
            {name} is stopped
            <span class="why">
              {copiesDisk
                ? `Only what ${to || "the worker"} lacks of its disk is copied.`
                : "It starts again on the other worker."}
            </span>
          </Option>
        </fieldset>
      )}
    </CallDialog>
  );
}
