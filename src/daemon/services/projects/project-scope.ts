/** What a user of projects sees of the cluster (row Y8). Each answer is that of the present state. */

import { UserError } from "../../../base/errors.ts";
import { kindOf } from "../../../base/workload-name.ts";
import { isInProjects, type Projects } from "../../../core/state-machine/model/access/project-rights.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { projectIdOf } from "../../../core/state-machine/state/project-ids.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { type BackupOrigin, isOfProject } from "../../../core/retention/backup-owner.ts";
import type { Caller } from "../../../transport/access/caller.ts";
import { MissingVm } from "./missing-vm.ts";

type User = Extract<Caller, { kind: "user" }>;

/** A snapshot replaces the state of a replica, so a scope asks for it each time. */
interface StateSource {
  readonly state: ReplicatedState;
}

interface EventFacts {
  readonly index?: number | undefined;
  readonly kind?: string | undefined;
  readonly subject?: string | undefined;
  readonly vmUuid?: string | undefined;
  readonly project?: string | undefined;
}

export class ProjectScope {
  readonly user: User;
  readonly projects: Projects;
  readonly #source: StateSource;

  /** Returns null for a caller whose rights hold for the whole cluster. */
  static of(source: StateSource, caller: Caller): ProjectScope | null {
    return caller.kind === "user" && caller.projects !== undefined
      ? new ProjectScope(source, caller, caller.projects)
      : null;
  }

  private constructor(source: StateSource, user: User, projects: Projects) {
    this.#source = source;
    this.user = user;
    this.projects = projects;
  }

  get state(): ReplicatedState {
    return this.#source.state;
  }

  hasProject(project = ""): boolean {
    return this.projects.includes(project);
  }

  hasVm(vm: VmRecord | undefined): boolean {
    return vm !== undefined && isInProjects(vm.spec, this.projects);
  }

  hasName(name = ""): boolean {
    return this.hasVm(this.state.vms.peek(name));
  }

  hasUuid(uuid = ""): boolean {
    return this.hasVm(getVmByUuid(this.state, uuid));
  }

  /** Returns whether a workload has this full name, and is not one of the user. */
  isForeign(name: string): boolean {
    return this.state.vms.has(name) && !this.hasName(name);
  }

  get projectIds(): readonly string[] {
    return this.projects.map((name) => projectIdOf(this.state, name)).filter((id) => id !== "");
  }

  /** Returns whether a backup belongs to one of the user's projects, and not to an earlier project of that name. */
  hasBackup(project: string | undefined, origin: BackupOrigin): boolean {
    const { identity } = this.state.projects.peek(project ?? "") ?? {};
    return this.hasProject(project) && (identity === undefined || isOfProject(origin, identity));
  }

  /**
   * The events of a VM belong to its current project. Those of a deleted VM belong to the project that they name, but
   * not to a later project with the same name.
   */
  hasEvent(event: EventFacts): boolean {
    const { index = 0, kind, subject = "", vmUuid = "", project = "" } = event;
    if (vmUuid === "" || kind === "service" || kind === "task" || kindOf(subject) !== "vm") return false;
    if (isOfOutsider(event)) return false;
    const vm = getVmByUuid(this.state, vmUuid);
    if (vm !== undefined) return this.hasVm(vm);
    return this.hasProject(project) && index > (this.state.projects.peek(project)?.identity?.createdIndex ?? 0);
  }

  /** The VM of another project gets the same refusal as one that does not exist. */
  requireName(name: string): void {
    if (!this.hasName(name)) throw this.missingVm(name);
  }

  missingVm(name: string): MissingVm {
    const message = `there is no VM ${name.slice(0, 80)} in your projects`;
    return new MissingVm(message, { next: "See `blixard vm list`." }, { name, isForeign: this.isForeign(name) });
  }
}

/** A request that was refused to somebody outside the project of its VM has an event without a project. */
export function isOfOutsider({ kind, vmUuid = "", project = "" }: EventFacts): boolean {
  return kind === "access" && vmUuid !== "" && project === "";
}

export function leftProjects(name: string): UserError {
  return new UserError("FORBIDDEN", `VM ${name} has left your projects`, { next: "See `blixard vm list`." });
}
