/** The calls of the dialogs that create, change, move and clone a VM. */

import { cloneVm } from "../../client/backup/vm-clone.ts";
import { UserError } from "../../base/errors.ts";
import { listedPools } from "../../client/disks/pool-warnings.ts";
import { parseName } from "../../client/values/name.ts";
import { formatMebibytes } from "../../client/values/size.ts";
import { importedImages } from "../../client/disks/imported-images.ts";
import { installerWarnings } from "../../client/vms/installer-disks.ts";
import { setVm } from "../../client/settings/vm-change.ts";
import { catalogueRowOf, plannedVm } from "../../client/importers/catalogue-vm.ts";
import type { PlannedCreate } from "../../daemon/services/vms/vm-plan.ts";
import type { PoolView, ProjectView, VmCreateRequest, VmView } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { FormSection, MovePlanData, PlanData, Notice, VmSettingsData } from "../page-data.ts";
import { asSentence, hrefOf, listed } from "../sentence.ts";
import { imageChoices } from "../views/images.ts";
import { refusalText } from "../views/refusal-text.ts";
import { type Choices, formSections, labelOf, formValues } from "../views/vm-form.ts";
import { type Call, type CallParts, warningsOf } from "./call.ts";
import { catalogueOrProblem } from "./image-calls.ts";
import { requireRole } from "./required-role.ts";
import { changeOf, createRequest, requestLike } from "./vm-forms.ts";
import { withFirstBootNote } from "../../core/state-machine/texts/first-boot-note.ts";
import { settingNames, vmSettings } from "../../core/state-machine/model/vms/vm-settings.ts";
import { copyNotes } from "../../client/backup/copy-notes.ts";
import { inStandardWords, received, says } from "../../core/state-machine/texts/phrase-match.ts";
import { settingsIn } from "../../client/vms/viewed-settings.ts";
import { closedPortNotes } from "../../core/state-machine/model/networks/firewall.ts";
import { phrase, phrasedError } from "../../core/state-machine/texts/wording.ts";

const mostWorkers = 50;

async function form({ fields, session }: CallParts): Promise<readonly FormSection[]> {
  const [images, { networks }, { projects }, pools] = await Promise.all([
    session.read(importedImages),
    session.read((daemon, options) => daemon.cluster.listNetworks({}, options)),
    session.read((daemon, options) => daemon.cluster.listProjects({}, options)),
    session.read(listedPools),
  ]);
  const choiceOf = ({ name }: { readonly name: string }) => ({ value: name, label: name });
  return formSections(fields.flag("isChange") ? "change" : "create", {
    image: imageChoices(images, fields.flag("isChange") ? [] : catalogueOrProblem().rows),
    network: [{ value: "user", label: "none (NAT only)" }, ...networks.map(choiceOf)],
    project: [{ value: "", label: "none" }, ...projects.map(choiceOf)],
    ...poolChoices(pools, projects),
  });
}

/** A user of projects may not list the pools. If a project of theirs may use all, they still type the name. */
function poolChoices(pools: readonly PoolView[] | null, projects: readonly ProjectView[]): Pick<Choices, "storage"> {
  if (pools === null && projects.some((project) => project.pools === "")) return {};
  const names = pools?.map(({ name }) => name) ?? projects.flatMap((project) => project.pools.split(","));
  const inCeph = new Set(pools?.flatMap(({ name, kind }) => (kind === "ceph" ? name : [])));
  const others = [...new Set(names)].filter((name) => name !== "default").sort();
  const choices = others.map((name) => ({ value: name, label: inCeph.has(name) ? `${name} (Ceph)` : name }));
  return { storage: [{ value: "", label: "default" }, ...choices] };
}

/** An image of the catalogue gives the VM its size. */
async function newVm({ fields, session }: CallParts): Promise<Init<VmCreateRequest>> {
  const { flags, request } = await createRequest(fields);
  const row = catalogueRowOf(flags);
  if (row === undefined) return request;
  const sized = await plannedVm(session, row, request);
  if (sized.image === request.image) return sized;
  throw new UserError("NOT_FOUND", `the cluster has no image ${row.name} yet`, { next: "Fetch it under Images." });
}

async function create(parts: CallParts): Promise<Notice> {
  const spec = await newVm(parts);
  const { vm } = await parts.write((daemon, request, options) => daemon.vm.create({ ...spec, request }, options));
  if (vm === null) return {};
  parts.workloads.vm.set(vm);
  return warningsOf(closedPortNotes(settingsIn(vm).wanted));
}

async function set({ fields, session, write }: CallParts): Promise<Notice> {
  const change = await changeOf(fields);
  const asked = { ...change, fields: { ...change.fields, expected: fields.expected } };
  const answer = await setVm({ read: session.read.bind(session), write }, fields.text("name"), asked);
  return warningsOf(answer.set.notes);
}

/** The dialog that changes a VM shows these values, and names their version. The mirror may be behind. */
async function settings({ fields, session }: CallParts): Promise<VmSettingsData> {
  const name = fields.text("name");
  const { vm } = await session.read((daemon, options) => daemon.vm.get({ name, read: { consistent: true } }, options));
  if (vm?.uuid !== fields.text("uuid")) throw phrasedError("OBJECT_CHANGED", phrase("name-reused", `VM ${name}`));
  return { values: formValues(settingsIn(vm).wanted), version: vm.version };
}

