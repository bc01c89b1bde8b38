/** Affinity and anti-affinity of a VM to the VMs on a worker, by their labels (row W2). */

import { affinityKeyInProject, affinityKeysOf } from "../../model/placement/labels.ts";
import type { NodeId, VmRecord, VmSpec, WorkerRecord } from "../../model/records.ts";
import { webSettingsOf } from "../../state/logins.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { noUsage } from "../../state/views.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";

/** Returns whether the worker accepts new VMs, regardless of its capacity. */
export function acceptsVms(state: ReplicatedState, worker: WorkerRecord): boolean {
  return worker.admin === "active" && state.leases.get(worker.node)?.held !== false;
}

/**
 * Evaluates the affinity of a VM with this `spec` to the VMs of each worker. If the VM exists already, because it is
 * being moved, it is not counted. The labels of a project that has users of its own match only inside this project, so
 * that a team cannot keep the VMs of others away from a worker.
 */
export class Affinity {
  readonly #state: ReplicatedState;
  readonly #spec: VmSpec;
  readonly #self: VmRecord | undefined;
  /** Labels of `near` that a VM has on some worker that accepts new VMs. */
  readonly #hosted: ReadonlySet<string>;
  #teams: ReadonlySet<string> | undefined;

  constructor(state: ReplicatedState, spec: VmSpec) {
    this.#state = state;
    this.#spec = spec;
    this.#self = state.vms.get(spec.name);
    const open =
      spec.place?.near === undefined
        ? []
        : [...state.workers.keys()].filter((node) => acceptsVms(state, state.workers.get(node) as WorkerRecord));
    this.#hosted = new Set(
      (spec.place?.near ?? []).filter((label) => open.some((node) => this.count(node, label) > 0)),
    );
  }

  /**
   * Returns why required affinity excludes `node`, or null. The text follows the name of the worker. Anti-affinity is
   * mutual. The first VM of a group that must be near each other can go to any worker.
   */
  problem(node: NodeId): Phrase | null {
    const { labels = [], place } = this.#spec;
    for (const label of place?.apart ?? []) if (this.count(node, label) > 0) return phrase("anti-affinity", label);
    for (const label of labels) if (this.count(node, `!${label}`) > 0) return phrase("anti-affinity-of-other", label);
    for (const label of place?.near ?? []) {
      if (this.#hosted.has(label) ? this.count(node, label) === 0 : !labels.includes(label))
        return phrase("affinity-missing", label);
    }
    return null;
  }

  /** Returns the number of preferences that `node` does not satisfy. */
  unmet(node: NodeId): number {
    const { preferNear = [], preferApart = [] } = this.#spec.place ?? {};
    return (
      preferNear.filter((label) => this.count(node, label) === 0).length +
      preferApart.filter((label) => this.count(node, label) > 0).length
    );
  }

  /**
   * Returns how many similar VMs `node` has: the number of labels that its VMs share with this VM, or the number of all
   * VMs if this VM has no labels.
   */
  similarVms(node: NodeId): number {
    const { labels = [] } = this.#spec;
    if (labels.length > 0) return labels.reduce((sum, label) => sum + this.count(node, label), 0);
    return (this.#state.usage.get(node) ?? noUsage).vms - (this.#self?.owner === node ? 1 : 0);
  }

  /** Counts the other VMs on `node` that have `affinityKey`, in the projects whose labels can match this VM. */
  count(node: NodeId, affinityKey: string): number {
    const all = this.#countOthers(node, affinityKey);
    if (all === 0) return 0;
    const { project } = this.#spec;
    this.#teams ??= teamProjects(this.#state);
    if (project !== undefined && this.#teams.has(project)) return this.#countOthers(node, affinityKey, project);
    return [...this.#teams].reduce((left, team) => left - this.#countOthers(node, affinityKey, team), all);
  }

  /** Without `project`, the VMs of all projects are counted. */
  #countOthers(node: NodeId, affinityKey: string, project?: string): number {
    const self = this.#self?.owner === node ? this.#self.spec : undefined;
    const isCounted =
      self !== undefined && affinityKeysOf(self).includes(affinityKey) && self.project === (project ?? self.project);
    const key = project === undefined ? affinityKey : affinityKeyInProject(affinityKey, project);
    return (this.#state.vmsByAffinityKey.get(node)?.get(key) ?? 0) - Number(isCounted);
  }
}

/** The projects to which a user, an API token or a group is limited (row Y8). There are none below level 7. */
function teamProjects(state: ReplicatedState): ReadonlySet<string> {
  const users = [...state.credentials.keys()].flatMap((subject) => state.credentials.get(subject)?.user ?? []);
  const tokens = users.flatMap(({ apiTokens = [] }) => apiTokens);
  const groups = webSettingsOf(state).oidc?.projectRoles ?? [];
  return new Set([...users, ...tokens, ...groups].flatMap(({ projects = [] }) => projects));
}
