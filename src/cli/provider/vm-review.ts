/** What a plan says about a VM: the loss of its data, a restart, and what the cluster would refuse. */

import { randomUUID } from "node:crypto";

import { UserError } from "../../base/errors.ts";
import { withFirstBootNote } from "../../core/state-machine/texts/first-boot-note.ts";
import { guardedLists, refuseEmptyList } from "../../client/settings/empty-list.ts";
import { parseNewDisk } from "../../client/settings/new-disk.ts";
import { settingsIn } from "../../client/vms/viewed-settings.ts";
import { catalogueRowOf } from "../../client/importers/catalogue-vm.ts";
import type { ImageManifest } from "../../core/state-machine/model/vms/image-record.ts";
import type { PlannedChange } from "../../daemon/services/vms/vm-plan.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import { consistent, type Operation } from "./operation.ts";
import { importAdvice, type Obstacle, type Plan } from "./resource.ts";
import { isKnown, textIn, type Values } from "./values.ts";
import {
  attributesOfSetting,
  dataLoss,
  isOfFirstBoot,
  lossOf,
  settingOf,
  vmAttributes,
  wantedIn,
  wantedInUpdate,
} from "./vm-attributes.ts";
import { askPlan, compare, requireVm, vmNamed } from "./vm-lookup.ts";
import { inStandardWords } from "../../core/state-machine/texts/phrase-match.ts";

export async function reviewVm(operation: Operation, plan: Plan): Promise<Plan> {
  const { prior, planned, changed } = plan;
  refuseEmptyLists(plan);
  if (prior === null) {
    await reviewCreation(operation, planned);
    return plan;
  }
  const view = await requireVm(operation, prior);
  const isOtherSystem = changed.includes("image") && (await isBoundToImage(operation, view, prior, planned));
  const replacing = [...plan.replacing, ...(isOtherSystem ? ["image"] : [])];
  if (replacing.length > 0) {
    if (lossOf(view) !== null) warnOfLoss(operation, view.name, `replaced, because ${replacing.join(" and ")} changes`);
    return { ...plan, replacing };
  }
  await reviewUpdate(operation, view, plan);
  return plan;
}

function refuseEmptyLists({ prior, config }: Plan): void {
  for (const name of guardedLists) {
    const given = config[name];
    if (Array.isArray(given) && given.length === 0) refuseEmptyList(name, prior && ((prior[name] ?? []) as string[]));
  }
}

/** A plan cannot remove the protection and the VM at once. */
export async function protectionOf(_: Operation, state: Values): Promise<Obstacle | null> {
  if (state["protect"] !== true) return null;
  const why = `VM ${textIn(state, "name")} is protected from deletion`;
  return { why, next: "To allow that, first apply `protect = false` alone.", prevents: "removal" };
}

export function reviewRemoval(operation: Operation, state: Values): void {
  if (textIn(state, "if_destroyed") !== "") warnOfLoss(operation, textIn(state, "name"), "destroyed");
}

function warnOfLoss(operation: Operation, name: string, fate: string): void {
  const detail = `Its snapshots and any replica are deleted, too. \`blixard vm backup ${name}\` saves the data.`;
  operation.warn(`VM ${name} is ${fate}: ${dataLoss}`, detail);
}

const isComplete = (planned: Values): boolean =>
  vmAttributes.every(({ name, use }) => use === "computed" || isKnown(planned[name]));

/** Reviews a new VM. An existing VM of this name is no error: it may be a tainted one that the plan destroys first. */
async function reviewCreation(operation: Operation, planned: Values): Promise<void> {
  const name = textIn(planned, "name");
  const present = name === "" ? null : await vmNamed(operation, name);
  if (present !== null) {
    const loss = lossOf(present) === null ? "" : `; if this plan replaces it, ${dataLoss}`;
    const detail = `Unless this plan destroys it first, the apply fails. ${importAdvice("blixard_vm", name)}`;
    operation.warn(`VM ${name} exists already${loss}`, detail);
  }
  if (!isComplete(planned)) return;
  const { request } = await wantedIn({ ...planned, password: null });
  if (present === null) return report(operation, name, (await askPlan(operation, request)).refusal);
  // Plan under a random name, because the name conflict would hide other errors. Report only an invalid request,
  // because other refusals may disappear when the existing VM is destroyed.
  const standIn = randomUUID();
  const { refusal } = await askPlan(operation, { ...request, name: standIn });
  if (refusal?.code === "INVALID_ARGUMENT")
    report(operation, name, { ...refusal, message: refusal.message.replaceAll(standIn, name) });
}