function viewOf({ workloads, fields }: CallParts): VmView {
  const view = workloads.vm.get(fields.text("name"))?.view;
  if (view === undefined) throw new UserError("NOT_FOUND", `there is no VM ${fields.text("name")}`);
  return view;
}

async function planOf({ session }: CallParts, request: Init<VmCreateRequest>): Promise<PlannedCreate> {
  return JSON.parse((await session.read((daemon, options) => daemon.vm.plan(request, options))).plan) as PlannedCreate;
}

async function planCreate(parts: CallParts): Promise<PlanData> {
  const request = await newVm(parts);
  const { workers, refusal, preempts } = await planOf(parts, request);
  // The dialog already shows beside each worker why it lacks capacity, so this refusal would only repeat that.
  const isSaid = refusal?.code === "NO_CAPACITY" && says(received(refusal.message, refusal.phrase), "no-room");
  return {
    workers: workers.slice(0, mostWorkers).map(({ name, verdict, reason, reasonPhrase, score }) => ({
      name,
      fits: verdict !== "rejected",
      reason: verdict === "rejected" ? inStandardWords(reason, reasonPhrase) : "",
      free: score === null ? "" : formatMebibytes(score),
    })),
    refusal: isSaid
      ? "No worker has capacity. Choose less, or add a worker."
      : refusalText(refusal?.message ?? "", refusal?.phrase),
    notes: [
      ...(preempts.length === 0 ? [] : [`It preempts ${listed(preempts.map(({ vm }) => vm))}.`]),
      ...(await installerWarnings(parts.session, [request])),
    ],
  };
}

async function planChange(parts: CallParts): Promise<PlanData> {
  const view = viewOf(parts);
  const { change } = await planOf(parts, await requestLike(view, await changeOf(parts.fields)));
  const ofFirstBoot = settingNames.filter((name) => vmSettings[name].needs === "first-boot" && parts.fields.has(name));
  const notes = withFirstBootNote(change ?? {}, `VM ${view.name}`, ofFirstBoot.map(labelOf));
  const later = change?.nextStart.length ? [`From its next start on: ${listed(change.nextStart.map(labelOf))}.`] : [];
  const refusal = refusalText(change?.refusal?.message ?? "", change?.refusal?.phrase);
  return { workers: [], refusal, notes: [...later, ...notes] };
}

async function planMove({ fields, session }: CallParts): Promise<MovePlanData> {
  const asked = { name: fields.text("name") };
  const { targets, ...refusals } = await session.read((daemon, options) => daemon.vm.planMigrate(asked, options));
  const workers = targets.map(({ name, refusal, liveRefusal, freeMemoryMib, hasCopy }) => ({
    name,
    fits: refusal === "",
    liveRefusal,
    free: formatMebibytes(freeMemoryMib),
    reason: refusal === refusals.refusal ? (hasCopy ? "has its replica" : "") : refusal,
  }));
  return { ...refusals, workers };
}

function plan(parts: CallParts): Promise<unknown> {
  const { fields } = parts;
  return fields.flag("isMove") ? planMove(parts) : fields.flag("isChange") ? planChange(parts) : planCreate(parts);
}

async function clone({ fields, session, workloads, jobs }: CallParts): Promise<object> {
  await requireRole(session, "operator", "clone a VM", "vm");
  const vm = parseName(fields.text("name"), "VM");
  const name = parseName(fields.text("newName"), "VM");
  if (workloads.vm.get(name) !== undefined)
    throw new UserError("ALREADY_EXISTS", `there is a VM ${name} already`, { next: "Choose another name." });
  const options = {
    vm,
    name,
    expectedUuid: fields.expected.uuid,
    from: "",
    node: fields.text("node"),
    start: fields.flag("start"),
    publish: undefined,
    runsUserData: fields.flag("runUserData"),
  };
  return jobs.start({
    title: `Clone of ${vm}`,
    work: async ({ progress }) => {
      const copy = await cloneVm(session, options, progress);
      if (copy.created.vm !== null) workloads.vm.set(copy.created.vm);
      const notes = [copy.warning, ...copyNotes(copy)].filter(Boolean);
      const link = { label: `Open ${name}`, href: hrefOf("vm", name) };
      return { text: `${name} is created.`, notes: notes.map((note) => asSentence(refusalText(note))), link };
    },
  });
}

async function workerNames({ session }: CallParts): Promise<readonly string[]> {
  const { workers } = await session.read((daemon, options) => daemon.worker.list({}, options));
  const names = workers.filter(({ admin }) => admin === "active").map(({ name }) => name);
  return names.sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
}

export const vmCalls: Readonly<Record<string, Call>> = {
  "Vm.Form": { is: "read", run: form },
  "Vm.Settings": { is: "read", run: settings },
  "Vm.Plan": { is: "read", run: plan },
  "Vm.Workers": { is: "read", run: workerNames },
  "Vm.Create": { is: "write", run: create },
  "Vm.Set": { is: "write", run: set },
  "Vm.Clone": { is: "once", run: clone },
};
