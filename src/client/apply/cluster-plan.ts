/**
 * Plans and makes the changes of a whole file. Projects, networks and images come first, because VMs and services need
 * them; schedules come last, because they name VMs.
 */

import { UserError } from "../../base/errors.ts";
import type { BackupKey } from "../../base/os/backup-key.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { type ShownChange, titleOfItem } from "./planned-change.ts";
import { type Change, changesFor, makeChange, type Wanted } from "./workload-changes.ts";
import { nothingChanged, type WantedItem } from "./cluster-file.ts";
import { installerWarnings } from "../vms/installer-disks.ts";
import { type CatalogueVm, catalogueVms, prepareVm } from "../importers/catalogue-vm.ts";
import { refusal, type ResourceChange } from "./resource.ts";
import { mayChangeAll, resourceKinds, type ResourceName } from "./resource-kinds.ts";
import { type RequestOf, wantedWorkloads } from "./workloads.ts";
import { titled } from "../../core/state-machine/texts/former-texts.ts";

export interface ClusterPlan {
  readonly foundations: readonly ResourceChange[];
  readonly workloads: readonly Change[];
  readonly schedules: readonly ResourceChange[];
  readonly catalogued: ReadonlyMap<string, CatalogueVm>;
}

type Notify = (line: string) => void;

const isOpen = ({ action }: ShownChange): boolean => action !== "none";

export function changesIn({ foundations, workloads, schedules }: ClusterPlan): readonly ShownChange[] {
  return [...foundations, ...workloads, ...schedules];
}

/** Changes nothing. Throws if the cluster would refuse a change, as far as that is known before the others are made. */
export async function planCluster(
  daemon: DaemonSession,
  items: readonly WantedItem[],
  requestOf: RequestOf,
  notify: Notify,
): Promise<ClusterPlan> {
  const foundations = await planResources(daemon, items, ["project", "network", "image"]);
  const schedules = await planResources(daemon, items, ["schedule"]);
  const vms = items.flatMap(({ kind, name, flags }) => (kind === "vm" ? [[name, flags as never] as const] : []));
  const catalogued = await catalogueVms(daemon, vms);
  const coming = new Set(foundations.filter(isOpen).map(({ kind, name }) => `${kind}/${name}`));
  const wanted = (await wantedWorkloads(daemon, items, requestOf)).map((item) => ({
    ...item,
    awaitsImage: item.kind === "vm" && catalogued.get(item.name)?.isMissing === true,
    awaitsOthers: needsOf(item).some((needed) => coming.has(needed)),
  }));
  const workloads = await changesFor(daemon, wanted);
  const requests = wanted.flatMap(({ kind, request }) => (kind === "vm" ? [request] : []));
  for (const warning of await installerWarnings(daemon, requests)) notify(warning);
  return { foundations, workloads, schedules, catalogued };
}

function needsOf({ request: { project, image, nics = [] } }: Wanted): readonly string[] {
  return [`project/${project}`, `image/${image}`, ...nics.map(({ network }) => `network/${network}`)];
}

async function planResources(
  daemon: DaemonSession,
  items: readonly WantedItem[],
  kinds: readonly ResourceName[],
): Promise<readonly ResourceChange[]> {
  const changes: ResourceChange[] = [];
  for (const kind of kinds) {
    const own = items.filter((item) => item.kind === kind);
    if (own[0] === undefined) continue;
    const { needsAdmin, plan } = resourceKinds[kind];
    const isAdmin = await mayChangeAll(daemon);
    const planned = await plan(daemon, own, isAdmin);
    for (const change of planned) changes.push({ ...change, isForbidden: needsAdmin && !isAdmin });
  }
  return changes;
}

/** Throws if the role of the user suffices for only a part of the changes. */
export function requireRole({ foundations, schedules }: ClusterPlan): void {
  const change = [...foundations, ...schedules].find((one) => isOpen(one) && one.isForbidden === true);
  if (change === undefined) return;
  const next = "Let an admin apply this file. `blixard export` without --all writes one for operators.";
  throw refusal(change, "FORBIDDEN", `only admins can ${change.action} it`, next);
}

/** Returns the changes with what the daemon has answered. */
export async function applyPlan(
  daemon: DaemonSession,
  plan: ClusterPlan,
  notify: Notify,
  newKey?: BackupKey,
): Promise<readonly ShownChange[]> {
  const steps = new Steps(changesIn(plan).filter(isOpen).length);
  for (const change of plan.foundations.filter(isOpen)) await steps.make(change, () => change.make(notify));
  // Check all workloads and download their images before changing any of them.
  const prepared: Change[] = [];
  const hasFoundations = plan.foundations.some(isOpen);
  const workloads = hasFoundations ? await steps.check(null, () => replanned(daemon, plan.workloads)) : plan.workloads;
  for (const change of workloads) {
    const vm = change.kind === "vm" && change.action === "create" ? plan.catalogued.get(change.name) : undefined;
    const request = vm && (await steps.check(null, () => prepareVm(daemon, vm.row, change.request, notify)));
    prepared.push(request === undefined ? change : { ...change, request, notes: change.remarks ?? [] });
  }
  const made: Change[] = [];
  for (const change of prepared)
    made.push(isOpen(change) ? await steps.make(change, () => makeChange(daemon, change)) : change);
  for (const change of plan.schedules.filter(isOpen)) await steps.make(change, () => change.make(notify, newKey));
  return changesIn({ ...plan, workloads: made });
}

/** The cluster can judge a workload only when its project, its networks and its image are as the file says. */
async function replanned(daemon: DaemonSession, changes: readonly Change[]): Promise<readonly Change[]> {
  const open = changes.filter(isOpen);
  const again = await changesFor(
    daemon,
    open.map((change) => ({ ...change, awaitsOthers: false })),
  );
  const fresh = new Map(open.map((change, at) => [change, again[at]]));
  return changes.map((change) => fresh.get(change) ?? change);
}

/** Counts the changes, so that an error says how far the command has come. */
class Steps {
  readonly #total: number;
  #made = 0;

  constructor(total: number) {
    this.#total = total;
  }

  async make<Result>(change: ShownChange, work: () => Promise<Result>): Promise<Result> {
    const result = await this.check(change, work);
    this.#made += 1;
    return result;
  }

  async check<Result>(change: ShownChange | null, work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof UserError) || (change === null && this.#made === 0)) throw error;
      const advice = (error.place.next ?? "").replace(nothingChanged, "");
      const message = change === null ? error.message : titled(titleOfItem(change), error.message);
      const next = `${advice} ${this.#made} of ${this.#total} changes were made; repeat the command for the others.`;
      throw new UserError(error.code, message, { next: next.trim() }, error.phrase);
    }
  }
}