async function reviewUpdate(operation: Operation, view: VmView, plan: Plan): Promise<void> {
  const { prior, config, planned, changed } = plan;
  const title = `VM ${view.name}`;
  if (changed.includes("name") && view.desired !== "stopped")
    operation.warn(`${title} is stopped in order to be renamed`, "It keeps its disks.");
  const newName = textIn(planned, "name");
  if (changed.includes("name") && newName !== "" && (await vmNamed(operation, newName)) !== null)
    operation.warn(`the new name ${newName} of ${title} is taken`, "Unless this plan frees it first, the apply fails.");
  if (changed.includes("node") && planned["node"] !== null && planned["node"] !== view.ownerName)
    operation.warn(`${title} stays on ${view.ownerName}`, `\`blixard vm migrate ${view.name}\` moves it.`);
  const isComparable = isComplete(planned) && changed.some((name) => settingOf(name) !== undefined);
  const comparison = isComparable
    ? await compare(operation, view, (await wantedInUpdate(planned, config)).request)
    : null;
  const ofFirstBoot = changed.filter((name) => isOfFirstBoot(settingOf(name)));
  for (const note of withFirstBootNote(comparison ?? {}, title, ofFirstBoot)) operation.warn(note);
  if (comparison === null) return;
  for (const disk of volumesIn(prior).filter((name) => !volumesIn(planned).includes(name)))
    operation.warn(`${title} keeps its disk ${disk}`, `\`blixard volume detach ${view.name} ${disk}\` takes it away.`);
  report(operation, view.name, comparison.refusal);
  const waiting = comparison.nextStart
    .flatMap(attributesOfSetting)
    .filter(({ name }) => changed.includes(name) && !ofFirstBoot.includes(name));
  if (waiting.length > 0 && planned["start"] !== false && !changed.includes("name"))
    operation.warn(
      `${title} gets the new ${waiting.map(({ name }) => name).join(", ")} at its next start`,
      `After the apply, run \`blixard vm restart ${view.name}\`.`,
    );
}

function volumesIn(values: Values | null): readonly string[] {
  return ((values?.["volume"] ?? []) as readonly string[]).map((text) => parseNewDisk(text).name);
}

/** Fails only for an invalid request, because the same apply may still create what is missing, or free capacity. */
function report(operation: Operation, name: string, refusal: PlannedChange["refusal"]): void {
  if (refusal === null || refusal.code === "NOT_FOUND") return;
  const { code, message, next = "" } = refusal;
  if (code === "INVALID_ARGUMENT") throw new UserError(code, message, { next });
  operation.warn(`the cluster would refuse VM ${name} at present: ${inStandardWords(message, refusal.phrase)}`, next);
}

/** Returns whether only a new VM can have the planned image. */
async function isBoundToImage(operation: Operation, view: VmView, prior: Values, planned: Values): Promise<boolean> {
  const image = planned["image"] ?? null;
  if (isKnown(image)) {
    const { flags, request } = await wantedIn({ ...prior, password: null, image });
    const { refusal, differing } = await compare(operation, view, request);
    if (!differing.includes("image")) return false;
    if (catalogueRowOf(flags) !== undefined) return true;
    // A VM that moves refuses every change with the same code.
    const isMoving = "moving" in (JSON.parse(view.details || "{}") as object);
    if (refusal?.code !== "NOT_FOUND" && !isMoving) return refusal?.code === "CONFLICT";
  }
  // The new image may be a disk image. A VM with a disk is replaced only if that is sure to be needed.
  if (lossOf(view) === null) return true;
  const { wanted } = settingsIn(view);
  const { images } = await operation.read((client, options) =>
    client.image.list({ onlyImported: true, ...consistent }, options),
  );
  const manifest = images.find(({ digest }) => digest === wanted.imageDigest)?.manifest ?? "{}";
  return (JSON.parse(manifest) as ImageManifest).disk !== undefined;
}
